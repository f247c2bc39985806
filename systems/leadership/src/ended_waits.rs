//! Counts the waits that have put a liveness property to the test.
//!
//! A wait that ends in time is a test only if a later end would have been noticed. That is known once its deadline has
//! passed, and neither a fault nor the end of the run has stopped the check before.

use interregnum_core::Span;
use interregnum_sim::check::{Property, PropertyCounts};
use interregnum_sim::cluster::clock::TrueTime;
use std::collections::VecDeque;

/// The counts of a liveness property, and the waits that may still count as exercised.
#[derive(Clone, Debug)]
pub(super) struct EndedWaits {
    pub(super) counts: PropertyCounts,
    /// The deadlines that have not passed, in the order in which their waits ended.
    deadlines: VecDeque<TrueTime>,
}

impl EndedWaits {
    pub(super) const fn new(property: &'static Property, bound: Option<Span>) -> Self {
        let counts = PropertyCounts { bound, ..PropertyCounts::new(property) };
        Self { counts, deadlines: VecDeque::new() }
    }

    /// Records that the awaited event has happened. After `deadline`, the check would have failed without it.
    pub(super) fn on_event(&mut self, deadline: TrueTime) {
        self.deadlines.push_back(deadline);
    }

    /// Records that the check judges waits now.
    pub(super) fn on_judged(&mut self, now: TrueTime) {
        while self.deadlines.pop_front_if(|deadline| *deadline < now).is_some() {
            self.counts.exercised(now);
        }
    }

    /// Records a change of the cluster, which would have excused all waits.
    pub(super) fn on_change(&mut self) {
        self.deadlines.drain(..).for_each(|_| self.counts.checked());
    }

    /// Counts a wait that has passed its deadline.
    pub(super) const fn on_late(&mut self, now: TrueTime) {
        self.counts.exercised(now);
        self.counts.violated += 1;
    }
}
