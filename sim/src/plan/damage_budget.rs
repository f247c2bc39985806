//! Limits the records that random faults may damage to what the system claims to survive.
//!
//! Damage lasts, so it is not enough to limit the number of faults at the same time. This budget applies to the whole
//! run. A *chunk* is a group of records that are lost together, and several nodes may keep a copy of it. The budget
//! limits the damaged copies of each chunk, and the number of nodes that may lose the records that make them voters.
//!
//! For example, a system of five nodes may lose two copies of each chunk. One seed makes node 3 expendable: it may lose
//! its whole disk. Then one more node may lose its copy of chunk 1, and perhaps another one its copy of chunk 2.
//!
//! The choice depends only on the seed, not on whether a spare has replaced a lost node. So removing one fault does not
//! change the records that the others may damage. `System::chunk` says which records are copies of each other.

use super::{random_nodes, to_u32};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::{Members, Ratio, Scenario, Target};
use crate::system::Chunk;
use interregnum_core::{NodeId, NodeSet};
use std::num::NonZeroU64;

/// The nodes and copies that random faults may damage.
#[derive(Clone, Debug)]
pub(crate) struct DamageBudget {
    seed: u64,
    all_nodes: NodeSet,
    /// The nodes that may lose all data.
    pub(super) expendable_nodes: NodeSet,
    /// The number of other nodes that may lose their copy of a chunk. Each chunk has its own choice of nodes.
    other_damaged_copies: u32,
}

impl DamageBudget {
    /// Chooses a budget with at most this number of damaged copies of each chunk.
    pub(super) fn random(node_count: u8, max_damaged_copies: u32, seed: u64) -> Self {
        let all_nodes = NodeSet::first(node_count);
        let mut rng = SeededRng::new(seed, RandomSource::Atlas);
        let expendable_count = rng.index(max_damaged_copies as usize + 1).unwrap_or(0);
        let expendable_nodes = random_nodes(all_nodes, to_u32(expendable_count), &mut rng);
        let other_damaged_copies = max_damaged_copies.saturating_sub(expendable_nodes.len());
        Self { seed, all_nodes, expendable_nodes, other_damaged_copies }
    }

    /// Returns true if a record of this chunk may be damaged at `node`. `is_torn` is true if a power failure damages it
    /// during a write.
    pub(crate) fn allows(&self, node: NodeId, chunk: Chunk, is_torn: bool) -> bool {
        if self.expendable_nodes.contains(node) {
            return true;
        }
        match chunk {
            Chunk::Identity => false,
            Chunk::Spare { number, of: copy_count } => {
                let mut rng = SeededRng::new(self.seed, RandomSource::Spare(node));
                let fixed_copy =
                    NonZeroU64::new(u64::from(copy_count)).map(|copy_count| rng.below(copy_count));
                // Half of the nodes may lose one fixed copy, by any kind of damage. On the others, power failures may
                // tear any copy, even repeatedly. This is safe if a system writes its copies one after the other.
                let may_tear_any = rng.chance(Ratio::ppm(500_000));
                let is_allowed =
                    if may_tear_any { is_torn } else { fixed_copy == Some(u64::from(number)) };
                copy_count > 1 && is_allowed
            }
            Chunk::Replicated(chunk_number) => {
                let mut rng = SeededRng::new(self.seed, RandomSource::Chunk(chunk_number));
                let others = self.all_nodes.difference(self.expendable_nodes);
                random_nodes(others, self.other_damaged_copies, &mut rng).contains(node)
            }
        }
    }
}

/// Returns the lowest number of members that the listed changes leave. Optional changes keep enough members by themselves.
pub(super) fn fewest_members(scenario: &Scenario, members: &Members) -> u32 {
    let mut changes = Vec::from_iter(members.changes.iter().filter(|change| !change.optional));
    changes.sort_by_key(|change| change.at);
    let mut count = scenario.founders().len();
    changes.into_iter().fold(count, |fewest, change| {
        let removed = change.remove.as_ref().map_or(0, |it| count_nodes(it, count, scenario));
        count = count.saturating_sub(removed) + u32::from(change.add);
        fewest.min(count)
    })
}

/// Returns the number of nodes that a target names among so many members. A role or a fault counts as one node.
fn count_nodes(target: &Target, members: u32, scenario: &Scenario) -> u32 {
    use Target::*;
    match target {
        All => members,
        Majority => members / 2 + 1,
        Minority => members.saturating_sub(1) / 2,
        Random(count) | OtherThan { random: Some(count), .. } => (*count).into(),
        Nodes(nodes) => to_u32(nodes.len()),
        Group(name) => to_u32(scenario.cluster.groups.get(name).map_or(0, Vec::len)),
        Together(targets) => targets.iter().map(|it| count_nodes(it, members, scenario)).sum(),
        Node { .. } | OtherThan { .. } | Any { .. } | Named(_) | Asked(..) | Fault(_) => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_keeps_its_copy_of_every_chunk_and_one_copy_of_its_own() {
        let mut expendable = NodeSet::EMPTY;
        let mut damaged = NodeSet::EMPTY;
        let mut torn = NodeSet::EMPTY;
        for seed in 0..50 {
            let damage_budget = DamageBudget::random(5, 2, seed);
            expendable = expendable.union(damage_budget.expendable_nodes);
            assert!(damage_budget.expendable_nodes.len() <= 2);
            for number in 0..20 {
                let affected =
                    |node: &NodeId| damage_budget.allows(*node, Chunk::Replicated(number), false);
                let affected: NodeSet = NodeId::first(5).filter(affected).collect();
                assert!(affected.len() == 2 && damage_budget.expendable_nodes.is_subset(affected));
                damaged = damaged.union(affected);
            }
            for node in NodeSet::first(5).difference(damage_budget.expendable_nodes).iter() {
                let allows = |tears| {
                    [0, 1].map(|number| {
                        damage_budget.allows(node, Chunk::Spare { number, of: 2 }, tears)
                    })
                };
                if allows(true) == [true, true] {
                    assert_eq!(allows(false), [false, false]);
                    torn.insert(node);
                } else {
                    assert!(allows(true)[0] != allows(true)[1] && allows(true) == allows(false));
                }
                assert!(!damage_budget.allows(node, Chunk::Identity, true));
                assert!(!damage_budget.allows(node, Chunk::Spare { number: 0, of: 1 }, true));
            }
        }
        assert_eq!(
            (expendable.len(), damaged.len(), torn.len()),
            (5, 5, 5),
            "every node is chosen by some seed"
        );
    }
}
