//! Clocks, and sleeps. Time passes only between the steps of a node, so a thread cannot sleep.

use crate::world::{self, Clock};
use crate::{property_clocks, threads};
use libc::*;
use std::time::Duration;

const SLEEPS: &str =
    "calls `std::thread::sleep`, which stops the whole node. Use `tokio::time::sleep`";

/// Returns `None` outside of nodes and properties.
fn read_clock(clock: Clock) -> Option<Duration> {
    world::try_with(|world| world.read_clock(clock)).or_else(|| property_clocks::read(clock))
}

/// Returns at once, so that the step can end with the refusal. A loop of sleeps would never let it end.
pub(super) fn refuse_sleep() -> Option<c_int> {
    let is_endless = world::try_with(|world| {
        world.refuse(SLEEPS);
        world.count_poll()
    })?;
    if is_endless || threads::is_helper() {
        threads::never_return();
    }
    Some(0)
}

replace!(
    fn clock_gettime(clock: clockid_t, into: *mut timespec) -> Option<c_int> {
        let is_wall = matches!(clock, CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_TAI);
        let time = read_clock(if is_wall { Clock::Wall } else { Clock::Monotonic })?;
        let value =
            timespec { tv_sec: time.as_secs().cast_signed(), tv_nsec: time.subsec_nanos().into() };
        // SAFETY: The contract gives room for one value.
        unsafe { into.write(value) };
        Some(0)
    }

    fn gettimeofday(into: *mut timeval, zone: *mut [c_int; 2]) -> Option<c_int> {
        let time = read_clock(Clock::Wall)?;
        let value =
            timeval { tv_sec: time.as_secs().cast_signed(), tv_usec: time.subsec_micros().into() };
        if !into.is_null() {
            // SAFETY: The contract gives null, or room for one value.
            unsafe { into.write(value) };
        }
        if !zone.is_null() {
            // SAFETY: The contract gives null, or room for the two numbers of a time zone.
            unsafe { zone.write([0, 0]) };
        }
        Some(0)
    }

    fn time(into: *mut time_t) -> Option<time_t> {
        let seconds = read_clock(Clock::Wall)?.as_secs().cast_signed();
        if !into.is_null() {
            // SAFETY: The contract gives null, or room for one value.
            unsafe { into.write(seconds) };
        }
        Some(seconds)
    }

    fn nanosleep(length: *const timespec, left: *mut timespec) -> Option<c_int> {
        refuse_sleep()
    }

    fn clock_nanosleep(
        clock: clockid_t,
        flags: c_int,
        length: *const timespec,
        left: *mut timespec,
    ) -> Option<c_int> {
        refuse_sleep()
    }

    fn usleep(microseconds: useconds_t) -> Option<c_int> {
        refuse_sleep()
    }

    fn sleep(seconds: c_uint) -> Option<c_uint> {
        refuse_sleep().map(c_int::cast_unsigned)
    }
);
