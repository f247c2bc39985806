//! Decides when ranks move to spares, so that the two copies of each checkpoint are in different groups again.
//!
//! A new epoch costs the work since the last stable state. So the job first saves a state, and works for a while. A spare may turn
//! out to be unusable, so the pause doubles with each attempt, until the copies are separated.

use super::growth::MAX_DOUBLINGS;
use crate::recovery::Settings;
use crate::recovery::epochs::Epochs;
use crate::recovery::id::Epoch;
use crate::{Deadline, LocalTime};

#[derive(Debug, Default)]
pub(super) struct Separation {
    /// The epoch that the next two fields describe.
    epoch: Epoch,
    /// The time until which this epoch works undisturbed, once it runs.
    pause_end: Option<Deadline>,
    /// True if this director has wanted to replace this epoch.
    was_due: bool,
    /// The number of attempts since an epoch with separated copies saved a state.
    attempt_count: u32,
}

impl Separation {
    /// Returns true if the director should now form an epoch with fewer copies beside each other.
    pub(super) fn is_due(
        &mut self,
        settings: &Settings,
        table: &Epochs,
        is_separated: bool,
        can_improve: impl FnOnce() -> bool,
        now: LocalTime,
    ) -> bool {
        if self.epoch != table.current() {
            let attempt_count = (self.attempt_count + u32::from(self.was_due)).min(MAX_DOUBLINGS);
            *self = Self { epoch: table.current(), attempt_count, ..Self::default() };
        }
        if !table.runs || table.stable.state.epoch != self.epoch {
            return false;
        }
        if is_separated {
            self.attempt_count = 0;
            return false;
        }
        let pause = settings.recovery.times(1 << self.attempt_count);
        let is_due = self.pause_end.get_or_insert(Deadline::after(now, pause)).is_passed(now)
            && can_improve();
        self.was_due |= is_due;
        is_due
    }
}
