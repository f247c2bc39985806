//! The decisions on which safety and progress depend. Each one is a predicate, so that a planted bug can override it.

#![expect(unused_variables, reason = "planted bugs need arguments that the correct rules ignore")]

use super::message::{Epoch, Priority};
use crate::consensus::AppData;
use crate::{Deadline, DiskSlot, Life, LocalTime, Span};

/// The rules. The default implementations are correct.
pub trait Rules: AppData {
    /// Returns the time from which a node counts the duration of its own session. It sent the renewal at `sent_at`, and
    /// saw it applied at `applied_at`.
    fn time_begins(&self, sent_at: LocalTime, applied_at: LocalTime) -> LocalTime {
        sent_at
    }

    /// Returns the number of the next renewal, given that of the last one. Every renewal that is sent has its own
    /// number.
    fn next_renewal_number(&self, last_renewal: u64) -> u64 {
        last_renewal + 1
    }

    /// Returns how long a node waits for the next renewal of another node's session. That session has the duration
    /// `duration`, and the node's own sessions have the duration `own_duration`.
    fn expiry_wait(&self, duration: Span, own_duration: Span) -> Span {
        duration
    }

    /// Returns true if a service watches the session of a node, which may have been removed from the members.
    fn watches_session(&self, is_member: bool) -> bool {
        true
    }

    /// Returns true if a session may be reported as expired. The clients of a removed node may not know of its removal.
    fn has_expired(&self, has_time_passed: bool, is_member: bool) -> bool {
        has_time_passed
    }

    /// Returns true if the role of a silent client may be freed. `has_deadline_passed` is true if the client can no
    /// longer act, because its last deadline has passed.
    fn may_give_back(&self, has_deadline_passed: bool) -> bool {
        has_deadline_passed
    }

    /// Returns true if a service remembers which lives of its clients have ended.
    fn remembers_ends(&self) -> bool {
        true
    }

    /// Returns true if a client gives back a role that it no longer wanted when it was elected.
    fn gives_back_unwanted(&self) -> bool {
        true
    }

    /// Returns true if a client accepts its election. The notice may arrive after the deadline of its leadership.
    fn heeds_election(&self, has_deadline_passed: bool) -> bool {
        !has_deadline_passed
    }

    /// Returns the result of an act that is reported to the user. `accepted` is true if the store accepted the act.
    fn reports_act(&self, accepted: bool) -> bool {
        accepted
    }

    /// Returns true if a service removes a waiting client from the table. `is_gone` is true if the client has ended or
    /// is silent.
    fn removes_waiting_client(&self, is_gone: bool) -> bool {
        is_gone
    }

    /// Returns true if the wish of a client that already waits in the table is sent to the log once more. `has_changed`
    /// is true if the wish is newer than the one in the table.
    fn proposes_again(&self, has_changed: bool) -> bool {
        has_changed
    }

    /// Returns the priority by which a waiting client is elected.
    fn election_priority(&self, priority: Priority) -> Priority {
        priority
    }

    /// Returns true if a client ignores its election in `epoch`, because it has already left `left_epoch`.
    fn is_left(&self, epoch: Epoch, left_epoch: Epoch) -> bool {
        epoch <= left_epoch
    }

    /// Returns true if a client gives up a role at the end of the period for which a user wanted it.
    fn ends_periods(&self) -> bool {
        true
    }

    /// Returns the end of a renewed period: `from_now` if it counts from the renewal, and `from_last_end` if it counts
    /// from the end of the last period.
    fn renewed_until(&self, from_now: Deadline, from_last_end: Deadline) -> Deadline {
        from_now
    }

    /// Returns the highest epoch of any deleted role. New roles start above it.
    fn epoch_of_deleted(&self, epoch: Epoch) -> Epoch {
        epoch
    }

    /// Returns true if a service has a role deleted that no client has led or wanted for a while.
    fn deletes_unused(&self) -> bool {
        true
    }

    /// Returns true if a session may expire. Its last renewal has the number `last_renewal`. The last one that the node
    /// reporting the expiry has seen has the number `last_seen`.
    fn may_expire(&self, last_renewal: u64, last_seen: u64) -> bool {
        last_renewal == last_seen
    }

    /// Returns true if a restarted service takes over the open session of its node, with the roles of its clients.
    /// `is_as_long` is true if the new session lasts at least as long as the old one.
    fn takes_session_over(&self, is_as_long: bool) -> bool {
        is_as_long
    }

    /// Returns true if a service asks for a session. `is_old_open` is true if a session from before its start is still
    /// open.
    fn asks_for_session(&self, is_old_open: bool) -> bool {
        true
    }

    /// Returns true if a service waits for the deadlines that its node's clients may have received before it started.
    /// Only then may it free the role of a silent client.
    fn heeds_earlier_deadlines(&self) -> bool {
        true
    }

    /// Returns true if a new session replaces an older one that is still open, and frees the roles of its clients.
    fn replaces_open(&self) -> bool {
        false
    }

    /// Returns true if a change that names `change_epoch` applies to a role whose current epoch is `current_epoch`.
    fn is_current_epoch(&self, change_epoch: Epoch, current_epoch: Epoch) -> bool {
        change_epoch == current_epoch
    }

    /// Returns the epoch of the next leader. The last election of the role had `last_epoch`, and `is_same_leader` is
    /// true if the same client won it.
    fn next_epoch(&self, last_epoch: Epoch, is_same_leader: bool) -> Epoch {
        Epoch(last_epoch.0 + 1)
    }

    /// Returns true if the end of a session frees a role. It has already freed `freed_count` other roles.
    fn frees_next_role(&self, freed_count: usize) -> bool {
        true
    }

    /// Returns true if the end of a session removes the node's waiting clients.
    fn ends_wishes(&self) -> bool {
        true
    }

    /// Returns true if a role that moves stays with its leader until that leader has stopped.
    fn waits_for_leader(&self) -> bool {
        true
    }

    /// Returns true if a client that was asked to give up a role counts as stopped. `has_confirmed` is true if the
    /// client has confirmed it.
    fn has_stopped(&self, has_confirmed: bool) -> bool {
        has_confirmed
    }

    /// Returns true if a role may return to its home. `is_settled` is true if the home's session has lasted long
    /// enough.
    fn may_go_home(&self, is_settled: bool) -> bool {
        is_settled
    }

    /// Returns true if a service whose session has lapsed must again wait for the whole time before roles return home.
    fn settles_anew(&self) -> bool {
        true
    }

    /// Returns true if a role does not return home. `was_moved` is true if a user had it moved.
    fn stays_where_moved(&self, was_moved: bool) -> bool {
        was_moved
    }

    /// Returns the number of the change to report to a watcher that knows the change `known_number`. The role's latest
    /// change has `latest_number`.
    fn next_news(&self, known_number: u64, latest_number: u64) -> u64 {
        known_number + 1
    }

    /// Returns true if a restarted store reads the epochs that it saw before.
    fn remembers_epochs(&self) -> bool {
        true
    }

    /// Returns true if a restarted store serves actions. `has_records` is true if it found epochs on its disk.
    fn becomes_ready(&self, has_records: bool) -> bool {
        true
    }

    /// Returns the slot for the next record of a restarted store whose last record is in the slot `last`.
    fn slot_after(&self, last: DiskSlot) -> DiskSlot {
        DiskSlot(last.0 + 1)
    }

    /// Returns true if a store accepts an action in `epoch`. `highest` is the highest epoch that it has seen.
    fn accepts_act(&self, highest: Epoch, epoch: Epoch) -> bool {
        epoch >= highest
    }

    /// Returns true if a store writes an epoch that is higher than all that it has seen. `is_first` is true if it has
    /// seen no other epoch of the role.
    fn writes_epoch(&self, is_first: bool) -> bool {
        true
    }

    /// Returns true if the table stores a change of a role's leader for watchers. `is_free` is true if the role has
    /// become free.
    fn stores_change(&self, is_free: bool) -> bool {
        true
    }

    /// Returns the number of calls that an elected client answers. `waiting_count` calls wait for its election.
    fn answered_calls(&self, waiting_count: usize) -> usize {
        waiting_count
    }

    /// Returns true if a service proposes the wishes of a client in its life `life`.
    fn serves_life(&self, life: Life) -> bool {
        true
    }

    /// Returns true if a service sends a new deadline to a leader. `is_informed` is true if it has sent an earlier
    /// deadline for the same epoch.
    fn sends_deadline(&self, is_informed: bool) -> bool {
        true
    }

    /// Returns how long a node relies on its session after it sent a renewal. The session lasts `duration`, of which
    /// `usable_time` is left if two clocks have the largest errors.
    fn own_session_time(&self, usable_time: Span, duration: Span) -> Span {
        usable_time
    }

    /// Returns true if a service asks a leader to give up a role that moves. `is_repeated` is true if it has asked
    /// before.
    fn asks_to_give_up(&self, is_repeated: bool) -> bool {
        true
    }

    /// Returns true if a service lets a leader keep its role. Otherwise the service sends no later deadline, and frees
    /// the role after the last one. `is_silent` is true if the leader has sent no status for too long.
    fn keeps_leader(&self, is_silent: bool) -> bool {
        !is_silent
    }

    /// Returns true if the session that follows an expired one has a new identifier. `was_renewed` is true if a renewal
    /// of the expired session was applied.
    fn numbers_session_anew(&self, was_renewed: bool) -> bool {
        true
    }
}

/// The correct rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, crate::StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct CorrectRules;

impl Rules for CorrectRules {}
