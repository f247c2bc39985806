//! The difference between the clocks of the service and of a `regent lead`. Each time namespace has an offset of its own.

use interregnum_core::{Deadline, LocalTime, Span};

/// The most nanoseconds by which the clock of a `regent lead` can be behind. It is negative if that clock is ahead.
///
/// Each message gives such a bound, which is too high by its delay. So the lowest one is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClockLag(i64);

impl ClockLag {
    pub(super) const fn of_message(sent_at: LocalTime, received_at: LocalTime) -> Self {
        Self(received_at.0.wrapping_sub(sent_at.0).cast_signed())
    }

    /// Converts a deadline to the other clock. Returns `None` if the lag is at most `tolerance`, as with one clock for both.
    pub(super) fn convert(self, deadline: Deadline, tolerance: Span) -> Option<Deadline> {
        let is_negligible = u64::try_from(self.0).is_ok_and(|lag| lag <= tolerance.as_nanos());
        let reading = deadline.remaining(LocalTime(0)).as_nanos().saturating_sub_signed(self.0);
        (!is_negligible).then_some(Deadline::after(LocalTime(reading), Span::ZERO))
    }
}
