//! Draws a small time line of a run with characters.

use super::TerminalStyle;
use super::story::GLUE;
use crate::explanation::NodeNames;
use crate::formatting::{abridged, format_time};
use crate::story::Story;
use crate::story::scene::{Condition, NodeStates, is_held_at, moved_first, periods};
use interregnum_core::NodeId;
use interregnum_sim::check::RoleLane;
use interregnum_sim::outcome::Outcome;
use std::collections::BTreeSet;
use std::ops::Range;

/// The most rows of nodes and of roles, and the same if the story needs the room.
pub(super) const ALL_ROWS: (usize, usize) = (5, 3);
pub(super) const FEW_ROWS: (usize, usize) = (3, 1);
const MAX_NAME_CHARS: usize = 12;
const MAX_COLUMNS: usize = 72;
/// The fewest columns from one label of the axis to the next.
const MIN_LABEL_DISTANCE: usize = 9;
const MINUTE_NS: u64 = 60_000_000_000;
const HOUR_NS: u64 = 60 * MINUTE_NS;

const RUNS: char = '─';
const HELD: char = '━';
const HANDED_OVER: char = '┣';
const NONE: char = '·';
const DOWN: char = '░';
const PARTLY_STOPPED: char = '▒';
const PAUSED: char = '═';
const SMALLER_SIDE: char = '×';
const LARGER_SIDE: char = '┄';
const PARTLY_SERVED: char = ':';
const FAULT: char = '▄';
const LEGEND: [(char, &str); 8] = [
    (DOWN, "down"),
    (PARTLY_STOPPED, "partly stopped"),
    (PAUSED, "paused"),
    (SMALLER_SIDE, "cut off"),
    (LARGER_SIDE, "has a cut link"),
    (HANDED_OVER, "next holder"),
    (NONE, "none"),
    (PARTLY_SERVED, "at times"),
];

/// The columns of the time line.
#[derive(Clone, Copy)]
struct Axis {
    count: usize,
    column_ns: u64,
}

impl Axis {
    fn column(self, at_ns: u64) -> usize {
        usize::try_from(at_ns / self.column_ns).unwrap_or(usize::MAX).min(self.count - 1)
    }

    /// Returns the columns of a period. Even a short one gets a column.
    fn columns(self, from_ns: u64, to_ns: u64) -> Range<usize> {
        let first = self.column(from_ns);
        let end = if to_ns / self.column_ns >= self.count as u64 {
            self.count
        } else {
            self.column(to_ns)
        };
        first..end.max(first + 1)
    }

    fn labels(self) -> String {
        let shortest = self.column_ns.saturating_mul(MIN_LABEL_DISTANCE as u64);
        let unit = [HOUR_NS, MINUTE_NS].into_iter().find(|unit| shortest > unit / 3).unwrap_or(1);
        let steps = (0..19).flat_map(|power| [1, 2, 5].map(|it| it * 10_u64.pow(power)));
        let step = steps.map(|it| it.saturating_mul(unit)).find(|step| *step >= shortest);
        let mut labels = "0s".to_owned();
        for nth in 1.. {
            let at_ns = step.unwrap_or(u64::MAX).saturating_mul(nth);
            let column = self.column(at_ns);
            if column == self.count - 1 {
                break;
            }
            let label = match unit {
                HOUR_NS => format!("{}h", at_ns / unit),
                MINUTE_NS => format!("{}m", at_ns / unit),
                _ => format_time(at_ns),
            };
            labels = format!("{labels:<column$}{label}");
        }
        labels
    }
}

/// Draws a row for some nodes and roles, one for other faults, and one for outages.
pub(super) fn time_line(
    style: TerminalStyle,
    story: &Story,
    outcome: &Outcome,
    names: &NodeNames,
    max_nodes: usize,
    max_lanes: usize,
) -> String {
    let count = usize::from(style.width).saturating_sub(MAX_NAME_CHARS + 8).clamp(20, MAX_COLUMNS);
    let axis = Axis { count, column_ns: outcome.virtual_ns.div_ceil(count as u64).max(1) };
    let mut rows = Vec::new();
    for history in story.shown_nodes(max_nodes) {
        rows.push((&*history.name, node_row(axis, story, history)));
    }
    if !story.other_faults.is_empty() {
        rows.push(("other faults", faults_row(axis, &story.other_faults)));
    }
    let mut lanes = moved_first(&story.lanes(outcome));
    let lane_count = lanes.len();
    lanes.truncate(max_lanes);
    lanes.sort_by_key(|lane| (lane.name.len(), &lane.name));
    for lane in lanes {
        rows.push((&*lane.name, lane_row(axis, lane, names)));
    }
    let outages = outcome.latency.outages.iter().chain(&outcome.latency.start_up);
    let outages = Vec::from_iter(outages.map(|outage| (outage.at_ns, outage.until_ns())));
    if !outcome.latency.outages.is_empty() {
        rows.push(("service", service_row(axis, &outages)));
    }
    let name_of = |name: &str| style.printable(&abridged(name, MAX_NAME_CHARS));
    let width = rows.iter().map(|(name, _)| name_of(name).chars().count()).max().unwrap_or(0);
    let mut text = format!("  {:width$}  {}\n", "", style.dim(axis.labels()));
    let mut signs = BTreeSet::new();
    for (name, cells) in rows {
        let line = style.printable(String::from_iter(&cells).trim_end());
        text += &format!("  {:<width$}  {line}\n", name_of(name));
        signs.extend(cells);
    }
    let mut legend = Vec::new();
    for (sign, meaning) in LEGEND.iter().filter(|(sign, _)| signs.contains(sign)) {
        legend.push(format!("{sign} {meaning}"));
    }
    let hidden = story.hidden_nodes + story.nodes.len().saturating_sub(max_nodes) as u64;
    if hidden > 0 {
        legend.push(format!("{max_nodes} of {} nodes", hidden + max_nodes as u64));
    }
    if lane_count > max_lanes {
        legend.push(format!("{max_lanes} of {lane_count} roles"));
    }
    // The legend sets the time line apart from the story.
    if legend.is_empty() {
        text.push('\n');
    } else {
        let head = format!("  {:width$}  ", "");
        let legend = Vec::from_iter(legend.iter().map(|item| item.replace(' ', GLUE)));
        let legend = style.dim(legend.join(&format!("{GLUE}{GLUE} ")));
        text += &style.wrapped(&head, head.len(), &legend).replace(GLUE, " ");
    }
    text
}

fn faults_row(axis: Axis, periods: &[(u64, u64)]) -> Vec<char> {
    let mut cells = vec![' '; axis.count];
    for (from_ns, to_ns) in periods {
        cells[axis.columns(*from_ns, *to_ns)].fill(FAULT);
    }
    cells
}

/// Only a column that lies wholly within an outage shows no service.
fn service_row(axis: Axis, outages: &[(u64, u64)]) -> Vec<char> {
    let mut cells = vec![RUNS; axis.count];
    for (from_ns, to_ns) in outages {
        let end = axis.column(to_ns.saturating_sub(1)) + 1;
        for (column, cell) in cells[..end].iter_mut().enumerate().skip(axis.column(*from_ns)) {
            let start_ns = axis.column_ns.saturating_mul(column as u64);
            let is_whole =
                *from_ns <= start_ns && start_ns.saturating_add(axis.column_ns) <= *to_ns;
            *cell = if is_whole { NONE } else { PARTLY_SERVED };
        }
    }
    cells
}

/// Returns the sign of a node while these links are cut. The larger side is that of a node with the fewest cut links.
fn side_of(node: u8, cut: &[(u8, u8)]) -> Option<char> {
    let count_of = |node: u8| cut.iter().filter(|(from, to)| [*from, *to].contains(&node)).count();
    let ends = BTreeSet::from_iter(cut.iter().flat_map(|(from, to)| [*from, *to]));
    if !ends.contains(&node) {
        return None;
    }
    let anchor = *ends.iter().min_by_key(|end| count_of(**end))?;
    let reaches = |node: u8| !cut.contains(&(node, anchor)) && !cut.contains(&(anchor, node));
    let has_side = ends.iter().filter(|end| reaches(**end)).count() > 1;
    Some(if has_side && reaches(node) { LARGER_SIDE } else { SMALLER_SIDE })
}

fn node_row(axis: Axis, story: &Story, history: &NodeStates) -> Vec<char> {
    let mut cells = vec![RUNS; axis.count];
    for (from_ns, to_ns, cut) in periods(&story.links) {
        if let Some(sign) = side_of(history.node, cut) {
            cells[axis.columns(from_ns, to_ns)].fill(sign);
        }
    }
    for (from_ns, to_ns, condition) in periods(&history.conditions) {
        let columns = axis.columns(from_ns, to_ns);
        match condition {
            Condition::Runs => {}
            Condition::PartlyStopped => cells[columns].fill(PARTLY_STOPPED),
            Condition::Paused => cells[columns].fill(PAUSED),
            Condition::Down => cells[columns].fill(DOWN),
        }
    }
    cells
}

fn lane_row(axis: Axis, lane: &RoleLane, names: &NodeNames) -> Vec<char> {
    let mut cells = vec![NONE; axis.count];
    let mut holders = Vec::new();
    for column in 0..axis.count as u64 {
        let middle_ns = axis.column_ns.saturating_mul(column).saturating_add(axis.column_ns / 2);
        holders.push(lane.terms.iter().rposition(|term| is_held_at(term, middle_ns)));
    }
    let mut first = 0;
    for same in holders.chunk_by(|one, next| one == next) {
        let columns = first..first + same.len();
        first = columns.end;
        let Some(index) = same[0] else { continue };
        cells[columns.clone()].fill(HELD);
        if columns.start > 0 && holders[columns.start - 1].is_some() {
            cells[columns.start] = HANDED_OVER;
        }
        let Some(node) = lane.terms[index].node else { continue };
        let label = Vec::from_iter(format!(" {} ", names.of_node(NodeId(node))).chars());
        if label.len() < columns.len() {
            cells[columns.start + 1..][..label.len()].copy_from_slice(&label);
        }
    }
    cells
}
