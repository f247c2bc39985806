//! Tests that counts, lanes and tables include each time in which the job stands still.

use super::runs::scenario;
use crate::support::run;
use interregnum_sim::outcome::Outcome;
use serde_json::{Value, json};

/// Runs five nodes for twelve seconds with one fault, and heals three of them.
fn run_with(fault: &Value) -> Outcome {
    let mut job = scenario(5, json!([fault]));
    job["duration"] = json!("12s");
    job["calm"] = json!({ "healed": [0, 3, 4] });
    run(&job, 1)
}

/// Returns the total standstill and the longest one, in whole seconds.
fn seconds(outcome: &Outcome) -> (u64, u64) {
    (outcome.counts["stood_still_us"] / 1_000_000, outcome.counts["max_stood_still_us"] / 1_000_000)
}

#[test]
fn a_standstill_that_never_ends_is_counted() {
    let outcome = run_with(&json!({ "at": "3500ms", "crash": { "target": { "nodes": [1, 2] } } }));
    assert_eq!((seconds(&outcome), outcome.counts["standstills"]), ((8, 8), 1));
    for lane in outcome.lanes.iter().filter(|lane| lane.name.starts_with("rank")) {
        assert!(lane.time_without_holder(outcome.virtual_ns)["stood still"] > 8_000_000_000);
    }
    let [row] = &outcome.tables[0].rows[..] else { panic!("{:?}", outcome.tables) };
    assert_eq!(row[1], "3.5s");
    assert!(row[5].starts_with("none: the job has stood still for 8."), "{row:?}");
}

#[test]
fn a_fault_that_no_node_can_notice_is_counted() {
    let outcome = run_with(&json!({ "at": "3500ms", "pause": { "target": "all" } }));
    assert_eq!((outcome.counts["epochs"], outcome.counts["unnoticed"]), (1, 1));
    assert_eq!((seconds(&outcome), outcome.counts["until_accused_us"] / 1_000_000), ((8, 8), 8));
}

#[test]
fn a_standstill_within_an_epoch_is_counted() {
    let pause = json!({ "at": "2s", "for": "3200ms", "pause": { "target": "all" } });
    let mut job = scenario(4, json!([pause]));
    job["calm"] = json!({ "healed": [0, 1, 2, 3] });
    let outcome = run(&job, 1);
    assert_eq!((outcome.counts["epochs"], seconds(&outcome)), (1, (3, 3)));
}

#[test]
fn a_job_that_never_begins_stands_still_throughout() {
    let outcome = run_with(&json!({ "at": "1ms", "crash": { "target": { "nodes": [1, 2] } } }));
    assert_eq!(outcome.counts.get("epochs").copied().unwrap_or(0), 0);
    // That is the time from the fault to the calm phase, less one normal step.
    assert!((11_973_000..11_983_000).contains(&outcome.counts["stood_still_us"]));
}

#[test]
fn the_crash_of_a_spare_is_not_named_as_the_cause_of_a_later_recovery() {
    let crash = json!({ "at": "2s", "for": "100ms", "crash": { "target": { "node": 3 } } });
    let cut = json!({ "at": "6s", "for": "1s", "partition": { "isolate": { "node": 1 } } });
    let outcome = run(&scenario(4, json!([crash, cut])), 1);
    assert_eq!(outcome.tables[0].rows[0][1], "");
}
