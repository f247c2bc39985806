//! Tests the election on slow networks and disks, and with extreme settings. It either works, or a warning names the
//! setting.

use crate::support::{constant, held, prepare, property, run, scenario_of, warnings};
use interregnum_sim::outcome::Observed;
use serde_json::{Value, json};

fn scenario(fields: Value) -> Value {
    scenario_of("election", &fields)
}

/// Asserts that `setting` causes a warning and a failure that names it, and that both end if it has `longer_value`.
fn assert_too_short(fields: Value, setting: &str, longer_value: &str) {
    let mut scenario = scenario(fields);
    let path = format!("settings.{setting}");
    assert_eq!(warnings(&scenario), [path.as_str()]);
    let prepared = prepare(&scenario);
    let violation = (0..10).find_map(|seed| prepared.run(seed).violation).expect("a failure");
    assert!(violation.broken.as_ref().is_some_and(|why| why.contains(&path)), "{violation:?}");

    scenario["settings"][setting] = json!(longer_value);
    assert_eq!(warnings(&scenario), [""; 0]);
    for seed in 0..3 {
        assert!(property(&held(&scenario, seed), "V11").exercised > 0);
    }
}

#[test]
fn a_stall_stays_a_stall_if_the_budget_of_events_ends_the_run() {
    let scenario = scenario(json!({
        "cluster": { "nodes": 4 }, "duration": "10s", "max_events": 300_000,
        "settings": {
            "substrate": "paxos", "timeouts": "keeps-stuck-leader", "grant": "20ms", "clock_rate_bound_ppm": 20_000,
        },
        "network": { "delay": { "min": "3ms", "mean": "4ms", "max": "8ms" }, "loss": "1%" },
        "disks": { "sync": { "min": "7.5ms", "mean": "30ms", "max": "300ms" } },
        "clocks": { "rate_ppm": 20_000 },
    }));
    let outcome = run(&scenario, 0x5a_e4a1);
    assert_eq!(outcome.observed, Observed::Stalled);
    assert!(outcome.violation.unwrap().event < outcome.events, "the failure was not held back");
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn a_period_must_outlast_its_decision() {
    let on_network = |min, mean| {
        json!({
            "settings": { "substrate": "disk-paxos" },
            "network": { "delay": { "min": min, "mean": mean } },
            "workload": { "clients": 1 },
        })
    };
    assert_too_short(on_network("150ms", "200ms"), "grant", "10s");
    // Here a node leads now and then, for a moment.
    assert_eq!(warnings(&scenario(on_network("187ms", "250ms")))[0], "settings.grant");
}

#[test]
fn candidates_that_ask_too_often_abort_each_other() {
    // No pause is longer than a grant, and that is too short to keep so many candidates apart.
    let fields = json!({ "cluster": { "nodes": 9 }, "network": { "delay": constant("450ms") } });
    assert_too_short(fields, "grant", "20s");
}

#[test]
fn a_leader_can_renew_faster_than_the_resource_stores_periods() {
    let fields = json!({
        "cluster": { "nodes": 1 },
        "settings": { "substrate": "paxos", "grant": "300ms", "check_every": "5ms" },
        "workload": { "clients": 10 },
        "disks": { "sync": constant("30ms") },
    });
    assert!(held(&scenario(fields), 0).counts["served"] > 100);
}

#[test]
fn without_clients_no_service_is_due() {
    let outcome = held(&scenario(json!({ "workload": { "clients": 0 } })), 0);
    assert_eq!(property(&outcome, "V11").exercised, 0);
}

/// V19 is not judged if the slowest decisions may outlast a period, and a single node knows its own periods.
#[test]
fn properties_that_cannot_fail_are_not_exercised() {
    let counts = |fields| {
        let outcome = run(&scenario(fields), 0);
        ["V19", "V20"].map(|id| property(&outcome, id).exercised)
    };
    assert_eq!(counts(json!({})), [1, 1]);
    assert_eq!(counts(json!({ "settings": { "grant": "300ms" } })), [0, 1]);
    assert_eq!(counts(json!({ "cluster": { "nodes": 1 } })), [1, 0]);
}

/// A decision takes 400 ms, so each period of 700 ms is over before the next one is decided.
#[test]
fn the_time_between_two_periods_of_one_node_has_no_leader() {
    let fields = json!({
        "cluster": { "nodes": 1 },
        "settings": { "grant": "700ms" },
        "disks": { "sync": constant("100ms") },
        "duration": "10s",
    });
    let counts = run(&scenario(fields), 0).counts;
    assert!(counts["ms_without_leader"] > 2_000, "{counts:?}");
}

#[test]
fn the_time_of_the_news_does_not_depend_on_calls() {
    let outcome = run(&scenario(json!({ "workload": { "clients": 0 } })), 0);
    let news = property(&outcome, "V20");
    assert!(news.took_ns.expect("a time") < news.bound_ns.expect("a bound") / 2, "{news:?}");
}
