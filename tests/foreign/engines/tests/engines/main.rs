//! Unchanged storage engines under one workload. `.ci/nightly` names the packages of Debian that they need.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod crates;
mod debian;
mod drivers;
#[path = "../../../servers/tests/servers/seeds.rs"]
mod seeds;

use interregnum_linux::prelude::*;

fn simulation(driver: Program) -> Simulation<Process> {
    Process::nodes(1, driver).durable_operations().lasting(Span::secs(5))
}
