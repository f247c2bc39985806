//! Tests that limits, faults and verdicts tell members from spares, and old members from new ones.

use crate::support::{held, judged, merged, prepare, scenario_of, warnings, with};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::scenario::ChaosKind;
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
    let members = json!({ "spares": 2, "changes": [change] });
    let new = json!({ "nodes": [3, 4] });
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
fn members_without_spares_and_changes_lose_no_check() {
    let empty = cluster(3, &json!({}), &json!({ "chaos": { "for": "2s" }, "duration": "2s" }));
    for seed in 0..4 {
        let with_eras = held(&empty, seed).properties;
        for plain in held(&with(&empty, "workload", json!({})), seed).properties {
            let same = with_eras.iter().find(|property| property.id == plain.id).unwrap();
            assert_eq!(same.verdict, plain.verdict, "{}", plain.id);
        }
    }
}

#[test]
fn a_shape_is_formed_by_the_members() {
    let shaped = |nodes, shape| {
        let fault = json!({ "at": "1s", "for": "4s", "partition": { "shape": shape } });
        let expect = json!({ "at_most": { "max_ms_without_leader": 3000 } });
        cluster(nodes, &json!({ "spares": 4 }), &json!({ "faults": [fault], "expect": expect }))
    };
    for (nodes, shape) in [(7, "bridge"), (9, "quorum-loss"), (9, "ring"), (9, "constrained")] {
        let (outcome, judgement) = judged(&shaped(nodes, shape), 0);
        assert_eq!(judgement.verdict, Verdict::Passed, "{shape}: {judgement:?}");
        let links = &outcome.scripted[0].whom;
        assert!((nodes - 4..nodes).all(|spare| !links.contains(&format!("n{spare}"))), "{links}");
    }
    assert_eq!(warnings(&shaped(7, "ring")), ["faults[0]"]);
}

#[test]
fn random_damage_spares_a_majority_of_the_smallest_cluster() {
    let members = json!({ "changes": [{ "at": "1s", "remove": "minority" }] });
    let fields = json!({ "chaos": { "for": "6s", "kinds": ["blank-disk"] } });
    let prepared = prepare(&cluster(5, &members, &fields));
    let lost_counts = (0..20).map(|seed| {
        let faults = prepared.explicit(seed).unwrap().faults;
        let mut lost = Vec::from_iter(
            faults.iter().filter(|fault| fault.is(ChaosKind::BlankDisk)).map(|fault| &fault.kind),
        );
        lost.dedup();
        lost.len()
    });
    assert_eq!(lost_counts.max(), Some(1));
}

#[test]
fn a_calm_phase_that_heals_too_few_members_is_inconclusive() {
    let healing = |nodes: u8, healed: &[u8]| {
        let fault = json!({ "at": "1s", "crash": { "target": { "nodes": [1, 2] } } });
        let fields = json!({ "faults": [fault], "duration": "2s", "calm": { "healed": healed } });
        cluster(nodes, &json!({ "spares": nodes - 3 }), &fields)
    };
    assert_judged(&healing(3, &[0]), Verdict::Inconclusive, "heals too few");
    let counting = with(&healing(3, &[0]), "expect.at_least.served", json!(1));
    assert_judged(&counting, Verdict::Inconclusive, "heals too few");
    assert_judged(&healing(5, &[0, 3, 4]), Verdict::Inconclusive, "heals too few");
    assert_judged(&healing(5, &[0, 1]), Verdict::Passed, "");
    assert_judged(&with(&healing(5, &[0, 1]), "calm.hub", json!(0)), Verdict::Passed, "");
}

#[test]
fn clients_that_are_never_served_can_be_limited() {
    let overloaded = scenario_of(
        "paxos",
        &json!({
            "cluster": { "nodes": 3 }, "settings": { "window": 1, "snapshot_every": 10 }, "duration": "5s",
            "disks": { "sync": { "min": "20ms", "mean": "30ms" } },
            "workload": { "clients": 150, "pause": "1ms", "reads": "0%" },
            "expect": { "at_most": { "clients_never_served": 0 } },
        }),
    );
    assert_judged(&overloaded, Verdict::Failed, "too many `clients_never_served`");
    assert_judged(&with(&overloaded, "workload.clients", json!(2)), Verdict::Passed, "");
}

#[test]
fn a_fault_waits_from_its_own_time_on() {
    let waiting = |fields: Value| {
        let fault = json!({ "for": "500ms", "partition": { "isolate": { "node": 0 } } });
        let members = json!({ "spares": 1, "changes": [{ "at": "2s", "add": 1 }] });
        cluster(4, &members, &json!({ "faults": [merged(fault, &fields)] }))
    };
    let at_change = waiting(json!({ "at": "2s", "when": { "seam": "change" } }));
    assert_eq!(held(&at_change, 1).scripted[0].at_ns, Some(2_000_000_000));
    let early = json!({ "at": "1ms", "when": { "seam": "accept-sent" }, "reached_by": "leader" });
    assert_judged(&waiting(early), Verdict::Inconclusive, "`reached_by` matched no process at 1ms");
}

#[test]
fn a_trace_tells_switching_off_from_a_power_failure() {
    let change = json!({ "at": "1s", "remove": { "node": 1 }, "switch_off": true });
    let scenario = cluster(2, &json!({ "changes": [change] }), &json!({ "duration": "2s" }));
    let mut lines = Vec::new();
    prepare(&scenario).trace(0, &mut |line| lines.push(line));
    let first = |kind| lines.iter().find(|line| line.kind == kind).unwrap();
    assert_eq!(first("crashed").what, "SwitchedOff");
    assert_eq!(first("crashed").line, first("fault-ended").line + 1);
}
