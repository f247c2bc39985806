//! The system as exhaustive searches see it. A search has one process per node, so the service runs as a library inside
//! its client. Each member of the log is one such process. The only store has a node of its own, after the members.

use super::{LeadershipSystem, Process};
use interregnum_core::consensus::Consensus;
use interregnum_core::leadership::{Call, Priority, Reply, RoleId};
use interregnum_core::{Fingerprint, Layered, Layers, Machine, NodeId, ProcessId};
use interregnum_sim::scenario::Ratio;
use interregnum_sim::system::{ExplorableSystem, Setup};

/// The only role in a search.
const ROLE: RoleId = RoleId(0);

/// Returns the processes of a cluster with this number of members.
pub(super) fn processes(members: u8) -> impl Iterator<Item = ProcessId> {
    NodeId::first(members + 1).map(ProcessId::main)
}

impl ExplorableSystem for LeadershipSystem {
    /// The first user asks to lead, leaves, and asks again. All others try to act, even if their process does not lead. With
    /// `periods` in the workload, the first user wants the role for one period each time.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Process as Machine>::Call>> {
        let role = ROLE;
        let priority = Priority(0);
        let period = setup.load.period.0;
        let want = if setup.load.periods > Ratio::ppm(0) {
            Call::WantFor { role, priority, period }
        } else {
            Call::Want { role, priority }
        };
        let calls = |user| match user {
            0 => [want, Call::Leave { role: ROLE }, want],
            _ => [Call::Act { role: ROLE }; 3],
        };
        (0..setup.load.users).map(|user| calls(user).map(Layers::Upper).to_vec()).collect()
    }

    fn is_refusal(reply: &<Process as Machine>::Reply) -> bool {
        matches!(reply, Layers::Upper(Reply::NotLeader))
    }

    fn computers(&self, setup: &Setup<'_, Self>) -> Option<u8> {
        Some(setup.scenario.cluster.nodes)
    }

    /// Returns a fingerprint of each role's leader and epoch, as this process knows them.
    fn decided(&self, process: &Process) -> Fingerprint {
        let table = process.layer().map(|log| log.app());
        let roles = table.into_iter().flat_map(|table| table.roles());
        let leaders =
            roles.map(|(id, role)| (id, role.epoch, role.holder.map(|holder| holder.client)));
        Fingerprint::of(&leaders.collect::<Vec<_>>())
    }
}
