//! Chooses the nodes to leave out of the next epoch because they cannot work together with others.

use crate::recovery::LossPolicy;
use crate::recovery::epochs::{Epochs, RequiredOverlap};
use crate::recovery::id::Rank;
use crate::{NodeId, NodeMap, NodeSet};
use alloc::vec::Vec;

/// The evidence against a node, in points. The points are halved with each epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Suspicion {
    /// Points for conflicts of any kind.
    pub(super) conflict_points: u32,
    /// Points for failures of the node's own processes.
    pub(super) failure_points: u32,
}

/// The points for one conflict. This is a power of two, so that halving stays exact for ten epochs.
pub(super) const POINTS_PER_CONFLICT: u32 = 1 << 10;

impl Suspicion {
    pub(super) fn halve(&mut self) {
        self.conflict_points /= 2;
        self.failure_points /= 2;
    }

    /// Returns true if the node's own processes failed repeatedly. After one failure, a restart may be enough.
    const fn fails_repeatedly(self) -> bool {
        self.failure_points > POINTS_PER_CONFLICT
    }
}

/// Adds points to both nodes of each conflict. A node in conflict with itself had a failure of its own processes.
pub(super) fn add_points(suspicions: &mut NodeMap<Suspicion>, conflicts: &[(NodeId, NodeId)]) {
    for (one, other) in conflicts {
        suspicions[*one].conflict_points += POINTS_PER_CONFLICT;
        suspicions[*other].conflict_points += POINTS_PER_CONFLICT;
        if one == other {
            suspicions[*one].failure_points += POINTS_PER_CONFLICT;
        }
    }
}

/// The facts on which a choice of nodes depends.
pub(super) struct Selection<'a> {
    pub(super) table: &'a Epochs,
    pub(super) rank_count: usize,
    pub(super) loss_policy: LossPolicy,
    pub(super) overlap: RequiredOverlap,
    /// The pairs of nodes that cannot work together.
    pub(super) conflicts: &'a [(NodeId, NodeId)],
    pub(super) suspicions: &'a NodeMap<Suspicion>,
    /// The sets of nodes that may fail together.
    pub(super) groups: &'a [NodeSet],
}

/// The number of choices after which the search for nodes without any conflict is given up.
const MAX_CHOICES: u32 = 200;

impl Selection<'_> {
    /// Returns the available nodes without one node of each conflict, as long as enough nodes remain.
    ///
    /// Of two nodes in conflict, the one with more conflicts is left out, or else the more suspected one. But this may
    /// leave nodes that cannot do without each other. Example: node 0 is healthy, and has conflicts with nodes 1, 4 and
    /// 6. Without node 0, node 1 has the only copy of a checkpoint. So the search then goes back, and leaves out nodes
    /// 1, 4 and 6 instead.
    pub(super) fn without_conflicts(&self, available: NodeSet) -> NodeSet {
        let mut choices = MAX_CHOICES;
        self.find_without_conflicts(available, &mut choices).unwrap_or_else(|| {
            let mut remaining = available;
            loop {
                let mut removable = self.nodes_in_conflict(remaining).into_iter();
                let Some(removed) = removable.find(|node| self.is_dispensable(*node, remaining))
                else {
                    return remaining;
                };
                remaining.remove(removed);
            }
        })
    }

    /// Returns some of these nodes that have no conflict, if enough remain. Returns `None` if it finds none within the
    /// given number of choices.
    fn find_without_conflicts(&self, nodes: NodeSet, choices: &mut u32) -> Option<NodeSet> {
        let Some(worst) = self.nodes_in_conflict(nodes).first().copied() else {
            return Some(nodes);
        };
        *choices = choices.checked_sub(1)?;
        if self.is_dispensable(worst, nodes) {
            let mut others = nodes;
            others.remove(worst);
            if let Some(found) = self.find_without_conflicts(others, choices) {
                return Some(found);
            }
        }
        let mut remaining = nodes;
        for (one, other) in self.unresolved(nodes) {
            let opponent = if one == worst { other } else { one };
            if (one == worst || other == worst) && remaining.contains(opponent) {
                if opponent == worst || !self.is_dispensable(opponent, remaining) {
                    return None;
                }
                remaining.remove(opponent);
            }
        }
        self.find_without_conflicts(remaining, choices)
    }

    /// Returns the conflicts between these nodes. After a single failure of its own processes, a node stays.
    ///
    /// But a node that is already left out does not return while its conflict is remembered. Its points halve with each epoch, so
    /// two broken nodes would otherwise take turns, and let each epoch fail.
    fn unresolved(&self, nodes: NodeSet) -> impl Iterator<Item = (NodeId, NodeId)> {
        let members = self.table.roster.nodes();
        let conflicts = self.conflicts.iter().copied();
        conflicts.filter(move |(one, other)| {
            nodes.contains(*one)
                && nodes.contains(*other)
                && (one != other
                    || self.suspicions[*one].fails_repeatedly()
                    || !members.contains(*one))
        })
    }

    /// Returns the nodes that are in conflict with others. The first is the one to leave out first.
    fn nodes_in_conflict(&self, nodes: NodeSet) -> Vec<NodeId> {
        let ends: Vec<_> = self.unresolved(nodes).flat_map(|(one, other)| [one, other]).collect();
        let conflict_count = |node| ends.iter().filter(|other| **other == node).count();
        let in_conflict: NodeSet = ends.iter().copied().collect();
        let mut in_conflict: Vec<_> = in_conflict.iter().collect();
        in_conflict.sort_by_cached_key(|node| {
            core::cmp::Reverse((conflict_count(*node), self.suspicions[*node], *node))
        });
        in_conflict
    }

    /// Returns true if the others can go on without this node. They cannot if none of them may have a missing
    /// checkpoint, has saved the same checkpoint of the newest stable state, or had a rank in the last epoch that ran.
    /// They also cannot if the job waits for each node with a rank.
    fn is_dispensable(&self, node: NodeId, nodes: NodeSet) -> bool {
        let others = nodes.difference([node].into_iter().collect());
        let is_last_of =
            |group: NodeSet| group.contains(node) && others.intersection(group).is_empty();
        let stable = &self.table.stable;
        let mut holders = Rank::all(stable.nodes.len()).map(|rank| stable.holders(rank));
        let must_wait = self.loss_policy == LossPolicy::Wait && self.table.ran.contains(&node);
        others.len() as usize >= self.fewest_nodes()
            && !must_wait
            && !is_last_of(self.table.required_nodes(self.overlap))
            && !is_last_of(self.table.lacks)
            && !holders.any(is_last_of)
    }
}
