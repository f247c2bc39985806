//! The faults of the store and old replies under their own names: in files, in `chaos.kinds` and in results.

use super::calls::StoreUser;
use super::*;
use interregnum_sim::registry::{LoadedScenario, Registry, load_scenario, register};
use interregnum_sim::scenario::{LocatedMistake, to_formatted_json};
use interregnum_testkit::store::{faults, store_fault};
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn registry() -> Registry {
    let test = Simulation::<StoreUser>::of_kind("writer", 1, |_, _| ()).store();
    Registry::new().with(register(test))
}

fn load(field: &str, value: Value) -> Result<LoadedScenario, Vec<LocatedMistake>> {
    let registry = registry();
    let system = registry.iter().next().unwrap().id();
    let file = json!({ "version": 1, "title": "t", "system": system, "cluster": { "nodes": 2 }, field: value });
    load_scenario(file.to_string().as_bytes(), &registry)
}

fn with_kinds(kinds: &[&str]) -> LoadedScenario {
    load("chaos", json!({ "for": "2s", "kinds": kinds })).unwrap()
}

fn drawn(kinds: &[&str]) -> BTreeSet<&'static str> {
    let loaded = with_kinds(kinds);
    let mut labels = BTreeSet::new();
    for seed in 0..20 {
        labels.extend(loaded.prepared.explicit(seed).unwrap().faults.iter().map(Fault::label));
    }
    labels
}

#[test]
fn a_list_with_a_named_kind_gives_exactly_its_kinds() {
    for kinds in [
        &["lost-answer"][..],
        &["loss", "conflict"],
        &["old-replies"],
        &["crash", "partition", "duplication", "withheld-replies"],
    ] {
        assert_eq!(drawn(kinds), kinds.iter().copied().collect());
    }
}

#[test]
fn without_named_kinds_the_faults_of_the_store_come_with_loss() {
    assert!(drawn(&["loss"]).contains("lost-answer"));
    assert_eq!(drawn(&["crash"]), ["crash"].into());
}

#[test]
fn the_named_faults_of_a_store_need_no_loss_and_an_empty_list_has_no_stalls() {
    let scenario = load("chaos", json!({ "for": "2s" })).unwrap().scenario;
    let plans = |classes: &[&'static str]| {
        let test = Simulation::<StoreUser>::of_kind("writer", 1, |_, _| ()).store();
        let test = test.random_faults([ChaosKind::Pause]).service_faults(classes.iter().copied());
        let system = register(test);
        let prepared = system.prepare(&scenario).unwrap();
        Vec::from_iter((0..20).flat_map(|seed| prepared.explicit(seed).unwrap().faults))
    };
    let labels = BTreeSet::from_iter(plans(&[faults::LOST_ANSWER]).iter().map(Fault::label));
    assert_eq!(labels, ["lost-answer", "pause"].into());
    let has_stalls = |classes| {
        let mut triggers = plans(classes).into_iter().filter_map(|fault| fault.when);
        triggers.any(|when| when.seam == "service-write")
    };
    assert!(has_stalls(&[faults::LOST_ANSWER]) && !has_stalls(&[]));
}

#[test]
fn an_exact_list_gets_no_faults_of_the_store() {
    let loaded = load("chaos", json!({ "for": "2s", "kinds": ["loss"], "exact": true })).unwrap();
    let faults = (0..20).flat_map(|seed| loaded.prepared.explicit(seed).unwrap().faults);
    assert_eq!(BTreeSet::from_iter(faults.map(|fault| fault.label())), ["loss"].into());
}

#[test]
fn the_random_choices_show_a_named_kind() {
    let outcome = with_kinds(&["lost-answer"]).prepared.run(1);
    assert!(outcome.drawn.iter().any(|(name, _)| name == "lost-answer"));
}

#[test]
fn a_written_plan_names_its_faults_and_repeats_the_run() {
    let random = with_kinds(&["lost-answer", "old-replies"]).prepared;
    let file = to_formatted_json(&random.explicit(1).unwrap());
    assert!(file.contains("\"lost_answer\"") && file.contains("\"old_replies\""), "{file}");
    assert!(
        !file.contains("class") && !file.contains("kinds") && !file.contains("beyond"),
        "{file}"
    );
    let listed = load_scenario(file.as_bytes(), &registry()).unwrap().prepared;
    assert_eq!(listed.run(1).fingerprint, random.run(1).fingerprint);
}

#[test]
fn results_name_a_fault_of_the_store() {
    let loaded = load("faults", json!([{ "at": "0s", "for": "1s", "lost_answer": {} }])).unwrap();
    let outcome = loaded.prepared.run(1);
    assert!(outcome.faults.iter().any(|count| count.kind == "lost-answer" && count.bit == 1));
    for start in ["fault 0: lost-answer on", "fault 0: lost-answer ended"] {
        assert!(outcome.highlights.iter().any(|it| it.what.starts_with(start)), "{start}");
    }
}

#[track_caller]
fn assert_mistake(field: &str, value: Value, path: &str, part: &str) {
    let mistakes = load(field, value).unwrap_err();
    let [mistake] = &mistakes[..] else { panic!("{mistakes:?}") };
    assert_eq!(mistake.path, path);
    assert!(format!("{mistake:?}").contains(part), "{mistake:?}");
}

#[test]
fn mistakes_have_their_places_in_the_named_form() {
    for (mut fault, path, part) in [
        (json!({ "lost-answer": {} }), ".lost-answer", "did you mean `lost_answer`?"),
        (json!({ "sigterm": {} }), ".sigterm", "did you mean `signal_term`?"),
        (json!({ "tcp_reset": {} }), ".tcp_reset", "it needs tokio nodes or real programs"),
        (json!({ "conflict": { "ratio": "0%" } }), ".conflict.ratio", "a share of 0%"),
        (json!({ "conflict": { "peer": "writr" } }), ".conflict.peer", "did you mean `writer`?"),
        (
            json!({ "withheld_replies": { "ratio": "1%" } }),
            ".withheld_replies.ratio",
            "unknown field",
        ),
        (json!({ "conflict": {}, "late_copy": {} }), "", "2 kinds: `conflict`, `late_copy`"),
    ] {
        fault["at"] = json!("1s");
        assert_mistake("faults", json!([fault]), &format!("faults[0]{path}"), part);
    }
    for (kind, part) in
        [("lost-anwser", "did you mean `lost-answer`?"), ("signal-term", "real programs")]
    {
        let chaos = json!({ "for": "1s", "kinds": ["conflict", "crash", kind] });
        assert_mistake("chaos", chaos, "chaos.kinds[2]", part);
    }
    assert_eq!(with_kinds(&["conflict", "rot"]).warnings[0].path, "chaos.kinds[1]");
}

#[test]
fn a_rule_sees_a_fault_of_the_store_under_its_own_name() {
    const NAMED: Property = Property::invariant("N", "the fault has its name", "");
    struct Names;
    impl<M: Machine> CheckRule<M> for Names {
        const PROPERTIES: &[Property] = &[NAMED];
        const EVENTS: EventKinds = EventKinds::of(&[EventKind::FaultBegan]);

        fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
            if let Event::FaultBegan { index: 0, kind, .. } = event {
                assert_eq!(*kind, faults::LOST_ANSWER);
                judge.exercised(&NAMED);
            }
        }
    }
    let fault = store_fault(faults::LOST_ANSWER, Target::All, 100).at(Span::ZERO);
    let test = Simulation::<StoreUser>::of_kind("writer", 1, |_, _| ()).store();
    test.faults([fault]).rule(|| Names).assert_holds(0..1);
}
