//! Tells `server.rs` how to configure the protocol for real computers, and how to read its replies.

use crate::protocol::Replica;
use interregnum_core::encoded::{EncodedMachineConfig, decode};
use interregnum_core::{NodeId, NodeSet};

/// Returns the machine of a node in a cluster of this size.
pub(crate) fn configure(_node: NodeId, node_count: u8) -> EncodedMachineConfig {
    EncodedMachineConfig::of::<Replica>(NodeSet::first(node_count))
}

/// Returns the value that was written, or as an error the node to ask instead. Returns `None` for unreadable bytes.
pub(crate) fn read_reply(bytes: &[u8]) -> Option<Result<u64, NodeId>> {
    // Every node can write, so no reply names another node.
    decode(bytes).map(Ok)
}
