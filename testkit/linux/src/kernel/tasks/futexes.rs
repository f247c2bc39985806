//! Futexes, on which all locks and conditions of programs are built.

use super::{Pid, Tid, as_result};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::time::read_timespec;
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeMap;

/// Linux gives up on a list of robust mutexes after this many.
const MAX_ROBUST_MUTEXES: usize = 2048;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    /// An address in the memory of this process.
    Private(Pid, usize),
    /// An offset in a real file. Its number differs between runs, so keys are only compared for equality.
    Shared((u64, u64), u64),
}

/// A futex, and a number that grows with each waiter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place(Key, u64);

#[derive(Default)]
pub(in crate::kernel) struct Futexes {
    /// Each has the bits by which it can be woken.
    waiters: BTreeMap<Place, (Tid, u32)>,
    count: u64,
}

pub(in crate::kernel) fn futex(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let uaddr = call.word(0);
    let futex_op = call.int(1);
    let val = call.int(2);
    // The operation decides whether the fourth argument is an address or a count.
    let timeout = call.word(3);
    let val2 = call.int(3);
    let uaddr2 = call.word(4);
    let val3 = call.unsigned(5);
    let operation = futex_op & FUTEX_CMD_MASK;
    let has_bits = matches!(operation, FUTEX_WAIT_BITSET | FUTEX_WAKE_BITSET);
    let bits = if has_bits { val3 } else { u32::MAX };
    if bits == 0 || !uaddr.is_multiple_of(4) {
        return Err(Errno::EINVAL.into());
    }
    match operation {
        FUTEX_WAIT | FUTEX_WAIT_BITSET => {
            kernel.wait_at_futex(call, uaddr, futex_op, val.cast_unsigned(), timeout, bits)
        }
        FUTEX_WAKE | FUTEX_WAKE_BITSET => {
            let key = kernel.key_at(call.process, uaddr, futex_op);
            // Linux wakes one thread even for a count of 0.
            Ok(kernel.wake_at(key, as_result(val.max(1)), bits))
        }
        FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => {
            if val < 0 || val2 < 0 {
                return Err(Errno::EINVAL.into());
            }
            if operation == FUTEX_CMP_REQUEUE && call.memory.read::<u32>(uaddr)? != val3 {
                return Err(Errno::EAGAIN.into());
            }
            let from = kernel.key_at(call.process, uaddr, futex_op);
            let to = kernel.key_at(call.process, uaddr2, futex_op);
            Ok(kernel.requeue(from, to, as_result(val), as_result(val2)))
        }
        FUTEX_WAKE_OP => {
            let wakes_second = change_second_futex(call, uaddr2, val3)?;
            let first = kernel.key_at(call.process, uaddr, futex_op);
            let mut count = kernel.wake_at(first, as_result(val.max(1)), bits);
            if wakes_second {
                let second = kernel.key_at(call.process, uaddr2, futex_op);
                count += kernel.wake_at(second, as_result(val2.max(1)), bits);
            }
            Ok(count)
        }
        FUTEX_LOCK_PI | FUTEX_LOCK_PI2 | FUTEX_TRYLOCK_PI => {
            kernel.take_priority_lock(call, uaddr, futex_op, timeout)
        }
        FUTEX_UNLOCK_PI => kernel.release_priority_lock(call, uaddr, futex_op),
        _ => Err(Errno::ENOSYS.into()),
    }
}

/// Carries out the operation that is encoded in the last argument of `FUTEX_WAKE_OP`, and returns the result of its comparison.
fn change_second_futex(call: &Call, address: usize, encoded: u32) -> Outcome<bool> {
    let operation = (encoded >> 28).cast_signed();
    let comparison = (encoded >> 24 & 0xf).cast_signed();
    // Both arguments have 12 bits with a sign.
    let mut operand = encoded.cast_signed() << 8 >> 20;
    let compared = encoded.cast_signed() << 20 >> 20;
    if operation & FUTEX_OP_OPARG_SHIFT != 0 {
        operand = 1 << (operand & 31);
    }
    let old: i32 = call.memory.read(address)?;
    let new = match operation & !FUTEX_OP_OPARG_SHIFT {
        FUTEX_OP_SET => operand,
        FUTEX_OP_ADD => old.wrapping_add(operand),
        FUTEX_OP_OR => old | operand,
        FUTEX_OP_ANDN => old & !operand,
        FUTEX_OP_XOR => old ^ operand,
        _ => return Err(Errno::ENOSYS.into()),
    };
    call.memory.write(address, &new)?;
    Ok(match comparison {
        FUTEX_OP_CMP_EQ => old == compared,
        FUTEX_OP_CMP_NE => old != compared,
        FUTEX_OP_CMP_LT => old < compared,
        FUTEX_OP_CMP_LE => old <= compared,
        FUTEX_OP_CMP_GT => old > compared,
        FUTEX_OP_CMP_GE => old >= compared,
        _ => return Err(Errno::ENOSYS.into()),
    })
}

pub(in crate::kernel) fn set_tid_address(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tidptr = call.word(0);
    kernel.thread_mut(call.thread).end_futex = tidptr;
    Ok(as_result(call.thread.0))
}

pub(in crate::kernel) fn set_robust_list(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let head = call.word(0);
    kernel.thread_mut(call.thread).robust_list = head;
    Ok(0)
}

impl Kernel {
    pub(super) fn key_at(&mut self, process: Pid, address: usize, futex_op: c_int) -> Key {
        if futex_op & FUTEX_PRIVATE_FLAG != 0 {
            return Key::Private(self.process(process).memory_owner, address);
        }
        self.shared_key(process, address)
    }

    fn shared_key(&mut self, process: Pid, address: usize) -> Key {
        match self.shared_mappings(process, address..address.saturating_add(1)).first() {
            Some(mapping) => Key::Shared(
                mapping.file,
                mapping.offset + (address - mapping.addresses.start) as u64,
            ),
            None => Key::Private(self.process(process).memory_owner, address),
        }
    }

    fn wait_at_futex(
        &mut self,
        call: &mut Call,
        address: usize,
        futex_op: c_int,
        expected: u32,
        timeout_address: usize,
        bits: u32,
    ) -> Outcome {
        if call.has_waited && self.thread(call.thread).futex.is_none() {
            return Ok(0);
        }
        let timeout = read_timespec(call.memory, timeout_address)?;
        if !call.has_waited && call.memory.read::<u32>(address)? != expected {
            return Err(Errno::EAGAIN.into());
        }
        let is_absolute = futex_op & FUTEX_CMD_MASK == FUTEX_WAIT_BITSET;
        let is_on_wall = futex_op & FUTEX_CLOCK_REALTIME != 0;
        let clock = if is_on_wall { CLOCK_REALTIME } else { CLOCK_MONOTONIC };
        let has_timed_out = match timeout {
            Some(end) if is_absolute => self.has_reached(call, clock, end)?,
            _ => self.has_timed_out(call, timeout),
        };
        if has_timed_out {
            self.leave_futex(call.thread);
            return Err(Errno::ETIMEDOUT.into());
        }
        if !call.has_waited {
            let key = self.key_at(call.process, address, futex_op);
            self.enqueue(key, call.thread, bits);
        }
        match timeout {
            None => Err(Stop::Wait(Vec::new(), OnSignal::MayRestart)),
            Some(_) if is_on_wall => Err(Stop::Wait(vec![Channel::WallClock], OnSignal::Fails)),
            Some(_) => Err(Stop::Wait(Vec::new(), OnSignal::Fails)),
        }
    }

    pub(super) fn enqueue(&mut self, key: Key, thread: Tid, bits: u32) {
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

    pub(super) fn wake_at(&mut self, key: Key, count: usize, bits: u32) -> usize {
        let woken = self.dequeue(key, count, bits);
        for (thread, _) in &woken {
            self.wake_thread(*thread);
        }
        woken.len()
    }

    pub(super) fn wake_one_at(&mut self, process: Pid, address: usize) {
        let key = self.shared_key(process, address);
        self.wake_at(key, 1, u32::MAX);
    }

    fn requeue(&mut self, from: Key, to: Key, wake_count: usize, move_count: usize) -> usize {
        let woken = self.wake_at(from, wake_count, u32::MAX);
        let moved = self.dequeue(from, move_count, u32::MAX);
        for (thread, bits) in &moved {
            self.enqueue(to, *thread, *bits);
        }
        woken + moved.len()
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
