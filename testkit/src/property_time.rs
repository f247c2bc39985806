//! The node whose clocks a property reads, for a crate that replaces the clocks of the process.

use interregnum_core::{LocalTime, Machine, NodeId};
use interregnum_sim::check::View;
use std::cell::Cell;

thread_local! {
    static IS_WANTED: Cell<bool> = const { Cell::new(false) };
    static READING: Cell<Option<(NodeId, LocalTime)>> = const { Cell::new(None) };
}

/// Exists while a property is evaluated.
#[derive(Debug)]
pub struct PropertyTime(());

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

    pub(crate) fn begin<M: Machine>(view: View<'_, M>, node: NodeId) -> Option<Self> {
        if !IS_WANTED.get() {
            return None;
        }
        READING.set(Some((node, view.local_time(node))));
        Some(Self(()))
    }

    pub(crate) fn look_at<M: Machine>(view: View<'_, M>, node: NodeId) {
        if READING.get().is_some() {
            READING.set(Some((node, view.local_time(node))));
        }
    }
}

impl Drop for PropertyTime {
    fn drop(&mut self) {
        READING.set(None);
    }
}
