//! The predicates on which safety depends, one trait per role. The default bodies are correct.
//!
//! The machine calls a rule at each step that the safety argument relies on. A wrong answer can let two nodes
//! hold the lease at once. Planted bugs override single predicates to test the checks. Decisions that affect
//! only liveness or speed are not rules.

#![expect(unused_variables, reason = "planted bugs need arguments that the correct rules ignore")]

use super::config::Terms;
use super::message::Ballot;
use crate::{Deadline, LocalTime, NodeId, ReplyCount, Span, StableHash};
use core::fmt::Debug;
use core::hash::Hash;

/// The correct rules: every predicate keeps its default body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct CorrectRules;

impl AcceptorRules for CorrectRules {}
impl ProposerRules for CorrectRules {}
impl Rules for CorrectRules {}

/// The rules of both roles.
pub trait Rules:
    AcceptorRules + ProposerRules + Clone + Debug + Eq + Hash + Send + Sync + 'static
{
}

/// The rules of an acceptor.
pub trait AcceptorRules {
    /// Returns true if the acceptor may promise `ballot` after promising `promised` (phase 1).
    fn may_promise(&self, promised: Ballot, ballot: Ballot) -> bool {
        ballot >= promised
    }

    /// Returns true if the acceptor may record a lease in `ballot` after promising `promised` (phase 2).
    fn may_accept(&self, promised: Ballot, ballot: Ballot) -> bool {
        ballot >= promised
    }

    /// Returns the highest promised ballot after an acceptance in `ballot`. An acceptance is also a promise.
    fn promised_by_accepting(&self, promised: Ballot, ballot: Ballot) -> Ballot {
        promised.max(ballot)
    }

    /// Returns true if the record of `ballot` may replace the live record of `live_ballot` (phase 2). This is allowed
    /// only if both belong to the same life of the same node.
    ///
    /// Another proposer asks only after it found no live lease. But its request may be older than the acceptor's last
    /// restart, which erased the promise. Then the requested lease has expired and may be released soon, while the
    /// lease of `live_ballot` may still be held.
    fn may_replace(&self, live_ballot: Ballot, ballot: Ballot) -> bool {
        (live_ballot.node, live_ballot.restart) == (ballot.node, ballot.restart)
    }

    /// Returns true if the acceptor reports another owner's live lease before the one recorded last. The last
    /// one may be the proposer's own: if it was recorded after it expired, the proposer could wrongly renew it.
    fn tells_of_others(&self) -> bool {
        true
    }

    /// Returns the time for which an acceptor records a lease, on its own clock.
    fn grant_duration(&self, terms: &Terms) -> Span {
        terms.grant
    }

    /// Returns true if the acceptor may answer. If a crash erased the number of this start, the next one would
    /// believe that it is the first, and would not stay silent.
    fn may_answer(&self, start_is_durable: bool) -> bool {
        start_is_durable
    }

    /// Returns true if an acceptor with the terms `own_terms` answers a proposer with the terms `other_terms`.
    fn are_terms_compatible(&self, own_terms: &Terms, other_terms: &Terms) -> bool {
        own_terms == other_terms
    }

    /// Returns the terms that determine the silence after a restart. `earlier_terms` are the terms of earlier lives,
    /// read from the disk.
    fn terms_of_earlier_grants(&self, earlier_terms: &Terms, own_terms: &Terms) -> Terms {
        *earlier_terms
    }

    /// Returns the time after a restart during which the acceptor does not answer, because it forgot its
    /// promises and records.
    fn quarantine(&self, terms: &Terms) -> Span {
        terms.quarantine()
    }

    /// Returns true if the release of `released_ballot` removes the recorded lease of `recorded_ballot`. A late release
    /// must not remove a newer lease of the same owner.
    fn is_released(&self, recorded_ballot: Ballot, released_ballot: Ballot) -> bool {
        released_ballot == recorded_ballot
    }
}

/// The rules of a proposer.
pub trait ProposerRules {
    /// Returns true if the proposer may use ballots of this start. If a crash erased the number of this start,
    /// the next one would use the same ballots again.
    fn may_use_ballot(&self, start_is_durable: bool) -> bool {
        start_is_durable
    }

    /// Returns the time that an attempt may need, after a pause in which this node has made none because another one holds the
    /// lease. `measured` is the time before that pause. The cluster may be fast again.
    fn attempt_time_of_bystander(&self, measured: Span) -> Span {
        measured.mul_div_floor(3, 4)
    }

    /// Returns true if refusals and the attempts of other nodes show how long an attempt takes, and not only grants.
    fn learns_from_others(&self) -> bool {
        true
    }

    /// Returns true if a node asks less often after its request for acceptances has got no answer.
    fn backs_off(&self) -> bool {
        true
    }

    /// Returns true if a node may ask for the lease after its disk lost the number of its starts.
    fn may_propose_after_amnesia(&self) -> bool {
        false
    }

    /// Returns the time for which a lease may be held, on the holder's clock.
    fn hold_duration(&self, terms: &Terms) -> Span {
        terms.hold()
    }

    /// Returns the end of the lease to request in phase 2. `from_prepare` counts from the phase 1 request,
    /// `from_accept` from the phase 2 request. An acceptor may have restarted in between and forgotten its
    /// promise. Its silence covers only leases that count from a request before the restart.
    fn end_to_request(&self, from_prepare: Deadline, from_accept: Deadline) -> Deadline {
        from_prepare
    }

    /// Returns the end of a lease that a majority has recorded by `now`. `requested` is the end counted from
    /// the request, because acceptors may have recorded the lease as early as that.
    fn deadline(&self, requested: Deadline, now: LocalTime, hold: Span) -> Deadline {
        requested
    }

    /// Returns true if a lease that ends at `until` is still live at `now`. The holder must check this before every
    /// action, because the timer may be late.
    fn is_lease_live(&self, until: Deadline, now: LocalTime) -> bool {
        !until.is_passed(now)
    }

    /// Returns true if a promise that reports `live_ballot` leaves the lease open to this proposer, which is renewing
    /// the lease of `renewed_ballot`, if any. It is not enough that the live lease belongs to `me`: the record may come
    /// from an abandoned attempt, whose end the proposer does not know.
    fn is_open(
        &self,
        live_ballot: Option<Ballot>,
        renewed_ballot: Option<Ballot>,
        me: NodeId,
    ) -> bool {
        live_ballot.is_none() || live_ballot == renewed_ballot
    }

    /// Returns true if a reply that names `reply_ballot` counts for the attempt in `ballot`.
    fn counts_reply(&self, ballot: Ballot, reply_ballot: Ballot) -> bool {
        reply_ballot == ballot
    }

    /// Returns true if the replies come from a majority of the configured nodes.
    fn is_quorum(&self, replies: ReplyCount, members: u8) -> bool {
        replies.is_majority(members)
    }

    /// Returns true if these promises complete phase 1.
    fn may_ask_to_record(&self, promises: ReplyCount, members: u8) -> bool {
        self.is_quorum(promises, members)
    }

    /// Returns true if a renewal extends the lease when it is requested, instead of when a majority has
    /// recorded it.
    fn renews_before_quorum(&self) -> bool {
        false
    }

    /// Returns true if durations are measured on the wall clock, which may be stepped.
    fn trusts_wall_clock(&self) -> bool {
        false
    }
}
