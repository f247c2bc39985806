//! Decides when a job that goes on with fewer nodes gets back to more of them.
//!
//! A new epoch costs the work since the last stable state. So the job first works for a while. If a node turns out to
//! be unusable, the pause before the next attempt doubles.

use crate::recovery::Settings;
use crate::recovery::epochs::Epochs;
use crate::recovery::id::Epoch;
use crate::recovery::roster::Roster;
use crate::{Deadline, LocalTime, NodeSet, Span};

/// The attempts to get back to more nodes. An attempt is an epoch with more working nodes than the one before, whose
/// pause was over. It has failed if it ends before a state of its own is stable.
#[derive(Debug, Default)]
pub(super) struct Growth {
    /// The epoch that these fields describe.
    epoch: Epoch,
    working_count: usize,
    /// True if this epoch has more working nodes than the one before, which ran.
    has_grown: bool,
    is_attempt: bool,
    /// True if this director has wanted to replace this epoch by one with more nodes.
    was_due: bool,
    /// The time until which this epoch works undisturbed, once it runs.
    pause_end: Option<Deadline>,
    /// The number of failed attempts since an epoch that has grown, or has a node for each rank, made a state stable.
    failure_count: u32,
}

/// The highest number of times that the pause doubles.
pub(super) const MAX_DOUBLINGS: u32 = 10;

impl Growth {
    /// Returns true if the ranks should now be spread over the `available` nodes.
    pub(super) fn is_due(
        &mut self,
        settings: &Settings,
        table: &Epochs,
        available: NodeSet,
        now: LocalTime,
    ) -> bool {
        if self.epoch != table.current() {
            self.on_epoch(&table.roster);
        }
        if !table.runs {
            return false;
        }
        let pause = self.pause(settings);
        let pause_end = self.pause_end.get_or_insert(Deadline::after(now, pause));
        let possible_count = (available.len() as usize).min(table.roster.ranks.len());
        let is_due = possible_count > self.working_count && pause_end.is_passed(now);
        self.was_due |= is_due;
        is_due
    }

    /// Judges the epoch that has ended. A director that has missed an epoch begins to count anew.
    fn on_epoch(&mut self, next: &Roster) {
        let is_successor = self.epoch != Epoch::default() && next.epoch == self.epoch.next();
        let has_saved = next.stable.state.epoch == self.epoch;
        let has_succeeded = has_saved && (self.has_grown || self.working_count == next.ranks.len());
        let failure_count = if is_successor && !has_succeeded {
            (self.failure_count + u32::from(self.is_attempt)).min(MAX_DOUBLINGS)
        } else {
            0
        };
        let working_count = next.working_nodes().len() as usize;
        let has_run = next.stable.ran == self.epoch;
        let has_grown = is_successor && has_run && working_count > self.working_count;
        *self = Self {
            epoch: next.epoch,
            working_count,
            has_grown,
            is_attempt: has_grown && self.was_due,
            was_due: false,
            pause_end: None,
            failure_count,
        };
    }

    fn pause(&self, settings: &Settings) -> Span {
        settings.recovery.times(1 << self.failure_count)
    }
}
