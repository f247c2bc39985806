//! The proxy watches its library, because all messages of other nodes come through it. While the library is silent, the
//! other nodes only seem to be, and the proxy must not accuse them.
//!
//! The proxy repeats its request to connect in every beat, and a library that works answers it.

use crate::{Deadline, LocalTime, Span};

/// The signs of life of the library.
#[derive(Debug, Default)]
pub(super) struct LibraryWatch {
    /// True if the library has not answered since the last request.
    is_answer_due: bool,
    /// The time from which the library counts as failed, if it has been silent for a whole beat.
    failed_from: Option<Deadline>,
}

impl LibraryWatch {
    /// Records a notice of the library. Returns true if it ends a silence.
    pub(super) fn on_answer(&mut self) -> bool {
        core::mem::take(self).is_silent()
    }

    /// Records the request of a beat.
    pub(super) fn on_request(&mut self, now: LocalTime, patience: Span) {
        if self.is_answer_due {
            self.failed_from.get_or_insert(Deadline::after(now, patience));
        }
        self.is_answer_due = true;
    }

    pub(super) const fn is_silent(&self) -> bool {
        self.failed_from.is_some()
    }

    pub(super) fn has_failed(&self, now: LocalTime) -> bool {
        self.failed_from.is_some_and(|deadline| deadline.is_passed(now))
    }
}
