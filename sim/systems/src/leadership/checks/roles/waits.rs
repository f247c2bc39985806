//! The waits of a liveness property.
//!
//! A wait that ends in time is a test only if a later end would have been noticed. That is known once its deadline has
//! passed, and neither a fault nor the end of the run has stopped the check before.

use interregnum_core::Span;
use interregnum_core::leadership::{Epoch, RoleId};
use interregnum_sim::check::{EventName, Judge, Property};
use interregnum_sim::cluster::clock::TrueTime;
use litemap::LiteMap;
use std::collections::VecDeque;

/// The waits of one property.
#[derive(Debug)]
pub(crate) struct Waits {
    pub(crate) property: &'static Property,
    /// The longest wait once faults are no excuse.
    pub(crate) bound: Span,
    /// The roles that wait, each in one epoch.
    pub(crate) open: LiteMap<(RoleId, Epoch), OpenWait>,
    /// The deadlines of ended waits that have not passed, in the order of their ends.
    met_deadlines: VecDeque<TrueTime>,
    /// True if a wait has exceeded the bound, and only the time for a recovery excuses it.
    pub(crate) is_overdue: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenWait {
    pub(crate) since: TrueTime,
    /// The step in which a node applied the entry that began the wait.
    pub(crate) step: EventName,
    deadline: Option<TrueTime>,
}

/// The roles that wait now, each with the time from which faults are no excuse, or `None` while they last.
pub(crate) type Waiting = LiteMap<(RoleId, Epoch), Option<TrueTime>>;

impl Waits {
    pub(crate) fn new(property: &'static Property, bound: Span) -> Self {
        Self {
            property,
            bound,
            open: LiteMap::new(),
            met_deadlines: VecDeque::new(),
            is_overdue: false,
        }
    }

    /// Begins and ends the waits of roles after `step`, and returns one that has missed its deadline. `is_met` tells if a role
    /// that no longer waits has got what it waited for.
    pub(crate) fn follow(
        &mut self,
        waiting: Waiting,
        is_met: impl Fn(RoleId) -> bool,
        step: EventName,
        judge: &mut Judge,
    ) -> Option<(RoleId, OpenWait)> {
        let now = judge.now();
        self.on_judged(judge);
        self.open.retain(|key, wait| {
            let is_open = waiting.contains_key(key);
            if let Some(deadline) = wait.deadline
                && !is_open
                && is_met(key.0)
            {
                self.met_deadlines.push_back(deadline);
            }
            is_open
        });
        self.is_overdue = false;
        for (key, judged_from) in waiting {
            let wait =
                self.open.entry(key).or_insert(OpenWait { since: now, step, deadline: None });
            wait.deadline = judged_from.map(|from| wait.since.max(from).after(self.bound));
            self.is_overdue |= wait.deadline.is_some() && now.since(wait.since) > self.bound;
            if wait.deadline.is_some_and(|deadline| now >= deadline) {
                judge.exercised(self.property);
                return Some((key.0, *wait));
            }
        }
        None
    }

    /// Records that the awaited event has happened. After `deadline`, the check would have failed without it.
    pub(crate) fn on_event(&mut self, deadline: TrueTime) {
        self.met_deadlines.push_back(deadline);
    }

    /// Records that the check judges waits now.
    pub(crate) fn on_judged(&mut self, judge: &mut Judge) {
        while self.met_deadlines.pop_front_if(|deadline| *deadline < judge.now()).is_some() {
            judge.exercised(self.property);
        }
    }

    /// Records a change of the cluster, which would have excused all waits.
    pub(crate) fn on_change(&mut self, judge: &mut Judge) {
        for (_, wait) in self.open.iter_mut() {
            wait.deadline = None;
        }
        for _ in self.met_deadlines.drain(..) {
            judge.checked(self.property);
        }
    }
}
