//! Runs the unchanged binary on three simulated nodes, with its threads, files, signals and child processes.
//!
//! The simulated kernel has no cgroups. So `regent lead` and its guard kill the program's process group, and the service kills nothing.
//! For that reason, node.sh never hits both `regent lead` and its guard with one fault. Cgroups, containers, host names,
//! damaged files, upgrades and `regent members` are tested only with real processes.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod promise;
mod recovery;

use interregnum_linux::prelude::*;
use promise::{ONE_AT_A_TIME, Promise};
use recovery::Recovery;
use std::collections::BTreeMap;
use std::env;

/// The term under random faults. A round trip should take less than a hundredth of the term, and takes 8 ms on average.
const TERM: Span = Span::secs(1);
const FAULT_TIME: Span = TERM.times(8);
/// The reading of the wall clocks at the start, in seconds: 1 January 2030.
const START_SECONDS: u64 = 1_893_456_000;
/// The largest error of a clock's rate that the manual allows, in parts per million.
const TOLERATED_PPM: i32 = 100_000;

/// Returns three nodes, on which node.sh kills and stops processes for about `strike_time`.
fn cluster(term: Span, strike_time: Span) -> Simulation<Process> {
    let node = node(term, strike_time);
    let first_life = node.clone().arg("found");
    Process::nodes(3, first_life.upgraded_in_life(2, node))
        .named("regent")
        .starts_on(2030, 1, 1)
        .check(Promise::new)
}

fn node(term: Span, strike_time: Span) -> Program {
    let nodes = "{each node :[[nodes]]\nname = \"{host}\"\naddress = \"{address}:7400\"\n}";
    let settings = format!("id = \"simulated\"\ngeneration = 0\nterm = \"{term}\"\n{nodes}");
    let strikes_until = START_SECONDS + strike_time.as_nanos() / 1_000_000_000;
    Program::new("bash")
        .arg("node.sh")
        .mount(env!("CARGO_BIN_EXE_regent"), "/usr/local/bin/regent")
        .raw_file("node.sh", include_str!("node.sh"))
        .raw_file("program.sh", include_str!("program.sh"))
        .file("cluster.toml", settings)
        .file("key", "5a".repeat(32))
        .env("TERM_MS", (term.as_nanos() / 1_000_000).to_string())
        .env("STRIKES_UNTIL", strikes_until.to_string())
        .ready_when_prints("^begins in epoch|has the role")
        .role("leader", "^begins in epoch", "stopped, because|regent lead ends")
}

/// Requires that `regent` ends only by a signal of node.sh, or with the error of a full disk. So it never panics, and never takes
/// its files for damaged. `errors` counts the last words about a full disk whose processes have not ended yet.
fn ends_for_a_fault(errors: &mut BTreeMap<(NodeId, Life), u32>, line: &Line) -> bool {
    let text = line.text();
    let count = errors.entry((line.node, line.life)).or_default();
    if text.starts_with("regent: ") && text.contains("No space left on device") {
        *count += 1;
    }
    match text.split_once(" ends with status ") {
        None | Some((_, "137" | "143")) => true,
        Some((_, "1" | "69")) if *count > 0 => {
            *count -= 1;
            true
        }
        Some(_) => false,
    }
}

/// `INTERREGNUM_SCALE` is the number of seeds, and `REGENT_SEED` the first one, so that a long range can run in parts.
#[test]
#[ignore = "is slow (.ci/nightly regent-simulated)"]
fn the_promise_holds_under_random_faults() {
    let first = env::var("REGENT_SEED").map_or(0, |text| text.parse().expect("a seed is a number"));
    // With the tolerated error in both directions, the fastest clock gains 1.1 / 0.9 - 1 on the slowest.
    let drift = Ppm(222_223);
    // A slow wall clock must reach the end of the strikes before the faults end.
    cluster(TERM, FAULT_TIME.mul_div_floor(9, 10))
        .check(Recovery::new)
        .line_invariant("only faults end a process", BTreeMap::new(), ends_for_a_fault)
        .further_faults([ChaosKind::FullDisk])
        .assumes_clocks(drift, WallClocks::MayStep)
        // Episodes of faults are measured in round trips and syncs. With faster disks, few would outlast a term.
        .edit_scenario(move |scenario| scenario.disks.sync.mean.0 = Span::millis(8))
        .lasting(FAULT_TIME)
        .assert_holds(first..first + 1);
}

/// Returns a cluster whose leader is cut off. Its clock is slow by `ppm`, and those of the other nodes are fast.
fn with_slow_leader(ppm: i32) -> Simulation<Process> {
    let others = Target::OtherThan { target: Box::new(Target::Fault(0)), random: Some(2) };
    let faults = [
        Fault::clock_rate("leader".into(), -ppm),
        Fault::clock_rate(others, ppm),
        Fault::isolate(Target::Fault(0)),
    ];
    // The cost of a run follows its number of terms, and it goes on for 3 s after the faults.
    let term = Span::secs(3);
    let start = term.mul_div_floor(1, 10);
    cluster(term, Span::ZERO)
        .faults(faults.map(|fault| fault.at(start)))
        .lasting(term.mul_div_floor(13, 10))
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_worst_tolerated_clocks_keep_programs_apart() {
    let is_second_start = |line: &Line| line.text() == "begins in epoch 2";
    with_slow_leader(TOLERATED_PPM)
        .needs_all_nodes()
        .eventually("another node has taken over", TERM, move |cluster| {
            cluster.any(|node| node.lines().iter().any(is_second_start))
        })
        .assert_holds(0..18);
}

/// The programs overlap in about a third of the seeds.
#[test]
#[ignore = "takes a minute (.ci/nightly regent-simulated)"]
fn clocks_with_twice_that_error_let_two_programs_work() {
    with_slow_leader(2 * TOLERATED_PPM).known_failures([ONE_AT_A_TIME.id]).assert_holds(0..18);
}
