//! Chooses the nodes of the next epoch. The choice is a pure function of the table, the available nodes and the objections.
//!
//! It takes the objections in their order, and heeds each one unless the job could then not go on. Of the sets of members that
//! remain, it takes one in which the most nodes work.

use crate::recovery::LossPolicy;
use crate::recovery::epochs::{Epochs, RequiredOverlap};
use crate::recovery::id::Rank;
use crate::{NodeId, NodeMap, NodeSet};
use alloc::vec::Vec;

/// Something that the next epoch should avoid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Objection {
    /// Both nodes are members. If they are the same, that node is a member.
    Together(NodeId, NodeId),
    /// This node has a rank. As a spare, it can still hand its checkpoints over.
    Rank(NodeId),
}

impl Objection {
    /// Adds the objections against a pair of nodes. A single node should at least have no rank.
    pub(super) fn add((one, other): (NodeId, NodeId), objections: &mut Vec<Self>) {
        objections.push(Self::Together(one, other));
        if one == other {
            objections.push(Self::Rank(one));
        }
    }
}

/// The order in which nodes are left out, and in which spares are passed over, if the objections leave a choice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Suspicion {
    pub(super) is_slow: bool,
    pub(super) conflict_count: u32,
    pub(super) is_spare: bool,
    pub(super) is_unmeasured: bool,
    pub(super) accusation_count: u32,
    pub(super) demotion_count: u32,
}

/// The facts on which a choice depends, besides the nodes and the objections.
pub(super) struct Selection<'a> {
    pub(super) table: &'a Epochs,
    pub(super) rank_count: usize,
    pub(super) loss_policy: LossPolicy,
    pub(super) overlap: RequiredOverlap,
    pub(super) suspicions: &'a NodeMap<Suspicion>,
    /// The sets of nodes that may fail together.
    pub(super) groups: &'a [NodeSet],
    /// Returns the load of a node with so many ranks.
    pub(super) load: &'a dyn Fn(usize) -> usize,
}

/// The members of an epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Assignment {
    pub(super) ranks: Vec<NodeId>,
    pub(super) spares: NodeSet,
}

/// The number of sets of members that one search may look at. Conflicts can form any graph, so an exact answer for many nodes
/// could take forever. Eight nodes never need so many.
const MAX_STEPS: u32 = 512;

/// The search for members that heed some objections.
struct Search<'s> {
    selection: &'s Selection<'s>,
    /// The job needs a member of each set: a holder of each checkpoint, and a node that may have the missing ones.
    needed: Vec<NodeSet>,
    opponents: NodeMap<NodeSet>,
    without_rank: NodeSet,
    steps_left: u32,
}

impl Selection<'_> {
    /// Returns `None` if the job must wait for nodes.
    pub(super) fn choose(
        &self,
        available: NodeSet,
        objections: &[Objection],
    ) -> Option<Assignment> {
        let stable = &self.table.stable;
        let mut needed =
            Vec::from_iter(Rank::all(stable.nodes.len()).map(|rank| stable.holders(rank)));
        needed.push(self.table.lacks);
        // If a checkpoint is out of reach, an epoch finds out whether it is lost.
        needed.retain(|nodes| !nodes.intersection(available).is_empty());
        let opponents =
            NodeMap::new(self.suspicions.iter().count().try_into().ok()?, |_| NodeSet::EMPTY);
        let mut search = Search {
            selection: self,
            needed,
            opponents,
            without_rank: NodeSet::EMPTY,
            steps_left: MAX_STEPS,
        };
        let mut members = search.find(available)?;
        for objection in objections {
            let before = (search.opponents.clone(), search.without_rank);
            let is_heeded = match *objection {
                Objection::Together(one, other) => {
                    search.opponents[one].insert(other);
                    search.opponents[other].insert(one);
                    !members.contains(one) || !members.contains(other)
                }
                Objection::Rank(node) => {
                    search.without_rank.insert(node);
                    !members.contains(node)
                }
            };
            if !is_heeded {
                // Usually one member can go. That is found at once, however many objections there are.
                match search.find(members).or_else(|| search.find(available)) {
                    Some(found) => members = found,
                    None => (search.opponents, search.without_rank) = before,
                }
            }
        }
        // With all objections known, it is clearer which side of a conflict is to blame.
        let count = search.working_count(members);
        let members = search
            .find(available)
            .filter(|it| search.working_count(*it) >= count)
            .unwrap_or(members);
        let ranks = self.assign_ranks(members.difference(search.without_rank))?;
        let spares = members.difference(ranks.iter().copied().collect());
        Some(Assignment { ranks, spares })
    }
}

impl Search<'_> {
    fn find(&mut self, nodes: NodeSet) -> Option<NodeSet> {
        self.steps_left = MAX_STEPS;
        self.best_members(nodes, 0)
    }

    /// Returns the subset without conflicts in which the most nodes work, if more than `least_count` do.
    ///
    /// Of the node with the most conflicts, either itself or all its opponents must go. So this tries both, in that order.
    fn best_members(&mut self, mut nodes: NodeSet, least_count: usize) -> Option<NodeSet> {
        self.steps_left = self.steps_left.checked_sub(1)?;
        for node in nodes.iter().filter(|node| self.opponents[*node].contains(*node)) {
            nodes.remove(node);
        }
        if self.working_count(nodes) <= least_count {
            return None;
        }
        let opponents_of = |node: NodeId| self.opponents[node].intersection(nodes);
        let in_conflict = nodes.iter().filter(|node| !opponents_of(*node).is_empty());
        let blame =
            |node: &NodeId| (opponents_of(*node).len(), self.selection.suspicions[*node], *node);
        let Some(worst) = in_conflict.max_by_key(blame) else { return Some(nodes) };
        let opponents = opponents_of(worst);
        let without_worst =
            self.best_members(nodes.difference([worst].into_iter().collect()), least_count);
        let least_count = without_worst.map_or(least_count, |found| self.working_count(found));
        self.best_members(nodes.difference(opponents), least_count).or(without_worst)
    }

    /// Returns the number of nodes that would have a rank with these members, or 0 if the job cannot go on with them.
    fn working_count(&self, members: NodeSet) -> usize {
        let Selection { table, rank_count, loss_policy, overlap, .. } = *self.selection;
        let candidates = members.difference(self.without_rank);
        let count = rank_count.min(candidates.len() as usize);
        let required = table.required_nodes(overlap);
        // A job that shrinks has no spares.
        let fewest =
            if candidates == members { loss_policy.fewest_nodes(rank_count) } else { rank_count };
        let can_go_on = count >= fewest
            && (required.is_empty() || !required.intersection(candidates).is_empty())
            && (loss_policy != LossPolicy::Wait
                || table.ran.iter().all(|node| candidates.contains(*node)))
            && self.needed.iter().all(|nodes| !nodes.intersection(members).is_empty());
        if can_go_on { count } else { 0 }
    }
}

#[cfg(test)]
mod tests;
