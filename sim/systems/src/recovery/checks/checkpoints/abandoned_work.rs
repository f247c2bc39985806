//! Checks FS21: the job never returns to abandoned work.
//!
//! An example: an epoch saves a state, and a node with one of its parts crashes. The next epoch goes on from an earlier
//! state, and clients get its results. Then the node restarts with checkpoints of the abandoned computation. The job
//! must not use them.
//!
//! The evidence is the totals that proxies pass to their programs.

use crate::recovery::checks::evidence::{KEPT_STATES, forget_earliest, node_failure, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::properties::FS21;
use interregnum_core::recovery::{Epoch, Notice, RankData, Total};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct AbandonedWorkCheck {
    /// The number of steps from one checkpoint to the next.
    checkpoint_interval: u64,
    /// The latest epoch that has completed a step.
    latest_epoch: Epoch,
    /// The states to which the job may return: for each step with a checkpoint, the fingerprint of the history that led
    /// to that epoch's present state.
    valid_states: LiteMap<u64, Fingerprint>,
    /// The last step that is not judged: step 0, which is always valid, or one whose state was forgotten.
    last_unjudged_step: u64,
}

impl AbandonedWorkCheck {
    pub(crate) fn new(checkpoint_interval: u64) -> Self {
        Self { checkpoint_interval, ..Self::default() }
    }

    /// Handles the total of a step. The first one of an epoch abandons all later steps of earlier epochs.
    fn on_total(&mut self, epoch: Epoch, step: u64, total: Total) {
        if epoch > self.latest_epoch {
            self.latest_epoch = epoch;
            self.valid_states.retain(|known, _| *known <= step);
            self.last_unjudged_step = self.last_unjudged_step.min(step);
        }
        let is_saved = total.is_last || (step + 1).is_multiple_of(self.checkpoint_interval);
        if epoch == self.latest_epoch && is_saved {
            self.valid_states.insert(step + 1, total.history);
            let forgotten = forget_earliest(&mut self.valid_states, KEPT_STATES);
            self.last_unjudged_step = self.last_unjudged_step.max(forgotten.unwrap_or(0));
        }
    }

    /// Judges the state to which a proxy restores its program: it must be one of the valid states.
    fn on_restore(&mut self, node: NodeId, epoch: Epoch, work: &RankData, judge: &mut Judge) {
        // Only restores before an epoch's first step are judged. FS5 compares the epoch's other restores with
        // them. An outdated epoch may restore a state that was valid when it selected it.
        if epoch <= self.latest_epoch || work.step <= self.last_unjudged_step {
            return judge.checked(&FS21);
        }
        judge.exercised(&FS21);
        if self.valid_states.get(&work.step) == Some(&work.history) {
            return;
        }
        let step = work.step;
        let last = self.latest_epoch;
        let summary = format!(
            "goes back to a state after {step} steps that is not part of the history of {last}"
        );
        judge.fail(node_failure(&FS21, judge.now(), node, summary));
    }
}

impl CheckRule<Process> for AbandonedWorkCheck {
    const PROPERTIES: &[Property] = &[FS21];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Notified]);

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        match sent_notice(event) {
            Some((_, Notice::Total { epoch, step, total })) => {
                self.on_total(*epoch, *step, *total);
            }
            Some((from, Notice::Restore { epoch, work })) => {
                self.on_restore(from.node, *epoch, work, judge);
            }
            _ => {}
        }
    }
}
