//! Compares a failing run with its neighbour: the most similar run that did not fail. Shows both side by side from
//! shortly before their first difference. `here` has the lines of the failing run, `there` those of its neighbour.
//!
//! Lines are matched without their times, because times differ after the first change. Long texts are folded away.

use crate::formatting::{format_count, format_number, format_time, shortened};
use interregnum_sim::campaign::recording::{FailureRecording, NeighbourRun};
use interregnum_sim::outcome::TraceLine;
use maud::{Html, html};
use similar::{Algorithm, capture_diff_slices};

/// The highest number of lines shown of each run.
const MAX_LINES: usize = 60;
/// The highest number of characters shown of each line.
const MAX_CHARS: usize = 300;

pub(super) fn section(recording: &FailureRecording) -> Html {
    html! {
        summary { "A similar run that did not fail" }
        @match &recording.neighbour {
            Some(neighbour) => { (first_difference(neighbour, recording.total)) (at_failure_time(neighbour)) },
            None if recording.interrupted => {
                p.soft { "The search for a similar run that did not fail was interrupted." }
            }
            None => p.soft { "No similar run without the failure was found. None is searched for a run of more than 100,000 events." },
        }
    }
}

fn first_difference(neighbour: &NeighbourRun, total: u64) -> Html {
    let NeighbourRun { what, seed, fingerprint, differs_at, here, there, .. } = neighbour;
    let here = first_lines(here);
    let there = first_lines(there);
    // The kept lines of the failing run end with its failure.
    let has_failed =
        here.last().map_or(*differs_at >= total, |line| line.line.saturating_add(1) >= total);
    html! {
        p {
            "The same run " b { (what) } ", with seed " (format!("{seed:#x}")) ", did not fail. Its fingerprint is "
            code { (fingerprint) } ". "
            @if neighbour.alike {
                "No difference was found in the first " (format_count(*differs_at, "line")) " of the trace. "
                "Later lines were not compared."
            } @else if *differs_at >= total {
                "Both runs are the same up to the failure. The lines after that belong to the other run."
            } @else {
                "Line " (format_number(*differs_at)) " of the trace is the first "
                "difference. Lines that only one run has are marked with + and −."
            }
        }
        @if !neighbour.alike {
            (side_by_side(here, there, *differs_at, has_failed))
            p.soft {
                @if has_failed { "This run failed there, and the other one continued." }
                @else { "Both runs continue, but later lines are not compared." }
            }
        }
    }
}

/// Shows both runs around their first difference. The failing run may end before the table does. Then a row marks its
/// end, so that later lines of the other run do not look like a difference.
fn side_by_side(
    here: &[TraceLine],
    there: &[TraceLine],
    differs_at: u64,
    has_failed: bool,
) -> Html {
    let pairs = matching_pairs(here, there);
    let last = pairs.iter().rposition(|(here, _)| here.is_some());
    let (before_end, after_end) = pairs.split_at(last.map_or(0, |last| last + 1));
    html! {
        div.scroll { table.parting {
            thead { tr {
                th.n { "Time" } th { "This run" } th.n { "Time" } th { "The run that did not fail" }
            } }
            tbody {
                @for pair in before_end { (pair_row(*pair, differs_at)) }
                @if has_failed && !after_end.is_empty() {
                    tr.gap { td {} td colspan="3" { "⋮ this run has already failed" } }
                }
                @for pair in after_end { (pair_row(*pair, differs_at)) }
            }
        } }
    }
}

/// Shows what the other run did on the involved nodes at the time of the failure.
fn at_failure_time(neighbour: &NeighbourRun) -> Html {
    html! {
        @if !neighbour.meanwhile.is_empty() {
            p { "Up to the time of the failure, the other run did this on the involved nodes:" }
            div.scroll { table.parting {
                thead { tr { th.n { "Time" } th { "The run that did not fail" } } }
                tbody { @for line in first_lines(&neighbour.meanwhile) { tr.same { (line_cells(Some(line), true, "")) } } }
            } }
        }
    }
}

fn first_lines(lines: &[TraceLine]) -> &[TraceLine] {
    &lines[..lines.len().min(MAX_LINES)]
}

/// A line of either run, or matching lines of both.
type LinePair<'l> = (Option<&'l TraceLine>, Option<&'l TraceLine>);

/// Matches the lines of both runs. A line that only one run has stands alone. If both have different lines at the same
/// point, these stand side by side.
fn matching_pairs<'l>(here: &'l [TraceLine], there: &'l [TraceLine]) -> Vec<LinePair<'l>> {
    let keys = |lines: &'l [TraceLine]| lines.iter().map(comparison_key).collect::<Vec<_>>();
    let mut pairs = Vec::new();
    for op in capture_diff_slices(Algorithm::Myers, &keys(here), &keys(there)) {
        let old = here.get(op.old_range()).unwrap_or_default();
        let new = there.get(op.new_range()).unwrap_or_default();
        pairs.extend((0..old.len().max(new.len())).map(|nth| (old.get(nth), new.get(nth))));
    }
    pairs
}

fn pair_row((here, there): LinePair<'_>, differs_at: u64) -> Html {
    let is_same = here.map(comparison_key) == there.map(comparison_key);
    let is_first_difference = here.or(there).is_some_and(|line| line.line == differs_at);
    let class = match (is_same, is_first_difference) {
        (true, _) => "same",
        (false, true) => "parts",
        (false, false) => "other",
    };
    html! { tr class=(class) { (line_cells(here, is_same, "+")) (line_cells(there, is_same, "−")) } }
}

fn line_cells(line: Option<&TraceLine>, is_same: bool, sign: &str) -> Html {
    html! {
        td.n { @if let Some(line) = line { (format_time(line.at_ns)) } }
        td { @if let Some(line) = line {
            @if !is_same { b.sign { (sign) } " " }
            b { (process_and_peer(line)) } " " code.kind { (line.kind) } " " (shown_text(line))
        } }
    }
}

/// Returns the text of a line. A long text is folded away, because it would hide the lines around it.
fn shown_text(line: &TraceLine) -> Html {
    match shortened(&line.what, MAX_CHARS) {
        None => html! { (line.what) },
        Some(short) => html! { details { summary { (short) "…" } (line.what) } },
    }
}

/// Returns everything in a line that must be the same in both runs.
fn comparison_key(line: &TraceLine) -> (&str, Option<&str>, Option<&str>, &str) {
    (&line.kind, line.process.as_deref(), line.peer.as_deref(), &line.what)
}

/// Returns the process of a line, and the other end if there is one.
fn process_and_peer(line: &TraceLine) -> String {
    let process = line.process.as_deref().unwrap_or("");
    match (&line.peer, line.kind.as_str()) {
        (None, _) => process.to_owned(),
        (Some(peer), "sent" | "notified") => format!("{process} → {peer}"),
        (Some(peer), "asked") => format!("{peer} → {process}"),
        (Some(peer), _) => format!("{process} ← {peer}").trim_start().to_owned(),
    }
}
