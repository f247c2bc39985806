//! The evidence on one slot: its proposals, the nodes that accepted each one or still hold it, and the chosen entry.

use interregnum_core::consensus::{App, Applied, LogEntry};
use interregnum_core::paxos::Ballot;
use interregnum_core::{NodeId, NodeSet, StableHash};
use interregnum_sim::cluster::clock::TrueTime;

/// An entry proposed in one ballot for one slot.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct Proposal<A: App> {
    pub(crate) ballot: Ballot,
    pub(crate) entry: LogEntry<A>,
    /// The nodes that made their acceptance durable at some time.
    pub(crate) accepted_by: NodeSet,
    /// The nodes on whose disks the acceptance still is, for each of the two areas of the slot.
    pub(crate) holders: [NodeSet; 2],
    /// The node that first sent or accepted the proposal, and the time.
    #[stable_hash(skip)]
    pub(crate) first_node: NodeId,
    #[stable_hash(skip)]
    pub(crate) first_seen_at: TrueTime,
    /// The time at which a majority had accepted the proposal, and the node that completed the majority.
    #[stable_hash(skip)]
    pub(crate) chosen_at: Option<(TrueTime, NodeId)>,
}

impl<A: App> Proposal<A> {
    #[inline]
    pub(crate) fn is_of(&self, ballot: Ballot, entry: &LogEntry<A>) -> bool {
        self.ballot == ballot && self.entry == *entry
    }
}

/// The evidence on one slot.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct SlotEvidence<A: App> {
    /// The first proposal. It is stored in place, because most slots have no other.
    pub(crate) first_proposal: Option<Proposal<A>>,
    pub(crate) other_proposals: Vec<Proposal<A>>,
    /// The index of the chosen proposal with the lowest ballot.
    pub(crate) chosen_index: Option<usize>,
    /// The nodes on whose disks an entry is recorded as chosen, for each of the two areas of the slot.
    pub(crate) recorded_as_chosen: [NodeSet; 2],
    /// The nodes that lost their record of this slot to damage, until they make an acceptance durable.
    pub(crate) damaged: NodeSet,
    /// The outcome of the chosen entry, once the reference replay has applied it.
    pub(crate) outcome: Option<Applied<A::Output>>,
}

/// The result of comparing an accept or an acceptance with the other proposals for its slot.
#[derive(Debug)]
pub(crate) enum Comparison<A: App> {
    /// There was nothing to compare with.
    NothingToCompare,
    /// The proposal agrees with the chosen entry, in this many comparisons across ballots. The number is as wide as the
    /// boxes below, so that a comparison is returned in two registers.
    Agrees(usize),
    /// A later ballot proposes another entry than the chosen one, which comes first.
    Contradicts(Box<[Proposal<A>; 2]>),
    /// One ballot proposes two entries.
    TwoInOneBallot(Box<[Proposal<A>; 2]>),
    /// The slot is no longer kept, or is too far ahead.
    SlotNotKept,
}

impl<A: App> Default for SlotEvidence<A> {
    fn default() -> Self {
        Self {
            first_proposal: None,
            other_proposals: Vec::new(),
            chosen_index: None,
            recorded_as_chosen: [NodeSet::EMPTY; 2],
            damaged: NodeSet::EMPTY,
            outcome: None,
        }
    }
}

impl<A: App> SlotEvidence<A> {
    /// Returns the chosen proposal with the lowest ballot.
    pub(crate) fn chosen(&self) -> Option<&Proposal<A>> {
        self.proposal(self.chosen_index?)
    }

    pub(crate) fn proposal(&self, index: usize) -> Option<&Proposal<A>> {
        if index == 0 { self.first_proposal.as_ref() } else { self.other_proposals.get(index - 1) }
    }

    pub(crate) fn proposal_mut(&mut self, index: usize) -> Option<&mut Proposal<A>> {
        if index == 0 {
            self.first_proposal.as_mut()
        } else {
            self.other_proposals.get_mut(index - 1)
        }
    }

    /// Returns true if `node` has any record of this slot in `area`.
    pub(crate) fn has_record(&self, node: NodeId, area: usize) -> bool {
        self.recorded_as_chosen[area].contains(node)
            || self.proposals().any(|p| p.holders[area].contains(node))
    }

    /// Returns true if the disk of `node` holds an acceptance in `ballot` or above, or an entry recorded as chosen.
    pub(crate) fn is_held_from(&self, node: NodeId, ballot: Ballot) -> bool {
        let holds = |[zero, one]: [NodeSet; 2]| zero.union(one).contains(node);
        holds(self.recorded_as_chosen)
            || self.proposals().any(|p| p.ballot >= ballot && holds(p.holders))
    }

    /// Returns the highest of `node`'s own ballots in which it accepted an entry, if its disk has not lost that.
    pub(crate) fn highest_own_acceptance(&self, node: NodeId) -> Option<Ballot> {
        let own =
            self.proposals().filter(|p| p.ballot.node == node && p.accepted_by.contains(node));
        own.map(|p| p.ballot).max().filter(|ballot| self.is_held_from(node, *ballot))
    }

    pub(crate) fn proposal_count(&self) -> usize {
        usize::from(self.first_proposal.is_some()) + self.other_proposals.len()
    }

    /// Returns the nodes on whose disks the chosen entry is: accepted in the ballot that chose it or above, or
    /// recorded as chosen.
    pub(crate) fn holders_of_chosen(&self) -> NodeSet {
        let Some(chosen) = self.chosen() else { return NodeSet::EMPTY };
        let is_copy = |other: &&Proposal<A>| {
            std::ptr::eq(*other, chosen)
                || other.ballot >= chosen.ballot && other.entry == chosen.entry
        };
        let [area_zero, area_one] = self.recorded_as_chosen;
        self.proposals()
            .filter(is_copy)
            .fold(area_zero.union(area_one), |all, p| all.union(p.holders[0]).union(p.holders[1]))
    }

    pub(crate) fn proposals(&self) -> impl Iterator<Item = &Proposal<A>> {
        self.first_proposal.iter().chain(&self.other_proposals)
    }

    /// Returns the proposal of this entry in this ballot, and its index. Adds the proposal if it is new.
    #[inline]
    pub(crate) fn find_or_add(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        entry: &LogEntry<A>,
    ) -> (usize, &mut Proposal<A>) {
        if !self.first_proposal.as_ref().is_some_and(|first| first.is_of(ballot, entry)) {
            return self.find_other_or_add(now, node, ballot, entry);
        }
        (0, self.first_proposal.as_mut().expect("it was just compared"))
    }

    /// Like `find_or_add`, for a proposal that differs from the first one.
    #[inline(never)]
    fn find_other_or_add(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        entry: &LogEntry<A>,
    ) -> (usize, &mut Proposal<A>) {
        let new = || Proposal {
            ballot,
            entry: entry.clone(),
            accepted_by: NodeSet::EMPTY,
            holders: [NodeSet::EMPTY; 2],
            first_node: node,
            first_seen_at: now,
            chosen_at: None,
        };
        if self.first_proposal.is_none() {
            return (0, self.first_proposal.insert(new()));
        }
        let known_index = self.other_proposals.iter().position(|known| known.is_of(ballot, entry));
        let index = known_index.unwrap_or_else(|| {
            self.other_proposals.push(new());
            self.other_proposals.len() - 1
        });
        (index + 1, &mut self.other_proposals[index])
    }

    /// Compares a proposal with the others of its ballot, and with the chosen one.
    #[inline]
    pub(crate) fn compare_proposal(&self, index: usize) -> Comparison<A> {
        if self.other_proposals.is_empty() {
            return Comparison::NothingToCompare;
        }
        self.compare_with_others(index)
    }

    #[cold]
    fn compare_with_others(&self, index: usize) -> Comparison<A> {
        if let Some(conflicting_proposals) = self.conflicting_proposals(index) {
            return Comparison::TwoInOneBallot(Box::new(conflicting_proposals));
        }
        let (Some(chosen), Some(proposal)) = (self.chosen(), self.proposal(index)) else {
            return Comparison::NothingToCompare;
        };
        if proposal.ballot < chosen.ballot || self.chosen_index == Some(index) {
            return Comparison::NothingToCompare;
        }
        if proposal.entry == chosen.entry {
            return Comparison::Agrees(1);
        }
        Comparison::Contradicts(Box::new([chosen.clone(), proposal.clone()]))
    }

    /// Returns the proposal and a different one of the same ballot, if there is one.
    pub(crate) fn conflicting_proposals(&self, index: usize) -> Option<[Proposal<A>; 2]> {
        let proposal = self.proposal(index)?;
        let conflicts =
            |other: &&Proposal<A>| other.ballot == proposal.ballot && other.entry != proposal.entry;
        let conflicting = self.proposals().find(conflicts)?;
        Some([conflicting.clone(), proposal.clone()])
    }

    /// Records that `node` has no record of this slot in `area` any more.
    pub(crate) fn remove_record(&mut self, node: NodeId, area: usize) {
        self.for_each_holder_set(|holders| _ = holders[area].remove(node));
    }

    /// Records that `node` has no record of this slot in either area any more.
    pub(crate) fn remove_all_records(&mut self, node: NodeId) {
        self.for_each_holder_set(|holders| {
            for set in holders.iter_mut() {
                set.remove(node);
            }
        });
    }

    /// Passes the holders of each kind of record to `update`, by area.
    #[inline]
    fn for_each_holder_set(&mut self, mut update: impl FnMut(&mut [NodeSet; 2])) {
        update(&mut self.recorded_as_chosen);
        if let Some(first) = &mut self.first_proposal {
            update(&mut first.holders);
        }
        for proposal in &mut self.other_proposals {
            update(&mut proposal.holders);
        }
    }

    /// Marks a proposal as chosen, and compares it with all proposals in its ballot and above.
    ///
    /// Later ballots may have proposed another entry before this one was chosen, so all of them are compared now. A
    /// slot can have several chosen proposals. The one with the lowest ballot is kept, because every other proposal
    /// from that ballot on must agree with it.
    pub(crate) fn mark_chosen(&mut self, index: usize) -> Comparison<A> {
        let lowest_chosen = self.chosen().map(|chosen| chosen.ballot);
        let ballot = self.proposal(index).map(|proposal| proposal.ballot);
        if lowest_chosen.is_some() && lowest_chosen <= ballot {
            return self.compare_proposal(index);
        }
        self.chosen_index = Some(index);
        let mut agreeing = 0;
        for index in 0..self.proposal_count() {
            match self.compare_proposal(index) {
                Comparison::Agrees(count) => agreeing += count,
                Comparison::NothingToCompare | Comparison::SlotNotKept => {}
                conflict @ (Comparison::Contradicts(_) | Comparison::TwoInOneBallot(_)) => {
                    return conflict;
                }
            }
        }
        if agreeing == 0 { Comparison::NothingToCompare } else { Comparison::Agrees(agreeing) }
    }
}
