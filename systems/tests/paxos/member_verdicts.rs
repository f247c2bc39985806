//! Tests that limits, faults and verdicts tell members from spares, and old members from new ones.

use crate::support::{held, judged, merged, prepare, scenario_of, warnings, with};
use interregnum_sim::run::verdict::Verdict;
use serde_json::{Value, json};

fn cluster(nodes: u8, members: &Value, fields: &Value) -> Value {
    let common = json!({ "cluster": { "nodes": nodes }, "workload": { "members": members }, "duration": "6s" });
    merged(scenario_of("paxos", &common), fields)
}

#[track_caller]
fn assert_judged(scenario: &Value, verdict: Verdict, reason: &str) {
    let (_, judgement) = judged(scenario, 1);
    assert_eq!(judgement.verdict, verdict, "{judgement:?}");
    assert!(judgement.reasons.concat().contains(reason), "{judgement:?}");
}

#[test]
fn during_a_change_service_needs_old_and_new_members_that_reach_each_other() {
    let change = json!({ "at": "1500ms", "add": 2, "remove": { "nodes": [0, 1] } });
    let (members, new) = (json!({ "spares": 2, "changes": [change] }), json!({ "nodes": [3, 4] }));
    for kind in [json!({ "crash": { "target": new } }), json!({ "partition": { "isolate": new } })]
    {
        let fault = merged(json!({ "at": "1s", "for": "5s" }), &kind);
        let fields = json!({ "faults": [fault], "duration": "9s", "expect": { "unserved": "3s" } });
        let scenario = cluster(5, &members, &fields);
        assert_judged(&scenario, Verdict::Passed, "");
        let strict = with(&scenario, "expect.unserved", json!("10ms"));
        assert_judged(&strict, Verdict::Failed, "enough nodes could serve");
    }
}

#[test]
fn members_without_spares_and_changes_have_no_effect() {
    let empty = cluster(3, &json!({}), &json!({ "chaos": { "for": "2s" }, "duration": "2s" }));
    for seed in 0..4 {
        assert_eq!(held(&empty, seed), held(&with(&empty, "workload", json!({})), seed));
    }
}
