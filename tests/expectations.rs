//! Checks that the counts required by `expect.at_least` are not reached without faults.

use crate::fixtures::interregnum;
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Runs all scenarios in this folder, and returns the results.
fn run(folder: &Path, seeds: &str) -> Value {
    let args = ["run", folder.to_str().unwrap(), "--seeds", seeds, "--format", "json"];
    let (_, results, _) = interregnum(&args);
    serde_json::from_str(&results).unwrap()
}

/// A fault-free run also elects leaders, answers clients and takes snapshots. The scenarios must require events that
/// only their faults can cause.
#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn required_counts_need_the_faults_of_the_scenario() {
    const SEEDS: usize = 4;
    let folder = tempfile::tempdir().unwrap();
    let scenarios = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/paxos");
    let mut files = 0;
    for entry in fs::read_dir(scenarios).unwrap() {
        let path = entry.unwrap().path();
        let mut scenario: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        let fields = scenario.as_object_mut().unwrap();
        let faults = ["faults", "chaos"].map(|field| fields.remove(field));
        if faults.iter().flatten().next().is_none() {
            continue;
        }
        fields.remove("$schema");
        // Random changes of members are counted like faults.
        if let Some(count) = scenario.pointer_mut("/workload/members/random") {
            *count = 0.into();
        }
        fs::write(folder.path().join(path.file_name().unwrap()), scenario.to_string()).unwrap();
        files += 1;
    }
    let results = run(folder.path(), &format!("0..{SEEDS}"));
    let runs = results["runs"].as_array().unwrap();
    assert_eq!(runs.len(), files * SEEDS);
    let passed: Vec<_> = runs.iter().filter(|run| run["verdict"] == "passed").collect();
    let named: Vec<_> = passed.iter().map(|run| [&run["scenario"], &run["seed"]]).collect();
    assert!(passed.is_empty(), "`at_least` is reached without faults: {named:?}");
}
