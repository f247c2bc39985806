//! The counters of `eventfd`.

use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use libc::*;
use nix::errno::Errno;
use syscalls::Sysno;

const MAX_VALUE: u64 = u64::MAX - 1;

pub(in crate::kernel) struct Counter {
    value: u64,
    is_semaphore: bool,
}

impl Counter {
    pub(super) const fn readiness(&self) -> c_int {
        match self.value {
            0 => EPOLLOUT,
            MAX_VALUE => EPOLLIN,
            _ => EPOLLIN | EPOLLOUT,
        }
    }
}

/// Also answers `eventfd`, which has no flags.
pub(in crate::kernel) fn eventfd2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let initval = call.unsigned(0);
    let flags = if call.number == Sysno::eventfd { 0 } else { call.int(1) };
    if flags & !(EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let counter = Counter { value: initval.into(), is_semaphore: flags & EFD_SEMAPHORE != 0 };
    kernel.install(call.process, Object::Counter(counter), O_RDWR | (flags & !EFD_SEMAPHORE))
}

impl Kernel {
    pub(super) fn read_counter(&mut self, id: ObjectId, room: usize) -> Outcome<Vec<u8>> {
        let Object::Counter(counter) = self.object_mut(id) else {
            return Err(Errno::EINVAL.into());
        };
        if room < size_of::<u64>() {
            return Err(Errno::EINVAL.into());
        }
        if counter.value == 0 {
            return Err(Errno::EAGAIN.into());
        }
        let taken = if counter.is_semaphore { 1 } else { counter.value };
        counter.value -= taken;
        self.notify(id, EPOLLOUT);
        Ok(taken.to_ne_bytes().to_vec())
    }

    pub(super) fn write_counter(&mut self, id: ObjectId, bytes: &[u8]) -> Outcome {
        let Object::Counter(counter) = self.object_mut(id) else {
            return Err(Errno::EINVAL.into());
        };
        let added = u64::from_ne_bytes(bytes.try_into().map_err(|_| Errno::EINVAL)?);
        if added > MAX_VALUE {
            return Err(Errno::EINVAL.into());
        }
        if added > MAX_VALUE - counter.value {
            return Err(Errno::EAGAIN.into());
        }
        counter.value += added;
        self.notify(id, EPOLLIN);
        Ok(bytes.len())
    }
}
