//! The timers of `timerfd`.

use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome};
use crate::kernel::time::{self, Alarm, read_timespec};
use interregnum_core::Span;
use libc::*;
use nix::errno::Errno;

/// A timer for a time of the wall clock looks at that clock this often, because a fault may set it forward.
const WALL_CHECK_INTERVAL: Span = Span::secs(1);

#[derive(Clone, Copy)]
pub(in crate::kernel) struct Timer {
    /// The clock of absolute times.
    clock: c_int,
    /// The next expiry: a clock and its reading. Steps of the wall clock must not move a relative time, so that has another clock.
    due: Option<(c_int, Span)>,
    /// Zero if the timer expires only once.
    interval: Span,
    /// The expiries that no read has reported. While there are any, later ones are counted on demand and need no alarm.
    expiry_count: u64,
    /// With `TFD_TIMER_CANCEL_ON_SET`, the count of steps of the wall clock that the program knows of.
    known_wall_steps: Option<u64>,
}

impl Timer {
    pub(super) const fn readiness(&self) -> c_int {
        if self.expiry_count == 0 { 0 } else { EPOLLIN }
    }
}

pub(in crate::kernel) fn timerfd_create(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let clockid = call.int(0);
    let flags = call.int(1);
    let is_known_clock = matches!(clockid, CLOCK_REALTIME | CLOCK_MONOTONIC | CLOCK_BOOTTIME);
    if !is_known_clock || flags & !(TFD_CLOEXEC | TFD_NONBLOCK) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let timer = Timer {
        clock: clockid,
        due: None,
        interval: Span::ZERO,
        expiry_count: 0,
        known_wall_steps: None,
    };
    kernel.install(call.process, Object::Timer(timer), O_RDWR | flags)
}

pub(in crate::kernel) fn timerfd_settime(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let flags = call.int(1);
    let new_value = call.word(2);
    let old_value = call.word(3);
    let interval = read_timespec(call.memory, new_value)?.ok_or(Errno::EFAULT)?;
    let value =
        read_timespec(call.memory, new_value + size_of::<timespec>())?.ok_or(Errno::EFAULT)?;
    let both_flags = TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET;
    if flags & !both_flags != 0 {
        return Err(Errno::EINVAL.into());
    }
    let id = kernel.object_id(call.process, fd)?;
    let old_setting = kernel.setting_of_timer(id)?;
    let clock = kernel.timer_mut(id)?.clock;
    let due = if value == Span::ZERO {
        None
    } else if flags & TFD_TIMER_ABSTIME != 0 {
        Some((clock, value))
    } else {
        Some((CLOCK_MONOTONIC, kernel.read_clock(CLOCK_MONOTONIC)? + value))
    };
    let may_be_cancelled = flags == both_flags && clock == CLOCK_REALTIME;
    let known_wall_steps = may_be_cancelled.then_some(kernel.time.wall_step_count);
    *kernel.timer_mut(id)? = Timer { clock, due, interval, expiry_count: 0, known_wall_steps };
    kernel.update_timer(id)?;
    call.memory.write_optional(old_value, &old_setting)?;
    Ok(0)
}

pub(in crate::kernel) fn timerfd_gettime(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let curr_value = call.word(1);
    let id = kernel.object_id(call.process, fd)?;
    call.memory.write(curr_value, &kernel.setting_of_timer(id)?)?;
    Ok(0)
}

impl Kernel {
    /// Handles an `Alarm::Object`.
    pub(in crate::kernel) fn on_timer_of(&mut self, id: ObjectId) {
        self.update_timer(id).expect("only an open timer with a known clock has an alarm");
    }

    pub(super) fn read_expiries(&mut self, id: ObjectId, room: usize) -> Outcome<Vec<u8>> {
        if room < size_of::<u64>() {
            return Err(Errno::EINVAL.into());
        }
        self.update_timer(id)?;
        let count = std::mem::take(&mut self.timer_mut(id)?.expiry_count);
        if count == 0 {
            return Err(Errno::EAGAIN.into());
        }
        let wall_steps = self.time.wall_step_count;
        let known = self.timer_mut(id)?.known_wall_steps.as_mut();
        let is_cancelled =
            known.is_some_and(|known| std::mem::replace(known, wall_steps) != wall_steps);
        self.update_timer(id)?;
        if is_cancelled {
            return Err(Errno::ECANCELED.into());
        }
        Ok(count.to_ne_bytes().to_vec())
    }

    pub(super) fn close_timer(&mut self, id: ObjectId) {
        self.set_alarm(Alarm::Object(id), None);
    }

    fn timer_mut(&mut self, id: ObjectId) -> Outcome<&mut Timer> {
        match self.object_mut(id) {
            Object::Timer(timer) => Ok(timer),
            _ => Err(Errno::EINVAL.into()),
        }
    }

    /// Returns an `itimerspec`.
    fn setting_of_timer(&mut self, id: ObjectId) -> Outcome<[[u64; 2]; 2]> {
        let remaining = self.update_timer(id)?.unwrap_or(Span::ZERO);
        Ok([time::timespec(self.timer_mut(id)?.interval), time::timespec(remaining)])
    }

    /// Counts the expiries until now, and sets the alarm. Returns the time until the next expiry.
    fn update_timer(&mut self, id: ObjectId) -> Outcome<Option<Span>> {
        let mut timer = *self.timer_mut(id)?;
        let was_ready = timer.expiry_count > 0;
        let mut remaining = None;
        if let Some((clock, due)) = timer.due {
            let now = self.read_clock(clock)?;
            if now >= due {
                let repeats = (now - due).as_nanos().checked_div(timer.interval.as_nanos());
                let count = repeats.unwrap_or(0).saturating_add(1);
                timer.expiry_count = timer.expiry_count.saturating_add(count);
                timer.due = repeats.map(|_| (clock, due + timer.interval.times(count)));
            }
            remaining = timer.due.map(|(_, next)| next - now);
        }
        if timer.known_wall_steps.is_some_and(|known| known != self.time.wall_step_count) {
            timer.expiry_count = timer.expiry_count.max(1);
        }
        *self.timer_mut(id)? = timer;
        let is_ready = timer.expiry_count > 0;
        let pause = match timer.due {
            _ if is_ready => None,
            Some((CLOCK_REALTIME, _)) => remaining.min(Some(WALL_CHECK_INTERVAL)),
            _ => remaining,
        };
        self.set_alarm(Alarm::Object(id), pause.map(|pause| self.now().after(pause)));
        if is_ready && !was_ready {
            self.notify(id, EPOLLIN);
        }
        Ok(remaining)
    }
}
