//! The rule that some node has a role: after the faults, and for a test of full recovery also later, and while they do not change.

use crate::node::life::mixed::RunsPrograms;
use interregnum_core::{NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::{Check, Failure, Property, PropertyCounts, Report, View};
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

/// Limits each vacancy. During the faults, the judge of service decides whether they have been stable for long enough.
pub(crate) struct RoleVacancies {
    property: &'static Property,
    role: &'static str,
    within: Span,
    /// The first start has limits of its own.
    has_fault_begun: bool,
    /// The nodes that the calm phase has healed, once it has begun.
    healed: Option<NodeSet>,
    vacant_since: Option<TrueTime>,
}

impl RoleVacancies {
    pub(crate) const fn new(property: &'static Property, role: &'static str, within: Span) -> Self {
        Self { property, role, within, has_fault_begun: false, healed: None, vacant_since: None }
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
        self.has_fault_begun && !is_held
    }
}

impl<M: RunsPrograms> Check<M> for RoleVacancies {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::FaultBegan, EventKind::Calm])
    }

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, _: &mut Report) {
        if let Event::Calm { core } = event {
            self.healed = Some(*core);
            self.vacant_since = None;
        } else {
            self.has_fault_begun = true;
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, _: ProcessId, view: View<'_, M>, report: &mut Report) {
        if !self.is_vacant(view) {
            self.vacant_since = None;
            return;
        }
        let since = *self.vacant_since.get_or_insert(view.now());
        if view.now().since(since) <= self.within {
            return;
        }
        let failure = |reason| {
            let text = format!(
                "no node that runs and reaches another has the role `{}` since {since}, although {reason}; the limit is {}",
                self.role, self.within
            );
            Failure::new(self.property, text)
        };
        if self.healed.is_some() {
            report.fail(failure("the faults are over"));
        } else {
            let failure = failure("the faults have not changed and enough nodes can serve");
            report.fail_if_stable_for(self.within, failure);
        }
    }

    /// A role that is lost in the calm phase must find a holder again.
    fn settled(&self) -> bool {
        self.vacant_since.is_none()
    }

    /// The second half of this wait leaves time for a step that judges the vacancy.
    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.vacant_since.is_some_and(|since| now.since(since) <= self.within.times(2))
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
