//! The rule that some node has a role: after the faults, and for a test of full recovery also later, and during them.

use crate::node::life::mixed::RunsPrograms;
use interregnum_core::{NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::promise::{Core, Demand, Promise};
use interregnum_sim::check::{Check, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};

/// Returns true if a running node has the role, and is one of `peers` or reaches one. They have no reason to replace such a holder.
pub(crate) fn has_holder<M: RunsPrograms>(view: View<'_, M>, role: &str, peers: NodeSet) -> bool {
    let is_near = |node| peers.iter().any(|other| other == node || view.is_connected(node, other));
    holders(view, role).iter().any(is_near)
}

fn holders<M: RunsPrograms>(view: View<'_, M>, role: &str) -> NodeSet {
    let mut holders = NodeSet::EMPTY;
    for node in view.nodes().iter() {
        let process = ProcessId::main(node);
        let program = view.machine(process).and_then(M::as_process);
        if program.is_some_and(|program| program.has_role(role)) && !view.is_paused(process) {
            holders.insert(node);
        }
    }
    holders
}

/// Promises to end each vacancy in time.
pub(crate) struct RoleVacancies {
    role: &'static str,
    promise: Promise,
    within: Span,
    /// The first start has limits of its own.
    first_fault_at: Option<TrueTime>,
    /// The time of the last step, if the role was vacant then, and the sum of all vacancies until then.
    vacant_at: Option<TrueTime>,
    total_vacancy: Span,
    /// The nodes that the calm phase has healed, once it has begun.
    healed: Option<NodeSet>,
}

impl RoleVacancies {
    pub(crate) fn new(property: &'static Property, role: &'static str, within: Span) -> Self {
        let promise = Promise::new(property, within, move |lapse| {
            let reason = match lapse.core {
                Core::Healed => "the faults are over",
                _ => "the faults have not changed and enough nodes can serve",
            };
            let others = match lapse.core {
                Core::Steady(_) => "; only nodes or links that are not needed have changed",
                _ => "",
            };
            format!(
                "no node that runs and reaches another has the role `{role}` since {}, although {reason}{others}; the limit is {}",
                lapse.since, lapse.limit
            )
        });
        let promise = promise.ending_wait("the role had no holder");
        Self {
            role,
            promise,
            within,
            first_fault_at: None,
            vacant_at: None,
            total_vacancy: Span::ZERO,
            healed: None,
        }
    }

    fn is_vacant<M: RunsPrograms>(&self, view: View<'_, M>) -> bool {
        if let Some(healed) = self.healed {
            return !healed.is_empty() && !has_holder(view, self.role, healed);
        }
        let holders = holders(view, self.role);
        let runs = |node: &NodeId| view.is_up(ProcessId::main(*node));
        let others: NodeSet = view.nodes().difference(holders).iter().filter(runs).collect();
        let is_held = if others.is_empty() {
            !holders.is_empty()
        } else {
            has_holder(view, self.role, others)
        };
        self.first_fault_at.is_some() && !is_held
    }
}

impl<M: RunsPrograms> Check<M> for RoleVacancies {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::FaultBegan, EventKind::Calm])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, _: &mut Report) {
        if let Event::Calm { healed } = event {
            self.healed = Some(*healed);
        } else {
            self.first_fault_at.get_or_insert(view.now());
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, _: ProcessId, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        self.total_vacancy =
            self.total_vacancy + self.vacant_at.map_or(Span::ZERO, |at| now.since(at));
        self.vacant_at = self.is_vacant(view).then_some(now);
        report.demand(
            &self.promise,
            if self.vacant_at.is_some() { Demand::Stands } else { Demand::Met },
        );
    }

    /// Holders that give up at once end each vacancy in time, and yet nobody leads.
    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        let length = view.now().since(self.first_fault_at.unwrap_or(TrueTime::ZERO));
        if self.total_vacancy > self.within.times(2).max(length.mul_div_floor(3, 4)) {
            report.note(format!(
                "the role `{}` had no holder for more than three quarters of the time since the first fault",
                self.role
            ));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
