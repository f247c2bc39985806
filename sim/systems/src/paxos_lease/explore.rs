//! The calls of clients, and the fingerprint of decisions, for exhaustive searches of PaxosLease.

use super::PaxosLeaseSystem;
use interregnum_core::paxos_lease::{Call, Reply};
use interregnum_core::{Fingerprint, Machine};
use interregnum_sim::system::{ExplorableSystem, Setup, System};

/// The number of calls that each client can make.
const CALLS_PER_CLIENT: usize = 8;

impl ExplorableSystem for PaxosLeaseSystem {
    /// The first client always asks for a release, and the others always ask to act on the lease.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Self::Process as Machine>::Call>> {
        let call = |client| if client == 0 { Call::Release } else { Call::Act };
        (0..setup.load.clients).map(|client| vec![call(client); CALLS_PER_CLIENT]).collect()
    }

    fn is_refusal(reply: &Reply) -> bool {
        matches!(reply, Reply::NotHolder { .. })
    }

    /// Returns a fingerprint of the ballot in which the process holds the lease, if any.
    fn decided(&self, process: &<Self as System>::Process) -> Fingerprint {
        Fingerprint::of(&process.held_lease().map(|(ballot, _)| ballot))
    }
}
