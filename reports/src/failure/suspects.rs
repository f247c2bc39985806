//! Finds the processes that owe the next step, if a failure has no steps as evidence.
//!
//! No sign proves anything. So an explanation gives each process a line, and more to those with the most signs.

use super::differences::Differences;
use super::habits::Habits;
use crate::steps::Steps;
use crate::story::node_names::node_in;
use interregnum_core::NodeSet;
use interregnum_sim::cluster::event::EventKind as Kind;
use std::cmp::Reverse;

const MAX_SUSPECTS: usize = 2;
/// Only so many processes, those with the most signs, are compared with their peers.
const MAX_COMPARED: usize = 12;

/// A fact that points to a process, the strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    /// The failure is about an input of this process, to which it has not reacted.
    OwesAnswer,
    /// Its timers used to wake it, and now it has none.
    HasFallenAsleep,
    /// It still gets an input, and has stopped what it used to do then.
    NoLongerReacts,
    IgnoresMessages,
    IsNamedByFailure,
    Leads,
    /// Its peers agree on a field in which it differs, and none of them is odd itself.
    IsOdd,
    WasHitByFault,
}

impl Sign {
    /// Returns false for a sign that healthy processes have as well.
    fn is_strong(self) -> bool {
        self <= Self::IsNamedByFailure
    }
}

/// A process that may be at fault.
pub(super) struct Suspect<'t> {
    pub(super) process: &'t str,
    pub(super) differences: Differences<'t>,
    signs: Vec<Sign>,
}

/// The facts from which the signs follow.
pub(super) struct Circumstances<'s, 't> {
    pub(super) steps: &'s Steps<'t>,
    /// `None` unless the run has stalled.
    pub(super) habits: Option<&'s Habits<'t>>,
    /// The step that has received the call or message about which the failure is.
    pub(super) unanswered: Option<usize>,
    pub(super) named: NodeSet,
    pub(super) leaders: NodeSet,
    /// The nodes of each fault that had an effect.
    pub(super) hit: Vec<NodeSet>,
    /// The nodes that the calm phase does not heal owe nothing.
    pub(super) unhealed: NodeSet,
}

impl<'t> Circumstances<'_, 't> {
    /// Returns the likeliest first.
    pub(super) fn suspects(&self) -> Vec<Suspect<'t>> {
        let mut running = Vec::new();
        for (process, state) in &self.steps.processes {
            if node_in(process).is_some_and(|it| !self.unhealed.contains(it)) && !state.is_down() {
                running.push(*process);
            }
        }
        let all_nodes = NodeSet::from_iter(running.iter().filter_map(|process| node_in(process)));
        let mut suspects = Vec::new();
        for process in running {
            let signs = self.signs_of(process, all_nodes);
            suspects.push(Suspect { process, differences: Differences::default(), signs });
        }
        let order = |suspect: &Suspect<'_>| {
            let strong = Vec::from_iter(suspect.signs.iter().copied().filter(|it| it.is_strong()));
            (Reverse(strong.len()), Reverse(suspect.signs.len()), strong, suspect.signs.clone())
        };
        suspects.sort_by_key(order);
        suspects.truncate(MAX_COMPARED);
        for suspect in &mut suspects {
            suspect.differences = Differences::of(self.steps, suspect.process);
        }
        let odd = suspects.iter().filter(|suspect| suspect.differences.is_odd());
        let odd = Vec::from_iter(odd.map(|suspect| suspect.process));
        for Suspect { differences, signs, .. } in &mut suspects {
            if differences.is_odd() && !differences.peers.iter().any(|peer| odd.contains(peer)) {
                signs.push(Sign::IsOdd);
                signs.sort_unstable();
            } else if self.habits.is_some() || differences.peers.len() > 1 {
                *differences = Differences::default();
            }
        }
        suspects.sort_by_key(order);
        suspects.truncate(MAX_SUSPECTS);
        suspects
    }

    fn signs_of(&self, process: &str, all_nodes: NodeSet) -> Vec<Sign> {
        let steps = self.steps;
        // What is true of all nodes points to none.
        let is_among = |nodes: &NodeSet| {
            node_in(process).is_some_and(|it| nodes.contains(it)) && !all_nodes.is_subset(*nodes)
        };
        let own = self.habits.map(|habits| habits.of_process(process));
        let lost = own.map_or(&[][..], |own| &own.lost);
        let repetitions = own.map_or(&[][..], |own| &own.repetitions);
        let has_timer = steps.processes[process].end.is_none_or(|end| !end.timers.is_empty());
        let has_woken = steps.all.iter().any(|it| it.kind == Kind::Fired && it.actor() == process);
        let holder = self.unanswered.map(|step| steps.all[step].actor());
        let signs = [
            (Sign::OwesAnswer, holder == Some(process)),
            (Sign::HasFallenAsleep, own.is_some() && has_woken && !has_timer),
            (Sign::NoLongerReacts, lost.iter().any(|habit| habit.remaining_cause.is_some())),
            (Sign::IgnoresMessages, repetitions.iter().any(|it| it.is_ignored_message(steps))),
            (Sign::IsNamedByFailure, is_among(&self.named)),
            (Sign::Leads, is_among(&self.leaders)),
            (Sign::WasHitByFault, self.hit.iter().any(is_among)),
        ];
        signs.into_iter().filter(|(_, is_true)| *is_true).map(|(sign, _)| sign).collect()
    }

    /// Returns the steps that show how the suspects have come to their states, the most telling first.
    pub(super) fn key_steps(&self, suspects: &[Suspect<'t>]) -> Vec<usize> {
        let mut key_steps = Vec::new();
        for Suspect { process, differences, .. } in suspects {
            let is_repeat =
                |index: &usize| self.habits.is_some_and(|it| it.repeats.contains(index));
            let origins = differences.origins(self.steps, process);
            key_steps.extend(origins.into_iter().find(|index| !is_repeat(index)));
            let Some(habits) = self.habits else { continue };
            key_steps.extend(habits.of_process(process).lost.first().map(|habit| habit.last));
            key_steps.extend(self.steps.loss_of_last_timer(process));
            let last_change = (0..self.steps.all.len()).rev().find(|index| {
                let step = &self.steps.all[*index];
                step.actor() == *process && !step.fields.is_empty() && !is_repeat(index)
            });
            key_steps.extend(last_change);
        }
        key_steps
    }
}
