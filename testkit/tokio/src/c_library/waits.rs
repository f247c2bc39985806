//! Waits for locks, channels and conditions.
//!
//! A thread of a node can wait for three things. Another run can hold a lock for a moment, such as that of standard output;
//! the thread then really waits. A thread of the same node can be due; it then runs. Anything else never comes, because the
//! node stands still. Real time must not decide which of the three it is, or a busy computer would give other runs.

use super::fail;
use super::system_calls::syscall;
use crate::world::{self, Clock};
use crate::{run, threads};
use libc::*;
use std::time::Duration;
use std::{mem, ptr};

/// The real time after which a thread looks again whether other runs have ended their steps.
const GLANCE: Duration = Duration::from_micros(200);
/// The real time after which a wait that may be for a lock is refused. No run that goes on depends on it.
const LOCK_LIMIT: Duration = Duration::from_secs(20);
/// The real time in which a thread outside of the node may end a refused wait, so that only this test fails.
const GRACE: Duration = Duration::from_secs(1);
/// The value on which a thread waits for a `Mutex` of `std`. A `Condvar` has it after its second notification.
const CONTENDED: u32 = 2;

/// The arguments of `FUTEX_WAIT` or `FUTEX_WAIT_BITSET`.
#[derive(Clone, Copy)]
struct FutexWait {
    word: usize,
    operation: c_int,
    expected: u32,
}

impl FutexWait {
    /// Returns true if the wait cannot be for a lock of `std`: that parks a thread on -1, and a new `Condvar` waits on 0.
    const fn is_for_signal(self) -> bool {
        matches!(self.expected, 0 | u32::MAX)
    }

    fn is_for_mutex(self) -> bool {
        self.expected == CONTENDED
            && self.operation & FUTEX_CMD_MASK == FUTEX_WAIT_BITSET
            && !world::with(|world| world.mutex_like_conditions.contains(&self.word))
    }

    fn is_in_static(self) -> bool {
        // SAFETY: All fields are pointers that may be null. `dladdr` only compares the address, and writes `place`.
        unsafe {
            let mut place: Dl_info = mem::zeroed();
            dladdr(ptr::without_provenance(self.word), &raw mut place) != 0
        }
    }

    /// Waits in real time. Returns false if nothing has happened within the limit.
    fn wait_really(self, limit: Duration) -> bool {
        let limit = timespec {
            tv_sec: limit.as_secs().cast_signed(),
            tv_nsec: limit.subsec_nanos().into(),
        };
        let limit_address = (&raw const limit).expose_provenance();
        let operation = (FUTEX_WAIT | self.operation & FUTEX_PRIVATE_FLAG).unsigned_abs() as usize;
        world::with(|_| {
            // SAFETY: The kernel checks the word's address and only reads it, and the limit outlives the call. The world is
            // out of the thread, so this calls the real function.
            let result = unsafe {
                syscall(
                    SYS_futex,
                    self.word,
                    operation,
                    self.expected as usize,
                    limit_address,
                    0,
                    0,
                )
            };
            result == 0 || std::io::Error::last_os_error().raw_os_error() != Some(ETIMEDOUT)
        })
    }

    /// Waits until each other run has ended its present step, and so has released its locks. Returns true if the wait is over.
    fn wait_for_other_runs(self) -> bool {
        let mut steps = world::with(|_| run::OtherSteps::watch());
        while !steps.have_ended() {
            if self.wait_really(GLANCE) {
                return true;
            }
        }
        // A lock may have been released since the last glance, or just before the first.
        self.wait_really(Duration::ZERO)
    }

    /// Returns the result of the system call. To return 0 without a reason is allowed.
    fn wait(self, has_timeout: bool) -> c_long {
        let may_be_lock = !self.is_for_signal() && !has_timeout;
        if may_be_lock && world::with(|_| self.is_in_static()) {
            // The holder may be another run, which must not wait for this one.
            let _waiting = world::with(|_| run::OtherSteps::watch());
            // Any thread of the process may hold it. If none releases it, the limit on steps ends the process.
            self.wait_really(LOCK_LIMIT);
            return 0;
        }
        // A thread that waits for its turn holds no mutex, so it would run early in vain.
        let is_for_mutex = may_be_lock && self.is_for_mutex();
        if self.wait_for_other_runs() || (!is_for_mutex && threads::run_next()) {
            return 0;
        }
        if may_be_lock && self.wait_really(LOCK_LIMIT) {
            return 0;
        }
        let is_endless = threads::refuse_wait();
        if has_timeout && !is_endless {
            return fail(ETIMEDOUT);
        }
        if is_endless || !self.wait_really(GRACE) {
            threads::never_return();
        }
        0
    }
}

/// Remembers a word that is [`CONTENDED`] when the node wakes its waiters. A mutex is unlocked at that moment.
fn note_wake(word: usize) {
    let compare = (FUTEX_CMP_REQUEUE | FUTEX_PRIVATE_FLAG).unsigned_abs() as usize;
    world::try_with(|world| {
        // SAFETY: With both counts zero, the kernel only compares the word. It checks the address, which may have been freed.
        let result = unsafe { syscall(SYS_futex, word, compare, 0, 0, word, CONTENDED as usize) };
        if result >= 0 {
            world.mutex_like_conditions.insert(word);
        }
    });
}

/// Returns true if the time has come on this clock. Without a clock, the time is a length. Returns `None` outside of a node.
fn has_passed(time: timespec, clock: Option<Clock>) -> Option<bool> {
    let now =
        world::try_with(|world| clock.map_or(Duration::ZERO, |clock| world.read_clock(clock)))?;
    Some((time.tv_sec, time.tv_nsec) <= (now.as_secs().cast_signed(), now.subsec_nanos().into()))
}

/// # Safety
/// The arguments are those of `futex`.
pub(super) unsafe fn futex(
    word: usize,
    operation: c_int,
    expected: u32,
    timeout: *const timespec,
) -> Option<c_long> {
    let command = operation & FUTEX_CMD_MASK;
    if command == FUTEX_WAKE {
        note_wake(word);
    }
    if !matches!(command, FUTEX_WAIT | FUTEX_WAIT_BITSET) {
        return None;
    }
    // SAFETY: For these commands, the contract gives a time or null.
    let timeout = unsafe { timeout.as_ref() }.copied();
    world::try_with(|_| ())?;
    let clock = match (command, operation & FUTEX_CLOCK_REALTIME) {
        (FUTEX_WAIT, _) => None,
        (_, 0) => Some(Clock::Monotonic),
        _ => Some(Clock::Wall),
    };
    if timeout.is_some_and(|time| has_passed(time, clock) == Some(true)) {
        return Some(fail(ETIMEDOUT));
    }
    Some(FutexWait { word, operation, expected }.wait(timeout.is_some()))
}

/// Runs another thread of the node, for a wait inside the C library. If there is none, the wait is refused.
fn let_another_thread_run() -> bool {
    let has_run = threads::run_next();
    if !has_run && threads::refuse_wait() {
        threads::never_return();
    }
    has_run
}

/// Returns as if the condition had been signalled, which is allowed without a reason.
///
/// # Safety
/// The present thread has locked the mutex.
unsafe fn wait_for_condition(mutex: *mut pthread_mutex_t, has_timeout: bool) -> Option<c_int> {
    world::try_with(|_| ())?;
    // SAFETY: As promised.
    unsafe { pthread_mutex_unlock(mutex) };
    let has_run = let_another_thread_run();
    // SAFETY: The mutex outlives the wait.
    unsafe { pthread_mutex_lock(mutex) };
    Some(if has_timeout && !has_run { ETIMEDOUT } else { 0 })
}

/// # Safety
/// The semaphore is initialised.
unsafe fn wait_for_semaphore(semaphore: *mut sem_t, has_timeout: bool) -> Option<c_int> {
    world::try_with(|_| ())?;
    // SAFETY: As promised.
    while unsafe { sem_trywait(semaphore) } != 0 {
        // Without a timeout, the call cannot fail: a caller may take any return for success.
        if !let_another_thread_run() && has_timeout {
            return Some(fail(ETIMEDOUT));
        }
    }
    Some(0)
}

replace!(
    fn pthread_cond_wait(
        condition: *mut pthread_cond_t,
        mutex: *mut pthread_mutex_t,
    ) -> Option<c_int> {
        // SAFETY: The contract gives a locked mutex.
        unsafe { wait_for_condition(mutex, false) }
    }

    fn pthread_cond_timedwait(
        condition: *mut pthread_cond_t,
        mutex: *mut pthread_mutex_t,
        end: *const timespec,
    ) -> Option<c_int> {
        // A condition does not tell its clock, and the monotonic clock is the earlier one.
        // SAFETY: The contract gives a time.
        if has_passed(unsafe { end.read() }, Some(Clock::Monotonic))? {
            return Some(ETIMEDOUT);
        }
        // SAFETY: The contract gives a locked mutex.
        unsafe { wait_for_condition(mutex, true) }
    }

    fn pthread_cond_clockwait(
        condition: *mut pthread_cond_t,
        mutex: *mut pthread_mutex_t,
        clock: clockid_t,
        end: *const timespec,
    ) -> Option<c_int> {
        let clock = if clock == CLOCK_REALTIME { Clock::Wall } else { Clock::Monotonic };
        // SAFETY: The contract gives a time.
        if has_passed(unsafe { end.read() }, Some(clock))? {
            return Some(ETIMEDOUT);
        }
        // SAFETY: The contract gives a locked mutex.
        unsafe { wait_for_condition(mutex, true) }
    }

    fn sem_wait(semaphore: *mut sem_t) -> Option<c_int> {
        // SAFETY: The contract gives a semaphore.
        unsafe { wait_for_semaphore(semaphore, false) }
    }

    fn sem_timedwait(semaphore: *mut sem_t, end: *const timespec) -> Option<c_int> {
        world::try_with(|_| ())?;
        // SAFETY: The contract gives a semaphore, and a time if the call would wait.
        unsafe {
            if sem_trywait(semaphore) == 0 {
                return Some(0);
            }
            if has_passed(end.read(), Some(Clock::Wall))? {
                return Some(fail(ETIMEDOUT));
            }
            wait_for_semaphore(semaphore, true)
        }
    }
);
