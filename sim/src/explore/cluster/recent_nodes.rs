//! Lets states share equal nodes.
//!
//! Millions of states are combinations of far fewer states of single nodes, and nodes take most of a state's memory.
//!
//! Sharing must not change the states that a search visits. So checks are not shared: their fingerprints omit data of
//! one schedule, such as counts. Nor are nodes if time passes: their fingerprints omit clocks and expired records.

use crate::cluster::NodeState;
use interregnum_core::Machine;
use std::sync::Arc;

/// The number of states kept for each node. Each workspace has its own, so threads do not change the result.
const SLOTS_PER_NODE: usize = 256;

/// The states of nodes that a workspace has built recently. A new state replaces the one in its slot.
pub(super) struct RecentNodes<M: Machine> {
    slots: Vec<Option<Arc<NodeState<M>>>>,
}

impl<M: Machine> RecentNodes<M> {
    pub(super) fn new(node_count: u8) -> Self {
        Self { slots: vec![None; usize::from(node_count) * SLOTS_PER_NODE] }
    }

    /// Returns an equal state of the same node if one is known, or else `node`.
    pub(super) fn share(&mut self, index: usize, node: Arc<NodeState<M>>) -> Arc<NodeState<M>> {
        let hash = usize::try_from(node.fingerprint.0 % SLOTS_PER_NODE as u128).unwrap_or(0);
        let slot = &mut self.slots[index * SLOTS_PER_NODE + hash];
        match slot {
            Some(known) if known.fingerprint == node.fingerprint => Arc::clone(known),
            _ => Arc::clone(slot.insert(node)),
        }
    }
}
