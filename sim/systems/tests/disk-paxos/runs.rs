//! Tests of runs with extreme settings, and of the moment of a failure.

use crate::support::{constant, decode, from_file, held, run, scenario_of};
use interregnum_systems::disk_paxos::DiskPaxosSettings;
use serde_json::{Value, json};

fn scenario(settings: &Value, workload: &Value) -> Value {
    let fields = json!({
        "settings": settings,
        "workload": workload,
        "network": { "delay": constant("4ms") },
        "disks": { "sync": constant("1ms") },
        "duration": "1s",
    });
    scenario_of("disk-paxos", &fields)
}

#[test]
fn a_held_request_does_not_block_a_healed_disk() {
    let hold = json!({ "ratio": "100%", "extra": constant("300s") });
    let fields = json!({ "faults": [{ "at": "1s", "for": "1s", "hold": hold }], "duration": "3s" });
    held(&scenario_of("disk-paxos", &fields), 0);
}

#[test]
fn clients_that_rarely_or_never_propose_fail_no_run() {
    for workload in [
        json!({ "clients": 0 }),
        json!({ "looks": "100%" }),
        json!({ "clients": 1, "looks": "99%", "pause": "1s" }),
    ] {
        held(&scenario(&json!({}), &workload), 1);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_backoff_is_named_if_it_is_shorter_than_half_a_ballot() {
    for (wait, works) in [("1ms", false), ("26ms", true)] {
        let settings = json!({ "disks": 1, "backoff": { "min": wait, "max": wait } });
        let scenario = scenario(&settings, &json!({ "looks": "0%" }));
        let settings: DiskPaxosSettings = serde_json::from_value(settings).expect("settings");
        assert_eq!(settings.too_short_backoff(&decode(&scenario)).is_none(), works, "{wait}");
        let cause =
            run(&scenario, 1).violation.map(|violation| violation.broken.unwrap_or_default());
        assert_eq!(cause.map(|it| it.contains("settings.backoff")), (!works).then_some(true));
    }
}

#[test]
fn k8_fails_when_the_decision_is_reported() {
    let text = include_str!("../../../../scenarios/audit/disk-paxos/one-copy-counts.json");
    let outcome = run(&from_file(text), 1);
    let violation = outcome.violation.expect("the planted bug shows");
    assert_eq!((&*violation.invariant, violation.at_ns, violation.event), ("K8", 40_116_271, 82));
}
