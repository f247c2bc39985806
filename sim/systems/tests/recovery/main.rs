//! Tests of fault management in the simulator.

mod claims;
// The library itself has no tests, so this file is compiled here with its own.
#[path = "../../src/recovery/checks/measurements/checkpoint_interval.rs"]
mod checkpoint_interval;
mod conditions;
mod model;
mod runs;
mod select;
mod standstills;
mod three_processes;
mod trees;
