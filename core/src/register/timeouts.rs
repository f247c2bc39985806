//! Adapts the number of tries to slow bricks.
//!
//! If an answer arrives after the coordinator has given its call up, the bricks are slow and not gone. The coordinator then
//! doubles its tries. It halves them again after each write that has needed less than a quarter of them. A read does not
//! count, because it may need no disk.

/// The most tries until the first repetition of a request. Slow bricks need few repetitions, but a lost request must not delay a
/// call for long.
const MAX_TRIES_UNTIL_REPETITION: u32 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Timeouts {
    /// The factor by which the configured tries are multiplied.
    pub(super) factor: u32,
    /// The numbers of the first and the last round that were given up, since a write succeeded or the factor grew.
    given_up: Option<(u32, u32)>,
    /// The number of the last round before the factor grew. Its answers say nothing about the new factor.
    grown_after: u32,
}

impl Timeouts {
    pub(super) const fn new() -> Self {
        Self { factor: 1, given_up: None, grown_after: 0 }
    }

    pub(super) fn tries(&self, configured: u8) -> u32 {
        self.factor.saturating_mul(configured.into())
    }

    pub(super) fn repeats_requests(&self, try_count: u32) -> bool {
        try_count.is_multiple_of(self.factor.min(MAX_TRIES_UNTIL_REPETITION))
    }

    /// Slow bricks may be slow because of the repetitions, so for them the time until the next one doubles.
    pub(super) const fn backs_off(&self, try_count: u32) -> bool {
        self.factor > 1 && !try_count.is_power_of_two()
    }

    pub(super) fn on_given_up(&mut self, round: u32) {
        if round > self.grown_after {
            let (first, last) = self.given_up.unwrap_or((round, round));
            self.given_up = Some((first.min(round), last.max(round)));
        }
    }

    /// Handles an answer to a round that has ended. `last_round` is the latest round that has begun.
    pub(super) fn on_late_answer(&mut self, round: u32, last_round: u32) {
        if self.given_up.take_if(|(first, last)| (*first..=*last).contains(&round)).is_some() {
            self.factor = self.factor.saturating_mul(2);
            self.grown_after = last_round;
        }
    }

    pub(super) fn on_written(&mut self, try_count: u32, configured: u8) {
        self.given_up = None;
        if try_count.saturating_mul(4) < self.tries(configured) {
            self.factor = (self.factor / 2).max(1);
        }
    }
}
