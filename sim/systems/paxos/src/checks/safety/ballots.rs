//! A4: each ballot has one owner, is used in one of the owner's lives only, and proposes one entry per slot.
//!
//! A life is one execution of a node's process. A node *uses* a ballot by sending a prepare, an accept or a heartbeat
//! in it. The last ballots of each node are kept, with the life in which the node used them. The ballots of a correct
//! node only grow, so it never returns to an older one either.

use crate::checks::history::slot_evidence::{Comparison, Proposal};
use crate::properties::A4;
use interregnum_core::consensus::{App, LogSlot};
use interregnum_core::paxos::Ballot;
use interregnum_sim::prelude::*;
use std::collections::VecDeque;

/// The number of ballots kept for each node.
const MAX_BALLOTS_PER_NODE: usize = 16;

/// A ballot, and the life of its owner in which it was used.
#[derive(Clone, Copy, Debug, StableHash)]
struct BallotUse {
    ballot: Ballot,
    life: u32,
    first_used_at: TrueTime,
}

#[derive(Clone, Debug, Default, StableHash)]
struct BallotOwner {
    /// The number of the node's current life.
    life: u32,
    /// The ballots used, newest last.
    used_ballots: VecDeque<BallotUse>,
}

/// Judges ballots.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct BallotJudge {
    pub(crate) counts: PropertyCounts,
    owners: Vec<BallotOwner>,
}

impl BallotJudge {
    pub(crate) fn new(members: u8) -> Self {
        Self {
            counts: PropertyCounts::new(&A4),
            owners: vec![BallotOwner::default(); usize::from(members)],
        }
    }

    pub(crate) fn on_booted(&mut self, node: NodeId, life: u32) {
        if let Some(owner) = self.owners.get_mut(node.index()) {
            owner.life = life;
        }
    }

    /// Judges a request that `node` sent in `ballot`.
    #[inline]
    pub(crate) fn on_used(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
    ) -> Option<Failure> {
        let owner = self.owners.get_mut(node.index())?;
        let life = owner.life;
        let is_current = |used: &BallotUse| used.ballot == ballot && used.life == life;
        if owner.used_ballots.back().is_some_and(is_current) && ballot.node == node {
            self.counts.checked();
            return None;
        }
        self.on_first_use(now, node, ballot)
    }

    /// Judges the first request that a node sends in a ballot, or its first one after a restart.
    #[cold]
    fn on_first_use(&mut self, now: TrueTime, node: NodeId, ballot: Ballot) -> Option<Failure> {
        self.counts.exercised(now);
        let owner = self.owners.get_mut(node.index())?;
        let life = owner.life;
        if ballot.node != node {
            let summary = format!("{node} uses {ballot}, which belongs to {}", ballot.node);
            let failure = self.counts.violation(summary);
            return Some(failure.because(now, node, format!("uses {ballot}")));
        }
        let earlier_use = owner.used_ballots.iter().find(|used| used.ballot == ballot).copied();
        match earlier_use {
            None => {
                if owner.used_ballots.len() >= MAX_BALLOTS_PER_NODE {
                    owner.used_ballots.pop_front();
                }
                owner.used_ballots.push_back(BallotUse { ballot, life, first_used_at: now });
                None
            }
            Some(used) if used.life == life => None,
            Some(used) => {
                let summary = format!("{node} uses {ballot} in two of its lives");
                let fact = |life: u32| format!("uses {ballot} in life {life}");
                let failure = self.counts.violation(summary);
                let failure = failure.because(used.first_used_at, node, fact(used.life));
                Some(failure.because(now, node, fact(life)))
            }
        }
    }

    /// Judges how an accept compares with the ledger: a ballot must propose one entry per slot. This counts as
    /// exercised only if the ballot had already proposed something for the slot.
    #[inline]
    pub(crate) fn on_proposed<A: App>(
        &mut self,
        now: TrueTime,
        slot: LogSlot,
        comparison: &Comparison<A>,
        is_repeated: bool,
    ) -> Option<Failure> {
        if let Comparison::TwoInOneBallot(proposals) = comparison {
            self.counts.exercised(now);
            self.counts.violated += 1;
            return Some(two_entries_failure(slot, proposals));
        }
        self.counts.exercised_if(is_repeated, now);
        None
    }
}

#[cold]
fn two_entries_failure<A: App>(slot: LogSlot, [first, second]: &[Proposal<A>; 2]) -> Failure {
    let summary = format!("two entries for {slot} in {}", first.ballot);
    [first, second].into_iter().fold(Failure::new(&A4, summary), |failure, proposal| {
        let fact = format!("{slot} {:?} in {}", proposal.entry, proposal.ballot);
        failure.because(proposal.first_seen_at, proposal.first_node, fact)
    })
}
