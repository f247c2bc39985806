//! Campaigns with more findings than pages.

use crate::fixtures::{ChangedToy, Folder, failing};
use crate::support;
use crate::toy_system::Toy;
use interregnum::{Exit, Program};
use interregnum_sim::registry::{AnySystem, PreparedScenario, Registry};
use interregnum_sim::run::outcome::Outcome;
use interregnum_sim::run::trace::Recorder;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;

/// Runs with a different failure message for each seed, so that each failure is a new finding.
struct DistinctFailures(Box<dyn PreparedScenario>);

impl PreparedScenario for DistinctFailures {
    fn run(&self, seed: u64) -> Outcome {
        self.trace(seed, &mut |_| {})
    }

    fn trace(&self, seed: u64, sink: &mut dyn Recorder) -> Outcome {
        let mut outcome = self.0.trace(seed, sink);
        let digits = seed.to_string();
        let word: String = digits.bytes().map(|digit| char::from(digit - b'0' + b'a')).collect();
        if let Some(violation) = &mut outcome.violation {
            violation.what = format!("failure {word}");
        }
        outcome
    }
}

/// Two machines find more than 100 bugs each. Each of them, and the merged report, has 100 pages and lists the rest.
#[test]
#[ignore = "needs several seconds"]
fn every_finding_is_listed_with_its_scenario_and_seed() {
    let folder = Folder::with("found.json", failing(include_str!("transcripts/run.in/found.json")));
    let toy = ChangedToy { bugs: Toy.mutants(), wrap: |runs| Box::new(DistinctFailures(runs)) };
    let program = Program::new(Registry::new().with(Box::new(toy)));
    let one = folder.arg("one");
    let other = folder.arg("other");
    let whole = folder.arg("whole");
    for (shard, out) in [("0/2", &one), ("1/2", &other)] {
        let args =
            ["fuzz", &folder.arg("found.json"), "--seeds", "400", "--shard", shard, "--out", out];
        assert_eq!(support::run(&program, &args).0, Exit::Failed);
    }
    let args = ["report", &one, &other, "--out", &whole];
    let (exit, text, error) = support::run(&program, &args);
    assert_eq!(exit, Exit::Failed, "{error}");
    for out in [&one, &other, &whole] {
        let read = |name: &str| fs::read_to_string(format!("{out}/{name}")).unwrap();
        let document: Value = serde_json::from_str(&read("fuzz.json")).unwrap();
        let findings = document["findings"].as_array().unwrap();
        let failed = document["scenarios"][0]["failed"].as_u64().unwrap();
        assert_eq!(document["further_findings"], failed - 100);
        let file = document["further_file"].as_str().unwrap();
        assert!(read("index.html").contains(&format!("href=\"{file}\"")), "{file}");
        let list = read(file);
        let listed: Vec<Value> =
            list.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert!(listed.iter().all(|further| further["scenario"] == folder.arg("found.json")));
        let seeds = listed.iter().chain(findings).map(|finding| finding["seed"].as_str().unwrap());
        let seeds: BTreeSet<_> = seeds.collect();
        assert_eq!((seeds.len() as u64, findings.len()), (failed, 100), "one for each failed run");
    }
    let note = format!("showed further findings; {whole}/findings/further-");
    assert!(text.contains(&note) && text.contains("each with its scenario and seed"), "{text}");
}
