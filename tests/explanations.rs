//! Tests of the way from a failure under random faults to its explanation.

use crate::fixtures::{Folder, interregnum};
use interregnum::Exit;

const RANDOM_FAILURE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/docs/examples/random-failure.json");

fn output(args: &[&str], expected: Exit) -> String {
    let (exit, text, error) = interregnum(args);
    assert_eq!(exit, expected, "{text}{error}");
    text
}

#[test]
fn terminal_replay_and_page_explain_the_same_reduced_run() {
    let folder = Folder::new();
    let out = folder.path().display().to_string();
    let text = output(&["run", RANDOM_FAILURE, "--out", &out], Exit::Failed);
    assert!(text.lines().count() <= 40 && !text.contains("Exercised"), "{text}");
    let steps = output(&["replay", RANDOM_FAILURE, "--steps"], Exit::Failed);
    assert!(steps.contains("Reduced from") && text.contains(&steps), "{steps}");

    let results = folder.read_json("results.json");
    let explanation = &results["scenarios"][0]["explanations"][0];
    let reduced = &explanation["reduced"]["run"];
    assert!(reduced["outcome"]["events"].as_u64() < results["runs"][0]["events"].as_u64());
    let page = folder.read("index.html");
    let step_count = explanation["steps"].as_array().unwrap().len();
    assert_eq!(page.matches(" id=\"step").count(), step_count);

    let file = reduced["replay"].as_str().unwrap().rsplit(' ').next().unwrap();
    let again = output(&["replay", file, "--steps"], Exit::Passed);
    assert_eq!(again.split_once("Steps").unwrap().1, steps.split_once("Steps").unwrap().1);
}

#[test]
fn the_tables_of_a_failure_need_verbose() {
    let planted = "paxos/ignores-reported-value";
    assert!(!output(&["run", planted], Exit::Passed).contains("Exercised"));
    let text = output(&["run", planted, "--verbose"], Exit::Passed);
    assert!(text.contains("Exercised") && text.contains("Steps"), "{text}");
}

#[test]
fn a_run_without_a_failure_has_no_steps() {
    let args = ["replay", "paxos/ignores-reported-value", "--sound", "--steps"];
    assert!(output(&args, Exit::Inconclusive).starts_with("No property failed"));
}
