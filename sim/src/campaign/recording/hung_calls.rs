//! Keeps the calls from the beginning of a hang. The last lines of a trace are usually from long after it.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::EventKind;
use crate::record::traced::TracedEvent;
use interregnum_core::{CallId, NodeId};
use std::collections::BTreeMap;

/// The most calls that are kept.
const MAX_CALLS: usize = 500;

/// A call that was open at the beginning of a hang, or was made after it.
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

pub(super) struct HungCalls {
    hang_at: TrueTime,
    calls: BTreeMap<CallId, HungCall>,
}

impl HungCalls {
    pub(super) const fn since(hang_at: TrueTime) -> Self {
        Self { hang_at, calls: BTreeMap::new() }
    }

    pub(super) fn add_line(&mut self, line: &TracedEvent) {
        let Some(node) = line.node().map(NodeId) else { return };
        let is_early = line.at() <= self.hang_at;
        if is_early
            && matches!(line.kind, EventKind::Called | EventKind::Crashed | EventKind::Halted)
        {
            // A client program handles one call at a time, so its earlier call is over.
            self.calls.retain(|_, call| call.node != node);
        }
        let Some(id) = line.call() else { return };
        if line.kind == EventKind::Called {
            if self.calls.len() < MAX_CALLS {
                let request = line.value().to_owned();
                self.calls.insert(id, HungCall { at_ns: line.at_ns, node, request, reply: None });
            }
        } else if line.kind == EventKind::Replied {
            if is_early {
                self.calls.remove(&id);
            } else if let Some(call) = self.calls.get_mut(&id) {
                call.reply = Some((line.at_ns, line.value().to_owned()));
            }
        }
    }

    /// Returns the calls, oldest first.
    pub(super) fn finish(self) -> Vec<HungCall> {
        let mut calls = Vec::from_iter(self.calls.into_values());
        calls.sort_by_key(|call| call.at_ns);
        calls
    }
}
