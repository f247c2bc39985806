//! Measures how often the random faults of real servers find the planted bugs of state machines that stand in for them.
//!
//! A minute of searching gives three real servers about 25 runs. So the figure that counts is the number of bugs that 25
//! consecutive seeds find. Tune the plan without the word `aside`, which measures the bugs that are kept for the final figure.
//!
//! The machines have ordered links and timeouts of about a second. They have no files, threads or printed lines, and their links
//! do not repeat lost messages as TCP does.
//!
//! Arguments: the number of samples of 25 seeds, the word `aside`, and the names of systems. All are optional.

#![expect(clippy::float_arithmetic, reason = "no run depends on these figures")]

#[expect(dead_code, unused_imports, reason = "the tests of the example need more of it")]
#[path = "../../../examples/raft/mod.rs"]
mod raft;

use interregnum_sim::outcome::Outcome;
use interregnum_sim::registry::{AnySystem, PreparedScenario, Registry, register};
use interregnum_sim::scenario::Scenario;
use interregnum_testkit::prelude::*;
use rayon::prelude::*;
use serde_json::{Value, json};

const SAMPLE_SIZE: u64 = 25;
const USUAL_SAMPLE_COUNT: u64 = 200;

/// The plan is tuned on these. All other bugs are kept aside.
const TUNED_BUGS: [&str; 10] = [
    "raft/always-truncates",
    "raft/applies-twice",
    "raft/commits-old-terms",
    "raft/compares-log-lengths",
    "raft/forgets-vote",
    "raft/keeps-calls",
    "raft/reads-before-commit",
    "raft/reads-without-quorum",
    "raft/votes-for-stale-logs",
    "raft/votes-twice",
];

/// The kinds of faults that real servers get by default.
const KINDS: [&str; 11] = [
    "crash",
    "power-loss",
    "pause",
    "partition",
    "loss",
    "duplication",
    "delay",
    "hold",
    "clog",
    "slow",
    "slow-disk",
];

/// A system with the timing of a real server: heartbeats each 100 ms, and an election after about a second.
struct Subject {
    id: &'static str,
    settings: Value,
    workload: Value,
}

fn registry() -> Registry {
    let election = Window { min: Span::secs(1), max: Span::secs(2) };
    let timing = raft::Timing { election, heartbeat: Span::millis(100), recovery: Span::secs(60) };
    let raft = raft::simulation(3, timing)
        .named("raft")
        .client_times(Span::millis(100), Span::secs(1))
        .planted_bugs(raft::BUGS);
    interregnum_systems::registry().with(register(raft))
}

fn subjects() -> [Subject; 3] {
    let paxos = json!({
        "heartbeat": { "min": "400ms", "max": "600ms" },
        "snapshot_every": 24,
        "retained": 8
    });
    [
        Subject { id: "raft", settings: json!({}), workload: json!({}) },
        Subject {
            id: "paxos",
            settings: paxos.clone(),
            workload: json!({ "clients": 3, "pause": "100ms", "timeout": "1s" }),
        },
        Subject {
            id: "leadership",
            settings: json!({ "log": paxos }),
            workload: json!({ "users": 1, "pause": "200ms" }),
        },
    ]
}

impl Subject {
    /// Returns `None` if the bug needs other settings, or lets the trial see no failover.
    fn prepare(
        &self,
        system: &dyn AnySystem,
        bug: Option<&str>,
    ) -> Option<Box<dyn PreparedScenario>> {
        let scenario = json!({
            "version": 1,
            "system": self.id,
            "mutant": bug,
            "cluster": { "nodes": 3 },
            "settings": self.settings,
            "workload": self.workload,
            "chaos": { "for": "20s", "kinds": KINDS }
        });
        let scenario: Scenario = serde_json::from_value(scenario).unwrap();
        let mut prepared = system.prepare(&scenario).ok()?;
        prepared.imitate_real_servers().then_some(prepared)
    }
}

/// The failures in some samples. A sample ends at its first failure, as a search does.
#[derive(Default)]
struct Failures {
    count: u64,
    run_count: u64,
    /// The runs of each of the `STYLES`, and the failed ones among them.
    by_style: [(u64, u64); STYLES.len()],
}

const STYLES: [&str; 4] = ["succession", "composed", "written", "unrelated"];

/// Returns the index in `STYLES`. A run that has only rests of threads counts as composed.
fn style_of(outcome: &Outcome) -> usize {
    let option = |wanted: &str| outcome.drawn.iter().find(|(name, _)| name == wanted);
    if option("episodes").is_some_and(|(_, episodes)| episodes.contains("succession")) {
        0
    } else if option("composed episodes").is_some() {
        1
    } else if option("partition").is_none() {
        2
    } else {
        3
    }
}

fn search(scenario: &dyn PreparedScenario, sample_count: u64) -> Failures {
    let runs_of = |sample: u64| {
        let mut runs = Vec::new();
        for number in 0..SAMPLE_SIZE {
            let outcome = scenario.run(sample * SAMPLE_SIZE + number);
            runs.push((style_of(&outcome), outcome.violation.is_some()));
            if outcome.violation.is_some() {
                break;
            }
        }
        runs
    };
    let runs: Vec<_> = (0..sample_count).into_par_iter().flat_map_iter(runs_of).collect();
    let mut failures = Failures::default();
    for (style, has_failed) in runs {
        failures.count += u64::from(has_failed);
        failures.run_count += 1;
        failures.by_style[style].0 += 1;
        failures.by_style[style].1 += u64::from(has_failed);
    }
    failures
}

fn measure(system: &dyn AnySystem, subject: &Subject, is_aside: bool, sample_count: u64) {
    let id = subject.id;
    let mut bugs = Vec::from_iter(system.mutants().iter().map(|bug| bug.id));
    bugs.retain(|bug| TUNED_BUGS.contains(bug) != is_aside);
    bugs.sort_unstable();
    if bugs.is_empty() {
        return;
    }
    let Some(sound) = subject.prepare(system, None) else {
        return println!("`{id}` is left out, because its trial shows no failover.");
    };
    assert_eq!(search(&*sound, sample_count).count, 0, "`{id}` fails without a bug");
    let mut bug_count = 0;
    let mut found_count = 0;
    for bug in bugs {
        let Some(scenario) = subject.prepare(system, Some(bug)) else {
            println!(
                "{bug:<50} is left out, because it needs other settings or prevents a failover"
            );
            continue;
        };
        let failures = search(&*scenario, sample_count);
        println!(
            "{bug:<50} {:>6.2} % of the runs {:>4.0} % of the samples",
            100.0 * failures.count as f64 / failures.run_count as f64,
            100.0 * failures.count as f64 / sample_count as f64
        );
        let styles = STYLES.iter().zip(failures.by_style);
        let styles = styles.map(|(style, (runs, failed))| format!("{style} {failed} of {runs}"));
        println!("    {}", Vec::from_iter(styles).join(", "));
        bug_count += 1;
        found_count += failures.count;
    }
    let mean = found_count as f64 / sample_count as f64;
    println!("{SAMPLE_SIZE} runs find {mean:.2} of these {bug_count} bugs of `{id}`.\n");
}

fn main() {
    // Cargo adds `--bench`.
    let words = Vec::from_iter(std::env::args().skip(1).filter(|word| !word.starts_with('-')));
    let sample_count = words.iter().find_map(|word| word.parse().ok());
    let has = |wanted: &str| words.iter().any(|word| word == wanted);
    let registry = registry();
    let subjects = subjects();
    let names_systems = subjects.iter().any(|subject| has(subject.id));
    for subject in &subjects {
        if !names_systems || has(subject.id) {
            let system = registry.find(subject.id).expect("the features include this system");
            measure(system, subject, has("aside"), sample_count.unwrap_or(USUAL_SAMPLE_COUNT));
        }
    }
}
