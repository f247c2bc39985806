//! Compares the CPU time of the same programs on three simulators, and fails if Interregnum has become slower.
//!
//! Each simulator has a binary of its own, because two of them replace the same functions of the C library.

use std::process::{Command, ExitCode, Stdio};

const TURNS: usize = 7;
/// The name, the rounds, the pause in milliseconds, and the limit in thousandths of turmoil's CPU time. The limits lie
/// above the ranges in `docs/speed.md`, so that the noise of a shared computer does not reach them.
const PROGRAMS: [(&str, u32, u32, u64); 2] =
    [("echo", 2500, 0, 1600), ("heartbeats", 300, 100, 90)];
/// The limit for ten times the simulated time, in thousandths.
const MAX_GROWTH: u64 = 12_000;

/// Returns the CPU time and the simulated time of a run, in microseconds.
fn measure(simulator: &str, rounds: u32, pause: u32) -> [u64; 2] {
    let binary = std::env::current_exe().unwrap().with_file_name(format!("on-{simulator}"));
    let mut command = Command::new(binary);
    command.args([rounds.to_string(), pause.to_string()]).stderr(Stdio::inherit());
    let output = command.output().expect("`cargo build --release` has built all binaries");
    assert!(output.status.success(), "the run on {simulator} has failed");
    let text = String::from_utf8(output.stdout).unwrap();
    <[_; 2]>::from(text.trim().split_once(' ').unwrap()).map(|number| number.parse().unwrap())
}

fn decimal(thousandths: u64) -> String {
    format!("{}.{:03}", thousandths / 1000, thousandths % 1000)
}

/// Prints the median and the range. Returns false if the median is above the limit.
fn report(name: &str, mut values: [u64; TURNS], limit: Option<u64>) -> bool {
    values.sort_unstable();
    let [least, median, most] = [0, TURNS / 2, TURNS - 1].map(|index| decimal(values[index]));
    let missed = limit.filter(|limit| values[TURNS / 2] > *limit);
    let remark = missed.map(|limit| format!(", above the limit of {}", decimal(limit)));
    println!("  {name}: {median} ({least} to {most}){}", remark.unwrap_or_default());
    missed.is_none()
}

fn main() -> ExitCode {
    let mut is_fast = true;
    for (name, rounds, pause, limit) in PROGRAMS {
        println!("{name}");
        let runs = [("interregnum", 1), ("turmoil", 1), ("madsim", 1), ("interregnum", 10)];
        let turns =
            [runs; TURNS].map(|runs| runs.map(|(on, times)| measure(on, times * rounds, pause)));
        for (index, (on, _)) in runs.iter().enumerate() {
            let name =
                format!("CPU-milliseconds for {} s on {on}", decimal(turns[0][index][1] / 1000));
            report(&name, turns.map(|turn| turn[index][0]), None);
        }
        let ratios =
            |one: usize, other: usize| turns.map(|turn| 1000 * turn[one][0] / turn[other][0]);
        is_fast &= report("ratio to turmoil", ratios(0, 1), Some(limit));
        report("ratio to madsim", ratios(0, 2), None);
        is_fast &= report("ratio of the long run to the short one", ratios(3, 0), Some(MAX_GROWTH));
    }
    if is_fast { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
