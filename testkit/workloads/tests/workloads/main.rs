//! The workloads catch planted bugs, and pass sound stores, with both kinds of callers.

mod store;
mod transactions;
mod worst_servers;

use interregnum_sim::check::Finding;
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::registry::register;
use interregnum_sim::scenario::Scenario;
use interregnum_workloads::Kind;
use serde_json::{Value, json};
use store::{Toy, Variant};

/// Returns a scenario without faults, unless `fields` has some.
fn scenario(workload: &str, fields: &Value) -> Scenario {
    let mut scenario = json!({
        "version": 1,
        "system": "toy",
        "title": "A set or a lock",
        "why": "The checks must tell sound stores from wrong ones.",
        "cluster": { "nodes": 4 },
        "duration": "6s",
        "workload": { "name": workload },
    });
    for (name, value) in fields.as_object().unwrap() {
        scenario[name] = value.clone();
    }
    serde_json::from_value(scenario).unwrap()
}

/// Runs so many seeds with each kind of callers.
fn run(variant: Variant, scenario: &Scenario, seed_count: u64) -> Vec<Outcome> {
    [false, true].map(|is_local| run_toy(Toy { variant, is_local }, scenario, seed_count)).concat()
}

fn run_toy(toy: Toy, scenario: &Scenario, seed_count: u64) -> Vec<Outcome> {
    let prepared = register(toy).prepare(scenario).unwrap();
    (0..seed_count).map(|seed| prepared.run(seed)).collect()
}

fn assert_held(outcomes: &[Outcome], properties: &[&str]) {
    for outcome in outcomes {
        assert_eq!(outcome.observed, Observed::Held, "{}: {:?}", outcome.seed, outcome.violation);
        for id in properties {
            let property = outcome.properties.iter().find(|property| property.id == *id).unwrap();
            assert_eq!(property.verdict, Finding::Held, "{id} with the seed {}", outcome.seed);
        }
    }
}

/// Requires that each run fails with this property and text.
fn assert_failed(outcomes: &[Outcome], property: &str, text: &str) {
    for outcome in outcomes {
        let violation = outcome.violation.as_ref().expect("the run fails");
        assert!(violation.invariant == property && violation.what.contains(text), "{violation:?}");
    }
}

/// Returns faults that the store survives. It keeps nothing on its disk, so only the other nodes crash.
fn faults() -> Value {
    json!({
        "duration": "20s",
        "chaos": { "for": "20s", "kinds": ["partition", "delay", "loss", "duplication", "pause"] },
        "faults": [
            { "at": "4s", "for": "100ms", "crash": { "target": { "node": 1 } } },
            { "at": "9s", "for": "100ms", "crash": { "target": { "node": 2 } } },
            { "at": "0s", "for": "20s", "clock_rate": { "target": { "node": 0 }, "ppm": 50_000 } },
        ],
    })
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_sound_set_passes_even_if_its_reads_lag() {
    for variant in [Variant::Sound, Variant::Lagging] {
        assert_held(&run(variant, &scenario("set", &faults()), 10), &["W9", "W10", "W11"]);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_run_that_passes_ends_soon_after_the_faults() {
    for workload in ["set", "lock"] {
        let short_lease = json!({ "workload": { "name": workload, "lease": "1s" } });
        for outcome in run(Variant::Sound, &scenario(workload, &short_lease), 30) {
            assert!(outcome.virtual_ns < 9_000_000_000, "{workload}: {}", outcome.virtual_ns);
        }
    }
}

#[test]
fn lost_elements_are_a_violation_even_if_the_service_has_not_recovered() {
    for variant in [Variant::Forgets, Variant::ForgetsAndRefusesAdds, Variant::ForgetsLate] {
        let outcomes = run(variant, &scenario("set", &json!({})), 2);
        assert_failed(&outcomes, "W11", "acknowledged elements are lost");
        for outcome in outcomes {
            assert_eq!(outcome.observed, Observed::Violated);
            let violation = outcome.violation.unwrap();
            let (_, element) =
                violation.evidence[0].what.split_once("an acknowledgement of ").unwrap();
            assert!(violation.what.contains(&format!("lacks {element}, ")), "{violation:?}");
        }
    }
}

#[test]
fn elements_from_after_the_faults_do_not_exercise_the_check_for_losses() {
    for outcome in run(Variant::StartsLate, &scenario("set", &json!({})), 1) {
        let kept = outcome.properties.iter().find(|property| property.id == "W11").unwrap();
        assert_eq!(kept.verdict, Finding::NotExercised);
    }
}

#[test]
fn a_set_that_falls_silent_is_not_accused_of_a_loss() {
    let outcomes = run(Variant::FallsSilent, &scenario("set", &json!({})), 2);
    assert_failed(&outcomes, "W9", "no read has a result in the last");
}

#[test]
fn a_read_may_return_no_invented_or_refused_element() {
    let scenario = scenario("set", &json!({}));
    assert_failed(&run(Variant::Invents, &scenario, 1), "W10", "element 7, which no client");
    assert_failed(&run(Variant::AddsWhileRefusing, &scenario, 1), "W10", "`add` was refused");
}

#[test]
fn a_service_that_refuses_all_requests_fails() {
    for (workload, text) in [("set", "no node gives a result"), ("lock", "no client acquires")] {
        assert_failed(&run(Variant::RefusesAll, &scenario(workload, &json!({})), 1), "W9", text);
    }
}

#[test]
fn a_sound_lock_passes() {
    assert_held(&run(Variant::Sound, &scenario("lock", &faults()), 30), &["W9", "W12", "W13"]);
}

#[test]
fn two_holders_are_named_and_have_a_lane_each() {
    let scenario = scenario("lock", &json!({ "duration": "20s" }));
    for variant in [Variant::Forgets, Variant::ReleasesForOthers, Variant::HalvesLeases] {
        let mut outcomes = run(variant, &scenario, 10);
        outcomes.retain(|outcome| outcome.violation.is_some());
        assert!(outcomes.len() >= 5, "{variant:?} fails only {} of 20 runs", outcomes.len());
        assert_failed(&outcomes, "W12", "hold the lock at the same time");
        for Outcome { violation, lanes, .. } in outcomes {
            let violation = violation.unwrap();
            let [all, first, second] = &lanes[..] else { panic!("{lanes:?}") };
            assert!(violation.what.starts_with(&format!("{} and {} ", first.name, second.name)));
            let acknowledged: Vec<_> = violation.evidence.iter().map(|fact| fact.at_ns).collect();
            assert_eq!(acknowledged, [first.terms[0].from_ns, second.terms[0].from_ns]);
            assert!(all.stretches[0].from_ns < all.stretches[0].to_ns);
        }
    }
}

#[test]
fn tokens_must_grow() {
    let outcomes = run(Variant::RepeatsTokens, &scenario("lock", &json!({})), 2);
    assert_failed(&outcomes, "W13", "a fencing token does not grow");
}

#[test]
fn a_lock_needs_a_lease_and_two_clients() {
    for (field, value) in [("lease", json!("0s")), ("clients", json!(1))] {
        let fields = json!({ "workload": { "name": "lock", field: value } });
        let system = register(Toy { variant: Variant::Sound, is_local: false });
        let mistakes = system.prepare(&scenario("lock", &fields)).err().unwrap();
        assert_eq!(mistakes[0].path, format!("workload.{field}"));
    }
}

#[test]
fn the_names_are_those_of_scenarios() {
    let schema = schemars::schema_for!(Kind).to_value();
    let names: Vec<_> =
        schema["oneOf"].as_array().unwrap().iter().map(|kind| &kind["const"]).collect();
    assert_eq!(names, Kind::NAMES);
}
