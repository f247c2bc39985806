//! The clients' requests: reads and writes of a few keys. Every written value is unique, so an answer shows which
//! write it reflects. Requests are numbered, so a retried request takes effect only once.

use super::workload::KvLoad;
use crate::checks::safety::sequential_map::MapApp;
use interregnum_core::consensus::{ClientId, RequestId};
use interregnum_core::kv::{KvCommand, KvOutput, KvQuery};
use interregnum_core::paxos::{Call, ReadMode, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Ratio;
use std::marker::PhantomData;
use std::num::NonZeroU64;

/// The share of writes that are compare-and-swaps.
const SWAP_SHARE: Ratio = Ratio::ppm(250_000);

/// The requests of all clients.
#[derive(Debug)]
pub(super) struct KvRequests<A> {
    keys: NonZeroU64,
    /// The share of reads among all requests.
    reads: Ratio,
    read_mode: ReadMode,
    /// The last value that each client saw, for its next compare-and-swap.
    last_seen: Vec<Option<u64>>,
    app: PhantomData<A>,
}

impl<A> KvRequests<A> {
    /// Returns the requests that `load` describes. Reads use the lease only if `has_leases` is true.
    pub(super) fn new(load: &KvLoad, has_leases: bool) -> Self {
        Self {
            keys: NonZeroU64::new(u64::from(load.keys)).unwrap_or(NonZeroU64::MIN),
            reads: load.reads,
            read_mode: if has_leases && load.lease_reads { ReadMode::Lease } else { ReadMode::Log },
            last_seen: vec![None; load.clients as usize],
            app: PhantomData,
        }
    }
}

impl<A: MapApp> Requests for KvRequests<A> {
    type Call = Call<A>;
    type Reply = Reply<A>;

    fn next(&mut self, client: Client, number: u64, rng: &mut SeededRng) -> Call<A> {
        let key = u32::try_from(rng.below(self.keys)).unwrap_or(0);
        let is_read = rng.chance(self.reads);
        let is_swap = rng.chance(SWAP_SHARE);
        let client = ClientId(client.0);
        let request = RequestId(number);
        if is_read {
            return Call::Read {
                client,
                request,
                query: KvQuery::Get { key },
                mode: self.read_mode,
            };
        }
        // The client and the number of its request make the value unique.
        let value = u64::from(client.0.saturating_add(1)) << 32 | number;
        let command = if is_swap {
            KvCommand::CompareAndSwap { key, expected: self.last_seen[client.0 as usize], value }
        } else {
            KvCommand::Put { key, value }
        };
        Call::Submit { client, request, command: A::command(command) }
    }

    fn meaning(&mut self, client: Client, reply: &Reply<A>) -> ReplyMeaning {
        match &A::map_reply(reply) {
            Reply::Applied { output, .. } | Reply::Read { output, .. } => {
                if let KvOutput::Value(value) = output {
                    self.last_seen[client.0 as usize] = *value;
                }
                ReplyMeaning::Done
            }
            Reply::Forgotten => ReplyMeaning::Done,
            Reply::NotLeader { hint } | Reply::Unknown { hint } => {
                ReplyMeaning::Again { hint: *hint }
            }
            Reply::Overloaded => ReplyMeaning::Again { hint: None },
        }
    }
}

/// Returns the calls of a client in a search. It alternately writes a value that no other client writes, and reads. All
/// clients use the same key.
pub(super) fn script<A: MapApp>(client: u32) -> Vec<Call<A>> {
    const CALL_COUNT: u64 = 8;
    let call = |nth: u64| {
        let put = KvCommand::Put { key: 0, value: (u64::from(client) << 8) | nth };
        let client = ClientId(client);
        let request = RequestId(nth);
        if nth.is_multiple_of(2) {
            Call::Read { client, request, query: KvQuery::Get { key: 0 }, mode: ReadMode::Log }
        } else {
            Call::Submit { client, request, command: A::command(put) }
        }
    };
    (1..=CALL_COUNT).map(call).collect()
}
