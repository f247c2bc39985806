//! The clocks of a node, and its alarms.
//!
//! Time stands still in a step of the simulator, but calls take time. So the node's clock runs a little ahead of the step.

use super::Kernel;
use super::call::{Call, Channel, Outcome};
use super::io::ObjectId;
use super::tasks::{Pid, Tid, TimerName};
use crate::tracer::Memory;
use interregnum_core::{LocalTime, Span, WallTime};
use libc::*;
use nix::errno::Errno;
use std::collections::{BTreeMap, BTreeSet};

/// Once the node's clock is this far ahead, its threads wait for the simulator. It is less than a packet needs.
const MAX_LEAD: Span = Span::micros(100);
/// The time for which the computer has run at the start. Programs take a monotonic time of 0 for "long ago".
const UPTIME: Span = Span::secs(86_400);
/// The times by which a wait ends after its timeout. Linux allows itself 50 µs by default.
const MIN_LATENESS: Span = Span::micros(1);
const MAX_LATENESS: Span = Span::micros(50);
/// A smaller change between the two clocks is an error of rounding.
const MIN_WALL_STEP_NANOS: u64 = 1000;
/// A smaller change between the two clocks may come from their rates, and does not count as a setting of the wall clock.
const MIN_SETTING_NANOS: u64 = 10_000_000;
const NANOS_PER_SECOND: u64 = 1_000_000_000;
/// Programs write "never" as a huge number. This one is 146 years, and sums of it do not overflow.
const MAX_NANOS: u64 = 1 << 62;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Alarm {
    Thread(Tid),
    /// It calls [`Kernel::on_timer_of`].
    Object(ObjectId),
    Signal(Pid, TimerName),
}

pub(super) struct Time {
    now: LocalTime,
    /// The reading at which the present step ends.
    limit: LocalTime,
    /// The wall clock less the monotonic one, in nanoseconds.
    wall_lead: i64,
    /// The number of times that the wall clock was set.
    pub(super) wall_step_count: u64,
    /// The time that calls have taken. It is the processor time of each process.
    busy: Span,
    alarms: BTreeMap<Alarm, LocalTime>,
    agenda: BTreeSet<(LocalTime, Alarm)>,
}

impl Time {
    /// A program begins up to [`MAX_LEAD`] late, by a time that its seed chooses. Otherwise, programs that start together would
    /// read the same nanosecond, as no real ones do. etcd seeds its timeouts with that reading, and would split its votes forever.
    pub(super) const fn new(now: LocalTime, seed: u64) -> Self {
        Self {
            now: now.after(Span::nanos(seed % MAX_LEAD.as_nanos())),
            limit: now,
            wall_lead: 0,
            wall_step_count: 0,
            busy: Span::ZERO,
            alarms: BTreeMap::new(),
            agenda: BTreeSet::new(),
        }
    }

    pub(super) fn is_used_up(&self) -> bool {
        self.now >= self.limit
    }

    pub(super) fn spend(&mut self, time: Span) {
        self.now = self.now.after(time);
        self.busy = self.busy + time;
    }

    pub(super) const fn busy(&self) -> Span {
        self.busy
    }

    pub(super) fn alarm(&self, alarm: Alarm) -> Option<LocalTime> {
        self.alarms.get(&alarm).copied()
    }

    pub(super) fn next_alarm(&self) -> Option<LocalTime> {
        self.agenda.first().map(|(at, _)| *at)
    }
}

impl Kernel {
    /// Begins a step. This also sets the time of the network.
    pub(crate) fn set_time(&mut self, now: LocalTime, wall: WallTime) {
        self.net.set_time(now);
        self.files.begin_step();
        self.time.now = self.time.now.max(now);
        self.time.limit = now.after(MAX_LEAD);
        let wall_lead = wall.0.wrapping_sub_unsigned(now.0);
        let step_nanos = wall_lead.abs_diff(self.time.wall_lead);
        if step_nanos >= MIN_WALL_STEP_NANOS {
            self.time.wall_step_count += u64::from(step_nanos >= MIN_SETTING_NANOS);
            self.time.wall_lead = wall_lead;
            self.wake(Channel::WallClock);
        }
    }

    pub(super) const fn now(&self) -> LocalTime {
        self.time.now
    }

    pub(super) fn wall(&self) -> WallTime {
        WallTime(self.time.wall_lead.wrapping_add_unsigned(self.time.now.0).max(0))
    }

    pub(super) fn uptime(&self) -> Span {
        Span::nanos(self.time.now.0) + UPTIME
    }

    /// Returns the reading of a clock such as `CLOCK_REALTIME`, as the time since its zero. An unknown clock gives `EINVAL`.
    pub(super) fn read_clock(&self, clock: c_int) -> Outcome<Span> {
        match clock {
            CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => {
                Ok(Span::nanos(self.wall().0.unsigned_abs()))
            }
            CLOCK_MONOTONIC
            | CLOCK_MONOTONIC_RAW
            | CLOCK_MONOTONIC_COARSE
            | CLOCK_BOOTTIME
            | CLOCK_BOOTTIME_ALARM => Ok(self.uptime()),
            // A negative number names the processor time of a certain process or thread.
            CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID | ..0 => Ok(self.time.busy),
            _ => Err(Errno::EINVAL.into()),
        }
    }

    /// Shows the clocks to the thread that runs next.
    pub(super) fn lend_clocks(&self) {
        let uptime = UPTIME.as_nanos();
        let wall_lead = self.time.wall_lead.wrapping_sub_unsigned(uptime);
        self.vdso.set_clock(self.time.now.0 + uptime, self.time.limit.0 + uptime, wall_lead);
    }

    /// Learns how far that thread has advanced them.
    pub(super) fn take_clocks_back(&mut self) {
        let reading = LocalTime(self.vdso.monotonic().saturating_sub(UPTIME.as_nanos()));
        self.time.spend(reading.min(self.time.limit).since(self.time.now));
    }

    /// Replaces the time of an alarm. `None` removes it.
    pub(super) fn set_alarm(&mut self, alarm: Alarm, at: Option<LocalTime>) {
        if let Some(old) = self.time.alarms.remove(&alarm) {
            self.time.agenda.remove(&(old, alarm));
        }
        if let Some(at) = at {
            self.time.alarms.insert(alarm, at);
            self.time.agenda.insert((at, alarm));
        }
    }

    pub(super) fn ring_alarms(&mut self) {
        while let Some(&(at, alarm)) = self.time.agenda.first()
            && at <= self.time.now
        {
            self.set_alarm(alarm, None);
            match alarm {
                Alarm::Thread(thread) => self.wake_thread(thread),
                Alarm::Object(object) => self.on_timer_of(object),
                Alarm::Signal(process, timer) => self.on_signal_timer(process, timer, at),
            }
        }
    }

    /// Returns true if a call must not wait any longer. The first attempt sets its deadline, where `None` is never.
    pub(super) fn has_timed_out(&mut self, call: &mut Call, timeout: Option<Span>) -> bool {
        if let Some(deadline) = call.deadline {
            return deadline <= self.time.now;
        }
        let Some(timeout) = timeout else { return false };
        if timeout == Span::ZERO {
            return true;
        }
        let lateness = self.rng.between(MIN_LATENESS, MAX_LATENESS);
        call.deadline = Some(self.time.now.after(timeout).after(lateness));
        false
    }

    /// Like [`Self::has_timed_out`], for a wait until a clock has a reading. The call must also wait for [`Channel::WallClock`].
    pub(super) fn has_reached(
        &mut self,
        call: &mut Call,
        clock: c_int,
        end: Span,
    ) -> Outcome<bool> {
        let remaining = end.as_nanos().saturating_sub(self.read_clock(clock)?.as_nanos());
        call.deadline = None;
        Ok(self.has_timed_out(call, Some(Span::nanos(remaining))))
    }
}

/// Reads a `timespec`. A null address gives `None`, and a wrong value `EINVAL`.
pub(super) fn read_timespec(memory: Memory, address: usize) -> Outcome<Option<Span>> {
    read_time(memory, address, 1)
}

/// Like [`read_timespec`], for a `timeval`.
pub(super) fn read_timeval(memory: Memory, address: usize) -> Outcome<Option<Span>> {
    read_time(memory, address, 1000)
}

/// Like [`read_timeval`]. `select` also takes a million microseconds or more.
pub(super) fn read_timeval_of_select(memory: Memory, address: usize) -> Outcome<Option<Span>> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, micros]: [i64; 2] = memory.read(address)?;
    let total = seconds.saturating_mul(1_000_000).saturating_add(micros);
    if seconds < 0 || micros < 0 {
        return Err(Errno::EINVAL.into());
    }
    Ok(Some(Span::nanos(total.unsigned_abs().saturating_mul(1000).min(MAX_NANOS))))
}

fn read_time(memory: Memory, address: usize, nanos_per_unit: u64) -> Outcome<Option<Span>> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, fraction]: [u64; 2] = memory.read(address)?;
    if seconds.cast_signed() < 0 || fraction >= NANOS_PER_SECOND / nanos_per_unit {
        return Err(Errno::EINVAL.into());
    }
    let nanos = seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(fraction * nanos_per_unit);
    Ok(Some(Span::nanos(nanos.min(MAX_NANOS))))
}

pub(super) const fn timespec(time: Span) -> [u64; 2] {
    [time.as_nanos() / NANOS_PER_SECOND, time.as_nanos() % NANOS_PER_SECOND]
}

pub(super) const fn timeval(time: Span) -> [u64; 2] {
    let [seconds, nanos] = timespec(time);
    [seconds, nanos / 1000]
}
