//! Keeps a tracer and its programs on one core. They take turns anyway, and to wake another core costs more than a whole call.

use super::raw;
use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;
use std::cell::RefCell;
use std::rc::{Rc, Weak};
use std::sync::{Mutex, PoisonError};

const THIS_THREAD: Pid = Pid::from_raw(0);

/// The core of each thread of this process that is pinned.
static TAKEN: Mutex<Vec<usize>> = Mutex::new(Vec::new());

thread_local! {
    static CURRENT: RefCell<Weak<Pinning>> = const { RefCell::new(Weak::new()) };
}

/// The thread and its new children stay on one core until this is dropped.
pub(crate) struct Pinning {
    core: usize,
    allowed: CpuSet,
}

impl Pinning {
    /// Returns `None` if the computer refuses. Runs are then only slower.
    pub(crate) fn of_this_thread() -> Option<Rc<Self>> {
        if let Some(pinning) = CURRENT.with_borrow(Weak::upgrade) {
            return Some(pinning);
        }
        let allowed = sched_getaffinity(THIS_THREAD).ok()?;
        let present = sched_getcpu().ok()?;
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        let cores = (0..CpuSet::count()).filter(|core| allowed.is_set(*core) == Ok(true));
        let users = |core: &usize| taken.iter().filter(|other| *other == core).count();
        // Linux has chosen the present core with regard to other processes.
        let core = cores.min_by_key(|core| (users(core), *core != present))?;
        let mut only = CpuSet::new();
        only.set(core).ok()?;
        sched_setaffinity(THIS_THREAD, &only).ok()?;
        taken.push(core);
        let pinning = Rc::new(Self { core, allowed });
        CURRENT.set(Rc::downgrade(&pinning));
        Some(pinning)
    }

    /// Makes each switch between the tracer and a program cheaper, as [`raw::trap_own_cpuid`] describes. No tokio node may run in
    /// this thread, because those have their own handlers for faults and for system calls.
    #[expect(clippy::unused_self, reason = "the trapping ends when this is dropped")]
    pub(crate) fn trap_cpuid(&self) {
        raw::trap_own_cpuid();
    }
}

impl Drop for Pinning {
    fn drop(&mut self) {
        raw::allow_own_cpuid();
        _ = sched_setaffinity(THIS_THREAD, &self.allowed);
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(index) = taken.iter().position(|core| *core == self.core) {
            taken.swap_remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::arch::x86_64::__cpuid;

    #[test]
    fn other_code_can_use_cpuid_beside_a_tracer() {
        let vendor = __cpuid(0);
        let pinning = Pinning::of_this_thread().unwrap();
        pinning.trap_cpuid();
        assert_eq!(std::thread::spawn(|| __cpuid(0)).join().unwrap(), vendor);
        assert_eq!(__cpuid(0), vendor);
    }
}
