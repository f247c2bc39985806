//! Tests the election in the simulator: the mistakes in settings, and the answers to clients.

mod conditions;

use crate::support::{decode, from_file, held, mistakes, run, scenario_of, with};
use interregnum_systems::election::register;
use serde_json::{Value, json};

fn scenario(settings: Value) -> Value {
    scenario_of("election", &json!({ "cluster": { "nodes": 3 }, "settings": settings }))
}

#[test]
fn mistakes_name_the_field() {
    for (settings, path) in [
        (json!({ "disks": 3 }), "settings.disks"),
        (json!({ "substrate": "disk-paxos", "disks": 0 }), "settings.disks"),
        (json!({ "substrate": "disk" }), "settings.substrate"),
        (json!({ "grant": "0s" }), "settings.grant"),
        // A decision takes longer than that.
        (json!({ "grant": "1us" }), "settings.grant"),
        // A leader would not check twice.
        (json!({ "grant": "1s", "check_every": "500ms" }), "settings.check_every"),
    ] {
        let mistakes = mistakes(&scenario(settings));
        assert!(mistakes.iter().any(|at| at == path), "{path}: {mistakes:?}");
    }
}

#[test]
fn tolerated_damage_leaves_a_candidate_and_the_resource() {
    let swarm = from_file(include_str!("../../../../scenarios/election/swarm-disk-paxos.json"));
    // The first seed aims bad sectors at the numbers of starts of all nodes, and the second at both copies of the resource.
    for seed in [0x8, 0x5a] {
        let outcome = held(&swarm, seed);
        assert!(outcome.counts.get("served").is_some_and(|served| *served > 0), "{seed}");
    }
}

#[test]
fn only_disk_paxos_has_shared_disks() {
    let disks = |settings| register().shared_disks(&decode(&scenario(settings)));
    assert_eq!(disks(json!({})), Some(0));
    assert_eq!(disks(json!({ "substrate": "paxos" })), Some(0));
    assert_eq!(disks(json!({ "substrate": "disk-paxos" })), Some(3));
    assert_eq!(disks(json!({ "substrate": "disk-paxos", "disks": 5 })), Some(5));
}

/// The network duplicates many acts, so the resource answers them twice.
#[test]
fn a_client_is_answered_once() {
    let mut scenario = scenario(json!({}));
    scenario["workload"] = json!({ "clients": 10, "pause": "1ms" });
    scenario["network"] = json!({ "duplicate": "50%" });
    let counts = run(&scenario, 1).counts;
    assert!(counts["served"] > 100 && counts["served"] <= counts["calls"], "{counts:?}");
}

/// A node may have its own period length and bound on clock rates, but not its own substrate.
#[test]
fn settings_that_all_nodes_must_share_are_named() {
    let mistakes_with = |settings: Value, own: Value| {
        let own = json!([{ "nodes": [1], "from": "2s", "settings": own }]);
        mistakes(&with(&scenario(settings), "node_settings", own))
    };
    let on_disks = json!({ "substrate": "disk-paxos" });
    for (settings, own, path) in [
        (json!({}), json!({ "substrate": "paxos" }), "node_settings[0].settings.substrate"),
        (on_disks.clone(), json!({ "disks": 5 }), "node_settings[0].settings.disks"),
    ] {
        let mistakes = mistakes_with(settings, own);
        assert!(mistakes.iter().any(|at| at == path), "{path}: {mistakes:?}");
    }
    assert_eq!(
        mistakes_with(on_disks, json!({ "grant": "9s", "clock_rate_bound_ppm": 2000 })),
        [""; 0]
    );
}
