//! The seeds of tests with real programs, here and in the package `engines`.
//!
//! Two variables shorten the tests that must pass. `SERVER_TENTH=0` to `SERVER_TENTH=9` chooses one tenth of the seeds of each
//! test, and `SERVER_SEEDS=3` allows at most three seeds.

use interregnum_linux::prelude::*;
use std::env;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A test with fewer seeds runs all of them, whichever tenth is chosen.
const FEWEST_SEEDS_TO_DIVIDE: u64 = 50;

pub(crate) fn seeds(count: u64) -> Range<u64> {
    let mut seeds = 0..count;
    if let Some(tenth) = number_in("SERVER_TENTH")
        && count >= FEWEST_SEEDS_TO_DIVIDE
    {
        assert!(tenth < 10, "SERVER_TENTH={tenth}: expected a number from 0 to 9");
        seeds = count * tenth / 10..count * (tenth + 1) / 10;
    }
    if let Some(limit) = number_in("SERVER_SEEDS") {
        seeds.end = seeds.end.min(seeds.start + limit);
    }
    seeds
}

fn number_in(variable: &str) -> Option<u64> {
    let text = env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable}={text}: expected a number")))
}

/// Returns the explanation of the first failure, and requires that there is one.
pub(crate) fn failure_of<M: Machine>(test: Simulation<M>, seeds: Range<u64>) -> String {
    let result = catch_unwind(AssertUnwindSafe(|| test.assert_holds(seeds)));
    *result.expect_err("no seed has failed").downcast().unwrap()
}
