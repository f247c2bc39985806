//! The timers that send signals: those of `alarm` and `setitimer`, and those of `timer_create`.

use super::signals::MAX_SIGNAL;
use super::{Pid, SignalInfo, Tid};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::time::{Alarm, read_timespec, read_timeval, timespec, timeval};
use bytemuck::{Pod, Zeroable};
use interregnum_core::{LocalTime, Span};
use libc::*;
use nix::errno::Errno;

const MAX_TIMERS: usize = 4096;
/// A shorter period counts as this one, because each turn of a timer is a step of the simulator.
const MIN_PERIOD: Span = Span::micros(100);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::kernel) enum TimerName {
    /// For example `ITIMER_REAL`.
    Interval(c_int),
    Created(c_int),
}

#[derive(Clone, Copy)]
pub(super) struct SignalTimer {
    clock: c_int,
    period: Span,
    /// `None` if the timer can only be read.
    info: Option<SignalInfo>,
    /// `None` if the signal is for the whole process.
    thread: Option<Tid>,
}

/// The start of a `sigevent`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Event {
    value: u64,
    signal: c_int,
    kind: c_int,
    thread: c_int,
    padding: c_int,
}

/// The timers to remove.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timers {
    Created,
    All,
}

impl Kernel {
    pub(in crate::kernel) fn on_signal_timer(
        &mut self,
        process: Pid,
        name: TimerName,
        due: LocalTime,
    ) {
        let timer = self.process(process).timers[&name];
        if timer.period != Span::ZERO {
            let period = timer.period.max(MIN_PERIOD);
            let missed = self.now().since(due).as_nanos() / period.as_nanos();
            self.set_alarm(Alarm::Signal(process, name), Some(due.after(period.times(missed + 1))));
        }
        match (timer.info, timer.thread) {
            (Some(info), None) => self.send_to_process(process, info),
            (Some(info), Some(thread)) if self.threads.contains_key(&thread) => {
                self.send_to_thread(thread, info)
            }
            _ => {}
        }
    }

    /// Removes the created timers, and on request those of `setitimer`, which outlast `execve`.
    pub(super) fn remove_timers(&mut self, process: Pid, which: Timers) {
        for name in Vec::from_iter(self.process(process).timers.keys().copied()) {
            if which == Timers::All || matches!(name, TimerName::Created(_)) {
                self.remove_timer(process, name);
            }
        }
    }

    fn remove_timer(&mut self, process: Pid, name: TimerName) {
        self.set_alarm(Alarm::Signal(process, name), None);
        self.process_mut(process).timers.remove(&name);
    }

    /// Returns the period of a timer, and the time to its next signal or zero.
    fn read_timer(&self, process: Pid, name: TimerName) -> [Span; 2] {
        let period = self.process(process).timers.get(&name).map(|timer| timer.period);
        let due = self.time.alarm(Alarm::Signal(process, name));
        let rest = due.map(|at| at.since(self.now()).max(Span::micros(1)));
        [period.unwrap_or_default(), rest.unwrap_or_default()]
    }

    /// Sets a timer that exists. `None` stops it.
    fn set_timer(&mut self, process: Pid, name: TimerName, period: Span, first: Option<Span>) {
        let timer = self.process_mut(process).timers.get_mut(&name).expect("the timer exists");
        timer.period = period;
        // Profilers set timers on the processor time. Programs use nearly none here, so these never fire.
        let counts_processor_time =
            matches!(timer.clock, CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID | ..0);
        if !counts_processor_time {
            self.set_alarm(Alarm::Signal(process, name), first.map(|time| self.now().after(time)));
        }
    }

    fn set_interval_timer(&mut self, process: Pid, which: c_int, period: Span, first: Span) {
        let info = SignalInfo { signal: SIGALRM, code: SI_KERNEL, sender: Pid(0), value: 0 };
        let clock = if which == ITIMER_REAL { CLOCK_MONOTONIC } else { CLOCK_PROCESS_CPUTIME_ID };
        let name = TimerName::Interval(which);
        self.remove_timer(process, name);
        if first != Span::ZERO {
            self.process_mut(process)
                .timers
                .insert(name, SignalTimer { clock, period, info: Some(info), thread: None });
            self.set_timer(process, name, period, Some(first));
        }
    }
}

pub(in crate::kernel) fn alarm(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let seconds = call.unsigned(0);
    let [_, rest] = kernel.read_timer(call.process, TimerName::Interval(ITIMER_REAL));
    kernel.set_interval_timer(call.process, ITIMER_REAL, Span::ZERO, Span::secs(seconds.into()));
    if rest == Span::ZERO {
        return Ok(0);
    }
    let [remaining, _] = timespec(rest + Span::millis(500));
    Ok(usize::try_from(remaining.max(1)).unwrap_or(0))
}

fn interval_timer(which: c_int) -> Outcome<TimerName> {
    match which {
        ITIMER_REAL | ITIMER_VIRTUAL | ITIMER_PROF => Ok(TimerName::Interval(which)),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(in crate::kernel) fn setitimer(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let which = call.int(0);
    let new_value = call.word(1);
    let old_value = call.word(2);
    let before = kernel.read_timer(call.process, interval_timer(which)?);
    let (period, first) = match read_timeval(call.memory, new_value)? {
        Some(period) => (period, read_timeval(call.memory, new_value + 16)?.unwrap_or_default()),
        None => (Span::ZERO, Span::ZERO),
    };
    kernel.set_interval_timer(call.process, which, period, first);
    call.memory.write_optional(old_value, &before.map(timeval))?;
    Ok(0)
}

pub(in crate::kernel) fn getitimer(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let which = call.int(0);
    let curr_value = call.word(1);
    let times = kernel.read_timer(call.process, interval_timer(which)?);
    call.memory.write(curr_value, &times.map(timeval))?;
    Ok(0)
}

pub(in crate::kernel) fn timer_create(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let clockid = call.int(0);
    let sevp = call.word(1);
    let timerid = call.word(2);
    kernel.read_clock(clockid)?;
    let process = kernel.process_mut(call.process);
    if process.timers.len() >= MAX_TIMERS {
        return Err(Errno::EAGAIN.into());
    }
    let id = match process.timers.last() {
        Some((TimerName::Created(latest), _)) => latest + 1,
        _ => 0,
    };
    let mut event = Event {
        value: id.unsigned_abs().into(),
        signal: SIGALRM,
        kind: SIGEV_SIGNAL,
        ..Event::zeroed()
    };
    if sevp != 0 {
        event = call.memory.read(sevp)?;
    }
    // A timer has its own number in the place of the sender.
    let info =
        SignalInfo { signal: event.signal, code: SI_TIMER, sender: Pid(id), value: event.value };
    let (info, thread) = match (event.kind, event.signal) {
        (SIGEV_NONE, _) => (None, None),
        (SIGEV_SIGNAL, 1..=MAX_SIGNAL) => (Some(info), None),
        (SIGEV_THREAD_ID, 1..=MAX_SIGNAL) if process.threads.contains(&Tid(event.thread)) => {
            (Some(info), Some(Tid(event.thread)))
        }
        _ => return Err(Errno::EINVAL.into()),
    };
    call.memory.write(timerid, &id)?;
    process.timers.insert(
        TimerName::Created(id),
        SignalTimer { clock: clockid, period: Span::ZERO, info, thread },
    );
    Ok(0)
}

fn created_timer(kernel: &Kernel, call: &Call, timerid: c_int) -> Outcome<TimerName> {
    let name = TimerName::Created(timerid);
    if kernel.process(call.process).timers.contains_key(&name) {
        Ok(name)
    } else {
        Err(Errno::EINVAL.into())
    }
}

pub(in crate::kernel) fn timer_settime(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let timerid = call.int(0);
    let flags = call.int(1);
    let new_value = call.word(2);
    let old_value = call.word(3);
    let name = created_timer(kernel, call, timerid)?;
    let period = read_timespec(call.memory, new_value)?.ok_or(Errno::EINVAL)?;
    let time = read_timespec(call.memory, new_value + 16)?.unwrap_or_default();
    let before = kernel.read_timer(call.process, name);
    let mut first = if time == Span::ZERO { None } else { Some(time) };
    if first.is_some() && flags & TIMER_ABSTIME != 0 {
        let reading = kernel.read_clock(kernel.process(call.process).timers[&name].clock)?;
        first = Some(Span::nanos(time.as_nanos().saturating_sub(reading.as_nanos())));
    }
    kernel.set_timer(call.process, name, period, first);
    call.memory.write_optional(old_value, &before.map(timespec))?;
    Ok(0)
}

pub(in crate::kernel) fn timer_gettime(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let timerid = call.int(0);
    let curr_value = call.word(1);
    let times = kernel.read_timer(call.process, created_timer(kernel, call, timerid)?);
    call.memory.write(curr_value, &times.map(timespec))?;
    Ok(0)
}

pub(in crate::kernel) fn timer_getoverrun(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let timerid = call.int(0);
    created_timer(kernel, call, timerid)?;
    Ok(0)
}

pub(in crate::kernel) fn timer_delete(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let timerid = call.int(0);
    let name = created_timer(kernel, call, timerid)?;
    kernel.remove_timer(call.process, name);
    Ok(0)
}
