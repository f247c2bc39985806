//! Tests of the nodes, records and clocks that faults hit.

use crate::support::{from_file, judged, passed, run, seeds, with};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::outcome::{Observed, Outcome};
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn scenario(faults: &Value) -> Value {
    json!({
        "version": 1, "title": "Strikes", "system": "paxos", "cluster": { "nodes": 5 },
        "workload": { "clients": 4, "pause": "20ms" }, "faults": faults,
    })
}

/// Returns the kinds of records that the first listed fault hit.
fn records(outcome: &Outcome) -> Vec<&str> {
    outcome.scripted[0].records.keys().map(String::as_str).collect()
}

#[test]
fn rot_of_log_records_spares_the_promise() {
    let rot = |at: &str, records: &Value| {
        let rot = json!({ "target": { "node": 1 }, "highest": 1000, "records": records });
        scenario(&json!([
            { "at": at, "rot": rot },
            { "at": "2500ms", "for": "200ms", "crash": { "target": { "node": 1 } } },
        ]))
    };
    let outcome = run(&rot("2s", &Value::Null), 1);
    assert!(records(&outcome).contains(&"promise"), "{:?}", outcome.scripted);
    assert_eq!(records(&passed(&rot("2s", &json!("log")), 1)), ["log"]);
    // No entry is accepted yet, so there is no log record to damage, and no other record is damaged instead.
    let (outcome, judgement) = judged(&rot("1ms", &json!("log")), 1);
    assert_eq!(records(&outcome), [""; 0]);
    assert_eq!(outcome.idle_faults, [0]);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    let said = "fault 0: rot (n1) had no effect: the disk had no matching record";
    assert_eq!(judgement.reasons, [said]);
    let outcome = run(&rot("1ms", &Value::Null), 1);
    assert_eq!(records(&outcome), ["format", "pointer", "promise"]);
}

#[test]
fn lost_writes_can_be_limited_to_a_kind_of_record() {
    let lost = |records: &str| {
        let lost = json!({ "target": "all", "ratio": "100%", "records": records });
        scenario(&json!([{ "at": "1ms", "for": "3s", "lost_write": lost }]))
    };
    for kind in ["promise", "log"] {
        let outcome = run(&lost(kind), 1);
        assert_eq!(records(&outcome), [kind]);
    }
}

/// Returns the nodes that each fault hit.
fn nodes_hit(outcome: &Outcome) -> Vec<BTreeSet<String>> {
    let targets = outcome.scripted.iter().map(|fault| fault.whom.split(", "));
    targets.map(|nodes| nodes.map(str::to_owned).collect()).collect()
}

#[test]
fn targets_are_sets() {
    let crash =
        |at: &str, target: Value| json!({ "at": at, "for": "50ms", "crash": { "target": target } });
    let scenario = scenario(&json!([
        crash("2s", json!("leader")),
        crash("4s", json!(["leader", { "random": 1 }])),
        crash("6s", json!({ "any": "follower", "other_than": { "fault": 1 } })),
        crash("8s", json!([{ "fault": 1 }, { "fault": 2 }, "minority"])),
        crash("10s", json!(["leader", "follower"])),
    ]));
    for seed in seeds(4) {
        let nodes_hit = nodes_hit(&run(&scenario, seed));
        let sizes: Vec<_> = nodes_hit.iter().map(BTreeSet::len).collect();
        assert_eq!(sizes, [1, 2, 1, 5, 5], "{seed}: {nodes_hit:?}");
        assert!(nodes_hit[1].is_disjoint(&nodes_hit[2]), "{seed}: {nodes_hit:?}");
    }
}

/// A suspended machine continues where it stopped: its timers have as much time left as before, and no process starts
/// on it in the meantime.
#[test]
fn a_suspended_machine_does_not_know_that_time_has_passed() {
    let suspend = |stops: bool| {
        let pause = json!({ "target": { "node": 1 }, "clock_stops": stops });
        scenario(&json!([
            { "at": "2s", "for": "3s", "pause": pause },
            { "at": "3s", "for": "100ms", "crash": { "target": { "node": 1 } } },
        ]))
    };
    let up = |outcome: &Outcome| {
        let highlights = outcome.highlights.iter().filter(|event| event.node == Some(1));
        highlights.map(|event| event.at_ns / 1_000_000).filter(|at| *at > 3_000).collect::<Vec<_>>()
    };
    let paused = run(&suspend(false), 1);
    assert_eq!(up(&paused)[0], 3_100, "a pause ends when its process crashes");
    let suspended = passed(&suspend(true), 1);
    assert_eq!(up(&suspended)[0], 5_000, "no process starts on a suspended machine");
    assert_eq!(suspended.counts["clock-changed"], 2);
}

#[test]
fn stale_reads_of_a_suspended_leader_are_expected_and_found() {
    let text = include_str!("../../../../scenarios/paxos/tikv-964.json");
    let file = from_file(text);
    let (outcome, judgement) = judged(&file, 0);
    let violation = outcome.violation.expect("a stale read");
    assert_eq!((violation.invariant.as_str(), judgement.verdict), ("A9", Verdict::Passed));
    let broken = violation.broken.expect("a clock stood still");
    assert!(broken.contains("stood still") && broken.contains("within 500 ppm"), "{broken}");
    assert!(outcome.caveats.iter().any(|caveat| caveat.what.starts_with("L1 failed")));
    // If the clock keeps running, the lease has expired when the leader continues.
    let mut sound = with(&file, "expect", json!({}));
    sound["faults"][0]["pause"]["clock_stops"] = json!(false);
    sound["beyond"] = json!([]);
    assert_eq!(passed(&sound, 0).observed, Observed::Held);
}

/// A node that needs time for each message is slower the more clients there are.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn load_from_clients_slows_a_node() {
    let longest_queue_ms = |clients: u32| {
        let slow = json!({ "target": "leader", "times": 2, "per_message": "3ms" });
        let mut scenario = scenario(&json!([{ "at": "2s", "for": "5s", "slow": slow }]));
        scenario["workload"] = json!({ "clients": clients, "pause": "1ms", "keys": 60 });
        run(&scenario, 1).measures.unwrap().get("longest_queue").unwrap().value / 1_000_000
    };
    // The calls of 60 clients alone take 180 ms.
    assert!(longest_queue_ms(1) < 100 && longest_queue_ms(60) >= 180);
}

/// In this run, nodes replace acceptances whose syncs are under way.
#[test]
fn an_acceptance_that_is_being_overwritten_chooses_nothing() {
    let mut file = from_file(include_str!("../../../../scenarios/paxos/stale-state.json"));
    file["rare_paths"] = json!(false);
    let outcome = run(&file, 2);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert!(outcome.counts["probe:paxos/stale-sync"] >= 2);
}
