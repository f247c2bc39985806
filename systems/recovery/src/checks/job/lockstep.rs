//! Checks FS4, FS5 and FS20: only one epoch goes on, all its ranks build on the same history, and each node contributes
//! in one life of its proxy and its library.
//!
//! The evidence is the contributions that proxies give to their libraries, and those that libraries send. A rank that
//! contributes to a step has completed the step before, and needed all other ranks for that. So
//! if an epoch reaches another step, all its ranks still work in it.

use crate::checks::evidence::{
    KEPT_EPOCHS, forget_earliest, node_failure, sent_message, sent_notice,
};
use crate::process::Process;
use crate::properties::{FS4, FS5, FS20};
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
}

/// The contributions seen in an epoch.
#[derive(Clone, Debug, Default)]
struct EpochProgress {
    /// The last step that any node contributed to.
    last_step: u64,
    /// The last step that this epoch may reach, and the later epoch that sets this limit.
    limit: Option<(u64, Epoch)>,
    /// The first contribution to each recent step: its history, the node and the time.
    histories: LiteMap<u64, (Fingerprint, NodeId, TrueTime)>,
    /// The life of each proxy and each library in which it last contributed.
    contributing_lives: LiteMap<ProcessId, u32>,
}

impl LockstepCheck {
    /// Handles the first contribution in an epoch. It limits all earlier epochs: their ranks may complete the step that
    /// they work on, but a later step would need all of them, and one has left. If a later epoch is already known, the
    /// new one may not go beyond this first step of its own.
    ///
    /// Example: the ranks of epoch 1 have contributed to step 30 when one of them begins to work in epoch 2. The others
    /// may know the total of step 30 and contribute to step 31. They never get its total, because the rank that left
    /// does not contribute. So a contribution to step 32 in epoch 1 is a violation.
    fn on_epoch_begin(&mut self, epoch: Epoch, step: u64, judge: &mut Judge) {
        if self.epochs.contains_key(&epoch) {
            return;
        }
        for (_, earlier) in self.epochs.iter_mut().filter(|(known, _)| **known < epoch) {
            earlier.limit.get_or_insert((earlier.last_step + 1, epoch));
            judge.exercised(&FS4);
        }
        let limit =
            self.epochs.iter().find(|(known, _)| **known >= epoch).map(|(later, _)| (step, *later));
        self.epochs.insert(epoch, EpochProgress { limit, ..EpochProgress::default() });
        forget_earliest(&mut self.epochs, KEPT_EPOCHS);
    }

    /// Judges the life of a process that contributes (FS20).
    fn on_life(
        &mut self,
        process: ProcessId,
        (epoch, step): (Epoch, u64),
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

    /// Judges a contribution: by the limit of its epoch (FS4), and by the history on which the other ranks build (FS5).
    fn on_contribution(
        &mut self,
        node: NodeId,
        (epoch, step): (Epoch, u64),
        contribution: Contribution,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let now = judge.now();
        self.on_epoch_begin(epoch, step, judge);
        let progress = self.epochs.get_mut(&epoch)?;
        progress.last_step = progress.last_step.max(step);
        if let Some((_, later)) = progress.limit.filter(|(limit, _)| step > *limit) {
            let summary = format!("{epoch} goes on after {later} has begun to work");
            let why = format!("contributes to step {step} in {epoch}");
            return Some(Failure::new(&FS4, summary).because(now, node, why));
        }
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
        if let Some((from, Message::Contribute { epoch, step, own, .. })) = sent_message(event) {
            let failure = self
                .on_contribution(from.node, (*epoch, *step), *own, judge)
                .or_else(|| self.on_life(from, (*epoch, *step), judge));
            judge.fail_on(failure);
        }
        if let Some((from, Notice::Library(LibraryNotice::Reduce { epoch, step, .. }))) =
            sent_notice(event)
        {
            let failure = self.on_life(from, (*epoch, *step), judge);
            judge.fail_on(failure);
        }
    }
}
