//! The node whose clocks a property reads, for a crate that replaces the clocks of the process.

use super::clock::{Clock, TrueTime};
use interregnum_core::{LocalTime, NodeId, WallTime};
use std::cell::Cell;

thread_local! {
    static IS_WANTED: Cell<bool> = const { Cell::new(false) };
    static READING: Cell<Option<ClockReading>> = const { Cell::new(None) };
}

/// What the clocks of a node show.
#[derive(Clone, Copy, Debug)]
pub struct ClockReading {
    /// The node that has the clocks.
    pub node: NodeId,
    /// The time on its monotonic clock.
    pub monotonic: LocalTime,
    /// The time on its wall clock.
    pub wall: WallTime,
}

impl ClockReading {
    pub(crate) fn new(node: NodeId, clock: &Clock, now: TrueTime) -> Self {
        Self { node, monotonic: clock.monotonic(now), wall: clock.wall(now) }
    }
}

/// Exists while a check or a closure of the test is evaluated.
#[derive(Debug)]
pub struct PropertyTime {
    /// The reading of the check that has called this closure.
    outer: Option<ClockReading>,
}

impl PropertyTime {
    /// Makes [`Self::reading`] work in the present thread. Other threads save that work.
    pub fn enable() {
        IS_WANTED.set(true);
    }

    /// Returns the clocks of the node that the property has looked at last. Returns `None` outside of a property.
    #[must_use]
    pub fn reading() -> Option<ClockReading> {
        READING.get()
    }

    /// Lets the present thread read the clocks of a node until the result is dropped.
    #[inline]
    pub(crate) fn begin_with(read: impl FnOnce() -> ClockReading) -> Option<Self> {
        if !IS_WANTED.get() {
            return None;
        }
        Some(Self { outer: READING.replace(Some(read())) })
    }

    #[inline]
    pub(crate) fn look_at(read: impl FnOnce() -> ClockReading) {
        if READING.get().is_some() {
            READING.set(Some(read()));
        }
    }
}

impl Drop for PropertyTime {
    fn drop(&mut self) {
        READING.set(self.outer);
    }
}
