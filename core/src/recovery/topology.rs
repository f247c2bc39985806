//! Says which nodes talk to each other. Each node has a bounded number of partners, so the traffic grows linearly with the job.
//!
//! Heartbeats go around a **ring** of all nodes, and to the keepers of the log. The work of an epoch goes through a **tree** of its
//! members. Safety depends on neither: a wrong ring accuses healthy nodes, and a wrong tree completes no step.

use super::config::Settings;
use super::roster::Roster;
use crate::{NodeId, NodeSet, StableHash};
use alloc::vec::Vec;

impl Settings {
    /// Returns the nodes that get the heartbeats of a node: its successors in the ring, and the keepers.
    #[must_use]
    pub fn watchers_of(&self, node: NodeId) -> NodeSet {
        let successors = (1..=self.watchers).map(|distance| self.in_ring(node, distance.into()));
        let mut nodes = NodeSet::first(self.keepers).union(successors.collect());
        nodes.remove(node);
        nodes
    }

    /// Returns the nodes whose heartbeats a node gets.
    #[must_use]
    pub fn watched_by(&self, node: NodeId) -> NodeSet {
        let mut nodes = NodeSet::first(self.nodes);
        if node.0 >= self.keepers {
            let distances = 1..=i16::from(self.watchers);
            nodes = distances.map(|distance| self.in_ring(node, -distance)).collect();
        }
        nodes.remove(node);
        nodes
    }

    fn in_ring(&self, node: NodeId, distance: i16) -> NodeId {
        let number = (i16::from(node.0) + distance).rem_euclid(self.nodes.into());
        NodeId(number.try_into().unwrap_or(0))
    }
}

/// The neighbours of a member in the tree of its epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, StableHash)]
pub struct TreePlace {
    /// `None` at the root, which is the node of the first rank.
    pub parent: Option<NodeId>,
    /// The nodes whose parent it is.
    pub children: NodeSet,
}

impl Roster {
    /// Returns the place of a member in a tree with at most `fanout` children for each node.
    ///
    /// The working nodes come first, level by level, and then the spares. So the working nodes form a tree of their own.
    #[must_use]
    pub fn place_of(&self, node: NodeId, fanout: u8) -> TreePlace {
        let mut seen = NodeSet::EMPTY;
        let order = Vec::from_iter(self.members().map(|it| it.node).filter(|it| seen.insert(*it)));
        let Some(index) = order.iter().position(|other| *other == node) else {
            return TreePlace::default();
        };
        let fanout = usize::from(fanout);
        TreePlace {
            parent: index.checked_sub(1).map(|index| order[index / fanout]),
            children: order.iter().skip(index * fanout + 1).take(fanout).copied().collect(),
        }
    }

    /// Returns the nodes for which a member waits directly: its neighbours in the tree, and the holders of its second copies.
    pub(super) fn partners_of(&self, node: NodeId, fanout: u8) -> NodeSet {
        let TreePlace { parent, children } = self.place_of(node, fanout);
        let holders = self.ranks_of(node).filter_map(|rank| self.second_holder(rank));
        children.union(holders.chain(parent).collect())
    }
}
