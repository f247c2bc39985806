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
use seeds::{failure_of, seeds};
use std::path::PathBuf;
use std::time::Duration;

/// A client gives up before its next call comes, which is after 3 s.
const DEADLINE: Duration = Duration::from_secs(1);

const TICKETS: &str = env!("CARGO_BIN_EXE_tickets");

fn rust_server(binary: impl Into<PathBuf>) -> Program {
    Program::new(binary).ready_when_prints("listening")
}

#[test]
fn the_rust_server_passes_with_longer_faults() {
    tickets::simulation(rust_server(TICKETS)).assert_holds(seeds(50));
}
