//! Limits the time of the searches around one failure, and reports their progress.

use crate::formatting::format_count;
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::run::outcome::Outcome;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

pub(crate) struct SearchLimit<'m> {
    /// The monitor for the few runs that are needed even when the time is over.
    pub(crate) outer: &'m dyn Monitor,
    seed: u64,
    started: Instant,
    end: Instant,
    report_count: AtomicU64,
    /// The faults and events of the smallest run so far.
    smallest: Mutex<Option<(u64, u64)>>,
}

impl<'m> SearchLimit<'m> {
    /// Budgets of events end a search much sooner, unless the steps of a machine are slow.
    pub(crate) const DEFAULT_TIME: Duration = Duration::from_secs(120);
    const SECONDS_PER_REPORT: u64 = 5;

    /// Starts the clock for the failure of this seed.
    pub(crate) fn new(
        outer: &'m dyn Monitor,
        seed: u64,
        max_time: Duration,
        deadline: Option<Instant>,
    ) -> Self {
        let started = Instant::now();
        let end = deadline.into_iter().fold(started + max_time, Instant::min);
        Self {
            outer,
            seed,
            started,
            end,
            report_count: AtomicU64::new(0),
            smallest: Mutex::new(None),
        }
    }
}

impl Monitor for SearchLimit<'_> {
    fn is_cancelled(&self) -> bool {
        let (seed, seconds) = (self.seed, self.started.elapsed().as_secs());
        let due_count = seconds / Self::SECONDS_PER_REPORT;
        if self.report_count.fetch_max(due_count, Ordering::Relaxed) < due_count {
            let smallest = *self.smallest.lock().unwrap_or_else(PoisonError::into_inner);
            let size = smallest.map(|(faults, events)| {
                format!(
                    "; reduced to {} and {}",
                    format_count(faults, "fault"),
                    format_count(events, "event")
                )
            });
            let line = format!("investigating the failure of seed {seed:#x} for {seconds}s");
            self.outer.show_progress(&(line + &size.unwrap_or_default()));
        }
        self.outer.is_cancelled() || Instant::now() >= self.end
    }

    fn finished(&self, _: &Outcome) {}

    fn reduced_to(&self, faults: u64, events: u64) {
        let mut smallest = self.smallest.lock().unwrap_or_else(PoisonError::into_inner);
        *smallest = smallest.iter().copied().chain([(faults, events)]).min();
    }
}
