//! Tells `server.rs` how to configure the protocol for real computers, and how to read its replies.

use crate::protocol::{Config, Node, Reply};
use crate::system::Planted;
use interregnum_core::encoded::{EncodedMachineConfig, decode};
use interregnum_core::{NodeId, Span};

/// Returns the machine of a node in a cluster of this size.
pub(crate) fn configure(_node: NodeId, node_count: u8) -> EncodedMachineConfig {
    let config = Config { nodes: node_count, heartbeat: Span::millis(100), bug: Planted::of(None) };
    EncodedMachineConfig::of::<Node>(config)
}

/// Returns the value that was written, or as an error the node to ask instead. Returns `None` for unreadable bytes.
pub(crate) fn read_reply(bytes: &[u8]) -> Option<Result<u64, NodeId>> {
    match decode(bytes)? {
        Reply::Done(written) => Some(Ok(written)),
        Reply::NotLeader(leader) => Some(Err(leader)),
    }
}
