//! Tests of runs with extreme settings, and of the moment of a failure.

use interregnum_disk_paxos::{DiskPaxosSettings, register};
use interregnum_sim::run::outcome::{Observed, Outcome};
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};

/// Returns a scenario in which each message takes 4 ms and each sync 1 ms.
fn scenario(settings: &Value, workload: &Value) -> Scenario {
    serde_json::from_value(json!({
        "version": 1,
        "title": "Constant delays",
        "system": "disk-paxos",
        "settings": settings,
        "workload": workload,
        "network": { "delay": { "min": "4ms", "mean": "4ms", "max": "4ms" } },
        "disks": { "sync": { "min": "1ms", "mean": "1ms", "max": "1ms" } },
        "duration": "1s",
    }))
    .expect("a scenario")
}

fn run(scenario: &Scenario) -> Outcome {
    register().prepare(scenario).unwrap_or_else(|mistakes| panic!("{mistakes:?}")).run(1)
}

#[test]
fn clients_that_rarely_or_never_propose_fail_no_run() {
    for workload in [
        json!({ "clients": 0 }),
        json!({ "looks": "100%" }),
        json!({ "clients": 1, "looks": "99%", "pause": "1s" }),
    ] {
        let outcome = run(&scenario(&json!({}), &workload));
        assert_eq!(outcome.observed, Observed::Held, "{workload}: {:?}", outcome.violation);
    }
}

#[test]
fn a_backoff_is_named_if_it_is_shorter_than_half_a_ballot() {
    for (wait, works) in [("1ms", false), ("26ms", true)] {
        let settings = json!({ "disks": 1, "backoff": { "min": wait, "max": wait } });
        let scenario = scenario(&settings, &json!({ "looks": "0%" }));
        let settings: DiskPaxosSettings = serde_json::from_value(settings).expect("settings");
        assert_eq!(settings.too_short_backoff(&scenario).is_none(), works, "{wait}");
        let cause = run(&scenario).violation.map(|violation| violation.broken.unwrap_or_default());
        assert_eq!(cause.map(|it| it.contains("settings.backoff")), (!works).then_some(true));
    }
}

#[test]
fn k8_fails_when_the_decision_is_reported() {
    let text = include_str!("../../../scenarios/audit/disk-paxos/one-copy-counts.json");
    let outcome = run(&serde_json::from_str(text).expect("a scenario"));
    let violation = outcome.violation.expect("the planted bug shows");
    assert_eq!((&*violation.invariant, violation.at_ns, violation.event), ("K8", 40_116_271, 82));
}
