//! Finds the accusations that `network.loss` explains.
//!
//! Nodes repeat their messages in each beat, and wait for more than four beats. So one lost message is no cause for an
//! accusation. Several are, if the accusing node or the accused one had to wait for them.

use crate::recovery::checks::evidence::completed_step;
use crate::recovery::process::Process;
use crate::recovery::settings::RecoverySettings;
use interregnum_core::recovery::{Epoch, LIBRARY, Message, Settings};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use litemap::LiteMap;
use std::collections::VecDeque;

/// The messages that the network has recently lost at random.
#[derive(Clone, Debug, Default)]
pub(crate) struct LostMessages {
    /// The least number of lost messages that explain a long wait.
    needed_count: usize,
    /// The least number of lost heartbeats that explain a silence.
    needed_beats: usize,
    /// The longest time for which a rank waits for others.
    patience: Span,
    /// The time for which losses are kept.
    window: Span,
    losses: VecDeque<Loss>,
    /// The last epoch in which each node has completed a step.
    working_epochs: LiteMap<NodeId, Epoch>,
}

#[derive(Clone, Copy, Debug)]
struct Loss {
    at: TrueTime,
    from: NodeId,
    to: NodeId,
    is_heartbeat: bool,
    /// True if the message was for a library. A node that works waits for no other messages.
    is_of_job: bool,
    /// The last epochs in which the sender and the receiver had completed a step.
    working_epochs: [Epoch; 2],
}

impl LostMessages {
    pub(crate) fn new(settings: &RecoverySettings, scenario: &Scenario) -> Self {
        // A node with a fast clock waits for fewer beats of a node with a slow one.
        let rate = u64::from(scenario.clocks.rate_ppm.min(500_000));
        let needed_count = (3 * (1_000_000 - rate)).div_ceil(1_000_000 + rate);
        let Settings { beat, suspect, .. } = settings.core_settings(scenario);
        let silence = suspect.mul_div_floor(1_000_000, 1_000_000 + rate).as_nanos();
        let silence = silence.saturating_sub(scenario.network.delay.longest().as_nanos());
        let slowest_beat = beat.mul_div_ceil(1_000_000, 1_000_000 - rate).as_nanos().max(1);
        Self {
            needed_count: usize::try_from(needed_count).unwrap_or(1),
            needed_beats: usize::try_from(silence / slowest_beat).unwrap_or(1).max(1),
            patience: settings.patience(scenario),
            window: settings.longest_until_accused(scenario),
            ..Self::default()
        }
    }

    pub(crate) fn on_event(&mut self, event: &Event<'_, Process>, now: TrueTime) {
        if let Some(step) = completed_step(event) {
            self.working_epochs.insert(step.node, step.epoch);
        }
        if let Event::Dropped { from, to, message, why: DropCause::Loss, .. } = event {
            while self.losses.pop_front_if(|loss| now.since(loss.at) > self.window).is_some() {}
            let working_epoch = |node| self.working_epochs.get(&node).copied().unwrap_or_default();
            self.losses.push_back(Loss {
                at: now,
                from: from.node,
                to: to.node,
                is_heartbeat: matches!(message, Layers::Upper(Message::Beat(_))),
                is_of_job: to.part == LIBRARY,
                working_epochs: [from.node, to.node].map(working_epoch),
            });
        }
    }

    /// Returns true if lost heartbeats explain that `listener` no longer hears `node`.
    pub(crate) fn explain_silence(&self, node: NodeId, listener: NodeId, now: TrueTime) -> bool {
        self.needed_beats
            <= self.count(now, self.window, |loss| {
                loss.is_heartbeat && (loss.from, loss.to) == (node, listener)
            })
    }

    /// Returns true if lost messages explain that a rank has waited too long for `node` in this epoch.
    pub(crate) fn explain_wait(&self, node: NodeId, epoch: Epoch, now: TrueTime) -> bool {
        self.needed_count
            <= self.count(now, self.patience, |loss| {
                let mut ends = [loss.from, loss.to].into_iter().zip(loss.working_epochs);
                ends.any(|(end, worked_in)| end == node && (loss.is_of_job || worked_in < epoch))
            })
    }

    fn count(&self, now: TrueTime, window: Span, is_cause: impl Fn(&Loss) -> bool) -> usize {
        self.losses.iter().filter(|loss| now.since(loss.at) <= window && is_cause(loss)).count()
    }
}
