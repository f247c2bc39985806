//! The job: a deterministic computation in steps, with one program for each rank.
//!
//! The job trains a model (`training`). In each step, every rank contributes the gradient for its part of the data, and
//! continues with the sum of all contributions.
//!
//! Training forgives mistakes: after a wrong step, the weights still approach the same values. So each rank also
//! contributes a number that depends on all its previous work, including private data. If a rank resumes from a wrong
//! state, repeats a step or omits one, every later sum of these numbers changes. A simple loop over the ranks computes
//! the same result without nodes, messages or disks.

use super::id::{Epoch, Rank};
use super::training::{Gradient, Shard, Weights};
use crate::{Fingerprint, StableHash};
use core::fmt;

/// A state of the whole job, between two steps.
///
/// The step number alone does not identify a state. Suppose that one rank saved step 30, and another lost its
/// checkpoint. All ranks then continue from step 20 and save step 30 again. Now the disks hold checkpoints of two
/// computations. They must not be mixed, because the sums of a real job may depend on the order of additions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct JobState {
    /// The number of completed steps.
    pub step: u64,
    /// The epoch of the last completed step.
    pub epoch: Epoch,
    /// A fingerprint of all steps so far and their epochs. It differs between two computations of the same step.
    pub history: Fingerprint,
}

impl JobState {
    /// The state before the first step. It needs no checkpoint.
    pub const START: Self = Self { step: 0, epoch: Epoch(0), history: Fingerprint(0) };
}

impl Default for JobState {
    fn default() -> Self {
        Self::START
    }
}

impl fmt::Debug for JobState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "step-{}/{:04x}", self.step, self.history.0 >> 112)
    }
}

/// The data of one rank between two steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct RankData {
    /// The number of completed steps.
    pub step: u64,
    /// The shared data, which is the same at every rank.
    pub shared: u64,
    /// The rank's private data.
    pub private: u64,
    /// The rank.
    pub rank: Rank,
    /// The part of the training data that the rank uses.
    pub shard: Shard,
    /// The weights of the trained model, which are the same at every rank.
    pub weights: Weights,
    /// See [`JobState::epoch`].
    pub epoch: Epoch,
    /// See [`JobState::history`].
    pub history: Fingerprint,
}

/// A rank's contribution to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Contribution {
    /// The number to be added.
    pub value: u64,
    /// The history of the state from which the rank computed the number.
    pub history: Fingerprint,
    /// The rank that contributes.
    pub rank: Rank,
    /// The gradient for the rank's part of the training data.
    pub gradient: Gradient,
}

/// The contributions of some ranks to a step. It does not depend on the order of the additions.
#[derive(Clone, Copy, Default, PartialEq, Eq, StableHash)]
pub struct Sum {
    /// One bit for each rank, and the number of contributions.
    pub(super) ranks: u128,
    pub(super) count: u8,
    pub(super) value: u64,
    /// The sum of the histories on which the ranks build.
    pub(super) history: u128,
    pub(super) gradient: Gradient,
    /// The state that each of these ranks has last saved on two nodes, if that is the same one.
    pub saved: Option<JobState>,
}

impl Sum {
    /// Adds contributions.
    pub fn of<'c>(contributions: impl IntoIterator<Item = &'c Contribution>) -> Self {
        let mut sum = Self::default();
        for &Contribution { value, history, rank, gradient } in contributions {
            let (ranks, history) = (1 << rank.0, history.0);
            sum = sum.plus(Self { ranks, count: 1, value, history, gradient, saved: None });
        }
        sum
    }

    pub(super) const fn plus(self, other: Self) -> Self {
        Self {
            ranks: self.ranks | other.ranks,
            count: self.count.saturating_add(other.count),
            value: self.value.wrapping_add(other.value),
            history: self.history.wrapping_add(other.history),
            gradient: self.gradient.plus(other.gradient),
            saved: None,
        }
    }

    pub(super) const fn has_each_rank_once(self, rank_count: u8) -> bool {
        self.count == rank_count && self.ranks.trailing_ones() == rank_count as u32
    }
}

impl fmt::Debug for Sum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { count, value, saved, .. } = self;
        f.debug_struct("Sum")
            .field("ranks", count)
            .field("value", value)
            .field("saved", saved)
            .finish()
    }
}

/// The result of all contributions to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Total {
    /// The sum of the contributions.
    pub sum: u64,
    /// The epoch in which the step was completed.
    pub epoch: Epoch,
    /// The history of the state after the step.
    pub history: Fingerprint,
    /// The sum of the gradients.
    pub gradient: Gradient,
    /// True if all ranks must save the state after this step, and then stop.
    pub is_last: bool,
}

/// Mixes the bits of a number, so that each input bit affects the whole result. The constants are arbitrary odd
/// multipliers; the results of all jobs depend on them.
const fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 32)).wrapping_mul(0xd6e8_feb8_6659_fd93);
    let number = (number ^ (number >> 29)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    number ^ (number >> 32)
}

impl RankData {
    /// Returns the data of a rank before the first step, without training data.
    #[must_use]
    pub fn initial(rank: Rank) -> Self {
        let private = mix(u64::from(rank.0) + 1);
        let JobState { step, epoch, history } = JobState::START;
        let shard = Shard::default();
        let weights = Weights::default();
        Self { step, shared: 1, private, rank, shard, weights, epoch, history }
    }

    /// Returns the number that the rank contributes to the next step.
    const fn own_value(&self) -> u64 {
        mix(self.shared ^ mix(self.private.wrapping_add(self.step)))
    }

    /// Returns the rank's contribution to the next step.
    #[must_use]
    pub const fn contribution(&self) -> Contribution {
        Contribution {
            value: self.own_value(),
            history: self.history,
            rank: self.rank,
            gradient: self.shard.gradient(self.weights),
        }
    }

    /// Returns the rank's data after the next step, given the total of all contributions.
    #[must_use]
    pub const fn after_step(self, total: Total) -> Self {
        Self {
            step: self.step + 1,
            shared: mix(self.shared.rotate_left(11) ^ total.sum),
            private: mix(self.private.rotate_left(7) ^ self.own_value()).wrapping_add(total.sum),
            weights: self.weights.after_step(total.gradient),
            epoch: total.epoch,
            history: total.history,
            ..self
        }
    }
}

impl Total {
    /// Returns the total of a step, given the sum of all ranks.
    #[must_use]
    pub fn of(epoch: Epoch, step: u64, Sum { value, history, gradient, .. }: Sum) -> Self {
        let history = Fingerprint::of(&(epoch, step, history));
        Self { sum: value, epoch, history, gradient, is_last: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;

    /// Computes a job with three ranks and returns its result. `tamper` may change the data of the ranks before each
    /// step.
    fn job_result(step_count: u64, tamper: impl Fn(u64, &mut [RankData])) -> u64 {
        let mut ranks: Vec<_> = Rank::all(3).map(RankData::initial).collect();
        for step in 0..step_count {
            tamper(step, &mut ranks);
            let contributions: Vec<_> = ranks.iter().map(RankData::contribution).collect();
            let total = Total::of(Epoch(1), step, Sum::of(&contributions));
            for rank in &mut ranks {
                *rank = rank.after_step(total);
            }
        }
        assert!(ranks.iter().all(|rank| rank.shared == ranks[0].shared));
        ranks[0].shared
    }

    #[test]
    fn resuming_from_a_wrong_state_changes_the_result() {
        let correct = job_result(20, |_, _| ());
        let lose_private_data = |step: u64, ranks: &mut [RankData]| {
            if step == 10 {
                ranks[1].private = RankData::initial(Rank(1)).private;
            }
        };
        assert_ne!(job_result(20, lose_private_data), correct);
        assert_ne!(job_result(19, |_, _| ()), correct);
    }

    #[test]
    fn a_sum_is_whole_only_with_each_rank_once() {
        let sum = |ranks: &[u8]| {
            Sum::of(&Vec::from_iter(
                ranks.iter().map(|it| RankData::initial(Rank(*it)).contribution()),
            ))
        };
        assert!(sum(&[2, 0, 1]).has_each_rank_once(3));
        for ranks in [&[0, 1][..], &[0, 1, 1], &[0, 1, 2, 2], &[0, 1, 3]] {
            assert!(!sum(ranks).has_each_rank_once(3), "{ranks:?}");
        }
    }
}
