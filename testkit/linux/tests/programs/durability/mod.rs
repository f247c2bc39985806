//! Tests of what crashes, power failures and faults of disks do to the files of a program.
//!
//! `probe/files/script.rs` explains the scripts. In their output, each letter stands for a sector.

mod damage;
mod engine;
mod errors;
mod failures;
mod sizes;
mod writes;

use crate::support::*;
use interregnum_linux::prelude::*;
use std::collections::BTreeSet;

/// Both levels, as changes of a program.
const LEVELS: [fn(Program) -> Program; 2] = [std::convert::identity, Program::posix_files];
/// A search for a state gives up after this many seeds.
const MAX_SEEDS: u64 = 100;

fn script(steps: &str) -> Program {
    probe("files-script").arg(steps)
}

/// Returns a program with one script for its first life, and one for all others.
fn scripts(first: &str, later: &str) -> Program {
    script(first).upgraded_in_life(2, script(later))
}

/// Returns a power failure after one second, in which the seed chooses the losses.
fn power_failure() -> Fault {
    during(Fault::power_loss(Target::All), 1000, 10)
}

/// Like [`power_failure`], and loses all that is not durable.
fn total_loss() -> Fault {
    power_failure().losing(["*"])
}

fn crash() -> Fault {
    during(Fault::crash(Target::All), 1000, 10)
}

/// Returns the lines of all lives, with `; ` between them.
#[track_caller]
fn printed(program: &Program, faults: &[Fault]) -> String {
    printed_with_seed(program, faults, 0)
}

#[track_caller]
fn printed_with_seed(program: &Program, faults: &[Fault], seed: u64) -> String {
    let lines = lines_of(Process::nodes(1, program.clone()).faults(faults.to_vec()), seed);
    Vec::from_iter(lines.iter().map(Line::text)).join("; ")
}

/// Tries seeds until each of these outputs has occurred. No other one may occur before that.
#[track_caller]
fn assert_outputs(program: &Program, faults: &[Fault], expected: &[&str]) {
    let mut missing = BTreeSet::from_iter(expected.iter().copied());
    let mut seed = 0;
    while !missing.is_empty() {
        assert!(seed < MAX_SEEDS, "no seed gives {missing:?}");
        let output = printed_with_seed(program, faults, seed);
        assert!(expected.contains(&&*output), "seed {seed} gives `{output}`");
        missing.remove(&*output);
        seed += 1;
    }
}

#[test]
fn only_a_power_failure_empties_the_folders_in_memory() {
    let script = "echo found $(ls /run/app /dev/shm /tmp 2> /dev/null)
        mkdir -p /run/app; touch /run/app/a /dev/shm/b /tmp/c; sync; exec sleep 1000";
    for (fault, expected) in [
        (Fault::crash(Target::All), "found /dev/shm: b /run/app: a /tmp: c"),
        (Fault::power_loss(Target::All), "found /dev/shm: /tmp: c"),
    ] {
        Process::nodes(1, Program::new("/bin/sh").args(["-c", script]))
            .faults([fault.at(Span::secs(1)).lasting(Span::millis(100))])
            .line_invariant("the right files are left", (), move |(), line| {
                if line.life == Life(1) { None } else { Some(line.text() == expected) }
            })
            .assert_holds(0..1);
    }
}
