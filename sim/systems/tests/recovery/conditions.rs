//! Tests that the job passes under unusual conditions: a lossy or slow network, bad clocks, a small window.

use super::runs::scenario;
use crate::support::{constant, held, merged, property, warnings};
use serde_json::{Value, json};

fn job(nodes: u8, fields: &Value) -> Value {
    merged(scenario(nodes, json!([])), fields)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn lasting_loss_explains_accusations() {
    let lossy = job(5, &json!({ "network": { "loss": "20%" }, "duration": "30s" }));
    let accusations = (0..3).map(|seed| property(&held(&lossy, seed), "FS16").exercised);
    assert!(accusations.sum::<u64>() > 0);
}

/// The node still runs when the calm phase begins, but would halt at its next start.
#[test]
fn a_node_that_has_lost_its_number_of_starts_is_not_healed() {
    let rot = json!({ "target": { "node": 2 }, "records": "starts" });
    let fields = json!({
        "settings": { "on_loss": "shrink", "ranks": 4 },
        "faults": [{ "at": "3s", "for": "10ms", "rot": rot }],
        "duration": "4s",
        "calm": { "healed": [0, 1, 2, 3] },
    });
    let calm = held(&job(4, &fields), 0).calm.expect("a calm phase");
    assert_eq!(calm.healed, Some(vec![0, 1, 3]));
}

#[test]
fn entries_that_such_a_node_has_lost_do_not_count_against_the_others() {
    let rot = |records| json!({ "at": "3990ms", "for": "5ms", "rot": { "target": { "node": 2 }, "records": records } });
    let fields = json!({
        "settings": { "on_loss": "shrink", "ranks": 4, "keepers": 3 },
        "faults": [rot("starts"), rot("log")],
        "duration": "4s",
    });
    let outcome = held(&job(4, &fields), 0);
    assert_eq!(outcome.calm.expect("a calm phase").healed, Some(vec![0, 1, 3]));
}

#[test]
fn results_reach_a_log_with_a_window_of_one() {
    let fields = json!({
        "settings": { "log": { "window": 1 }, "checkpoint_every": 1, "task": 1 },
        "network": { "delay": constant("30ms") },
    });
    for seed in 0..3 {
        assert!(held(&job(3, &fields), seed).counts["results"] > 20, "seed {seed}");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn steps_may_wait_for_slow_links_and_disks() {
    let slow_links = json!({
        "settings": { "beat": "100ms", "task": 1000 },
        "network": { "delay": constant("300ms") },
    });
    let slow_disks = json!({
        "settings": { "beat": "100ms", "checkpoint_every": 1, "task": 1000 },
        "disks": { "sync": constant("1s") },
    });
    for mut fields in [slow_links, slow_disks] {
        fields["workload"] = json!({ "clients": 1, "pause": "5s" });
        assert_eq!(property(&held(&job(2, &fields), 0), "FL1").exercised, 1);
    }
}

#[test]
fn a_fast_clock_does_not_accuse_a_slow_one() {
    let log = json!({ "heartbeat": { "min": "150ms", "max": "200ms" } });
    let fields = json!({
        "settings": { "step": "3s", "task": 3, "beat": "100ms", "log": log },
        "workload": { "pause": "1s" },
        "clocks": { "rate_ppm": 500_000 },
        "duration": "100s",
    });
    assert_eq!(held(&job(5, &fields), 0).counts["epochs"], 1);
}

#[test]
fn no_result_is_due_without_clients() {
    let outcome = held(&job(3, &json!({ "workload": { "clients": 0 }, "duration": "2s" })), 0);
    assert!(outcome.counts["steps"] > 0);
}

/// The checks keep fewer steps and states than this job computes.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_long_job_can_still_go_back_to_its_start() {
    let bad_sector = json!({ "target": "all", "records": "checkpoint" });
    let crash = json!({ "target": { "node": 0, "part": "program" } });
    let fields = json!({
        "settings": { "step": "1ms", "checkpoint_every": 2, "keepers": 1 },
        "network": { "delay": constant("100us") },
        "disks": { "sync": constant("100us") },
        "faults": [
            { "at": "7s", "for": "10ms", "crash": crash },
            { "at": "7020ms", "for": "1ms", "bad_sector": bad_sector },
        ],
        "duration": "10s",
    });
    assert!(held(&job(2, &fields), 0).counts["lost_steps"] > 4_200);
}

#[test]
fn a_result_that_takes_more_than_a_day_is_warned_of() {
    for setting in ["task", "checkpoint_every"] {
        let warnings = |steps: u64| {
            let fields = json!({ "settings": { setting: steps } });
            warnings(&job(4, &fields))
        };
        assert_eq!(warnings(1_000_000_000), [format!("settings.{setting}")]);
        assert!(warnings(1_000_000).is_empty());
    }
}
