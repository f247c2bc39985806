//! Decides when a job that goes on with fewer nodes gets back to more of them.
//!
//! A new epoch costs the work since the last stable state. So the job first works for a while. If a node turns out to be
//! unusable, the pause before the next attempt doubles.

use super::assignment::highest_share;
use crate::recovery::Settings;
use crate::recovery::epochs::{Epoch, Epochs};
use crate::{Deadline, LocalTime, NodeSet, Span};

/// The attempts to get back to more nodes.
#[derive(Debug, Default)]
pub(super) struct Growth {
    /// The epoch that these fields describe.
    epoch: Epoch,
    /// The time until which this epoch works undisturbed.
    pause_end: Deadline,
    /// The number of attempts in a row after which no state became stable.
    failure_count: u32,
    /// The epoch that the last attempt forms.
    attempt: Epoch,
}

/// The highest number of times that the pause doubles.
const MAX_DOUBLINGS: u32 = 10;

impl Growth {
    /// Returns true if the ranks should now be spread over the `available` nodes.
    pub(super) fn is_due(
        &mut self,
        settings: &Settings,
        table: &Epochs,
        available: NodeSet,
        now: LocalTime,
    ) -> bool {
        let current = table.current();
        if !table.runs {
            return false;
        }
        if self.epoch != current {
            self.epoch = current;
            self.pause_end = Deadline::after(now, self.pause(settings));
        }
        if self.attempt == current && table.stable.state.epoch == current {
            self.failure_count = 0;
        }
        let ranks = &table.roster.ranks;
        let own_share = |node| ranks.iter().filter(|member| member.node == node).count();
        let share_now = table.roster.working_nodes().iter().map(own_share).max().unwrap_or(0);
        let is_better = highest_share(ranks.len(), available.len() as usize) < share_now;
        let is_due = is_better && self.pause_end.is_passed(now);
        if is_due && self.attempt != current.next() {
            self.attempt = current.next();
            self.failure_count = (self.failure_count + 1).min(MAX_DOUBLINGS);
        }
        is_due
    }

    fn pause(&self, settings: &Settings) -> Span {
        settings.recovery.times(1 << self.failure_count)
    }
}
