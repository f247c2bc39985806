//! The reuse of slots, which keeps the disks and the memory of processors from growing with the number of instances.
//!
//! Instances take turns in the same slots, and each turn is a *generation*. All ballots of a generation are above those
//! of the earlier ones. So a processor that is still at an earlier instance finds a higher ballot in the slot and cannot
//! decide, and nothing has to be erased. In phase 1, a processor ignores the values of earlier generations.
//! When the ballot counters of the slots are used up, the next generation begins in fresh slots.
//!
//! A processor *retires* an instance when it learns of one that may use the same slots. It forgets the decision, and
//! answers proposals for this instance as it answers [`Call::Latest`](super::Call::Latest).

use super::message::{Ballot, InstanceNumber};
use crate::StableHash;
use core::num::NonZeroU32;

/// The number of ballot counters of each generation. The counters of generation 3 are 3,000,001 to 3,999,999.
const BALLOTS_PER_GENERATION: u32 = 1_000_000;

const GENERATIONS_PER_SLOT: u32 = u32::MAX / BALLOTS_PER_GENERATION;

/// The assignment of instances to slots. All processors must use the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct SlotReuse {
    /// The number of instances in a generation, or 0 if slots are not reused.
    period: u32,
}

impl SlotReuse {
    /// Each instance has its own slots, and no instance is retired.
    pub const NEVER: Self = Self { period: 0 };

    /// Lets each instance use the slots of the one that is `period` instances earlier. An instance then has 999,999
    /// ballots, and a processor that needs more halts. The disks grow by the slots of `period` instances once in 4,294
    /// generations.
    #[must_use]
    pub const fn after(period: NonZeroU32) -> Self {
        Self { period: period.get() }
    }

    /// Returns the first instance that uses the same slots as this one.
    #[must_use]
    pub fn first_in_slots(self, number: InstanceNumber) -> InstanceNumber {
        InstanceNumber(number.0 - self.generation(number) * self.period)
    }

    /// Returns the instance that a ballot in the slots of `number` belongs to.
    #[must_use]
    pub fn instance_of(self, number: InstanceNumber, ballot: Ballot) -> InstanceNumber {
        let earlier_count = (ballot.counter / BALLOTS_PER_GENERATION).saturating_mul(self.period);
        InstanceNumber(self.first_in_slots(number).0.saturating_add(earlier_count))
    }

    /// Returns true if a processor that knows of the instance `newest` has retired `number`.
    #[must_use]
    pub const fn is_retired(self, number: InstanceNumber, newest: InstanceNumber) -> bool {
        self.period > 0 && newest.0.saturating_sub(number.0) >= self.period
    }

    /// Returns a ballot below those of an instance, and above those of earlier instances in its slots.
    #[must_use]
    pub fn ballot_before(self, number: InstanceNumber) -> Ballot {
        Ballot { counter: self.generation(number) * BALLOTS_PER_GENERATION, ..Ballot::NONE }
    }

    /// Returns the number of earlier instances that use the same slots as this one.
    fn generation(self, number: InstanceNumber) -> u32 {
        number.0.checked_div(self.period).unwrap_or(0) % GENERATIONS_PER_SLOT
    }
}
