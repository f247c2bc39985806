//! Checks FS4, FS5 and FS20: only one epoch goes on, all its ranks build on the same history, and each node contributes
//! in one life of its proxy and its library.
//!
//! The evidence is the contributions that proxies give to their libraries, and those that libraries send. A rank that
//! contributes to a step has completed the step before, and needed all other ranks for that. So
//! if an epoch reaches another step, all its ranks still work in it.

use super::evidence::{KEPT_EPOCHS, forget_earliest, sent_message, sent_notice};
use super::properties::{FS4, FS5, FS20};
use interregnum_core::recovery::{
    Contribution, Epoch, LIBRARY, LibraryNotice, Message, Notice, PROXY, Recovery, Rules,
};
use interregnum_core::{Fingerprint, NodeId, ProcessId};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};
use litemap::LiteMap;

/// The number of recent steps of an epoch that are remembered. Ranks are at most one step apart, and may repeat their
/// contribution to the step before. These are three steps, and the fourth is a margin.
const MAX_RECENT_STEPS: usize = 4;

/// The check of FS4, FS5 and FS20.
#[derive(Clone, Debug)]
pub(super) struct LockstepCheck {
    one_epoch_counts: PropertyCounts,
    same_history_counts: PropertyCounts,
    one_life_counts: PropertyCounts,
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
    pub(super) fn new() -> Self {
        Self {
            one_epoch_counts: PropertyCounts::new(&FS4),
            same_history_counts: PropertyCounts::new(&FS5),
            one_life_counts: PropertyCounts::new(&FS20),
            epochs: LiteMap::new(),
            current_lives: LiteMap::new(),
        }
    }

    /// Handles the first contribution in an epoch. It limits all earlier epochs: their ranks may complete the step that
    /// they work on, but a later step would need all of them, and one has left. If a later epoch is already known, the
    /// new one may not go beyond this first step of its own.
    ///
    /// Example: the ranks of epoch 1 have contributed to step 30 when one of them begins to work in epoch 2. The others
    /// may know the total of step 30 and contribute to step 31. They never get its total, because the rank that left
    /// does not contribute. So a contribution to step 32 in epoch 1 is a violation.
    fn on_epoch_begin(&mut self, now: TrueTime, epoch: Epoch, step: u64) {
        if self.epochs.contains_key(&epoch) {
            return;
        }
        for (_, earlier) in self.epochs.iter_mut().filter(|(known, _)| **known < epoch) {
            earlier.limit.get_or_insert((earlier.last_step + 1, epoch));
            self.one_epoch_counts.exercised(now);
        }
        let limit =
            self.epochs.iter().find(|(known, _)| **known >= epoch).map(|(later, _)| (step, *later));
        self.epochs.insert(epoch, EpochProgress { limit, ..EpochProgress::default() });
        forget_earliest(&mut self.epochs, KEPT_EPOCHS);
    }

    /// Judges the life of a process that contributes (FS20).
    fn on_life(
        &mut self,
        (now, process): (TrueTime, ProcessId),
        (epoch, step): (Epoch, u64),
    ) -> Option<Failure> {
        let life = self.current_lives.get(&process).copied().unwrap_or_default();
        let progress = self.epochs.get_mut(&epoch)?;
        match progress.contributing_lives.insert(process, life) {
            Some(earlier_life) if earlier_life != life => {
                self.one_life_counts.violated += 1;
                let part = if process.part == PROXY { "proxy" } else { "library" };
                let summary =
                    format!("contributes to step {step} of {epoch} in another life of its {part}");
                let node = process.node;
                let failure = Failure::new(&FS20, format!("{node} {summary}"));
                return Some(failure.because(now, node, summary));
            }
            // The property is exercised only if the process had an earlier life.
            None if life > 1 => self.one_life_counts.exercised(now),
            _ => self.one_life_counts.checked(),
        }
        None
    }

    /// Judges a contribution: by the limit of its epoch (FS4), and by the history on which the other ranks build (FS5).
    fn on_contribution(
        &mut self,
        (now, node): (TrueTime, NodeId),
        (epoch, step): (Epoch, u64),
        contribution: Contribution,
    ) -> Option<Failure> {
        self.on_epoch_begin(now, epoch, step);
        let progress = self.epochs.get_mut(&epoch)?;
        progress.last_step = progress.last_step.max(step);
        if let Some((_, later)) = progress.limit.filter(|(limit, _)| step > *limit) {
            self.one_epoch_counts.violated += 1;
            let summary = format!("{epoch} goes on after {later} has begun to work");
            let why = format!("contributes to step {step} in {epoch}");
            return Some(Failure::new(&FS4, summary).because(now, node, why));
        }
        let first = progress.histories.entry(step).or_insert((contribution.history, node, now));
        let (first_history, first_node, first_at) = *first;
        if progress.histories.len() > MAX_RECENT_STEPS
            && let Some(oldest) = progress.histories.first().map(|(step, _)| *step)
        {
            progress.histories.remove(&oldest);
        }
        if first_node != node {
            self.same_history_counts.exercised(now);
        }
        if first_history == contribution.history {
            return None;
        }
        self.same_history_counts.violated += 1;
        let summary = format!("the ranks of {epoch} reach step {step} with different histories");
        let describe = |history: Fingerprint| format!("builds on the history {history}");
        let failure =
            Failure::new(&FS5, summary).because(first_at, first_node, describe(first_history));
        Some(failure.because(now, node, describe(contribution.history)))
    }
}

impl<R: Rules> Check<Recovery<R>> for LockstepCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Sent, EventKind::Notified, EventKind::Booted])
    }

    fn observe(
        &mut self,
        event: &Event<'_, Recovery<R>>,
        view: View<'_, Recovery<R>>,
        report: &mut Report,
    ) {
        if let Event::Booted { process, incarnation } = event
            && [PROXY, LIBRARY].contains(&process.part)
        {
            self.current_lives.insert(*process, *incarnation);
        }
        let now = view.now();
        if let Some((from, Message::Contribute { epoch, step, own, .. })) = sent_message(event) {
            let failure = self
                .on_contribution((now, from.node), (*epoch, *step), *own)
                .or_else(|| self.on_life((now, from), (*epoch, *step)));
            failure.into_iter().for_each(|failure| report.fail(failure));
        }
        if let Some((from, Notice::Library(LibraryNotice::Reduce { epoch, step, .. }))) =
            sent_notice(event)
        {
            let failure = self.on_life((now, from), (*epoch, *step));
            failure.into_iter().for_each(|failure| report.fail(failure));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![
            self.one_epoch_counts.clone(),
            self.same_history_counts.clone(),
            self.one_life_counts.clone(),
        ]
    }
}
