//! Opens the files in `tests/stored`, which earlier releases have written.
#![cfg(unix)]

use crate::fixtures::{Folder, in_one_row, json_of, read_files};
use serde_json::Value;
use std::process::Command;

fn unpacked(archive: &str) -> Folder {
    let folder = Folder::new();
    let archive = format!("{}/tests/stored/{archive}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let status = Command::new("tar").args(["-xzf", &archive, "-C", &folder.arg("")]).status();
    assert!(status.unwrap().success(), "{archive}");
    folder
}

/// Returns the lines of a report that do not depend on the wording of this version.
fn test_cases(junit: &str) -> Vec<&str> {
    let cases = junit.lines().filter_map(|line| line.trim().strip_prefix("<testcase name=\""));
    cases.map(|rest| rest.split('"').next().unwrap()).collect()
}

#[test]
fn results_give_their_documents_again() {
    let folder = unpacked("0.1.6/results");
    for (name, exit, shown) in [
        ("run", 1, "0x58"),
        ("measures", 1, "Longest time without a leader"),
        ("audit", 0, "register/answers-after-one-copy"),
        ("campaign", 1, "RI8-2dd43bab"),
        ("servers", 1, "LockError"),
    ] {
        let stored = folder.read(&format!("{name}/junit.xml"));
        let ended = folder.run(&format!("report {name} --exit-code --out again-{name}"));
        assert_eq!(ended.0, Some(exit), "{name}: {ended:?}");
        let documents = read_files(&folder.join(&format!("again-{name}")));
        assert_eq!(test_cases(&documents["junit.xml"]), test_cases(&stored), "{name}");
        assert!(documents["index.html"].contains(shown), "{name}");
        for document in ["index.html", "junit.xml"] {
            assert!(documents[document].contains("0.1.6+6d0e1868"), "{name}/{document}");
        }
    }
}

#[test]
fn a_regression_still_fails() {
    let folder = unpacked("0.1.6/results");
    let (_, text, _) = folder.run("run run/regressions --reduction 0% --format json");
    assert_eq!(json_of(&text)["runs"][0]["violation"]["invariant"], "RI8", "{text}");
}

#[test]
fn findings_are_retried_and_keep_their_ids() {
    let folder = unpacked("0.1.6/results");
    let ids = |command: &str| {
        let (_, text, _) = folder.run(&format!("{command} --seeds 1 --reduction 0% --format json"));
        let results = json_of(&text);
        let findings = results["findings"].as_array().unwrap().iter();
        let mut ids = Vec::from_iter(findings.map(|it| it["id"].as_str().unwrap().to_owned()));
        ids.sort();
        ids
    };
    let fuzz = "fuzz bug.json limit.json --out campaign";
    assert_eq!(ids(fuzz), ["RI8-2dd43bab", "expectation-d606d4e6"]);
    folder.write("limit.json", folder.read("limit.json").replace("10ms", "5s"));
    assert_eq!(ids(fuzz), ["RI8-2dd43bab"]);
    if cfg!(all(target_os = "linux", target_arch = "x86_64", feature = "programs")) {
        let fuzz = "fuzz server.json --programs programs.json --out servers";
        assert_eq!(ids(fuzz), ["programs-run-da9f7c53"]);
    }
}

#[test]
fn a_journal_of_another_version_is_not_continued() {
    let folder = unpacked("0.1.6/results");
    let fuzz = "fuzz bug.json limit.json --seeds 88..89 --reduction 0% --out campaign --resume";
    let (exit, _, notes) = folder.run(fuzz);
    assert!(exit == Some(1) && notes.contains("starting a new campaign"), "{notes}");
}

/// Version 0.1.5 stored no stories, and no names of measures.
fn as_of_0_1_5(results: &mut Value) {
    let summary = &mut results["scenarios"][0];
    summary["story"] = Value::Null;
    summary["explanations"] = Value::Array(Vec::new());
    for distribution in summary["distributions"].as_array_mut().unwrap() {
        distribution["name"] = Value::Null;
    }
}

#[test]
fn a_run_without_a_story_shows_its_faults_and_its_nodes() {
    let folder = unpacked("0.1.6/results");
    let mut results = folder.read_json("measures/results.json");
    as_of_0_1_5(&mut results);
    folder.write("old/results.json", results);
    folder.run("report old");
    let page = folder.read("old/index.html");
    let (_, time_line) = page.split_once("The time line: faults").unwrap();
    let (time_line, _) = time_line.split_once("</svg>").unwrap();
    for label in ["fault 0: crash", "n0", "n1", "n2"] {
        assert!(time_line.contains(label), "{label}: {time_line}");
    }
}

#[test]
fn measures_without_names_are_no_baseline() {
    let folder = unpacked("0.1.6/results");
    folder.write("limit.json", folder.read("limit.json").replace("10ms", "5s"));
    let run = "run limit.json --seeds 10";
    folder.run(&format!("{run} --out old"));
    let is_compared = || {
        let text = in_one_row(&folder.run(&format!("{run} --baseline old")).1);
        !text.contains("the baseline lacks these measures")
    };
    assert!(is_compared());
    let mut results = folder.read_json("old/results.json");
    as_of_0_1_5(&mut results);
    folder.write("old/results.json", results);
    assert!(!is_compared());
}

/// Each recording has the revision of its behaviour, and is marked if it shows a difference to the next revision.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_recordings_of_all_releases_are_judged() {
    for (release, name, differs) in [
        ("0.1.0", "leadership", true),
        ("0.1.0", "leadership-with-backlog", true),
        ("0.1.3", "election", true),
        ("0.1.3", "register", true),
        ("0.1.4", "paxos", false),
        ("0.1.5", "election", true),
        ("0.1.6", "paxos", false),
    ] {
        let folder = unpacked(&format!("{release}/recordings"));
        folder.expect_exit(&format!("judge {name}"), 0);
        if differs {
            let path = format!("{name}/cluster.json");
            let mut cluster = folder.read_json(&path);
            cluster["protocol_revision"] =
                (cluster["protocol_revision"].as_u64().unwrap_or(0) + 1).into();
            folder.write(&path, cluster);
            let (exit, text, _) = folder.run(&format!("judge {name}"));
            assert!(exit == Some(1) && text.contains("repeatable"), "{release} {name}: {text}");
        }
    }
}

#[test]
fn a_recording_is_judged_by_the_limits_of_its_scenario() {
    let folder = unpacked("0.1.6/recordings");
    let mut scenario = folder.read_json("paxos/scenario.json");
    for (expect, exit, reason) in [
        (r#"{ "at_most": { "served": 1000, "dropped": 1000 } }"#, 0, "passed"),
        (r#"{ "at_most": { "served": 1 } }"#, 3, "too many `served`"),
        (r#"{ "at_most": { "longest_wait": "1ms" } }"#, 3, "a busy computer may be the cause"),
        (r#"{ "at_least": { "dropped": 1000 } }"#, 3, "too few `dropped`"),
        (r#"{ "at_least": { "V1": 1 } }"#, 3, "does not judge liveness"),
    ] {
        scenario["expect"] = json_of(expect);
        folder.write("paxos/scenario.json", &scenario);
        let (code, text, error) = folder.run("judge paxos");
        assert!(
            code == Some(exit) && in_one_row(&text).contains(reason),
            "{expect}: {text}{error}"
        );
    }
}
