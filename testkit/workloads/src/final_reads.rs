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
    /// For each key that was used during the faults, the number of nodes that have returned it since.
    reader_counts: BTreeMap<u64, u32>,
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
            reader_counts: keys.iter().map(|key| (*key, 0)).collect(),
            is_serving: false,
        }
    }

    /// Returns the key that an update may change in place of `key`, or `None` if no key has been read yet. An update could
    /// hide a loss, so it goes to a key that the most nodes have returned. Some nodes may never answer reads.
    pub(crate) fn writable_key(&self, key: u64) -> Option<u64> {
        let Some(count) = self.reader_counts.get(&key) else { return Some(key) };
        let (best_key, best_count) = self.reader_counts.iter().max_by_key(|(_, count)| **count)?;
        if *best_count == 0 {
            None
        } else if count == best_count {
            Some(key)
        } else {
            Some(*best_key)
        }
    }

    /// Returns the number of keys that are left for the node that has returned the most.
    pub(crate) fn fewest_unread_keys(&self) -> usize {
        self.unread.values().map(|unread| unread.keys.len()).min().unwrap_or(0)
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
        let server = self.server_of(client);
        *self.turns.entry(client).or_default() += 1;
        if request.key().is_some() {
            let Some(key) = self.next_key(server.unwrap_or(node), now) else { return request };
            request = Request::Read { key };
        }
        server.map_or(request, |server| request.with_server(server))
    }

    /// Returns the server that the next read of a client will prefer.
    pub(crate) fn server_of(&self, client: Client) -> Option<NodeId> {
        let turn = client.0 as usize + self.turns.get(&client).copied().unwrap_or(0);
        Some(self.servers[turn.checked_rem(self.servers.len())?])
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
        let Some(unread) = self.unread.get_mut(&node) else { return };
        unread.retry_at = TrueTime::ZERO;
        if let Some(index) = unread.keys.iter().position(|unread_key| *unread_key == key) {
            unread.keys.remove(index);
            *self.reader_counts.entry(key).or_default() += 1;
        }
    }
}
