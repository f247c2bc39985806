//! Stores that do as little as they can, or are wrong for only one node, client or key. None may pass in silence.

use crate::store::{Toy, Variant};
use crate::{assert_failed, faults, run, run_toy, scenario};
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::scenario::Scenario;
use serde_json::json;

const WORKLOADS: [&str; 5] = ["unique-ids", "broadcast", "lin-kv", "set", "lock"];

fn without_faults(workload: &str) -> Scenario {
    scenario(workload, &json!({}))
}

/// Requires that each run has this verdict, and a caveat with this text. Without a text, it must have no caveat.
#[track_caller]
fn assert_verdict(variant: Variant, scenario: &Scenario, verdict: Verdict, text: Option<&str>) {
    for outcome in run(variant, scenario, 2) {
        let judgement = judge(scenario, &outcome);
        let context =
            format!("{variant:?} {:?}: {judgement:?} {:?}", scenario.workload, outcome.caveats);
        assert_eq!(judgement.verdict, verdict, "{context}");
        match text {
            Some(text) => {
                assert!(outcome.caveats.iter().any(|it| it.what.contains(text)), "{context}")
            }
            None => assert!(outcome.caveats.is_empty(), "{context}"),
        }
    }
}

#[test]
fn a_sound_store_passes_without_a_caveat() {
    for workload in WORKLOADS {
        assert_verdict(Variant::Sound, &without_faults(workload), Verdict::Passed, None);
        let mut with_faults = scenario(workload, &faults());
        with_faults.faults.clear();
        assert_verdict(Variant::Sound, &with_faults, Verdict::Passed, None);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn all_final_reads_must_become_complete_and_stay_so() {
    for (workload, property) in [("set", "W11"), ("broadcast", "W7")] {
        let scenario = without_faults(workload);
        assert_failed(&run(Variant::LosesForOneNode, &scenario, 2), property, "a read of n2");
        assert_failed(&run(Variant::Relapses, &scenario, 2), property, "1 of ");
        assert_failed(&run(Variant::RelapsesRarely, &scenario, 2), property, "1 of ");
        assert_verdict(Variant::CatchesUpLate, &scenario, Verdict::Passed, None);
    }
}

#[test]
fn an_element_that_was_read_and_has_vanished_is_noted_or_fails() {
    assert_verdict(
        Variant::ReadsDirty,
        &without_faults("set"),
        Verdict::Passed,
        Some("have vanished"),
    );
    let strict =
        scenario("set", &json!({ "workload": { "name": "set", "fail_on_dirty_reads": true } }));
    assert_failed(&run(Variant::ReadsDirty, &strict, 2), "W10", "have vanished");
    assert_verdict(Variant::CatchesUpLate, &strict, Verdict::Passed, None);
}

#[test]
fn a_refused_message_must_not_be_delivered() {
    let outcomes = run(Variant::AddsWhileRefusing, &without_faults("broadcast"), 1);
    assert_failed(&outcomes, "W6", "`broadcast` was refused");
}

#[test]
fn a_store_that_refuses_most_requests_or_one_client_does_not_pass() {
    for workload in WORKLOADS {
        let scenario = without_faults(workload);
        for variant in [Variant::RefusesMost, Variant::RefusesOneClient] {
            for outcome in run(variant, &scenario, 2) {
                assert_ne!(
                    judge(&scenario, &outcome).verdict,
                    Verdict::Passed,
                    "{workload} {variant:?}"
                );
            }
        }
    }
}

#[test]
fn an_inconclusive_run_names_the_requests_that_lack_results() {
    for (variant, workload, text) in [
        (Variant::RefusesMost, "unique-ids", "fewer than one request in 10"),
        (Variant::RefusesOneClient, "unique-ids", "no `generate` of "),
        (Variant::RefusesUpdatesOfOneClient, "set", "no update of "),
        (Variant::RefusesUpdatesOfOneClient, "lin-kv", "no update of "),
        (Variant::RefusesUpdatesOfOneClient, "lock", "no update of "),
        (Variant::RefusesOneKey, "lin-kv", "no `read` of the key 3"),
        (Variant::StartsLate, "set", "no update succeeded"),
        (Variant::StopsEarly, "set", "for nine tenths of the time"),
        (Variant::StopsUpdatesEarly, "set", "for nine tenths of the time"),
        (Variant::LocksForOneClient, "lock", "fewer than two clients"),
    ] {
        assert_verdict(variant, &without_faults(workload), Verdict::Inconclusive, Some(text));
    }
}

#[test]
fn the_final_reads_find_the_one_key_that_is_lost() {
    let scenario = scenario("lin-kv", &json!({ "workload": { "name": "lin-kv", "keys": 12 } }));
    assert_failed(&run(Variant::LosesOneKey, &scenario, 10), "W8", "NoKey");
}

#[test]
fn a_reply_after_the_timeout_is_judged() {
    let scenario = without_faults("lin-kv");
    assert_failed(&run(Variant::ReadsSlowlyAndWrongly, &scenario, 2), "W8", "NoKey");
    crate::assert_held(&run(Variant::ReadsSlowly, &scenario, 2), &["W8"]);
}

#[test]
fn no_write_hides_a_key_that_one_node_has_lost() {
    let scenario = scenario("lin-kv", &json!({ "workload": { "name": "lin-kv", "keys": 20 } }));
    let toy = Toy { variant: Variant::LosesOneKeyForOneNode, is_local: false };
    assert_failed(&run_toy(toy, &scenario, 10), "W8", "NoKey");
}

#[test]
fn the_stale_read_of_a_deposed_leader_is_no_loss() {
    let scenario = without_faults("set");
    for outcome in run_toy(Toy { variant: Variant::StepsDown, is_local: false }, &scenario, 3) {
        assert_eq!(judge(&scenario, &outcome).verdict, Verdict::Passed, "{:?}", outcome.caveats);
    }
}

#[test]
fn an_element_from_the_end_of_the_recovery_must_not_be_lost() {
    for (workload, property) in [("set", "W11"), ("broadcast", "W7")] {
        let outcomes = run(Variant::LosesLateElements, &without_faults(workload), 2);
        assert_failed(&outcomes, property, " acknowledged ");
    }
}

#[test]
fn a_lasting_fault_explains_that_nobody_is_served_unless_it_hits_a_clock() {
    for (kind, fields, is_excused) in [
        ("pause", json!({ "target": { "node": 3 } }), true),
        ("clock_rate", json!({ "target": { "node": 0 }, "ppm": 100 }), false),
    ] {
        let scenario =
            scenario("set", &json!({ "faults": [{ "at": "0s", "for": "6s", kind: fields }] }));
        for outcome in run(Variant::StopsEarly, &scenario, 1) {
            let is_reported = outcome.caveats.iter().any(|it| it.what.contains("nine tenths"));
            assert_ne!(is_reported, is_excused, "{kind}: {:?}", outcome.caveats);
        }
    }
}

/// Each client acquires the lock once, and then tries to release it for ever. If the last one does so late in the calm phase, the
/// run ends before the outage is too long.
#[test]
fn a_server_that_stops_giving_results_after_its_recovery_never_passes() {
    let scenario = without_faults("lock");
    let mut failure_count = 0;
    for outcome in run(Variant::RefusesReleases, &scenario, 2) {
        if let Some(violation) = &outcome.violation {
            assert!(violation.what.starts_with("no request has a result"), "{violation:?}");
            failure_count += 1;
        } else {
            assert_eq!(judge(&scenario, &outcome).verdict, Verdict::Inconclusive);
            assert!(outcome.caveats.iter().any(|it| it.what.contains("no `release`")));
        }
    }
    assert!(failure_count > 0);
}
