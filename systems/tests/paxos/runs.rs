//! Tests of Paxos in the simulator: targets of faults, the handling of reads, and mistakes in settings.

use interregnum_paxos::register;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::run::outcome::{Observed, Outcome, TraceLine};
use interregnum_sim::scenario::Mistake;
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// All kinds of random faults, leases, clocks at their bound, and frequent snapshots.
pub(super) fn random_faults(nodes: u8) -> Value {
    json!({
        "version": 1,
        "title": "Everything goes wrong",
        "system": "paxos",
        "cluster": { "nodes": nodes },
        "settings": {
            "lease": { "grant": "300ms", "guard": "2ms" },
            "snapshot_every": 40,
            "retained": 10,
        },
        "workload": { "clients": 5, "pause": "5ms" },
        "clocks": { "rate_ppm": 500 },
        "chaos": { "for": "20s" },
    })
}

pub(super) fn with(scenario: &Value, path: &[&str], value: Value) -> Value {
    let mut changed = scenario.clone();
    let place = path.iter().fold(&mut changed, |at, field| &mut at[*field]);
    *place = value;
    changed
}

fn run(scenario: &Value, seed: u64) -> Outcome {
    run_of(&*register(), scenario, seed)
}

pub(super) fn run_of(subject: &dyn AnySystem, scenario: &Value, seed: u64) -> Outcome {
    let scenario: Scenario = serde_json::from_value(scenario.clone()).expect("a scenario");
    match subject.prepare(&scenario) {
        Ok(prepared) => prepared.run(seed),
        Err(mistakes) => panic!("{mistakes:?}"),
    }
}

fn mistakes(scenario: &Value) -> Vec<Mistake> {
    let scenario: Scenario = serde_json::from_value(scenario.clone()).expect("a scenario");
    register().prepare(&scenario).err().unwrap_or_default()
}

#[test]
fn a_target_can_name_or_exclude_the_nodes_hit_by_another_fault() {
    let first_fault = json!({ "fault": 0 });
    let scenario = json!({
        "version": 1, "title": "One after another", "system": "paxos",
        "faults": [
            { "at": "1s", "for": "100ms", "crash": { "target": { "random": 2 } } },
            { "at": "2s", "for": "100ms", "crash": { "target": first_fault } },
            { "at": "3s", "for": "100ms", "crash": { "target": { "other_than": first_fault, "random": 3 } } },
            { "at": "4s", "for": "100ms", "crash": { "target": { "other_than": first_fault } } },
        ],
    });
    let scenario: Scenario = serde_json::from_value(scenario).expect("a scenario");
    let prepared = register().prepare(&scenario).expect("a good one");
    for seed in 0..20 {
        let mut hit_nodes = Vec::new();
        prepared.trace(seed, &mut |line: TraceLine| {
            if line.kind == "fault-began" {
                let (_, nodes) = line.what.split_once("on ").expect("the nodes");
                let nodes = nodes.trim_matches(['{', '}']).split(", ");
                hit_nodes.push(nodes.map(str::to_owned).collect::<BTreeSet<_>>());
            }
        });
        assert_eq!(hit_nodes[1], hit_nodes[0], "{seed}");
        assert_eq!((hit_nodes[2].len(), hit_nodes[3].len()), (3, 1), "{seed}");
        assert!(
            hit_nodes[2].is_disjoint(&hit_nodes[0]) && hit_nodes[3].is_disjoint(&hit_nodes[0]),
            "{seed}"
        );
    }
}

#[test]
fn every_read_goes_through_the_log_without_a_lease() {
    let scenario = with(&random_faults(3), &["settings", "lease"], Value::Null);
    let outcome = run(&scenario, 1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert!(!outcome.counts.contains_key("reads_by_lease"));
    assert!(outcome.counts.contains_key("reads_by_log"));
}

#[test]
fn mistakes_name_the_field() {
    for (path, value) in [
        ("settings.heartbeat", json!({ "min": "30ms", "max": "20ms" })),
        ("settings.abdication_rounds", json!(1)),
        ("settings.snapshot_every", json!(0)),
        ("settings.batch", json!(0)),
        ("settings.window", json!(0)),
        ("settings.clock_rate_bound_ppm", json!(499)),
        ("settings.clock_rate_bound_ppm", json!(500_001)),
        ("settings.lease.guard", json!("299.9ms")),
        ("settings.lease.grant", json!("soon")),
        ("workload.keys", json!(0)),
        ("workload.timeout", json!("1ms")),
    ] {
        let fields: Vec<_> = path.split('.').collect();
        let mistakes = mistakes(&with(&random_faults(3), &fields, value));
        assert!(mistakes.iter().any(|m| m.path.starts_with(path)), "{path}: {mistakes:?}");
    }
    assert_eq!(mistakes(&random_faults(3)), []);
}

#[test]
fn several_mistakes_are_reported_at_once() {
    let scenario = with(&random_faults(3), &["settings", "batch"], json!(0));
    let scenario = with(&scenario, &["settings", "window"], json!(0));
    let scenario = with(&scenario, &["workload", "keys"], json!(0));
    let paths: Vec<_> = mistakes(&scenario).into_iter().map(|mistake| mistake.path).collect();
    assert_eq!(paths, ["settings.batch", "settings.window", "workload.keys"]);
}

#[test]
fn a_stall_is_found_before_the_calm_phase() {
    let text = include_str!("../../../scenarios/paxos/quiet-bridge.json");
    let sound: Value = serde_json::from_str(text).expect("JSON");
    let mut planted = sound.clone();
    planted["mutant"] = json!("paxos/never-abdicates");
    for seed in 0..3 {
        assert_eq!(run(&sound, seed).observed, Observed::Held, "{seed}");
        let stalled = run(&planted, seed).violation.expect("no client is answered");
        assert_eq!(stalled.invariant, "V1");
        assert!(stalled.at_ns < 30_000_000_000, "the calm begins after 30 s: {}", stalled.at_ns);
    }
}

#[test]
fn no_node_takes_over_while_no_fault_changes() {
    let sound = json!({
        "version": 1, "title": "Nothing happens", "system": "paxos", "cluster": { "nodes": 5 },
        "duration": "20s",
    });
    assert_eq!(run(&sound, 1).observed, Observed::Held);
    let outbid = run(&with(&sound, &["mutant"], json!("paxos/duels")), 1);
    let outbid = outbid.violation.expect("a node outbids the leader");
    assert_eq!(outbid.invariant, "V1");
    assert!(outbid.what.contains("takes over"), "{}", outbid.what);
}

/// A process crashes while its snapshot is being written, and cannot read the pointer when it restarts. If it wrote a
/// pointer to the snapshot before the snapshot is durable, a power failure would leave a pointer to nothing. These
/// seeds reach that moment.
#[test]
fn a_pointer_is_not_written_before_its_snapshot_is_durable() {
    let n1 = json!({ "node": 1 });
    let scenario = json!({
        "version": 1, "title": "No pointer", "system": "paxos", "cluster": { "nodes": 3 },
        "settings": {
            "heartbeat": { "min": "150ms", "max": "160ms" }, "snapshot_every": 10, "retained": 0,
        },
        "workload": { "clients": 10, "pause": "100ms" },
        "disks": { "sync": { "min": "90ms", "mean": "100ms", "max": "110ms" } },
        "faults": [
            { "at": "5s", "bad_sector": { "target": n1, "ratio": "100%", "records": "pointer" } },
            { "at": "5001ms", "for": "1ms", "crash": { "target": n1 } },
            { "at": "5040ms", "for": "5ms", "power_loss": { "target": n1 } },
        ],
        "duration": "8s",
    });
    for seed in [0x11, 0x14, 0x35] {
        assert_eq!(run(&scenario, seed).observed, Observed::Held, "{seed:#x}");
    }
}

#[test]
fn extreme_workloads_are_served() {
    let slow_disks = json!({ "sync": { "min": "25ms", "mean": "100ms" } });
    for (settings, workload, disks) in [
        // Most clients never find the only slot free.
        (json!({ "window": 1 }), json!({ "clients": 60 }), slow_disks),
        // No command is ever chosen in the calm phase.
        (json!({ "lease": {} }), json!({ "reads": "100%", "pause": "100ms" }), json!({})),
    ] {
        let scenario = json!({
            "version": 1, "title": "No faults", "system": "paxos", "cluster": { "nodes": 3 },
            "settings": settings, "workload": workload, "disks": disks,
        });
        for outcome in (0..3).map(|seed| run(&scenario, seed)) {
            assert_eq!(outcome.observed, Observed::Held, "{settings}: {:?}", outcome.violation);
            assert!(outcome.properties.iter().any(|it| it.id == "V1" && it.exercised > 0));
        }
    }
}
