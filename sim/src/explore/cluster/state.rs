//! A state of the cluster: nodes, messages, clients, and the memory of the checks.

use super::checks::CheckState;
use super::summands::{
    MESSAGE, check_fingerprint, clients_fingerprint, node_fingerprint, partition_fingerprint,
};
use crate::cluster::{MessageInFlight, NodeState};
use crate::explore::Budgets;
use interregnum_core::{Explorable, Fingerprint, Machine, StableHash};
use std::sync::Arc;

/// A state. It shares unchanged parts with the state before it.
pub struct ClusterState<M: Machine> {
    pub(super) nodes: Vec<Arc<NodeState<M>>>,
    /// The messages in the network, ordered by fingerprint.
    pub(super) messages: Vec<Arc<NetworkMessage<M>>>,
    pub(super) checks: Vec<Arc<CheckState<M>>>,
    pub(super) clients: Vec<ClientProgress>,
    /// The nodes on one side of a partition, as bits. Zero if there is no partition.
    pub(super) partition: u8,
    pub(super) budgets: Budgets,
    pub(super) fingerprint: u128,
}

/// A message that was sent and has neither arrived nor been lost.
pub(super) struct NetworkMessage<M: Machine> {
    pub(super) fingerprint: Fingerprint,
    pub(super) sent: MessageInFlight<M>,
}

impl<M: Machine> NetworkMessage<M> {
    pub(super) fn new(sent: MessageInFlight<M>) -> Arc<Self> {
        // The number of the message is left out. Only traces show it.
        let MessageInFlight { envelope, message } = &sent;
        let fingerprint =
            Fingerprint::of(&(MESSAGE, envelope.from, envelope.receiver_index, message));
        Arc::new(Self { fingerprint, sent })
    }

    pub(super) const fn receiver_index(&self) -> usize {
        self.sent.envelope.receiver_index as usize
    }
}

/// The position of a client in its list of calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, StableHash)]
pub(super) struct ClientProgress {
    pub(super) calls_made: u8,
    /// True while it waits for an answer.
    pub(super) is_waiting: bool,
}

impl<M: Explorable> ClusterState<M> {
    /// Returns true if a partition separates the sender from the receiver.
    pub(super) fn is_cut_off(&self, message: &NetworkMessage<M>) -> bool {
        let side = |node: usize| u32::from(self.partition) >> node.min(31) & 1;
        side(message.sent.envelope.from.node.index()) != side(message.receiver_index())
    }

    /// Computes the fingerprint from all parts. It is a sum, so the order of messages does not matter and equal
    /// messages do not cancel each other.
    pub(super) fn compute_fingerprint(&self) -> u128 {
        let nodes = (0..).zip(&self.nodes).map(|(at, node)| node_fingerprint(at, node.fingerprint));
        let messages = self.messages.iter().map(|message| message.fingerprint.0);
        let checks =
            (0..).zip(&self.checks).map(|(at, check)| check_fingerprint(at, check.fingerprint));
        let clients = clients_fingerprint(&self.clients);
        let summands = nodes.chain(messages).chain(checks).chain([clients]);
        summands.fold(partition_fingerprint(self.partition), u128::wrapping_add)
    }

    /// Returns the approximate size in bytes. Only one node and one check are counted, because the others are usually
    /// shared with other states.
    pub(super) fn weight(&self) -> usize {
        let pointers = self.nodes.len() + self.messages.len() + self.checks.len();
        let changed = self.nodes.first().map_or(0, |node| node.weight());
        size_of::<Self>() + pointers * size_of::<usize>() + changed + WEIGHT_OF_A_CHECK
    }
}

/// An estimate in bytes.
const WEIGHT_OF_A_CHECK: usize = 1024;
