//! The records that faults destroyed, and the nodes that lost their memory as a result.
//!
//! A node has its *memory* while its format record and one copy of its promise are intact. A node is *excused* from
//! holding a slot if a fault damaged its record of that slot after the record had become durable. No property may
//! demand data that a fault destroyed. The excuse ends when the node makes the same data durable again. It never ends
//! for a node whose format record is lost.
//!
//! All of this is derived from what faults did to the disks, never from what a machine reports.

use interregnum_core::consensus::LogSlot;
use interregnum_core::{NodeId, NodeSet, StableHash};

/// The records that one node lost.
#[derive(Clone, Copy, Debug, Default, StableHash)]
struct NodeLosses {
    is_format_lost: bool,
    lost_promises: [bool; 2],
    /// True for each lost copy that was torn by the node's own write.
    torn_promises: [bool; 2],
    /// The last slot of each damaged snapshot, even if no pointer named it yet.
    lost_snapshots: [Option<LogSlot>; 2],
    /// The last slot covered by a snapshot that the pointer named and that was lost.
    lost_upto: LogSlot,
}

impl NodeLosses {
    /// Returns true if the format record and one copy of the promise are intact. Two torn copies are no excuse: a node
    /// must not write one copy before the other is durable.
    const fn has_memory(&self) -> bool {
        let [first, second] = self.lost_promises;
        !self.is_format_lost
            && (!first || !second || (self.torn_promises[0] && self.torn_promises[1]))
    }
}

/// The losses of all nodes.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct Losses {
    nodes: Vec<NodeLosses>,
    /// True if any node lost something other than log entries.
    has_losses: bool,
}

impl Losses {
    pub(crate) fn new(members: u8) -> Self {
        Self { nodes: vec![NodeLosses::default(); usize::from(members)], has_losses: false }
    }

    /// Returns true if the format record and one copy of the promise of `node` are intact.
    pub(crate) fn has_memory(&self, node: NodeId) -> bool {
        self.nodes.get(node.index()).is_none_or(NodeLosses::has_memory)
    }

    /// Returns true if a copy of the promise of `node` is damaged.
    pub(crate) fn is_promise_lost(&self, node: NodeId, copy: usize) -> bool {
        self.nodes.get(node.index()).is_some_and(|losses| losses.lost_promises[copy])
    }

    /// Returns the last slot of the snapshot that was damaged at one of the two places for snapshots, if any.
    pub(crate) fn lost_snapshot(&self, node: NodeId, snapshot_place: usize) -> Option<LogSlot> {
        *self.nodes.get(node.index())?.lost_snapshots.get(snapshot_place)?
    }

    /// Returns the nodes that are excused from holding `slot`, because they lost the promise, format or snapshot
    /// behind it.
    pub(crate) fn excused_nodes(&self, slot: LogSlot) -> NodeSet {
        if !self.has_losses {
            return NodeSet::EMPTY;
        }
        let nodes = (0..=u8::MAX).map(NodeId).zip(&self.nodes);
        nodes
            .filter(|(_, losses)| !losses.has_memory() || slot <= losses.lost_upto)
            .map(|(node, _)| node)
            .collect()
    }

    pub(crate) fn lose_format(&mut self, node: NodeId) {
        self.update(node, |losses| losses.is_format_lost = true);
    }

    /// Records damage to a copy of the promise. `is_torn` is true if the node itself was writing the copy.
    pub(crate) fn lose_promise(&mut self, node: NodeId, copy: usize, is_torn: bool) {
        self.update(node, |losses| {
            set_flag(&mut losses.lost_promises, copy, true);
            set_flag(&mut losses.torn_promises, copy, is_torn);
        });
    }

    /// Records that a copy of the promise became durable.
    pub(crate) fn regain_promise(&mut self, node: NodeId, copy: usize) {
        if self.has_losses {
            self.update(node, |losses| {
                set_flag(&mut losses.lost_promises, copy, false);
                set_flag(&mut losses.torn_promises, copy, false);
            });
        }
    }

    /// Records damage to a snapshot, which covered all slots up to `applied`.
    pub(crate) fn lose_snapshot(&mut self, node: NodeId, snapshot_place: usize, applied: LogSlot) {
        self.update(node, |losses| {
            if let Some(lost_snapshot) = losses.lost_snapshots.get_mut(snapshot_place) {
                *lost_snapshot = (*lost_snapshot).max(Some(applied));
            }
        });
    }

    /// Records that the pointer of `node` names a damaged snapshot, which covered all slots up to `upto`.
    pub(crate) fn lose_pointed_snapshot(&mut self, node: NodeId, upto: LogSlot) {
        self.update(node, |losses| losses.lost_upto = losses.lost_upto.max(upto));
    }

    /// Records that a snapshot became durable at this place.
    pub(crate) fn regain_snapshot(&mut self, node: NodeId, snapshot_place: usize) {
        if self.has_losses {
            self.update(node, |losses| {
                if let Some(lost_snapshot) = losses.lost_snapshots.get_mut(snapshot_place) {
                    *lost_snapshot = None;
                }
            });
        }
    }

    /// Records that the pointer of `node` names an intact snapshot, which covers all slots up to `upto`.
    pub(crate) fn regain_pointed_snapshot(&mut self, node: NodeId, upto: LogSlot) {
        if self.has_losses {
            self.update(node, |losses| {
                if losses.lost_upto <= upto {
                    losses.lost_upto = LogSlot::ZERO;
                }
            });
        }
    }

    fn update(&mut self, node: NodeId, change: impl FnOnce(&mut NodeLosses)) {
        self.has_losses = true;
        if let Some(losses) = self.nodes.get_mut(node.index()) {
            change(losses);
        }
    }
}

fn set_flag(flags: &mut [bool; 2], copy: usize, value: bool) {
    if let Some(flag) = flags.get_mut(copy) {
        *flag = value;
    }
}
