//! The decisions on which the guarantees depend, as predicates with correct default implementations. The guarantees are
//! that only one node leads at a time, and that clients learn the true result of their acts.

use super::config::Terms;
use crate::starts::StartNumber;
use crate::{Deadline, LocalTime, Span};
use core::fmt::Debug;

/// The correct rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct CorrectRules;

impl Rules for CorrectRules {}

/// The rules of candidates and of the resource.
pub trait Rules: Clone + Debug + Send + Sync + 'static {
    /// Returns how long the owner of a period may lead.
    fn hold_duration(&self, terms: &Terms) -> Span {
        terms.hold()
    }

    /// Returns the time until which the owner may lead. `from_request` is the deadline that counts from its first
    /// request, and `now` is the time at which it learns of its ownership.
    fn holds_until(&self, from_request: Deadline, now: LocalTime, hold: Span) -> Deadline {
        let _ = (now, hold);
        from_request
    }

    /// Returns true if a repeated request keeps the attempt number and the time of the first request.
    fn keeps_attempt(&self) -> bool {
        true
    }

    /// Returns the start number to put into an attempt.
    fn attempt_start_number(&self, start: StartNumber) -> StartNumber {
        start
    }

    /// Returns true if a leader with the deadline `until` still leads when its clock shows `now`.
    fn still_leads(&self, until: Deadline, now: LocalTime) -> bool {
        !until.is_passed(now)
    }

    /// Returns how long a candidate waits for the end of another node's period. `grant` is the grant of that period,
    /// and `own_grant` is the one in the candidate's own settings.
    fn expiry_wait(&self, grant: Span, own_grant: Span) -> Span {
        let _ = own_grant;
        grant
    }

    /// Returns true if a restarted candidate waits for the whole grant of the first period that it learns of.
    fn waits_after_start(&self) -> bool {
        true
    }

    /// Returns true if the resource accepts an act of `period`. `highest_period` is the highest one that it has seen.
    fn accepts_act(&self, highest_period: u64, period: u64) -> bool {
        period >= highest_period
    }

    /// Returns true if the resource may answer an act. `is_durable` is true if the act's period is.
    fn may_answer_act(&self, is_durable: bool) -> bool {
        is_durable
    }

    /// Returns true if a client receives its reply when the act is sent, instead of when the resource has answered.
    fn tells_when_sent(&self) -> bool {
        false
    }

    /// Returns true if a node tells the clients of acts that it has sent that it is not the leader, once it learns of
    /// another leader.
    fn refuses_sent_acts(&self) -> bool {
        false
    }

    /// Returns true if the resource relies on a period of which its disk holds only one copy.
    fn trusts_single_copy(&self) -> bool {
        false
    }

    /// Returns the copy of its period that the resource writes first, 0 or 1. `worse` is the one that it can lose.
    fn copy_to_write_first(&self, worse: u8) -> u8 {
        worse
    }

    /// Returns true if a node replies to a client only once, even if the resource answers the same act twice.
    fn replies_once(&self) -> bool {
        true
    }

    /// Returns true if the resource answers the acts that wait until their period is durable.
    fn keeps_waiting_acts(&self) -> bool {
        true
    }

    /// Returns true if the owner of the latest period asks for the next one before the other nodes do.
    fn renews_early(&self) -> bool {
        true
    }

    /// Returns true if a restarted candidate makes its regular checks again.
    fn checks_after_restart(&self) -> bool {
        true
    }
}
