//! Checks V23: the table does not keep roles that no client uses.

use crate::ended_waits::EndedWaits;
use crate::expected_roles::ExpectedRole;
use crate::properties::V23;
use interregnum_core::leadership::{Epoch, RoleId};
use interregnum_core::{NodeId, Span};
use interregnum_sim::check::{Failure, Judge};
use interregnum_sim::cluster::clock::TrueTime;
use litemap::LiteMap;

/// The check of V23.
#[derive(Debug)]
pub(super) struct UnusedRoles {
    /// The last epoch of each unused role, and the time since which no client has used it.
    unused_since: LiteMap<RoleId, (Epoch, TrueTime)>,
    /// The longest time until an unused role is deleted.
    pub(super) bound: Span,
    pub(super) waits: EndedWaits,
}

impl UnusedRoles {
    pub(super) const fn new(bound: Span) -> Self {
        Self { unused_since: LiteMap::new(), bound, waits: EndedWaits::new(&V23) }
    }

    /// Judges the roles in the table. `recovers_at` is the time from which faults cannot be the reason for a late
    /// deletion. `None` while they last. `node` is the node whose table is judged.
    pub(super) fn check(
        &mut self,
        roles: &LiteMap<RoleId, ExpectedRole>,
        recovers_at: Option<TrueTime>,
        node: NodeId,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let deadline = |since: TrueTime| recovers_at.map(|at| since.max(at).after(self.bound));
        self.waits.on_judged(judge);
        self.unused_since.retain(|id, (epoch, since)| {
            if let Some(deadline) = deadline(*since).filter(|_| !roles.contains_key(id)) {
                self.waits.on_event(deadline);
            }
            roles.get(id).is_some_and(|role| role.is_unused() && role.epoch == *epoch)
        });
        for (&id, role) in roles.iter().filter(|(_, role)| role.is_unused()) {
            let (_, since) = *self.unused_since.entry(id).or_insert((role.epoch, now));
            if deadline(since).is_some_and(|deadline| now > deadline) {
                judge.exercised(&V23);
                let unused_for = now.since(since);
                let summary =
                    format!("no client has used {id} for {unused_for}, and it still exists");
                let why = "no client leads or wants the role";
                return judge.fail(Failure::new(&V23, summary).because(since, node, why));
            }
        }
    }
}
