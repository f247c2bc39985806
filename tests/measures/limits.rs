//! Limits on measures, and the cases in which a run cannot test them.

use super::{MS, command, run, subjects};
use crate::fixtures::{in_one_row, interregnum, json_of};
use interregnum::Exit;
use serde_json::{Value, json};

fn standby(fields: Value) -> Value {
    subjects().pop().unwrap().scenario(fields)
}

#[track_caller]
fn assert_ends(scenario: &Value, expected: Exit, words: &str) {
    let (exit, text) = command("run", scenario, &["--seed", "1"]);
    assert!(exit == expected && in_one_row(&text).contains(words), "{exit:?}: {text}");
}

#[test]
fn a_limit_needs_the_unit_of_its_measure() {
    for (limit, words) in [
        (json!({ "time_without_leader": 5 }), "expected a time such as \"5s\""),
        (json!({ "time_with_service": "5s" }), "expected a share such as \"90%\""),
        (json!({ "crashed": "5s" }), "expected a whole number"),
        (json!({ "max_ms_without_leader": "5s" }), "use the measure `time_without_leader`"),
        (json!({ "time_without_leadr": "5s" }), "`time_without_leader`?"),
    ] {
        assert_ends(&standby(json!({ "expect": { "at_most": limit } })), Exit::Usage, words);
    }
}

#[test]
fn a_gap_that_is_open_at_the_end_breaks_a_limit_but_cannot_keep_one() {
    let scenario = |limit: Value| {
        let faults = json!([{ "at": "2s", "power_loss": { "target": "all" } }]);
        standby(json!({ "faults": faults, "duration": "3s", "expect": { "at_most": limit } }))
    };
    let open = "when the calm phase began; make `duration` longer";
    assert_ends(
        &scenario(json!({ "time_without_leader": "900ms" })),
        Exit::Failed,
        "is 1s, expected at most 900ms",
    );
    assert_ends(&scenario(json!({ "time_without_leader": "2s" })), Exit::Inconclusive, open);
    assert_ends(
        &scenario(json!({ "max_ms_without_leader": 900 })),
        Exit::Failed,
        "` is 1000, expected at most 900",
    );
    assert_ends(&scenario(json!({ "max_ms_without_leader": 1_200 })), Exit::Inconclusive, open);
    assert_ends(&scenario(json!({ "longest_outage": "2s" })), Exit::Inconclusive, open);
    assert_ends(&scenario(json!({ "failovers": 0 })), Exit::Inconclusive, open);
}

#[test]
fn a_measure_without_a_value_cannot_keep_a_limit() {
    let no_job =
        standby(json!({ "duration": "2s", "expect": { "at_least": { "goodput": "1%" } } }));
    assert_ends(&no_job, Exit::Inconclusive, "the system runs no job");
    let short =
        standby(json!({ "duration": "2s", "expect": { "at_most": { "longest_outage": "50ms" } } }));
    assert_ends(&short, Exit::Inconclusive, "a wait below 100ms is no outage");
    let rare = json!({
        "version": 1, "system": "register", "workload": { "clients": 1, "pause": "10s" }, "duration": "60s",
        "faults": [{ "at": "25s", "for": "1s", "crash": { "target": "all" } }],
        "expect": { "at_least": { "time_with_service": "99%" } },
    });
    assert_ends(&rare, Exit::Inconclusive, "the clients call too rarely");
    assert_eq!(run(&rare).values["longest_outage"], 0);
}

#[test]
fn a_rolling_restart_stops_each_node_once() {
    let rolling = |target: Value, duration| {
        let fault =
            json!({ "at": "2s", "for": "1s", "every": "2s", "crash": { "target": target } });
        standby(json!({ "faults": [fault], "duration": duration }))
    };
    let stops = |scenario: &Value| {
        let (_, text) = command("replay", scenario, &["--seed", "1", "--format", "json"]);
        let crashes = text.lines().map(json_of).filter(|line| line["kind"] == "crashed");
        Vec::from_iter(crashes.map(|it| {
            format!("{} {}", it["process"].as_str().unwrap(), it["at_ns"].as_u64().unwrap() / MS)
        }))
    };
    assert_eq!(stops(&rolling(json!("in-turn"), "12s")), ["n0 2000", "n1 4000", "n2 6000"]);
    assert_eq!(
        stops(&rolling(json!({ "in-turn": { "nodes": [2, 1] } }), "12s")),
        ["n2 2000", "n1 4000"]
    );
    assert_ends(&rolling(json!("in-turn"), "6s"), Exit::Usage, "would get its turn at 6s");
}

#[test]
fn each_count_of_a_built_in_system_has_a_meaning() {
    for subject in subjects().iter().filter(|subject| subject.system != "standby") {
        let (_, text, _) = interregnum(&["scenario", "fields", subject.system, "--format", "json"]);
        for count in json_of(&text)["count_meanings"].as_array().unwrap() {
            assert!(count["what"].as_str().unwrap().ends_with('.'), "{}: {count}", subject.system);
        }
    }
}

#[test]
fn a_limit_is_not_kept_by_what_the_measures_have_missed() {
    let all_crash = |at: &str| json!({ "at": at, "crash": { "target": "all" } });
    let paxos = |faults: Value, expect: Value| json!({ "version": 1, "system": "paxos", "duration": "3s", "faults": faults, "expect": expect });
    let service = json!({ "at_least": { "time_with_service": "70%" } });
    assert_ends(
        &paxos(json!([all_crash("2500ms")]), service.clone()),
        Exit::Inconclusive,
        "still open",
    );
    assert_ends(
        &paxos(json!([all_crash("2950ms")]), service.clone()),
        Exit::Inconclusive,
        "still open",
    );
    let leader = json!({ "at_most": { "time_without_leader": "90ms" } });
    assert_ends(&paxos(json!([all_crash("2950ms")]), leader), Exit::Inconclusive, "still open");
    let lie =
        json!({ "at": "1s", "for": "100ms", "lost_write": { "target": "all", "ratio": "100%" } });
    let mut beyond = paxos(json!([lie, all_crash("1500ms")]), service);
    beyond["beyond"] = json!(["lost-write"]);
    assert_ends(&beyond, Exit::Inconclusive, "the measures ended early");
}

#[test]
fn a_standstill_includes_the_restoring_and_a_pause_that_the_job_waits_for() {
    let recovery_ms = |settings: Value, fault: Value| {
        let scenario = json!({
            "version": 1, "system": "recovery", "cluster": { "nodes": 4 }, "duration": "14s",
            "settings": settings, "faults": [fault],
        });
        run(&scenario).values["recovery_time"] / MS
    };
    let crash = json!({ "at": "6s", "crash": { "target": { "node": 1 } } });
    let restoring = |takes: &str| json!({ "step": "200ms", "checkpoint_takes": takes });
    let added = recovery_ms(restoring("2s"), crash.clone()) - recovery_ms(restoring("0s"), crash);
    // Each standstill includes a part of the step that the crash has interrupted.
    assert!((1_700..2_500).contains(&added), "{added}");
    let pause = json!({ "at": "6s", "for": "3s", "pause": { "target": "all" } });
    let paused = recovery_ms(json!({ "step": "1s" }), pause);
    assert!((1_800..3_600).contains(&paused), "{paused}");
}
