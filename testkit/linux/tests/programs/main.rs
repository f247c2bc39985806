//! Tests that run small programs as nodes.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod cpython;
mod durability;
mod files;
mod io;
mod nodes;
#[path = "../../../../tests/process/running.rs"]
mod running;
mod support;
mod tasks;
#[path = "../../../../examples/tickets/test.rs"]
mod tickets;
