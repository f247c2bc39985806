//! Notices a client program that ignores the server which a read prefers. The final reads may then miss a replica that has
//! lost data. Such a client is allowed, so the result gets only a note.

use crate::node::life::machine::Process;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct PreferredServers {
    /// The nodes of each kind.
    kinds: Vec<NodeSet>,
    /// The reads that prefer a server and have no reply yet.
    reads: BTreeMap<CallId, Read>,
    /// The servers that got a packet during a read that preferred them.
    reached: NodeSet,
    /// The servers whose reads went to other servers of their kind. Reads that prefer a sentinel rightly go to another kind.
    avoided: NodeSet,
    /// The servers for which a read had a result without any packet to their kind.
    without_data: NodeSet,
}

struct Read {
    client: NodeId,
    server: NodeId,
    /// The nodes to which the client has sent packets since the request.
    peers: NodeSet,
}

impl PreferredServers {
    pub(super) fn new(kinds: Vec<NodeSet>) -> Self {
        Self { kinds, ..Self::default() }
    }

    fn on_result(&mut self, Read { server, peers, .. }: &Read) {
        let kind = self.kinds.iter().find(|kind| kind.contains(*server));
        if peers.contains(*server) {
            self.reached.insert(*server);
        } else if kind.is_some_and(|kind| !kind.intersection(*peers).is_empty()) {
            self.avoided.insert(*server);
        } else {
            self.without_data.insert(*server);
        }
    }
}

impl CheckRule<Process> for PreferredServers {
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Asked, EventKind::Sent, EventKind::Answered]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, _: &mut Judge) {
        match *event {
            Event::Asked { id, to, call, .. } => {
                if let Some(server) = call.server() {
                    self.reads.insert(id, Read { client: to.node, server, peers: NodeSet::EMPTY });
                }
            }
            Event::Sent { from, to, .. } => {
                for read in self.reads.values_mut() {
                    if read.client == from.node {
                        read.peers.insert(to.node);
                    }
                }
            }
            Event::Answered { id, .. } => {
                if let Some(read) = self.reads.remove(&id)
                    && view.is_service()
                {
                    self.on_result(&read);
                }
            }
            _ => {}
        }
    }

    fn finish(&mut self, _: View<'_, Process>, judge: &mut Judge) {
        if !self.avoided.difference(self.reached).difference(self.without_data).is_empty() {
            judge.note(
                "the client sends some reads to other servers than their field `server` names, so a loss on one server may \
                 go unnoticed"
                    .to_owned(),
            );
        }
    }
}
