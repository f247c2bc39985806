//! Keeps the calls of each client since it was last served. The last lines of a trace are usually from long after that.

use crate::cluster::event::{Client, EventKind};
use crate::record::traced::TracedEvent;
use interregnum_core::{CallId, NodeId};
use std::collections::BTreeMap;

/// The most calls that are kept of one client.
const MAX_CALLS: usize = 250;

/// A call whose client has not been served since.
#[derive(Clone, Debug)]
pub struct HungCall {
    /// The virtual time at which it has reached its node.
    pub at_ns: u64,
    /// That node.
    pub node: NodeId,
    /// The call, as it prints.
    pub request: String,
    /// The virtual time and the text of the reply.
    pub reply: Option<(u64, String)>,
}

#[derive(Default)]
pub(super) struct HungCalls(BTreeMap<Client, BTreeMap<CallId, HungCall>>);

impl HungCalls {
    pub(super) fn add_line(&mut self, line: &TracedEvent) {
        let Some(id) = line.call() else { return };
        let calls = self.0.entry(Client::of(id)).or_default();
        if line.is_service {
            calls.clear();
        } else if line.kind == EventKind::Called
            && calls.len() < MAX_CALLS
            && let Some(node) = line.node().map(NodeId)
        {
            let request = line.value().to_owned();
            calls.insert(id, HungCall { at_ns: line.at_ns, node, request, reply: None });
        } else if line.kind == EventKind::Replied
            && let Some(call) = calls.get_mut(&id)
        {
            call.reply = Some((line.at_ns, line.value().to_owned()));
        }
    }

    /// Returns the calls, oldest first.
    pub(super) fn finish(self) -> Vec<HungCall> {
        let mut calls = Vec::from_iter(self.0.into_values().flat_map(BTreeMap::into_values));
        calls.sort_by_key(|call| call.at_ns);
        calls
    }
}
