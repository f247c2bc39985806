//! Shows a failing run step by step: the steps of its explanation, all recorded events, and the first difference from a
//! similar run that did not fail.

use crate::explanation::{Explanation, Step};
use crate::formatting::{format_count, format_instant, format_time, printable_text};
use crate::story::values::{names_in, readable, tokens};
use diagram::Row;
use interregnum_sim::campaign::recording::FailureRecording;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::outcome::TraceLine;
use maud::{Html, html};

mod diagram;
mod neighbour;

/// The most lines of a recording that are shown.
const MAX_LINES: usize = 700;
/// The number of colours of names. The style sheet defines them.
const COLOURS: usize = 4;

/// Shows the steps of an explanation. `prefix` separates the addresses of several runs on one page.
pub(super) fn steps(explanation: &Explanation, prefix: &str) -> Html {
    let marked = |text| with_marked_names(text, &explanation.sentence);
    let rows = explanation.steps.iter().enumerate().map(|(index, step)| {
        let Step { what, change, evidence, .. } = step;
        Row {
            anchor: format!("{prefix}step{}", index + 1),
            time: format_instant(step.at_ns),
            lane: Some(&step.process),
            sender: step.peer.as_deref(),
            kind: EventKind::named(&step.kind),
            cause: step.cause,
            is_evidence: evidence.is_some(),
            text: html! {
                (marked(what))
                @if step.has_bug { " " span.fact { "← the planted bug acts" } }
                @if let Some(note) = evidence { " " span.fact { "✘ " (note) } }
                @if !change.is_empty() { " " span.soft { "state: " (marked(change)) } }
                @if !step.whole_values.is_empty() {
                    details.soft {
                        summary { "the whole data" }
                        @for value in &step.whole_values { pre { @for line in value.lines() { (printable_text(line)) "\n" } } }
                    }
                }
            },
        }
    });
    html! {
        @if !explanation.steps.is_empty() {
            h5 { "The steps that led to the failure" }
            (diagram::draw(&rows.collect::<Vec<_>>(), &|process| explanation.name_of(process)))
        }
        @if !explanation.processes.is_empty() { p.soft { "In the recorded events, " (explanation.processes) "." } }
    }
}

/// Gives each name of the failure its own colour, wherever `text` has it.
pub(super) fn with_marked_names(text: &str, failure: &str) -> Html {
    let names: Vec<_> = names_in(failure).filter(|name| name.parse::<u64>().is_err()).collect();
    html! {
        @for token in tokens(text) {
            @match names.iter().position(|name| name == token) {
                Some(index) => mark class={ "m" (index % COLOURS) } { (token) },
                None => (token),
            }
        }
    }
}

/// Shows all lines of a recording, and its neighbour. Both are folded away at first.
pub(super) fn recorded(
    recording: &FailureRecording,
    prefix: &str,
    notation: &[(String, String)],
    name_of_process: &dyn Fn(&str) -> String,
) -> Html {
    let lines = &recording.lines[recording.lines.len().saturating_sub(MAX_LINES)..];
    let rows = (0..lines.len()).map(|index| event_row(lines, index, prefix));
    html! {
        (notation_list(notation))
        details.recorded {
            summary { "Every event: " (lines.len()) " of the " (format_count(recording.total, "line")) " of the trace" }
            (diagram::draw(&rows.collect::<Vec<_>>(), name_of_process))
        }
        details { (neighbour::section(recording)) }
    }
}

fn event_row<'r>(lines: &'r [TraceLine], index: usize, prefix: &str) -> Row<'r> {
    let line = &lines[index];
    let earlier = &lines[..index];
    let kind = EventKind::named(&line.kind);
    let [lane, peer] = line.ends();
    let skipped = earlier
        .last()
        .map_or(0, |previous| line.line.saturating_sub(previous.line).saturating_sub(1));
    let is_arrival =
        !matches!(kind, Some(EventKind::Sent | EventKind::Notified | EventKind::Asked));
    Row {
        anchor: match earlier.iter().filter(|earlier| earlier.event == line.event).count() {
            0 => format!("{prefix}e{}", line.event),
            number => format!("{prefix}e{}-{number}", line.event),
        },
        time: format_time(line.at_ns),
        lane,
        sender: if is_arrival { peer } else { None },
        kind,
        cause: if kind == Some(EventKind::Asked) {
            None
        } else {
            earlier.iter().rposition(|earlier| Some(earlier.line) == line.cause)
        },
        is_evidence: false,
        text: html! {
            @if skipped > 0 { div.soft { "⋮ after " (format_count(skipped, "line")) " that are not shown" } }
            span.kind { (line.kind) @if let Some(peer) = peer { (if is_arrival { " ← " } else { " → " }) (peer) } }
            " " (readable(&line.what))
            @if let Some(state) = &line.state { details.soft { summary { "state before" } (state) } }
        },
    }
}

fn notation_list(notation: &[(String, String)]) -> Html {
    const COMMON_NOTATION: [(&str, &str); 7] = [
        ("● ○ ■ ◆", "a message or a call; a timer; the disk; a fault or a start"),
        ("n1, n1/p2", "node 1; process 2 of node 1, if a node has several processes"),
        ("c3, call-3.19", "client 3; its 19th call, where each retry counts as a call"),
        (
            "v1.58",
            "the number with 1 in its upper 32 bits and 58 in its lower ones: a value of a client",
        ),
        ("vol0#16", "slot 16 of volume 0 of a disk"),
        (
            "claims, fact",
            "a statement of a process about its own state; it is never the only evidence for a failure",
        ),
        ("reaches, probe", "a process reached a rare branch, which has this name in the code"),
    ];
    html! {
        details {
            summary { "Notation" }
            dl {
                @for (name, what) in COMMON_NOTATION { dt { (name) } dd { (what) } }
                @for (name, what) in notation { dt { (name) } dd { (what) } }
            }
        }
    }
}

#[cfg(test)]
mod tests;
