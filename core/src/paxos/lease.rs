//! Heartbeats, and the lease that lets the leader answer reads from its own state.
//!
//! A node that answers a heartbeat grants the leader a lease. For the configured span after it received the
//! heartbeat, it promises only ballots of the same owner, so it refuses even its own. If a majority granted one
//! heartbeat, the leader holds the lease for a shorter span after it *sent* that heartbeat. Only time spans on
//! one clock are compared. A restarted node has forgotten its grants, so it gives no promise for a full span.
//! Without leases this code does not read the clock, unless an earlier life granted leases.
//!
//! **Changed terms.** A node may restart with other lease terms or without leases. The necessary silence
//! depends on earlier grants. Each copy of the promise therefore records the longest grant. The node grants a
//! lease only after both copies are durable with that length.
//!
//! **Release.** A leader that gives up its ballot releases its grants, and the grantors may promise other
//! ballots at once. This is safe: the leader stopped answering reads before it sent the release, and it never
//! uses the ballot again, not even after a restart. Later grants to the same owner are for a higher ballot,
//! which an old release does not end. Messages may overtake each other, so a grantor ignores the heartbeats of a
//! released ballot, and a release answers the prepare message that the grant has left unanswered.

use super::acceptor::{DeferredGrant, DeferredPromise, LeaseGrant};
use super::message::{Ballot, Body};
use super::rules::{ReplyCount, Rules};
use super::{Config, Fact, Paxos, Role};
use crate::behaviour::EXPECTS_RELEASE_IN_ORDER;
use crate::consensus::App;
use crate::{Context, LocalTime, NodeId, StableHash};

/// A heartbeat that may still collect grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Heartbeat {
    /// Its number within the ballot.
    sequence: u64,
    /// The leader's clock before it sent the heartbeat to any node.
    sent_at: LocalTime,
    /// The nodes that granted a lease in answer to it.
    grants: ReplyCount,
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Sends a heartbeat if this node leads. The leader also grants itself.
    pub(super) fn send_heartbeat(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        leader.sequence = config.rules.next_heartbeat(leader.sequence);
        let ballot = leader.ballot;
        let sequence = leader.sequence;
        if let Some(lease) = config.settings().lease {
            let sent_at = cx.now();
            let grants = ReplyCount::default();
            leader.heartbeats =
                [Some(Heartbeat { sequence, sent_at, grants }), leader.heartbeats[0]];
            let until = sent_at.after(lease.grant);
            self.acceptor.latest_grant = Some(LeaseGrant { ballot, until, withheld_promise: None });
        }
        let chosen_upto = self.last_applied;
        Self::broadcast(config, &Body::Heartbeat { ballot, sequence, chosen_upto }, cx);
        self.add_grant(config, config.me(), sequence, cx);
    }

    /// Answers a heartbeat. The answer implies a promise, which must be durable first.
    ///
    /// The grant counts from now, although the answer may wait for the disk. That is safe, because the leader
    /// counts from an earlier time: the moment at which it sent the heartbeat.
    pub(super) fn on_heartbeat(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        sequence: u64,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.acceptor.is_voter || ballot.node != from {
            return;
        }
        if !config.rules.may_grant(self.acceptor.promised, ballot) {
            cx.probe("paxos/stale-heartbeat");
            self.refuse(config, from, ballot, cx);
            return;
        }
        if config.settings().lease.is_some() && self.follows_higher_than(ballot) {
            // A grant keeps this node from promising other ballots, including the one it considers elected. If
            // those two leaders do not hear each other, the grants would block the elected one forever.
            cx.probe("paxos/grants-no-more");
            return;
        }
        if ballot == self.acceptor.released && !cx.has_bug(EXPECTS_RELEASE_IN_ORDER) {
            // The release has overtaken this heartbeat, and nothing would end a new grant early.
            return;
        }
        self.raise_promise(config, ballot, cx);
        self.flush_promise(cx);
        if let Some(lease) = config.settings().lease {
            self.record_grant(ballot, cx.now().after(lease.grant));
        }
        if config.rules.may_reveal_promise(self.acceptor.durable_copy_count(ballot)) {
            Self::send(config, from, Body::Grant { ballot, sequence }, cx);
        } else {
            self.acceptor.deferred_grant = Some(DeferredGrant { ballot, sequence });
        }
    }

    /// Records a grant. A delayed copy of an earlier heartbeat must not shorten a later grant.
    fn record_grant(&mut self, ballot: Ballot, until: LocalTime) {
        match &mut self.acceptor.latest_grant {
            Some(earlier) if earlier.ballot == ballot => earlier.until = earlier.until.max(until),
            latest => *latest = Some(LeaseGrant { ballot, until, withheld_promise: None }),
        }
    }

    /// Handles the answer to a heartbeat. Without leases, it only shows that the node still follows this leader.
    pub(super) fn on_grant(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        ballot: Ballot,
        sequence: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if config.rules.counts_reply(leader.ballot, ballot) {
            leader.responders.insert(from);
            self.add_grant(config, from, sequence, cx);
        } else {
            cx.probe("paxos/stale-grant");
        }
    }

    /// Counts a grant. Once a majority granted one heartbeat, the lease is extended from the time when it was
    /// sent.
    fn add_grant(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        sequence: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let (Role::Leader(leader), Some(lease)) = (&mut self.role, config.settings().lease) else {
            return;
        };
        let mut heartbeats = leader.heartbeats.iter_mut().flatten();
        let Some(heartbeat) =
            heartbeats.find(|heartbeat| config.rules.counts_grant(heartbeat.sequence, sequence))
        else {
            return cx.probe("paxos/stale-grant-of-earlier-heartbeat");
        };
        heartbeat.grants.add(from);
        if !config.rules.may_hold(heartbeat.grants, config.settings().members) {
            return;
        }
        let begins_at = config.rules.lease_begins(heartbeat.sent_at, cx.now());
        let until = begins_at.after(config.rules.lease_usable(&lease));
        if leader.lease_until.is_none_or(|previous| previous < until) {
            leader.lease_until = Some(until);
            cx.fact(Fact::LeaseHeld { ballot: leader.ballot, until });
        }
    }

    /// Returns true if no lease forbids this node to promise a ballot of `candidate`, which may be this node. `now` is
    /// the result of [`Self::end_silence_if_over`].
    pub(super) fn lease_allows_promise(
        &self,
        config: &Config<R>,
        candidate: NodeId,
        now: Option<LocalTime>,
    ) -> bool {
        let Some(now) = now else {
            return true;
        };
        if self.acceptor.silent_until.is_some() {
            return false;
        }
        match self.acceptor.latest_grant {
            Some(LeaseGrant { ballot, until, .. }) if now < until => {
                !config.rules.grant_forbids(ballot.node, candidate)
            }
            _ => true,
        }
    }

    /// Ends the silence after a restart once its time is over. By then, the leases of earlier lives have ended, so the
    /// next life need not wait for them. Returns the clock reading, or `None` if no lease can forbid a promise. The
    /// clock is not read then.
    pub(super) fn end_silence_if_over(
        &mut self,
        config: &Config<R>,
        cx: &mut Context<'_, Self>,
    ) -> Option<LocalTime> {
        if config.settings().lease.is_none() && self.acceptor.silent_until.is_none() {
            return None;
        }
        let now = cx.now();
        if self.acceptor.silent_until.take_if(|until| now >= *until).is_some() {
            self.acceptor.longest_lease = config.lease_span();
        }
        Some(now)
    }

    /// Returns true if this node may answer reads from its own state. `now` must be read after the answer was
    /// computed.
    pub(super) fn may_read_locally(&self, config: &Config<R>, now: LocalTime) -> bool {
        let Role::Leader(leader) = &self.role else {
            return false;
        };
        config.rules.has_recovered(self.last_applied, leader.last_reported)
            && leader.lease_until.is_some_and(|until| config.rules.is_lease_live(now, until))
    }

    /// Releases the grants for a ballot that this node has just given up, so that the next leader need not wait
    /// for their end.
    pub(super) fn release_grants(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        had_lease: bool,
        cx: &mut Context<'_, Self>,
    ) {
        if config.settings().lease.is_none() {
            return;
        }
        if had_lease {
            cx.fact(Fact::LeaseLost { ballot });
        }
        self.forget_grant(config, ballot, cx);
        Self::broadcast(config, &Body::Release { ballot }, cx);
    }

    /// Handles the release of another node. The prepare message of its successor may have overtaken it.
    pub(super) fn on_release(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let withheld = self.forget_grant(config, ballot, cx).and_then(|it| it.withheld_promise);
        if let Some(DeferredPromise { ballot, first_slot }) = withheld
            && !cx.has_bug(EXPECTS_RELEASE_IN_ORDER)
        {
            self.on_prepare(config, ballot.node, ballot, first_slot, cx);
        }
    }

    /// Forgets the grant for a ballot that its owner has given up, and returns it.
    pub(super) fn forget_grant(
        &mut self,
        config: &Config<R>,
        ballot: Ballot,
        cx: &mut Context<'_, Self>,
    ) -> Option<LeaseGrant> {
        self.acceptor.released = self.acceptor.released.max(ballot);
        let latest = &mut self.acceptor.latest_grant;
        let forgotten = latest.take_if(|grant| config.rules.is_released(grant.ballot, ballot));
        if latest.is_some_and(|grant| grant.ballot.node == ballot.node && grant.ballot > ballot) {
            cx.probe("paxos/stale-release");
        }
        forgotten
    }
}
