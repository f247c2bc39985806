//! Tests of the command far from a checkout: the scenarios that it contains.

use crate::fixtures::{Folder, json_of};
use crate::process;
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Returns the path and the hash of each scenario that `scenario list` shows with these arguments.
fn listed(folder: &Path, args: &str) -> Vec<(String, String)> {
    let args = format!("scenario list --format json {args}");
    let (exit, text, error) = process::run(&mut process::interregnum(folder, &args));
    assert_eq!(exit, Some(0), "{error}");
    let document = json_of(&text);
    let field = |scenario: &Value, name: &str| scenario[name].as_str().unwrap().to_owned();
    let scenarios = document["scenarios"].as_array().unwrap().iter();
    scenarios.map(|scenario| (field(scenario, "scenario"), field(scenario, "hash"))).collect()
}

#[test]
fn the_command_contains_every_scenario() {
    let folder = Folder::new();
    let built_in = listed(folder.path(), "");
    let on_disk = listed(Path::new(env!("CARGO_MANIFEST_DIR")), "scenarios");
    let with_folder = |(name, hash): &(String, String)| (format!("scenarios/{name}"), hash.clone());
    assert_eq!(built_in.iter().map(with_folder).collect::<Vec<_>>(), on_disk);

    let of_register = listed(folder.path(), "register");
    assert!(of_register.iter().all(|(name, _)| name.starts_with("register/")), "{of_register:?}");
    assert_eq!(listed(folder.path(), "scenarios/register"), of_register);
    let (_, _, error) = folder.run("scenario list scenarios/register");
    assert!(error.starts_with("scenarios/register: no such folder here, so this means"), "{error}");
}

#[test]
fn a_built_in_scenario_runs_and_is_replayed_anywhere() {
    let folder = Folder::new();
    let args = "run register/quiet.json --format json --out report";
    let (text, _) = folder.expect_exit(args, 0);
    assert!(folder.join("report/index.html").exists());
    let document = json_of(&text);
    let replay = document["runs"][0]["replay"].as_str().unwrap();
    let args = replay.strip_prefix("interregnum replay register/quiet.json ").expect(replay);
    let (exit, _, error) = folder.run(&format!("replay register/quiet.json {args} --quiet"));
    assert_eq!((exit, error.as_str()), (Some(0), ""));
}

#[test]
fn run_without_a_file_uses_the_built_in_scenarios() {
    let folder = Folder::new();
    // No seed, so that scenarios are only loaded.
    let (_, error) = folder.expect_exit("run --seeds 0..0", 4);
    assert!(error.contains("the range of seeds is empty"), "{error}");
    // A folder of one's own takes precedence.
    fs::create_dir(folder.join("scenarios")).unwrap();
    let (_, error) = folder.expect_exit("run --seeds 0..0", 4);
    assert!(error.contains("no scenario file in scenarios"), "{error}");
}

#[test]
fn a_built_in_scenario_can_be_copied_once() {
    let folder = Folder::new();
    let copy = |args: &str| folder.run(&format!("scenario copy {args}"));
    let (exit, _, error) = copy("paxos/deposed.json");
    assert_eq!(exit, Some(0), "{error}");
    assert!(error.contains("interregnum run deposed.json"), "{error}");
    let hash_of = |name: &str| listed(folder.path(), name)[0].1.clone();
    assert_eq!(hash_of("deposed.json"), hash_of("paxos/deposed.json"));
    let text = folder.read("deposed.json");
    assert!(!text.contains("$schema"), "the copy names a schema that does not exist: {text}");

    folder.write("deposed.json", "mine");
    let (exit, _, error) = copy("paxos/deposed.json");
    assert_eq!(exit, Some(2));
    assert!(error.contains("this file exists and was not changed"), "{error}");
    assert_eq!(folder.read("deposed.json"), "mine");

    assert_eq!(copy("paxos/deposed.json other.json").0, Some(0));
    assert_eq!(copy("paxos/never-abdicates").0, Some(0), "the id of a planted bug");
    assert!(folder.join("never-abdicates.json").exists());
}

#[test]
fn an_unknown_scenario_is_answered_with_the_nearest_name() {
    let folder = Folder::new();
    for wrong in ["paxos/depsoed.json", "paxos/deposed", "deposed", "scenarios/paxos/deposd.json"] {
        for command in ["run", "scenario copy"] {
            let (_, error) = folder.expect_exit(&format!("{command} {wrong}"), 2);
            assert!(error.contains("did you mean `paxos/deposed.json`?"), "{error}");
        }
    }
    let (_, error) = folder.expect_exit("scenario format paxos/deposed.json", 2);
    assert!(error.contains("`interregnum scenario copy paxos/deposed.json`"), "{error}");
}

#[test]
fn a_file_of_another_program_may_be_larger_than_any_scenario() {
    let folder = Folder::new();
    let lock = format!(r#"{{ "version": "1.0.0", "packages": "{}" }}"#, "x".repeat(2 << 20));
    folder.write("package-lock.json", lock);
    assert_eq!(folder.run("scenario copy paxos/quiet.json").0, Some(0));
    let (exit, text, error) = folder.run("scenario check .");
    assert_eq!((exit, text.as_str()), (Some(0), "./quiet.json: ok\n"));
    assert!(error.ends_with("skipped: ./package-lock.json\n"), "{error}");

    let (_, error) = folder.expect_exit("fuzz . --seeds 1 --jobs 1", 0);
    assert!(error.contains("skipped: ./package-lock.json\n"), "{error}");
}
