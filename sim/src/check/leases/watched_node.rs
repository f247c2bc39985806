//! The state of one node, derived from its messages, its inputs and its clock.

use super::{Ballot, LeaseAttempt, LeaseParameters};
use crate::cluster::clock::TrueTime;
use interregnum_core::{
    CallId, Deadline, FingerprintHasher, LocalTime, NodeId, NodeSet, Span, StableHash,
};

/// The number of a node's latest ballots that are kept to explain an invalid claim.
const REMEMBERED_BALLOTS: usize = 64;

/// A granted lease. It excludes all nodes but the owner.
#[derive(Clone, Copy, Debug)]
pub(super) struct Grant<B> {
    pub(super) ballot: B,
    pub(super) owner: NodeId,
    /// The end of the grant on the node's own clock.
    pub(super) until: Deadline,
    /// False if the node may have been silent when it requested the lease from others. Then it may not have granted the
    /// lease to itself.
    pub(super) is_certain: bool,
    /// True if the node is down. It then answers no node, whatever its clock shows.
    pub(super) is_down: bool,
    /// The time at which the grant began.
    pub(super) since: TrueTime,
}

impl<B> Grant<B> {
    pub(super) fn is_active(&self, local_now: LocalTime) -> bool {
        self.is_down || !self.until.is_passed(local_now)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct ClaimedLease<B> {
    pub(super) ballot: B,
    pub(super) until: Deadline,
    /// The nodes that certainly excluded all others in the holder's favour when the claim began.
    pub(super) certain_grantors: NodeSet,
    pub(super) since: TrueTime,
}

/// The latest request that a node has sent to get the lease for itself.
#[derive(Clone, Copy, Debug, StableHash)]
pub(super) struct OwnRequest<B> {
    pub(super) attempt: LeaseAttempt<B>,
    /// The time until which the node may hold the lease.
    pub(super) until: Deadline,
    /// True if the node also asked others for a grant, and so granted the lease to itself.
    has_granted: bool,
}

/// The state of one node, as the check knows it: its claims and promises, and how long it must be silent.
#[derive(Clone, Debug)]
pub(super) struct WatchedNode<B> {
    /// The latest lease that the node has claimed and not given up. It may have expired.
    pub(super) claim: Option<ClaimedLease<B>>,
    /// The leases that the node granted, latest last. A replaced grant still excludes other nodes. The holder of the
    /// later grant is judged separately.
    pub(super) grants: Vec<Grant<B>>,
    /// The latest request. It replaces earlier ones.
    pub(super) request: Option<OwnRequest<B>>,
    /// The latest ballots in which the node asked, oldest first, each with true if it was released.
    requested_ballots: Vec<(B, bool)>,
    /// The requests that the node may still answer with a grant, each with the time at which that grant would end.
    answerable_requests: Vec<(LeaseAttempt<B>, Deadline)>,
    /// The highest ballot that the node is known to have promised since its latest start.
    promised_ballot: Option<B>,
    /// The end of the silence after a restart.
    pub(super) silent_until: Deadline,
    /// The time of the latest start.
    pub(super) started_at: TrueTime,
    /// The latest possible end of the silence after any restart. The node may be silent until then if it found that it
    /// had run before.
    may_be_silent_until: Deadline,
    /// True if the node has started at least once.
    has_run: bool,
    /// The time for which the node must be silent if it restarts now. It is zero until the node takes part.
    silence_after_restart: Span,
    /// The call that the current step received, with the time.
    pub(super) current_call: Option<(CallId, TrueTime)>,
    pub(super) parameters: LeaseParameters,
}

impl<B> WatchedNode<B> {
    /// Creates the state of a node that has not started yet.
    pub(super) const fn new(parameters: LeaseParameters) -> Self {
        Self {
            claim: None,
            grants: Vec::new(),
            request: None,
            requested_ballots: Vec::new(),
            answerable_requests: Vec::new(),
            promised_ballot: None,
            silent_until: Deadline::PASSED,
            started_at: TrueTime::ZERO,
            may_be_silent_until: Deadline::PASSED,
            has_run: false,
            silence_after_restart: Span::ZERO,
            current_call: None,
            parameters,
        }
    }
}

/// Expired state is left out, and clock readings are relative to the current reading.
impl<B: Ballot> StableHash for WatchedNode<B> {
    fn fold(&self, into: &mut FingerprintHasher) {
        let now = into.reference_time();
        let Self {
            claim, grants, request, answerable_requests, promised_ballot, silent_until, ..
        } = self;
        let Self { may_be_silent_until, has_run, silence_after_restart, current_call, .. } = self;
        let claim = claim.filter(|claim| !claim.until.is_passed(now));
        claim
            .map(|ClaimedLease { ballot, until, certain_grantors, since: _ }| {
                (ballot, until, certain_grantors)
            })
            .fold(into);
        let active_grants = || grants.iter().filter(|grant| grant.is_active(now));
        active_grants().count().fold(into);
        for Grant { ballot, owner: _, until, is_certain, is_down, since: _ } in active_grants() {
            // If the node is down, the grant's time begins again with the next start.
            (*ballot, if *is_down { Deadline::PASSED } else { *until }, *is_certain, *is_down)
                .fold(into);
        }
        (*request, *promised_ballot).fold(into);
        let answerable = || answerable_requests.iter().filter(|(_, until)| !until.is_passed(now));
        answerable().count().fold(into);
        for request in answerable() {
            request.fold(into);
        }
        (*silent_until, *may_be_silent_until, *has_run, *silence_after_restart).fold(into);
        current_call.map(|(call, _)| call).fold(into);
    }
}

impl<B: Ballot> WatchedNode<B> {
    /// Records that the node takes part in leases, so its own parameters apply after the next restart. While it must
    /// still be silent, the grants of an earlier life may last longer.
    pub(super) fn on_participation(&mut self, local_now: LocalTime) {
        let silence = self.parameters.silence;
        let is_silent = !self.silent_until.is_passed(local_now);
        self.silence_after_restart =
            if is_silent { self.silence_after_restart.max(silence) } else { silence };
    }

    /// Returns the time until which the node may hold the lease of `ballot`. Returns `None` if this ballot is neither
    /// its latest request nor a lease that it claims.
    pub(super) fn hold_limit(&self, ballot: B, local_now: LocalTime) -> Option<Deadline> {
        let request = self
            .request
            .filter(|request| request.attempt.ballot == ballot)
            .map(|request| request.until);
        let claim =
            self.claim.filter(|claim| claim.ballot == ballot && !claim.until.is_passed(local_now));
        request.or(claim.map(|claim| claim.until))
    }

    /// Returns the node's grants to `node`, each as a start time and a description.
    pub(super) fn describe_grants_to(
        &self,
        node: NodeId,
        local_now: LocalTime,
    ) -> impl Iterator<Item = (TrueTime, String)> + use<'_, B> {
        let grants = self.grants.iter().filter(move |grant| grant.owner == node);
        grants.map(move |grant| {
            let ballot = grant.ballot;
            let remaining = grant.until.remaining(local_now);
            (grant.since, format!("granted {ballot}, for another {remaining} on its clock"))
        })
    }

    /// Processes a request of the node for the lease. Returns true if the node now grants the lease to itself. It does
    /// so if `asks_for_grants` is true, unless it has promised a higher ballot or must be silent. A pause can separate
    /// two messages of one step. The first message gives the time of the step.
    pub(super) fn on_request(
        &mut self,
        local_now: LocalTime,
        attempt: LeaseAttempt<B>,
        may_hold_until: Deadline,
        asks_for_grants: bool,
    ) -> bool {
        self.on_participation(local_now);
        if self.request.is_none_or(|request| request.attempt.ballot != attempt.ballot) {
            if self.requested_ballots.len() == REMEMBERED_BALLOTS {
                self.requested_ballots.remove(0);
            }
            self.requested_ballots.push((attempt.ballot, false));
        }
        let new_request = OwnRequest { attempt, until: may_hold_until, has_granted: false };
        let request = self.request.get_or_insert(new_request);
        if request.attempt != attempt {
            *request = new_request;
        }
        let can_grant = self.promised_ballot.is_none_or(|promised| promised <= attempt.ballot);
        if !can_grant || !self.silent_until.is_passed(local_now) {
            return false;
        }
        self.promised_ballot = Some(attempt.ballot);
        let grants_now = asks_for_grants && !request.has_granted;
        request.has_granted |= asks_for_grants;
        grants_now
    }

    /// Records that the node has given up its ballot.
    pub(super) fn on_own_release(&mut self, ballot: B) {
        self.request = None;
        for (requested, is_released) in &mut self.requested_ballots {
            *is_released |= *requested == ballot;
        }
    }

    /// Returns the reason why the node may not hold the lease of `ballot`, to follow the words "a lease that".
    pub(super) fn describe_unrequested(&self, ballot: B) -> &'static str {
        match self.requested_ballots.iter().find(|(requested, _)| *requested == ballot) {
            Some((_, true)) => "it has released",
            Some((_, false)) => "it has given up asking for",
            None if self.requested_ballots.len() < REMEMBERED_BALLOTS => "it never asked for",
            None => "it has not asked for recently",
        }
    }

    pub(super) fn is_certainly_not_silent(&self, local_now: LocalTime) -> bool {
        self.may_be_silent_until.is_passed(local_now)
    }

    pub(super) fn on_promise(&mut self, local_now: LocalTime, ballot: B) {
        self.on_participation(local_now);
        self.promised_ballot = self.promised_ballot.max(Some(ballot));
    }

    /// Processes a request from an owner that a majority has elected. No node of that majority still excludes the owner
    /// in favour of an earlier one, so the node's grants for lower ballots are void. An answer may come
    /// late and to any recent request, so all requests that can still be answered are kept.
    pub(super) fn on_incoming_request(
        &mut self,
        local_now: LocalTime,
        attempt: LeaseAttempt<B>,
        until: Deadline,
    ) {
        self.grants.retain(|grant| grant.ballot >= attempt.ballot);
        self.answerable_requests.retain(|(_, until)| !until.is_passed(local_now));
        // A duplicate need not be granted again.
        if self.grant_end(attempt).is_none() {
            self.answerable_requests.push((attempt, until));
        }
    }

    /// Returns the end of a grant that answers this request. Returns `None` if the request did not arrive.
    pub(super) fn grant_end(&self, attempt: LeaseAttempt<B>) -> Option<Deadline> {
        self.answerable_requests
            .iter()
            .find(|(request, _)| *request == attempt)
            .map(|(_, until)| *until)
    }

    /// Records a grant that the node gave at `local_now`. A late duplicate of an earlier request does not shorten it.
    pub(super) fn on_grant(&mut self, local_now: LocalTime, mut grant: Grant<B>) {
        self.grants.retain(|old| {
            let is_same_ballot = old.ballot == grant.ballot;
            if is_same_ballot {
                grant.until = grant.until.max(old.until);
            }
            old.is_active(local_now) && !is_same_ballot
        });
        self.grants.push(grant);
    }

    /// Records that the owner of this ballot has given it up.
    pub(super) fn on_release(&mut self, ballot: B) {
        self.grants.retain(|grant| grant.ballot != ballot);
    }

    /// Processes the end of the node's process at `local_now`. The node forgets its unexpired grants, and must be
    /// silent after its next start until they have expired.
    ///
    /// Example: a node grants a lease, crashes, restarts, and crashes again while it must be silent. It has granted
    /// nothing in its second life. But the grant of the first life may still be active, so the silence begins anew in
    /// the third life. If the silence is over and the node takes part in no lease, its next start needs no silence.
    pub(super) fn on_end(&mut self, local_now: LocalTime) {
        let took_part = self.promised_ballot.is_some() || self.request.is_some();
        self.claim = None;
        self.request = None;
        self.current_call = None;
        if self.silent_until.is_passed(local_now) {
            // The grants of earlier lives have expired.
            let silence = if took_part { self.parameters.silence } else { Span::ZERO };
            self.silence_after_restart = self.silence_after_restart.min(silence);
        }
        self.grants.retain(|grant| grant.is_active(local_now));
        for grant in &mut self.grants {
            grant.is_down = true;
        }
    }

    /// Returns true if the node requests the lease or claims to hold it at `local_now`.
    pub(super) fn is_candidate(&self, local_now: LocalTime) -> bool {
        let until =
            [self.request.map(|request| request.until), self.claim.map(|claim| claim.until)];
        until.into_iter().flatten().any(|until| !until.is_passed(local_now))
    }

    /// Processes a start of the node at `local_now` with these parameters. The node must be silent if it may have
    /// forgotten a grant.
    pub(super) fn on_start(
        &mut self,
        now: TrueTime,
        local_now: LocalTime,
        parameters: LeaseParameters,
    ) {
        self.promised_ballot = None;
        self.started_at = now;
        self.answerable_requests.clear();
        let until = Deadline::after(local_now, self.silence_after_restart);
        // The first start has forgotten nothing. At a later start, the node may not know whether it has.
        let longest =
            Deadline::after(local_now, self.silence_after_restart.max(self.parameters.silence));
        self.may_be_silent_until = if self.has_run { longest } else { Deadline::PASSED };
        self.has_run = true;
        self.parameters = parameters;
        // The clock may have restarted with the node, so earlier readings are meaningless.
        self.silent_until =
            if self.silence_after_restart > Span::ZERO { until } else { Deadline::PASSED };
        for grant in &mut self.grants {
            grant.until = until;
            grant.is_down = false;
        }
    }
}
