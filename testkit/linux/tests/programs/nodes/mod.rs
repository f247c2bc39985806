//! Programs as the nodes of a test: their descriptions, lines, faults and evidence.

mod assertions;
mod clients;
mod commands;
mod descriptions;
mod evidence;
mod explanations;
mod faults;
mod lines;
mod processor_time;
mod recovery;
mod rests;
mod starts;

use crate::support::*;
use interregnum_linux::prelude::*;

/// Returns a program that is ready 2 s after each start, and then prints a line each second.
fn ticking() -> Program {
    probe("node_ticks").ready_when_prints("^ready")
}

fn shell(script: &str) -> Program {
    Program::new("sh").args(["-c", script])
}
