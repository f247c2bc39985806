//! Unchanged servers from Debian, with real client libraries. `.ci/nightly` names their packages.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod etcd;
mod others;
mod redis;
mod repeatable;
mod seeds;
#[path = "../../../../../examples/tickets/test.rs"]
mod tickets;
mod zookeeper;

use interregnum_linux::prelude::*;
use interregnum_sim::outcome::Violation;
use seeds::{failure_of, seeds};
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

/// A client gives up before its next call comes, which is after 3 s.
const DEADLINE: Duration = Duration::from_secs(1);

const TICKETS: &str = env!("CARGO_BIN_EXE_tickets");

fn rust_server(binary: impl Into<PathBuf>) -> Program {
    Program::new(binary).ready_when_prints("listening")
}

/// Returns the first failure. Unlike `failure_of`, it makes no reduction, which takes ten minutes with a slow
/// server.
fn first_violation<M: Machine>(test: Simulation<M>, mut seeds: Range<u64>) -> Violation {
    let system = register(test);
    let scenario = system.description().assumptions.cloned();
    let prepared = system.prepare(&scenario.unwrap()).unwrap();
    let violation = seeds.find_map(|seed| prepared.run(seed).violation);
    violation.expect("no seed has failed")
}

#[test]
fn the_rust_server_passes_with_longer_faults() {
    tickets::simulation(rust_server(TICKETS)).assert_holds(seeds(50));
}
