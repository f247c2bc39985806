//! Runs `interregnum audit` on built-in systems: its JSON document, its exit codes, and the scenarios that it stores.

use crate::fixtures::{Folder, expect_exit, failing, interregnum, json_of};
use interregnum::Exit;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};

const ID: &str = "paxos/ignores-reported-value";

/// Runs a printed command line. Returns the exit code, standard output and standard error.
fn run_line(line: &str) -> (Exit, String, String) {
    let words = shlex::split(line).unwrap();
    interregnum(&words.iter().skip(1).map(String::as_str).collect::<Vec<_>>())
}

fn run_for_json(args: &[&str]) -> Value {
    json_of(&expect_exit(args, Exit::Passed).0)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_json_document_names_the_property_that_caught_a_bug() {
    let args = ["audit", "paxos", "--mutant", ID, "--format", "json", "--seeds", "60"];
    let results = run_for_json(&args);
    assert_eq!((&results["version"], &results["command"]), (&1.into(), &"audit".into()));
    assert_eq!((&results["verdict"], &results["interrupted"]), (&"passed".into(), &false.into()));
    let [row] = results["mutants"].as_array().unwrap().as_slice() else { panic!("{results:#}") };
    for (field, value) in [("id", ID), ("spec", "P8"), ("verdict", "caught"), ("by", "A2")] {
        assert_eq!(row[field], value, "{field}");
    }
    assert_eq!(row["expected"], row["by"]);
    assert!(row["seeds"].as_u64() > Some(0) && row["deviations"].as_u64() > Some(0), "{row:#}");
    assert_eq!(row["twin"]["verdict"], "passed");
    assert!(row["twin"]["seeds"].as_u64() >= Some(50), "{row:#}");
    let summary = results["summary"].as_object().unwrap();
    for (word, count) in
        [("caught", 1), ("caught_by_other", 0), ("survived", 0), ("never_deviated", 0)]
    {
        assert_eq!(summary[word], count, "{word}");
    }
    let repeated_text = interregnum(&[&args[..], &["--jobs", "1"]].concat()).1;
    assert_eq!(json_of(&repeated_text), results, "the result does not depend on --jobs");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn every_planted_bug_has_a_command_line_that_reproduces_it() {
    let (text, _) = expect_exit(&["audit", "--mutant", ID], Exit::Passed);
    let line = text.lines().find(|line| line.starts_with("interregnum replay ")).unwrap();
    let (exit, trace, stderr) = run_line(&format!("{line} --quiet"));
    assert_eq!((exit, stderr.as_str()), (Exit::Passed, ""), "{trace}");
    assert!(trace.contains("A2"), "{trace}");
    let sound = ["replay", "paxos/host-drops-facts", "--seed", "0", "--sound", "--quiet"];
    let (sound, _) = expect_exit(&sound, Exit::Passed);
    assert!(!sound.contains("planted bug"), "{sound}");
}

/// With one seed, the first bug is not caught.
#[test]
fn a_surviving_bug_is_printed_before_the_next_one_is_tried() {
    let uncaught = "paxos/ballots-tie";
    let args = ["audit", "--mutant", uncaught, "--mutant", ID, "--seeds", "1"];
    let (text, stderr) = expect_exit(&args, Exit::Failed);
    let [failure, replay] = stderr.lines().collect::<Vec<_>>()[..] else { panic!("{stderr}") };
    assert_eq!(failure, format!("✘ failed  {uncaught}: not caught"));
    assert!(text.contains(replay), "{replay}");
}

/// Returns the only file in the folder of reduced scenarios.
fn reduced_scenario(out: &Path) -> PathBuf {
    let mut files = fs::read_dir(out.join("regressions")).unwrap();
    let file = files.next().unwrap().unwrap().path();
    assert!(files.next().is_none());
    file
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_caught_bug_is_stored_as_a_reduced_scenario_that_fails_again() {
    let folder = Folder::new();
    let out = folder.join("new/audit");
    let path = out.display().to_string();
    let planted = "paxos/host-forges-facts";
    let results = run_for_json(&["audit", "--mutant", planted, "--format", "json", "--out", &path]);
    let row = &results["mutants"][0];
    assert_eq!((&row["by"], &row["finding"]), (&"A7".into(), &"inconsistent-evidence".into()));
    let kept: Value = serde_json::from_slice(&fs::read(out.join("audit.json")).unwrap()).unwrap();
    assert_eq!(kept, results);

    let file = reduced_scenario(&out).display().to_string();
    assert_eq!(row["reduced"], file);
    assert_eq!(interregnum(&["scenario", "check", &file]).0, Exit::Passed);
    let run = run_for_json(&["run", &file, "--format", "json"]);
    let [run] = run["runs"].as_array().unwrap().as_slice() else { panic!("{run:#}") };
    assert_eq!(run["violation"]["invariant"], "A7");
    let stored: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    assert_eq!(run["seed"], stored["seed"], "the file contains its seed");
}

/// In this run, a leader applies a slot too early. The slot is chosen before its snapshot is durable, so the snapshot is
/// right, and it agrees with the early report.
#[test]
fn a_slot_that_is_applied_before_it_is_chosen_is_a_violation() {
    let planted = "paxos/votes-across-ballots";
    let file = format!("scenarios/audit/{planted}.json");
    let (_, text, _) = interregnum(&["run", &file, "--seed", "0x1cd", "--format", "json"]);
    let results = json_of(&text);
    let run = &results["runs"][0];
    let violation = &run["violation"];
    assert!(violation["what"].as_str().unwrap().ends_with("before it was chosen"), "{violation:#}");
    let a7 = run["invariants"].as_array().unwrap().iter().find(|row| row["id"] == "A7").unwrap();
    assert_eq!(a7["verdict"], "violated");
}

/// Here the planted bug counts as a real failure, because the scenario does not expect it.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_failed_run_is_stored_as_a_reduced_scenario() {
    let folder = Folder::new();
    let scenario = format!(
        r#"{{ "version": 1, "title": "A storm", "system": "paxos", "mutant": "{ID}",
             "cluster": {{ "nodes": 3 }}, "chaos": {{ "for": "20s" }} }}"#
    );
    folder.write("storm.json", scenario);
    let file = folder.arg("storm.json");
    let out = folder.join("out");
    let args = [
        "run",
        &file,
        "--seeds",
        "0..4",
        "--out",
        &out.display().to_string(),
        "--quiet",
        "--reduction=5%",
    ];
    let (_, notes) = expect_exit(&args, Exit::Failed);
    let stored = reduced_scenario(&out).display().to_string();
    let is_note = |line: &str| line.starts_with(&stored) && line.contains(": reduced to ");
    assert!(notes.lines().any(is_note), "{notes}");
    let small: Value = serde_json::from_slice(&fs::read(&stored).unwrap()).unwrap();
    assert!(small.get("chaos").is_none(), "{small:#}");
    assert_eq!(interregnum(&["run", &stored, "--quiet"]).0, Exit::Passed, "it expects the failure");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn failures_of_scenarios_with_equal_file_names_are_stored_separately() {
    let folder = Folder::new();
    // The longest name that most file systems allow.
    let name = format!("{}.json", "x".repeat(250));
    let planted = include_str!("../scenarios/audit/paxos/host-forges-facts.json");
    let mut scenario = failing(planted);
    for duration in ["20s", "30s"] {
        scenario["duration"] = duration.into();
        folder.write(&format!("{duration}/{name}"), &scenario);
    }
    for _ in 0..2 {
        let args = [
            "run",
            &folder.arg("20s"),
            &folder.arg("30s"),
            "--quiet",
            "--out",
            &folder.arg("out"),
            "--reduction=5%",
        ];
        expect_exit(&args, Exit::Failed);
        let files = fs::read_dir(folder.join("out/regressions")).unwrap();
        assert_eq!(files.count(), 2, "the same failure is stored once");
    }
}
