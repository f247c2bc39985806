//! Tests of Paxos in the simulator: targets of faults, the handling of reads, and mistakes in settings.

use crate::support::{
    assert_refused, from_file, held, mistakes, prepare, property, run, seeds, with,
};
use interregnum_sim::outcome::TraceLine;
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
    let prepared = prepare(&scenario);
    for seed in seeds(4) {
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
    let scenario = with(&random_faults(3), "settings.lease", Value::Null);
    let outcome = held(&scenario, 1);
    assert!(!outcome.counts.contains_key("reads_by_lease"));
    assert!(outcome.counts.contains_key("reads_by_log"));
}

#[test]
fn mistakes_name_the_field() {
    let values = [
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
    ];
    assert_refused(&random_faults(3), &values);
}

#[test]
fn several_mistakes_are_reported_at_once() {
    let scenario = with(&random_faults(3), "settings.batch", json!(0));
    let scenario = with(&scenario, "settings.window", json!(0));
    let scenario = with(&scenario, "workload.keys", json!(0));
    assert_eq!(mistakes(&scenario), ["settings.batch", "settings.window", "workload.keys"]);
}

#[test]
fn a_stall_is_found_before_the_calm_phase() {
    let text = include_str!("../../../../scenarios/paxos/quiet-bridge.json");
    let sound = from_file(text);
    let mut planted = sound.clone();
    planted["mutant"] = json!("paxos/never-abdicates");
    for seed in 0..3 {
        held(&sound, seed);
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
    held(&sound, 1);
    let outbid = run(&with(&sound, "mutant", json!("paxos/duels")), 1);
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
        held(&scenario, seed);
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
        for seed in 0..3 {
            assert!(property(&held(&scenario, seed), "V1").exercised > 0);
        }
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_reach_the_rare_branches() {
    let swarm = prepare(&from_file(include_str!("../../../../scenarios/paxos/swarm.json")));
    let mut unreached = vec![
        "abdicated-unheard",
        "caught-up-by-entries",
        "faulty-slot-healed",
        "grant-withholds-promise",
        "leader-behind-log-start",
        "leader-fetches-snapshot",
        "lease-read-through-log",
        "one-bad-copy",
        "quarantined",
        "recovered-undecided-slot",
        "repeated-request-answered",
        "slot-left-open",
        "snapshot-installed",
        "stale-snapshot-ignored",
    ];
    let reaches_all = (0..200).any(|seed| {
        let outcome = swarm.run(seed);
        assert_eq!(outcome.violation, None, "seed {seed}");
        unreached.retain(|probe| !outcome.counts.contains_key(&format!("probe:paxos/{probe}")));
        unreached.is_empty()
    });
    assert!(reaches_all, "{unreached:?}");
}
