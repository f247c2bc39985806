//! Assigns the ranks of the next epoch to nodes.
//!
//! The second copy of a checkpoint is on the node of the next rank. So consecutive ranks get nodes of different groups, and
//! the loss of a group leaves a copy of each checkpoint. That is possible unless one group must have more than half of the
//! ranks.

use super::choice::Selection;
use crate::recovery::LossPolicy;
use crate::{NodeId, NodeSet};
use alloc::vec;
use alloc::vec::Vec;

impl Selection<'_> {
    /// Returns the node of each rank. There must be enough `available` nodes.
    ///
    /// Nodes keep their ranks, because their own checkpoints are of that rank. The other ranks go to the nodes with the
    /// lowest `load`, which follows from their number of ranks. Of these, nodes that had a rank in the last epoch that
    /// ran come first, because one of them must have a rank again. Then come the nodes outside the groups of the
    /// neighbouring ranks, the least suspected nodes, and those whose groups have the fewest ranks. Finally, nodes
    /// swap ranks if that separates two neighbours of one group. They then fetch the checkpoints of their new ranks. If that is
    /// not enough, spares take over ranks.
    pub(super) fn assign_ranks(&self, available: NodeSet) -> Option<Vec<NodeId>> {
        let Self { table, rank_count, overlap, suspicions, load, .. } = *self;
        let node_count = available.len() as usize;
        // If the ranks are spread as evenly as possible, each node gets `share` of them, and some get one more.
        let working_count = node_count.min(rank_count);
        let share = rank_count / working_count;
        let mut larger_count = rank_count % working_count;
        let mut nodes_by_rank = vec![None; rank_count];
        let count = |nodes: &[Option<NodeId>], node| {
            nodes.iter().filter(|other| **other == Some(node)).count()
        };
        for (index, member) in table.roster.ranks.iter().enumerate().take(rank_count) {
            let own_count = count(&nodes_by_rank, member.node);
            let is_larger = own_count == share && larger_count > 0;
            if available.contains(member.node) && (own_count < share || is_larger) {
                larger_count -= usize::from(is_larger);
                nodes_by_rank[index] = Some(member.node);
            }
        }
        let required = table.required_nodes(overlap);
        for index in 0..rank_count {
            if nodes_by_rank[index].is_none() {
                nodes_by_rank[index] = available.iter().min_by_key(|node| {
                    let own_count = count(&nodes_by_rank, *node);
                    let is_mate = |other: &&Option<NodeId>| {
                        other.is_some_and(|other| self.share_group(*node, other))
                    };
                    let neighbours = [index + 1, index + rank_count - 1];
                    let neighbours = neighbours.map(|index| nodes_by_rank[index % rank_count]);
                    let is_beside_mate = neighbours.iter().any(|other| is_mate(&other));
                    let mate_count = nodes_by_rank.iter().filter(is_mate).count();
                    let is_optional = !required.contains(*node);
                    (
                        load(own_count),
                        is_optional,
                        is_beside_mate,
                        suspicions[*node],
                        mate_count,
                        *node,
                    )
                });
            }
        }
        let mut nodes_by_rank: Vec<_> = nodes_by_rank.into_iter().collect::<Option<_>>()?;
        self.separate_groups(&mut nodes_by_rank);
        while let Some(better) = self.with_one_spare(&nodes_by_rank, available) {
            nodes_by_rank = better;
        }
        Some(nodes_by_rank)
    }

    /// Returns a ring in which a spare has replaced one node, if fewer neighbours then share a group.
    fn with_one_spare(&self, ring: &[NodeId], available: NodeSet) -> Option<Vec<NodeId>> {
        let count = shared_count(self.groups, ring);
        if count == 0 || self.loss_policy == LossPolicy::Wait {
            return None;
        }
        let working: NodeSet = ring.iter().copied().collect();
        let required = self.table.required_nodes(self.overlap);
        let mut spares: Vec<_> = available.difference(working).iter().collect();
        spares.sort_by_key(|node| self.suspicions[*node]);
        for spare in spares {
            for (index, node) in ring.iter().enumerate() {
                let has_mate = self.share_group(*node, ring[(index + 1) % ring.len()]);
                let is_last_required =
                    required.contains(*node) && required.intersection(working).len() == 1;
                if !has_mate || is_last_required || self.share_group(*node, spare) {
                    continue;
                }
                let mut changed = ring.to_vec();
                changed[index] = spare;
                self.separate_groups(&mut changed);
                if shared_count(self.groups, &changed) < count {
                    return Some(changed);
                }
            }
        }
        None
    }

    fn share_group(&self, one: NodeId, other: NodeId) -> bool {
        share_group(self.groups, one, other)
    }

    /// Reorders a ring of nodes until no neighbours share a group, as far as that is possible.
    ///
    /// A step reverses the ranks between two places of the ring, which changes only the pairs at these two places. For example,
    /// the groups `a a b c b` become `a b a c b`. Each step removes a pair of one group, so there are fewer steps than ranks.
    fn separate_groups(&self, ring: &mut [NodeId]) {
        let count = ring.len();
        let find_step = |ring: &[NodeId]| {
            let next = |index: usize| ring[(index + 1) % count];
            let mut bad_places =
                (0..count).filter(|index| self.share_group(ring[*index], next(*index)));
            bad_places.find_map(|bad| {
                let fits = |other: &usize| {
                    *other != bad
                        && !self.share_group(ring[bad], ring[*other])
                        && !self.share_group(next(bad), next(*other))
                };
                let other = (0..count).filter(fits).min_by_key(|other| other.abs_diff(bad))?;
                Some(bad.min(other) + 1..=bad.max(other))
            })
        };
        while let Some(ranks) = find_step(ring) {
            ring[ranks].reverse();
        }
    }
}

/// Returns the number of neighbours in a ring of nodes that share a group.
pub(super) fn shared_count(groups: &[NodeSet], ring: &[NodeId]) -> usize {
    let pairs = ring.iter().zip(ring.iter().cycle().skip(1));
    pairs.filter(|(one, next)| share_group(groups, **one, **next)).count()
}

fn share_group(groups: &[NodeSet], one: NodeId, other: NodeId) -> bool {
    groups.iter().any(|group| group.contains(one) && group.contains(other))
}
