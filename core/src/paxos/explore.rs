//! Exhaustive search: identifies messages that can no longer have an effect.
//!
//! The search drops such messages, so it need not try them in every order. Usually a message is moot because one side
//! has abandoned its ballot, or because the receiver already knows what it says. But a restart may make a node forget,
//! and a timer may make it repeat or give up. So the answer also depends on the events that the search may still try:
//! `restarts` and `fires` in [`PossibleEvents`].
//!
//! If [`Explorable::is_moot`] returns true, delivering the message has no observable effect, now or in any
//! later state. Two differences are ignored: counts of replies that no longer matter, and a delay before a
//! leader gives up, which can also happen if the refusals are late.
//!
//! While a node runs, its promise and its last applied slot only grow, and an abandoned ballot is never used
//! again. The code asks the rules if old ballots are refused and if late replies count. If a planted bug
//! changes these rules, the messages are kept.
//!
//! For the election, only messages of the current round are kept. They affect only when a node tries to lead.
//! Messages from a node's earlier life are dropped, although a round of its next life may have the same number.
//!
//! Messages that grant leases are always kept. So are fetches, because the answer may grow.

use super::message::{Ballot, Body, Ticket};
use super::rules::{ReplyCount, Rules};
use super::{Config, Paxos, Role};
use crate::consensus::{App, LogEntry, LogSlot};
use crate::{Explorable, NodeId, PendingMessage, PossibleEvents};

/// A ballot above all ballots in use. A rule may still return a higher one.
const ABOVE_ALL: Ballot = Ballot { round: u64::MAX / 2, node: NodeId(u8::MAX) };

impl<A: App, R: Rules> Explorable for Paxos<A, R> {
    fn is_moot(&self, config: &Config<R>, pending: &PendingMessage<'_, Self>) -> bool {
        let PendingMessage { from, message, sender, .. } = pending;
        let sender_events = pending.senders;
        let receiver_events = pending.receivers;
        let uses_leases = config.settings().lease.is_some();
        // Without further rounds, the receiver never notices that a node has not answered.
        let ignores_silence = !uses_leases && !receiver_events.fires;
        let sender_abandoned = |ballot| is_abandoned(config, *sender, sender_events, ballot);
        let receiver_abandoned = |ballot| is_abandoned(config, Some(self), receiver_events, ballot);
        match &message.body {
            Body::Ask { round } => {
                !sender_events.fires
                    || sender.is_some_and(|asker| !asker.election.is_current_round(*round))
            }
            Body::TakeOver { .. } => false,
            Body::Tell { round, .. } => {
                !receiver_events.fires || !self.election.is_current_round(*round)
            }
            Body::Prepare { ballot, .. } => {
                // The sender's heartbeat raises the promise in the same way.
                sender.is_some_and(|sender| sender.leads_without_open_slots(*ballot))
                    || (self.has_promised(config, *ballot, receiver_events)
                        && sender_abandoned(*ballot))
            }
            Body::Promise(promise) => {
                receiver_abandoned(promise.ballot)
                    || (ignores_silence && self.leads_without_open_slots(promise.ballot))
            }
            Body::Nack { ballot, promised } => receiver_abandoned(*ballot) || promised <= ballot,
            Body::Accept { ballot, slot, entry, chosen_upto } => {
                !receiver_events.restarts
                    && *chosen_upto <= self.last_applied
                    && self.needs_no_accept(config, pending, *ballot, *slot, entry)
            }
            Body::Accepted { ballot, slot } => {
                receiver_abandoned(*ballot)
                    || (ignores_silence && self.needs_no_vote(config, *ballot, *slot, from.node))
            }
            Body::AlreadyChosen { ballot, log_start } => {
                receiver_abandoned(*ballot)
                    || (ignores_silence && *log_start <= self.last_applied.next())
            }
            Body::Heartbeat { ballot, chosen_upto, .. } => {
                !receiver_events.restarts
                    && *chosen_upto <= self.last_applied
                    && self.needs_no_heartbeat(config, pending, *ballot)
            }
            Body::Grant { ballot, .. } => receiver_abandoned(*ballot) || ignores_silence,
            Body::Release { .. } => !uses_leases,
            Body::Fetch { .. } => false,
            Body::Chosen(batch) => {
                let end = batch.first.plus(batch.entries.len() as u64);
                !receiver_events.restarts && end <= self.last_applied.next()
            }
            Body::Snapshot(snapshot) => {
                !receiver_events.restarts
                    && !config.rules.may_install(self.last_applied, snapshot.applied)
            }
        }
    }

    /// Election answers, and grants without a lease, take effect only at the end of a round. A late answer is
    /// equivalent to a late question or heartbeat.
    fn is_urgent(&self, config: &Config<R>, pending: &PendingMessage<'_, Self>) -> bool {
        match &pending.message.body {
            Body::Tell { round, .. } => self.election.is_current_round(*round),
            Body::Grant { .. } => config.settings().lease.is_none(),
            _ => false,
        }
    }

    /// If the process cannot crash, a completed sync only causes messages to be sent, and those may be delayed
    /// anyway. The exception is the leader, which counts its own acceptance immediately.
    fn completes_at_once(
        &self,
        config: &Config<R>,
        ticket: &Ticket,
        own_events: PossibleEvents,
    ) -> bool {
        let counts_itself =
            matches!(ticket, Ticket::Accepted { ballot, .. } if ballot.node == config.me());
        let is_log_sync =
            matches!(ticket, Ticket::Booted | Ticket::Promised { .. } | Ticket::Accepted { .. });
        !own_events.restarts && is_log_sync && !counts_itself
    }
}

/// Returns true if the ballot's owner has abandoned it and counts no more replies to it.
fn is_abandoned<A: App, R: Rules>(
    config: &Config<R>,
    owner: Option<&Paxos<A, R>>,
    possible_events: PossibleEvents,
    ballot: Ballot,
) -> bool {
    let rules = &config.rules;
    let counts_old_replies =
        rules.counts_reply(ABOVE_ALL, ballot) || rules.counts_vote(ABOVE_ALL, ballot);
    let raises_ballot = rules.ballot_after_refusal(Ballot::NONE, ABOVE_ALL) != Ballot::NONE;
    // A ballot is used only after its promise is durable, so the owner's next life does not use it again.
    let reuses_ballot =
        possible_events.restarts && (rules.may_use_ballot(0) || rules.may_use_ballot(1));
    let has_abandoned = |owner: &Paxos<A, R>| {
        owner.own_ballot() != Some(ballot) && owner.acceptor.promised >= ballot
    };
    !counts_old_replies && !raises_ballot && !reuses_ballot && owner.is_none_or(has_abandoned)
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Returns true if a heartbeat does not raise the promise here and its answer changes nothing at the leader. Either
    /// the leader has abandoned the ballot, or it begins no further round, in which it would miss the answer.
    fn needs_no_heartbeat(
        &self,
        config: &Config<R>,
        pending: &PendingMessage<'_, Self>,
        ballot: Ballot,
    ) -> bool {
        let sender_events = pending.senders;
        let receiver_events = pending.receivers;
        let ignores_answer = is_abandoned(config, pending.sender, sender_events, ballot)
            || (!sender_events.fires && ballot == self.acceptor.promised);
        config.settings().lease.is_none()
            && self.has_promised(config, ballot, receiver_events)
            && ignores_answer
    }

    /// Returns true if an accept message changes nothing here and its answer changes nothing at the leader. Either this
    /// node refuses it and the leader has abandoned the ballot, or this node has already accepted the entry and the
    /// leader needs no further answer.
    fn needs_no_accept(
        &self,
        config: &Config<R>,
        pending: &PendingMessage<'_, Self>,
        ballot: Ballot,
        slot: LogSlot,
        entry: &LogEntry<A>,
    ) -> bool {
        let PendingMessage { sender, senders: sender_events, receivers: receiver_events, .. } =
            *pending;
        let is_abandoned = is_abandoned(config, sender, sender_events, ballot);
        if is_abandoned && self.always_refuses(config, ballot, receiver_events) {
            return true;
        }
        let needs_no_vote = |leader: &Self| leader.needs_no_vote(config, ballot, slot, config.me());
        let needs_answer = sender_events.fires || config.settings().lease.is_some();
        (is_abandoned || sender.is_some_and(needs_no_vote))
            && !needs_answer
            && self.has_answered(ballot, slot, entry)
    }

    /// Returns the promise that lasts for the rest of this life, or forever if the process may restart.
    fn lasting_promise(&self, possible_events: PossibleEvents) -> Ballot {
        let [first, second] = self.acceptor.promise_copies.map(|copy| copy.ballot);
        match possible_events.restarts {
            false => self.acceptor.promised,
            true if self.acceptor.is_boot_synced => first.max(second),
            true => Ballot::NONE,
        }
    }

    /// Returns true if a prepare for `ballot` does not raise the promise, now or later.
    fn has_promised(
        &self,
        config: &Config<R>,
        ballot: Ballot,
        possible_events: PossibleEvents,
    ) -> bool {
        let promised = self.lasting_promise(possible_events);
        promised == ballot || !config.rules.may_promise(promised, ballot)
    }

    /// Returns true if an accept in `ballot` is refused, now and later.
    fn always_refuses(
        &self,
        config: &Config<R>,
        ballot: Ballot,
        possible_events: PossibleEvents,
    ) -> bool {
        !config.rules.may_accept(self.lasting_promise(possible_events), ballot)
    }

    /// Returns true if this entry was durably accepted in `ballot` and the leader was answered.
    fn has_answered(&self, ballot: Ballot, slot: LogSlot, entry: &LogEntry<A>) -> bool {
        self.log.get(slot).is_some_and(|slot_state| {
            slot_state.ballot == ballot
                && slot_state.entry == *entry
                && slot_state.is_durable
                && !slot_state.needs_reply
        })
    }

    /// Returns true if this node leads in `ballot` and needs no more promises.
    fn leads_without_open_slots(&self, ballot: Ballot) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.ballot == ballot && leader.phase1.is_none())
    }

    /// Returns true if this node leads in `ballot` and does not need the vote of `from` for the slot.
    fn needs_no_vote(
        &self,
        config: &Config<R>,
        ballot: Ballot,
        slot: LogSlot,
        from: NodeId,
    ) -> bool {
        let counts_duplicates =
            config.rules.is_quorum(ReplyCount::ONLY_DUPLICATES, config.settings().members);
        !counts_duplicates
            && matches!(&self.role, Role::Leader(leader)
                if leader.ballot == ballot && leader.needs_no_vote(slot, from))
    }
}
