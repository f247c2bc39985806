//! Parts that the small systems and their tests share.

use interregnum_sim::outcome::{Outcome, TraceLine};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};

/// Returns a scenario of the system `small` with this number of nodes, and with these further fields.
pub(crate) fn scenario_of(nodes: u8, mut fields: Value) -> Scenario {
    fields["version"] = json!(1);
    fields["system"] = json!("small");
    fields["cluster"] = json!({ "nodes": nodes });
    Scenario::from_json(fields).unwrap()
}

pub(crate) fn prepare(system: impl System, scenario: &Scenario) -> Box<dyn PreparedScenario> {
    register(system).prepare(scenario).unwrap_or_else(|mistakes| panic!("{mistakes:?}"))
}

pub(crate) fn trace(prepared: &dyn PreparedScenario, seed: u64) -> (Outcome, Vec<TraceLine>) {
    let mut lines = Vec::new();
    (prepared.trace(seed, &mut |line| lines.push(line)), lines)
}

/// Returns clients that repeat one call, which they wait for until `patience` is over. The times are in milliseconds.
pub(crate) fn callers<M: Machine<Call = ()>>(
    nodes: &'static [u8],
    pause: u64,
    patience: u64,
) -> Box<dyn Workload<M>> {
    let call = |client: Client, clients: &mut ClientContext<'_, M>| {
        clients.call(client, ProcessId::main(NodeId(nodes[client.0 as usize])), ());
    };
    let clients = u32::try_from(nodes.len()).unwrap();
    Box::new(ClosedLoop {
        clients,
        pause: Span::millis(pause),
        patience: Span::millis(patience),
        call,
    })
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
