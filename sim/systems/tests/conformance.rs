//! Tests that all built-in systems and all scenario files meet the requirements for every system.

use interregnum_sim::campaign::conformance;
use interregnum_sim::registry::load_scenario;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// Returns the names and texts of all scenario files in a folder and its subfolders.
fn scenarios(folder: &Path) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.display().to_string();
        if path.is_dir() {
            found.extend(scenarios(&path));
        } else if name.ends_with(".json") && !name.ends_with(".schema.json") {
            found.push((name, fs::read_to_string(&path).expect("text")));
        }
    }
    found
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn built_in_systems_conform() {
    let files = scenarios(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios"));
    assert!(files.len() > 100);
    let problems = conformance(&interregnum_systems::registry(), &files);
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn no_scenario_file_has_a_warning() {
    let registry = interregnum_systems::registry();
    for (name, text) in scenarios(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios")) {
        let warnings = load_scenario(text.as_bytes(), &registry).expect(&name).warnings;
        assert!(warnings.is_empty(), "{name}: {warnings:?}");
    }
}

#[test]
fn every_property_catches_a_planted_bug() {
    let registry = interregnum_systems::registry();
    let bugs: Vec<_> = registry.iter().flat_map(|system| system.mutants()).collect();
    let catches_one = |id: &str| bugs.iter().any(|bug| bug.is_caught_by(id));
    let properties = registry.iter().flat_map(|system| system.properties());
    let mut idle: Vec<_> =
        properties.map(|property| property.id).filter(|id| !catches_one(id)).collect();
    idle.dedup();
    assert!(idle.is_empty(), "no planted bug shows that these properties catch anything: {idle:?}");
}

/// The settings that random runs keep, each with the reason.
const KEPT_SETTINGS: [(&str, &str, &str); 9] = [
    ("election", "timeouts", "its other values serve only to judge old recordings"),
    ("paxos", "timeouts", "its other values serve only to judge old recordings"),
    ("leadership", "timeouts", "its other values serve only to judge old recordings"),
    ("leadership", "session", "longer ones make all bounds longer, so that fewer runs reach them"),
    ("leadership", "library", "programs that contain the service have a swarm of their own"),
    ("leadership", "clients", "two already compete on one node, and more make runs slower"),
    ("recovery", "step_spread", "its default is the widest, and includes the steps of all others"),
    ("election", "substrate", "each substrate has a swarm of its own"),
    ("election", "disks", "only the swarm on shared disks could have it"),
];

/// Returns the settings, with those of the layer below under names such as `log.batch`.
fn fields_of(settings: &Map<String, Value>) -> Vec<(String, Value)> {
    let mut fields = Vec::new();
    for (name, value) in settings {
        match value.as_object().filter(|_| name == "log") {
            Some(inner) => fields.extend(
                inner.iter().map(|(field, value)| (format!("{name}.{field}"), value.clone())),
            ),
            None => fields.push((name.clone(), value.clone())),
        }
    }
    fields
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_runs_vary_every_setting() {
    let registry = interregnum_systems::registry();
    for system in registry.iter() {
        let scenario = serde_json::from_value(serde_json::json!({
            "version": 1, "title": "Random settings", "system": system.id(),
            "chaos": { "for": "5s", "settings": "drawn" },
        }));
        let prepared = system.prepare(&scenario.expect("a scenario")).expect("it can be run");
        let mut values = BTreeMap::<_, BTreeSet<_>>::new();
        for scenario in (0..60).filter_map(|seed| prepared.explicit(seed)) {
            for (name, value) in fields_of(&scenario.settings) {
                values.entry(name).or_default().insert(value.to_string());
            }
        }
        let schema = system.settings_schema().to_value();
        let fields = schema["properties"].as_object().expect("settings").iter();
        let defaults = fields.map(|(name, field)| (name.clone(), field["default"].clone()));
        for (name, _) in &fields_of(&defaults.collect()) {
            let is_kept =
                KEPT_SETTINGS.iter().any(|(id, kept, _)| (*id, *kept) == (system.id(), name));
            let varies = values.get(name).is_some_and(|values| values.len() > 1);
            assert!(varies != is_kept, "{}: `{name}`", system.id());
        }
    }
}

/// A reduction begins with this list. If it is refused, no failure of that seed can be reduced.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_random_faults_of_each_swarm_can_be_listed() {
    let registry = interregnum_systems::registry();
    let mut refusals = Vec::new();
    for (name, text) in scenarios(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios")) {
        if !Path::new(&name).file_name().unwrap().to_string_lossy().starts_with("swarm") {
            continue;
        }
        let swarm = load_scenario(text.as_bytes(), &registry).expect(&name);
        for seed in 0..10 {
            let listed = serde_json::to_vec(&swarm.prepared.explicit(seed).unwrap()).unwrap();
            if load_scenario(&listed, &registry).is_err() {
                refusals.push(format!("{name}, seed {seed}"));
            }
        }
    }
    assert!(refusals.is_empty(), "{refusals:#?}");
}
