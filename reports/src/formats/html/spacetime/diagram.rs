//! Draws a space-time diagram beside rows of text. Time runs downwards, each process has a lane, and each message is an
//! arrow.
//!
//! Rows are as high as their texts, which only the browser knows. So the rows form a grid, and each arrow is a picture
//! of its own that spans the rows from its cause to its effect.

use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::outcome::{node_number, part_number};
use maud::{Html, html};
use std::collections::BTreeMap;

/// The most lanes. The processes with the fewest rows have none.
const MAX_LANES: usize = 12;
/// In pixels. The longest usual name, `n1/p2`, fits above a lane.
const LANE_WIDTH: usize = 40;
/// A longer name of a lane is turned on its side.
const MAX_UPRIGHT_CHARS: usize = 5;

pub(super) struct Row<'r> {
    pub(super) anchor: String,
    pub(super) time: String,
    /// The process or client, and the sender of its input.
    pub(super) lane: Option<&'r str>,
    pub(super) sender: Option<&'r str>,
    pub(super) kind: Option<Kind>,
    /// The index of the row that caused this one.
    pub(super) cause: Option<usize>,
    pub(super) is_evidence: bool,
    pub(super) text: Html,
}

pub(super) fn draw(rows: &[Row<'_>], name_of_process: &dyn Fn(&str) -> String) -> Html {
    let lanes = lanes(rows);
    let name_of_lane = |lane: &str| match lane {
        lane if lane.starts_with("client-") => lane.replace("client-", "c"),
        lane => name_of_process(lane),
    };
    let name_of = |row: &Row<'_>| name_of_lane(row.lane.unwrap_or(""));
    let name_chars = rows.iter().map(|row| name_of(row).chars().count()).fold(6, usize::max);
    let x_of = |name: Option<&str>| {
        lanes
            .iter()
            .position(|lane| Some(*lane) == name)
            .map(|lane| lane * LANE_WIDTH + LANE_WIDTH / 2)
    };
    html! {
        div.scroll { div.steps style={ "--lanes:" (lanes.len() * LANE_WIDTH) "px;--name:" (name_chars) "ch" } {
            div.names.long[lanes.iter().any(|lane| name_of_lane(lane).len() > MAX_UPRIGHT_CHARS)] aria-hidden="true" { @for lane in &lanes { span { (name_of_lane(lane)) } } }
            @for (index, row) in rows.iter().enumerate() {
                div.step.evidence[row.is_evidence] id=(row.anchor) style={ "grid-row:" (index + 2) } {
                    a.n href={ "#" (row.anchor) } { (row.time) }
                    b { (name_of(row)) }
                    div { (row.text) }
                }
            }
            @for (index, row) in rows.iter().enumerate() {
                @if let Some(x) = x_of(row.lane) {
                    @let cause = row.cause.filter(|cause| *cause < index);
                    @let from = x_of(cause.map_or(row.sender, |cause| rows[cause].lane));
                    @if let Some(from) = from.filter(|from| *from != x) {
                        (arrow((from, cause.unwrap_or(index)), (x, index), row.kind))
                    }
                    @if let Some((class, end)) = interruption(rows, index) {
                        i class=(class) style={ "left:" (x) "px;grid-row:" (index + 2) "/" (end + 2) } {}
                    }
                    i class=(mark(row)) style={ "left:" (x) "px;grid-row:" (index + 2) } {}
                }
            }
        } }
    }
}

/// Returns the names of the lanes: processes by number, then clients.
fn lanes<'r>(rows: &[Row<'r>]) -> Vec<&'r str> {
    let mut counts = BTreeMap::<&str, usize>::new();
    let names = rows.iter().flat_map(|row| [row.lane, row.lane, row.sender]).flatten();
    for name in names.filter(|name| !name.is_empty()) {
        *counts.entry(name).or_default() += 1;
    }
    let mut lanes: Vec<_> = counts.keys().copied().collect();
    lanes.sort_by_key(|name| (node_number(name).is_none(), std::cmp::Reverse(counts[name])));
    lanes.truncate(MAX_LANES);
    lanes.sort_by_key(|name| {
        (node_number(name).unwrap_or(u8::MAX), part_number(name), name.len(), *name)
    });
    lanes
}

/// Draws an arrow between two places, each a horizontal position and a row.
fn arrow(from: (usize, usize), to: (usize, usize), kind: Option<Kind>) -> Html {
    let is_level = from.1 == to.1;
    html! {
        svg.arrow.lost[kind == Some(Kind::Dropped)] aria-hidden="true"
            style={ "grid-row:" (from.1 + 2) "/" (to.1 + 2 + usize::from(is_level)) } {
            line x1=(from.0) y1="0" x2=(to.0) y2=(if is_level { "0" } else { "100%" }) {}
        }
    }
}

/// If a process stops or is paused in this row, returns the class of its bar and the row in which it goes on.
fn interruption(rows: &[Row<'_>], index: usize) -> Option<(&'static str, usize)> {
    let class = match rows[index].kind? {
        Kind::Crashed | Kind::Halted => "bar isdown",
        Kind::Paused => "bar paused",
        _ => return None,
    };
    let goes_on = |row: &Row<'_>| {
        let is_passive = matches!(
            row.kind,
            Some(Kind::Dropped | Kind::Durable | Kind::Forgotten | Kind::Damaged)
        );
        row.lane == rows[index].lane && !is_passive
    };
    Some((
        class,
        (index + 1..rows.len()).find(|later| goes_on(&rows[*later])).unwrap_or(rows.len()),
    ))
}

const fn mark(row: &Row<'_>) -> &'static str {
    match row.kind {
        Some(Kind::Fired) => "dot timer",
        Some(Kind::Written | Kind::Durable | Kind::DiskDone | Kind::Erased) => "dot disk",
        Some(Kind::Crashed | Kind::Halted | Kind::Booted | Kind::Paused | Kind::Resumed)
        | Some(
            Kind::Dropped | Kind::Forgotten | Kind::Damaged | Kind::Replaced | Kind::ClockChanged,
        ) => "dot trouble",
        _ => "dot",
    }
}
