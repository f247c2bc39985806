//! The counters of `eventfd`.

use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Handler, Outcome};
use libc::*;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::eventfd, |kernel, call| open_counter(kernel, call, 0)),
    (Sysno::eventfd2, |kernel, call| open_counter(kernel, call, call.int(1))),
];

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

fn open_counter(kernel: &mut Kernel, call: &Call, flags: c_int) -> Outcome {
    if flags & !(EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE) != 0 {
        return Err(EINVAL.into());
    }
    let counter =
        Counter { value: call.unsigned(0).into(), is_semaphore: flags & EFD_SEMAPHORE != 0 };
    kernel.install(call.process, Object::Counter(counter), O_RDWR | (flags & !EFD_SEMAPHORE))
}

impl Kernel {
    pub(super) fn read_counter(&mut self, id: ObjectId, room: usize) -> Outcome<Vec<u8>> {
        let Object::Counter(counter) = self.object_mut(id) else { return Err(EINVAL.into()) };
        if room < size_of::<u64>() {
            return Err(EINVAL.into());
        }
        if counter.value == 0 {
            return Err(EAGAIN.into());
        }
        let taken = if counter.is_semaphore { 1 } else { counter.value };
        counter.value -= taken;
        self.notify(id, EPOLLOUT);
        Ok(taken.to_ne_bytes().to_vec())
    }

    pub(super) fn write_counter(&mut self, id: ObjectId, bytes: &[u8]) -> Outcome {
        let Object::Counter(counter) = self.object_mut(id) else { return Err(EINVAL.into()) };
        let added = u64::from_ne_bytes(bytes.try_into().map_err(|_| EINVAL)?);
        if added > MAX_VALUE {
            return Err(EINVAL.into());
        }
        if added > MAX_VALUE - counter.value {
            return Err(EAGAIN.into());
        }
        counter.value += added;
        self.notify(id, EPOLLIN);
        Ok(bytes.len())
    }
}
