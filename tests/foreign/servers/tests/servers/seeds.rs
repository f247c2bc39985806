//! The seeds of tests with real programs, here and in the package `engines`.
//!
//! `SERVER_SEEDS=3` lowers the number of seeds of each test that must pass, and `SERVER_FIRST_SEED=100` lets them begin there.

use interregnum_linux::prelude::*;
use std::env;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

pub(crate) fn seeds(count: u64) -> Range<u64> {
    let first = number_in("SERVER_FIRST_SEED").unwrap_or(0);
    let limit = number_in("SERVER_SEEDS").unwrap_or(count);
    first..first + count.min(limit)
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
