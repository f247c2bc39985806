//! The set of known states: a hash table of fingerprints. Nothing iterates over it, so its order has no effect.

use super::{Budgets, StateKey};
use hashbrown::HashTable;

/// Known keys. A key covers another one if both have the same fingerprint and no budget is smaller in the first.
///
/// For one fingerprint there may be several entries with different budgets. None of them covers a later one. For
/// example, a state reached with one crash left is stored again when it is reached with two.
#[derive(Debug, Default)]
pub(super) struct KnownStates {
    /// The fingerprints are stored as bytes, because the alignment of a `u128` would make an entry a third larger.
    entries: HashTable<([u8; 16], Budgets)>,
    /// The number of different fingerprints.
    distinct_count: u64,
}

impl KnownStates {
    /// Adds a key. Returns false if a known key covers it.
    pub(super) fn insert(&mut self, key: StateKey) -> bool {
        if self.covers(key) {
            return false;
        }
        // Every key with the same fingerprint covers the one without budgets.
        self.distinct_count += u64::from(!self.covers(StateKey::of(key.print)));
        let entry = (key.print.to_le_bytes(), key.budgets);
        self.entries
            .insert_unique(hash(key.print), entry, |(known, _)| hash(u128::from_le_bytes(*known)));
        true
    }

    /// Returns true if a known key covers this one.
    pub(super) fn covers(&self, key: StateKey) -> bool {
        let mut candidates = self.entries.iter_hash(hash(key.print));
        candidates.any(|(known, budgets)| {
            *known == key.print.to_le_bytes() && budgets.covers(key.budgets)
        })
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the number of different fingerprints.
    pub(super) const fn distinct_count(&self) -> u64 {
        self.distinct_count
    }

    /// Returns the number of bytes that adding `count` keys may need in addition. While the table grows, the old one
    /// still exists.
    pub(super) fn growth_bytes(&self, count: usize) -> u64 {
        let factor = (self.len() + count).div_ceil(self.entries.capacity().max(1));
        if factor > 1 { self.bytes() * factor.next_power_of_two() as u64 } else { 0 }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.entries.allocation_size() as u64
    }
}

/// Returns the hash of a fingerprint. Any of its bits are equally random.
const fn hash(fingerprint: u128) -> u64 {
    (fingerprint >> 64) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_core::Fingerprint;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        /// The ranges are small, so that many keys have the same fingerprint.
        #[test]
        fn covered_keys_are_known(
            keys in prop::collection::vec((0..5_u128, prop::array::uniform3(0..3_u8)), 0..200),
        ) {
            let mut table = KnownStates::default();
            let mut known = Vec::<StateKey>::new();
            for (fingerprint, [a, b, c]) in keys {
                let key = StateKey { print: fingerprint, budgets: Budgets::new([a, b, c, 0, 0, 0, 0, 0, 0, 0]) };
                let covered = known
                    .iter()
                    .any(|other| other.print == fingerprint && other.budgets.covers(key.budgets));
                prop_assert_eq!(table.covers(key), covered);
                prop_assert_eq!(table.insert(key), !covered);
                if !covered {
                    known.push(key);
                }
            }
            prop_assert_eq!(table.len(), known.len());
            let distinct: BTreeSet<_> = known.iter().map(|key| key.print).collect();
            prop_assert_eq!(table.distinct_count(), distinct.len() as u64);
        }
    }

    #[test]
    fn a_table_keeps_all_keys_and_knows_its_growth_before() {
        let mut table = KnownStates::default();
        let key = |n: u64| StateKey::of(Fingerprint::of(&n).0);
        // The smallest tables grow by other factors.
        assert!((0..100).all(|n| table.insert(key(n))));
        for n in 100..50_000 {
            let bytes = table.bytes();
            let growth = table.growth_bytes(1);
            assert!(table.insert(key(n)));
            assert_eq!(growth, if table.bytes() > bytes { 2 * bytes } else { 0 });
            assert!(table.bytes() <= 2 * bytes);
        }
        assert_eq!(table.growth_bytes(50_000), 2 * table.bytes());
        assert!((0..50_000).all(|n| !table.insert(key(n))) && !table.covers(key(50_000)));
        assert_eq!((table.len(), table.distinct_count()), (50_000, 50_000));
        assert!(table.bytes() < 50_000 * 44);
    }
}
