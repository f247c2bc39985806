//! The predicates on which safety depends, one trait per role. The default bodies are correct.
//!
//! The machine calls a rule at each step that the correctness proof relies on. A wrong answer violates an
//! invariant that a check watches. Planted bugs override single predicates to test these checks.
//!
//! Decisions that affect only liveness or speed are not rules, with a few exceptions: electing and keeping a
//! leader, and freeing disk space.

#![expect(unused_variables, reason = "planted bugs need arguments that the correct rules ignore")]

use super::config::Lease;
use super::fact::Damage;
use super::message::Ballot;
pub use crate::ReplyCount;
use crate::consensus::LogSlot;
use crate::{LocalTime, NodeId, Span, StableHash};
use core::fmt::Debug;
use core::hash::Hash;

/// The correct rules: every predicate keeps its default body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct CorrectRules;

impl AcceptorRules for CorrectRules {}
impl ProposerRules for CorrectRules {}
impl LearnerRules for CorrectRules {}
impl ReaderRules for CorrectRules {}
impl Rules for CorrectRules {}

/// The rules of all roles.
pub trait Rules:
    AcceptorRules + ProposerRules + LearnerRules + ReaderRules + Clone + Debug + Eq + Hash + 'static
{
}

/// The progress of a snapshot towards the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum SnapshotStage {
    /// Written, but a power failure may lose it.
    Written,
    /// Durable, but the pointer still names the previous snapshot.
    Durable,
    /// Durable and named by the pointer.
    Pointed,
}

/// The progress of a client's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum RequestProgress {
    /// The leader sent accept messages.
    Proposed,
    /// The leader's own acceptance is durable.
    AcceptedHere,
    /// The entry is chosen and applied, in the ballot that this node leads.
    AppliedInOwnBallot,
    /// An earlier copy of the request was applied, in any ballot.
    AppliedBefore {
        /// True if the cluster uses leases, so that another node may answer reads locally.
        leases: bool,
        /// True if this node holds the lease and has recovered all earlier entries, so that no other node
        /// answers reads.
        reader: bool,
    },
}

/// The rules of an acceptor.
pub trait AcceptorRules: Send + Sync {
    /// Returns true if the acceptor may promise `ballot` after promising `promised` (phase 1).
    fn may_promise(&self, promised: Ballot, ballot: Ballot) -> bool {
        ballot >= promised
    }

    /// Returns true if the acceptor may accept an entry in `ballot` after promising `promised` (phase 2).
    fn may_accept(&self, promised: Ballot, ballot: Ballot) -> bool {
        ballot >= promised
    }

    /// Returns true if the acceptor also writes the entry of an accept that it refuses.
    fn stores_refused_entry(&self) -> bool {
        false
    }

    /// Returns true if a new entry may replace the one in the slot. An entry known to be chosen must stay: a
    /// late accept of a losing ballot must not replace it, even if no higher ballot was promised here.
    fn may_displace(&self, is_chosen: bool, is_same_entry: bool) -> bool {
        !is_chosen || is_same_entry
    }

    /// Returns the highest promised ballot after an acceptance in `ballot`. An acceptance is also a promise.
    fn promised_by_accepting(&self, promised: Ballot, ballot: Ballot) -> Ballot {
        promised.max(ballot)
    }

    /// Returns true if a reply may reveal a promise with this number of durable copies, out of 2.
    fn may_reveal_promise(&self, durable_copy_count: u8) -> bool {
        durable_copy_count == 2
    }

    /// Returns true if a reply may reveal an acceptance.
    fn may_reveal_acceptance(&self, is_durable: bool) -> bool {
        is_durable
    }

    /// Returns true if a sync makes the slot's current acceptance durable. `synced_ballot` is the ballot accepted when
    /// the sync was requested, and `current_ballot` the one accepted now. The sync does not cover later writes.
    fn makes_durable(&self, synced_ballot: Ballot, current_ballot: Ballot) -> bool {
        synced_ballot == current_ballot
    }

    /// Returns the start of the log to report in a promise. Every slot below it is chosen, never empty.
    fn log_start_told(&self, log_start: LogSlot) -> LogSlot {
        log_start
    }

    /// Returns the ballot that the acceptor `me` reports for a slot in its promise for `promised`. It is the ballot of
    /// the acceptance, `accepted_in`. A slot with [`Ballot::NONE`] is left out.
    fn reported_ballot(&self, me: NodeId, accepted_in: Ballot, promised: Ballot) -> Ballot {
        accepted_in
    }

    /// Returns true if a promise lists the entries lost from the disk, so that it does not count for their
    /// slots.
    fn reports_lost_slots(&self) -> bool {
        true
    }

    /// Returns true if a node may vote after its disk lost the format record, the promise or the snapshot.
    fn may_vote_after(&self, damage: Damage) -> bool {
        false
    }

    /// Returns true if a successful sync makes up for an earlier failed one.
    fn makes_up_for_failed_sync(&self) -> bool {
        false
    }

    /// Returns true if the acceptor may grant the leader of `ballot` a lease after promising `promised`.
    fn may_grant(&self, promised: Ballot, ballot: Ballot) -> bool {
        ballot >= promised
    }

    /// Returns true if a live grant to `holder` forbids a promise to `candidate`, which may be this node
    /// itself.
    fn grant_forbids(&self, holder: NodeId, candidate: NodeId) -> bool {
        holder != candidate
    }

    /// Returns true if the release of `released_ballot` ends the live grant to `granted_ballot`. A late release must
    /// not end a newer grant to the same owner.
    fn is_released(&self, granted_ballot: Ballot, released_ballot: Ballot) -> bool {
        released_ballot == granted_ballot
    }

    /// Returns the time after a restart during which the acceptor gives no promise. The restart erased the
    /// memory of its grants, which last up to `longest_lease`.
    fn silence_after_restart(&self, longest_lease: Span) -> Span {
        longest_lease
    }

    /// Returns true if the log may be cut up to a snapshot at this stage.
    fn may_truncate(&self, stage: SnapshotStage) -> bool {
        stage == SnapshotStage::Pointed
    }

    /// Returns true if the removed part of the log is also erased from the disk, whose space is limited.
    fn erases_what_is_cut(&self) -> bool {
        true
    }
}

/// The rules of a proposer.
pub trait ProposerRules {
    /// Returns true if the proposer may use a ballot when its own promise has this number of durable copies. If
    /// a crash erased the promise, the restarted node would use the ballot twice.
    fn may_use_ballot(&self, durable_copy_count: u8) -> bool {
        durable_copy_count == 2
    }

    /// Returns true if a node may propose, even without a vote, after its disk lost the format record, the
    /// promise or the snapshot. It no longer knows which ballots it used.
    fn may_propose_after(&self, damage: Damage) -> bool {
        false
    }

    /// Returns true if a promise or refusal that names `reply_ballot` counts for the proposer of `ballot`.
    fn counts_reply(&self, ballot: Ballot, reply_ballot: Ballot) -> bool {
        reply_ballot == ballot
    }

    /// Returns true if the proposer asks an acceptor again after a missing answer or a refusal. The higher
    /// promise behind the refusal may never have become durable, so a restarted acceptor may accept this
    /// ballot.
    fn repeats_prepare(&self, has_refused: bool) -> bool {
        true
    }

    /// Returns the ballot in which a proposer continues after an acceptor refused it because of `promised`. It
    /// must stay the same: the promises received so far hold only for this ballot.
    fn ballot_after_refusal(&self, ballot: Ballot, promised: Ballot) -> Ballot {
        ballot
    }

    /// Returns true if the replies come from a majority of the configured nodes.
    fn is_quorum(&self, replies: ReplyCount, members: u8) -> bool {
        replies.is_majority(members)
    }

    /// Returns true if these promises complete phase 1.
    fn may_lead_with(&self, promises: ReplyCount, members: u8) -> bool {
        self.is_quorum(promises, members)
    }

    /// Returns true if the proposer `me` considers the entries reported by `reporter`.
    fn heeds_report_of(&self, me: NodeId, reporter: NodeId) -> bool {
        true
    }

    /// Returns true if an entry accepted in `reported_ballot` replaces the best one so far, accepted in `best_ballot`.
    fn replaces_best_entry(&self, best_ballot: Ballot, reported_ballot: Ballot) -> bool {
        reported_ballot > best_ballot
    }

    /// Returns true if a promise counts for a slot that it reports as lost.
    fn counts_promise_for_lost_slot(&self) -> bool {
        false
    }

    /// Returns true if a leader may continue in its ballot after it learned a chosen entry for a slot in which
    /// it proposed. If the chosen entry is not its own, a higher ballot chose it. Acceptors of the leader's
    /// entry would then believe that the leader's entry was chosen.
    fn may_lead_on(&self, is_own_entry: bool) -> bool {
        is_own_entry
    }

    /// Returns true if a leader assumes that a snapshot from another node contains its own pending proposals.
    fn snapshot_confirms_proposals(&self) -> bool {
        false
    }

    /// Returns true if a node may take over as leader. It must be connected to a majority, and neither it nor
    /// any node that answered may be happy with the present leader (see `election`).
    fn may_take_over(&self, is_happy: bool, is_any_happy: bool, is_connected: bool) -> bool {
        !is_happy && !is_any_happy && is_connected
    }

    /// Returns true if an elected node stays elected. `has_majority` is true if it reaches a majority that knows
    /// no higher ballot.
    fn may_stay_elected(&self, has_majority: bool) -> bool {
        has_majority
    }

    /// Returns true if a proposer must give up its ballot after `fruitless_rounds` consecutive rounds in which no
    /// majority answered, in which data was missing, or in which nothing was chosen.
    fn abdicates(&self, fruitless_rounds: u32, limit: u32) -> bool {
        fruitless_rounds >= limit
    }
}

/// The rules of a learner.
pub trait LearnerRules {
    /// Returns true if an acceptance in `vote_ballot` counts towards choosing an entry in `ballot`.
    fn counts_vote(&self, ballot: Ballot, vote_ballot: Ballot) -> bool {
        vote_ballot == ballot
    }

    /// Returns true if an equal entry, reported in phase 1 as accepted in `reported_ballot`, counts as a vote in
    /// `ballot`.
    fn counts_report(&self, ballot: Ballot, reported_ballot: Ballot) -> bool {
        reported_ballot == ballot
    }

    /// Returns true if the entry accepted here in `accepted_ballot` is the one that the leader of `ballot` announced as
    /// chosen. Only entries of the same ballot are known to be equal.
    fn is_announced_entry(&self, accepted_ballot: Ballot, ballot: Ballot) -> bool {
        accepted_ballot == ballot
    }

    /// Returns true if `slot` may be applied directly after `applied`. Gaps are not allowed.
    fn may_apply(&self, applied: LogSlot, slot: LogSlot) -> bool {
        slot == applied.next()
    }

    /// Returns true if a snapshot up to the slot `snapshot_upto` may replace a state up to the slot `applied_upto`.
    fn may_install(&self, applied_upto: LogSlot, snapshot_upto: LogSlot) -> bool {
        snapshot_upto > applied_upto
    }

    /// Returns true if installing a snapshot also replaces the client sessions.
    fn installs_sessions(&self) -> bool {
        true
    }

    /// Returns true if a client may be told that its request took effect.
    fn may_acknowledge(&self, progress: RequestProgress) -> bool {
        match progress {
            RequestProgress::Proposed | RequestProgress::AcceptedHere => false,
            RequestProgress::AppliedInOwnBallot => true,
            RequestProgress::AppliedBefore { leases, reader } => !leases || reader,
        }
    }
}

/// The rules for reads from the leader's own state.
pub trait ReaderRules {
    /// Returns true if the leader has applied every slot up to `last_reported`, the last one for which phase 1 found an
    /// entry.
    fn has_recovered(&self, applied: LogSlot, last_reported: LogSlot) -> bool {
        applied >= last_reported
    }

    /// Returns the number of the next heartbeat, given that of the last one. Each heartbeat has its own number, so a
    /// grant shows when it was requested.
    fn next_heartbeat(&self, last_heartbeat: u64) -> u64 {
        last_heartbeat.saturating_add(1)
    }

    /// Returns true if a grant for the heartbeat `granted_heartbeat` counts for `heartbeat`.
    fn counts_grant(&self, heartbeat: u64, granted_heartbeat: u64) -> bool {
        granted_heartbeat == heartbeat
    }

    /// Returns true if the grants for one heartbeat are enough for a lease: a majority of the configured nodes
    /// must exclude all other leaders.
    fn may_hold(&self, grants: ReplyCount, members: u8) -> bool {
        grants.is_majority(members)
    }

    /// Returns the start of a lease on the holder's clock. The heartbeat was sent at `sent_at`; the last grant
    /// of a majority arrived at `granted_at`.
    fn lease_begins(&self, sent_at: LocalTime, granted_at: LocalTime) -> LocalTime {
        sent_at
    }

    /// Returns the time for which the holder may use a lease.
    fn lease_usable(&self, lease: &Lease) -> Span {
        lease.usable()
    }

    /// Returns true if a lease that ends at `until` is live at `now`, a clock reading taken after the answer was
    /// computed.
    fn is_lease_live(&self, now: LocalTime, until: LocalTime) -> bool {
        now < until
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeSet;
    use crate::Ppm;

    const fn ballot(round: u64, node: u8) -> Ballot {
        Ballot { round, node: NodeId(node) }
    }

    #[test]
    fn ballots_are_ordered_by_round_and_then_by_node() {
        for (promised, asked, allowed) in [
            (Ballot::NONE, ballot(1, 0), true),
            (ballot(2, 1), ballot(2, 1), true),
            (ballot(2, 1), ballot(2, 0), false),
            (ballot(2, 1), ballot(2, 2), true),
            (ballot(2, 1), ballot(1, 9), false),
        ] {
            assert_eq!(CorrectRules.may_promise(promised, asked), allowed);
            assert_eq!(CorrectRules.may_accept(promised, asked), allowed);
            assert_eq!(CorrectRules.may_grant(promised, asked), allowed);
            assert_eq!(CorrectRules.promised_by_accepting(promised, asked), promised.max(asked));
        }
    }

    #[test]
    fn a_quorum_is_a_majority_of_distinct_configured_nodes() {
        for (voters, members, quorum) in
            [(1, 1, true), (1, 2, false), (2, 3, true), (2, 4, false), (65, 128, true)]
        {
            let replies = ReplyCount { voters: NodeSet::first(voters), replies: 1_000 };
            assert_eq!(CorrectRules.is_quorum(replies, members), quorum, "{voters} of {members}");
        }
        let mut replies = ReplyCount::default();
        assert!(replies.add(NodeId(1)) && !replies.add(NodeId(1)));
        assert!(!CorrectRules.is_quorum(replies, 3), "a duplicate vote does not count");
    }

    #[test]
    fn any_two_quorums_of_up_to_seven_nodes_share_a_node() {
        for members in 1..=7_u8 {
            let set = |bits: u32| NodeId::first(members).filter(|n| bits >> n.0 & 1 == 1).collect();
            let quorum =
                |voters| CorrectRules.is_quorum(ReplyCount { voters, replies: 0 }, members);
            let sets: alloc::vec::Vec<NodeSet> =
                (0..1_u32 << members).map(set).filter(|set| quorum(*set)).collect();
            for a in &sets {
                assert!(sets.iter().all(|b| !a.intersection(*b).is_empty()));
            }
        }
    }

    #[test]
    fn nothing_is_revealed_or_acknowledged_early() {
        assert_eq!(
            [0, 1, 2].map(|copies| CorrectRules.may_reveal_promise(copies)),
            [false, false, true]
        );
        assert_eq!(
            [0, 1, 2].map(|copies| CorrectRules.may_use_ballot(copies)),
            [false, false, true]
        );
        assert!(!CorrectRules.may_acknowledge(RequestProgress::Proposed));
        assert!(!CorrectRules.may_acknowledge(RequestProgress::AcceptedHere));
        for (leases, reader, allowed) in
            [(false, false, true), (true, false, false), (true, true, true)]
        {
            let progress = RequestProgress::AppliedBefore { leases, reader };
            assert_eq!(CorrectRules.may_acknowledge(progress), allowed);
        }
        use SnapshotStage::{Durable, Pointed, Written};
        assert_eq!(
            [Written, Durable, Pointed].map(|stage| CorrectRules.may_truncate(stage)),
            [false, false, true]
        );
    }

    #[test]
    fn a_lease_is_usable_for_less_than_it_was_granted() {
        let lease = Lease { grant: Span::millis(1_000), guard: Span::millis(5), rate: Ppm(1_000) };
        let usable = CorrectRules.lease_usable(&lease);
        assert!(usable < Span::millis(995) && usable > Span::millis(990), "{usable}");
        let sent_at = LocalTime(5);
        let granted_at = LocalTime(9);
        assert_eq!(CorrectRules.lease_begins(sent_at, granted_at), sent_at);
        assert!(CorrectRules.is_lease_live(LocalTime(8), LocalTime(9)));
        assert!(!CorrectRules.is_lease_live(LocalTime(9), LocalTime(9)));
    }
}
