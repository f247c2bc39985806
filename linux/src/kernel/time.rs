//! The clocks of a node, and its alarms.

use super::Kernel;
use super::call::{Call, Outcome};
use super::io::ObjectId;
use super::tasks::{Pid, Tid};
use crate::tracer::Memory;
use interregnum_core::{LocalTime, Span, WallTime};
use libc::c_int;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Alarm {
    Thread(Tid),
    /// It calls [`Kernel::on_timer_of`].
    Object(ObjectId),
}

impl Kernel {
    pub(super) fn now(&self) -> LocalTime { unimplemented!() }
    pub(super) fn wall(&self) -> WallTime { unimplemented!() }
    /// Returns the reading of a clock such as `CLOCK_REALTIME`, as the time since its zero. An unknown clock gives `EINVAL`.
    pub(super) fn read_clock(&self, clock: c_int) -> Outcome<Span> { unimplemented!() }
    /// Replaces the time of an alarm. `None` removes it.
    pub(super) fn set_alarm(&mut self, alarm: Alarm, at: Option<LocalTime>) { unimplemented!() }
    /// Returns true if a call must not wait any longer. The first attempt sets its deadline, where `None` is never.
    pub(super) fn has_timed_out(&mut self, call: &mut Call, timeout: Option<Span>) -> bool { unimplemented!() }
}

/// Reads a `timespec`. A null address gives `None`, and a wrong value `EINVAL`.
pub(super) fn read_timespec(memory: Memory, address: usize) -> Outcome<Option<Span>> { unimplemented!() }
/// Like [`read_timespec`], for a `timeval`.
pub(super) fn read_timeval(memory: Memory, address: usize) -> Outcome<Option<Span>> { unimplemented!() }
pub(super) fn timespec(time: Span) -> [u64; 2] { unimplemented!() }
pub(super) fn timeval(time: Span) -> [u64; 2] { unimplemented!() }
