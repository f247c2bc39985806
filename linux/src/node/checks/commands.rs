//! The property that a command succeeds. It is exercised once for each time that the command has run.

use crate::node::life::facts::{Action, Fact};
use crate::node::life::mixed::RunsPrograms;
use crate::node::life::run::read_run;
use interregnum_sim::check::{Check, Property, PropertyCounts, PropertyKind, Report, View};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};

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
        if let Some(description) = failure {
            let failure = self.counts.violation(description.clone());
            report.fail(failure.because(view.now(), process.node, "this command must succeed"));
        }
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.finish(view, report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        for (node, name, description) in read_run(|run| run.unreported_failures.clone()) {
            if name == self.name {
                let failure = self.counts.violation(description);
                report.fail(failure.because(view.now(), node, "this command must succeed"));
            }
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
