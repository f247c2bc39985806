//! `poll`, `select` and their relatives.

use super::readiness::FAILURES;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::time::{self, read_timespec, read_timeval_of_select};
use bytemuck::{Pod, Zeroable};
use interregnum_core::Span;
use libc::*;
use nix::errno::Errno;

/// The events that count for each set of `select`.
const SET_EVENTS: [c_int; 3] = [EPOLLIN | FAILURES, EPOLLOUT | EPOLLERR, EPOLLPRI];
const WORD_BITS: usize = u64::BITS as usize;

/// A `pollfd`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Request {
    descriptor: c_int,
    wanted: u16,
    reported: u16,
}

/// Converts the timeout of `poll` or `epoll_wait`, where a negative number is never.
pub(super) fn milliseconds(timeout: c_int) -> Option<Span> {
    u64::try_from(timeout).ok().map(Span::millis)
}

pub(in crate::kernel) fn ppoll(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fds = call.word(0);
    let nfds = call.unsigned(1);
    let tmo_p = call.word(2);
    let sigmask = call.word(3);
    let sigsetsize = call.word(4);
    let timeout = read_timespec(call.memory, tmo_p)?;
    kernel.use_mask(call, sigmask, sigsetsize)?;
    let result = poll_list(kernel, call, fds, nfds, timeout);
    store_remaining_time(kernel, call, tmo_p, time::timespec);
    result
}

pub(in crate::kernel) fn poll(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fds = call.word(0);
    let nfds = call.unsigned(1);
    let timeout = call.int(2);
    poll_list(kernel, call, fds, nfds, milliseconds(timeout))
}

fn poll_list(
    kernel: &mut Kernel,
    call: &mut Call,
    fds: usize,
    nfds: u32,
    timeout: Option<Span>,
) -> Outcome {
    let count = nfds as usize;
    if count > kernel.process(call.process).max_descriptors() {
        return Err(Errno::EINVAL.into());
    }
    let mut requests: Vec<Request> = call.memory.read_array(fds, count)?;
    let mut channels = Vec::new();
    let mut ready_count = 0;
    for request in &mut requests {
        let events = match kernel.object_id(call.process, request.descriptor) {
            _ if request.descriptor < 0 => 0,
            Ok(id) if kernel.description(id).flags & O_PATH == 0 => {
                channels.push(Channel::Object(id));
                kernel.readiness(call.thread, id) & (c_int::from(request.wanted) | FAILURES)
            }
            _ => POLLNVAL.into(),
        };
        request.reported = u16::try_from(events).unwrap_or(0);
        ready_count += usize::from(events != 0);
    }
    // A call that a signal interrupts has cleared the results, too.
    call.memory.write_bytes(fds, bytemuck::cast_slice(&requests))?;
    if ready_count == 0 && must_wait(kernel, call, timeout) {
        return Err(Stop::Wait(channels, OnSignal::Fails));
    }
    Ok(ready_count)
}

pub(in crate::kernel) fn select(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let nfds = call.int(0);
    let readfds = call.word(1);
    let writefds = call.word(2);
    let exceptfds = call.word(3);
    let timeout = call.word(4);
    let limit = read_timeval_of_select(call.memory, timeout)?;
    let result = select_from_sets(kernel, call, nfds, [readfds, writefds, exceptfds], limit);
    store_remaining_time(kernel, call, timeout, time::timeval);
    result
}

pub(in crate::kernel) fn pselect6(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let nfds = call.int(0);
    let readfds = call.word(1);
    let writefds = call.word(2);
    let exceptfds = call.word(3);
    let timeout = call.word(4);
    let sigmask = call.word(5);
    let limit = read_timespec(call.memory, timeout)?;
    if sigmask != 0 {
        let [mask, size] = call.memory.read(sigmask)?;
        kernel.use_mask(call, mask, size)?;
    }
    let result = select_from_sets(kernel, call, nfds, [readfds, writefds, exceptfds], limit);
    store_remaining_time(kernel, call, timeout, time::timespec);
    result
}

/// `sets` has the address of each set, in the order of [`SET_EVENTS`].
fn select_from_sets(
    kernel: &mut Kernel,
    call: &mut Call,
    nfds: c_int,
    sets: [usize; 3],
    timeout: Option<Span>,
) -> Outcome {
    let count = usize::try_from(nfds).map_err(|_| Errno::EINVAL)?;
    // Programs pass their limit of descriptors with smaller sets, because Linux reads no further than its table reaches.
    let table_size = kernel.end_of_descriptors(call.process).cast_unsigned() as usize;
    let count = count.min(table_size.next_power_of_two().max(WORD_BITS));
    let mut channels = Vec::new();
    let mut results = Vec::new();
    for (address, events) in sets.into_iter().zip(SET_EVENTS) {
        if address == 0 {
            continue;
        }
        let wanted: Vec<u64> = call.memory.read_array(address, count.div_ceil(WORD_BITS))?;
        let mut ready = vec![0_u64; wanted.len()];
        for (position, descriptor) in (0..count).zip(0..) {
            let bit = 1 << (position % WORD_BITS);
            if wanted[position / WORD_BITS] & bit == 0 {
                continue;
            }
            let id = kernel.object_id(call.process, descriptor)?;
            channels.push(Channel::Object(id));
            if kernel.readiness(call.thread, id) & events != 0 {
                ready[position / WORD_BITS] |= bit;
            }
        }
        results.push((address, ready));
    }
    let ready_count: u32 =
        results.iter().flat_map(|(_, set)| set).map(|word| word.count_ones()).sum();
    if ready_count == 0 && must_wait(kernel, call, timeout) {
        return Err(Stop::Wait(channels, OnSignal::Fails));
    }
    for (address, ready) in results {
        call.memory.write_bytes(address, bytemuck::cast_slice(&ready))?;
    }
    Ok(ready_count as usize)
}

/// A signal comes before the timeout, so that even a call without any wait lets through the signals that it unblocks.
fn must_wait(kernel: &mut Kernel, call: &mut Call, timeout: Option<Span>) -> bool {
    !kernel.has_timed_out(call, timeout) || kernel.would_run_handler(call.thread)
}

/// Updates the timeout of a call after each attempt, because a signal may end the call without another one.
fn store_remaining_time(
    kernel: &Kernel,
    call: &Call,
    address: usize,
    encode: fn(Span) -> [u64; 2],
) {
    if let Some(deadline) = call.deadline {
        // Linux also ignores a timeout that it cannot write.
        call.memory.write_optional(address, &encode(deadline.since(kernel.now()))).ok();
    }
}
