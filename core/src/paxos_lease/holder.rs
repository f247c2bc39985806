//! The holder: uses the lease while its own clock allows, and releases it on request.
//!
//! Every step checks the deadline first. The timer only ensures that a step happens when the lease expires, so
//! that the end is reported. An early, late or stale timer does no harm.

use super::fact::{Fact, LossReason};
use super::message::{Ballot, Message, Reply, Timer};
use super::proposer::{HeldLease, Phase};
use super::rules::Rules;
use super::{Config, PaxosLease};
use crate::{CallId, Context, Deadline, LocalTime, Window};

impl<R: Rules> PaxosLease<R> {
    /// Begins to use a new or renewed lease.
    pub(super) fn hold_lease(
        &mut self,
        ballot: Ballot,
        until: Deadline,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        self.proposer.held_lease = Some(HeldLease { ballot, until });
        cx.fact(Fact::Held { ballot, until });
        cx.arm(Timer::Expiry, Window::exactly(until.remaining(now)));
    }

    /// Ends the lease if it has expired. A renewal in progress continues, because the acceptors' promises
    /// remain valid.
    pub(super) fn end_if_expired(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        if self.held_ballot(config, now).is_none() {
            self.end_lease(LossReason::Expired, cx);
        }
    }

    /// Ends the lease, if one is held.
    fn end_lease(&mut self, reason: LossReason, cx: &mut Context<'_, Self>) {
        if let Some(HeldLease { ballot, .. }) = self.proposer.held_lease.take() {
            cx.cancel(Timer::Expiry);
            cx.fact(Fact::Lost { ballot, why: reason });
        }
    }

    /// Handles the expiry timer. It compares the deadline directly instead of asking `is_lease_live`: a planted bug
    /// in that rule would keep the lease forever. If time remains, the timer fired early and is armed again.
    pub(super) fn on_expiry(&mut self, now: LocalTime, cx: &mut Context<'_, Self>) {
        let Some(held) = self.proposer.held_lease else { return };
        if held.until.is_passed(now) {
            return self.end_lease(LossReason::Expired, cx);
        }
        cx.probe("paxos-lease/expiry-too-early");
        cx.arm(Timer::Expiry, Window::exactly(held.until.remaining(now)));
    }

    /// Handles a client's request for an action that only the holder may perform.
    pub(super) fn on_act(
        &mut self,
        config: &Config<R>,
        call_id: CallId,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        match self.held_ballot(config, now) {
            Some(ballot) => cx.reply(call_id, Reply::Acted { ballot }),
            None => self.reply_not_holder(call_id, now, cx),
        }
    }

    fn reply_not_holder(&self, call_id: CallId, now: LocalTime, cx: &mut Context<'_, Self>) {
        let owner = self.acceptor.live_ballot(now).map(|ballot| ballot.node);
        cx.reply(call_id, Reply::NotHolder { owner });
    }

    /// Handles a client's request to release the lease. The node stops using the lease before it tells any
    /// other node.
    ///
    /// If a renewal is in phase 2, some acceptors may have replaced the old ballot with that of the renewal.
    /// The node therefore releases both ballots. This is safe: neither is held now or later, because the
    /// renewal is abandoned and ballots are never used again. A release removes only records of these ballots,
    /// however late it arrives.
    pub(super) fn on_release_request(
        &mut self,
        config: &Config<R>,
        call_id: CallId,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(ballot) = self.held_ballot(config, now) else {
            return self.reply_not_holder(call_id, now, cx);
        };
        self.end_lease(LossReason::Released, cx);
        let attempt = self.proposer.attempt.take();
        let renewal = attempt
            .filter(|attempt| attempt.phase == Phase::Accepting)
            .map(|attempt| attempt.ballot);
        for ballot in [Some(ballot), renewal].into_iter().flatten() {
            Self::broadcast(config, Message::Release { ballot }, cx);
            self.on_release(config, ballot, now, cx);
        }
        // Give other nodes the first chance.
        cx.arm(Timer::Attempt, config.settings().attempt);
        cx.reply(call_id, Reply::Released { ballot });
    }
}
