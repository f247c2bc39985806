//! The workloads. Each client makes one request at a time to a random node, and never repeats it.

use crate::node::Node;
use crate::protocol::{Reply, Request};
use interregnum_core::{CallId, NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::cluster::event::Client;
use interregnum_sim::scenario::Duration;
use interregnum_sim::system::{ClientContext, Workload};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The first value. Explanations follow numbers of four digits through the lines of a module.
const FIRST_VALUE: u64 = 10_001;

/// The number of reads with which `lin-kv` begins after the faults. A write could hide what the last fault has destroyed.
const FINAL_READS: u64 = 15;

/// The requests of clients, as Maelstrom defines them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Kind {
    /// Each reply must repeat the text of its request.
    Echo,
    /// No two replies may have the same id.
    UniqueIds,
    /// Each acknowledged message must reach all nodes.
    Broadcast,
    /// Reads, writes and compare-and-sets must be linearizable.
    LinKv,
}

/// The clients of a module.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Load {
    /// The workload. It must be named.
    pub(crate) name: Kind,
    /// The number of clients.
    #[schemars(range(max = 100))]
    pub(crate) clients: u32,
    /// The mean time between a reply and the next request of its client.
    pub(crate) pause: Duration,
    /// The time after which a client gives up. The outcome of its request is then unknown.
    pub(crate) timeout: Duration,
    /// The number of keys, for `lin-kv`.
    #[schemars(range(max = 1_000))]
    pub(crate) keys: u32,
}

impl Default for Load {
    fn default() -> Self {
        let (pause, timeout) = (Duration(Span::millis(100)), Duration(Span::millis(500)));
        Self { name: Kind::Echo, clients: 4, pause, timeout, keys: 5 }
    }
}

/// Returns the request `topology` for a square grid.
pub(crate) fn grid(node_count: u8) -> Value {
    let side = node_count.saturating_sub(1).isqrt() + 1;
    let distance = |one: u8, other: u8| {
        (one / side).abs_diff(other / side) + (one % side).abs_diff(other % side)
    };
    let neighbours = |node: NodeId| {
        let near = NodeId::first(node_count).filter(|other| distance(node.0, other.0) == 1);
        (node.to_string(), near.map(|other| other.to_string()).collect())
    };
    let topology: Map<_, _> = NodeId::first(node_count).map(neighbours).collect();
    json!({ "type": "topology", "topology": topology })
}

pub(crate) struct Clients {
    load: Load,
    node_count: u8,
    next_value: u64,
    /// The requests without a reply, each with its node and true if it was made after the faults, and the one for which each client still waits.
    open: BTreeMap<CallId, (Request, NodeId, bool)>,
    latest: BTreeMap<Client, CallId>,
    /// The last value of each key that any client has seen. Most compare-and-sets expect it.
    seen: BTreeMap<u64, u64>,
    /// After the faults, the number of requests so far. They go to each node in turn.
    turn: Option<u64>,
    /// The nodes that have acknowledged a broadcast after the faults. They are only read from then on.
    acknowledging: NodeSet,
}

impl Clients {
    pub(crate) fn new(load: Load, node_count: u8) -> Self {
        let (open, latest, seen, acknowledging) = Default::default();
        Self {
            load,
            node_count,
            next_value: FIRST_VALUE,
            open,
            latest,
            seen,
            turn: None,
            acknowledging,
        }
    }

    fn pause(&self, client: Client, context: &mut ClientContext<'_, Node>) {
        let pause = context.rng().between(Span::ZERO, self.load.pause.0.times(2));
        context.set_alarm(client, pause);
    }
}

impl Workload<Node> for Clients {
    fn clients(&self) -> u32 {
        self.load.clients
    }

    fn begin(&mut self, context: &mut ClientContext<'_, Node>) {
        (0..self.load.clients).for_each(|client| self.pause(Client(client), context));
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, Node>) {
        let (nodes, keys) = (u64::from(self.node_count), u64::from(self.load.keys));
        let [node, key, choice] = [nodes, keys, 16].map(|count| context.rng().word() % count);
        let node = NodeId(u8::try_from(self.turn.map_or(node, |turn| turn % nodes)).unwrap_or(0));
        let (value, seen) = (self.next_value, self.seen.get(&key).copied().unwrap_or(0));
        let request = match (self.load.name, self.turn, choice) {
            (Kind::Echo, ..) => Request::Echo(value),
            (Kind::UniqueIds, ..) => Request::Generate,
            (Kind::Broadcast, None, 8..) => Request::Broadcast(value),
            (Kind::Broadcast, Some(_), _) if !self.acknowledging.contains(node) => {
                Request::Broadcast(value)
            }
            (Kind::Broadcast, ..) => Request::ReadMessages,
            (Kind::LinKv, Some(turn), _) if turn < FINAL_READS => Request::Read { key },
            (Kind::LinKv, _, 0..4) => Request::Write { key, value },
            (Kind::LinKv, _, 4..7) => Request::Cas { key, from: seen, to: value },
            (Kind::LinKv, _, 7) => Request::Cas { key, from: seen.saturating_sub(1), to: value },
            (Kind::LinKv, ..) => Request::Read { key },
        };
        let id = context.call(client, ProcessId::main(node), request);
        self.open.insert(id, (request, node, self.turn.is_some()));
        self.latest.insert(client, id);
        (self.next_value, self.turn) = (value + 1, self.turn.map(|turn| turn + 1));
        context.set_alarm(client, self.load.timeout.0);
    }

    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &Reply,
        context: &mut ClientContext<'_, Node>,
    ) {
        let Some((request, node, is_calm)) = self.open.remove(&id) else {
            return context.not_served();
        };
        match (request, reply) {
            (Request::Read { key }, &Reply::ReadOk(Some(value)))
            | (Request::Write { key, value }, Reply::WriteOk)
            | (Request::Cas { key, to: value, .. }, Reply::CasOk) => {
                _ = self.seen.insert(key, value)
            }
            (_, Reply::BroadcastOk) if is_calm => _ = self.acknowledging.insert(node),
            _ if !reply.is_result_of(request) => context.not_served(),
            _ => {}
        }
        if self.latest.get(&client) == Some(&id) {
            self.pause(client, context);
        }
    }

    fn on_calm(&mut self, _: &mut ClientContext<'_, Node>) {
        self.turn = Some(0);
    }
}
