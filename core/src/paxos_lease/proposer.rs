//! The proposer: asks for the lease, first for promises and then for acceptances.
//!
//! It also asks its own acceptor, without a message. An attempt ends when it succeeds or comes too late, when the
//! lease is released, or when the next one begins. Later replies are ignored. The proposer therefore learns higher
//! counters only from refusals of its current attempt. If the ballot of the next attempt is still too low, that
//! attempt is refused as well.

use super::message::{Ballot, Message, Timer};
use super::record::SavedTerms;
use super::rules::Rules;
use super::{Config, PaxosLease};
use crate::behaviour::GIVES_UP_AT_ONE_REFUSAL;
use crate::{Context, Deadline, LocalTime, NodeId, NodeSet, ReplyCount, Span, StableHash, Window};

/// The longest backoff, in grants. If all nodes have backed off, the lease may stay free for that long.
const MAX_GRANTS_OF_BACKOFF: u64 = 8;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Proposer {
    /// The highest counter that this life used, or that caused a refusal.
    pub(super) highest_counter: u32,
    pub(super) attempt: Option<Attempt>,
    /// The lease held here. It may have expired since the last step.
    pub(super) held_lease: Option<HeldLease>,
    /// An attempt that the next one has ended, while an answer to it could still be in time for its lease.
    #[stable_hash(skip)]
    abandoned: Option<Attempt>,
    /// The time that an attempt needs according to late answers. It only sets a timer, which a search fires at any time.
    #[stable_hash(skip)]
    slow_attempt_time: Span,
    /// The time that unanswered requests for acceptances add to the longest pause. A search uses only the shortest one.
    #[stable_hash(skip)]
    backoff: Span,
    #[stable_hash(skip)]
    pub(super) witnessed: WitnessedAttempts,
}

/// The speed of other nodes' attempts. The time from their request for a promise to that for an acceptance is a round trip.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct WitnessedAttempts {
    prepared: Option<(Ballot, LocalTime)>,
    /// The last two. A pause makes only one of them long.
    round_trips: [Span; 2],
}

impl WitnessedAttempts {
    pub(super) fn on_message(&mut self, message: &Message, now: LocalTime) {
        match *message {
            Message::Prepare { ballot, .. } => self.prepared = Some((ballot, now)),
            Message::Accept { ballot, .. } => {
                if let Some((_, prepared_at)) =
                    self.prepared.take_if(|(prepared, _)| *prepared == ballot)
                {
                    self.round_trips = [now.since(prepared_at), self.round_trips[0]];
                }
            }
            _ => {}
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct HeldLease {
    pub(super) ballot: Ballot,
    pub(super) until: Deadline,
}

/// An attempt to obtain or renew the lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Attempt {
    pub(super) ballot: Ballot,
    /// The ballot of the lease that this attempt renews, if any.
    pub(super) renewed_ballot: Option<Ballot>,
    /// The end of the requested lease, counted from before the first request.
    pub(super) requested_until: Deadline,
    pub(super) phase: Phase,
    /// The valid replies in this phase.
    pub(super) replies: ReplyCount,
    /// In phase 2, the majority that has promised. It is empty once one of them has refused: the attempt has then lost to a
    /// higher ballot, and does not lack answers. This only sets a timer.
    #[stable_hash(skip)]
    supporters: NodeSet,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) enum Phase {
    /// Waiting for promises.
    Preparing,
    /// Waiting for acceptances.
    Accepting,
}

impl<R: Rules> PaxosLease<R> {
    /// Begins an attempt to obtain the lease, or to renew it if this node holds it. A node that knows of another holder
    /// does not begin, because its higher ballot would make the acceptors refuse the holder's renewal.
    ///
    /// The end of the requested lease is fixed here, before any acceptor can record it. The holder therefore stops
    /// before the first of these records expires.
    pub(super) fn on_attempt(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        cx.arm(Timer::Attempt, self.pause_between_attempts(config));
        if let Some(attempt) = self.proposer.attempt.take() {
            cx.probe("paxos-lease/attempt-abandoned");
            self.back_off(config, attempt);
            self.proposer.abandoned.take_if(|earlier| earlier.requested_until.is_passed(now));
            self.proposer.abandoned.get_or_insert(attempt);
        }
        let me = config.me();
        let renewed_ballot = self.held_ballot(config, now);
        let is_taken = renewed_ballot.is_none()
            && self.acceptor.live_ballot(now).is_some_and(|ballot| ballot.node != me);
        let may_ask = self.starts.known
            && self.saved_terms == SavedTerms::Durable
            && config.rules.may_use_ballot(self.starts.durable);
        if is_taken {
            self.proposer.slow_attempt_time =
                config.rules.attempt_time_of_bystander(self.proposer.slow_attempt_time);
            self.proposer.backoff = config.rules.attempt_time_of_bystander(self.proposer.backoff);
        }
        if is_taken || !may_ask {
            return;
        }
        // The first attempts after the loss of a holder would otherwise abandon each other, and leave a lease that no node holds.
        let [last, earlier] = core::mem::take(&mut self.proposer.witnessed).round_trips;
        let witnessed_time = last.min(earlier).times(3).min(config.terms().hold());
        if witnessed_time > self.proposer.slow_attempt_time.max(config.settings().attempt.min)
            && config.rules.learns_from_others()
        {
            self.proposer.slow_attempt_time = witnessed_time;
            cx.arm(Timer::Attempt, self.pause_between_attempts(config));
        }
        let highest = self.proposer.highest_counter.max(self.acceptor.promised.counter);
        let Some(counter) = highest.checked_add(1) else {
            // A ballot must not be used twice. After a restart, new ballots are available.
            return cx.halt("no unused ballot is left");
        };
        let ballot = Ballot { counter, restart: self.starts.current, node: me };
        let requested_until = Deadline::after(now, config.rules.hold_duration(config.terms()));
        self.proposer.highest_counter = counter;
        self.proposer.attempt = Some(Attempt {
            ballot,
            renewed_ballot,
            requested_until,
            phase: Phase::Preparing,
            replies: ReplyCount::NONE,
            supporters: NodeSet::EMPTY,
        });
        if config.rules.renews_before_quorum()
            && let Some(renewed_ballot) = renewed_ballot
        {
            self.hold_lease(renewed_ballot, requested_until, now, cx);
        }
        let terms = *config.terms();
        Self::broadcast(config, Message::Prepare { ballot, terms }, cx);
        if let Some(answer) = self.on_prepare(config, ballot, now, cx) {
            self.on_answer(config, config.me(), answer, now, cx);
        }
    }

    /// Makes a node ask less often if it has abandoned an attempt in phase 2 for a lack of answers. Each such attempt blocks the
    /// lease for a whole grant, and a node that hears no acceptances would win as many attempts as the others. A holder must
    /// hurry instead.
    fn back_off(&mut self, config: &Config<R>, abandoned: Attempt) {
        let is_holder = self.proposer.held_lease.is_some();
        if !abandoned.supporters.is_empty() && !is_holder && config.rules.backs_off() {
            let grant = config.terms().grant;
            let longest = grant.times(MAX_GRANTS_OF_BACKOFF);
            self.proposer.backoff = (self.proposer.backoff.times(2) + grant).min(longest);
        }
    }

    /// Returns the configured pause, or a longer one in which each node has room for a slow attempt. It includes the backoff.
    fn pause_between_attempts(&self, config: &Config<R>) -> Window {
        let mut pause = config.settings().attempt;
        let min = self.proposer.slow_attempt_time;
        if min > pause.min {
            let room = min.times(u64::from(config.settings().members) + 1);
            pause = Window { min, max: pause.max.max(room) };
        }
        Window { max: pause.max + self.proposer.backoff, ..pause }
    }

    /// Measures the answer of another node. An answer to an abandoned attempt shows that attempts need more time, and a fast
    /// answer shows that they no longer do. No attempt needs more time than its lease lasts.
    fn measure_answer(&mut self, config: &Config<R>, ballot: Ballot, now: LocalTime) {
        let hold = config.terms().hold();
        let took = |attempt: Attempt| hold - attempt.requested_until.remaining(now);
        let proposer = &mut self.proposer;
        if let Some(attempt) = proposer.abandoned.take_if(|attempt| attempt.ballot == ballot) {
            proposer.slow_attempt_time = took(attempt).times(3).min(hold);
        } else if let Some(attempt) = proposer.attempt.filter(|attempt| attempt.ballot == ballot) {
            proposer.slow_attempt_time = took(attempt).times(3).min(proposer.slow_attempt_time);
        }
    }

    /// Handles the answer of an acceptor, which may be this node's own.
    pub(super) fn on_answer(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        answer: Message,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        match answer {
            _ if from == config.me() => {}
            Message::Promise { ballot, .. } => self.measure_answer(config, ballot, now),
            Message::Accepted { ballot } => {
                // Even a late acceptance shows that this node can hear them.
                self.proposer.backoff = Span::ZERO;
                self.measure_answer(config, ballot, now);
            }
            // Two nodes whose attempts overlap get nothing else.
            Message::Refused { ballot, .. } if config.rules.learns_from_others() => {
                self.measure_answer(config, ballot, now)
            }
            _ => {}
        }
        match answer {
            Message::Promise { ballot, live } => {
                self.on_promise(config, from, ballot, live, now, cx)
            }
            Message::Accepted { ballot } => self.on_accepted(config, from, ballot, now, cx),
            Message::Refused { ballot, promised } => {
                self.on_refused(config, from, ballot, promised, cx)
            }
            Message::Prepare { .. } | Message::Accept { .. } | Message::Release { .. } => {}
        }
    }

    /// Returns the current attempt, if a reply that names `reply_ballot` counts for it.
    fn answered_attempt(
        &self,
        config: &Config<R>,
        reply_ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) -> Option<Attempt> {
        let attempt = self.proposer.attempt?;
        if config.rules.counts_reply(attempt.ballot, reply_ballot) {
            return Some(attempt);
        }
        if reply_ballot.restart == attempt.ballot.restart {
            cx.probe("paxos-lease/stale-reply");
        } else {
            cx.probe("paxos-lease/stale-reply-to-earlier-life");
        }
        None
    }

    /// Counts a reply. Returns true if a majority has replied.
    fn add_reply(&mut self, config: &Config<R>, mut attempt: Attempt, from: NodeId) -> bool {
        attempt.replies.add(from);
        self.proposer.attempt = Some(attempt);
        let members = config.settings().members;
        match attempt.phase {
            Phase::Preparing => config.rules.may_ask_to_record(attempt.replies, members),
            Phase::Accepting => config.rules.is_quorum(attempt.replies, members),
        }
    }

    /// Returns the end of the requested lease, or `None` if it has already passed.
    fn lease_end(&self, config: &Config<R>, attempt: &Attempt, now: LocalTime) -> Option<Deadline> {
        let hold = config.rules.hold_duration(config.terms());
        let until = config.rules.deadline(attempt.requested_until, now, hold);
        config.rules.is_lease_live(until, now).then_some(until)
    }

    /// Counts a promise. Begins phase 2 once a majority has promised and reported no other lease.
    ///
    /// A promise that reports another lease is not counted, but the attempt continues: the other acceptors may still be
    /// a majority.
    fn on_promise(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        live_ballot: Option<Ballot>,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        let attempt = self.answered_attempt(config, ballot, cx);
        let Some(mut attempt) = attempt.filter(|attempt| attempt.phase == Phase::Preparing) else {
            return;
        };
        if !config.rules.is_open(live_ballot, attempt.renewed_ballot, config.me()) {
            cx.probe("paxos-lease/taken");
            return;
        }
        if !self.add_reply(config, attempt, from) {
            return;
        }
        if self.lease_end(config, &attempt, now).is_none() {
            cx.probe("paxos-lease/promised-too-late");
            self.proposer.attempt = None;
            return;
        }
        let end_from_now = Deadline::after(now, config.rules.hold_duration(config.terms()));
        attempt.requested_until =
            config.rules.end_to_request(attempt.requested_until, end_from_now);
        attempt.phase = Phase::Accepting;
        attempt.supporters = attempt.replies.voters;
        attempt.supporters.insert(from);
        attempt.replies = ReplyCount::NONE;
        self.proposer.attempt = Some(attempt);
        let ballot = attempt.ballot;
        let terms = *config.terms();
        Self::broadcast(config, Message::Accept { ballot, terms }, cx);
        if let Some(answer) = self.on_accept(config, ballot, now, cx) {
            self.on_answer(config, config.me(), answer, now, cx);
        }
    }

    /// Counts an acceptance. This node holds the lease once a majority has accepted, if time remains.
    fn on_accepted(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        let attempt = self.answered_attempt(config, ballot, cx);
        let Some(attempt) = attempt.filter(|attempt| attempt.phase == Phase::Accepting) else {
            return;
        };
        if !self.add_reply(config, attempt, from) {
            return;
        }
        self.proposer.attempt = None;
        let Some(until) = self.lease_end(config, &attempt, now) else {
            cx.probe("paxos-lease/accepted-too-late");
            return;
        };
        self.hold_lease(attempt.ballot, until, now, cx);
        cx.arm(Timer::Attempt, config.settings().renewal);
    }

    /// Learns the higher counter of a refusal. The attempt continues, because the other acceptors may still be a majority. A
    /// node whose own requests reach no other node keeps raising its promise, and refuses many ballots that the others accept.
    fn on_refused(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        promised: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(attempt) = self.answered_attempt(config, ballot, cx) else { return };
        self.proposer.highest_counter = self.proposer.highest_counter.max(promised.counter);
        if cx.has_bug(GIVES_UP_AT_ONE_REFUSAL) {
            self.proposer.attempt = None;
        } else if attempt.supporters.contains(from) {
            self.proposer.attempt = Some(Attempt { supporters: NodeSet::EMPTY, ..attempt });
        }
    }
}
