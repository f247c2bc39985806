//! A leader that keeps failing to renew its period lets another node have the next one.
//!
//! The owner of the latest period may ask for the next one at once, and all others wait for a grant. So a node with a poor
//! network would get its leadership back after each lapse, and serve badly for ever. If the leadership comes back to it and
//! lapses again, the others are no better, and it stays for a while (`giving_way`).

use crate::giving_way::GivingWay;
use crate::{Deadline, LocalTime, Span, StableHash};

/// The number of grants for which a lapse is remembered. A single lapse says nothing about the leader, because an outage of the
/// agreement service causes one too.
const GRANTS_TO_FORGET: u64 = 16;

/// What a candidate remembers of the ends of its leadership.
#[derive(Clone, Debug, Default, StableHash)]
pub(super) struct Lapses {
    was_leading: bool,
    last_is_remembered_until: Deadline,
    /// The end of the time for which a node stands aside if it ignores how its successors have done.
    always_stands_aside_until: Deadline,
    /// They matter only from the third lapse on, which no search reaches.
    #[stable_hash(skip)]
    trials: Trials,
}

#[derive(Clone, Debug, Default)]
struct Trials {
    giving_way: GivingWay,
    stands_aside_until: Deadline,
    has_stood_aside: bool,
    /// The time until which this node bears further lapses.
    stays_until: Deadline,
    remembered_until: Deadline,
}

/// The last request may still be decided. The others then wait for a grant, and need some time to ask.
fn end_of_standing_aside(now: LocalTime, grant: Span) -> Deadline {
    Deadline::after(now, grant.mul_div_floor(3, 2))
}

impl Lapses {
    /// Takes note of whether the node leads now.
    pub(super) fn observe(&mut self, leads: bool, now: LocalTime, grant: Span) {
        let has_lapsed = self.was_leading && !leads;
        self.was_leading = leads;
        if !has_lapsed {
            return;
        }
        let is_repeated = !self.last_is_remembered_until.is_passed(now);
        if is_repeated && !self.always_stands_aside(now) {
            self.always_stands_aside_until = end_of_standing_aside(now, grant);
        }
        self.last_is_remembered_until = Deadline::after(now, grant.times(GRANTS_TO_FORGET));
        // A late decision lets the node lead once more while it stands aside. That must not keep a sole candidate waiting longer.
        if !self.stands_aside(now) {
            self.trials.on_lapse(is_repeated, now, grant);
        }
    }

    /// Returns true if the node must not ask for a period.
    pub(super) const fn stands_aside(&self, now: LocalTime) -> bool {
        !self.trials.stands_aside_until.is_passed(now)
    }

    /// Like [`Self::stands_aside`], with the planted bug that each repeated lapse counts.
    pub(super) const fn always_stands_aside(&self, now: LocalTime) -> bool {
        !self.always_stands_aside_until.is_passed(now)
    }
}

impl Trials {
    fn on_lapse(&mut self, is_repeated: bool, now: LocalTime, grant: Span) {
        // Some leader has long done without a lapse, and longer than a successor would have stayed in spite of lapses.
        if self.remembered_until.is_passed(now) {
            *self = Self::default();
        }
        if core::mem::take(&mut self.has_stood_aside) {
            self.giving_way.on_nobody_better(now.0);
            self.stays_until = Deadline::after(now, Span::nanos(self.giving_way.patience()));
        } else if is_repeated && self.stays_until.is_passed(now) {
            self.giving_way.on_giving_way(now.0);
            self.has_stood_aside = true;
            self.stands_aside_until = end_of_standing_aside(now, grant);
        }
        let memory = grant.times(GRANTS_TO_FORGET) + Span::nanos(self.giving_way.patience());
        self.remembered_until = Deadline::after(now, memory);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first second at which a node may ask again after its last lapse, with a grant of 10 s.
    fn asks_again_at(seconds_of_lapses: &[u64]) -> u64 {
        let at = |second| LocalTime(0).after(Span::secs(second));
        let mut lapses = Lapses::default();
        let mut second = 0;
        for &lapse in seconds_of_lapses {
            lapses.observe(true, at(lapse - 1), Span::secs(10));
            lapses.observe(false, at(lapse), Span::secs(10));
            second = lapse;
        }
        while lapses.stands_aside(at(second)) {
            second += 1;
        }
        second
    }

    #[test]
    fn only_a_repeated_lapse_makes_a_leader_stand_aside() {
        assert_eq!(asks_again_at(&[10]), 10);
        assert_eq!(asks_again_at(&[10, 30]), 45);
        assert_eq!(asks_again_at(&[10, 200]), 200);
    }

    #[test]
    fn a_leader_stays_if_its_successors_have_done_no_better() {
        assert_eq!(asks_again_at(&[10, 30, 80]), 80);
        assert_eq!(asks_again_at(&[10, 30, 80, 200, 270]), 270);
        assert_eq!(asks_again_at(&[10, 30, 80, 200, 290]), 305);
        assert_eq!(asks_again_at(&[10, 30, 300, 320]), 335);
    }

    #[test]
    fn a_lapse_while_it_stands_aside_adds_no_time() {
        assert_eq!(asks_again_at(&[10, 30, 40]), 45);
    }
}
