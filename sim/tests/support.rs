//! Parts that the small systems and their tests share.

use interregnum_sim::prelude::*;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::run::outcome::{Outcome, TraceLine};
use interregnum_sim::scenario::Scenario;

pub(crate) fn prepare(system: impl System, scenario: &Scenario) -> Box<dyn PreparedScenario> {
    register(system).prepare(scenario).unwrap_or_else(|mistakes| panic!("{mistakes:?}"))
}

pub(crate) fn trace(prepared: &dyn PreparedScenario, seed: u64) -> (Outcome, Vec<TraceLine>) {
    let mut lines = Vec::new();
    (prepared.trace(seed, &mut |line| lines.push(line)), lines)
}

pub(crate) fn no_clients<M: Machine>() -> Box<dyn Workload<M>> {
    let call = |_, _: &mut ClientContext<'_, M>| {};
    Box::new(ClosedLoop { clients: 0, pause: Span::ZERO, patience: Span::ZERO, call })
}

/// A check that each event of one kind exercises, and that never fails.
pub(crate) struct CountingCheck(pub(crate) EventKind, pub(crate) PropertyCounts);

impl<M: Machine> Check<M> for CountingCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[self.0])
    }

    fn observe(&mut self, _: &Event<'_, M>, view: View<'_, M>, _: &mut Report) {
        self.1.exercised(view.now());
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.1.clone()]
    }
}
