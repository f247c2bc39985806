//! Tests of the verdicts for runs in which the system guarantees nothing from some time on, or nothing after the
//! faults.

use crate::support::{judged, property, run, with};
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::verdict::{Doubt, Judgement, Verdict, VerdictTally};
use interregnum_sim::outcome::{Caveat, Observed, Outcome};
use serde_json::{Value, json};

fn scenario(faults: &Value) -> Value {
    json!({
        "version": 1,
        "title": "Disks that cannot be trusted",
        "system": "paxos",
        "cluster": { "nodes": 5 },
        "settings": { "lease": { "grant": "300ms", "guard": "2ms" } },
        "workload": { "clients": 3, "pause": "40ms" },
        "faults": faults,
    })
}

/// Returns a scenario in which the disks of three of five nodes lose half of their writes for five seconds.
fn with_lost_writes() -> Value {
    let lost_writes = |node: u8, at| {
        let target = json!({ "node": node });
        json!({ "at": at, "for": "5s", "lost_write": { "target": target, "ratio": "50%" } })
    };
    scenario(&json!([lost_writes(0, "3s"), lost_writes(1, "3s"), lost_writes(2, "3s")]))
}

fn end_of_claims(outcome: &Outcome) -> &Caveat {
    outcome.caveats.iter().find(|caveat| caveat.ends_claims).expect("claims ended")
}

#[test]
fn a_run_in_which_a_disk_lied_is_inconclusive() {
    let (outcome, judgement) = judged(&with_lost_writes(), 1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert!(end_of_claims(&outcome).at_ns >= 3_000_000_000);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    assert!(judgement.reasons[0].contains("a disk lied"), "{:?}", judgement.reasons);
}

#[test]
fn a_run_with_expected_lies_passes_if_properties_held_before() {
    let (outcome, judgement) =
        judged(&with(&with_lost_writes(), "beyond", json!(["lost-write"])), 1);
    end_of_claims(&outcome);
    assert_eq!((judgement.verdict, judgement.reasons), (Verdict::Passed, Vec::new()));
    let judged = outcome.properties.iter().filter(|property| property.verdict == Finding::Held);
    assert!(judged.count() >= 5, "{:?}", outcome.properties);
}

#[test]
fn other_kinds_in_beyond_do_not_excuse_the_lies() {
    let (_, judgement) = judged(&with(&with_lost_writes(), "beyond", json!(["clock-rate"])), 1);
    assert_eq!(judgement.verdict, Verdict::Inconclusive, "{:?}", judgement.reasons);
}

#[test]
fn properties_that_are_not_judged_meet_no_expectation() {
    let mut excused = with(&scenario(&json!([])), "beyond", json!(["clock-rate"]));
    excused["duration"] = json!("5s");
    assert_eq!(judged(&excused, 1).1.verdict, Verdict::Passed);
    excused["expect"] = json!({ "at_least": { "A9": 1 } });
    let (outcome, judgement) = judged(&excused, 1);
    assert!(property(&outcome, "A9").exercised > 0);
    assert_eq!(judgement.reasons, ["too few `A9`: 0, expected at least 1"]);
}

#[test]
fn liveness_is_not_judged_after_the_end_of_claims() {
    let late = json!([
        { "at": "4990ms", "for": "1s", "lost_write": { "target": "all", "ratio": "100%" } },
    ]);
    let mut scenario = with(&scenario(&late), "beyond", json!(["lost-write"]));
    scenario["workload"] = json!({ "clients": 8, "pause": "1ms" });
    scenario["duration"] = json!("5s");
    let outcome = run(&scenario, 1);
    end_of_claims(&outcome);
    let v1 = property(&outcome, "V1");
    assert_eq!((v1.took_ns, v1.verdict), (None, Finding::NotJudged));
}

#[test]
fn a_planted_bug_is_found_before_the_disk_lies_and_not_after() {
    for (at, must_catch) in [("15s", true), ("0s", false)] {
        let lost_writes = json!([
            { "at": at, "for": "1s", "lost_write": { "target": "all", "ratio": "100%" } },
        ]);
        let mut planted =
            with(&scenario(&lost_writes), "mutant", json!("paxos/promise-not-durable"));
        planted["chaos"] = json!({ "for": "14s", "kinds": ["power-loss", "partition"] });
        let caught = (0..20).any(|seed| run(&planted, seed).observed == Observed::Violated);
        assert_eq!(caught, must_catch, "{at}");
    }
}

#[test]
fn a_caveat_says_that_too_few_nodes_were_left_for_liveness() {
    let gone =
        |node: u8| json!({ "at": "3s", "for": "1s", "blank_disk": { "target": { "node": node } } });
    let outcome = run(&scenario(&json!([gone(0), gone(1), gone(2)])), 1);
    let [caveat] = &outcome.caveats[..] else { panic!("{:?}", outcome.caveats) };
    assert!(
        !caveat.ends_claims && caveat.what.starts_with("too few nodes were left"),
        "{caveat:?}"
    );
    let outcome = run(&scenario(&json!([gone(0), gone(1)])), 1);
    assert_eq!(outcome.caveats, []);
    let few = with(&scenario(&json!([])), "calm", json!({ "healed": [0, 3] }));
    let outcome = run(&few, 1);
    let [caveat] = &outcome.caveats[..] else { panic!("{:?}", outcome.caveats) };
    assert!(caveat.what.starts_with("`calm.healed` names too few"), "{caveat:?}");
}

#[test]
fn a_run_in_which_no_client_was_answered_proves_nothing() {
    let alone = |node: u8| json!({ "at": "0s", "partition": { "isolate": { "node": node } } });
    let mut isolated = with(&scenario(&json!([alone(0), alone(1)])), "cluster.nodes", json!(3));
    isolated["duration"] = json!("2s");
    isolated["calm"] = json!({ "healed": [0] });
    let (outcome, judgement) = judged(&isolated, 1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    let too_few = "`calm` heals too few nodes or links to serve, so liveness was not tested";
    assert_eq!(judgement.reasons, ["no client was answered", too_few]);
}

/// Node 0 loses its majority for three seconds and remains leader of the nodes that still reach it. The cluster
/// recovers in the end, so only the waiting time of clients reveals the problem.
#[test]
fn how_long_clients_may_wait_can_be_bounded() {
    let cut = |from: Value, to: Value| json!({ "at": "1s", "for": "3s", "partition": { "from": from, "to": to } });
    let old = json!({ "node": 0 });
    let others = json!({ "nodes": [4, 5, 6, 7, 8] });
    let around = json!({ "shape": "quorum-loss", "around": old });
    let mut scenario = json!({
        "version": 1, "title": "A leader that lost its majority stays", "system": "paxos",
        "mutant": "paxos/never-abdicates", "cluster": { "nodes": 9 }, "workload": { "clients": 4 },
        "faults": [
            { "at": "0s", "for": "1s", "partition": around },
            cut(old.clone(), others.clone()),
            cut(others, old),
        ],
        "duration": "6s",
    });
    assert_eq!(
        judged(&scenario, 1).1.verdict,
        Verdict::Passed,
        "with this seed, nothing else reveals it"
    );
    scenario["expect"] = json!({ "unserved": "1500ms" });
    let (_, judgement) = judged(&scenario, 1);
    assert_eq!(judgement.verdict, Verdict::Failed);
    assert!(judgement.reasons[0].starts_with("no client was served for 3."), "{judgement:?}");
    scenario["mutant"] = Value::Null;
    assert_eq!(judged(&scenario, 1).1.verdict, Verdict::Passed);
}

/// The runs of the sweep need not reach a count, so they must not make up for all others.
#[test]
fn only_a_few_runs_under_random_faults_may_have_a_low_count() {
    let mut few = with(&scenario(&json!([])), "expect", json!({ "at_least": { "crashed": 1 } }));
    few["duration"] = json!("2s");
    assert_eq!(judged(&few, 1).1.doubt, Some(Doubt::Firm));

    few["chaos"] = json!({ "for": "2s", "kinds": ["delay"] });
    let mut judgements = (1..20).map(|seed| judged(&few, seed).1);
    let low = judgements.find(|it| it.reasons == ["too few `crashed`: 0, expected at least 1"]);
    let mut tally = VerdictTally::default();
    tally.add(&low.unwrap());
    for passed_count in 1..20 {
        tally.add(&Judgement::of(Verdict::Passed));
        assert_eq!(tally.verdict() == Verdict::Passed, passed_count == 19);
    }
}

#[test]
fn drawn_settings_keep_the_defaults_that_a_file_gives() {
    let mut given = scenario(&json!([]));
    given["clocks"] = json!({ "rate_ppm": 0 });
    given["chaos"] = json!({ "for": "1s", "settings": "drawn" });
    given["max_events"] = json!(1);
    let names = Vec::from_iter(run(&given, 1).drawn.into_iter().map(|(name, _)| name)).join(" ");
    assert!(names.contains("settings."), "{names}");
    assert!(!names.contains("cluster.nodes") && !names.contains("clocks.rate_ppm"), "{names}");
}

#[test]
fn required_counts_do_not_excuse_a_hub_that_cannot_serve() {
    let scenario = json!({
        "version": 1, "title": "A hub", "system": "paxos-lease", "duration": "5s",
        "faults": [{ "at": "1s", "for": "1s", "crash": { "target": { "node": 0 } } }],
        "calm": { "healed": [0, 1, 3], "hub": 1 }, "expect": { "at_least": { "crashed": 1 } },
    });
    let (outcome, judgement) = judged(&scenario, 1);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    assert!(outcome.caveats[0].what.contains("`calm.hub`"), "{:?}", outcome.caveats);
}

#[test]
fn a_stall_does_not_pass_because_a_node_has_other_settings() {
    let text = include_str!("../../../../scenarios/audit/paxos/off-when-chosen.json");
    let mut faulty: Value = serde_json::from_str(text).unwrap();
    faulty["expect"] = json!({});
    for settings in
        [json!({ "mirror": true }), json!({ "heartbeat": { "min": "200ms", "max": "400ms" } })]
    {
        faulty["node_settings"] = json!([{ "nodes": [0], "settings": settings }]);
        let (_, judgement) = judged(&faulty, 1);
        assert_eq!(judgement.verdict, Verdict::Failed);
        assert!(judgement.reasons[0].starts_with("V1 failed"), "{judgement:?}");
        let (outcome, _) = judged(&with(&faulty, "mutant", Value::Null), 1);
        assert_eq!(property(&outcome, "V1").verdict, Finding::Held);
    }
}

#[test]
fn the_result_names_a_listed_kind_that_is_never_chosen() {
    let mut pair = with(&scenario(&json!([])), "cluster.nodes", json!(2));
    pair["chaos"] = json!({ "for": "1s", "kinds": ["crash", "blank-disk"] });
    let caveats = run(&pair, 1).caveats;
    assert!(
        caveats.iter().any(|caveat| caveat.what.contains("`blank-disk`, so it is never chosen")),
        "{caveats:?}"
    );
}
