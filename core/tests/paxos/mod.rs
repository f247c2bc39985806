//! Scripted tests of Paxos, and the steps that they share.

mod elections;
mod overtaken;
mod restarted;
mod scripted;
mod transcripts;
mod waiting;

use crate::harness::{self, Node};
use interregnum_core::consensus::{ClientId, Consensus, LogSlot, Replica, RequestId};
use interregnum_core::kv::{Kv, KvCommand};
use interregnum_core::paxos::record::initial_records;
use interregnum_core::paxos::{
    Body, Call, Config, CorrectRules, Message, Paxos, Record, Reply, Settings, Timer,
};
use interregnum_core::{CallId, NodeId, NodeSet};
use std::collections::BTreeMap;

type Cluster = harness::Cluster<Paxos<Kv, CorrectRules>>;
type Envelope = harness::Envelope<Message<Kv>>;

/// Returns a cluster with formatted disks. No process runs yet.
fn cluster(settings: &Settings) -> Cluster {
    Cluster::new(settings.members, |me| {
        let config = Config::new(CorrectRules, me, settings.clone()).expect("good settings");
        let records = initial_records(config.cluster_id(), me);
        let mut node = Node::new(config, records);
        node.may_read_clock = settings.lease.is_some();
        node
    })
}

/// Returns a running cluster that `leader` leads.
fn led_by(leader: NodeId, settings: &Settings) -> Cluster {
    let mut cluster = cluster(settings).started();
    cluster.elect(leader);
    assert!(cluster.leads(leader));
    cluster
}

impl Cluster {
    /// Ends the heartbeat round of a node, if one is under way.
    fn end_round(&mut self, id: NodeId) {
        if !self[id].timers.is_empty() {
            self.fire(id, Timer::Round);
        }
    }

    /// Ends three rounds of this node alone. It then leads, unless it is cut off or another leader is accepted.
    fn elect(&mut self, id: NodeId) {
        self.end_round(id);
        self.settle();
        // A node that has just promised another ballot runs one round later.
        let round_count = if self.leads(id) { 2 } else { 3 };
        for _ in 0..round_count {
            self.end_round(id);
            self.settle();
        }
    }

    fn leads(&self, id: NodeId) -> bool {
        self[id].machine().leading_ballot().is_some()
    }

    /// Submits a write. `value` is also the number of the call, and of the request of the node's client.
    fn put(&mut self, id: NodeId, value: u64) {
        let client = ClientId(id.0.into());
        let request = RequestId(value);
        let command = KvCommand::Put { key: 1, value };
        self.call(id, CallId(value), Call::Submit { client, request, command });
    }

    /// Submits `value` to all nodes. Returns true if one of them applies and answers it.
    fn serves(&mut self, value: u64) -> bool {
        for id in self.ids() {
            self.put(id, value);
        }
        self.settle();
        self.replies().any(|(id, reply)| id.0 == value && matches!(reply, Reply::Applied { .. }))
    }

    /// Removes the wanted messages to these nodes, and returns them.
    fn take_to(&mut self, to: &[NodeId], is_wanted: fn(&Body<Kv>) -> bool) -> Vec<Envelope> {
        self.take(|envelope| to.contains(&envelope.to) && is_wanted(&envelope.message.body))
    }

    fn deliver_to(&mut self, to: &[NodeId], is_wanted: fn(&Body<Kv>) -> bool) {
        let envelopes = self.take_to(to, is_wanted);
        self.deliver(envelopes);
    }

    /// Delivers a message that `from` has not sent.
    fn forge(&mut self, from: NodeId, to: NodeId, body: Body<Kv>) {
        let message = Message { cluster: self[to].config.message_tag(), body };
        self.deliver([Envelope { from, to, message }]);
    }

    /// Asserts that the durable acceptances choose at most one entry in each slot, and that each running node has the
    /// state that results from the chosen entries.
    fn assert_agreement(&self) {
        let mut votes = BTreeMap::new();
        let mut chosen = BTreeMap::new();
        for id in self.ids() {
            for record in &self[id].synced_records {
                let Record::Accepted { slot, ballot, entry } = record else { continue };
                let (first, voters) =
                    votes.entry((slot, ballot)).or_insert((entry, NodeSet::EMPTY));
                assert_eq!(*first, entry, "two entries in {ballot} {slot}");
                voters.insert(id);
                if voters.len() as usize * 2 > self.nodes.len() {
                    assert_eq!(
                        *chosen.entry(*slot).or_insert(entry),
                        entry,
                        "{slot} is chosen twice"
                    );
                }
            }
        }
        for machine in self.nodes.iter().filter_map(|node| node.process.as_ref()) {
            let mut replica = Replica::default();
            for slot in (1..=machine.applied().0).map(LogSlot) {
                replica.apply(slot, chosen.get(&slot).expect("an applied slot is chosen"));
            }
            assert_eq!(replica.app, *machine.app(), "the state after {}", machine.applied());
        }
    }
}
