//! Compares real programs on loopback with the same programs under the simulator, and shows how the cost of a run grows.
//!
//! There is no pass or fail. The cores must be otherwise idle. An argument selects the rows whose names contain it.

mod real;
mod simulated;
mod workloads;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use simulated::Runs;
use std::time::Instant;
use std::{env, thread};
use workloads::{Servers, Workload};

const SECONDS: u32 = 30;
const COMPARED: [(&str, Workload); 3] = [
    ("etcd", Workload::new(Servers::Etcd, SECONDS)),
    ("redis-with-sentinels", Workload::new(Servers::RedisWithSentinels, SECONDS)),
    ("sqlite", Workload::new(Servers::Sqlite, SECONDS)),
];
/// The simulated figures are means over this number of seeds.
const SEEDS: u64 = 3;

/// Times in microseconds.
#[derive(Clone, Copy)]
struct Cost {
    wall: u64,
    processor: u64,
}

/// Includes all threads, and all children that have ended.
fn processor_micros() -> u64 {
    let mut micros = 0;
    for who in [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN] {
        let usage = getrusage(who).unwrap();
        micros += (usage.user_time() + usage.system_time()).num_microseconds().unsigned_abs();
    }
    micros
}

fn measure(work: impl FnOnce()) -> Cost {
    let start = Instant::now();
    let before = processor_micros();
    work();
    Cost {
        wall: start.elapsed().as_micros().try_into().unwrap(),
        processor: processor_micros() - before,
    }
}

fn ratio(one: u64, other: u64) -> String {
    let hundredths = 100 * one / other.max(1);
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

fn compare(name: &str, workload: Workload) {
    let real = measure(|| real::run_in_namespaces(name));
    let runs = Runs::of(workload);
    let simulated = measure(|| runs.make(0..SEEDS));
    println!(
        "{name}: {} times as fast as on loopback, with {} times its processor time of {} ms\n  {}",
        ratio(real.wall * SEEDS, simulated.wall),
        ratio(simulated.processor, real.processor * SEEDS),
        real.processor / 1000,
        runs.take_processor_time()
    );
}

/// The start costs the same in both runs, and would hide the growth of the rest.
fn show_growth(name: &str, small: Workload, large: Workload) {
    let [small, large] = [small, large].map(|workload| {
        let runs = Runs::of(workload);
        runs.make(0..SEEDS);
        let time = runs.take_processor_time();
        (time.computing + time.system_calls).as_nanos()
    });
    println!("{name}: {} times the processor time after the start", ratio(large, small));
}

fn show_gain_of_two_jobs(name: &str) {
    let runs = Runs::of(Workload::new(Servers::Etcd, 10));
    let alone = measure(|| runs.make(0..2 * SEEDS));
    let together = measure(|| {
        thread::scope(|scope| {
            scope.spawn(|| runs.make(0..SEEDS));
            scope.spawn(|| runs.make(SEEDS..2 * SEEDS));
        });
    });
    println!("{name}: {} times the runs of one job", ratio(alone.wall, together.wall));
}

fn main() {
    if let Ok(name) = env::var(real::WORKLOAD) {
        let (_, workload) = COMPARED.iter().find(|(known, _)| *known == name).unwrap();
        return real::run(*workload);
    }
    let filter =
        env::args().skip(1).find(|argument| !argument.starts_with('-')).unwrap_or_default();
    for (name, workload) in COMPARED {
        if name.contains(&filter) {
            compare(name, workload);
        }
    }
    let redis = Workload::new(Servers::Redis, 5);
    for (name, small, large) in [
        ("ten-times-the-time", Workload::new(Servers::Etcd, 5), Workload::new(Servers::Etcd, 50)),
        (
            "ten-times-the-connections",
            Workload { connections: 10, ..redis },
            Workload { connections: 100, ..redis },
        ),
        (
            "ten-times-the-threads",
            Workload::new(Servers::Threads(10), 10),
            Workload::new(Servers::Threads(100), 10),
        ),
    ] {
        if name.contains(&filter) {
            show_growth(name, small, large);
        }
    }
    if "two-jobs".contains(&filter) {
        show_gain_of_two_jobs("two-jobs");
    }
}
