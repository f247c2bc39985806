//! Defines how callers watch and cancel runs.

use crate::cluster::clock::TrueTime;
use crate::outcome::Outcome;
use crate::record::chronicle::Chronicle;
use std::sync::{Mutex, PoisonError};

/// Watches and cancels runs. Its methods are called from any thread of the pool.
pub trait Monitor: Sync {
    /// Returns true if current runs must end and no further run may begin. Runs call this often.
    fn is_cancelled(&self) -> bool;

    /// Handles the outcome of a run. Runs finish in any order of their seeds.
    fn finished(&self, _outcome: &Outcome) {}

    /// Learns that the smallest run of a reduction now has so many faults and events.
    fn reduced_to(&self, _faults: u64, _events: u64) {}

    /// Learns that a reduction has done this share of the work that it may do.
    fn spent_on_reduction(&self, _percent: u64) {}

    /// Learns that a reduction of slow runs will make about so many more at most.
    #[doc(hidden)]
    fn see_runs_left(&self, _count: u64) {}

    /// Learns how many further seeds have been tried, because the seed of a scenario has not shown its expected failure.
    #[doc(hidden)]
    fn see_further_seeds(&self, _count: u64) {}

    /// Learns the simulated time of a run after each million events, and the time at which its faults end.
    fn see_long_run(&self, _now: TrueTime, _end: TrueTime) {}

    /// Shows a line about the progress of long work.
    fn show_progress(&self, _line: &str) {}

    /// Returns a place if each run must keep a chronicle, and leave it there.
    #[doc(hidden)]
    fn chronicle_slot(&self) -> Option<&Mutex<Option<Chronicle>>> {
        None
    }
}

/// A monitor that cancels nothing and ignores outcomes.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoMonitor;

impl Monitor for NoMonitor {
    fn is_cancelled(&self) -> bool {
        false
    }
}

/// The monitor of a hidden run. It passes on only the cancellation of another monitor.
pub(crate) struct CancelledWith<'m>(pub(crate) &'m dyn Monitor);

impl Monitor for CancelledWith<'_> {
    fn is_cancelled(&self) -> bool {
        self.0.is_cancelled()
    }
}

/// A monitor that keeps the chronicle of the last run, and leaves everything else to another monitor.
#[doc(hidden)]
pub struct Chronicler<'m> {
    monitor: &'m dyn Monitor,
    chronicle: Mutex<Option<Chronicle>>,
}

impl<'m> Chronicler<'m> {
    /// Wraps `monitor`.
    #[must_use]
    pub const fn new(monitor: &'m dyn Monitor) -> Self {
        Self { monitor, chronicle: Mutex::new(None) }
    }

    /// Returns the chronicle. A replayed history of a search has none.
    #[must_use]
    pub fn into_chronicle(self) -> Option<Chronicle> {
        self.chronicle.into_inner().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Monitor for Chronicler<'_> {
    fn is_cancelled(&self) -> bool {
        self.monitor.is_cancelled()
    }

    fn finished(&self, outcome: &Outcome) {
        self.monitor.finished(outcome);
    }

    fn show_progress(&self, line: &str) {
        self.monitor.show_progress(line);
    }

    fn see_long_run(&self, now: TrueTime, end: TrueTime) {
        self.monitor.see_long_run(now, end);
    }

    fn chronicle_slot(&self) -> Option<&Mutex<Option<Chronicle>>> {
        Some(&self.chronicle)
    }
}

/// The error of a cancelled run. Such a run is not reproducible, so it says nothing about the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cancelled {
    /// The virtual time at the cancellation.
    pub at: TrueTime,
    /// The number of events that had been delivered.
    pub events: u64,
}
