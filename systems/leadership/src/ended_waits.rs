//! Counts the waits that have put a liveness property to the test.
//!
//! A wait that ends in time is a test only if a later end would have been noticed. That is known once its deadline has
//! passed, and neither a fault nor the end of the run has stopped the check before.

use interregnum_sim::check::{Judge, Property};
use interregnum_sim::cluster::clock::TrueTime;
use std::collections::VecDeque;

/// The waits of a liveness property that may still count as exercised.
#[derive(Clone, Debug)]
pub(super) struct EndedWaits {
    property: &'static Property,
    /// The deadlines that have not passed, in the order in which their waits ended.
    deadlines: VecDeque<TrueTime>,
}

impl EndedWaits {
    pub(super) const fn new(property: &'static Property) -> Self {
        Self { property, deadlines: VecDeque::new() }
    }

    /// Records that the awaited event has happened. After `deadline`, the check would have failed without it.
    pub(super) fn on_event(&mut self, deadline: TrueTime) {
        self.deadlines.push_back(deadline);
    }

    /// Records that the check judges waits now.
    pub(super) fn on_judged(&mut self, judge: &mut Judge) {
        while self.deadlines.pop_front_if(|deadline| *deadline < judge.now()).is_some() {
            judge.exercised(self.property);
        }
    }

    /// Records a change of the cluster, which would have excused all waits.
    pub(super) fn on_change(&mut self, judge: &mut Judge) {
        self.deadlines.drain(..).for_each(|_| judge.checked(self.property));
    }
}
