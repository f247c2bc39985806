//! Compares the choice with a search through all assignments of up to eight nodes.

use super::*;
use crate::Fingerprint;
use crate::recovery::id::NodeLife;
use crate::starts::StartNumber;

const CASE_COUNT: u64 = 3_000;

struct Dice(Fingerprint);

impl Dice {
    fn below(&mut self, limit: u8) -> u8 {
        self.0 = Fingerprint::of(&self.0);
        u8::try_from((self.0.0 >> 64) % u128::from(limit)).unwrap()
    }
}

struct Case {
    table: Epochs,
    rank_count: usize,
    loss_policy: LossPolicy,
    available: NodeSet,
    groups: Vec<NodeSet>,
    objections: Vec<Objection>,
}

fn draw(seed: u64) -> Case {
    let mut dice = Dice(Fingerprint::of(&seed));
    let node_count = 3 + dice.below(6);
    let rank_count = usize::from(2 + dice.below(node_count - 1));
    let mut nodes = Vec::from_iter(NodeId::first(node_count));
    nodes.sort_by_cached_key(|_| dice.below(100));
    nodes.truncate(rank_count);
    let mut table = Epochs::default();
    table.roster.ranks =
        nodes.iter().map(|node| NodeLife { node: *node, start: StartNumber(1) }).collect();
    table.ran.clone_from(&nodes);
    table.stable.nodes = nodes;
    table.lacks = NodeId::first(node_count).filter(|_| dice.below(12) == 0).collect();
    let mut groups = alloc::vec![NodeSet::EMPTY; dice.below(4).into()];
    for node in NodeId::first(node_count) {
        if let Some(group) = groups.get_mut(usize::from(dice.below(3))) {
            group.insert(node);
        }
    }
    let mut objections = Vec::new();
    for _ in 0..dice.below(3 * node_count) / (1 + dice.below(4)) {
        let [one, other] = [(); 2].map(|()| NodeId(dice.below(node_count)));
        objections.push(Objection::Together(one, other));
        if one == other {
            objections.push(Objection::Rank(one));
        }
    }
    let loss_policy =
        [LossPolicy::Spares, LossPolicy::Shrink, LossPolicy::Wait][usize::from(dice.below(5) / 2)];
    let available = NodeId::first(node_count).filter(|_| dice.below(8) > 0).collect();
    Case { table, rank_count, loss_policy, available, groups, objections }
}

fn subsets(nodes: NodeSet) -> Vec<NodeSet> {
    let mut subsets = alloc::vec![NodeSet::EMPTY];
    for node in nodes.iter() {
        for mut subset in subsets.clone() {
            subset.insert(node);
            subsets.push(subset);
        }
    }
    subsets
}

impl Case {
    /// Returns `None` if the job cannot go on like this. Otherwise returns which objections are heeded, and how many nodes work.
    fn score(&self, working: NodeSet, members: NodeSet) -> Option<(Vec<bool>, u32)> {
        let ran = NodeSet::from_iter(self.table.ran.iter().copied());
        let count = working.len() as usize;
        let follows_policy = match self.loss_policy {
            LossPolicy::Spares => count == self.rank_count,
            LossPolicy::Shrink => {
                count == self.rank_count
                    || (2..self.rank_count).contains(&count) && working == members
            }
            LossPolicy::Wait => working == ran,
        };
        let holders = Rank::all(self.rank_count).map(|rank| self.table.stable.holders(rank));
        let has_checkpoints = holders.chain([self.table.lacks]).all(|nodes| {
            nodes.intersection(self.available).is_empty() || !nodes.intersection(members).is_empty()
        });
        if !follows_policy || !has_checkpoints || ran.intersection(working).is_empty() {
            return None;
        }
        let heeded = self.objections.iter().map(|objection| match *objection {
            Objection::Together(one, other) => !members.contains(one) || !members.contains(other),
            Objection::Rank(node) => !working.contains(node),
        });
        Some((heeded.collect(), working.len()))
    }

    /// Returns the fewest neighbours of one group that a ring of these nodes can have.
    fn fewest_shared(&self, working: NodeSet) -> usize {
        let largest = self.groups.iter().map(|group| group.intersection(working).len()).max();
        (2 * largest.unwrap_or(0)).saturating_sub(working.len()) as usize
    }
}

#[test]
fn no_assignment_is_better_than_the_chosen_one() {
    let suspicions = NodeMap::new(8, |_| Suspicion::default());
    let mut separated_count = 0;
    let mut unheeded_count = 0;
    for seed in 0..CASE_COUNT {
        let case = draw(seed);
        let selection = Selection {
            table: &case.table,
            rank_count: case.rank_count,
            loss_policy: case.loss_policy,
            overlap: RequiredOverlap::LastThatRan,
            suspicions: &suspicions,
            groups: &case.groups,
            load: &|rank_count| rank_count,
        };
        let mut scores = Vec::new();
        for members in subsets(case.available) {
            for working in subsets(members) {
                scores.extend(case.score(working, members).map(|score| (score, working)));
            }
        }
        let best = scores.iter().map(|(score, _)| score).max();
        let Some(Assignment { ranks, spares }) = selection.choose(case.available, &case.objections)
        else {
            assert_eq!(best, None, "seed {seed}");
            continue;
        };
        let working = NodeSet::from_iter(ranks.iter().copied());
        assert!(working.union(spares).is_subset(case.available), "seed {seed}");
        assert_eq!(case.score(working, working.union(spares)).as_ref(), best, "seed {seed}");
        unheeded_count += u32::from(best.is_some_and(|(heeded, _)| heeded.contains(&false)));
        // The groups do not decide which side of a conflict stays.
        if working.len() as usize == case.rank_count {
            scores.retain(|(score, other)| {
                *score >= case.score(working, working.union(spares)).unwrap()
                    && other.is_subset(working.union(spares))
            });
            let fewest = scores.iter().map(|(_, other)| case.fewest_shared(*other)).min();
            assert_eq!(
                Some(super::super::assignment::shared_count(&case.groups, &ranks)),
                fewest,
                "seed {seed}"
            );
            separated_count += u32::from(!case.groups.is_empty());
        }
        if case.groups.is_empty() && working.len() as usize == case.rank_count {
            for (former, now) in case.table.ran.iter().zip(&ranks) {
                assert!(former == now || !working.contains(*former), "seed {seed}");
            }
        }
    }
    assert!(separated_count > 300 && unheeded_count > 300, "{separated_count} {unheeded_count}");
}
