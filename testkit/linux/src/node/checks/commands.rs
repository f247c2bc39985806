//! The property that a command succeeds. It is exercised once for each time that the command has run.

use crate::node::life::facts::{Action, Fact, FailedCommand, Mishap};
use crate::node::life::mixed::RunsPrograms;
use crate::node::life::run::read_run;
use interregnum_core::NodeId;
use interregnum_sim::check::{
    Check, Failure, Property, PropertyCounts, PropertyKind, Report, View,
};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::outcome::Cause;

pub(crate) struct CommandCheck {
    name: &'static str,
    counts: PropertyCounts,
}

impl CommandCheck {
    pub(crate) fn property(name: &str) -> &'static Property {
        let demand = "must end with status 0";
        Property::interned(PropertyKind::Invariant, &format!("command: {name}"), demand, demand)
    }

    pub(crate) fn new(name: &'static str) -> Self {
        Self { name, counts: PropertyCounts::new(Self::property(name)) }
    }

    fn failure(&mut self, node: NodeId, command: FailedCommand, now: TrueTime) -> Failure {
        let Mishap { what: action, ending } = command.mishap;
        let failure = self.counts.violation_by(Cause::Command { node: node.0, action, ending });
        failure.with_last_lines(command.last_lines).because(now, node, "this command must succeed")
    }
}

impl<M: RunsPrograms> Check<M> for CommandCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fact])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Event::Fact { process, fact } = *event else { return };
        let Some(Fact(Action::EndedCommand { name, failure })) = M::as_fact(fact) else { return };
        if *name != self.name {
            return;
        }
        self.counts.exercised(view.now());
        if let Some(command) = failure {
            report.fail(self.failure(process.node, command.clone(), view.now()));
        }
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.finish(view, report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        for (node, name, command) in read_run(|run| run.unreported_failures.clone()) {
            if name == self.name {
                report.fail(self.failure(node, command, view.now()));
            }
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
