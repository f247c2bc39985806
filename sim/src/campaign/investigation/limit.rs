//! Reports the progress of the searches around one failure, and ends them at a deadline.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the clock ends searches, and affects no run"
)]

use crate::run::monitor::Monitor;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

/// The seconds until the first line of progress. Each further wait is twice as long, up to the second number.
const FIRST_REPORT_SECONDS: u64 = 10;
const MAX_REPORT_SECONDS: u64 = 120;

/// A time on the computer's own clock.
pub type Deadline = Instant;

pub(super) struct SearchLimit<'m> {
    outer: &'m dyn Monitor,
    /// The monitor for the few runs that an explanation needs even after the deadline.
    pub(super) essential: &'m dyn Monitor,
    seed: u64,
    /// Precedes the first line of progress, so that a process that is killed later has named its failure.
    pub(super) announcement: Option<String>,
    started: Instant,
    deadline: Option<Deadline>,
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    next_report_seconds: u64,
    /// The faults of the smallest run so far.
    faults: Option<u64>,
    spent_percent: u64,
    /// Known only if the runs are limited.
    runs_left: Option<u64>,
}

impl<'m> SearchLimit<'m> {
    /// Starts the clock for the failure of this seed.
    pub(super) fn new(outer: &'m dyn Monitor, seed: u64, deadline: Option<Deadline>) -> Self {
        let progress =
            Progress { next_report_seconds: FIRST_REPORT_SECONDS, ..Progress::default() };
        Self {
            outer,
            essential: outer,
            seed,
            announcement: None,
            started: Instant::now(),
            deadline,
            progress: Mutex::new(progress),
        }
    }

    fn with_progress<T>(&self, work: impl FnOnce(&mut Progress) -> T) -> T {
        work(&mut self.progress.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn due_report(&self, progress: &mut Progress) -> Option<String> {
        let seconds = self.started.elapsed().as_secs();
        if seconds < progress.next_report_seconds {
            return None;
        }
        let is_first = progress.next_report_seconds == FIRST_REPORT_SECONDS;
        progress.next_report_seconds =
            seconds + (seconds + FIRST_REPORT_SECONDS).min(MAX_REPORT_SECONDS);
        let mut line = format!("investigating the failure of seed {:#x} for {seconds}s", self.seed);
        if let Some(faults) = progress.faults {
            let faults = counted(faults, "fault");
            line += &format!("; the smallest run has {faults}");
            if progress.runs_left.is_none() {
                line += &format!(" after {}% of the reduction's work", progress.spent_percent);
            }
        }
        if let Some(count) = progress.runs_left {
            line += &format!("; at most about {} to go", counted(count, "run"));
        }
        if is_first && let Some(announcement) = &self.announcement {
            line = format!("{announcement}\n  {line}");
        }
        Some(line)
    }
}

impl Monitor for SearchLimit<'_> {
    fn is_cancelled(&self) -> bool {
        if let Some(line) = self.with_progress(|progress| self.due_report(progress)) {
            self.outer.show_progress(&line);
        }
        self.outer.is_cancelled()
            || self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    fn reduced_to(&self, faults: u64, _: u64) {
        self.with_progress(|progress| progress.faults = Some(faults));
    }

    fn see_runs_left(&self, count: u64) {
        self.with_progress(|progress| progress.runs_left = Some(count));
    }

    fn spent_on_reduction(&self, percent: u64) {
        self.with_progress(|progress| progress.spent_percent = percent);
    }
}

fn counted(count: u64, singular: &str) -> String {
    format!("{count} {singular}{}", if count == 1 { "" } else { "s" })
}
