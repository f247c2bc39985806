//! Follows what the run loop tells: the time, pauses, lines that have taken effect, damage, and the calm phase.

use super::Run;
use crate::node::life::facts::{Action, Fact};
use crate::node::life::machine::Process;
use crate::node::life::mixed::{RunsPrograms, process_in};
use interregnum_core::mixed::AnyMachine;
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::cluster::real_programs::NodeAtCalm;

/// The events that move [`Run::now`], beside the steps.
const FOLLOWED: EventKinds = {
    use EventKind::{Booted, Crashed, Damaged, Durable, Fact, FaultBegan, Halted, Paused};
    use EventKind::{Replaced, Resumed, Sent};
    let of_nodes = EventKinds::of(&[Booted, Crashed, Halted, Paused, Resumed, Fact, Sent]);
    of_nodes.union(EventKinds::of(&[FaultBegan, Durable, Damaged, Replaced]))
};

impl Run {
    pub(crate) const fn now(&self) -> Span {
        self.now
    }

    pub(crate) fn set_time(&mut self, now: Span) {
        self.now = now;
        self.recovery.set_time(now);
    }

    pub(crate) fn follow_event<M: RunsPrograms>(&mut self, event: &Event<'_, M>, now: Span) {
        if !FOLLOWED.contains(event.kind()) {
            return;
        }
        self.set_time(now);
        self.is_disturbed |= match *event {
            Event::FaultBegan { .. } | Event::Halted { .. } => true,
            Event::Fact { fact, .. } => {
                matches!(M::as_fact(fact), Some(Fact(Action::BeganCommand { .. })))
            }
            _ => false,
        };
        match *event {
            Event::Durable { node, at, .. } => self.recovery.on_durable(node, at),
            Event::Damaged { node, at, harm, .. } => self.recovery.on_damage(node, at, harm),
            Event::Replaced { node } => self.recovery.on_lost_data(node),
            Event::Sent { from, to, .. } => self.recovery.on_packet(from.node, to.node),
            Event::Crashed { process, .. } => self.recovery.await_start(process.node),
            Event::Halted { process, .. } => self.recovery.on_halt(process.node),
            Event::Paused { process, .. } => self.nodes.on_pause(process.node, now),
            Event::Resumed { process, .. } => self.nodes.on_resume(process.node, now),
            Event::Fact { process, fact } => match M::as_fact(fact) {
                Some(Fact(Action::Began)) => self.recovery.await_start(process.node),
                Some(Fact(Action::Printed(_))) => self.nodes.on_seen_line(process.node),
                _ => {}
            },
            _ => {}
        }
    }

    /// `process` is `None` for a node of another kind.
    pub(crate) fn follow_step(&mut self, node: NodeId, process: Option<&Process>, now: Span) {
        self.set_time(now);
        if let Some(process) = process {
            self.recovery.see_state(node, process);
        }
        self.agenda.follow_calm(self.recovery.is_settled(), now);
    }

    pub(crate) fn begin_calm_phase<M: RunsPrograms>(
        &mut self,
        healed: NodeSet,
        nodes: &[NodeAtCalm<'_, AnyMachine>],
        now: Span,
    ) {
        self.set_time(now);
        self.recovery.on_calm(healed, nodes.iter().map(|state| state.node).collect());
        self.agenda.on_calm(healed, now);
        for state in nodes {
            let process = state.machine.and_then(process_in::<M>);
            if state.is_in_first_life && process.is_none_or(Process::is_ready) {
                continue;
            }
            self.recovery.await_start(state.node);
            if let Some(process) = process {
                self.recovery.see_state(state.node, process);
            }
        }
    }
}
