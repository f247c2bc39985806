//! Tests of common situations for new users with scenarios of their own.

use crate::fixtures::{Folder, PLANTED, expect_exit, failing, in_one_row, interregnum, json_of};
use interregnum::Exit;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

/// Writes scenario files into a new folder, and adds their version and title.
fn write_scenarios<const N: usize>(scenarios: [(&str, Value); N]) -> (Folder, [String; N]) {
    let folder = Folder::new();
    let write = |(name, mut scenario): (&str, Value)| {
        scenario["version"] = json!(1);
        scenario["title"] = json!(name);
        let name = format!("{name}.json");
        folder.write(&name, scenario);
        folder.arg(&name)
    };
    let paths = scenarios.map(write);
    (folder, paths)
}

#[test]
fn a_run_in_which_all_disks_are_lost_is_inconclusive() {
    let blank = |target: Value, beyond: Value| {
        json!({
            "system": "paxos", "cluster": { "nodes": 3 }, "beyond": beyond,
            "faults": [{ "at": "3s", "for": "1s", "blank_disk": { "target": target } }]
        })
    };
    let (_folder, [all, meant, one]) = write_scenarios([
        ("all", blank(json!("all"), json!([]))),
        ("meant", blank(json!("all"), json!(["blank-disk"]))),
        ("one", blank(json!({ "node": 1 }), json!([]))),
    ]);
    let (text, _) = expect_exit(&["run", &all], Exit::Inconclusive);
    assert!(
        text.contains("inconclusive: at 6.000000s too few nodes were left that can serve"),
        "{text}"
    );
    for passed in [meant, one] {
        expect_exit(&["run", &passed], Exit::Passed);
    }
}

/// All properties can hold while no client is served, so the story tells the outage.
#[test]
fn the_longest_outage_is_printed() {
    let with = |faults: Value| json!({ "system": "register", "faults": faults });
    let down = json!([{ "at": "2s", "for": "3s", "crash": { "target": "majority" } }]);
    let (_folder, [calm, down]) =
        write_scenarios([("calm", with(json!([]))), ("down", with(down))]);
    let [calm, down] = [calm, down].map(|path| interregnum(&["run", &path]).1);
    assert!(calm.contains("Longest outage: 0s") && !calm.contains("served again"), "{calm}");
    assert!(down.contains("clients are served again, after an outage of 3"), "{down}");
}

#[test]
fn slow_answers_over_a_wide_network_are_no_outage() {
    let wide = |system: &str| {
        let delay = json!({ "min": "60ms", "mean": "80ms", "max": "120ms" });
        json!({ "system": system, "network": { "delay": delay }, "duration": "20s" })
    };
    let (_folder, [paxos, register]) =
        write_scenarios([("paxos", wide("paxos")), ("register", wide("register"))]);
    let args = ["compare", &paxos, &register, "--seeds", "0..2", "--format", "json"];
    let (text, _) = expect_exit(&args, Exit::Passed);
    let compared = json_of(&text);
    assert_eq!(compared["outage_ns"], 800_000_000);
    for row in compared["rows"].as_array().unwrap() {
        assert!(row["availability_ppm"].as_u64().unwrap() > 900_000, "{row}");
    }
}

#[test]
fn compared_files_of_one_name_are_told_apart_by_their_folders() {
    let file = || [("quiet", json!({ "system": "paxos", "duration": "1s" }))];
    let ((_one, [first]), (_other, [second])) = (write_scenarios(file()), write_scenarios(file()));
    let args = ["compare", &first, &second, "--seeds", "0..1", "--format", "json"];
    let (text, _) = expect_exit(&args, Exit::Passed);
    let rows = &serde_json::from_str::<Value>(&text).unwrap()["rows"];
    assert_eq!(rows[0]["name"], first.strip_suffix(".json").unwrap());
    assert_eq!(rows[1]["name"], second.strip_suffix(".json").unwrap());
}

/// The output names each failure and a command line that repeats it.
#[test]
fn a_comparison_shows_failures() {
    let buggy = failing(PLANTED);
    let mut sound = buggy.clone();
    sound.as_object_mut().unwrap().remove("mutant");
    let (folder, [sound, buggy]) = write_scenarios([("sound", sound), ("buggy", buggy)]);
    let out = folder.join("out");
    let args = ["compare", &sound, &buggy, "--seeds", "0..4"];
    let (text, _) = expect_exit(&args, Exit::Failed);
    assert!(text.contains("\nbuggy, seed 0x") && text.contains("With --out DIR"), "{text}");

    let (_, text, _) = interregnum(&[&args[..], &["--out", out.to_str().unwrap()]].concat());
    let line = text.lines().find_map(|line| line.strip_prefix("interregnum run ")).unwrap();
    let (repeated_text, _) = expect_exit(&["run", line], Exit::Failed);
    let why = text.lines().find(|line| line.starts_with("buggy, seed 0x")).unwrap();
    let description = why.split_once(": ").unwrap().1;
    assert!(
        repeated_text.contains(description.split_once(": ").unwrap().1),
        "{description}: {repeated_text}"
    );
    let file = Path::new(line).strip_prefix(&out).unwrap().display().to_string();
    assert!(fs::read_to_string(out.join("index.html")).unwrap().contains(&file), "{file}");
}

/// The error must not list all planted bugs.
#[test]
fn the_error_for_an_unknown_planted_bug_is_short() {
    let (text, error) = expect_exit(&["audit", "--mutant", "nothing"], Exit::Usage);
    assert!(text.is_empty() && error.contains("unknown") && error.contains("such as "), "{error}");
    assert!(error.len() < 200 && error.contains("`scenario list scenarios/audit`"), "{error}");
}

#[test]
fn a_setting_that_is_an_object_can_be_compared() {
    let (_folder, [file]) =
        write_scenarios([("one", json!({ "system": "paxos", "duration": "1s" }))]);
    let compare = |over: &str| interregnum(&["compare", &file, "--seeds", "0..1", "--over", over]);
    let windows =
        r#"settings.heartbeat={"min":"100ms","max":"150ms"},{"min":"200ms","max":"300ms"}"#;
    let (exit, _, error) = compare(windows);
    assert_eq!(exit, Exit::Passed, "{error}");
    let (exit, _, error) = compare("settings.heartbeat=10,100");
    assert_eq!(exit, Exit::Usage);
    assert!(error.contains("expected a duration, or an object with `min` and `max`"), "{error}");
    let (_, _, error) = compare("settings.heartbeat.min=10ms,100ms");
    let written = r#"--over 'settings.heartbeat={"#;
    assert!(error.contains("missing field `max`") && error.contains(written), "{error}");
}

#[test]
fn common_mistakes_in_a_file_get_a_hint_that_fits() {
    let spread = |value: &str| {
        format!(r#"{{"version":1,"system":"recovery","settings":{{"step_spread":{value}}}}}"#)
    };
    for (text, hint) in [
        (spread("\"3%\""), "the nearest value is `2%`"),
        (spread("\"5 %\""), "the nearest value is `5%`"),
        (spread("5"), "the values: `50%`, `40%`"),
        (spread("0.05"), "as text with its unit, such as \"5%\""),
        ("# A comment\nversion: 1\n".to_owned(), "looks like YAML"),
        ("version = 1\n".to_owned(), "looks like TOML"),
        ("{\"system\": “paxos”}".to_owned(), "typographic quotes"),
        ("{\"system\": \"paxos”,\n\"version\": 1}".to_owned(), "typographic quotes"),
        ("{\u{a0}\"version\": 1}".to_owned(), "a special space"),
    ] {
        let folder = Folder::with("file.json", &text);
        let (_, error) = expect_exit(&["scenario", "check", &folder.arg("file.json")], Exit::Usage);
        assert!(in_one_row(&error).contains(hint), "{text}: {error}");
    }
}

#[test]
fn an_unknown_name_is_compared_with_systems_fields_and_faults() {
    for (name, hint) in [
        ("netwrk", "unknown field `netwrk`; did you mean `network`?"),
        ("paxo", "unknown system `paxo`; did you mean `paxos`?"),
        ("crash", "scenario faults crash` shows its fields"),
        ("xyz", "unknown system or field `xyz`; systems: "),
    ] {
        let (_, error) = expect_exit(&["scenario", "fields", name], Exit::Usage);
        assert!(error.contains(hint), "{error}");
    }
}

#[test]
fn the_targets_of_repeated_faults_are_listed() {
    let (_, text, _) = interregnum(&["scenario", "faults"]);
    assert!(text.contains("\"each\"") && text.contains("\"in-turn\""), "{text}");
}

#[test]
fn completions_offer_only_what_the_help_shows() {
    let (_, help, _) = interregnum(&["run", "--help"]);
    let (_, script, _) = interregnum(&["completions", "bash"]);
    for option in ["--durable", "--further-faults", "--seeds"] {
        assert_eq!(script.contains(option), help.contains(option), "{option}");
    }
    assert!(!script.contains(",serve)") && script.contains(",judge)"));
}
