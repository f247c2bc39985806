//! Checks V2 for each role: after the faults, a role that a healed client wants gets a leader.

use crate::leadership::properties::V2;
use interregnum_core::leadership::RoleId;
use interregnum_sim::check::promise::{Demand, Promise};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeSet;

/// The state of the liveness check V2.
#[derive(Clone, Debug, Default)]
pub(crate) struct RoleLiveness {
    pub(crate) bound: Span,
    /// The longest duration of the calm phase.
    calm_length: Span,
    healed: NodeSet,
    /// The time at which the calm phase began, in which liveness must hold.
    calm_since: Option<TrueTime>,
    /// The roles that are wanted but have no leader, each with the time since when, and with its promise.
    leaderless: LiteMap<RoleId, (TrueTime, Promise)>,
    /// The healed clients that want each role.
    wanted_by: BTreeSet<(RoleId, ProcessId)>,
    was_wanted: bool,
}

impl RoleLiveness {
    pub(crate) fn new(bound: Span, calm_length: Span) -> Self {
        Self { bound, calm_length, ..Self::default() }
    }

    pub(crate) const fn on_calm(&mut self, healed: NodeSet, now: TrueTime) {
        self.calm_since = Some(now);
        self.healed = healed;
    }

    /// Returns true if V2 promises a leader to this client: it is on a healed node in the calm phase.
    pub(crate) fn is_promised_a_leader(&self, client: ProcessId) -> bool {
        self.calm_since.is_some() && self.healed.contains(client.node)
    }

    /// Handles a status in which a healed client wants a role. The role's time without a leader begins here, or ends if
    /// the role has a leader.
    pub(crate) fn on_wanted(
        &mut self,
        role: RoleId,
        client: ProcessId,
        has_willing_leader: bool,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        self.was_wanted = true;
        self.wanted_by.insert((role, client));
        if has_willing_leader {
            return self.on_led(role, judge);
        }
        let (_, promise) = self.leaderless.entry(role).or_insert_with(|| {
            let promise = Promise::new(&V2, self.bound, move |lapse| {
                format!(
                    "{role} is wanted and has had no leader for {}; the bound is {}",
                    lapse.waited, lapse.limit
                )
            });
            (now, promise)
        });
        judge.demand(promise, Demand::Stands);
    }

    /// Records that a client no longer wants a role. Without any client that wants it, the role needs no leader.
    pub(crate) fn on_withdrawn(&mut self, role: RoleId, client: ProcessId, judge: &mut Judge) {
        if self.wanted_by.remove(&(role, client))
            && !self.wanted_by.iter().any(|(wanted_role, _)| *wanted_role == role)
        {
            self.end_wait(role, judge);
        }
    }

    /// Returns the beginning of the role's wait, if it had one.
    fn end_wait(&mut self, role: RoleId, judge: &mut Judge) -> Option<TrueTime> {
        let (since, promise) = self.leaderless.remove(&role)?;
        judge.demand(&promise, Demand::Withdrawn);
        Some(since)
    }

    /// Records that a role has a leader that wants it. This ends the role's time without a leader.
    pub(crate) fn on_led(&mut self, role: RoleId, judge: &mut Judge) {
        let now = judge.now();
        let Some(calm_since) = self.calm_since else { return };
        let waited_since = self.end_wait(role, judge);
        let is_wanted = || self.wanted_by.iter().any(|(wanted_role, _)| *wanted_role == role);
        let first_status = || (judge.counts(&V2).took.is_none() && is_wanted()).then_some(now);
        let Some(since) = waited_since.or_else(first_status) else { return };
        // A wait that begins late in the calm phase would not have reached the bound.
        judge.exercised_if(&V2, since.after(self.bound) <= calm_since.after(self.calm_length));
        judge.took(&V2, now.since(calm_since));
    }

    /// Withdraws the wishes of a process that has ended.
    pub(crate) fn on_ended(&mut self, process: ProcessId, judge: &mut Judge) {
        let wanted = self.wanted_by.iter().filter(|(_, client)| *client == process);
        let wanted: Vec<_> = wanted.map(|(role, _)| *role).collect();
        for role in wanted {
            self.on_withdrawn(role, process, judge);
        }
    }

    /// Demands a leader for each role that has none at the end of the run, so that V2 fails before the properties of the log.
    pub(crate) fn finish(&self, judge: &mut Judge) {
        for (_, promise) in self.leaderless.values() {
            judge.demand(promise, Demand::Stands);
        }
    }

    /// Returns true if a role was wanted in the calm phase, and all wanted roles have leaders.
    pub(crate) fn is_settled(&self) -> bool {
        self.was_wanted && self.leaderless.is_empty()
    }
}
