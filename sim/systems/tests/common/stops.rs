//! Orderly stops that meet each other, or come soon after the start.

use crate::support::{held, scenario_of};
use interregnum_sim::outcome::Outcome;
use serde_json::{Value, json};

fn measure(outcome: &Outcome, name: &str) -> u64 {
    outcome.measures.as_ref().unwrap().get(name).unwrap().value
}

fn upgrade() -> Value {
    json!([{ "at": "2s", "for": "1s", "every": "3s", "signal_term": { "target": "in-turn" } }])
}

#[test]
fn an_early_upgrade_costs_a_role_less_than_a_tenth_of_its_session() {
    for library in [false, true] {
        let fields = json!({
            "cluster": { "nodes": 3 }, "settings": { "session": "30s", "library": library },
            "workload": { "roles": 1, "leaves": "0%", "pause": "100ms" },
            "faults": upgrade(), "duration": "19s",
        });
        for seed in 0..3 {
            let outcome = held(&scenario_of("leadership", &fields), seed);
            assert!(measure(&outcome, "time_without_leader") < 3_000_000_000, "{library} {seed}");
        }
    }
}

#[test]
fn a_leader_of_paxos_hands_over_to_a_fast_follower_and_that_is_no_failover() {
    let faults = json!([
        { "at": "1s", "delay": { "target": { "node": 0 }, "extra": "100ms" } },
        { "at": "3s", "for": "1s", "signal_term": { "target": "leader" } },
    ]);
    let fields = json!({ "cluster": { "nodes": 5 }, "faults": faults, "duration": "5s" });
    let outcome = held(&scenario_of("paxos", &fields), 1);
    assert!(measure(&outcome, "time_without_leader") < 100_000_000);
    assert_eq!(measure(&outcome, "failovers"), 0);
}

/// A release with a random delay may come after the prepare message of the successor. With late answers and idle clients, the
/// leader often stops before a follower has answered in its round.
#[test]
fn a_successor_in_paxos_waits_for_no_round() {
    let late = |class, extra| json!({ "at": "1s", "delay": { "target": "all", "extra": extra, "only": { "class": class } } });
    let stop = json!({ "at": "4s", "signal_term": { "target": "leader" } });
    for faults in [
        json!([late("release", json!({ "min": "1ms", "mean": "10ms" })), stop]),
        json!([late("grant", json!("40ms")), late("tell", json!("40ms")), stop]),
    ] {
        let fields = json!({
            "cluster": { "nodes": 3 }, "settings": { "lease": { "grant": "2s" } },
            "workload": { "clients": 1, "pause": "1s" }, "faults": faults, "duration": "5s",
        });
        for seed in 0..20 {
            let outcome = held(&scenario_of("paxos", &fields), seed);
            assert!(measure(&outcome, "time_without_leader") < 80_000_000, "{faults} {seed}");
        }
    }
}

#[test]
fn a_job_goes_on_if_both_holders_of_a_checkpoint_stop() {
    for (ranks, nodes) in [(5, [3, 4]), (2, [0, 1])] {
        let stop =
            json!({ "at": "2s", "for": "6s", "signal_term": { "target": { "nodes": nodes } } });
        let fields = json!({
            "cluster": { "nodes": 8 }, "settings": { "ranks": ranks, "checkpoint_every": 100, "step": "50ms" },
            "workload": { "clients": 0 }, "faults": [stop], "duration": "6s",
        });
        let outcome = held(&scenario_of("recovery", &fields), 0);
        assert!(measure(&outcome, "total_standstill") < 1_500_000_000, "{ranks}");
        assert_eq!(measure(&outcome, "lost_steps"), 0);
    }
}

#[test]
fn a_worker_that_stops_in_order_is_no_repeat_offender() {
    let stop = json!({ "at": "2s", "for": "1s", "every": "12s", "signal_term": { "target": { "node": 3 } } });
    let fields = json!({
        "cluster": { "nodes": 4 }, "settings": { "ranks": 4, "on_loss": "shrink", "step": "50ms" },
        "workload": { "clients": 0 }, "faults": [stop], "duration": "37s",
    });
    // The first epoch, and two for each of the three stops.
    assert!(held(&scenario_of("recovery", &fields), 0).counts["epochs"] >= 7);
}
