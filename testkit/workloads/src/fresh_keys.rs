//! The keys of `lin-kv` in a run whose updates move on from key to key.
//!
//! With a few keys, the next update hides a lost one within milliseconds. But a server may show its loss only seconds later, after
//! a restart or a failover.

use interregnum_sim::prelude::*;

/// After so many keys, the first one is used again. Each server must return each key after the faults, which takes time.
const MAX_KEYS: u64 = 100;
/// Of two updates of a key, the first is a write, and the second can be a compare-and-set.
const UPDATES_PER_KEY: u64 = 2;

#[derive(Debug)]
pub(crate) struct FreshKeys {
    first: u64,
    update_count: u64,
}

impl FreshKeys {
    pub(crate) const fn beginning_at(first: u64) -> Self {
        Self { first, update_count: 0 }
    }

    /// Returns the key of the next update.
    pub(crate) const fn present(&self) -> u64 {
        self.first + self.update_count / UPDATES_PER_KEY % MAX_KEYS
    }

    pub(crate) const fn needs_write(&self) -> bool {
        self.update_count.is_multiple_of(UPDATES_PER_KEY)
    }

    pub(crate) const fn count_update(&mut self) {
        self.update_count += 1;
    }

    /// Returns a key for a read. Recent keys are more likely.
    pub(crate) fn random(&self, rng: &mut SeededRng) -> u64 {
        let newest = self.update_count / UPDATES_PER_KEY;
        let reach = rng.choose(&[2, 8, MAX_KEYS]).copied().unwrap_or(1).min(newest + 1);
        self.first + (newest - rng.word() % reach) % MAX_KEYS
    }
}
