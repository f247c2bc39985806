//! The futexes of mutexes with priority inheritance. Threads have no priorities here, so these are plain locks.

use super::Tid;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::time::read_timespec;
use libc::*;
use nix::errno::Errno;

impl Kernel {
    /// Answers `FUTEX_LOCK_PI`, `FUTEX_LOCK_PI2` and `FUTEX_TRYLOCK_PI`.
    pub(super) fn take_priority_lock(
        &mut self,
        call: &mut Call,
        address: usize,
        futex_op: c_int,
        timeout: usize,
    ) -> Outcome {
        self.leave_futex(call.thread);
        let operation = futex_op & FUTEX_CMD_MASK;
        let word: u32 = call.memory.read(address)?;
        let own = call.thread.0.unsigned_abs();
        let owner = word & FUTEX_TID_MASK;
        if owner == 0 {
            // Other threads may still wait, so the release must come here.
            call.memory.write(address, &(word | own | FUTEX_WAITERS))?;
            return Ok(0);
        }
        if owner == own {
            return Err(Errno::EDEADLK.into());
        }
        if operation == FUTEX_TRYLOCK_PI {
            return Err(Errno::EAGAIN.into());
        }
        if !self.threads.contains_key(&Tid(owner.cast_signed())) {
            return Err(Errno::ESRCH.into());
        }
        call.memory.write(address, &(word | FUTEX_WAITERS))?;
        let is_on_wall = operation == FUTEX_LOCK_PI || futex_op & FUTEX_CLOCK_REALTIME != 0;
        let clock = if is_on_wall { CLOCK_REALTIME } else { CLOCK_MONOTONIC };
        if let Some(end) = read_timespec(call.memory, timeout)?
            && self.has_reached(call, clock, end)?
        {
            return Err(Errno::ETIMEDOUT.into());
        }
        let key = self.key_at(call.process, address, futex_op);
        self.enqueue(key, call.thread, u32::MAX);
        Err(Stop::Wait(vec![Channel::WallClock], OnSignal::Restarts))
    }

    pub(super) fn release_priority_lock(
        &mut self,
        call: &Call,
        address: usize,
        futex_op: c_int,
    ) -> Outcome {
        if call.memory.read::<u32>(address)? & FUTEX_TID_MASK != call.thread.0.unsigned_abs() {
            return Err(Errno::EPERM.into());
        }
        call.memory.write(address, &0_u32)?;
        let key = self.key_at(call.process, address, futex_op);
        self.wake_at(key, 1, u32::MAX);
        Ok(0)
    }
}
