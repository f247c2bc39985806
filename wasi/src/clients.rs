//! The workloads. Each client makes one request at a time to a random node, and never repeats it.

use crate::node::Node;
use crate::protocol::{Reply, Request};
use interregnum_core::{CallId, NodeId, ProcessId, Span};
use interregnum_sim::cluster::event::Client;
use interregnum_sim::scenario::Duration;
use interregnum_sim::system::{ClientContext, Workload};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The first value. Explanations follow numbers of four digits through the lines of a module.
const FIRST_VALUE: u64 = 10_001;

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
    /// The workload.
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

/// Returns the neighbours of each node in a square grid.
pub(crate) fn grid(node_count: u8) -> Value {
    let side = node_count.saturating_sub(1).isqrt() + 1;
    let distance = |one: u8, other: u8| {
        (one / side).abs_diff(other / side) + (one % side).abs_diff(other % side)
    };
    let neighbours = |node: NodeId| {
        let near = NodeId::first(node_count).filter(|other| distance(node.0, other.0) == 1);
        (node.to_string(), near.map(|other| other.to_string()).collect())
    };
    NodeId::first(node_count).map(neighbours).collect::<Map<_, _>>().into()
}

pub(crate) struct Clients {
    load: Load,
    node_count: u8,
    next_value: u64,
    /// The request for which each client waits.
    open: BTreeMap<Client, (CallId, Request)>,
    /// The last value of each key that any client has seen. A compare-and-set expects it.
    seen: BTreeMap<u64, u64>,
    /// After the faults, the number of reads so far. `broadcast` then reads each node in turn, and `lin-kv` each key thrice.
    final_reads: Option<u64>,
}

impl Clients {
    pub(crate) const fn new(load: Load, node_count: u8) -> Self {
        Self {
            load,
            node_count,
            next_value: FIRST_VALUE,
            open: BTreeMap::new(),
            seen: BTreeMap::new(),
            final_reads: None,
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
        let [mut node, key, choice] = [nodes, keys, 4].map(|count| context.rng().word() % count);
        let value = self.next_value;
        self.next_value += 1;
        let request = match (self.load.name, self.final_reads, choice) {
            (Kind::Echo, ..) => Request::Echo(value),
            (Kind::UniqueIds, ..) => Request::Generate,
            (Kind::Broadcast, None, 0 | 1) => Request::Broadcast(value),
            (Kind::Broadcast, turn, _) => {
                node = turn.map_or(node, |turn| turn % nodes);
                Request::ReadMessages
            }
            (Kind::LinKv, Some(turn), _) if turn < 3 * keys => Request::Read { key: turn % keys },
            (Kind::LinKv, _, 0) => Request::Write { key, value },
            (Kind::LinKv, _, 1) => {
                Request::Cas { key, from: self.seen.get(&key).copied().unwrap_or(0), to: value }
            }
            (Kind::LinKv, ..) => Request::Read { key },
        };
        self.final_reads = self.final_reads.map(|turn| turn + 1);
        let id =
            context.call(client, ProcessId::main(NodeId(u8::try_from(node).unwrap_or(0))), request);
        self.open.insert(client, (id, request));
        context.set_alarm(client, self.load.timeout.0);
    }

    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &Reply,
        context: &mut ClientContext<'_, Node>,
    ) {
        let Some(&(_, request)) = self.open.get(&client).filter(|(open, _)| *open == id) else {
            return context.not_served();
        };
        self.open.remove(&client);
        match (request, reply) {
            (Request::Read { key }, &Reply::ReadOk(Some(value)))
            | (Request::Write { key, value }, Reply::WriteOk)
            | (Request::Cas { key, to: value, .. }, Reply::CasOk) => {
                _ = self.seen.insert(key, value)
            }
            _ if !reply.is_result() => context.not_served(),
            _ => {}
        }
        self.pause(client, context);
    }

    fn on_calm(&mut self, _: &mut ClientContext<'_, Node>) {
        self.final_reads = Some(0);
    }
}
