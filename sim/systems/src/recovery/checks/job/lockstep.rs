//! Checks FS4, FS5 and FS20: only one epoch goes on, all its ranks build on the same history, and each node contributes
//! in one life of its proxy and its library.
//!
//! The evidence is the contributions of programs, the totals that proxies give them, and the sums that libraries send. A total needs
//! all ranks. So if an epoch completes another step, all its ranks have still worked in it.

use crate::recovery::checks::evidence::{
    CompletedStep, KEPT_EPOCHS, completed_step, forget_earliest, node_failure, sent_message,
    sent_notice,
};
use crate::recovery::process::Process;
use crate::recovery::properties::{FS4, FS5, FS20};
use interregnum_core::recovery::{
    Contribution, Epoch, LIBRARY, LibraryNotice, Message, Notice, PROXY,
};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The number of recent steps of an epoch that are remembered. Ranks are at most one step apart, and may repeat their
/// contribution to the step before. These are three steps, and the fourth is a margin.
const MAX_RECENT_STEPS: usize = 4;

#[derive(Clone, Debug, Default)]
pub(crate) struct LockstepCheck {
    epochs: LiteMap<Epoch, EpochProgress>,
    /// The current life of each proxy and each library.
    current_lives: LiteMap<ProcessId, u32>,
    /// The latest epoch that a service has let run.
    running_epoch: Epoch,
}

/// The contributions seen in an epoch.
#[derive(Clone, Debug, Default)]
struct EpochProgress {
    /// The last step that any node has completed.
    last_step: Option<u64>,
    /// The last step that this epoch may complete, and the later epoch that sets this limit.
    limit: Option<(u64, Epoch)>,
    /// The first contribution to each recent step: its history, the node and the time.
    histories: LiteMap<u64, (Fingerprint, NodeId, TrueTime)>,
    /// The life of each proxy and each library in which it last contributed.
    contributing_lives: LiteMap<ProcessId, u32>,
}

impl LockstepCheck {
    /// Judges a completed step (FS4). The first one of an epoch limits all earlier epochs: their ranks may complete the step that
    /// they work on, but a later step would need all of them, and one has left. If a later epoch already works, this
    /// one may not go beyond its first step.
    ///
    /// Example: epoch 1 has completed step 29 when one of its nodes begins to work in epoch 2. That node may have contributed to step
    /// 30, which the others then complete. But it never contributes to step 31.
    fn on_total(
        &mut self,
        CompletedStep { node, epoch, step }: CompletedStep,
        judge: &mut Judge,
    ) -> Option<Failure> {
        if epoch > self.running_epoch {
            let summary = format!("completes step {step} before the log knows that {epoch} runs");
            return Some(node_failure(&FS4, judge.now(), node, summary));
        }
        if self.epochs.get(&epoch)?.last_step.is_none() {
            let mut later = None;
            for (other, progress) in self.epochs.iter_mut() {
                let Some(last_step) = progress.last_step else { continue };
                if *other < epoch {
                    progress.limit.get_or_insert((last_step + 1, epoch));
                    judge.exercised(&FS4);
                } else {
                    later.get_or_insert((step, *other));
                }
            }
            self.epochs.get_mut(&epoch)?.limit = later;
        }
        let progress = self.epochs.get_mut(&epoch)?;
        progress.last_step = progress.last_step.max(Some(step));
        let (_, later) = progress.limit.filter(|(limit, _)| step > *limit)?;
        let summary = format!("{epoch} goes on after {later} has begun to work");
        let why = format!("completes step {step} in {epoch}");
        Some(Failure::new(&FS4, summary).because(judge.now(), node, why))
    }

    /// Judges the life of a process that contributes (FS20).
    fn on_life(
        &mut self,
        process: ProcessId,
        epoch: Epoch,
        step: u64,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let life = self.current_lives.get(&process).copied().unwrap_or_default();
        let progress = self.epochs.get_mut(&epoch)?;
        match progress.contributing_lives.insert(process, life) {
            Some(earlier_life) if earlier_life != life => {
                let part = if process.part == PROXY { "proxy" } else { "library" };
                let summary =
                    format!("contributes to step {step} of {epoch} in another life of its {part}");
                return Some(node_failure(&FS20, judge.now(), process.node, summary));
            }
            // The property is exercised only if the process had an earlier life.
            None if life > 1 => judge.exercised(&FS20),
            _ => judge.checked(&FS20),
        }
        None
    }

    /// Judges a contribution by the history on which the other ranks build (FS5).
    fn on_contribution(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        step: u64,
        contribution: Contribution,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let now = judge.now();
        self.epochs.entry(epoch).or_default();
        forget_earliest(&mut self.epochs, KEPT_EPOCHS);
        let progress = self.epochs.get_mut(&epoch)?;
        let first = progress.histories.entry(step).or_insert((contribution.history, node, now));
        let (first_history, first_node, first_at) = *first;
        forget_earliest(&mut progress.histories, MAX_RECENT_STEPS);
        if first_node != node {
            judge.exercised(&FS5);
        }
        if first_history == contribution.history {
            return None;
        }
        let summary = format!("the ranks of {epoch} reach step {step} with different histories");
        let describe = |history: Fingerprint| format!("builds on the history {history}");
        let failure =
            Failure::new(&FS5, summary).because(first_at, first_node, describe(first_history));
        Some(failure.because(now, node, describe(contribution.history)))
    }
}

impl CheckRule<Process> for LockstepCheck {
    const PROPERTIES: &[Property] = &[FS4, FS5, FS20];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Sent, EventKind::Notified, EventKind::Booted]);

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        if let Event::Booted { process, incarnation } = event
            && [PROXY, LIBRARY].contains(&process.part)
        {
            self.current_lives.insert(*process, *incarnation);
        }
        let failure = match (sent_notice(event), sent_message(event)) {
            (Some((from, &Notice::Step { epoch, step, own, .. })), _) => {
                self.on_contribution(from.node, epoch, step, own, judge)
            }
            (Some((from, &Notice::Library(LibraryNotice::Reduce { epoch, step, .. }))), _)
            | (_, Some((from, &Message::Contribute { epoch, sum: Some((step, _)) })))
            | (_, Some((from, &Message::Total { epoch, total: Some((step, _)), .. }))) => {
                self.on_life(from, epoch, step, judge)
            }
            (Some((_, &Notice::Run { epoch, .. })), _) => {
                self.running_epoch = self.running_epoch.max(epoch);
                None
            }
            _ => completed_step(event).and_then(|step| self.on_total(step, judge)),
        };
        judge.fail_on(failure);
    }
}
