//! Measures the real processor time of the present thread and of the processes that it traces.

use super::raw;
use interregnum_core::Span;
use libc::{CLOCK_THREAD_CPUTIME_ID, c_int};
use nix::unistd::Pid;
use std::cell::RefCell;
use std::collections::BTreeSet;

/// Linux has these clocks for each process. It counts the first one by samples, a few milliseconds apart.
const USER_CLOCK: c_int = 1;
const TOTAL_CLOCK: c_int = 2;

thread_local! {
    static PROCESSES: RefCell<Processes> = RefCell::default();
}

#[derive(Default)]
struct Processes {
    living: BTreeSet<Pid>,
    ended: Usage,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Usage {
    /// The time of the programs' own instructions.
    pub(crate) user: Span,
    /// This includes the time of Linux, and that of the tracer.
    pub(crate) total: Span,
}

impl Usage {
    /// Counts from the start of the thread.
    pub(crate) fn of_this_thread() -> Self {
        PROCESSES.with_borrow(|processes| {
            let mut usage = processes.ended;
            for process in &processes.living {
                usage.add(*process);
            }
            usage.total = usage.total + raw::read_clock(CLOCK_THREAD_CPUTIME_ID);
            usage
        })
    }

    fn add(&mut self, process: Pid) {
        // This is how Linux numbers the clocks of a process.
        let read = |kind: c_int| raw::read_clock(!process.as_raw() << 3 | kind);
        self.user = self.user + read(USER_CLOCK);
        self.total = self.total + read(TOTAL_CLOCK);
    }
}

/// Returns a reading of the real monotonic clock.
pub(crate) fn real_time() -> Span {
    raw::read_clock(libc::CLOCK_MONOTONIC)
}

/// Returns the time of the own instructions of a living process.
pub(super) fn user_time_of(process: Pid) -> Span {
    let mut usage = Usage::default();
    usage.add(process);
    usage.user
}

pub(super) fn begin_process(process: Pid) {
    PROCESSES.with_borrow_mut(|processes| processes.living.insert(process));
}

/// The process must still exist.
pub(super) fn end_process(process: Pid) {
    PROCESSES.with_borrow_mut(|processes| {
        processes.living.remove(&process);
        processes.ended.add(process);
    });
}
