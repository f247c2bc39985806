//! Tests of the settings that a seed chooses at random.

use crate::support::{from_file, load, seeds};
use serde_json::json;
use std::collections::BTreeSet;

const SWARM: &str = include_str!("../../../../scenarios/paxos/swarm.json");

#[test]
fn settings_differ_from_seed_to_seed() {
    let swarm = load(&from_file(SWARM));
    let mut nodes = BTreeSet::new();
    let mut leases = 0;
    for seed in 0..200 {
        let explicit = swarm.prepared.explicit(seed).expect("every plan can be written out");
        nodes.insert(explicit.cluster.nodes);
        leases += u32::from(!explicit.settings["lease"].is_null());
    }
    assert_eq!(nodes, BTreeSet::from([3, 4, 5, 7]));
    assert!((70..130).contains(&leases), "{leases} of 200 with leases");
}

#[test]
fn a_run_with_written_out_settings_is_the_same() {
    let swarm = load(&from_file(SWARM));
    for seed in seeds(3) {
        let explicit = swarm.prepared.explicit(seed).expect("every plan can be written out");
        let reloaded = load(&json!(explicit));
        let random_run = swarm.prepared.run(seed);
        let listed_run = reloaded.prepared.run(seed);
        assert_eq!(random_run.fingerprint, listed_run.fingerprint, "seed {seed}");
        let every = explicit.settings["snapshot_every"].to_string();
        assert!(random_run.drawn.contains(&("settings.snapshot_every".to_owned(), every)));
    }
}

#[test]
fn settings_in_the_file_are_not_random() {
    let mut scenario = from_file(SWARM);
    scenario["settings"] = json!({ "snapshot_every": 17 });
    scenario["cluster"] = json!({ "nodes": 3 });
    scenario["clocks"] = json!({ "rate_ppm": 1500 });
    let swarm = load(&scenario);
    for seed in 0..20 {
        let explicit = swarm.prepared.explicit(seed).expect("every plan can be written out");
        assert_eq!(explicit.settings["snapshot_every"], json!(17));
        assert_eq!((explicit.cluster.nodes, explicit.clocks.rate_ppm), (3, 1500));
        assert_eq!(explicit.settings["clock_rate_bound_ppm"], json!(1500));
    }
}
