//! Measures the speed of the simulator in delivered events per CPU-second, and compares it with a bare event loop.
//!
//! `cargo bench` prints a table. There is no pass or fail. CPU time is used, because other processes distort wall time.
//! The bare loop does only the minimum of any discrete-event simulator: a heap, a random delay from ChaCha8, and a
//! trivial machine. So it shows the upper limit on the present computer.

mod bare_event_loop;
mod commands;
mod jobs;
mod memory;
mod roles;
mod transactions;

use cpu_time::ProcessTime;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};

const ROUNDS: usize = 5;
const NODE_COUNTS: [u8; 3] = [5, 25, 101];
/// Small clusters run more seeds, so that each measurement takes at least half a second.
const SEEDS_TIMES_NODES: u64 = 100;

/// The same allocator as in the command.
#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    // `cargo test --benches` checks only that the benchmark runs.
    let is_test = std::env::args().any(|arg| arg == "--test");
    if let Some(hours) = memory::requested_hours() {
        return memory::run(&*prepare(&memory::scenario(hours)));
    }
    if let Some(count) = transactions::requested_count() {
        return transactions::run(count);
    }
    if std::env::args().any(|arg| arg == "transactions") {
        return transactions::compare();
    }
    if std::env::args().any(|arg| arg == "roles") {
        return roles::compare();
    }
    if std::env::args().any(|arg| arg == "jobs") {
        return jobs::compare();
    }
    let scale = if is_test { 100 } else { 1 };
    println!("{:<44} {:>12} {:>14} {:>9}", "", "events", "events/CPU-s", "of bare");
    let steady = NODE_COUNTS.map(|nodes| prepare(&steady_scenario(nodes, 60 / scale.min(30))));
    let bare_events = 20_000_000 / scale;
    // The loop and the clusters take turns, because the speed of a shared computer drifts.
    let round = |_| {
        let clusters = NODE_COUNTS.iter().zip(&steady).map(|(nodes, prepared)| {
            let seeds = 1..=(SEEDS_TIMES_NODES / scale / u64::from(*nodes)).max(1);
            measure(|| seeds.map(|seed| prepared.run(seed).events).sum())
        });
        [(bare_events, bare_event_loop::rate(bare_events))].into_iter().chain(clusters).collect()
    };
    let rounds: Vec<Vec<_>> = (0..ROUNDS).map(round).collect();
    let rate_in_row = |row: usize| median(rounds.iter().map(|round| round[row].1));
    let bare_rate = rate_in_row(0);
    print_row("bare loop: heap, ChaCha8, trivial machines", bare_events, bare_rate, bare_rate);
    for (row, nodes) in (1..).zip(NODE_COUNTS) {
        let name = format!("Paxos, {nodes} nodes, 1 % loss, steady");
        let events = rounds[0][row].0;
        print_row(&name, events, rate_in_row(row), bare_rate);
    }
    measure_short_runs(is_test, bare_rate);
    if !is_test {
        roles::compare();
        jobs::compare();
        memory::compare();
        transactions::compare();
        commands::compare(&[
            ("Paxos, 5 nodes, steady", steady_scenario(5, 60), 30),
            ("Paxos, fresh clusters", short_scenario(), 6_000),
        ]);
    }
}

/// Measures many short runs with new clusters, as in a fuzzing campaign.
fn measure_short_runs(is_test: bool, bare_rate: u64) {
    let short = prepare(&short_scenario());
    let runs = if is_test { 20 } else { 4000 };
    let mut events_per_run = 0;
    let rate = median((0..ROUNDS).map(|_| {
        let (events, rate) = measure(|| (0..runs).map(|seed| short.run(seed).events).sum());
        events_per_run = events / runs;
        rate
    }));
    print_row(
        &format!("Paxos, fresh clusters of {events_per_run} events"),
        events_per_run * runs,
        rate,
        bare_rate,
    );
    println!(
        "{:<44} {:>12} runs/CPU-s of 800 events; the bare loop: {}",
        "",
        rate / 800,
        bare_rate / 800
    );
}

fn print_row(name: &str, events: u64, rate: u64, bare_rate: u64) {
    let percent = rate * 1000 / bare_rate.max(1);
    println!("{name:<44} {events:>12} {rate:>14} {:>7}.{}%", percent / 10, percent % 10);
}

/// Runs `work`, which returns a number of events. Returns that number and the events per CPU-second.
fn measure(work: impl FnOnce() -> u64) -> (u64, u64) {
    let start = ProcessTime::now();
    let events = work();
    let nanos = start.elapsed().as_nanos().max(1);
    let rate = u128::from(events) * 1_000_000_000 / nanos;
    (events, u64::try_from(rate).unwrap_or(u64::MAX))
}

fn median(rates: impl Iterator<Item = u64>) -> u64 {
    let mut rates: Vec<_> = rates.collect();
    rates.sort_unstable();
    rates[rates.len() / 2]
}

fn prepare(scenario: &Value) -> Box<dyn PreparedScenario> {
    let scenario: Scenario = serde_json::from_value(scenario.clone()).expect("a good scenario");
    let registry = interregnum_systems::registry();
    let system = registry.find(&scenario.system).expect("a built-in system");
    system.prepare(&scenario).unwrap_or_else(|mistakes| panic!("{mistakes:?}"))
}

/// Returns a scenario with load, 1 % message loss and no other faults.
fn steady_scenario(nodes: u8, seconds: u64) -> Value {
    json!({
        "version": 1,
        "title": "steady state",
        "system": "paxos",
        "cluster": { "nodes": nodes },
        "network": { "delay": { "min": "1ms", "mean": "3ms", "max": "5ms" }, "loss": "1%" },
        "duration": format!("{seconds}s"),
        "max_events": 1_000_000_000_u64,
    })
}

/// Returns a scenario with about 800 delivered events.
fn short_scenario() -> Value {
    let mut scenario = steady_scenario(5, 1);
    scenario["duration"] = json!("300ms");
    scenario
}
