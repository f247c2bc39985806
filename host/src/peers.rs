//! The queues for messages and notices to the other processes of the cluster.
//!
//! A connection is opened before its first message, because most processes talk to few others.

use crate::links::{Hello, Link, Peer, Route};
use interregnum_core::{Life, NodePart, ProcessId};
use std::collections::BTreeMap;
use std::sync::mpsc::SyncSender;

/// The queue for the frames of a connection.
type FrameQueue = SyncSender<Vec<u8>>;

/// The connections of a process to the others.
pub(crate) struct Peers {
    own_process: ProcessId,
    life: Life,
    addresses: BTreeMap<ProcessId, String>,
    /// The address at which the others can answer this process, if they may not know it.
    reply_address: Option<String>,
    /// The pattern of the connections for messages.
    link: Link,
    /// The queue for messages to each process.
    messages: BTreeMap<ProcessId, FrameQueue>,
    /// The queue for notices to each process of this node.
    notices: BTreeMap<NodePart, FrameQueue>,
}

impl Peers {
    pub(crate) fn new(
        own_process: ProcessId,
        life: Life,
        addresses: BTreeMap<ProcessId, String>,
        reply_address: Option<String>,
        link: Link,
    ) -> Self {
        let messages = BTreeMap::new();
        let notices = BTreeMap::new();
        Self { own_process, life, addresses, reply_address, link, messages, notices }
    }

    /// Returns true if the cluster has this process.
    pub(crate) fn contains(&self, process: ProcessId) -> bool {
        self.addresses.contains_key(&process)
    }

    /// Adds a process, or replaces its address and its connection.
    pub(crate) fn set_address(&mut self, process: ProcessId, address: String) {
        if self.addresses.get(&process) != Some(&address) {
            self.addresses.insert(process, address);
            self.messages.remove(&process);
        }
    }

    /// Adds a process that has connected, if it is unknown, and connects back with an empty frame. It may know that this
    /// process has lost its disk, and only says so on an incoming connection.
    pub(crate) fn meet(&mut self, process: ProcessId, address: String) {
        if !self.contains(process) {
            self.set_address(process, address);
            let _ = self.message_queue(process).map(|queue| queue.try_send(Vec::new()));
        }
    }

    /// Returns the queue for messages to a process. Returns `None` if the cluster has no such process.
    pub(crate) fn message_queue(&mut self, to: ProcessId) -> Option<&FrameQueue> {
        let address = self.addresses.get(&to)?;
        Some(self.messages.entry(to).or_insert_with(|| {
            let route = |sender_address| Route { receiver: to, sender_address };
            Link { route: self.reply_address.clone().map(route), ..self.link.clone() }
                .open(address.clone())
        }))
    }

    /// Returns the queue for notices to a process of this node. Returns `None` if the node has no such process.
    pub(crate) fn notice_queue(&mut self, to: NodePart) -> Option<&FrameQueue> {
        let address = self.addresses.get(&ProcessId { part: to, ..self.own_process })?;
        let peer = Peer::Sibling { part: self.own_process.part, life: self.life };
        let link = || Link { hello: Hello { peer, ..self.link.hello }, ..self.link.clone() };
        Some(self.notices.entry(to).or_insert_with(|| link().open(address.clone())))
    }
}
