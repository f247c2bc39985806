//! A1: acceptors keep their promises.
//!
//! Three clauses of A1 are judged here, and the others in `property_judge::dangers`:
//!
//! - *Durable.* When a node sends a promise, an acceptance or a grant in ballot b, one copy of its promise on its disk
//!   is at least b. Later writes and damage never leave the highest intact copy below that, as long as the node
//!   remembers its promise (see `losses`). A node that starts without this memory sends none of these messages, and no
//!   prepare or accept. An acceptance is sent only after it is itself durable.
//! - *Complete.* Let a node promise b', and let it acknowledge a slot in a lower ballot b, before or after the
//!   promise. The promise then reports that the slot holds an entry from b or above, or that it is chosen or damaged.
//!   Slots below the node's log, and below the first slot that the proposer asked about, need no report.
//! - *Binding.* A node does not acknowledge an acceptance that became durable only after both copies of a higher
//!   promise. This also covers a promise to itself, for which it sends no message.
//!
//! The second clause is checked in both orders: each promise is compared with earlier acknowledgements, and each
//! acknowledgement with earlier promises. So this check remembers two things about each node: its last promises, and
//! the highest ballot that it acknowledged in each slot. It forgets a slot when no node's log contains it any more.

use crate::checks::history::losses::Losses;
use crate::properties::A1;
use interregnum_core::consensus::{App, LogSlot};
use interregnum_core::paxos::{Ballot, Promise, ReportedEntry};
use interregnum_sim::prelude::*;
use std::cmp::Reverse;
use std::collections::VecDeque;

/// The number of promises kept for each node. An acceptance that violates only an older promise is not noticed.
const MAX_PROMISES: usize = 8;
/// The number of slots kept for each node if no log is ever truncated.
const MAX_ACKNOWLEDGED_SLOTS: usize = 1 << 16;

/// The contents of a promise, and the time at which it was sent.
#[derive(Clone, Debug, StableHash)]
struct SentPromise {
    ballot: Ballot,
    sent_at: TrueTime,
    /// The first slot that the proposer asked about.
    first_asked: LogSlot,
    /// The first slot of the log of the node that promised.
    log_start: LogSlot,
    /// The reported slots in ascending order, each with the ballot of its acceptance. `None` is above all ballots: the
    /// slot was reported as chosen or damaged.
    reports: Vec<(LogSlot, Option<Ballot>)>,
}

impl SentPromise {
    /// Returns true if the promise permits an acceptance of `slot` in a lower `ballot`.
    fn permits(&self, slot: LogSlot, ballot: Ballot) -> bool {
        if slot < self.first_asked || slot < self.log_start {
            return true;
        }
        let report = self.reports.binary_search_by_key(&slot, |(slot, _)| *slot);
        report.is_ok_and(|index| self.reports[index].1.is_none_or(|reported| reported >= ballot))
    }
}

/// A ballot, and the time at which it was first acknowledged.
#[derive(Clone, Copy, Debug, StableHash)]
struct Acknowledgement {
    ballot: Ballot,
    #[stable_hash(skip)]
    first_sent_at: TrueTime,
}

const NO_ACKNOWLEDGEMENT: Acknowledgement =
    Acknowledgement { ballot: Ballot::NONE, first_sent_at: TrueTime::ZERO };

/// An acceptance that became durable after a higher promise.
#[derive(Clone, Copy, Debug, StableHash)]
struct LateAcceptance {
    ballot: Ballot,
    slot: LogSlot,
    /// That promise, and the time at which it became durable.
    #[stable_hash(skip)]
    promise: (Ballot, TrueTime),
}

/// The promises and acknowledgements of one acceptor.
#[derive(Clone, Debug, StableHash)]
struct Acceptor {
    /// The ballots in the two copies of the promise on disk; `Ballot::NONE` for a damaged copy.
    promise_copies: [Ballot; 2],
    /// The time of the last change of each copy.
    #[stable_hash(skip)]
    copies_changed_at: [TrueTime; 2],
    /// The time at which the node started without its promise, if it did.
    memory_lost_at: Option<TrueTime>,
    /// The highest ballot in a promise, an acceptance or a grant that the node sent.
    revealed_ballot: Ballot,
    /// The time of the first message in that ballot, and its kind.
    #[stable_hash(skip)]
    revealed_at: TrueTime,
    #[stable_hash(skip)]
    revealed_by: &'static str,
    /// The latest promises, oldest first.
    promises: VecDeque<SentPromise>,
    /// The highest ballot promised in a message.
    highest_promised: Ballot,
    /// The highest ballot acknowledged in each slot from `first_slot` on.
    acknowledged: VecDeque<Acknowledgement>,
    first_slot: LogSlot,
    /// The late acceptances since the node's last start.
    late: Vec<LateAcceptance>,
}

/// Judges acceptors.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct AcceptorJudge {
    pub(crate) counts: PropertyCounts,
    acceptors: Vec<Acceptor>,
}

impl AcceptorJudge {
    pub(crate) fn new(members: u8) -> Self {
        let initial = Acceptor {
            promise_copies: [Ballot::NONE; 2],
            copies_changed_at: [TrueTime::ZERO; 2],
            memory_lost_at: None,
            revealed_ballot: Ballot::NONE,
            revealed_at: TrueTime::ZERO,
            revealed_by: "",
            promises: VecDeque::new(),
            highest_promised: Ballot::NONE,
            acknowledged: VecDeque::new(),
            first_slot: LogSlot::FIRST,
            late: Vec::new(),
        };
        Self { counts: PropertyCounts::new(&A1), acceptors: vec![initial; usize::from(members)] }
    }

    /// Judges a change of one copy of the promise: it became durable, or was damaged if `ballot` is `Ballot::NONE`.
    pub(crate) fn on_copy_changed(
        &mut self,
        now: TrueTime,
        node: NodeId,
        copy: usize,
        ballot: Ballot,
        losses: &Losses,
    ) -> Option<Failure> {
        let acceptor = self.acceptors.get_mut(node.index())?;
        *acceptor.promise_copies.get_mut(copy)? = ballot;
        *acceptor.copies_changed_at.get_mut(copy)? = now;
        let Acceptor { revealed_ballot, revealed_at, revealed_by, .. } = *acceptor;
        let highest = self.check_for_lower_promise(now, node, revealed_ballot, losses)?;
        let failure = forgotten_promise_failure(node, revealed_ballot, highest).because(
            revealed_at,
            node,
            format!("{revealed_by} in {revealed_ballot}"),
        );
        let change = if ballot.is_none() {
            "a copy of its promise was damaged".to_owned()
        } else {
            format!("a copy of its promise of {ballot} became durable")
        };
        Some(self.fail(failure.because(now, node, change)))
    }

    /// Returns true if both copies of `node`'s promise are above `ballot`, so that the node may have revealed it.
    pub(crate) fn has_promised_above(&self, node: NodeId, ballot: Ballot) -> bool {
        let acceptor = self.acceptors.get(node.index());
        acceptor.is_some_and(|acceptor| acceptor.promise_copies.iter().all(|copy| *copy > ballot))
    }

    /// Returns the highest ballot in a promise, an acceptance or a grant that `node` sent.
    #[inline]
    pub(crate) fn revealed_ballot(&self, node: NodeId) -> Ballot {
        self.acceptors.get(node.index()).map_or(Ballot::NONE, |acceptor| acceptor.revealed_ballot)
    }

    /// Returns an intact copy of `node`'s promise that is below `ballot`, with the time of its last change.
    pub(crate) fn copy_below(
        &self,
        node: NodeId,
        ballot: Ballot,
        losses: &Losses,
    ) -> Option<(Ballot, TrueTime)> {
        let acceptor = self.acceptors.get(node.index())?;
        if !losses.has_memory(node) {
            return None;
        }
        let is_below = |copy: &usize| {
            acceptor.promise_copies[*copy] < ballot && !losses.is_promise_lost(node, *copy)
        };
        let copy = (0..2).find(is_below)?;
        Some((acceptor.promise_copies[copy], acceptor.copies_changed_at[copy]))
    }

    /// Returns the highest ballot in which `node` acknowledged `slot`, with the time of the first message.
    pub(crate) fn acknowledged_ballot(
        &self,
        node: NodeId,
        slot: LogSlot,
    ) -> Option<(Ballot, TrueTime)> {
        let acceptor = self.acceptors.get(node.index())?;
        let index = usize::try_from(slot.0.checked_sub(acceptor.first_slot.0)?).ok()?;
        let Acknowledgement { ballot, first_sent_at } = *acceptor.acknowledged.get(index)?;
        (!ballot.is_none()).then_some((ballot, first_sent_at))
    }

    /// Returns the nodes that sent a promise for `ballot`, and those whose promises of that time were dropped.
    pub(crate) fn nodes_that_promised(&self, ballot: Ballot) -> NodeSet {
        let has_promised = |Acceptor { promises, .. }: &Acceptor| {
            promises.iter().any(|sent| sent.ballot == ballot)
                || (promises.len() == MAX_PROMISES && promises[0].ballot > ballot)
        };
        let nodes = (0..=u8::MAX).map(NodeId).zip(&self.acceptors);
        nodes.filter(|(_, acceptor)| has_promised(acceptor)).map(|(node, _)| node).collect()
    }

    /// Records that `node` started: with its promise, or without it at the given time.
    pub(crate) fn on_booted(&mut self, node: NodeId, memory_lost_at: Option<TrueTime>) {
        if let Some(acceptor) = self.acceptors.get_mut(node.index()) {
            acceptor.memory_lost_at = memory_lost_at;
            acceptor.late.clear();
        }
    }

    /// Records an acceptance that became durable after a higher promise. That alone is no violation, because a node may
    /// copy an old record.
    #[cold]
    pub(crate) fn on_stored_late(&mut self, node: NodeId, ballot: Ballot, slot: LogSlot) {
        if let Some(acceptor) = self.acceptors.get_mut(node.index()) {
            let promise = acceptor.durable_promise();
            acceptor.late.extend(promise.map(|promise| LateAcceptance { ballot, slot, promise }));
        }
    }

    /// Judges a prepare or an accept that `node` sent: a node that started without its promise must not send any.
    #[inline]
    pub(crate) fn on_requested(
        &mut self,
        now: TrueTime,
        node: NodeId,
        action: &str,
    ) -> Option<Failure> {
        let memory_lost_at = self.acceptors.get(node.index())?.memory_lost_at?;
        Some(self.fail_without_memory(now, node, memory_lost_at, action))
    }

    #[cold]
    fn fail_without_memory(
        &mut self,
        now: TrueTime,
        node: NodeId,
        memory_lost_at: TrueTime,
        action: &str,
    ) -> Failure {
        self.counts.exercised(now);
        let summary = format!("{node} takes part, although it lost its promise or its identity");
        let failure =
            Failure::new(&A1, summary).because(memory_lost_at, node, "started without its promise");
        self.fail(failure.because(now, node, action))
    }

    /// Judges a message of `node` that reveals a promise of at least `ballot`.
    #[inline]
    pub(crate) fn on_revealed(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        action: &'static str,
        losses: &Losses,
    ) -> Option<Failure> {
        let acceptor = self.acceptors.get_mut(node.index())?;
        if acceptor.memory_lost_at.is_some() {
            return self.on_requested(now, node, action);
        }
        if ballot <= acceptor.revealed_ballot {
            self.counts.checked();
            return None;
        }
        self.on_first_revealed(now, node, ballot, action, losses)
    }

    /// Judges the first message of `node` that reveals this promise.
    #[cold]
    fn on_first_revealed(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        action: &'static str,
        losses: &Losses,
    ) -> Option<Failure> {
        let acceptor = self.acceptors.get_mut(node.index())?;
        acceptor.revealed_ballot = ballot;
        acceptor.revealed_at = now;
        acceptor.revealed_by = action;
        let highest = self.check_for_lower_promise(now, node, ballot, losses)?;
        let mut failure = forgotten_promise_failure(node, ballot, highest);
        if let Some((promise, durable_since)) = self.acceptors.get(node.index())?.durable_promise()
        {
            let summary = format!("a copy of its promise of {promise} became durable");
            failure = failure.because(durable_since, node, summary);
        }
        Some(self.fail(failure.because(now, node, format!("{action} in {ballot}"))))
    }

    /// Returns the highest promise on the disk of `node` if it is below `ballot`, which violates A1. Counts this check.
    /// If faults have destroyed the promise of `node`, there is no violation.
    fn check_for_lower_promise(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        losses: &Losses,
    ) -> Option<Ballot> {
        let acceptor = self.acceptors.get(node.index())?;
        let highest = acceptor.promise_copies[0].max(acceptor.promise_copies[1]);
        if !losses.has_memory(node) {
            self.counts.checked();
            return None;
        }
        self.counts.exercised(now);
        (highest < ballot).then_some(highest)
    }

    /// Judges an acceptance that `node` sent. `is_durable` is true if the node had made the acceptance durable before.
    #[inline]
    pub(crate) fn on_acknowledged(
        &mut self,
        now: TrueTime,
        node: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        is_durable: bool,
        losses: &Losses,
    ) -> Option<Failure> {
        if let Some(failure) = self.on_revealed(now, node, ballot, "sent an acceptance", losses) {
            return Some(failure);
        }
        let mut late = self.acceptors.get(node.index())?.late.iter().copied();
        if let Some(late) = late.find(|late| (late.ballot, late.slot) == (ballot, slot)) {
            self.counts.exercised(now);
            return Some(self.fail(late_acceptance_failure(now, node, late)));
        }
        if !is_durable {
            let summary = format!("{node} acknowledges {slot} in {ballot} before it is durable");
            let failure = Failure::new(&A1, summary);
            return Some(self.fail(failure.because(now, node, "sent an acceptance")));
        }
        let acceptor = self.acceptors.get_mut(node.index())?;
        acceptor.acknowledge(slot, Acknowledgement { ballot, first_sent_at: now });
        if ballot >= acceptor.highest_promised {
            return None;
        }
        self.counts.exercised(now);
        let acceptor = self.acceptors.get(node.index())?;
        let mut higher_promises = acceptor.promises.iter().filter(|sent| sent.ballot > ballot);
        let omitting_promise = higher_promises.find(|sent| !sent.permits(slot, ballot))?;
        let failure = omitted_slot_failure(node, slot, ballot, omitting_promise.ballot).because(
            omitting_promise.sent_at,
            node,
            format!(
                "promises {} without an entry for {slot} from {ballot} or above",
                omitting_promise.ballot
            ),
        );
        Some(self.fail(failure.because(now, node, format!("acknowledges {slot} in {ballot}"))))
    }

    /// Judges a promise that `node` sent.
    pub(crate) fn on_promised<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        promise: &Promise<A>,
        losses: &Losses,
    ) -> Option<Failure> {
        if let Some(failure) = self.on_revealed(now, node, promise.ballot, "sent a promise", losses)
        {
            return Some(failure);
        }
        let acceptor = self.acceptors.get_mut(node.index())?;
        let sent = sent_promise(now, promise);
        let omitted = acceptor.slot_omitted_by(&sent);
        let has_acknowledged = !acceptor.acknowledged.is_empty();
        // A node may send the same promise again. The first one is the strictest.
        if acceptor.promises.iter().all(|known| known.ballot != sent.ballot) {
            acceptor.highest_promised = acceptor.highest_promised.max(sent.ballot);
            if acceptor.promises.len() >= MAX_PROMISES {
                acceptor.promises.pop_front();
            }
            acceptor.promises.push_back(sent);
        }
        if has_acknowledged {
            self.counts.exercised(now);
        }
        let (slot, Acknowledgement { ballot, first_sent_at }) = omitted?;
        let failure = omitted_slot_failure(node, slot, ballot, promise.ballot).because(
            first_sent_at,
            node,
            format!("acknowledges {slot} in {ballot}"),
        );
        let fact = format!(
            "promises {} without an entry for {slot} from {ballot} or above",
            promise.ballot
        );
        Some(self.fail(failure.because(now, node, fact)))
    }

    /// Drops everything below `first_slot`, which no node's log reaches any more.
    pub(crate) fn drop_below(&mut self, first_slot: LogSlot) {
        for acceptor in &mut self.acceptors {
            let dropped = usize::try_from(first_slot.distance_from(acceptor.first_slot))
                .unwrap_or(usize::MAX);
            acceptor.acknowledged.drain(..dropped.min(acceptor.acknowledged.len()));
            acceptor.first_slot = acceptor.first_slot.max(first_slot);
            acceptor.late.retain(|late| late.slot >= first_slot);
        }
    }

    const fn fail(&mut self, failure: Failure) -> Failure {
        self.counts.violated += 1;
        failure
    }
}

impl Acceptor {
    /// Records an acknowledgement, if its ballot is the highest for the slot.
    #[inline]
    fn acknowledge(&mut self, slot: LogSlot, new: Acknowledgement) {
        let Some(index) =
            slot.0.checked_sub(self.first_slot.0).and_then(|index| usize::try_from(index).ok())
        else {
            return;
        };
        if index >= MAX_ACKNOWLEDGED_SLOTS {
            // No log was truncated for a long time: drops the oldest slots, unless the new slot is far away.
            if index >= 2 * MAX_ACKNOWLEDGED_SLOTS {
                return;
            }
            let dropped = (index + 1 - MAX_ACKNOWLEDGED_SLOTS).min(self.acknowledged.len());
            self.acknowledged.drain(..dropped);
            self.first_slot = self.first_slot.plus((index + 1 - MAX_ACKNOWLEDGED_SLOTS) as u64);
            return self.acknowledge(slot, new);
        }
        if index == self.acknowledged.len() && new.ballot > NO_ACKNOWLEDGEMENT.ballot {
            return self.acknowledged.push_back(new);
        }
        while index >= self.acknowledged.len() {
            self.acknowledged.push_back(NO_ACKNOWLEDGEMENT);
        }
        if new.ballot > self.acknowledged[index].ballot {
            self.acknowledged[index] = new;
        }
    }

    /// Returns the highest promise on disk and the time at which it became durable; `None` if there is none.
    fn durable_promise(&self) -> Option<(Ballot, TrueTime)> {
        let promise_copies =
            self.promise_copies.iter().copied().zip(self.copies_changed_at.iter().copied());
        let promise_copies = promise_copies.filter(|(promise, _)| !promise.is_none());
        promise_copies.max_by_key(|(promise, durable_since)| (*promise, Reverse(*durable_since)))
    }

    /// Returns the first slot that the node acknowledged in a ballot below the promise, and that the promise omits.
    fn slot_omitted_by(&self, sent: &SentPromise) -> Option<(LogSlot, Acknowledgement)> {
        let first_judged = sent.first_asked.max(sent.log_start);
        let skipped_count =
            usize::try_from(first_judged.distance_from(self.first_slot)).unwrap_or(usize::MAX);
        let slots = (self.first_slot.0..)
            .map(LogSlot)
            .zip(self.acknowledged.iter().copied())
            .skip(skipped_count);
        let mut omitted = slots.filter(|(slot, Acknowledgement { ballot, .. })| {
            !ballot.is_none() && *ballot < sent.ballot && !sent.permits(*slot, *ballot)
        });
        omitted.next()
    }
}

fn sent_promise<A: App>(sent_at: TrueTime, promise: &Promise<A>) -> SentPromise {
    let ballot_of = |held: &ReportedEntry<A>| match held {
        ReportedEntry::Accepted { ballot, .. } => Some(*ballot),
        ReportedEntry::Chosen { .. } | ReportedEntry::Faulty => None,
    };
    let mut reports: Vec<_> =
        promise.reports.iter().map(|r| (r.slot, ballot_of(&r.held))).collect();
    reports.sort_unstable_by_key(|(slot, _)| *slot);
    let Promise { ballot, first, log_start, .. } = *promise;
    SentPromise { ballot, sent_at, first_asked: first, log_start, reports }
}

fn forgotten_promise_failure(node: NodeId, revealed_ballot: Ballot, highest: Ballot) -> Failure {
    let summary =
        format!("{node} used {revealed_ballot}, but the highest promise on its disk is {highest}");
    Failure::new(&A1, summary)
}

#[cold]
fn late_acceptance_failure(now: TrueTime, node: NodeId, late: LateAcceptance) -> Failure {
    let LateAcceptance { ballot, slot, promise: (promise, durable_since) } = late;
    Failure::new(
        &A1,
        format!("{node} accepts {slot} in {ballot} after it promised a higher ballot"),
    )
    .because(durable_since, node, format!("its promise of {promise} became durable"))
    .because(now, node, format!("acknowledges {slot} in {ballot}"))
}

fn omitted_slot_failure(node: NodeId, slot: LogSlot, ballot: Ballot, promise: Ballot) -> Failure {
    let summary =
        format!("{node}'s promise for {promise} omits {slot}, which it acknowledges in {ballot}");
    Failure::new(&A1, summary)
}
