//! The keys by which a search identifies states.

/// The key by which a search identifies a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StateKey {
    /// The fingerprint of everything except the budgets.
    pub print: u128,
    /// The remaining budgets.
    pub budgets: Budgets,
}

impl StateKey {
    /// Returns the key of a state without budgets.
    #[must_use]
    pub const fn of(fingerprint: u128) -> Self {
        Self { print: fingerprint, budgets: Budgets::EMPTY }
    }
}

/// Ten budgets from 0 to 31, packed into one word with six bits for each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Budgets(u64);

const BITS_PER_BUDGET: usize = 6;

/// The highest of the six bits of each budget. It is always 0 in [`Budgets`], and serves to compare all budgets at
/// once.
const GUARD_BITS: u64 = 0x0820_8208_2082_0820;

impl Budgets {
    /// No budget is left.
    pub const EMPTY: Self = Self(0);
    /// The number of budgets.
    pub const COUNT: usize = 10;
    /// The largest value of a budget.
    pub const MAX: u8 = 31;

    /// Creates budgets with these values. Values above [`Budgets::MAX`] are reduced to it.
    #[must_use]
    pub fn new(amounts: [u8; Self::COUNT]) -> Self {
        let amounts = amounts.iter().rev().map(|amount| u64::from(*amount.min(&Self::MAX)));
        Self(amounts.fold(0, |word, amount| word << BITS_PER_BUDGET | amount))
    }

    /// Returns the value of a budget.
    #[must_use]
    pub const fn remaining(self, budget: usize) -> u8 {
        (self.0 >> (BITS_PER_BUDGET * budget)).to_le_bytes()[0] & Self::MAX
    }

    /// Reduces a budget by one. Returns `None` if nothing is left of it.
    #[must_use]
    pub const fn spend(self, budget: usize) -> Option<Self> {
        match self.remaining(budget) {
            0 => None,
            _ => Some(Self(self.0 - (1 << (BITS_PER_BUDGET * budget)))),
        }
    }

    /// Returns true if every budget is at least as large as in `other`.
    #[must_use]
    pub const fn covers(self, other: Self) -> bool {
        // Set the guard bits before subtracting. A budget that is smaller than in `other` then borrows its own guard
        // bit, not a bit of the next budget. So all guard bits are left exactly if no budget is smaller.
        ((self.0 | GUARD_BITS) - other.0) & GUARD_BITS == GUARD_BITS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn larger_budgets_cover_smaller_ones(
            a in prop::array::uniform10(0..=Budgets::MAX),
            b in prop::array::uniform10(0..=Budgets::MAX),
        ) {
            let covers = a.iter().zip(&b).all(|(a, b)| a >= b);
            prop_assert_eq!(Budgets::new(a).covers(Budgets::new(b)), covers);
            prop_assert!(Budgets::new(a).covers(Budgets::new(a)));
        }

        #[test]
        fn spending_reduces_one_budget(amounts in prop::array::uniform10(0..=Budgets::MAX), at in 0..10_usize) {
            let before = Budgets::new(amounts);
            let Some(after) = before.spend(at) else {
                prop_assert_eq!(amounts[at], 0);
                return Ok(());
            };
            prop_assert_eq!(after.remaining(at) + 1, amounts[at]);
            prop_assert!(before.covers(after) && !after.covers(before));
            prop_assert!((0..10).all(|other| other == at || after.remaining(other) == amounts[other]));
        }
    }
}
