//! Validates scenario files and results by their JSON schemas, with a validator that others wrote.

#[path = "../../../support/mod.rs"]
mod support;
#[path = "../../../toy/toy_system.rs"]
mod toy_system;

use interregnum::{Exit, Program};
use interregnum_sim::registry::{Registry, load_scenario, scenario_schema};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};

/// The folder of the project.
const PROJECT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");

fn toys() -> Registry {
    interregnum::builtin().with(Box::new(toy_system::Toy))
}

#[test]
fn the_schema_is_valid() {
    for registry in [interregnum::builtin(), toys(), Registry::new()] {
        jsonschema::meta::validate(&scenario_schema(&registry)).expect("a valid schema");
    }
}

#[test]
fn the_schema_accepts_every_scenario_that_the_parser_accepts() {
    let registry = toys();
    let mut accepted = 0;
    let validator = jsonschema::validator_for(&scenario_schema(&registry)).unwrap();
    let root = Path::new(PROJECT);
    for file in files(&[root.join("scenarios"), root.join("tests/transcripts")]) {
        let bytes = fs::read(&file).unwrap();
        if load_scenario(&bytes, &registry).is_ok() {
            let value: Value = serde_json::from_slice(&bytes).unwrap();
            let errors: Vec<_> = validator.iter_errors(&value).map(|e| e.to_string()).collect();
            assert!(errors.is_empty(), "{}: {errors:?}", file.display());
            accepted += 1;
        }
    }
    assert!(accepted > 10, "{accepted}");
}

#[test]
fn the_schema_rejects_common_mistakes() {
    let validator = jsonschema::validator_for(&scenario_schema(&toys())).unwrap();
    let good = r#"{"version": 1, "title": "t", "system": "toy", "settings": {"lease": "2s"},
        "mutant": "toy/sleeper", "faults": [{"at": "1s", "crash": {"target": "leader"}}]}"#;
    assert!(validator.is_valid(&serde_json::from_str(good).unwrap()));
    for (from, to) in [
        ("\"version\": 1", "\"version\": 2"),
        ("\"system\": \"toy\", ", ""),
        ("\"t\"", "7"),
        ("\"toy\"", "\"toys\""),
        ("\"settings\"", "\"setings\""),
        ("\"lease\"", "\"leese\""),
        ("\"2s\"", "\"2 parsecs\""),
        ("sleeper", "slepper"),
        ("\"crash\"", "\"crsh\""),
        ("\"crash\"", "\"pause\": {\"target\": \"all\"}, \"crash\""),
        (", \"crash\": {\"target\": \"leader\"}", ""),
        ("\"leader\"", "7"),
    ] {
        assert!(good.contains(from), "{from}");
        let bad: Value = serde_json::from_str(&good.replacen(from, to, 1)).unwrap();
        assert!(!validator.is_valid(&bad), "{bad}");
    }
}

/// Returns the JSON output of the toy system's command. Arguments that end in `.json` are files of the transcripts.
fn printed(args: &[&str]) -> Value {
    let folder = Path::new(PROJECT).join("tests/transcripts/run.in");
    let path = |arg: &&str| match arg.ends_with(".json") {
        true => folder.join(arg).to_string_lossy().into_owned(),
        false => (*arg).to_owned(),
    };
    let args: Vec<String> =
        args.iter().map(path).chain(["--format".into(), "json".into()]).collect();
    let program = Program::new(Registry::new().with(Box::new(toy_system::Toy)));
    let (exit, text, error) =
        support::run(&program, &args.iter().map(String::as_str).collect::<Vec<_>>());
    assert_ne!(exit, Exit::Usage, "{error}");
    serde_json::from_str(&text).unwrap()
}

/// Changes the schema so that it rejects unknown fields.
fn reject_unknown_fields(schema: &mut Value) {
    match schema {
        Value::Object(object) => {
            for value in object.values_mut() {
                reject_unknown_fields(value);
            }
            if object.get("properties").is_some_and(Value::is_object) {
                object.insert("additionalProperties".to_owned(), Value::Bool(false));
            }
        }
        Value::Array(array) => {
            for item in array {
                reject_unknown_fields(item);
            }
        }
        _ => {}
    }
}

/// Checks that the schema is valid, describes every field of the documents that these commands print, and rejects an
/// unfinished document.
fn assert_complete(schema: schemars::Schema, commands: &[&[&str]]) {
    let mut schema = schema.to_value();
    jsonschema::meta::validate(&schema).expect("a valid schema");
    reject_unknown_fields(&mut schema);
    let validator = jsonschema::validator_for(&schema).unwrap();
    for args in commands {
        let document = printed(args);
        let errors: Vec<_> = validator.iter_errors(&document).map(|e| e.to_string()).collect();
        assert!(errors.is_empty(), "{args:?}: {errors:?}");
    }
    assert!(!validator.is_valid(&serde_json::json!({ "version": 1 })));
}

#[test]
fn the_schema_of_results_is_complete() {
    assert_complete(
        interregnum_reports::schema::results(),
        &[
            &["run", "found.json", "planted.json", "panics.json", "--seeds", "0..3"],
            &["run", "undecided.json", "toothless.json", "idle.json", "breaks.json"],
        ],
    );
}

#[test]
fn the_schema_of_audits_is_complete() {
    assert_complete(
        interregnum_reports::schema::audit(),
        &[&["audit"], &["audit", "--mutant", "toy/host-drops-facts"]],
    );
}

#[test]
fn the_schema_of_campaigns_is_complete() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().to_str().unwrap();
    assert_complete(
        interregnum_reports::schema::fuzz(),
        &[&["fuzz", "found.json", "--seeds", "20", "--out", out]],
    );
}

/// Returns all scenario files in these folders.
fn files(folders: &[PathBuf]) -> Vec<PathBuf> {
    let mut pending_folders = folders.to_vec();
    let mut found = Vec::new();
    while let Some(folder) = pending_folders.pop() {
        for entry in fs::read_dir(&folder).into_iter().flatten() {
            let path = entry.unwrap().path();
            let name = path.to_string_lossy().into_owned();
            if path.is_dir() && !path.is_symlink() {
                pending_folders.push(path);
            } else if name.ends_with(".json") && !name.ends_with(".schema.json") {
                found.push(path);
            }
        }
    }
    found
}
