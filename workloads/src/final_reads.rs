//! Directs the reads after the faults, so that they reach each server and each key.

use crate::protocol::Request;
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The time until a node is asked for an unread key again, if it gives no result. A server that hangs would otherwise keep
/// the clients from making their other requests.
const RETRY_DELAY: Span = Span::secs(2);

#[derive(Debug)]
pub(crate) struct FinalReads {
    /// Each client prefers each of these in turn. The list is empty if reads name no servers.
    servers: Vec<NodeId>,
    turns: BTreeMap<Client, usize>,
    unread: BTreeMap<NodeId, UnreadKeys>,
    /// True from the first result on. Before it, reads are retried at once, because no other request could succeed either.
    is_serving: bool,
}

/// The keys of `lin-kv` that one node has not returned since the faults.
#[derive(Debug)]
struct UnreadKeys {
    keys: VecDeque<u64>,
    retry_at: TrueTime,
}

impl FinalReads {
    pub(crate) fn new(healed: NodeSet, servers: NodeSet, keys: &BTreeSet<u64>) -> Self {
        let mut unread = BTreeMap::new();
        let sources = if servers.is_empty() { healed } else { servers };
        for (index, node) in sources.iter().enumerate() {
            let mut keys: VecDeque<u64> = keys.iter().copied().collect();
            // Each node begins at another key, so that the first reads reach many keys before a write hides a loss.
            keys.rotate_left(index * keys.len() / sources.len() as usize);
            unread.insert(node, UnreadKeys { keys, retry_at: TrueTime::ZERO });
        }
        Self {
            servers: servers.iter().collect(),
            turns: BTreeMap::new(),
            unread,
            is_serving: false,
        }
    }

    /// Chooses the server and the key of a read that `node` is about to get. Other requests stay as they are.
    pub(crate) fn direct(
        &mut self,
        mut request: Request,
        client: Client,
        node: NodeId,
        now: TrueTime,
    ) -> Request {
        if !request.is_read() {
            return request;
        }
        let server = self.next_server(client);
        if request.key().is_some() {
            let Some(key) = self.next_key(server.unwrap_or(node), now) else { return request };
            request = Request::Read { key };
        }
        server.map_or(request, |server| request.with_server(server))
    }

    fn next_server(&mut self, client: Client) -> Option<NodeId> {
        if self.servers.is_empty() {
            return None;
        }
        let turn = self.turns.entry(client).or_insert(client.0 as usize);
        let server = self.servers[*turn % self.servers.len()];
        *turn += 1;
        Some(server)
    }

    fn next_key(&mut self, node: NodeId, now: TrueTime) -> Option<u64> {
        let unread = self.unread.get_mut(&node)?;
        if now < unread.retry_at {
            return None;
        }
        let key = unread.keys.pop_front()?;
        unread.keys.push_back(key);
        if self.is_serving {
            unread.retry_at = now.after(RETRY_DELAY);
        }
        Some(key)
    }

    pub(crate) fn on_result(&mut self, node: NodeId, key: u64) {
        self.is_serving = true;
        if let Some(unread) = self.unread.get_mut(&node) {
            unread.keys.retain(|unread_key| *unread_key != key);
            unread.retry_at = TrueTime::ZERO;
        }
    }
}
