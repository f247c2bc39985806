//! Tells `server.rs` how to configure the protocol for real computers, and how to read its replies.

use crate::protocol::{Config, Node};
use crate::system::Planted;
use interregnum_core::encoded::{EncodedMachineConfig, decode};
use interregnum_core::{NodeId, Span};

/// Returns the machine of a node in a cluster of this size.
pub(crate) fn configure(_node: NodeId, node_count: u8) -> EncodedMachineConfig {
    let config =
        Config { nodes: node_count, retry_after: Span::millis(100), bug: Planted::of(None) };
    EncodedMachineConfig::of::<Node>(config)
}

/// Returns the value that was written, or as an error the node to ask instead. Returns `None` for unreadable bytes.
pub(crate) fn read_reply(bytes: &[u8]) -> Option<Result<u64, NodeId>> {
    // Every node can write, so no reply names another node.
    decode(bytes).map(Ok)
}
