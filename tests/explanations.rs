//! Tests of the way from a failure under random faults to its explanation.

use crate::fixtures::{ChangedToy, Folder, expect_exit, json_of, toy_scenario};
use crate::support;
use crate::toy_system::Toy;
use interregnum::{Exit, Program};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::trace::Recorder;
use interregnum_sim::registry::{AnySystem, PreparedScenario, Registry};
use interregnum_sim::run::monitor::{Cancelled, Monitor};
use interregnum_sim::scenario::Scenario;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const RANDOM_FAILURE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/docs/examples/random-failure.json");

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn terminal_replay_and_page_explain_the_same_reduced_run() {
    let folder = Folder::new();
    let out = folder.path().display().to_string();
    let text = expect_exit(&["run", RANDOM_FAILURE, "--out", &out], Exit::Failed).0;
    assert!(text.lines().count() <= 40 && !text.contains("Exercised"), "{text}");
    let steps = expect_exit(&["replay", RANDOM_FAILURE, "--steps"], Exit::Failed).0;
    assert!(steps.contains("Reduced from") && text.contains(&steps), "{steps}");

    let results = folder.read_json("results.json");
    let explanation = &results["scenarios"][0]["explanations"][0];
    let reduced = &explanation["reduced"]["run"];
    assert!(reduced["outcome"]["events"].as_u64() < results["runs"][0]["events"].as_u64());
    let page = folder.read("index.html");
    let step_count = explanation["steps"].as_array().unwrap().len();
    assert_eq!(page.matches(" id=\"step").count(), step_count);

    let file = reduced["replay"].as_str().unwrap().rsplit(' ').next().unwrap();
    let again = expect_exit(&["replay", file, "--steps"], Exit::Passed).0;
    // A listed fault was not reduced, so nothing says that it is needed.
    let steps = steps.replace("  ← needed", "");
    assert_eq!(again.split_once("\n\n").unwrap().1, steps.split_once("\n\n").unwrap().1);
}

#[test]
fn the_tables_of_a_failure_need_verbose() {
    let planted = "paxos/ignores-reported-value";
    assert!(!expect_exit(&["run", planted], Exit::Passed).0.contains("Exercised"));
    let text = expect_exit(&["run", planted, "--verbose"], Exit::Passed).0;
    assert!(text.contains("Exercised") && text.contains("Steps"), "{text}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_reduction_keeps_the_workload_of_the_file() {
    let mut scenario = json_of(&std::fs::read_to_string(RANDOM_FAILURE).unwrap());
    scenario["workload"] = json!({ "clients": 7, "pause": "30ms" });
    let folder = Folder::with("a.json", &scenario);
    let file = folder.arg("a.json");
    let out = folder.arg("out");
    expect_exit(&["run", &file, "--out", &out], Exit::Failed);
    let results = folder.read_json("out/results.json");
    let reduced = results["scenarios"][0]["kept"][0]["reduction"]["file"].as_str().unwrap();
    let reduced = folder.read_json(reduced);
    for field in ["clients", "pause"] {
        assert_eq!(reduced["workload"][field], scenario["workload"][field], "{reduced}");
    }
}

/// Gives a reduction a scenario without faults, whose run ends only when it is cancelled.
struct EndlessReduction(Box<dyn PreparedScenario>);

impl PreparedScenario for EndlessReduction {
    fn run(&self, seed: u64) -> Outcome {
        self.0.run(seed)
    }

    fn trace(&self, seed: u64, sink: &mut dyn Recorder) -> Outcome {
        self.0.trace(seed, sink)
    }

    fn run_until(&self, seed: u64, monitor: &dyn Monitor) -> Result<Outcome, Cancelled> {
        let outcome = self.run(seed);
        if !outcome.scripted.is_empty() {
            return Ok(outcome);
        }
        while !monitor.is_cancelled() {
            std::thread::sleep(Duration::from_millis(10));
        }
        Err(Cancelled { at: interregnum_sim::cluster::clock::TrueTime::ZERO, events: 0 })
    }

    fn explicit(&self, seed: u64) -> Option<Scenario> {
        let seed = format!("{seed:#x}");
        serde_json::from_value(json!({ "version": 1, "title": "t", "system": "toy", "seed": seed }))
            .ok()
    }
}

#[test]
fn the_time_of_a_campaign_ends_a_reduction() {
    let toy = ChangedToy { bugs: Toy.mutants(), wrap: |_, runs| Box::new(EndlessReduction(runs)) };
    let program = Program::new(Registry::new().with(Box::new(toy)));
    // On a busy computer, a short campaign can end before its first run.
    let mut campaigns = [1, 5, 25].into_iter().map(|seconds| {
        let time = format!("{seconds}s");
        let folder = Folder::new();
        let started = Instant::now();
        let args = ["fuzz", &toy_scenario("found"), "--for", &time, "--out", &folder.arg("out")];
        let ended = support::run(&program, &args);
        assert!(
            started.elapsed() < Duration::from_secs(seconds + 58),
            "the reduction went on after the campaign"
        );
        ended
    });
    let (exit, text, error) = campaigns.find(|(exit, _, _)| *exit != Exit::Nothing).expect("a run");
    assert_eq!(exit, Exit::Failed, "{text}{error}");
    assert!(
        text.contains("not reduced: an interrupt or the end of the campaign came first"),
        "{text}"
    );
}

/// Returns the two processes to which a story gives most rows. The step that only its planted bug has added does not count.
fn main_processes(story: &serde_json::Value) -> Vec<String> {
    let moments = story["moments"].as_array().unwrap().iter();
    let steps = moments.filter(|it| it["kind"] == "step" && it["is_added"] != true);
    let mut rows = BTreeMap::<&str, usize>::new();
    for text in steps.map(|step| &step["what"]).chain(story["notes"].as_array().unwrap()) {
        let text = text.as_str().unwrap();
        let subject = text.split([' ', ':']).next().unwrap();
        if subject.strip_prefix('n').is_some_and(|it| it.starts_with(char::is_numeric)) {
            *rows.entry(subject).or_default() += text.chars().count().div_ceil(84);
        }
    }
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    rows.iter().take(2).map(|(process, _)| (*process).to_owned()).collect()
}

#[test]
#[ignore = "takes minutes (.ci/nightly long-tests)"]
fn most_explanations_are_about_the_process_with_the_bug() {
    let mut count = 0;
    let mut missed = Vec::new();
    let audit = concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios/audit");
    for system in std::fs::read_dir(audit).unwrap() {
        for file in std::fs::read_dir(system.unwrap().path()).unwrap() {
            let file = file.unwrap().path().display().to_string();
            let folder = Folder::new();
            let out = folder.arg("out");
            expect_exit(&["run", &file, "--reduction", "0%", "--out", &out], Exit::Passed);
            let results = folder.read_json("out/results.json");
            let explanation = &results["scenarios"][0]["explanations"][0];
            // A bug of the operator acts in no process.
            let Some(culprits) = explanation["bug_processes"].as_array() else { continue };
            count += 1;
            if !main_processes(&explanation["story"]).iter().any(|it| culprits.contains(&json!(it)))
            {
                missed.push(file);
            }
        }
    }
    println!("{} of {count} explanations are about the process with the bug", count - missed.len());
    assert!(count > 250 && missed.len() * 5 <= count, "{missed:#?}");
}
