//! Tests that a property with a time limit counts as exercised only if the run could have exceeded that limit.

use super::scenario;
use crate::support::{held, property, run};
use serde_json::{Value, json};

fn exercised(fields: &Value, id: &str) -> u64 {
    property(&held(&scenario(fields), 1), id).exercised
}

#[test]
fn a_role_that_cannot_return_within_the_run_tests_nothing() {
    let with_homes = |homes: &str| {
        json!({
            "cluster": { "nodes": 3 },
            "settings": { "homes": homes },
            "workload": { "users": 4, "leaves": "0%", "pause": "500ms" },
            "faults": [{ "at": "2s", "for": "5s", "power_loss": { "target": { "node": 1 } } }],
            "duration": "60s",
        })
    };
    assert_eq!(exercised(&with_homes("10m"), "V17"), 0);
    assert!(exercised(&with_homes("1s"), "V17") > 0);
}

/// Waits are judged once the bound of V2 has passed since the start, and their own bounds are several seconds.
#[test]
fn waits_count_only_if_the_run_outlasts_their_bounds() {
    let lasting = |duration: &str| {
        json!({
            "cluster": { "nodes": 3 },
            "workload": { "roles": 6, "users": 2, "leaves": "10%", "moves": "20%", "pause": "100ms" },
            "duration": duration,
        })
    };
    let bound_ns = property(&run(&scenario(&lasting("1s")), 1), "V16").bound_ns;
    let two_seconds_later = format!("{}s", bound_ns.expect("a bound") / 1_000_000_000 + 2);
    for id in ["V22", "V23"] {
        assert_eq!(exercised(&lasting(&two_seconds_later), id), 0, "{id}");
    }
    assert!(exercised(&lasting("40s"), "V22") > 0);
}

#[test]
fn only_a_leader_that_hangs_tests_the_limit_on_silence() {
    let mut fields = json!({ "workload": { "roles": 1, "leaves": "0%" }, "duration": "5s" });
    assert_eq!(exercised(&fields, "SI12"), 0);
    let holder = json!({ "target": { "holder": { "role": 0 } } });
    fields["faults"] = json!([{ "at": "2s", "for": "2s", "pause": holder }]);
    assert!(exercised(&fields, "SI12") > 0);
}

#[test]
fn priorities_are_judged_after_a_lossy_network() {
    let mut fields = json!({
        "cluster": { "nodes": 3 },
        "workload": { "roles": 1, "users": 1, "priorities": 3, "pause": "100ms" },
        "network": { "loss": "10%" },
        "duration": "2s",
    });
    assert_eq!(exercised(&fields, "V14"), 0);
    fields["calm"] = json!({ "within": "1h" });
    assert!(exercised(&fields, "V14") > 0);
}

#[test]
fn roles_that_no_user_reaches_do_not_lengthen_the_bounds() {
    let bounds = |roles: u32| {
        let fields = json!({ "workload": { "roles": roles }, "duration": "1s" });
        let properties = run(&scenario(&fields), 1).properties;
        properties.iter().map(|property| property.bound_ns).collect::<Vec<_>>()
    };
    assert_eq!(bounds(1_000), bounds(10_000));
}
