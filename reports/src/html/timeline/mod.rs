//! Draws a run as a picture. Time runs from left to right, and each node has a lane. Faults are above the lanes.
//! Outages and the waiting times of clients are below them. A system may define further lanes, which show the holder of
//! a role or a lease. They are in a picture of their own (`holders.rs`), and so are values that change (`curves.rs`).

mod canvas;
mod course;
mod curves;
mod faults;
mod holders;
mod odds;
mod outages;
mod scale;
mod value_scale;
mod waits;

use crate::KeptRun;
use crate::bars::{Bar, BarChart, fault_number};
use crate::formatting::{format_count, format_number, format_time};
use canvas::{Align, Canvas, PageColor, draw_picture};
use faults::{FaultPosition, place_faults};
use interregnum_sim::check::{HighlightKind, ReportTable};
use interregnum_sim::run::latency::LatencyBucket;
use interregnum_sim::run::outcome::Outcome;
use maud::{Markup, html};
pub(super) use odds::odds_section;
use scale::{AXIS_LEFT, AXIS_WIDTH, TimeScale};
use std::collections::BTreeSet;

const LANE_HEIGHT: u64 = 26;
const FAULT_ROW_HEIGHT: u64 = 18;
/// The highest number of nodes with a lane.
const MAX_LANES: usize = 24;

/// Returns between four and ten round times up to `end`.
pub(super) fn round_times(end: u64) -> Vec<u64> {
    TimeScale { from: 0, to: end }.round_times()
}

/// Draws the course of a campaign as small charts side by side, one for each named series of seconds and counts.
#[cfg_attr(not(test), expect(dead_code))]
pub(super) fn course_figure(
    title: &str,
    end_seconds: u64,
    series: &[(&str, Vec<(u64, u64)>)],
) -> Markup {
    course::figure(title, end_seconds, series)
}

/// Draws the whole run and, if it failed, the time around the failure.
pub(super) fn figures(run: &KeptRun, nodes: u8) -> Markup {
    let outcome = &run.outcome;
    let last_highlight = outcome.highlights.iter().map(|event| event.at_ns).max();
    let end = outcome.virtual_ns.max(last_highlight.unwrap_or(0)).max(1);
    let Some(mut chart) = BarChart::of(outcome, end) else {
        let chart = BarChart { bars: Vec::new(), left_out: 0, gap: None };
        return curves::figures((&chart, &BTreeSet::new()), outcome, end);
    };
    let (needed, _) = run.nearby_faults();
    let needed: BTreeSet<u64> = needed.into_iter().filter_map(fault_number).collect();
    // Faults are placed in this order, so the needed ones have names.
    chart.bars.sort_by_key(|bar| !is_needed(bar, &needed));
    // Shared disks are nodes too. Their numbers follow those of the cluster.
    let highest_node = outcome.highlights.iter().filter_map(|event| event.node).max();
    let nodes = nodes.max(highest_node.map_or(0, |node| node.saturating_add(1)));
    // The second picture begins shortly before the first fact of the evidence. It is drawn only if it shows
    // less than a third of the run, and not only the gap between the kept events.
    let zoom = outcome.violation.as_ref().and_then(|violation| {
        let first_fact = violation.evidence.iter().map(|fact| fact.at_ns).min()?;
        let margin = (violation.at_ns.saturating_sub(first_fact) / 2).max(end / 100).max(1);
        let from = first_fact.saturating_sub(margin);
        let to = violation.at_ns.saturating_add(margin).min(end);
        let is_known = chart.gap.is_none_or(|gap| from < gap.0 || to > gap.1);
        (to > from && is_known && (to - from) < end / 3).then_some((from, to))
    });
    html! {
        (time_line((&chart, &needed), outcome, nodes, (0, end), "The whole run"))
        @if let Some(window) = zoom {
            (time_line((&chart, &needed), outcome, nodes, window, "Around the failure"))
        }
        (legend(&chart, outcome, !needed.is_empty()))
        (curves::figures((&chart, &needed), outcome, end))
        @for lanes in outcome.lanes.chunk_by(|one, next| one.verb == next.verb) {
            (holders::figure(lanes, outcome.virtual_ns))
        }
        @for table in &outcome.tables { (system_table(table)) }
        (outages::outages_table(&outcome.latency))
        (waits::waits_summary(&outcome.latency))
    }
}

/// Returns true for a bar of a fault with one of these numbers.
fn is_needed(bar: &Bar, needed: &BTreeSet<u64>) -> bool {
    bar.node.is_none() && fault_number(&bar.label).is_some_and(|number| needed.contains(&number))
}

/// Shows a table that the system has filled.
fn system_table(table: &ReportTable) -> Markup {
    html! {
        h4 { (table.title) }
        .scroll {
            table {
                thead { tr { @for column in &table.columns { th { (column) } } } }
                tbody { @for row in &table.rows { tr { @for cell in row { td { (cell) } } } } }
            }
        }
        @if table.left_out > 0 { p.soft { (format_number(table.left_out)) " earlier rows are not shown." } }
    }
}

/// The layout of a picture, from top to bottom.
struct Layout {
    scale: TimeScale,
    lane_count: usize,
    fault_rows: usize,
    has_outages: bool,
    has_waits: bool,
}

impl Layout {
    const fn lanes_top(&self) -> u64 {
        18 + self.fault_rows as u64 * FAULT_ROW_HEIGHT + 6
    }

    const fn lanes_bottom(&self) -> u64 {
        self.lanes_top() + self.lane_count as u64 * LANE_HEIGHT
    }

    /// Returns the position below the lanes and the outages.
    const fn below_outages(&self) -> u64 {
        if self.has_outages { self.lanes_bottom() + outages::HEIGHT } else { self.lanes_bottom() }
    }

    /// Returns the position of the time axis, below the lanes, the outages and the waiting times.
    const fn axis_y(&self) -> u64 {
        let above = self.below_outages();
        if self.has_waits { above + 10 + waits::HEIGHT } else { above }
    }
}

/// Draws the part of the run between the two times of `window`.
fn time_line(
    (chart, needed): (&BarChart, &BTreeSet<u64>),
    outcome: &Outcome,
    nodes: u8,
    window: (u64, u64),
    name: &str,
) -> Markup {
    let scale = TimeScale { from: window.0, to: window.1 };
    let node_count = usize::from(nodes);
    let lane_count = node_count.min(MAX_LANES);
    let (faults, fault_rows) = place_faults(&chart.bars, scale);
    let waits = waits::visible_buckets(&outcome.latency, scale);
    let (has_outages, has_waits) = (outages::has_outages(&outcome.latency), !waits.is_empty());
    let layout = Layout { scale, lane_count, fault_rows, has_outages, has_waits };
    let below = match (has_outages, has_waits) {
        (true, true) => "; below them, outages and the waiting times of clients",
        (true, false) => "; below them, outages",
        (false, true) => "; below them, the waiting times of clients",
        (false, false) => "",
    };
    let lanes_text = match node_count {
        1 => "one lane for the only node".to_owned(),
        _ => format!("one lane for each of {node_count} nodes"),
    };
    let (from, to) = (format_time(scale.from), format_time(scale.to));
    let label = format!("{name}: {lanes_text}, from {from} to {to}{below}");
    let size = (AXIS_LEFT + AXIS_WIDTH + 24, layout.axis_y() + 40);
    html! {
        figure {
            figcaption { b { (name) } ", " (format_time(scale.from)) " to " (format_time(scale.to)) }
            (draw_picture(size, &label, |canvas| {
                draw_axes(canvas, &layout, node_count);
                draw_faults(canvas, &faults, needed, scale);
                let shown = chart.bars.iter().filter(|bar| scale.shows(bar.from, bar.to));
                shown.for_each(|bar| draw_bar(canvas, bar, &layout));
                draw_clients(canvas, outcome, &waits, &layout);
                draw_gap(canvas, chart, scale, (layout.lanes_top(), layout.lanes_bottom()));
                draw_calm_and_failure(canvas, outcome, scale, (layout.lanes_top(), layout.axis_y()));
            }))
        }
    }
}

/// Draws a vertical line for each round time, with the time below it.
fn draw_time_axis(canvas: &Canvas<'_, '_>, scale: TimeScale, (top, bottom): (u64, u64)) {
    for at in scale.round_times() {
        let (x, style) = (scale.x(at), (11, PageColor::FaintText));
        canvas.draw_line(&[(x, top), (x, bottom)], PageColor::GridLine, 1);
        canvas.draw_text((x, bottom + 12), Align::Middle, style, &format_time(at));
    }
}

fn draw_axes(canvas: &Canvas<'_, '_>, layout: &Layout, node_count: usize) {
    draw_time_axis(canvas, layout.scale, (layout.lanes_top(), layout.axis_y()));
    for lane in 0..layout.lane_count as u64 {
        let y = layout.lanes_top() + lane * LANE_HEIGHT + 13;
        canvas.draw_text(
            (AXIS_LEFT - 10, y),
            Align::Right,
            (12, PageColor::Text),
            &format!("n{lane}"),
        );
        canvas.draw_line(&[(AXIS_LEFT, y), (AXIS_LEFT + AXIS_WIDTH, y)], PageColor::Border, 1);
    }
    let without_lane = node_count - layout.lane_count;
    if without_lane > 0 {
        let has = if without_lane == 1 { "has" } else { "have" };
        let note = format!("{} {has} no lane", format_count(without_lane as u64, "more node"));
        canvas.draw_text(
            (AXIS_LEFT, layout.axis_y() + 28),
            Align::Left,
            (11, PageColor::FaintText),
            &note,
        );
    }
}

fn draw_bar(canvas: &Canvas<'_, '_>, bar: &Bar, layout: &Layout) {
    let Some(node) = bar.node.filter(|node| usize::from(*node) < layout.lane_count) else { return };
    let (x, end) = (layout.scale.x(bar.from), layout.scale.x(bar.to));
    let width = end.saturating_sub(x).max(3);
    let y = layout.lanes_top() + u64::from(node) * LANE_HEIGHT;
    match bar.kind {
        HighlightKind::Down => canvas.draw_frame((x, y + 4), (width, 18), PageColor::Stopped),
        HighlightKind::Paused => {
            canvas.draw_striped_bar((x, y + 2), (width, 22), PageColor::Paused)
        }
        _ => canvas.draw_bar((x, y + 8), (width, 10), PageColor::Leadership),
    }
}

/// Draws the faults above the lanes. Those needed for the failure are red.
fn draw_faults(
    canvas: &Canvas<'_, '_>,
    faults: &[(&Bar, FaultPosition)],
    needed: &BTreeSet<u64>,
    scale: TimeScale,
) {
    if !faults.is_empty() {
        canvas.draw_text((AXIS_LEFT - 10, 28), Align::Right, (11, PageColor::FaintText), "faults");
    }
    for (bar, position) in faults {
        let color = if is_needed(bar, needed) { PageColor::Failure } else { PageColor::Fault };
        draw_fault(canvas, bar, (*position, color), scale);
    }
}

fn draw_fault(
    canvas: &Canvas<'_, '_>,
    bar: &Bar,
    (position, color): (FaultPosition, PageColor),
    scale: TimeScale,
) {
    let (x, end) = (scale.x(bar.from), scale.x(bar.to));
    let y = 18 + position.row as u64 * FAULT_ROW_HEIGHT;
    canvas.draw_bar((x, y + 11), (end.saturating_sub(x).max(3), 4), color);
    if let Some(name_x) = position.name_x {
        canvas.draw_text((name_x, y + 4), Align::Left, (11, color), &bar.label);
    }
}

fn draw_clients(
    canvas: &Canvas<'_, '_>,
    outcome: &Outcome,
    waits: &[(u64, u64, LatencyBucket)],
    layout: &Layout,
) {
    if layout.has_outages {
        outages::draw(canvas, &outcome.latency, layout.scale, layout.lanes_bottom());
    }
    if layout.has_waits {
        waits::draw(canvas, waits, layout.scale, layout.below_outages() + 10);
    }
}

/// Marks the time whose events were not kept, between the positions `top` and `bottom`.
fn draw_gap(
    canvas: &Canvas<'_, '_>,
    chart: &BarChart,
    scale: TimeScale,
    (top, bottom): (u64, u64),
) {
    let Some((from, to)) = chart.gap.filter(|(from, to)| scale.shows(*from, *to)) else {
        return;
    };
    let (x, end) = (scale.x(from), scale.x(to));
    let width = end.saturating_sub(x).max(3);
    canvas.draw_striped_bar((x, top), (width, bottom - top), PageColor::Border);
    let note = format!("{} events not shown", format_number(chart.left_out));
    if width > note.len() as u64 * 7 {
        canvas.draw_text(
            (x + width / 2, top - 6),
            Align::Middle,
            (11, PageColor::FaintText),
            &note,
        );
    }
}

/// Marks the beginning of the calm phase and the failure.
fn draw_calm_and_failure(
    canvas: &Canvas<'_, '_>,
    outcome: &Outcome,
    scale: TimeScale,
    (lanes_top, axis_y): (u64, u64),
) {
    let top = lanes_top - 4;
    let calm = outcome.highlights.iter().find(|event| event.kind == HighlightKind::Calm);
    if let Some(event) = calm.filter(|event| scale.shows(event.at_ns, event.at_ns)) {
        let x = scale.x(event.at_ns);
        canvas.draw_line(&[(x, top), (x, axis_y)], PageColor::CalmPhase, 2);
        canvas.draw_text((x, axis_y + 28), Align::Middle, (12, PageColor::Success), "calm phase");
    }
    if let Some(violation) = &outcome.violation {
        let x = scale.x(violation.at_ns);
        canvas.draw_line(&[(x, top), (x, axis_y + 4)], PageColor::Failure, 2);
        let property: String = violation.invariant.chars().take(8).collect();
        canvas.draw_text(
            (x, axis_y + 28),
            Align::Middle,
            (12, PageColor::Failure),
            &format!("✘ {property}"),
        );
    }
}

fn legend(chart: &BarChart, outcome: &Outcome, has_needed_faults: bool) -> Markup {
    let waits = &outcome.latency.buckets;
    html! {
        p.legend {
            @if chart.has(HighlightKind::Rose) { span { "▬ solid bar: the node leads or holds the lease" } }
            @if chart.has(HighlightKind::Down) { span { "┄ dotted frame: a process of the node is stopped" } }
            @if chart.has(HighlightKind::Paused) { span { "▨ striped: paused" } }
            @if chart.has(HighlightKind::FaultBegan) { span { "thin bar above the lanes: a fault" } }
            @if has_needed_faults { span { "red fault: needed for the failure" } }
            @if chart.left_out > 0 {
                span { "wide stripes: " (format_number(chart.left_out)) " events not shown" }
            }
            @if outages::has_outages(&outcome.latency) {
                span { "bar in the row “outages”: no client was served; pale bar: start-up" }
            }
            @if waits.iter().any(|waits| waits.answered > 0) {
                span { "bars in the row “waits”: from the mean to the longest waiting time, on a logarithmic scale" }
            }
            @if waits.iter().any(waits::has_missing_answers) { span { "✕ a call was repeated or never answered" } }
        }
    }
}

#[cfg(test)]
mod tests;
