//! Places the evidence of a failure at the steps that it is about.

use crate::formatting::{format_count, format_time};
use crate::steps::wording::Narrator;
use crate::story::debug_tree::{contrasted, outline};
use crate::story::values::{names_in, round_times, sentence};
use interregnum_core::NodeId;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::outcome::Violation;
use interregnum_sim::record::traced::TracedEvent;
use std::collections::BTreeSet;

/// A longer piece of evidence is listed after the steps, and not beside its step.
const MAX_NOTE_CHARS: usize = 120;

pub(super) struct PlacedEvidence {
    pieces: Vec<Piece>,
    /// True if states of processes were left out.
    pub(super) had_states: bool,
}

struct Piece {
    step: Option<usize>,
    at_ns: u64,
    /// The time and the node.
    place: String,
    /// The name of the node, if the piece has one.
    node: String,
    text: String,
    /// True if the text says no more than the step: a client's call, its reply, or a printed line.
    is_told_by_step: bool,
    /// The number of names that it shares with the description of the failure.
    weight: usize,
}

impl Piece {
    fn is_shown_by(&self, chosen: &BTreeSet<usize>) -> bool {
        self.step.is_some_and(|step| chosen.contains(&step))
            && (self.is_told_by_step || self.text.len() <= MAX_NOTE_CHARS)
    }
}

impl PlacedEvidence {
    /// Without `keeps_states`, leaves out evidence that only is the last state of a process.
    pub(super) fn of(
        violation: &Violation,
        keeps_states: bool,
        Narrator { steps, nodes, .. }: &Narrator<'_, '_>,
        trace: &FailureTrace,
    ) -> Self {
        let nodes = nodes.nodes;
        let names: BTreeSet<_> = names_in(violation.sentence()).collect();
        let pieces = violation.evidence.iter().zip(steps.of_evidence(trace, violation));
        let states: BTreeSet<_> = if keeps_states {
            BTreeSet::new()
        } else {
            let ends = steps.processes.values().filter_map(|process| process.end);
            ends.map(|end| outline(&end.state)).collect()
        };
        let pieces =
            pieces.enumerate().filter(|(_, (evidence, _))| !states.contains(&evidence.what));
        let mut texts = Vec::from_iter(violation.evidence.iter().map(|it| it.what.clone()));
        // Two long values would both be cut before the field in which they differ.
        for number in 1..texts.len() {
            if let Some(pair) = contrasted(&texts[number - 1], &texts[number]) {
                texts[number - 1..=number].clone_from_slice(&pair);
            }
        }
        let pieces = pieces.map(|(number, (evidence, step))| {
            let what = &texts[number];
            // The evidence of a node is mostly its state. The evidence of a client may say which node it has asked.
            let (node, words) = match evidence.node {
                Some(node) => (format!(" {}", nodes.of_node(NodeId(node))), what.clone()),
                None => (String::new(), nodes.translate(what)),
            };
            let named = trace.evidence_lines.get(number).copied().flatten();
            let is_printed = |line: &TracedEvent| Some(line.line) == named && line.is_silent();
            // A short line says which of the lines of a step is meant.
            let is_long_line =
                evidence.what.len() > MAX_NOTE_CHARS && trace.events.iter().any(is_printed);
            Piece {
                step,
                at_ns: evidence.at_ns,
                place: format!("at {}{node}", round_times(&format_time(evidence.at_ns))),
                node: node.trim_start().to_owned(),
                text: sentence(&words, &names),
                is_told_by_step: named.is_some() && (evidence.node.is_none() || is_long_line),
                weight: names_in(&evidence.what)
                    .collect::<BTreeSet<_>>()
                    .intersection(&names)
                    .count(),
            }
        });
        let pieces = Vec::from_iter(pieces);
        Self { had_states: pieces.len() < violation.evidence.len(), pieces }
    }

    /// Lets each step show the text of its evidence, also if that only repeats a reply.
    pub(super) fn show_all_texts(&mut self) {
        for piece in &mut self.pieces {
            piece.is_told_by_step = false;
        }
    }

    /// Returns the steps with evidence, the most important last.
    pub(super) fn steps(&self) -> Vec<usize> {
        let mut steps: Vec<_> =
            self.pieces.iter().filter_map(|piece| Some((piece.weight, piece.step?))).collect();
        steps.sort_unstable_by(|one, other| other.cmp(one));
        let mut seen = BTreeSet::new();
        steps.retain(|(_, step)| seen.insert(*step));
        steps.into_iter().rev().map(|(_, step)| step).collect()
    }

    /// Returns the text beside a step, or `None` if it is no evidence.
    pub(super) fn note(&self, step: usize) -> Option<String> {
        let pieces: Vec<_> = self.pieces.iter().filter(|piece| piece.step == Some(step)).collect();
        let notes = pieces
            .iter()
            .filter(|piece| !piece.is_told_by_step && piece.text.len() <= MAX_NOTE_CHARS);
        (!pieces.is_empty()).then(|| notes.map(|piece| &*piece.text).collect::<Vec<_>>().join("; "))
    }

    /// Returns the time, the node and the text of each piece that the chosen steps do not show.
    pub(super) fn unshown(&self, chosen: &BTreeSet<usize>) -> Vec<(u64, &str, &str)> {
        let rest = self.pieces.iter().filter(|piece| !piece.is_shown_by(chosen));
        rest.map(|piece| (piece.at_ns, &*piece.node, &*piece.text)).collect()
    }

    /// Lists the evidence that the chosen steps do not show, in at most `max_lines` lines. The latest is kept.
    pub(super) fn rest(&self, chosen: &BTreeSet<usize>, max_lines: usize) -> Vec<String> {
        let rest = self.pieces.iter().filter(|piece| !piece.is_shown_by(chosen));
        last_lines(
            rest.map(|piece| format!("{}: {}", piece.place, piece.text)).collect(),
            max_lines,
            "earlier piece",
        )
    }
}

/// Keeps `max_lines` lines. If there are more, the first one counts those that are left out.
pub(super) fn last_lines(mut lines: Vec<String>, max_lines: usize, earlier: &str) -> Vec<String> {
    if lines.len() > max_lines {
        let count = lines.len() + 1 - max_lines.max(1);
        lines.splice(..count, [format_count(count as u64, earlier)]);
    }
    lines
}
