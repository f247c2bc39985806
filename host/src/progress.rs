//! Finds processes that have gone back in time, as after a backup was restored.
//!
//! A process counts the durable changes of its disk, and reports the count before its messages. The receivers store the
//! highest one. A process that starts with a lower count has lost promises, so they refuse it.

use interregnum_core::ProcessId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The state of a process's disk. The fields are sent and stored, so they cannot change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    /// A random number for this start. The count of starts cannot serve, because a backup takes it back, too.
    start: u64,
    changes_at_start: u64,
    changes: u64,
}

/// The latest report of each other process.
pub(crate) type Reports = BTreeMap<ProcessId, Report>;

/// The reports that the threads of a process share.
#[derive(Debug)]
pub(crate) struct Progress {
    own: Mutex<Report>,
    others: Mutex<Reports>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Progress {
    pub(crate) const fn new(start: u64, changes: u64, others: Reports) -> Self {
        let own = Report { start, changes_at_start: changes, changes };
        Self { own: Mutex::new(own), others: Mutex::new(others) }
    }

    pub(crate) fn own(&self) -> Report {
        *lock(&self.own)
    }

    pub(crate) fn add_durable_changes(&self, count: u64) {
        lock(&self.own).changes += count;
    }

    pub(crate) fn others(&self) -> Reports {
        lock(&self.others).clone()
    }

    /// Keeps the report of another process. Returns false if that process has gone back in time.
    pub(crate) fn accept(&self, from: ProcessId, report: Report) -> bool {
        let mut others = lock(&self.others);
        let known = others.entry(from).or_insert(report);
        let is_outdated = report.start != known.start && report.changes_at_start < known.changes;
        if !is_outdated && report.changes > known.changes {
            *known = report;
        }
        !is_outdated
    }
}
