//! Checks FS24: nodes keep the checkpoints of the last two stable states.
//!
//! The check follows each disk slot, and knows stable states only from the reports of proxies. A mistake in the table
//! of epochs or in a proxy's list of checkpoints therefore shows as soon as it destroys a checkpoint. No later fault
//! has to make the job need it.

use crate::recovery::checks::evidence::{node_failure, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::properties::FS24;
use interregnum_core::recovery::{CHECKPOINTS, JobState, Notice, PROXY, Rank, Record};
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct KeptStateCheck {
    /// True if the run goes on after a failure, because the scenario expects its consequence.
    holds_back: bool,
    /// The checkpoint in each disk slot: its rank and its step.
    checkpoints: BTreeMap<(NodeId, DiskSlot), (Rank, u64)>,
    /// The last two steps whose states are stable. They stay after a rollback, because a node that has not heard of the
    /// rollback may still rely on them.
    newest_stable_step: u64,
    previous_stable_step: u64,
}

impl KeptStateCheck {
    pub(crate) fn new(holds_back: bool) -> Self {
        Self { holds_back, ..Self::default() }
    }

    fn record_stable(&mut self, state: JobState) {
        if state.step > self.newest_stable_step {
            self.previous_stable_step = self.newest_stable_step;
            self.newest_stable_step = state.step;
        } else if state.step < self.newest_stable_step {
            self.previous_stable_step = self.previous_stable_step.max(state.step);
        }
    }

    /// Judges a node that destroys a checkpoint: `does` is "deletes" or "overwrites".
    fn on_loss(&mut self, node: NodeId, rank: Rank, step: u64, does: &str, judge: &mut Judge) {
        judge.exercised(&FS24);
        if step < self.previous_stable_step {
            return;
        }
        let summary = format!(
            "{does} its checkpoint of {rank:?} after step {step}, although the job may have to return to it"
        );
        let failure = node_failure(&FS24, judge.now(), node, summary);
        if self.holds_back { judge.hold_back(failure) } else { judge.fail(failure) }
    }
}

impl CheckRule<Process> for KeptStateCheck {
    const PROPERTIES: &[Property] = &[FS24];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Notified, Durable, Erased, Damaged, Misread, Replaced])
    };

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        match event {
            Event::Durable {
                node,
                at,
                record: Layers::Upper(Record::Checkpoint { rank, work }),
                ..
            } => {
                let checkpoint = (*rank, work.step);
                let earlier = self.checkpoints.insert((*node, at.slot), checkpoint);
                if let Some((rank, step)) = earlier.filter(|earlier| *earlier != checkpoint) {
                    self.on_loss(*node, rank, step, "overwrites", judge);
                }
            }
            Event::Erased { node, volume, slots, .. } if *volume == CHECKPOINTS => {
                let range = (*node, slots.start)..(*node, slots.end);
                let erased: Vec<_> = self.checkpoints.extract_if(range, |_, _| true).collect();
                for (_, (rank, step)) in erased {
                    self.on_loss(*node, rank, step, "deletes", judge);
                }
            }
            Event::Damaged { node, at, .. } if at.volume == CHECKPOINTS => {
                self.checkpoints.remove(&(*node, at.slot));
            }
            // The slot may have seemed empty to the proxy.
            Event::Misread { process, at, stale: true }
                if process.part == PROXY && at.volume == CHECKPOINTS =>
            {
                self.checkpoints.remove(&(process.node, at.slot));
            }
            Event::Replaced { node } => self.checkpoints.retain(|(other, _), _| other != node),
            _ => {}
        }
        if let Some((_, Notice::Report(progress))) = sent_notice(event) {
            // All ranks go on from the same state, and it is stable once all of them are ready.
            let states = progress.stable.into_iter().chain(progress.ready);
            for state in states {
                self.record_stable(state);
            }
        }
    }
}
