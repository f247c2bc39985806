//! Offers the steps of state machines: the evidence, the latest lost write, and their nearest causes. The step of a planted
//! bug is added only after the story is complete, so that such a bug is explained no better than a true one.

use super::{FURTHER, FailureStory, NEAR_NS, RELATED, ROW_CHARS};
use crate::failure::evidence::PlacedEvidence;
use crate::failure::ranking::{Origin, Scope, rank};
use crate::steps::TraceStep;
use crate::steps::wording::StepStyle;
use crate::story::node_names::node_in;
use crate::story::selection::REQUIRED;
use crate::story::values::{cut, readable, round_times, with_closed_brackets, with_relative_times};
use crate::story::{Moment, MomentKind, Story, debug_tree};
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::system::Wording;
use std::collections::{BTreeMap, BTreeSet};

/// The rows that a story should have at most. A stall needs further ones for its notes.
const MAX_ROWS: usize = 17;
const MAX_ROWS_OF_STALL: usize = 22;
const MAX_LOOSE_EVIDENCE: usize = 2;
/// The most pieces of evidence that are always told, and the most further steps that compete for the room.
const MAX_EVIDENCE: usize = 4;
const MAX_FURTHER_STEPS: usize = 7;
/// The most moments of the system, and the most changes of roles, at each end of a stall.
const MAX_MOMENTS_OF_STALL: usize = 2;
/// The characters that are kept free for a change of state.
const CHANGE_CHARS: usize = 60;

/// What the search for steps knows about a failure.
pub(in crate::failure) struct MachineFacts<'f> {
    pub(in crate::failure) origin: &'f Origin<'f>,
    pub(in crate::failure) evidence: &'f PlacedEvidence,
    /// Returns the check's words about a step, if it is evidence.
    pub(in crate::failure) note: &'f dyn Fn(usize) -> Option<String>,
    /// True if the values of lower layers are left out.
    pub(in crate::failure) folds: bool,
    /// Sentences about the state at the failure.
    pub(in crate::failure) notes: &'f [String],
}

impl FailureStory<'_, '_> {
    pub(in crate::failure) fn tell_machines(mut self, facts: &MachineFacts<'_>) -> Story {
        let narrator = self.narrator;
        let all = &narrator.steps.all;
        let is_folded = |index: &usize| facts.folds && all[*index].is_of_lower_layer();
        let folded = BTreeSet::from_iter((0..all.len()).filter(is_folded));
        let loses_write = |step: &TraceStep<'_>| {
            let mut losses = step.lines.iter().filter(|line| line.kind == Kind::Forgotten);
            losses.any(|loss| {
                !facts.folds || narrator.lost_write(loss).wording != Wording::LowerLayer
            })
        };
        let has_faults = !self.story.nodes.is_empty();
        let is_told = |index: usize| {
            use Kind::{Booted, ClockChanged, Crashed, Paused, Resumed};
            let step = &all[index];
            has_faults
                && matches!(step.kind, Booted | ClockChanged | Crashed | Paused | Resumed)
                && (step.lines.len() == 1 || facts.folds)
                && !loses_write(step)
        };
        let origin = facts.origin;
        let evidence_count = origin.steps.len().min(MAX_EVIDENCE);
        let max_steps = evidence_count + origin.key_steps.len() / 2 + MAX_FURTHER_STEPS;
        let scope = Scope { max_steps, folded: Some(&folded), is_told: &is_told };
        let ranking = rank(narrator.steps, origin, &scope);
        let mut needed = ranking.steps;
        let mut further = needed.split_off(evidence_count.min(needed.len()));
        // A lost write does its harm much later, so the direct causes of the evidence would use up the rows.
        let losses = (0..all.len()).filter(|index| loses_write(&all[*index]));
        if let Some(loss) = losses.max_by_key(|it| (all[*it].is_on(&self.violation.nodes), *it))
            && !needed.contains(&loss)
        {
            further.retain(|index| *index != loss);
            further.insert(0, loss);
        }
        let mut offered = BTreeMap::new();
        for index in &needed {
            offered.insert(*index, self.offer_step(*index, REQUIRED, facts));
            self.times.push(all[*index].first().at_ns);
        }
        for (place, index) in further.iter().enumerate() {
            let rank = if origin.key_steps.contains(index) { RELATED } else { FURTHER };
            offered.insert(*index, self.offer_step(*index, rank + place, facts));
        }
        let suspects = origin.suspects.iter().filter_map(|process| node_in(process));
        if !origin.suspects.is_empty() {
            self.involved = suspects.collect();
            self.story.blamed = Vec::from_iter(node_in(origin.suspects[0]).map(|node| node.0));
        }
        let mut unshown = facts.evidence.unshown(&needed.iter().copied().collect());
        unshown.retain(|(.., text)| !self.new_words(text).is_empty());
        for (at_ns, node, text) in unshown.into_iter().rev().take(MAX_LOOSE_EVIDENCE) {
            let words = self.new_words(text);
            let what = if node.is_empty() { words } else { format!("{node}: {words}") };
            self.add(REQUIRED, at_ns, usize::MAX, what).moment.evidence = Some(String::new());
        }
        self.place_crashes();
        self.place_told_moments();
        self.rank_faults(&|_, _| false);
        if let Some(stall) = origin.stall {
            self.rank_ends_of_stall(stall.onset_ns);
        }
        let bug = ranking.bug.map(|index| self.moment_of_bug(index, &offered, facts));
        let notes = facts.notes.iter().map(|note| narrator.nodes.with_processes(note)).collect();
        let room = if origin.stall.is_some() { MAX_ROWS_OF_STALL } else { MAX_ROWS };
        let mut story = self.finish(room, notes);
        if let Some((moment, known_words)) = bug {
            story.mark_bug(moment, known_words.as_deref());
        }
        story
    }

    /// Ranks the last progress, and what the system has told just after it and in the end.
    fn rank_ends_of_stall(&mut self, onset_ns: u64) {
        for kind in [MomentKind::System, MomentKind::Role] {
            let mut indices = Vec::from_iter(0..self.offers.len());
            indices.retain(|index| self.offers[*index].moment.kind == kind);
            indices.sort_by_key(|index| self.offers[*index].moment.at_ns);
            let count = indices.partition_point(|it| self.offers[*it].moment.at_ns <= onset_ns);
            let (before, after) = indices.split_at(count);
            let first = after.iter().take(MAX_MOMENTS_OF_STALL);
            let last = after.iter().rev().take(MAX_MOMENTS_OF_STALL);
            for (place, index) in before.last().into_iter().chain(first).chain(last).enumerate() {
                self.offers[*index].raise_to(RELATED + 2 * place);
            }
        }
    }

    /// Puts each moment that the system has told just after its step. If only a lower layer sees the input of that step, then the
    /// moment stands for the input, and comes first.
    fn place_told_moments(&mut self) {
        let steps = self.narrator.steps;
        for offer in &mut self.offers {
            if let Some(index) = offer.line.and_then(|line| steps.step_of_line.get(&line)) {
                let is_input = steps.all[*index].first().wording == Wording::LowerLayer;
                offer.place = index + if is_input { 2 } else { 3 };
            }
        }
    }

    /// A crash may wait for a step, and then comes after it in the same instant.
    fn place_crashes(&mut self) {
        for (index, step) in self.narrator.steps.all.iter().enumerate() {
            if step.kind == Kind::Crashed
                && let Some(stop) = self.fault_at(step)
            {
                let offer = &mut self.offers[stop];
                // One fault may crash several processes. The first of them decides.
                if offer.place == 1 {
                    offer.place = index + 2;
                }
            }
        }
    }

    /// Returns the index of the fault that hits the node of a step at its time.
    fn fault_at(&self, step: &TraceStep<'_>) -> Option<usize> {
        self.offers.iter().position(|offer| {
            let hits = step.node.is_some_and(|node| offer.nodes.contains(node));
            let moment = &offer.moment;
            moment.kind == MomentKind::Fault && moment.at_ns == step.first().at_ns && hits
        })
    }

    /// Returns the index of the first moment that the system has told at the time of a step, if possible about its node.
    fn told_at(&self, step: &TraceStep<'_>) -> Option<usize> {
        let is_told = |it: &Moment| it.kind == MomentKind::System && it.at_ns == step.first().at_ns;
        let told = (0..self.offers.len()).filter(|index| is_told(&self.offers[*index].moment));
        told.min_by_key(|index| {
            step.node.is_none_or(|node| !self.offers[*index].nodes.contains(node))
        })
    }

    /// Returns the index of the offer. If only a lower layer acts in the step, the system's words for that time stand for it.
    fn offer_step(&mut self, index: usize, rank: usize, facts: &MachineFacts<'_>) -> usize {
        let step = &self.narrator.steps.all[index];
        let at_ns = step.first().at_ns;
        let evidence = (facts.note)(index).map(|note| self.new_words(&note));
        let taken = evidence.as_ref().map_or(0, |note| note.chars().count());
        let max_chars = (if taken > 0 { 3 } else { 2 } * ROW_CHARS).saturating_sub(taken);
        let cause = if step.is_disturbance() { self.fault_at(step) } else { None };
        let is_folded = facts.folds && step.is_of_lower_layer();
        let told = if is_folded { self.told_at(step) } else { None };
        let place = told.unwrap_or(self.offers.len());
        if told.is_none() {
            let tells_change = facts.origin.key_steps.contains(&index);
            let what = self.describe_step(index, max_chars, facts.folds, tells_change);
            self.add(rank, at_ns, index, what);
        }
        let offer = &mut self.offers[place];
        offer.raise_to(rank);
        offer.moment.evidence = evidence.or(offer.moment.evidence.take());
        offer.moment.cause = cause.or(offer.moment.cause);
        place
    }

    fn describe_step(
        &self,
        index: usize,
        max_chars: usize,
        folds: bool,
        tells_change: bool,
    ) -> String {
        let narrator = self.narrator;
        let step = &narrator.steps.all[index];
        // If the system words its messages, its changes of state are rarely needed.
        let has_own_words =
            self.trace.events.iter().any(|it| matches!(it.wording, Wording::Words(_)));
        let is_telling = !has_own_words || tells_change || step.lines.len() == 1;
        let is_folded = folds && step.first().wording == Wording::LowerLayer;
        let mut change = String::new();
        if is_telling && !is_folded && step.retold().is_none() {
            change = debug_tree::describe(&step.changes(), &narrator.names);
            change = narrator.readable(&change, step.lines[step.lines.len() - 1]);
        }
        let subject = narrator.nodes.of_actor(step.actor());
        let mut style = StepStyle::BRIEF;
        style.folds = folds;
        if tells_change && step.last_cancelled_timers().next().is_some() {
            style.tells_timer = &|_| true;
        }
        style.max_chars =
            max_chars.saturating_sub(subject.len() + change.chars().count().min(CHANGE_CHARS));
        let words = format!("{subject} {}", narrator.describe(index, style));
        if change.is_empty() {
            return words;
        }
        let room = max_chars.saturating_sub(words.chars().count() + 3).max(CHANGE_CHARS);
        format!("{words} [{}]", with_closed_brackets(cut(&change, room, &narrator.names)))
    }

    /// Returns the words of a piece of evidence, or none if the sentence of the failure has them.
    fn new_words(&self, evidence: &str) -> String {
        let sentence = round_times(&readable(self.violation.sentence()));
        if sentence.contains(evidence) { String::new() } else { self.shortened(evidence) }
    }

    fn shortened(&self, text: &str) -> String {
        let text = self.narrator.nodes.with_processes(&with_relative_times(text.trim(), None));
        cut(&text, 2 * ROW_CHARS - 10, &self.narrator.names)
    }

    /// Returns the moment of the planted bug's step, and its words if it has been offered.
    fn moment_of_bug(
        &self,
        index: usize,
        offered: &BTreeMap<usize, usize>,
        facts: &MachineFacts<'_>,
    ) -> (Moment, Option<String>) {
        let all = &self.narrator.steps.all;
        let marked = &all[index];
        // Each replica repeats a bug of a replicated state machine. The system tells the first time, so the mark moves there.
        let earlier = all[..index].iter().rev().filter(|step| step.has_bug());
        let mut replicas = earlier.take_while(|step| {
            step.actor() != marked.actor() && step.last_ns() + NEAR_NS > marked.last_ns()
        });
        let mut told = replicas.find_map(|step| self.told_at(step));
        if facts.folds && marked.is_of_lower_layer() {
            told = told.or(self.told_at(marked));
        }
        if let Some(told) = told {
            let Moment { at_ns, kind, what, .. } = self.offers[told].moment.clone();
            return (Moment { at_ns, kind, what: what.clone(), ..Moment::default() }, Some(what));
        }
        let what = self.describe_step(index, 5 * ROW_CHARS / 2, facts.folds, true);
        let known_words = offered.get(&index).map(|offer| self.offers[*offer].moment.what.clone());
        (Moment { at_ns: marked.first().at_ns, what, ..Moment::default() }, known_words)
    }
}
