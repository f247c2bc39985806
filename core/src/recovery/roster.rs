//! The members of an epoch, and the stable states to which it may return.

use super::id::{Epoch, NodeLife, Rank};
use super::job::JobState;
use crate::{NodeId, NodeSet, StableHash};
use alloc::vec::Vec;

/// The last two stable states. A state is stable if the checkpoint of each rank is durable on two nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct StableStates {
    /// The newest stable state.
    pub state: JobState,
    /// The node of each rank when the state was saved. A rank's checkpoint is on two of them ([`holders`]).
    pub nodes: Vec<NodeId>,
    /// The previous stable state. It is kept in case the newest one is damaged before there is another.
    pub before: JobState,
    /// The node of each rank when the previous state was saved.
    pub nodes_before: Vec<NodeId>,
    /// The number of the last epoch that ran. [`Epochs::ran`](super::Epochs::ran) has its nodes.
    pub ran: Epoch,
}

impl StableStates {
    /// Returns true if the job is known to have passed through this state.
    ///
    /// Other saved states may belong to an abandoned computation. Example: epoch 1 saves state 30 on some nodes and
    /// then fails. Epoch 2 does not include these nodes, continues from state 20, and reports results. If the nodes
    /// return in epoch 3, the job must not continue from their state 30.
    #[must_use]
    pub fn is_passed(&self, state: JobState) -> bool {
        state.epoch == self.ran || state == self.state || state == self.before
    }

    /// Returns the nodes that saved this rank's checkpoint of the newest stable state.
    #[must_use]
    pub(crate) fn holders(&self, rank: Rank) -> NodeSet {
        holders(&self.nodes, rank)
    }

    /// Returns the stable states, newest first. For each, a function returns the nodes that saved a rank's checkpoint.
    pub fn saved_states(&self) -> impl Iterator<Item = (JobState, impl Fn(Rank) -> NodeSet + '_)> {
        let states = [(self.state, &self.nodes), (self.before, &self.nodes_before)];
        states.into_iter().map(|(state, nodes)| (state, move |rank| holders(nodes, rank)))
    }
}

/// Returns the two nodes that save the checkpoints of a rank, given the node of each rank: its own node, and that of
/// the next rank on another node.
#[must_use]
pub fn holders(nodes: &[NodeId], rank: Rank) -> NodeSet {
    let Some(own_node) = nodes.get(rank.index()) else { return NodeSet::EMPTY };
    let next_nodes = nodes.iter().cycle().skip(rank.index() + 1).take(nodes.len());
    let second = next_nodes.copied().find(|node| node != own_node);
    [*own_node].into_iter().chain(second).collect()
}

/// The members of an epoch. The service writes the roster to disk before it launches the proxy, which reads it
/// there.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Roster {
    /// The epoch.
    pub epoch: Epoch,
    /// The working nodes, by rank.
    pub ranks: Vec<NodeLife>,
    /// The members without a rank, which only report their checkpoints.
    pub spares: Vec<NodeLife>,
    /// The stable states at the time when the epoch was formed.
    pub stable: StableStates,
    /// The number of epochs that failed because of unreadable disks since an epoch last ran.
    pub misread: u32,
}

impl Roster {
    /// Returns all members.
    pub fn members(&self) -> impl Iterator<Item = NodeLife> + '_ {
        self.ranks.iter().chain(&self.spares).copied()
    }

    /// Returns the nodes of all members.
    #[must_use]
    pub fn nodes(&self) -> NodeSet {
        self.members().map(|member| member.node).collect()
    }

    /// Returns the ranks of a node. It has several if the job goes on with fewer nodes.
    pub fn ranks_of(&self, node: NodeId) -> impl Iterator<Item = Rank> + '_ {
        Rank::all(self.ranks.len()).filter(move |rank| self.ranks[rank.index()].node == node)
    }

    /// Returns the first rank of a node, if it has one.
    #[must_use]
    pub fn rank_of(&self, node: NodeId) -> Option<Rank> {
        self.ranks_of(node).next()
    }

    /// Returns the nodes with a rank.
    #[must_use]
    pub fn working_nodes(&self) -> NodeSet {
        self.ranks.iter().map(|member| member.node).collect()
    }

    /// Returns the node that keeps the second copy of a rank's checkpoints.
    #[must_use]
    pub fn second_holder(&self, rank: Rank) -> Option<NodeId> {
        let own_node = self.node_of(rank)?;
        let (before, after) = self.ranks.split_at(rank.index());
        after.iter().chain(before).map(|member| member.node).find(|node| *node != own_node)
    }

    /// Returns the node of a rank.
    #[must_use]
    pub fn node_of(&self, rank: Rank) -> Option<NodeId> {
        Some(self.ranks.get(rank.index())?.node)
    }
}
