//! The rule that some node has a role: after the faults, and for a test of full recovery also while they do not change.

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

/// Requires a holder during the faults. The judge of service decides whether they have been stable for long enough.
pub(crate) struct RoleDuringFaults {
    property: &'static Property,
    role: &'static str,
    within: Span,
    /// The first start has limits of its own.
    has_fault_begun: bool,
    vacant_since: Option<TrueTime>,
    /// True if that vacancy has outlasted the limit.
    is_overdue: bool,
}

impl RoleDuringFaults {
    pub(crate) const fn new(property: &'static Property, role: &'static str, within: Span) -> Self {
        Self {
            property,
            role,
            within,
            has_fault_begun: false,
            vacant_since: None,
            is_overdue: false,
        }
    }
}

impl<M: RunsPrograms> Check<M> for RoleDuringFaults {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::FaultBegan])
    }

    fn observe(&mut self, _: &Event<'_, M>, _: View<'_, M>, _: &mut Report) {
        self.has_fault_begun = true;
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, _: ProcessId, view: View<'_, M>, report: &mut Report) {
        let holders = holders(view, self.role);
        let runs = |node: &NodeId| view.is_up(ProcessId::main(*node));
        let others: NodeSet = view.nodes().difference(holders).iter().filter(runs).collect();
        let is_held = if others.is_empty() {
            !holders.is_empty()
        } else {
            has_holder(view, self.role, others)
        };
        if is_held || !self.has_fault_begun {
            self.vacant_since = None;
            self.is_overdue = false;
            return;
        }
        let since = *self.vacant_since.get_or_insert(view.now());
        self.is_overdue = view.now().since(since) > self.within;
        if self.is_overdue {
            let text = format!(
                "no node that runs and reaches another has the role `{}` since {since}, although the faults have not \
                 changed and enough nodes can serve; the limit is {}",
                self.role, self.within
            );
            report.fail_if_stable_for(self.within, Failure::new(self.property, text));
        }
    }

    /// A role that is lost in the calm phase must find a holder again.
    fn settled(&self) -> bool {
        self.vacant_since.is_none() || self.is_overdue
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        let is_recent = |since: TrueTime| now <= since.after(self.within.times(2));
        !self.is_overdue && self.vacant_since.is_some_and(is_recent)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
