//! Requires that a program works again after the faults. It may be on a node that is not healed.

use crate::TERM;
use crate::promise::WORKS;
use interregnum_linux::prelude::*;
use interregnum_sim::check::{Check, PropertyCounts, Report};

const WORKS_AGAIN: Property = Property::liveness(
    "works-again",
    "a program works again",
    "a program works more than a term after the faults, when all earlier deadlines have passed",
);

/// A process may stay stopped for two terms after the faults. A restart, a whole term and an election may follow.
const MAX_RECOVERY: Span = TERM.times(6);

pub(crate) struct Recovery {
    counts: PropertyCounts,
    calm_since: Option<Span>,
}

impl Recovery {
    pub(crate) fn new() -> Self {
        let mut counts = PropertyCounts::new(&WORKS_AGAIN);
        counts.bound = Some(MAX_RECOVERY);
        Self { counts, calm_since: None }
    }
}

impl Check<Process> for Recovery {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm])
    }

    fn observe(&mut self, _: &Event<'_, Process>, view: View<'_, Process>, _: &mut Report) {
        self.calm_since = Some(Span::nanos(view.now().0));
        self.counts.exercised(view.now());
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, Process>, _: &mut Report) {
        if let Some(since) = self.calm_since
            && let Some(machine) = view.machine(process)
            && let Some(line) = machine.lines().last()
            && line.text().starts_with(WORKS)
            && (since + TERM..=since + MAX_RECOVERY).contains(&line.at)
        {
            self.counts.took.get_or_insert(line.at - since);
        }
    }

    fn finish(&mut self, _: View<'_, Process>, report: &mut Report) {
        if !self.settled() {
            let description = format!("no program works within {MAX_RECOVERY} after the faults");
            report.fail(self.counts.violation(description));
        }
    }

    fn settled(&self) -> bool {
        self.calm_since.is_none() || self.counts.took.is_some()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
