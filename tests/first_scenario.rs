//! Tests of the file that `scenario new` writes.

use crate::support;
use interregnum::{Exit, Program, builtin};
use serde_json::Value;

/// Runs the first scenario of each system with this many seeds. No run may fail.
fn check_first_scenarios(seed_count: usize, max_inconclusive: usize) {
    let program = Program::new(builtin());
    let folder = tempfile::tempdir().unwrap();
    // The system `wasi` needs a module.
    for system in program.registry.iter().map(|system| system.id()).filter(|id| *id != "wasi") {
        let path = folder.path().join(system).display().to_string();
        let new = ["scenario", "new", &path, "--system", system];
        assert_eq!(support::run(&program, &new).0, Exit::Passed);
        assert_eq!(support::run(&program, &["scenario", "check", &path]).2, "", "no warning");
        let run = ["run", &path, "--seeds", &format!("0..{seed_count}"), "--format", "json"];
        let (exit, results, _) = support::run(&program, &run);
        let results: Value = serde_json::from_str(&results).unwrap();
        let runs = results["runs"].as_array().unwrap();
        let others = runs.iter().filter(|run| run["verdict"] != "passed");
        let others: Vec<_> = others.map(|run| [&run["seed"], &run["reasons"]]).collect();
        assert_eq!(runs.len(), seed_count);
        assert!(exit != Exit::Failed && others.len() <= max_inconclusive, "{system}: {others:?}");
    }
}

/// The default seed is 1.
#[test]
fn the_first_scenario_of_each_system_passes() {
    check_first_scenarios(2, 0);
}

#[test]
#[ignore = "takes a minute (.ci/nightly long-tests)"]
fn the_first_scenario_of_each_system_passes_with_99_of_100_seeds() {
    check_first_scenarios(100, 1);
}
