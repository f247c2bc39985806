//! Candidates whose requests abort each other pause for a random time, so that one request gets through.
//!
//! The longest pause is the time that a candidate has already lost, so it doubles with each conflict, and fits slow and fast
//! networks without a setting. The first conflict costs no pause.

use crate::{Context, Deadline, LocalTime, Machine, Span};
use core::num::NonZeroU32;

/// The number of different pauses. A search tries each of them.
const PAUSE_COUNT: NonZeroU32 = NonZeroU32::new(16).unwrap();

/// The conflicts of a candidate since it has learned the latest decree.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backoff {
    first_conflict_at: Option<LocalTime>,
    pauses_until: Deadline,
}

impl Backoff {
    /// Begins a pause. One of more than a `grant` would delay the next leader more than a period does.
    pub(super) fn on_conflict<M: Machine>(
        &mut self,
        now: LocalTime,
        grant: Span,
        cx: &mut Context<'_, M>,
    ) {
        let lost = now.since(*self.first_conflict_at.get_or_insert(now));
        if lost > Span::ZERO {
            let parts = cx.pick(PAUSE_COUNT);
            let pause = lost.min(grant).mul_div_floor(parts.into(), PAUSE_COUNT.get().into());
            self.pauses_until = Deadline::after(now, pause);
        }
    }

    pub(super) const fn is_pausing(&self, now: LocalTime) -> bool {
        !self.pauses_until.is_passed(now)
    }
}
