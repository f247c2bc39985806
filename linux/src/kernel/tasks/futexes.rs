//! Futexes, on which all locks and conditions of programs are built.

use super::{Pid, Tid, as_result};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, Handler, OnSignal, Outcome, Stop};
use crate::kernel::dispatch::is_absent;
use crate::kernel::time::read_timespec;
use libc::*;
use std::collections::BTreeMap;
use syscalls::Sysno;

pub(super) const CALLS: &[(Sysno, Handler)] = &[
    (Sysno::futex, futex),
    (Sysno::set_tid_address, set_tid_address),
    (Sysno::set_robust_list, set_robust_list),
    (Sysno::get_robust_list, is_absent),
    (Sysno::futex_waitv, is_absent),
    (Sysno::futex_wait, is_absent),
    (Sysno::futex_wake, is_absent),
];

/// Linux gives up on a list of robust mutexes after this many.
const MAX_ROBUST_MUTEXES: usize = 2048;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    /// An address in the memory of this process.
    Private(Pid, usize),
    /// An offset in a real file. Its number differs between runs, so keys are only compared for equality.
    Shared((u64, u64), u64),
}

/// A futex, and a number that grows with each waiter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place(Key, u64);

#[derive(Default)]
pub(in crate::kernel) struct Futexes {
    /// Each has the bits by which it can be woken.
    waiters: BTreeMap<Place, (Tid, u32)>,
    count: u64,
}

fn futex(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let operation = call.int(1) & FUTEX_CMD_MASK;
    let has_bits = matches!(operation, FUTEX_WAIT_BITSET | FUTEX_WAKE_BITSET);
    let bits = if has_bits { call.unsigned(5) } else { u32::MAX };
    if bits == 0 || !call.word(0).is_multiple_of(4) {
        return Err(EINVAL.into());
    }
    match operation {
        FUTEX_WAIT | FUTEX_WAIT_BITSET => kernel.wait_at_futex(call, has_bits, bits),
        FUTEX_WAKE | FUTEX_WAKE_BITSET => {
            let key = kernel.key_in(call, 0);
            // Linux wakes one thread even for a count of 0.
            Ok(kernel.wake_at(key, as_result(call.int(2).max(1)), bits))
        }
        FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => kernel.requeue(call, operation == FUTEX_CMP_REQUEUE),
        FUTEX_WAKE_OP => {
            Err(Stop::Unsupported("uses `FUTEX_WAKE_OP`, which is not simulated".to_owned()))
        }
        // C libraries ask before they use the locks that lend their priority.
        _ => Err(ENOSYS.into()),
    }
}

fn set_tid_address(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    kernel.thread_mut(call.thread).end_futex = call.word(0);
    Ok(as_result(call.thread.0))
}

fn set_robust_list(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    kernel.thread_mut(call.thread).robust_list = call.word(0);
    Ok(0)
}

impl Kernel {
    fn key_in(&self, call: &Call, index: usize) -> Key {
        if call.int(1) & FUTEX_PRIVATE_FLAG != 0 {
            return Key::Private(self.process(call.process).memory_owner, call.word(index));
        }
        self.shared_key(call.process, call.word(index))
    }

    fn shared_key(&self, process: Pid, address: usize) -> Key {
        for mapping in self.mappings(process) {
            if mapping.is_shared() && mapping.addresses.contains(&address) {
                return Key::Shared(
                    mapping.file,
                    mapping.offset + (address - mapping.addresses.start) as u64,
                );
            }
        }
        Key::Private(self.process(process).memory_owner, address)
    }

    fn wait_at_futex(&mut self, call: &mut Call, is_absolute: bool, bits: u32) -> Outcome {
        if call.has_waited && self.thread(call.thread).futex.is_none() {
            return Ok(0);
        }
        let timeout = read_timespec(call.memory, call.word(3))?;
        if !call.has_waited && call.memory.read::<u32>(call.word(0))? != call.unsigned(2) {
            return Err(EAGAIN.into());
        }
        let is_on_wall = call.int(1) & FUTEX_CLOCK_REALTIME != 0;
        let clock = if is_on_wall { CLOCK_REALTIME } else { CLOCK_MONOTONIC };
        let has_timed_out = match timeout {
            Some(end) if is_absolute => self.has_reached(call, clock, end)?,
            _ => self.has_timed_out(call, timeout),
        };
        if has_timed_out {
            self.leave_futex(call.thread);
            return Err(ETIMEDOUT.into());
        }
        if !call.has_waited {
            self.enqueue(self.key_in(call, 0), call.thread, bits);
        }
        match timeout {
            None => Err(Stop::Wait(Vec::new(), OnSignal::MayRestart)),
            Some(_) if is_on_wall => Err(Stop::Wait(vec![Channel::WallClock], OnSignal::Fails)),
            Some(_) => Err(Stop::Wait(Vec::new(), OnSignal::Fails)),
        }
    }

    fn enqueue(&mut self, key: Key, thread: Tid, bits: u32) {
        self.futexes.count += 1;
        let place = Place(key, self.futexes.count);
        self.futexes.waiters.insert(place, (thread, bits));
        self.thread_mut(thread).futex = Some(place);
    }

    pub(in crate::kernel) fn leave_futex(&mut self, thread: Tid) {
        if let Some(place) = self.thread_mut(thread).futex.take() {
            self.futexes.waiters.remove(&place);
        }
    }

    /// Removes the first waiters that have one of these bits, and returns them with their bits.
    fn dequeue(&mut self, key: Key, count: usize, bits: u32) -> Vec<(Tid, u32)> {
        let queue = self.futexes.waiters.range(Place(key, 0)..=Place(key, u64::MAX));
        let fitting = queue.map(|(_, waiter)| *waiter).filter(|(_, wanted)| wanted & bits != 0);
        let chosen = Vec::from_iter(fitting.take(count));
        for (thread, _) in &chosen {
            self.leave_futex(*thread);
        }
        chosen
    }

    fn wake_at(&mut self, key: Key, count: usize, bits: u32) -> usize {
        let woken = self.dequeue(key, count, bits);
        for (thread, _) in &woken {
            self.wake_thread(*thread);
        }
        woken.len()
    }

    pub(super) fn wake_one_at(&mut self, process: Pid, address: usize) {
        // To read the mappings takes long, and nearly all such futexes are private.
        let private = Key::Private(self.process(process).memory_owner, address);
        let has_shared = self
            .futexes
            .waiters
            .last_key_value()
            .is_some_and(|(place, _)| matches!(place.0, Key::Shared(..)));
        let key = if has_shared { self.shared_key(process, address) } else { private };
        self.wake_at(key, 1, u32::MAX);
    }

    fn requeue(&mut self, call: &Call, compares: bool) -> Outcome {
        if call.int(2) < 0 || call.int(3) < 0 {
            return Err(EINVAL.into());
        }
        if compares && call.memory.read::<u32>(call.word(0))? != call.unsigned(5) {
            return Err(EAGAIN.into());
        }
        let from = self.key_in(call, 0);
        let to = self.key_in(call, 4);
        let woken = self.wake_at(from, as_result(call.int(2)), u32::MAX);
        let moved = self.dequeue(from, as_result(call.int(3)), u32::MAX);
        for (thread, bits) in &moved {
            self.enqueue(to, *thread, *bits);
        }
        Ok(woken + moved.len())
    }

    /// Tells the next owner of each robust mutex of a thread that the thread has ended.
    pub(super) fn release_robust_mutexes(&mut self, id: Tid) {
        let thread = self.thread(id);
        let process = thread.process;
        let memory = thread.tracee.memory();
        let head = thread.robust_list;
        let Ok([mut next, offset, unfinished]) = memory.read::<[usize; 3]>(head) else { return };
        // The lowest bit of each entry is a flag.
        let mut entries = vec![unfinished & !1];
        while next & !1 != head && entries.len() <= MAX_ROBUST_MUTEXES {
            entries.push(next & !1);
            next = memory.read(next & !1).unwrap_or(head);
        }
        for entry in entries {
            let address = entry.wrapping_add(offset);
            if let Ok(word) = memory.read::<u32>(address)
                && word & FUTEX_TID_MASK == id.0.unsigned_abs()
            {
                _ = memory.write(address, &(word & FUTEX_WAITERS | FUTEX_OWNER_DIED));
                self.wake_one_at(process, address);
            }
        }
    }
}
