//! Unchanged servers from Debian, with real client libraries. `.ci/nightly` names their packages.
//!
//! `SERVER_SEEDS=3` lowers the number of seeds of each test that must pass.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod etcd;
mod others;
mod redis;
mod repeatable;
#[path = "../../../../../examples/tickets/test.rs"]
mod tickets;
mod zookeeper;

use interregnum_linux::prelude::*;
use std::env;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::time::Duration;

/// A client gives up before its next call comes, which is after 3 s.
const DEADLINE: Duration = Duration::from_secs(1);

const TICKETS: &str = env!("CARGO_BIN_EXE_tickets");

fn rust_server(binary: impl Into<PathBuf>) -> Program {
    Program::new(binary).ready_when_prints("listening")
}

fn seeds(count: u64) -> Range<u64> {
    match env::var("SERVER_SEEDS") {
        Ok(limit) => 0..count.min(limit.parse().expect("SERVER_SEEDS is a number")),
        Err(_) => 0..count,
    }
}

/// Returns the explanation of the first failure, and requires that there is one.
fn failure_of<M: Machine>(test: Simulation<M>, seeds: Range<u64>) -> String {
    let result = catch_unwind(AssertUnwindSafe(|| test.assert_holds(seeds)));
    *result.expect_err("no seed has failed").downcast().unwrap()
}

#[test]
fn the_rust_server_passes_with_longer_faults() {
    tickets::simulation(rust_server(TICKETS)).assert_holds(seeds(50));
}
