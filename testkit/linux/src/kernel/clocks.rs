//! The calls that read clocks, and those that sleep.

use super::Kernel;
use super::call::{Call, Channel, OnSignal, Outcome, Stop};
use super::time::{read_timespec, timespec, timeval};
use interregnum_core::Span;
use libc::{CLOCK_MONOTONIC, CLOCK_REALTIME, TIMER_ABSTIME, c_int};
use nix::errno::Errno;
use std::mem::offset_of;
use syscalls::Sysno;

/// A sleep ends this much later at most, as on a busy computer. Go looks at its threads every 20 µs, and each look is a stop.
const MAX_OVERSLEEP: Span = Span::millis(1);
/// The bound on the error of the wall clock that `adjtimex` reports. Faults of clocks do not keep to it.
const MAX_ERROR_MICROS: u64 = 10_000;
/// The unit of `times`, and of the times in `/proc`.
const CLOCK_TICK: Span = Span::millis(10);

pub(super) fn clock_gettime(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let clockid = call.int(0);
    let tp = call.word(1);
    let reading = match clockid {
        libc::CLOCK_THREAD_CPUTIME_ID => kernel.thread(call.thread).busy_time,
        _ => kernel.read_clock(clockid)?,
    };
    call.memory.write(tp, &timespec(reading))?;
    Ok(0)
}

pub(super) fn clock_getres(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let clockid = call.int(0);
    let res = call.word(1);
    kernel.read_clock(clockid)?;
    call.memory.write_optional(res, &timespec(Span::nanos(1)))?;
    Ok(0)
}

pub(super) fn gettimeofday(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tv = call.word(0);
    let tz = call.word(1);
    call.memory.write_optional(tv, &timeval(kernel.read_clock(CLOCK_REALTIME)?))?;
    let greenwich = [0_i32; 2];
    call.memory.write_optional(tz, &greenwich)?;
    Ok(0)
}

pub(super) fn time(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let tloc = call.word(0);
    let [seconds, _] = timespec(kernel.read_clock(CLOCK_REALTIME)?);
    call.memory.write_optional(tloc, &seconds)?;
    Ok(usize::try_from(seconds).unwrap_or(0))
}

pub(super) const fn in_ticks(time: Span) -> u64 {
    time.as_nanos() / CLOCK_TICK.as_nanos()
}

pub(super) fn times(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let buf = call.word(0);
    call.memory.write_optional(buf, &[in_ticks(kernel.time.busy()), 0, 0, 0])?;
    Ok(usize::try_from(in_ticks(kernel.uptime())).unwrap_or(0))
}

pub(super) fn getrusage(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let who = call.int(0);
    let usage = call.word(1);
    let mut words = [0; size_of::<libc::rusage>() / 8];
    match who {
        libc::RUSAGE_SELF | libc::RUSAGE_THREAD => {
            words[..2].copy_from_slice(&timeval(kernel.time.busy()))
        }
        libc::RUSAGE_CHILDREN => {}
        _ => return Err(Errno::EINVAL.into()),
    }
    call.memory.write(usage, &words)?;
    Ok(0)
}

/// Also answers `clock_adjtime`, which has a clock before the same argument. The clock counts as synchronised.
pub(super) fn adjtimex(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let buf = if call.number == Sysno::adjtimex { call.word(0) } else { call.word(1) };
    let modes: u32 = call.memory.read(buf)?;
    if modes != 0 && modes != libc::ADJ_OFFSET_SS_READ {
        return Err(Errno::EPERM.into());
    }
    let mut words = [0; size_of::<libc::timex>() / 8];
    let time = timeval(kernel.read_clock(CLOCK_REALTIME)?);
    words[offset_of!(libc::timex, time) / 8..][..2].copy_from_slice(&time);
    words[offset_of!(libc::timex, maxerror) / 8] = MAX_ERROR_MICROS;
    words[offset_of!(libc::timex, tick) / 8] = CLOCK_TICK.as_nanos() / 1000;
    call.memory.write(buf, &words)?;
    Ok(0)
}

pub(super) fn nanosleep(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let duration = call.word(0);
    let rem = call.word(1);
    sleep(kernel, call, CLOCK_MONOTONIC, duration, rem)
}

pub(super) fn clock_nanosleep(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let clockid = call.int(0);
    let flags = call.int(1);
    let request = call.word(2);
    let remain = call.word(3);
    if flags & TIMER_ABSTIME == 0 {
        return sleep(kernel, call, clockid, request, remain);
    }
    let end = read_timespec(call.memory, request)?.ok_or(Errno::EFAULT)?;
    if kernel.has_reached(call, clockid, end)? {
        return Ok(0);
    }
    Err(Stop::Wait(vec![Channel::WallClock], OnSignal::Fails))
}

/// `duration` and `remain` are addresses. `remain` receives the rest of an interrupted sleep.
fn sleep(
    kernel: &mut Kernel,
    call: &mut Call,
    clock: c_int,
    duration: usize,
    remain: usize,
) -> Outcome {
    // Most second attempts end here, which saves a real call that reads the program's memory.
    if call.deadline.is_some_and(|deadline| deadline <= kernel.now()) {
        return Ok(0);
    }
    kernel.read_clock(clock)?;
    let time = read_timespec(call.memory, duration)?.ok_or(Errno::EFAULT)?;
    let deadline = match call.deadline {
        Some(deadline) => deadline,
        None => kernel.now().after(time + kernel.rng.between(Span::ZERO, MAX_OVERSLEEP)),
    };
    call.deadline = Some(deadline);
    if deadline <= kernel.now() {
        return Ok(0);
    }
    if kernel.would_run_handler(call.thread) {
        // If the rest included the oversleep, a sleep that is interrupted again and again might never end.
        let rest = call.began_at.after(time).since(kernel.now());
        if rest == Span::ZERO {
            return Ok(0);
        }
        call.memory.write_optional(remain, &timespec(rest))?;
    }
    Err(Stop::Wait(Vec::new(), OnSignal::Fails))
}

pub(super) fn sched_yield(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if call.has_waited {
        return Ok(0);
    }
    call.deadline = Some(kernel.back_off(call.thread));
    Err(Stop::Wait(Vec::new(), OnSignal::Continues))
}
