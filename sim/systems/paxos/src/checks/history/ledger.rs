//! The ledger: all proposals for every slot, the nodes that made each acceptance durable, and the entries chosen as a
//! result.
//!
//! An entry is *chosen* in ballot b when a majority of distinct nodes have each made its acceptance in b durable at
//! some time. It stays chosen if a node later overwrites or loses its acceptance. Messages and claims do not count. An
//! *accept* is the leader's message, an *acceptance* the record that a node makes of it. The ledger also keeps entries
//! whose accept was only sent, because A2 compares them with entries that are chosen before or after. If disks can be
//! damaged, an acceptance counts only after its node learned that the write is durable: see `uncounted_acceptances`.
//!
//! A disk has two areas for the entry of each slot, which a node uses in turn. The ledger knows what each area holds.
//!
//! Memory use is bounded. Slots are dropped once no node's log reaches back to them, or once they are a full window
//! old. Later evidence on a dropped slot is not judged.

use super::losses::Losses;
use super::slot_evidence::{Comparison, SlotEvidence};
use interregnum_core::consensus::{App, LogEntry, LogSlot};
use interregnum_core::paxos::Ballot;
use interregnum_core::paxos::record::EntryArea;
use interregnum_core::{NodeId, NodeMap, NodeSet, StableHash};
use interregnum_sim::cluster::clock::TrueTime;
use std::collections::VecDeque;
use std::ops::Range;

/// The largest distance of a log slot from the first slot kept. Evidence on slots beyond it is ignored.
const MAX_SLOTS_AHEAD: u64 = 1 << 20;

/// All proposals, acceptances and chosen entries.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct Ledger<A: App> {
    quorum: u32,
    members: NodeSet,
    /// The first slot kept.
    first_slot: LogSlot,
    slots: VecDeque<SlotEvidence<A>>,
    /// The first slot that each node's log still reaches.
    log_starts: NodeMap<LogSlot>,
    /// The records that faults destroyed on each disk: promises, snapshots and others, but not log entries.
    pub(crate) losses: Losses,
}

/// The effect of an acceptance that counts from now on.
#[derive(Debug)]
pub(crate) struct CountedAcceptance<A: App> {
    /// The comparison of the accepted proposal with the others for its slot.
    pub(crate) comparison: Comparison<A>,
    /// True if the acceptance completed the first majority for its slot.
    pub(crate) is_newly_chosen: bool,
}

impl<A: App> CountedAcceptance<A> {
    const fn without_choice(comparison: Comparison<A>) -> Self {
        Self { comparison, is_newly_chosen: false }
    }
}

impl<A: App> Ledger<A> {
    pub(crate) fn new(members: u8) -> Self {
        Self {
            quorum: u32::from(members) / 2 + 1,
            members: NodeSet::first(members),
            first_slot: LogSlot::FIRST,
            slots: VecDeque::new(),
            log_starts: NodeMap::new(members, |_| LogSlot::FIRST),
            losses: Losses::new(members),
        }
    }

    /// Returns the ledger of these members among `node_count` nodes, whose logs begin at `first_slot`.
    pub(crate) fn of_era(node_count: u8, members: NodeSet, first_slot: LogSlot) -> Self {
        let start = |node| if members.contains(node) { first_slot } else { LogSlot(u64::MAX) };
        let quorum = members.len() / 2 + 1;
        let log_starts = NodeMap::new(node_count, start);
        Self { quorum, members, first_slot, log_starts, ..Self::new(node_count) }
    }

    pub(crate) const fn members(&self) -> NodeSet {
        self.members
    }

    /// Returns the first slot kept.
    pub(crate) const fn first_slot(&self) -> LogSlot {
        self.first_slot
    }

    /// Returns the number of slots kept.
    pub(crate) fn slots_kept(&self) -> usize {
        self.slots.len()
    }

    /// Records an accept that was sent. Returns the comparison with other proposals for the slot, and true if this
    /// ballot had already proposed this entry.
    pub(crate) fn on_proposed(
        &mut self,
        now: TrueTime,
        proposer: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        entry: &LogEntry<A>,
    ) -> (Comparison<A>, bool) {
        let Some(evidence) = self.evidence_or_new(slot) else {
            return (Comparison::SlotNotKept, false);
        };
        let count_before = evidence.proposal_count();
        let (index, _) = evidence.find_or_add(now, proposer, ballot, entry);
        let is_repeated = evidence.proposal_count() == count_before;
        (evidence.compare_proposal(index), is_repeated)
    }

    /// Records an acceptance that became durable.
    pub(crate) fn on_accepted(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        area: EntryArea,
        entry: &LogEntry<A>,
    ) -> CountedAcceptance<A> {
        let quorum = self.quorum;
        let members = self.members;
        let Some(evidence) = self.evidence_or_new(slot) else {
            return CountedAcceptance::without_choice(Comparison::SlotNotKept);
        };
        if evidence.proposal_count() > 0 {
            evidence.remove_record(node, area as usize);
        }
        evidence.damaged.remove(node);
        let (index, proposal) = evidence.find_or_add(now, node, ballot, entry);
        if !members.contains(node) {
            return CountedAcceptance::without_choice(Comparison::NothingToCompare);
        }
        proposal.holders[area as usize].insert(node);
        Self::record_acceptance(evidence, index, now, node, quorum)
    }

    /// Records an acceptance that is on the disk but does not count yet.
    pub(crate) fn on_stored(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        area: EntryArea,
        entry: &LogEntry<A>,
    ) {
        let is_member = self.members.contains(node);
        let Some(evidence) = self.evidence_or_new(slot) else { return };
        if !is_member {
            return;
        }
        evidence.remove_record(node, area as usize);
        evidence.damaged.remove(node);
        let (_, proposal) = evidence.find_or_add(now, node, ballot, entry);
        proposal.holders[area as usize].insert(node);
    }

    /// Counts an acceptance that was stored before.
    pub(crate) fn on_counted(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        entry: &LogEntry<A>,
    ) -> CountedAcceptance<A> {
        let quorum = self.quorum;
        let is_member = self.members.contains(node);
        let Some(evidence) = self.evidence_or_new(slot) else {
            return CountedAcceptance::without_choice(Comparison::SlotNotKept);
        };
        let (index, _) = evidence.find_or_add(now, node, ballot, entry);
        if is_member {
            Self::record_acceptance(evidence, index, now, node, quorum)
        } else {
            CountedAcceptance::without_choice(Comparison::NothingToCompare)
        }
    }

    /// Returns true if `node` has made an acceptance for the slot in `ballot` durable at some time, and may therefore
    /// say so. Also returns true for slots that are not kept.
    pub(crate) fn has_accepted(&self, node: NodeId, ballot: Ballot, slot: LogSlot) -> bool {
        let accepted = |evidence: &SlotEvidence<A>| {
            evidence.proposals().any(|p| p.ballot == ballot && p.accepted_by.contains(node))
        };
        self.evidence(slot).is_none_or(accepted)
    }

    /// Adds `node` to those that accepted the proposal at `index`. A majority makes the proposal chosen.
    #[inline]
    fn record_acceptance(
        evidence: &mut SlotEvidence<A>,
        index: usize,
        now: TrueTime,
        node: NodeId,
        quorum: u32,
    ) -> CountedAcceptance<A> {
        let Some(proposal) = evidence.proposal_mut(index) else {
            return CountedAcceptance::without_choice(Comparison::NothingToCompare);
        };
        if !proposal.accepted_by.insert(node) {
            return CountedAcceptance::without_choice(Comparison::NothingToCompare);
        }
        if proposal.chosen_at.is_some() || proposal.accepted_by.len() != quorum {
            return CountedAcceptance::without_choice(evidence.compare_proposal(index));
        }
        proposal.chosen_at = Some((now, node));
        let is_newly_chosen = evidence.chosen_index.is_none();
        CountedAcceptance { comparison: evidence.mark_chosen(index), is_newly_chosen }
    }

    /// Records that an entry became durable as chosen. An excuse of the node stays: the node writes this record without
    /// a sync, relies on it for nothing, and may overwrite it.
    pub(crate) fn on_learned(&mut self, node: NodeId, slot: LogSlot, area: EntryArea) {
        if self.members.contains(node)
            && let Some(evidence) = self.evidence_mut(slot)
        {
            evidence.remove_record(node, area as usize);
            evidence.recorded_as_chosen[area as usize].insert(node);
        }
    }

    /// Records damage to `node`'s record in one area of `slot`. If no record was durable there, the node has lost
    /// nothing that it may be excused for.
    pub(crate) fn on_damaged(&mut self, node: NodeId, slot: LogSlot, area: EntryArea) {
        if let Some(evidence) =
            self.evidence_mut(slot).filter(|evidence| evidence.has_record(node, area as usize))
        {
            evidence.remove_record(node, area as usize);
            evidence.damaged.insert(node);
        }
    }

    /// Records that a power failure tore the record in one area of `slot` while `node` was overwriting it. This does
    /// not excuse the node, because a node must not overwrite a record that it relies on.
    pub(crate) fn on_torn(&mut self, node: NodeId, slot: LogSlot, area: EntryArea) {
        if let Some(evidence) = self.evidence_mut(slot) {
            evidence.remove_record(node, area as usize);
        }
    }

    /// Records that the disk of `node` was replaced.
    pub(crate) fn on_replaced(&mut self, node: NodeId) {
        self.losses.lose_format(node);
        for evidence in &mut self.slots {
            evidence.remove_all_records(node);
        }
    }

    /// Returns the nodes that a fault excuses from holding `slot`, because it destroyed their record.
    pub(crate) fn excused_nodes(&self, slot: LogSlot) -> NodeSet {
        let damaged = self.evidence(slot).map_or(NodeSet::EMPTY, |evidence| evidence.damaged);
        damaged.union(self.losses.excused_nodes(slot))
    }

    /// Records that `node` erased its records from `first` up to but not including `end`.
    pub(crate) fn on_erased(&mut self, node: NodeId, first: LogSlot, end: LogSlot) {
        let range = self.indices(first, end);
        for evidence in self.slots.range_mut(range) {
            evidence.remove_all_records(node);
        }
    }

    /// Returns true if there is more than one proposal for the slot.
    #[inline]
    pub(crate) fn is_contended(&self, slot: LogSlot) -> bool {
        self.evidence(slot).is_some_and(|evidence| !evidence.other_proposals.is_empty())
    }

    /// Returns the indices of the slots in this range that are kept.
    fn indices(&self, first: LogSlot, end: LogSlot) -> Range<usize> {
        let index = |slot: LogSlot| {
            usize::try_from(slot.distance_from(self.first_slot))
                .unwrap_or(usize::MAX)
                .min(self.slots.len())
        };
        index(first)..index(end)
    }

    /// Returns the slot after the last one kept.
    pub(crate) fn end_slot(&self) -> LogSlot {
        self.first_slot.plus(self.slots.len() as u64)
    }

    /// Returns the evidence on a slot, if it is kept.
    pub(crate) fn evidence(&self, slot: LogSlot) -> Option<&SlotEvidence<A>> {
        self.slots.get(self.index(slot)?)
    }

    /// Returns the evidence on a slot for changes, if it is kept.
    pub(crate) fn evidence_mut(&mut self, slot: LogSlot) -> Option<&mut SlotEvidence<A>> {
        let index = self.index(slot)?;
        self.slots.get_mut(index)
    }

    /// Records the new log start of a node. Returns the slot below which no node's log reaches.
    pub(crate) fn on_truncated(&mut self, node: NodeId, log_start: LogSlot) -> LogSlot {
        if let Some((_, start)) = self.log_starts.iter_mut().find(|(other, _)| *other == node) {
            *start = (*start).max(log_start);
        }
        self.log_starts.iter().map(|(_, start)| *start).min().unwrap_or(LogSlot::FIRST)
    }

    /// Drops every slot below `first_slot`.
    pub(crate) fn drop_below(&mut self, first_slot: LogSlot) {
        let dropped =
            usize::try_from(first_slot.distance_from(self.first_slot)).unwrap_or(usize::MAX);
        self.slots.drain(..dropped.min(self.slots.len()));
        self.first_slot = self.first_slot.max(first_slot);
    }

    fn index(&self, slot: LogSlot) -> Option<usize> {
        usize::try_from(slot.0.checked_sub(self.first_slot.0)?).ok()
    }

    #[inline]
    fn evidence_or_new(&mut self, slot: LogSlot) -> Option<&mut SlotEvidence<A>> {
        let index = self.index(slot)?;
        if index >= self.slots.len() && slot.distance_from(self.first_slot) < MAX_SLOTS_AHEAD {
            self.add_slots_upto(index);
        }
        self.slots.get_mut(index)
    }

    #[inline(never)]
    fn add_slots_upto(&mut self, index: usize) {
        while self.slots.len() <= index {
            self.slots.push_back(SlotEvidence::default());
        }
    }
}
