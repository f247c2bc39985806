//! The calls of clients, and the fingerprint of decisions, for exhaustive searches of Disk Paxos.

use super::DiskPaxosSystem;
use interregnum_core::disk_paxos::{Call, InstanceNumber, Proposal, Reply};
use interregnum_core::{Fingerprint, Machine};
use interregnum_sim::system::{ExplorableSystem, Setup, System};

/// The number of calls that each client can make.
const CALLS_PER_CLIENT: u64 = 4;

impl ExplorableSystem for DiskPaxosSystem {
    /// All clients propose different values for the same instance.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Self::Process as Machine>::Call>> {
        let call = |client, number| {
            let proposal = Proposal(u64::from(client) << 32 | number);
            Call::Propose { number: InstanceNumber(1), proposal }
        };
        let calls =
            |client: u32| (1..=CALLS_PER_CLIENT).map(|number| call(client, number)).collect();
        (0..setup.load.clients).map(calls).collect()
    }

    fn is_refusal(_: &Reply<Proposal>) -> bool {
        false
    }

    /// Returns a fingerprint of the latest decision that the process knows.
    fn decided(&self, process: &<Self as System>::Process) -> Fingerprint {
        Fingerprint::of(&process.latest_decision())
    }
}
