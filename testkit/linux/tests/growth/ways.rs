//! Compares each way to write at two sizes.

use interregnum_linux::prelude::*;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use std::env;
use std::process::Command;

const WAYS: [&str; 4] = ["appends", "overwrites", "small-files", "mapping"];
/// The blocks of 4 KiB, or the files, that each life writes in the smaller run.
const SMALL_COUNT: u32 = 500;
const POWER_FAILURES: u64 = 3;
/// Each life is done long before this.
const LIFE_SECONDS: u64 = 100;
const ROUNDS: usize = 3;
const RUN_OPTION: &str = "--run";

/// The cost of the test and of its programs together.
#[derive(Clone, Copy)]
struct Cost {
    cpu_millis: i64,
    peak_kib: i64,
}

pub(super) fn main() {
    let arguments = Vec::from_iter(env::args());
    if let [_, option, way, count] = &*arguments
        && option == RUN_OPTION
    {
        return run(way, count);
    }
    // Without this option, `cargo test --benches` checks only that the benchmark runs.
    let count = if arguments.iter().any(|word| word == "--bench") { SMALL_COUNT } else { 1 };
    println!("{:<12} {:>30} {:>30}", "", "CPU time in ms", "peak memory in KiB");
    for way in WAYS {
        // The sizes take turns, because the speed of a shared computer drifts.
        let rounds = [(); ROUNDS].map(|()| [0, count, 10 * count].map(|count| measure(way, count)));
        let time = growth(&rounds, |cost| cost.cpu_millis);
        let memory = growth(&rounds, |cost| cost.peak_kib);
        println!("{way:<12} {time:>30} {memory:>30}");
    }
}

/// Describes the medians of both sizes, and their ratio.
fn growth(rounds: &[[Cost; 3]; ROUNDS], quantity: fn(Cost) -> i64) -> String {
    let [empty, small, large] = [0, 1, 2].map(|size| {
        let mut values = rounds.map(|round| quantity(round[size]));
        values.sort_unstable();
        values[ROUNDS / 2]
    });
    let small = (small - empty).max(1);
    let large = (large - empty).max(1);
    let tenths = 10 * large / small;
    format!("{small} to {large}: {}.{} times", tenths / 10, tenths % 10)
}

fn measure(way: &str, count: u32) -> Cost {
    let mut command = Command::new(env::current_exe().unwrap());
    let output = command.args([RUN_OPTION, way, &count.to_string()]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    let (time, memory) = text.trim().split_once(' ').unwrap();
    Cost { cpu_millis: time.parse().unwrap(), peak_kib: memory.parse().unwrap() }
}

/// Makes one run, and prints its cost.
fn run(way: &str, count: &str) {
    let program = Program::new(env!("CARGO_BIN_EXE_probe")).args(["files-load", way, count]);
    let faults = (1..=POWER_FAILURES).map(|nth| {
        Fault::power_loss(Target::All).at(Span::secs(nth * LIFE_SECONDS)).lasting(Span::millis(10))
    });
    let test = Process::nodes(1, program).faults(faults).eventually(
        "the last life is done",
        Span::secs(LIFE_SECONDS),
        |cluster| cluster.all(|process| process.lines().iter().any(|line| line.text() == "done")),
    );
    let scenario =
        interregnum_sim::system::erased::DynSystem::description(&test).assumptions.cloned();
    let outcome = register(test).prepare(&scenario.unwrap()).unwrap().run(0);
    assert_eq!(outcome.violation.map(|violation| violation.what), None);
    let mut cost = Cost { cpu_millis: 0, peak_kib: 0 };
    for who in [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN] {
        let usage = getrusage(who).unwrap();
        cost.cpu_millis += (usage.user_time() + usage.system_time()).num_milliseconds();
        cost.peak_kib += usage.max_rss();
    }
    println!("{} {}", cost.cpu_millis, cost.peak_kib);
}
