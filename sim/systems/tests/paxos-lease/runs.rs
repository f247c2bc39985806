//! Tests of PaxosLease in the simulator: mistakes in settings, and the effects of faulty disks.

use crate::support::{
    assert_refused, constant, from_file, held, prepare, run, scenario_of, warnings, with,
};
use interregnum_sim::outcome::Observed;
use serde_json::{Value, json};

/// All kinds of random faults that PaxosLease survives, clocks within their bound, and occasional releases.
fn random_faults(nodes: u8) -> Value {
    json!({
        "version": 1,
        "title": "Everything goes wrong",
        "system": "paxos-lease",
        "cluster": { "nodes": nodes },
        "settings": { "grant": "300ms" },
        "workload": { "clients": 5, "pause": "20ms", "releases": "3%" },
        "network": { "delay": { "min": "1ms", "mean": "3ms", "max": "8ms" } },
        "clocks": { "rate_ppm": 1000 },
        "chaos": { "for": "20s" },
    })
}

#[test]
fn mistakes_name_the_field() {
    let values = [
        ("settings.grant", json!("0ns")),
        ("settings.grant", json!("soon")),
        ("settings.clock_rate_bound_ppm", json!(999)),
        ("settings.clock_rate_bound_ppm", json!(500_001)),
        ("settings.attempt", json!({ "min": "30ms", "max": "20ms" })),
        ("settings.attempt", json!({ "min": "0ms", "max": "0ms" })),
        ("settings.renewal", json!({ "min": "30ms", "max": "20ms" })),
        ("settings.renewal", json!({ "min": "30ms", "max": "300ms" })),
        ("workload.clients", json!(1_001)),
    ];
    assert_refused(&random_faults(3), &values);
}

/// A disk fault that shows may keep its node from ever holding the lease again, but never leads to two holders.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn disk_faults_never_lead_to_two_holders() {
    let disks = [
        "crash",
        "power-loss",
        "torn-write",
        "bad-sector",
        "disk-error",
        "full-disk",
        "slow-disk",
        "hung-disk",
        "dead-disk",
        "blank-disk",
        "hold",
        "duplication",
        "partition",
    ];
    let chaos = json!({ "for": "10s", "limits": "beyond", "kinds": disks });
    let mut amnesiac = 0;
    for seed in 0..60 {
        let outcome = run(&with(&random_faults(3), "chaos", chaos.clone()), seed);
        assert_ne!(outcome.observed, Observed::Violated, "{seed} {:?}", outcome.violation);
        amnesiac += outcome.counts.get("amnesiac").copied().unwrap_or(0);
    }
    assert!(amnesiac > 100, "{amnesiac}");
}

/// A wall clock that shows the wrong time still measures durations correctly, until it is corrected.
#[test]
fn durations_on_the_wall_clock_are_correct_until_it_is_stepped() {
    let planted = json!({
        "version": 1,
        "title": "Nothing steps a clock",
        "system": "paxos-lease",
        "mutant": "paxos-lease/wall-clock",
        "workload": { "releases": "0%" },
        "cluster": { "nodes": 3 },
        "duration": "10s",
    });
    let step = json!([
        { "at": "3s", "for": "6s", "partition": { "isolate": "holder" } },
        { "at": "3100ms", "for": "6s", "clock_step": { "target": "holder", "back": "5s" } },
    ]);
    for seed in 0..20 {
        held(&planted, seed);
        let outcome = run(&with(&planted, "faults", step.clone()), seed);
        assert_eq!(outcome.observed, Observed::Violated, "{seed}");
    }
}

/// Returns a scenario without faults in which each message takes 100 ms.
fn slow_network() -> Value {
    let fields = json!({ "cluster": { "nodes": 3 }, "network": { "delay": constant("100ms") } });
    scenario_of("paxos-lease", &fields)
}

#[test]
fn a_short_lease_is_named_and_a_short_pause_between_attempts_grows() {
    let violation =
        run(&with(&slow_network(), "settings.grant", json!("400ms")), 0).violation.unwrap();
    assert!(
        violation.broken.as_ref().is_some_and(|why| why.contains("settings.grant")),
        "{violation:?}"
    );
    let pause = json!({ "min": "300ms", "max": "390ms" });
    for (path, value) in [("settings.grant", json!("700ms")), ("settings.attempt", pause)] {
        let prepared = prepare(&with(&slow_network(), path, value));
        assert_eq!(prepared.warnings(), []);
        assert!((0..20).all(|seed| prepared.run(seed).observed == Observed::Held), "{path}");
    }
}

#[test]
fn a_pause_between_attempts_without_chance_gets_a_warning() {
    let pause = json!({ "min": "10s", "max": "10s" });
    let scenario = scenario_of("paxos-lease", &json!({ "settings": { "attempt": pause } }));
    assert_eq!(warnings(&scenario), ["settings.attempt"]);
}

#[test]
fn a_pause_with_which_a_deaf_node_outbids_the_others_gets_a_warning() {
    let deaf = json!({ "from": { "nodes": [0, 1] }, "to": { "node": 2 } });
    let scenario = with(&slow_network(), "faults", json!([{ "at": "0s", "partition": deaf }]));
    let scenario = with(&scenario, "calm", json!({ "healed": [0, 1] }));
    let with_pause =
        |max| with(&scenario, "settings.attempt", json!({ "min": "20ms", "max": max }));

    assert_eq!(warnings(&with_pause("60ms")), ["settings.attempt"]);
    assert!((0..5).any(|seed| run(&with_pause("60ms"), seed).observed == Observed::Stalled));

    assert!(warnings(&with_pause("400ms")).is_empty());
    for seed in 0..5 {
        held(&with_pause("400ms"), seed);
    }
}

#[test]
fn one_of_many_clients_may_lose_each_race_to_release_the_lease() {
    let fields = json!({
        "cluster": { "nodes": 1 }, "settings": { "grant": "1s" }, "duration": "1s", "calm": {},
        "workload": { "clients": 100, "pause": "0ns", "releases": "100%" },
        "network": { "delay": { "min": "7.5ms", "mean": "10ms", "max": "20ms" }, "loss": "20%" },
    });
    held(&scenario_of("paxos-lease", &fields), 0);
}

#[test]
fn clients_need_not_ask_to_act() {
    for (path, value) in [("workload.releases", json!("100%")), ("workload.clients", json!(0))] {
        let long_run = with(&slow_network(), "duration", json!("5m"));
        held(&with(&long_run, path, value), 0);
    }
}

#[test]
fn without_faults_the_first_holder_stays() {
    let quiet = from_file(include_str!("../../../../scenarios/paxos-lease/quiet.json"));
    for seed in 0..20 {
        let counts = held(&quiet, seed).counts;
        assert_eq!((counts["acquired"], counts.get("expired")), (1, None), "seed {seed}");
    }
}

/// All nodes back off first. The healthy ones must not then leave the lease to the one that stays deaf.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_node_that_hears_no_acceptances_does_not_block_the_others() {
    let loss =
        |target| json!({ "target": target, "ratio": "100%", "only": { "class": "accepted" } });
    let fields = json!({
        "cluster": { "nodes": 3 },
        "workload": { "clients": 6, "pause": "100ms", "releases": "20%" },
        "faults": [
            { "at": "1s", "for": "30s", "loss": loss(json!("all")) },
            { "at": "31s", "loss": loss(json!({ "node": 1 })) },
        ],
        "duration": "3m",
    });
    for seed in 0..3 {
        let outcome = held(&scenario_of("paxos-lease", &fields), seed);
        assert!(outcome.counts["acquired"] > 100, "{:?}", outcome.counts);
    }
}

/// One failover says little, because each duel of the two other nodes costs a grant of 30 s. So this test compares medians.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_renewals_of_a_holder_shorten_the_next_failover() {
    let file = from_file(include_str!("../../../../scenarios/paxos-lease/slow-failover.json"));
    let sound = with(&file, "duration", json!("27m"));
    let median_seconds = |scenario: &Value| {
        let mut seconds = Vec::new();
        for seed in 0..21 {
            let measures = run(scenario, seed).measures.unwrap();
            seconds.push(measures.get("time_without_leader").unwrap().value / 1_000_000_000);
        }
        seconds.sort_unstable();
        seconds[10]
    };
    assert!(median_seconds(&sound) < 75);
    let faulty = with(&sound, "mutant", json!("paxos-lease/ignores-late-refusals"));
    assert!(median_seconds(&faulty) > 75);
}
