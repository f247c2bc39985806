//! The acceptor: promises and acceptances, which must be durable before any reply reveals them.
//!
//! The promise has two copies on the disk. Each is flushed before the other is overwritten, so neither a torn
//! write nor one damaged record loses the promise. Replies that reveal the promise wait until both copies are
//! durable.
//!
//! An accept message therefore leads to a reply in up to three steps:
//! 1. `on_accept` raises the promise if the ballot is new, and `accept_entry` writes the entry.
//! 2. `on_accept_durable` marks the entry as durable.
//! 3. `answer_accept` replies if the promise is durable as well. If not, `send_deferred_replies` replies later.

use super::log::SlotState;
use super::message::{Ballot, Body, Promise, ReportedEntry, SlotReport, Ticket};
use super::record::{self, EntryArea, PROMISED, Record, VOLUME};
use super::rules::Rules;
use super::{Config, Paxos, StepDownReason};
use crate::consensus::{App, LogEntry, LogSlot};
use crate::{Context, LocalTime, NodeId, Span, StableHash};
use alloc::boxed::Box;

/// The acceptor's state, except for the log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Acceptor {
    /// False after the disk lost essential data: the node only learns.
    pub(super) is_voter: bool,
    /// The highest ballot promised.
    pub(super) promised: Ballot,
    /// The contents of the two copies of the promise on the disk.
    pub(super) promise_copies: [SavedPromise; 2],
    /// True once the records found at boot are durable.
    pub(super) is_boot_synced: bool,
    /// The number of syncs under way.
    pub(super) pending_sync_count: u32,
    /// The number of consecutive ticks in which syncs were under way and none completed.
    pub(super) stalled_tick_count: u32,
    /// True while a copy of the promise is being flushed.
    pub(super) is_flushing_promise: bool,
    /// The answer to a prepare message, to be sent once the promise is durable.
    pub(super) deferred_promise: Option<DeferredPromise>,
    /// The answer to a heartbeat, to be sent once the promise is durable.
    pub(super) deferred_grant: Option<DeferredGrant>,
    /// The latest lease granted.
    pub(super) latest_grant: Option<LeaseGrant>,
    /// The highest ballot whose owner has released its grants.
    pub(super) released: Ballot,
    /// No promise is given before this time, because an earlier life may have granted a lease.
    pub(super) silent_until: Option<LocalTime>,
    /// The longest lease that may still run, including leases of an earlier life. The next life reads it from
    /// the disk and gives no promise for that long.
    pub(super) longest_lease: Span,
}

/// The content of one copy of the promise on the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct SavedPromise {
    /// The highest ballot promised.
    pub(super) ballot: Ballot,
    /// The longest lease that this node may have granted.
    pub(super) longest_lease: Span,
}

impl SavedPromise {
    /// The value before any promise and any lease.
    pub(super) const NONE: Self = Self { ballot: Ballot::NONE, longest_lease: Span::ZERO };
}

/// The answer to a prepare message that waits for the disk, or for a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct DeferredPromise {
    pub(super) ballot: Ballot,
    pub(super) first_slot: LogSlot,
}

/// The answer to a heartbeat that waits until the promise for its ballot is durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct DeferredGrant {
    pub(super) ballot: Ballot,
    pub(super) sequence: u64,
}

/// A lease that this node granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct LeaseGrant {
    pub(super) ballot: Ballot,
    pub(super) until: LocalTime,
    /// The last prepare message that this grant has left unanswered. A release answers it.
    pub(super) withheld_promise: Option<DeferredPromise>,
}

impl Acceptor {
    /// Requests a sync that makes all earlier writes durable.
    pub(super) fn sync<A: App, R: Rules>(
        &mut self,
        ticket: Ticket,
        cx: &mut Context<'_, Paxos<A, R>>,
    ) {
        self.pending_sync_count = self.pending_sync_count.saturating_add(1);
        cx.sync(VOLUME, ticket);
    }

    /// Records a completed sync, which shows that the disk works.
    pub(super) const fn on_synced(&mut self) {
        self.pending_sync_count = self.pending_sync_count.saturating_sub(1);
        self.stalled_tick_count = 0;
    }

    /// Counts the ticks in which the disk completed no sync.
    pub(super) const fn on_tick(&mut self) {
        let has_pending = self.pending_sync_count > 0;
        self.stalled_tick_count =
            if has_pending { self.stalled_tick_count.saturating_add(1) } else { 0 };
    }

    /// Returns the number of durable copies that hold at least `ballot` and the longest lease granted.
    #[inline]
    pub(super) fn durable_copy_count(&self, ballot: Ballot) -> u8 {
        let is_current =
            |copy: &SavedPromise| copy.ballot >= ballot && copy.longest_lease >= self.longest_lease;
        let [first, second] = &self.promise_copies;
        if self.is_boot_synced {
            u8::from(is_current(first)) + u8::from(is_current(second))
        } else {
            0
        }
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Answers a prepare message (phase 1b).
    pub(super) fn on_prepare(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        first_slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.acceptor.is_voter || ballot.node != from {
            return;
        }
        if !config.rules.may_promise(self.acceptor.promised, ballot) {
            cx.probe("paxos/stale-prepare");
            self.refuse(config, from, ballot, cx);
            return;
        }
        // Send no refusal: the ballot can still succeed, and the proposer asks again in the next round.
        let now = self.end_silence_if_over(config, cx);
        if !self.lease_allows_promise(config, ballot.node, now) {
            cx.probe("paxos/grant-withholds-promise");
            if let Some(grant) = &mut self.acceptor.latest_grant {
                grant.withheld_promise = Some(DeferredPromise { ballot, first_slot });
            }
            return;
        }
        self.raise_promise(config, ballot, cx);
        self.acceptor.deferred_promise = Some(DeferredPromise { ballot, first_slot });
        self.flush_promise(cx);
        self.send_deferred_replies(config, cx);
    }

    /// Handles an accept message (phase 2).
    ///
    /// A node may accept an entry in a ballot that it never promised, for example if the prepare message was lost.
    /// The acceptance then is a promise as well: afterwards the node must refuse lower ballots. Otherwise the
    /// leader of a lower ballot could collect a majority that includes this node, and choose another entry.
    pub(super) fn on_accept(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        slot: LogSlot,
        entry: LogEntry<A>,
        cx: &mut Context<'_, Self>,
    ) {
        // The new record must not overwrite a durable one. Until boot's sync completes, this node does not know
        // which records are durable.
        if !self.acceptor.is_voter || !self.acceptor.is_boot_synced || ballot.node != from {
            return;
        }
        if !config.rules.may_accept(self.acceptor.promised, ballot) {
            cx.probe("paxos/stale-accept");
            // Only a planted bug writes here.
            if config.rules.stores_refused_entry()
                && let Some(slot_state) = self.log.get(slot)
            {
                cx.write(
                    record::entry_place(slot, slot_state.area),
                    Record::Accepted { slot, ballot, entry },
                );
            }
            self.refuse(config, from, ballot, cx);
            return;
        }
        if slot < self.log.start() {
            cx.probe("paxos/stale-accept-below-snapshot");
            let body = Body::AlreadyChosen { ballot, log_start: self.log.start() };
            Self::send(config, from, body, cx);
            return;
        }
        let promised = config.rules.promised_by_accepting(self.acceptor.promised, ballot);
        if promised != self.acceptor.promised {
            self.raise_promise(config, promised, cx);
            self.flush_promise(cx);
        }
        self.accept_entry(config, ballot, slot, entry, cx);
    }

    /// Stores an entry after the rules allowed it, and replies once it is durable.
    ///
    /// The slot may already hold an entry of a lower ballot, which may have been acknowledged. A torn write must
    /// not destroy it, so the new record goes to the slot's other area if the old one is durable. Leaders resend
    /// unanswered accept messages. A duplicate is not written again: it is answered at once if the entry is
    /// durable, and otherwise when the pending sync completes.
    pub(super) fn accept_entry(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        entry: LogEntry<A>,
        cx: &mut Context<'_, Self>,
    ) {
        // A leader must store its own proposals, and their number is limited by `in_flight`.
        let is_own_proposal = ballot.node == config.me();
        let max_length = if is_own_proposal { u64::MAX } else { config.max_log_length() };
        // Most entries are for the slot after the last one, which holds nothing that they could displace.
        if self.log.can_append(slot, max_length)
            && !ballot.is_none()
            && config.rules.may_displace(false, matches!(entry, LogEntry::Noop))
        {
            let area = self.log.append(ballot, entry.clone());
            return self.write_acceptance(config, ballot, slot, area, entry, cx);
        }
        let Some(slot_state) = self.log.get_or_grow(slot, max_length) else {
            cx.probe("paxos/accept-out-of-reach");
            return;
        };
        if !config.rules.may_displace(slot_state.is_chosen, slot_state.entry == entry) {
            cx.probe("paxos/late-accept-contradicts-chosen");
            return;
        }
        slot_state.needs_reply = true;
        if slot_state.ballot == ballot {
            // This is a duplicate: the record is already written, and its sync may still be under way.
            if slot_state.is_durable {
                self.answer_accept(config, ballot, slot, cx);
            }
            return;
        }
        if slot_state.is_faulty {
            cx.probe("paxos/faulty-slot-healed");
        }
        let area = slot_state.replace(ballot, entry.clone());
        self.write_acceptance(config, ballot, slot, area, entry, cx);
    }

    /// Writes an acceptance to the disk, and requests the sync after which it is answered.
    fn write_acceptance(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        area: EntryArea,
        entry: LogEntry<A>,
        cx: &mut Context<'_, Self>,
    ) {
        // If the entry is later unreadable, a second copy shows if it was lost or never acknowledged.
        if config.settings().mirror {
            let [first, second] = record::mirrored_places(slot, area);
            cx.write(first, Record::Accepted { slot, ballot, entry: entry.clone() });
            cx.write(second, Record::Accepted { slot, ballot, entry });
        } else {
            cx.write(record::entry_place(slot, area), Record::Accepted { slot, ballot, entry });
        }
        self.acceptor.sync(Ticket::Accepted { ballot, slot }, cx);
        // Only a planted bug answers before the sync completes.
        if config.rules.may_reveal_acceptance(false) {
            self.answer_accept(config, ballot, slot, cx);
        }
    }

    /// Handles the sync that was requested for the acceptance of a slot in `ballot`.
    ///
    /// Meanwhile, a higher ballot may have replaced the entry. This sync may not cover the new record, which has
    /// a sync of its own. For example, ballots 1 and 2 both write slot 7: the first sync proves nothing about
    /// the entry of ballot 2, and an answer now could promise an entry that a power failure removes.
    pub(super) fn on_accept_durable(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        let is_covered = |current| config.rules.makes_durable(ballot, current);
        let Some(slot_state) =
            self.log.get_mut(slot).filter(|slot_state| is_covered(slot_state.ballot))
        else {
            // The entry was replaced, or a snapshot has removed the slot from the log.
            return cx.probe("paxos/stale-sync");
        };
        slot_state.is_durable = true;
        let accepted_in = slot_state.ballot;
        if slot_state.needs_reply && config.rules.may_reveal_acceptance(true) {
            self.answer_accept(config, accepted_in, slot, cx);
        }
    }

    /// Tells the leader that this node accepted its entry, if the promise that this implies is durable.
    /// Otherwise `send_deferred_replies` does it later. If this node is the leader, it counts its own vote.
    fn answer_accept(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        // The acceptance implies a promise for its ballot. Only a planted bug does not raise the promise that far.
        let implied_promise = ballot.min(self.acceptor.promised);
        if !config.rules.may_reveal_promise(self.acceptor.durable_copy_count(implied_promise)) {
            return;
        }
        if let Some(slot_state) = self.log.get_mut(slot) {
            slot_state.needs_reply = false;
        }
        if ballot.node == config.me() {
            self.election.usefulness.on_vote(ballot);
            self.on_own_acceptance(config, slot, cx);
            self.on_accepted(config, config.me(), ballot, slot, cx);
        } else {
            Self::send(config, ballot.node, Body::Accepted { ballot, slot }, cx);
        }
    }

    /// Refuses a ballot, and names the higher one that this node promised.
    pub(super) fn refuse(
        &self,
        config: &Config<R>,
        to: NodeId,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let body = Body::Nack { ballot, promised: self.acceptor.promised };
        Self::send(config, to, body, cx);
    }

    /// Raises the promise to `ballot`. If this node leads or prepares a lower ballot, it steps down.
    pub(super) fn raise_promise(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        if ballot <= self.acceptor.promised {
            return;
        }
        self.acceptor.promised = ballot;
        if self.own_ballot().is_some_and(|own_ballot| own_ballot < ballot) {
            self.step_down(config, StepDownReason::Superseded, cx);
        }
    }

    /// Writes the promise to the disk, one copy at a time.
    ///
    /// It always overwrites the older copy. `on_promise_copy_durable` calls this function again, which then
    /// writes the other copy. One copy therefore always holds a complete promise, though perhaps an earlier one.
    /// If the promise rises several times during a flush, only the latest value is written next.
    pub(super) fn flush_promise(&mut self, cx: &mut Context<'_, Self>) {
        let acceptor = &mut self.acceptor;
        let [first, second] = acceptor.promise_copies;
        let ballot = acceptor.promised;
        let longest_lease = acceptor.longest_lease;
        let is_saved =
            ballot.is_none() || first.min(second) >= SavedPromise { ballot, longest_lease };
        if acceptor.is_flushing_promise || !acceptor.is_boot_synced || is_saved {
            return;
        }
        acceptor.is_flushing_promise = true;
        let older_copy = u8::from(second < first);
        let record = Record::Promised { ballot, grant: longest_lease };
        cx.write(PROMISED[usize::from(older_copy)], record);
        acceptor.sync(Ticket::Promised { copy: older_copy, ballot }, cx);
    }

    /// Handles the sync of one copy of the promise, and begins to write the other copy if that is older.
    pub(super) fn on_promise_copy_durable(
        &mut self,
        config: &Config<R>,
        copy: u8,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        self.acceptor.is_flushing_promise = false;
        // The record may contain a longer lease, if the present one became shorter during the flush. That only makes
        // the next life wait longer than necessary.
        let longest_lease = self.acceptor.longest_lease;
        if let Some(content) = self.acceptor.promise_copies.get_mut(usize::from(copy)) {
            *content = SavedPromise { ballot, longest_lease };
        }
        self.flush_promise(cx);
        self.send_deferred_replies(config, cx);
    }

    /// Handles the sync requested by boot: replies may now rely on the records that boot read.
    pub(super) fn on_boot_synced(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        self.acceptor.is_boot_synced = true;
        self.flush_promise(cx);
        self.send_deferred_replies(config, cx);
        self.write_scheduled_pointer(config, cx);
        self.write_snapshot_if_newer(config, cx);
    }

    /// Sends the replies that waited for the promise to become durable.
    ///
    /// There are four kinds, which all rely on the same promise: prepare messages for this node's own ballot, the
    /// answer to another node's prepare message, the answer to a heartbeat, and acceptances. If a higher ballot has
    /// raised the promise since, replies for the lower one are dropped. Its leader repeats the message, and is then
    /// refused.
    pub(super) fn send_deferred_replies(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let promised = self.acceptor.promised;
        self.prepare_if_durable(config, cx);
        if !config.rules.may_reveal_promise(self.acceptor.durable_copy_count(promised)) {
            return;
        }
        if self.acceptor.deferred_promise.take_if(|reply| reply.ballot != promised).is_some() {
            cx.probe("paxos/stale-deferred-promise");
        }
        if let Some(DeferredPromise { ballot, first_slot }) = self.acceptor.deferred_promise.take()
        {
            let promise = self.build_promise(config, ballot, first_slot);
            Self::send(config, ballot.node, Body::Promise(promise), cx);
        }
        if self.acceptor.deferred_grant.take_if(|reply| reply.ballot != promised).is_some() {
            cx.probe("paxos/stale-deferred-grant");
        }
        if let Some(DeferredGrant { ballot, sequence }) = self.acceptor.deferred_grant.take() {
            Self::send(config, ballot.node, Body::Grant { ballot, sequence }, cx);
        }
        self.answer_deferred_accepts(config, promised, cx);
    }

    /// Sends the acceptances in `ballot` that became durable before their promise did. This is rare, because a
    /// prepare message normally arrives first.
    fn answer_deferred_accepts(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let start = self.log.start().0;
        let end = self.log.end().0;
        for slot in (start..end).map(LogSlot) {
            let is_deferred = |slot_state: &SlotState<A>| {
                slot_state.needs_reply && slot_state.is_durable && slot_state.ballot == ballot
            };
            if self.log.get(slot).is_some_and(is_deferred) {
                self.answer_accept(config, ballot, slot, cx);
            }
        }
    }

    /// Builds the promise for `ballot`. It reports what this node knows of each slot from `first_slot` on: a chosen
    /// entry, a loss, or the entry accepted in the highest ballot. Empty slots are left out.
    pub(super) fn build_promise(
        &self,
        config: &Config<R>,
        ballot: Ballot,
        first_slot: LogSlot,
    ) -> Box<Promise<A>> {
        let reports = self.log.iter_from(first_slot).filter_map(|(slot, slot_state)| {
            let entry = || slot_state.entry.clone();
            let accepted_in = config.rules.reported_ballot(config.me(), slot_state.ballot, ballot);
            let reported = if slot_state.is_chosen {
                ReportedEntry::Chosen { entry: entry() }
            } else if slot_state.is_faulty && config.rules.reports_lost_slots() {
                ReportedEntry::Faulty
            } else if !accepted_in.is_none() {
                ReportedEntry::Accepted { ballot: accepted_in, entry: entry() }
            } else {
                return None;
            };
            Some(SlotReport { slot, held: reported })
        });
        Box::new(Promise {
            ballot,
            first: first_slot,
            log_start: config.rules.log_start_told(self.log.start()),
            chosen_upto: self.last_applied,
            reports: reports.collect(),
        })
    }
}
