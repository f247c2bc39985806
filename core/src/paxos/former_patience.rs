//! The patience of a stuck leader with the planted bug [`IGNORES_SUCCESSORS`](crate::behaviour::IGNORES_SUCCESSORS).
//!
//! It grows with each late answer to the last ballot that was given up, even if another leader has long done better. And it
//! never grows if the answers take longer than all nodes need to lead in turn.

use super::message::Ballot;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct FormerPatience {
    /// The last ballot that was given up for lack of progress, and the rounds since its last progress.
    given_up: Option<(Ballot, u32)>,
    /// The rounds that progress has recently needed.
    slow_rounds: u32,
    /// The further rounds for which that counts.
    memory_rounds: u32,
}

impl FormerPatience {
    pub(super) const fn rounds(self) -> u32 {
        self.slow_rounds.saturating_mul(2)
    }

    pub(super) const fn on_giving_up(&mut self, ballot: Ballot, stuck_rounds: u32) {
        self.given_up = Some((ballot, stuck_rounds));
    }

    #[inline]
    pub(super) fn on_answer(&mut self, ballot: Ballot) {
        if let Some((given_up, rounds)) = self.given_up
            && given_up == ballot
        {
            self.note_slow_progress(rounds);
        }
    }

    pub(super) fn on_progress(&mut self, stuck_rounds: u32) {
        if self.slow_rounds > 0 {
            self.note_slow_progress(stuck_rounds);
        }
    }

    fn note_slow_progress(&mut self, rounds: u32) {
        if rounds.saturating_mul(2) > self.slow_rounds {
            self.slow_rounds = rounds.max(self.slow_rounds);
            self.memory_rounds = rounds.saturating_mul(16);
        }
    }

    pub(super) const fn end_round(&mut self) {
        self.memory_rounds = self.memory_rounds.saturating_sub(1);
        if self.memory_rounds == 0 {
            self.slow_rounds = 0;
        }
        if let Some((_, rounds)) = &mut self.given_up {
            *rounds = rounds.saturating_add(1);
        }
    }
}
