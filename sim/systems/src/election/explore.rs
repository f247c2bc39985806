//! The system as exhaustive searches see it. A search has one process per node, so the resource has a node of its own,
//! after the candidates. The register has a single brick, which is enough to reach agreement.

use super::substrates::OnRegister;
use super::{ActLoad, ElectionSystem};
use interregnum_core::election::{Call, ElectionProcess, RESOURCE, Reply};
use interregnum_core::{Fingerprint, Layers, Machine, NodeId, ProcessId};
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::{ExplorableSystem, Setup, System};

/// The number of calls that each client makes in a search.
const CALLS_PER_CLIENT: usize = 4;

pub(super) fn resource(scenario: &Scenario) -> ProcessId {
    match scenario.explore {
        Some(_) => ProcessId::main(NodeId(scenario.cluster.nodes)),
        None => RESOURCE,
    }
}

type Process = <ElectionSystem<OnRegister> as System>::Process;

impl ExplorableSystem for ElectionSystem<OnRegister> {
    /// Every client repeatedly asks to act.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Process as Machine>::Call>> {
        let ActLoad { clients, .. } = *setup.load;
        (0..clients).map(|_| vec![Layers::Upper(Call::Act); CALLS_PER_CLIENT]).collect()
    }

    fn is_refusal(reply: &<Process as Machine>::Reply) -> bool {
        matches!(reply, Layers::Upper(Reply::NotLeader { .. }))
    }

    fn computers(&self, setup: &Setup<'_, Self>) -> Option<u8> {
        Some(setup.scenario.cluster.nodes)
    }

    /// Returns a fingerprint of the newest period that the process knows, and its owner.
    fn decided(&self, process: &Process) -> Fingerprint {
        match process {
            ElectionProcess::Candidate(candidate) => {
                let latest = candidate.latest();
                Fingerprint::of(&(latest.period, latest.owner))
            }
            ElectionProcess::Resource(resource) => Fingerprint::of(&resource.highest_period()),
        }
    }
}
