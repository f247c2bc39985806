//! The calls of clients, and the fingerprint of decisions, for exhaustive searches of Paxos.
//!
//! Settings with leases cannot be searched, because a lease depends on clock readings.

use super::PaxosSystem;
use interregnum_core::consensus::{ClientId, RequestId};
use interregnum_core::kv::{Kv, KvCommand, KvQuery};
use interregnum_core::paxos::{Call, ReadMode, Reply};
use interregnum_core::{Fingerprint, Machine};
use interregnum_sim::system::{ExplorableSystem, Setup, System};

/// The number of calls that each client can make.
pub(super) const CALLS_PER_CLIENT: u64 = 8;

impl ExplorableSystem for PaxosSystem {
    /// Each client alternately writes a value that no other client writes, and reads. All clients use the same key.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Self::Process as Machine>::Call>> {
        let clients = 0..setup.load.clients;
        clients
            .map(|client| (1..=CALLS_PER_CLIENT).map(|nth| call(client, nth)).collect())
            .collect()
    }

    fn is_refusal(reply: &Reply<Kv>) -> bool {
        matches!(reply, Reply::NotLeader { .. } | Reply::Overloaded)
    }

    /// Returns a fingerprint of the applied entries and their outcomes.
    fn decided(&self, process: &<Self as System>::Process) -> Fingerprint {
        Fingerprint::of(&process.applied_state())
    }
}

pub(super) fn call(client: u32, nth: u64) -> Call<Kv> {
    let (id, request) = (ClientId(client), RequestId(nth));
    if nth.is_multiple_of(2) {
        let query = KvQuery::Get { key: 0 };
        return Call::Read { client: id, request, query, mode: ReadMode::Log };
    }
    let value = (u64::from(client) << 8) | nth;
    Call::Submit { client: id, request, command: KvCommand::Put { key: 0, value } }
}
