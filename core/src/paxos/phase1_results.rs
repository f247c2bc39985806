//! The results of phase 1: for each slot, the entry that the new leader must propose.
//!
//! A majority of promises is enough for all slots that no disk has lost. If an acceptor reports a slot as lost, its
//! promise does not count there: the lost entry may have been chosen. For example, nodes 0 and 1 chose an entry,
//! and node 1 lost it. The promises of nodes 1 and 2 are a majority, but show nothing. The slot stays open until
//! node 0 promises as well.

use super::message::{Ballot, Promise, ReportedEntry};
use super::rules::{ReplyCount, Rules};
use crate::consensus::{App, LogEntry, LogSlot};
use crate::{NodeId, NodeSet, StableHash};
use litemap::LiteMap;

/// The combined reports of all promises for one ballot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Phase1Results<A: App> {
    /// The first slot that the promises cover.
    pub(super) first_slot: LogSlot,
    /// The last slot for which an acceptor reported an entry or a loss. Once a majority promised, no entry can have
    /// been chosen in later slots.
    pub(super) last_reported: LogSlot,
    /// The highest log start reported. All slots below are chosen, and must be fetched if they are missing
    /// here.
    pub(super) log_start: LogSlot,
    /// The node that reported `log_start` and can send a snapshot that reaches it.
    pub(super) snapshot_source: NodeId,
    /// The nodes that promised.
    pub(super) promises: ReplyCount,
    /// The number of consecutive rounds in which a majority had promised, but data was still missing.
    pub(super) blocked_rounds: u32,
    /// The slots for which an acceptor reported an entry or a loss.
    slots: LiteMap<LogSlot, SlotResult<A>>,
}

/// The combined reports for one slot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
struct SlotResult<A: App> {
    best: Option<BestEntry<A>>,
    /// The nodes that accepted the best entry in its ballot. A search does not use them.
    #[stable_hash(skip)]
    acceptors: NodeSet,
    /// The nodes that accepted the best entry in this very ballot, which already counts as a vote.
    votes: NodeSet,
    /// The nodes that may have lost their entry for this slot. Their promises do not count here.
    nodes_with_loss: NodeSet,
}

/// The entry to propose, unless a better one is reported.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
struct BestEntry<A: App> {
    /// The ballot in which the entry was accepted, or `None` if it is known to be chosen.
    ballot: Option<Ballot>,
    entry: LogEntry<A>,
}

/// The leader's next step for a slot.
pub(super) enum SlotAction<A: App> {
    /// Wait: too many of the promising nodes lost their entry for this slot.
    Wait,
    /// Propose this entry.
    Propose {
        /// The entry, or a no-op if no node reported one.
        entry: LogEntry<A>,
        /// The nodes that have already accepted the entry in this ballot.
        votes: NodeSet,
        /// True if a node reported the entry.
        is_reported: bool,
    },
}

impl<A: App> Phase1Results<A> {
    /// Returns the results before the first promise.
    pub(super) const fn new(first_slot: LogSlot, me: NodeId) -> Self {
        Self {
            first_slot,
            last_reported: first_slot.previous(),
            log_start: LogSlot::ZERO,
            snapshot_source: me,
            promises: ReplyCount::NONE,
            blocked_rounds: 0,
            slots: LiteMap::new(),
        }
    }

    /// Adds the promise of `from` to the results of the proposer `me`.
    pub(super) fn add_promise<R: Rules>(
        &mut self,
        rules: &R,
        me: NodeId,
        from: NodeId,
        promise: &Promise<A>,
    ) {
        // Such a promise does not cover all slots. It belongs to another ballot, so only a planted bug counts it.
        if promise.first > self.first_slot {
            return;
        }
        // A node may promise again after it could not read its disk at first.
        for (_, slot_result) in &mut self.slots {
            slot_result.nodes_with_loss.remove(from);
        }
        self.promises.add(from);
        self.last_reported = self.last_reported.max(promise.chosen_upto);
        if promise.log_start > self.log_start {
            self.log_start = promise.log_start;
            self.snapshot_source = from;
        }
        for report in &promise.reports {
            if report.slot < self.first_slot {
                continue;
            }
            self.last_reported = self.last_reported.max(report.slot);
            let slot_result = self.slots.entry(report.slot).or_insert(SlotResult {
                best: None,
                acceptors: NodeSet::EMPTY,
                votes: NodeSet::EMPTY,
                nodes_with_loss: NodeSet::EMPTY,
            });
            let is_lost = matches!(report.held, ReportedEntry::Faulty);
            if is_lost && !rules.counts_promise_for_lost_slot() {
                slot_result.nodes_with_loss.insert(from);
            }
            if rules.heeds_report_of(me, from) {
                slot_result.add_report(rules, promise.ballot, from, &report.held);
            }
        }
    }

    /// Returns the nodes that may have lost an entry in slots from `start` on.
    pub(super) fn nodes_with_loss_from(&self, start: LogSlot) -> NodeSet {
        self.results_from(start)
            .fold(NodeSet::EMPTY, |all, slot_result| all.union(slot_result.nodes_with_loss))
    }

    /// Returns true if any slot from `start` on is blocked. Slots with a known chosen entry never are. For the
    /// others, `blocks` decides, given the nodes that may have lost their entry.
    pub(super) fn is_blocked(&self, start: LogSlot, blocks: impl Fn(NodeSet) -> bool) -> bool {
        let is_undecided = |slot_result: &SlotResult<A>| {
            slot_result.best.as_ref().is_none_or(|best| best.ballot.is_some())
        };
        self.results_from(start)
            .any(|slot_result| is_undecided(slot_result) && blocks(slot_result.nodes_with_loss))
    }

    /// Returns the results for the slots from `start` on.
    fn results_from(&self, start: LogSlot) -> impl Iterator<Item = &SlotResult<A>> {
        let later = self.slots.iter().rev().take_while(move |(slot, _)| **slot >= start);
        later.map(|(_, slot_result)| slot_result)
    }

    /// Returns the entry of `slot` if the promises show that it is chosen: a node says so, or a majority has accepted it in
    /// one ballot. A promise is sent only after a sync, so the acceptances that it reports are durable.
    pub(super) fn chosen_entry(&self, slot: LogSlot, members: NodeSet) -> Option<&LogEntry<A>> {
        let slot_result = self.slots.get(&slot)?;
        let best = slot_result.best.as_ref()?;
        let is_chosen = best.ballot.is_none() || slot_result.acceptors.is_majority_of(members);
        is_chosen.then_some(&best.entry)
    }

    /// Returns the leader's next step for `slot`, given the promises so far.
    pub(super) fn next_action<R: Rules>(
        &self,
        rules: &R,
        slot: LogSlot,
        members: u8,
    ) -> SlotAction<A> {
        let Some(slot_result) = self.slots.get(&slot) else {
            return SlotAction::Propose {
                entry: LogEntry::Noop,
                votes: NodeSet::EMPTY,
                is_reported: false,
            };
        };
        // A chosen entry needs no majority of promises.
        let is_chosen = slot_result.best.as_ref().is_some_and(|best| best.ballot.is_none());
        let voters = self.promises.voters.difference(slot_result.nodes_with_loss);
        if !is_chosen && !rules.is_quorum(ReplyCount { voters, ..self.promises }, members) {
            return SlotAction::Wait;
        }
        let entry = slot_result.best.as_ref().map_or(LogEntry::Noop, |best| best.entry.clone());
        SlotAction::Propose {
            entry,
            votes: slot_result.votes,
            is_reported: slot_result.best.is_some(),
        }
    }
}

impl<A: App> SlotResult<A> {
    /// Adds the entry that `from` reported in its promise for `ballot`. The entry of the highest ballot wins:
    /// if any entry was chosen, it is this one. An entry that is known to be chosen wins over all ballots.
    fn add_report<R: Rules>(
        &mut self,
        rules: &R,
        ballot: Ballot,
        from: NodeId,
        reported: &ReportedEntry<A>,
    ) {
        let (accepted_in, entry) = match reported {
            ReportedEntry::Faulty => return,
            ReportedEntry::Chosen { entry } => (None, entry),
            ReportedEntry::Accepted { ballot, entry } => (Some(*ballot), entry),
        };
        let is_better = match (&self.best, accepted_in) {
            (None, _) | (_, None) => true,
            (Some(BestEntry { ballot: None, .. }), _) => false,
            (Some(BestEntry { ballot: Some(best), .. }), Some(accepted_in)) => {
                rules.replaces_best_entry(*best, accepted_in)
            }
        };
        let is_same_entry = self.best.as_ref().is_some_and(|best| best.entry == *entry);
        if self.best.as_ref().is_some_and(|best| best.ballot == accepted_in) {
            self.acceptors.insert(from);
        } else if is_better {
            self.acceptors = [from].into_iter().collect();
        }
        if is_better {
            if !is_same_entry {
                self.votes = NodeSet::EMPTY;
            }
            self.best = Some(BestEntry { ballot: accepted_in, entry: entry.clone() });
        }
        if (is_better || is_same_entry)
            && accepted_in.is_some_and(|accepted_in| rules.counts_report(ballot, accepted_in))
        {
            self.votes.insert(from);
        }
    }
}
