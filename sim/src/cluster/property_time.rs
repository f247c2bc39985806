//! The node whose clocks a property reads, for a crate that replaces the clocks of the process.

use interregnum_core::{LocalTime, NodeId};
use std::cell::Cell;

thread_local! {
    static IS_WANTED: Cell<bool> = const { Cell::new(false) };
    static READING: Cell<Option<(NodeId, LocalTime)>> = const { Cell::new(None) };
}

/// Exists while a check or a closure of the test is evaluated.
#[derive(Debug)]
pub struct PropertyTime {
    /// The reading of the check that has called this closure.
    outer: Option<(NodeId, LocalTime)>,
}

impl PropertyTime {
    /// Makes [`Self::reading`] work in the present thread. Other threads save that work.
    pub fn enable() {
        IS_WANTED.set(true);
    }

    /// Returns the node that the property has looked at last, with its time. Returns `None` outside of a property.
    #[must_use]
    pub fn reading() -> Option<(NodeId, LocalTime)> {
        READING.get()
    }

    /// Lets the present thread read the clocks of `node` until the result is dropped.
    #[inline]
    pub fn begin(node: NodeId, time: impl FnOnce(NodeId) -> LocalTime) -> Option<Self> {
        if !IS_WANTED.get() {
            return None;
        }
        Some(Self { outer: READING.replace(Some((node, time(node)))) })
    }

    #[inline]
    pub(crate) fn look_at(node: NodeId, time: impl FnOnce(NodeId) -> LocalTime) {
        if READING.get().is_some() {
            READING.set(Some((node, time(node))));
        }
    }
}

impl Drop for PropertyTime {
    fn drop(&mut self) {
        READING.set(self.outer);
    }
}
