//! Every check applies with spares and changes of members, and owes nothing to nodes that are no members.

use crate::support::{from_file, held, judged, prepare, scenario_of, with};
use interregnum_sim::outcome::verdict::Verdict;
use serde_json::json;

#[test]
fn entries_belong_to_the_old_era_if_a_power_failure_destroys_the_record_of_the_new_one() {
    held(&from_file(include_str!("lost-era-record.json")), 0xaa_54f9);
}

#[test]
fn no_leader_is_owed_to_a_program_on_a_spare() {
    let fields = json!({
        "cluster": { "nodes": 4 }, "settings": { "library": true }, "duration": "5s",
        "workload": { "roles": 20, "leaves": "0%",
                      "members": { "spares": 1, "changes": [{ "at": "3s", "add": 1, "optional": true }] } },
        "faults": [{ "at": "2s", "crash": { "target": { "nodes": [1, 2] } } }],
        "calm": { "healed": [0, 1, 2, 3] },
    });
    for seed in 0..3 {
        drop(held(&scenario_of("leadership", &fields), seed));
    }
}

#[test]
fn priorities_are_judged_with_and_without_a_change() {
    let planted =
        from_file(include_str!("../../../../scenarios/audit/leadership/ignores-priorities.json"));
    let replacement =
        json!({ "spares": 1, "changes": [{ "at": "1s", "add": 1, "remove": { "node": 0 } }] });
    for members in [json!({}), replacement] {
        let prepared =
            prepare(&with(&with(&planted, "workload.members", members), "duration", json!("60s")));
        assert_eq!((0..5).find_map(|seed| prepared.run(seed).violation).unwrap().invariant, "V14");
    }
}

#[test]
fn the_calm_phase_waits_for_an_overdue_move() {
    let fields = json!({
        "mutant": "leadership/never-asks-to-give-up", "cluster": { "nodes": 3 }, "duration": "8s",
        "settings": { "session": "4s" }, "workload": { "roles": 1, "leaves": "0%", "users": 1, "moves": "5%" },
    });
    let violation = prepare(&scenario_of("leadership", &fields)).run(0).violation.unwrap();
    assert_eq!(violation.invariant, "V22");
    // The entry is written at 0.405 s, and the next status of a client comes at 0.6 s.
    assert!((405..450).contains(&(violation.evidence[0].at_ns / 1_000_000)), "{violation:?}");
}

#[test]
fn clients_of_spares_cause_no_outage() {
    let fields = json!({
        "cluster": {"nodes": 7},
        "workload": {"members": {"spares": 4, "changes": []}, "pause": "4s", "roles": 1000, "users": 1, "leaves": "0%", "moves": "0%"},
        "duration": "20s",
        "expect": {"unserved": "1s"},
    });
    assert_eq!(judged(&scenario_of("leadership", &fields), 0).1.verdict, Verdict::Passed);
}

#[test]
fn a_crashed_spare_excuses_no_election() {
    let fields = json!({
        "mutant": "leadership/ignores-priorities",
        "workload": {"roles": 2, "priorities": 3, "members": {"spares": 2}},
        "duration": "60s",
        "network": {"delay": {"min": "1ms", "mean": "3ms", "max": "10ms"}},
        "cluster": {"nodes": 5},
        "faults": [{"at": "100ms", "crash": {"target": {"nodes": [4]}}}],
    });
    let prepared = prepare(&scenario_of("leadership", &fields));
    assert_eq!((0..4).find_map(|seed| prepared.run(seed).violation).unwrap().invariant, "V14");
}
