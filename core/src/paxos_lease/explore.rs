//! Exhaustive search: identifies messages that can no longer have an effect.
//!
//! If [`Explorable::is_moot`] returns true, delivering the message has no observable effect, now or in any
//! later state. Only counts of replies that no longer matter may differ. For example, a promise for an attempt that
//! has ended is ignored whenever it arrives, so the search need not try every moment.
//!
//! While an acceptor runs, its promise only grows, and an abandoned ballot is never used again. The code asks
//! the rules about both. If a planted bug changes these rules, the messages are kept.
//!
//! Three kinds of messages are always kept: those that could be dropped only because of the time; requests to
//! an acceptor that may restart, because it forgets its promises; and duplicate accepts, which extend the
//! record.

use super::message::{Ballot, Message, StartNumber, Started};
use super::proposer::{Attempt, Phase};
use super::rules::Rules;
use super::{Config, PaxosLease};
use crate::{Explorable, NodeId, PendingMessage, PossibleEvents, ReplyCount};

impl<R: Rules> Explorable for PaxosLease<R> {
    /// A request has no effect if it changes nothing at the acceptor and its sender would ignore the answer. A reply
    /// has no effect if the proposer ignores it or has already counted it.
    fn is_moot(&self, config: &Config<R>, pending: &PendingMessage<'_, Self>) -> bool {
        let PendingMessage { from, message, sender, .. } = pending;
        let sender_events = pending.senders;
        let receiver_events = pending.receivers;
        let receiver_abandoned = |ballot| is_abandoned(config, Some(self), receiver_events, ballot);
        // If the sender has abandoned the ballot, any answer to it has no effect.
        let sender_abandoned = |ballot| is_abandoned(config, *sender, sender_events, ballot);
        match **message {
            // The acceptor has already promised this ballot, or refuses it for the rest of its life.
            Message::Prepare { ballot, .. } => {
                let rules = &config.rules;
                let promised = self.acceptor.promised;
                let promise_stays = promised == ballot || !rules.may_promise(promised, ballot);
                !receiver_events.restarts
                    && promise_never_decreases(config)
                    && promise_stays
                    && sender_abandoned(ballot)
            }
            Message::Accept { ballot, .. } => {
                self.always_refuses(config, ballot, receiver_events) && sender_abandoned(ballot)
            }
            // The release matches no recorded lease, and none that may be recorded later.
            Message::Release { ballot } => {
                let is_released = |recorded| config.rules.is_released(recorded, ballot);
                self.always_refuses(config, ballot, receiver_events)
                    && !self.acceptor.recorded.iter().any(|recorded| is_released(recorded.ballot))
                    && !later_ballots(ballot).into_iter().any(is_released)
            }
            Message::Promise { ballot, live: live_ballot } => {
                let is_redundant = |attempt: &Attempt| {
                    // An attempt never returns to phase 1, and the lease that it renews does not change.
                    attempt.phase == Phase::Accepting
                        || !config.rules.is_open(live_ballot, attempt.renewed_ballot, config.me())
                        || is_already_counted(config, attempt, from.node)
                };
                receiver_abandoned(ballot)
                    || self.needs_no_reply(config, receiver_events, ballot, is_redundant)
            }
            Message::Accepted { ballot } => {
                let is_redundant = |attempt: &Attempt| {
                    attempt.phase == Phase::Accepting
                        && is_already_counted(config, attempt, from.node)
                };
                receiver_abandoned(ballot)
                    || self.needs_no_reply(config, receiver_events, ballot, is_redundant)
            }
            Message::Refused { ballot, .. } => receiver_abandoned(ballot),
        }
    }

    /// A node neither answers nor asks before the number of its start is durable. Messages that it misses until
    /// then may equally be delayed or lost. Only a restart could show if the number was durable.
    fn completes_at_once(&self, _: &Config<R>, _: &Started, own_events: PossibleEvents) -> bool {
        !own_events.restarts
    }
}

/// Returns examples of later ballots of the same owner, of this life and of later ones: the next ballots, which
/// a wrong rule could confuse with `ballot`, and the highest ones.
const fn later_ballots(ballot: Ballot) -> [Ballot; 6] {
    let Ballot { counter, restart, node } = ballot;
    let next = counter.saturating_add(1);
    let next_start = StartNumber(restart.0.saturating_add(1));
    let last = StartNumber(u32::MAX);
    [
        Ballot { counter: next, restart, node },
        Ballot { counter: u32::MAX, restart, node },
        Ballot { counter, restart: next_start, node },
        Ballot { counter: 1, restart: next_start, node },
        Ballot { counter: u32::MAX, restart: last, node },
        Ballot { counter: 1, restart: last, node },
    ]
}

/// Returns true if replies for `ballot` count only for its first use, and for no other ballot of its owner.
fn is_used_once<R: Rules>(
    config: &Config<R>,
    possible_events: PossibleEvents,
    ballot: Ballot,
) -> bool {
    let rules = &config.rules;
    // A ballot is used only after the number of the start is durable, so the next life does not use it again.
    let may_reuse = rules.may_use_ballot(false) || rules.may_propose_after_amnesia();
    let counts_later =
        later_ballots(ballot).into_iter().any(|later| rules.counts_reply(later, ballot));
    !(counts_later || possible_events.restarts && may_reuse)
}

/// Returns true if the ballot's owner has abandoned it and counts no more replies to it.
fn is_abandoned<R: Rules>(
    config: &Config<R>,
    owner: Option<&PaxosLease<R>>,
    possible_events: PossibleEvents,
    ballot: Ballot,
) -> bool {
    let has_abandoned = |owner: &PaxosLease<R>| {
        let still_counts = |attempt: Attempt| {
            attempt.ballot == ballot || config.rules.counts_reply(attempt.ballot, ballot)
        };
        // Every attempt raises the counter, which never decreases within a life.
        let is_past = owner.starts.current > ballot.restart
            || (owner.starts.current == ballot.restart
                && owner.proposer.highest_counter >= ballot.counter);
        is_past && !owner.proposer.attempt.is_some_and(still_counts)
    };
    is_used_once(config, possible_events, ballot) && owner.is_none_or(has_abandoned)
}

fn promise_never_decreases<R: Rules>(config: &Config<R>) -> bool {
    let high = Ballot { counter: u32::MAX, restart: StartNumber(u32::MAX), node: NodeId(u8::MAX) };
    let low = Ballot { counter: 1, restart: StartNumber(1), node: NodeId(0) };
    let rules = &config.rules;
    !rules.may_promise(high, low)
        && !rules.may_accept(high, low)
        && rules.promised_by_accepting(low, high) == high
}

/// Returns true if the reply of `from` is already counted, and a duplicate would not count again.
fn is_already_counted<R: Rules>(config: &Config<R>, attempt: &Attempt, from: NodeId) -> bool {
    !config.rules.is_quorum(ReplyCount::ONLY_DUPLICATES, config.settings().members)
        && attempt.replies.voters.contains(from)
}

impl<R: Rules> PaxosLease<R> {
    /// Returns true if an accept in `ballot` is refused for the rest of this life, and the process cannot
    /// restart.
    fn always_refuses(
        &self,
        config: &Config<R>,
        ballot: Ballot,
        possible_events: PossibleEvents,
    ) -> bool {
        !possible_events.restarts
            && promise_never_decreases(config)
            && !config.rules.may_accept(self.acceptor.promised, ballot)
    }

    /// Returns true if the attempt in `ballot` is in progress and `is_redundant` holds for it. The reply counts
    /// for no other attempt.
    fn needs_no_reply(
        &self,
        config: &Config<R>,
        possible_events: PossibleEvents,
        ballot: Ballot,
        is_redundant: impl Fn(&Attempt) -> bool,
    ) -> bool {
        let attempt = self.proposer.attempt.filter(|attempt| attempt.ballot == ballot);
        is_used_once(config, possible_events, ballot) && attempt.as_ref().is_some_and(is_redundant)
    }
}
