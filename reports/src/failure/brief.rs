//! The story of a failure: the few moments and steps that lead to it.
//!
//! The evidence and the step in which the planted bug acts are always told. The latest faults come next, then the moments of the
//! run that name the same things as the failure, the latest lost write, and the nearest causes, until the rows are used up.

use super::brief_wording::BriefNarrator;
use super::evidence::PlacedEvidence;
use super::selection::{Origin, rank_briefly};
use crate::formatting::format_length;
use crate::story::values::{cut, names_in, round_times, tokens, with_relative_times};
use crate::story::{Moment, MomentKind, Story};
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::run::outcome::Violation;
use interregnum_sim::run::stored_text::node_number;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The characters of a row of a terminal with 100 columns, after the time. Some are lost where a row breaks.
const ROW_CHARS: usize = 84;
/// The rows and the moments that a story should have at most.
const MAX_ROWS: usize = 18;
const MAX_MOMENTS: usize = 10;
/// The numbers of faults and of related moments that come before the causes.
const FIRST_FAULTS: usize = 3;
const FIRST_RELATED: usize = 3;
const MAX_LOOSE_EVIDENCE: usize = 2;
/// The open call, and the state and the repeated step of three processes.
const MAX_NOTES: usize = 7;
/// The characters of the mark of the planted bug.
const BUG_MARK_CHARS: usize = 24;

/// What is known about a failure.
pub(super) struct Brief<'b, 't> {
    pub(super) narrator: BriefNarrator<'b, 't>,
    pub(super) violation: &'b Violation,
    pub(super) origin: &'b Origin<'b>,
    pub(super) evidence: &'b PlacedEvidence,
    /// Returns the check's words about a step, if it is evidence.
    pub(super) note: &'b dyn Fn(usize) -> Option<String>,
}

/// The moments so far, each with its place among those of the same time.
#[derive(Default)]
struct Chosen {
    moments: Vec<(usize, Moment)>,
    rows: usize,
}

impl Chosen {
    fn add(&mut self, place: usize, moment: Moment) {
        self.rows += rows_of(&moment);
        self.moments.push((place, moment));
    }

    fn add_if_room(&mut self, place: usize, moment: Moment) -> bool {
        let has_room = self.moments.len() < MAX_MOMENTS && self.rows + rows_of(&moment) <= MAX_ROWS;
        if has_room {
            self.add(place, moment);
        }
        has_room
    }

    /// Returns true if a step already has the words of a fault.
    fn tells_as_step(&self, fault: &Moment) -> bool {
        let is_same =
            |step: &Moment| step.at_ns == fault.at_ns && step.what.starts_with(&fault.what);
        fault.kind == MomentKind::Fault && self.moments.iter().any(|(_, step)| is_same(step))
    }

    fn has_step_at(&self, at_ns: u64) -> bool {
        self.moments.iter().any(|(_, it)| it.kind == MomentKind::Step && it.at_ns == at_ns)
    }
}

fn rows_of(moment: &Moment) -> usize {
    let evidence = moment.evidence.as_ref().map_or(0, |note| note.chars().count());
    let mark = if moment.has_bug { BUG_MARK_CHARS } else { 0 };
    (moment.what.chars().count() + evidence + mark).div_ceil(ROW_CHARS)
}

impl Brief<'_, '_> {
    /// Replaces the moments of the whole run by those that explain its failure. `notes` describe the state at the failure.
    pub(super) fn tell(&self, mut story: Story, notes: &[String]) -> Story {
        let all = &self.narrator.narrator.steps.all;
        let mut whole = std::mem::take(&mut story.moments);
        whole.retain(|moment| moment.at_ns <= self.violation.at_ns);
        let folded =
            BTreeSet::from_iter((0..all.len()).filter(|it| self.narrator.is_lower_step(&all[*it])));
        let has_story = !story.nodes.is_empty();
        let is_told = |index: usize| {
            use Kind::{Booted, ClockChanged, Crashed, Paused, Resumed};
            let step = &all[index];
            has_story
                && matches!(step.kind, Booted | ClockChanged | Crashed | Paused | Resumed)
                && (step.lines.len() == 1 || self.narrator.folds)
                && !self.narrator.tells_lost_write(step)
        };
        let mut ranking =
            rank_briefly(self.narrator.narrator.steps, self.origin, &folded, &is_told);
        // A lost write does its harm much later, so the direct causes of the evidence would use up the rows.
        if let Some(loss) = self.latest_loss()
            && !ranking.needed.contains(&loss)
        {
            ranking.further.retain(|index| *index != loss);
            ranking.further.insert(0, loss);
        }

        let mut chosen = Chosen::default();
        story.notes = notes.iter().take(MAX_NOTES).map(|note| self.shortened(note)).collect();
        chosen.rows = story.notes.iter().map(|note| note.chars().count().div_ceil(ROW_CHARS)).sum();
        chosen.rows = chosen.rows.min(MAX_ROWS / 3);
        for index in &ranking.needed {
            let moment = self.step(*index, &mut whole);
            chosen.add(index + 1, moment);
        }
        let unshown = self.evidence.unshown(&ranking.needed.iter().copied().collect());
        for moment in self.loose_evidence(unshown).into_iter().take(MAX_LOOSE_EVIDENCE) {
            chosen.add(usize::MAX, moment);
        }
        whole.retain(|moment| !chosen.tells_as_step(moment));
        let mut faults = self.faults(&whole).into_iter();
        for fault in faults.by_ref().take(FIRST_FAULTS) {
            chosen.add(0, fault);
        }
        for moment in self.related(&whole, &chosen) {
            chosen.add_if_room(0, moment);
        }
        self.mark_first_replica(&mut chosen, &ranking.needed);
        for index in ranking.further {
            let moment = self.step(index, &mut Vec::new());
            chosen.add_if_room(index + 1, moment);
            if let Some(fault) = faults.next() {
                chosen.add_if_room(0, fault);
            }
        }
        for fault in faults {
            if !chosen.add_if_room(0, fault) {
                break;
            }
        }
        let count_faults = |moments: &[Moment]| {
            moments.iter().filter(|moment| moment.kind == MomentKind::Fault).count()
        };
        chosen.moments.sort_by_key(|(place, moment)| (moment.at_ns, *place));
        story.moments = chosen.moments.into_iter().map(|(_, moment)| moment).collect();
        story.left_out = (count_faults(&whole) - count_faults(&story.moments)) as u64;
        story
    }

    /// Returns the latest step that loses a write, if possible on a node that the failure names.
    fn latest_loss(&self) -> Option<usize> {
        let all = &self.narrator.narrator.steps.all;
        let losses = (0..all.len()).filter(|index| self.narrator.tells_lost_write(&all[*index]));
        losses.max_by_key(|index| {
            let node = node_number(all[*index].actor());
            (node.is_some_and(|node| self.violation.nodes.contains(&node)), *index)
        })
    }

    /// Returns the moment of a step. If only a lower layer acts in it, the system's words for that time replace it, and are removed
    /// from `whole`.
    fn step(&self, index: usize, whole: &mut Vec<Moment>) -> Moment {
        let step = &self.narrator.narrator.steps.all[index];
        let at_ns = step.first().at_ns;
        let evidence = (self.note)(index).map(|note| self.new_words(&note));
        let mut moment = Moment::new(at_ns, MomentKind::Step, String::new());
        moment.has_bug = step.has_bug();
        moment.evidence = evidence;
        if self.narrator.is_lower_step(step) {
            let is_now = |it: &mut Moment| it.kind == MomentKind::System && it.at_ns == at_ns;
            let told = Vec::from_iter(whole.extract_if(.., is_now).map(|it| it.what));
            moment.what = self.shortened(&told.join("; "));
        }
        if moment.what.is_empty() {
            let taken = moment.evidence.as_ref().map_or(0, |note| note.chars().count())
                + if moment.has_bug { BUG_MARK_CHARS } else { 0 };
            let rows = if taken > 0 { 3 } else { 2 };
            moment.what = self.narrator.describe(step, (rows * ROW_CHARS).saturating_sub(taken));
        }
        moment
    }

    /// Returns the words of a piece of evidence, or none if the sentence of the failure has them.
    fn new_words(&self, evidence: &str) -> String {
        let sentence = round_times(&crate::story::values::readable(self.violation.sentence()));
        if sentence.contains(evidence) { String::new() } else { self.shortened(evidence) }
    }

    fn shortened(&self, text: &str) -> String {
        let text = self.narrator.names.with_processes(&with_relative_times(text.trim(), None));
        cut(&text, 2 * ROW_CHARS - 10, &self.narrator.narrator.names)
    }

    /// Returns the evidence that no step shows, the latest first.
    fn loose_evidence(&self, unshown: Vec<(u64, &str, &str)>) -> Vec<Moment> {
        let mut moments = Vec::new();
        for (at_ns, node, text) in unshown.into_iter().rev() {
            let words = self.new_words(text);
            if words.is_empty() {
                continue;
            }
            let what = if node.is_empty() { words } else { format!("{node}: {words}") };
            let evidence = Some(String::new());
            moments.push(Moment { evidence, ..Moment::new(at_ns, MomentKind::Step, what) });
        }
        moments
    }

    /// Returns the faults with their lengths, the latest first. A failure of liveness also needs the calm phase.
    fn faults(&self, whole: &[Moment]) -> Vec<Moment> {
        let mut faults = Vec::new();
        for moment in whole.iter().rev() {
            let is_calm = moment.kind == MomentKind::Calm && self.origin.stall.is_some();
            if moment.kind != MomentKind::Fault && !is_calm {
                continue;
            }
            let mut fault = moment.clone();
            if let Some(until_ns) = fault.until_ns.filter(|it| *it <= self.violation.at_ns) {
                fault.what += &format!(", for {}", format_length(until_ns - fault.at_ns));
            }
            faults.push(fault);
        }
        faults
    }

    /// Each replica repeats a bug of a replicated state machine. The system tells the first time, so the mark moves there.
    fn mark_first_replica(&self, chosen: &mut Chosen, needed: &[usize]) {
        let all = &self.narrator.narrator.steps.all;
        let Some(marked) = needed.iter().copied().find(|index| all[*index].has_bug()) else {
            return;
        };
        for step in all[..marked].iter().rev().filter(|step| step.has_bug()) {
            if step.actor() == all[marked].actor() {
                return;
            }
            let is_told =
                |it: &Moment| it.kind == MomentKind::System && it.at_ns == step.first().at_ns;
            if let Some(told) = chosen.moments.iter().position(|(_, moment)| is_told(moment)) {
                for (index, (_, moment)) in chosen.moments.iter_mut().enumerate() {
                    moment.has_bug = index == told;
                }
                return;
            }
        }
    }

    /// Returns the few changes of roles and moments of the system that concern the failure most, oldest first.
    fn related(&self, whole: &[Moment], chosen: &Chosen) -> Vec<Moment> {
        let failure_names = BTreeSet::from_iter(names_in(self.violation.sentence()));
        let mut rated = Vec::new();
        for (index, moment) in whole.iter().enumerate() {
            let is_beside_step = chosen.has_step_at(moment.at_ns);
            let is_role = moment.kind == MomentKind::Role && !is_beside_step;
            if !is_role && moment.kind != MomentKind::System {
                continue;
            }
            let names = BTreeSet::from_iter(names_in(&moment.what));
            let shared_count = names.intersection(&failure_names).count();
            let mut nodes = tokens(&moment.what).filter_map(node_number);
            let is_on_node = nodes.any(|node| self.violation.nodes.contains(&node));
            let rating =
                3 * shared_count + 2 * usize::from(is_beside_step) + usize::from(is_on_node);
            if rating > 0 {
                rated.push((Reverse((rating, moment.at_ns)), names, index));
            }
        }
        rated.sort_by_key(|(rating, ..)| *rating);
        let mut told_names = BTreeSet::new();
        let mut related = Vec::new();
        for (_, names, index) in rated {
            if names.is_empty() && related.len() < 2 || told_names.insert(names) {
                related.push(index);
            }
        }
        related.truncate(FIRST_RELATED);
        related.sort_unstable();
        related.into_iter().map(|index| whole[index].clone()).collect()
    }
}
