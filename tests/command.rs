//! Tests of the command that transcripts cannot express: files, pipes, signals, environment variables and `--jobs`.

use crate::fixtures::{Folder, in_one_row, interregnum, toy_scenario};
use crate::process::{self, Ended, Running, wait_for};
use crate::support;
use crate::toy_system;
use interregnum::{Exit, Program};
use interregnum_sim::registry::Registry;
use serde_json::Value;
use std::ffi::OsStr;
use std::fs;
use std::io::Read;
use std::process::Command;

/// Runs the command in this process. Returns the exit code, standard output and standard error.
fn run_toy(args: &[&str]) -> (Exit, String, String) {
    let program = Program {
        version: "1.0.0+toy".to_owned(),
        ..Program::new(Registry::new().with(Box::new(toy_system::Toy)))
    };
    support::run(&program, args)
}

/// Returns the same command as a separate process, with a subcommand for a scenario that passes, and these options.
fn toy_process(subcommand: &str, options: &str) -> Command {
    let mut command = process::piped(process::toy_path());
    command.args([subcommand, &toy_scenario("deposed")]).args(options.split_whitespace());
    command
}

/// Runs that scenario with this seed in the environment.
fn run_with_variable(seed: impl AsRef<OsStr>, options: &str) -> Ended {
    process::run(toy_process("run", options).env("INTERREGNUM_SEED", seed))
}

#[test]
fn results_do_not_depend_on_the_number_of_jobs() {
    let failing_scenario = toy_scenario("found");
    let planted = toy_scenario("planted");
    let args = ["run", &failing_scenario, &planted, "--seeds", "0..300"];
    let run = |jobs, form| run_toy(&[&args[..], &["--jobs", jobs, "--format", form]].concat());
    for form in ["json", "human"] {
        let (exit, text, _) = run("1", form);
        assert_eq!(exit, Exit::Failed);
        assert_eq!(run("3", form).1, text);
    }
    let document: Value = serde_json::from_str(&run("2", "json").1).unwrap();
    let seeds = document["runs"].as_array().unwrap().iter().map(|run| run["seed"].as_str());
    let expected = (0..2).flat_map(|_| (0..300).map(|seed| format!("{seed:#x}")));
    assert!(seeds.map(Option::unwrap).eq(expected));
    assert_eq!(document["verdict"], "failed");
    assert_eq!(document["scenarios"][1]["verdict"], "passed");
}

#[test]
fn the_report_folder_contains_the_printed_document_and_a_page() {
    let folder = Folder::new();
    let scenario = toy_scenario("found");
    let out = folder.arg("new/report");
    let run =
        |form| run_toy(&["run", &scenario, "--seeds", "0..20", "--format", form, "--out", &out]);
    for _ in 0..2 {
        let (exit, text, _) = run("json");
        assert_eq!((exit, text), (Exit::Failed, folder.read("new/report/results.json")));
    }
    let page = folder.read("new/report/index.html");
    assert!(page.contains("A deposed leader wakes up") && page.contains("<svg"));
    assert!(!page.contains("http:") && !page.contains("https:"));
    let mut names: Vec<_> =
        fs::read_dir(&out).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    names.sort();
    let expected = [
        ".interregnum-files",
        "index.html",
        "junit.xml",
        "results.failed.json",
        "results.json",
        "summary.md",
        "traces",
    ];
    assert_eq!(names, expected, "no temporary files are left");
    assert_eq!(run("junit").1, folder.read("new/report/junit.xml"));
}

#[test]
fn the_seed_option_overrides_the_environment() {
    assert!(run_with_variable("0x2a", "").1.contains("seed 0x2a"));
    assert!(run_with_variable("0x2a", "--seed 7").1.contains("seed 0x7"));
    assert!(run_with_variable("0x2a", "--seeds 1..3").1.contains("2 seeds 0x1..0x3"));
    assert!(run_with_variable("", "").1.contains("seed 0x1"), "an empty variable counts as unset");
}

#[test]
fn the_seed_in_a_file_overrides_the_environment() {
    let folder = Folder::new();
    let path = folder.join("regression.json");
    let text = fs::read_to_string(toy_scenario("deposed")).unwrap();
    fs::write(&path, text.replacen('{', "{ \"seed\": \"0x5\",", 1)).unwrap();
    let run = |args: &[&str]| {
        let mut command = process::piped(process::toy_path());
        command.arg("run").arg(&path).args(args).env("INTERREGNUM_SEED", "0x2a");
        process::run(&mut command).1
    };
    assert!(run(&[]).contains("seed 0x5"));
    assert!(run(&["--seed", "7"]).contains("seed 0x7"));
}

#[test]
fn a_replay_passes_if_its_reader_closes_the_pipe() {
    let mut child = Running::start(&mut toy_process("replay", "--seed 1"));
    drop(child.stdout.take());
    assert_eq!(wait_for(child), (Some(0), String::new(), String::new()));
}

#[test]
fn a_run_without_a_reader_stops_without_an_error() {
    let mut child = Running::start(&mut toy_process("run", "--format json --seeds 0..100000000"));
    child.stdout.take().unwrap().read_exact(&mut [0; 64]).unwrap();
    assert_eq!(wait_for(child), (Some(3), String::new(), String::new()), "not all seeds were run");
}

#[cfg(unix)]
#[test]
fn an_interrupted_run_keeps_its_results() {
    let folder = Folder::new();
    let out = folder.join("new/report");
    let mut command = toy_process("run", "--seeds 0..100000000 --format json --out");
    let mut child = Running::start(command.arg(&out));
    let mut stdout = child.stdout.take().unwrap();
    let mut text = vec![0; 4096];
    stdout.read_exact(&mut text).unwrap();
    process::send(&child, process::Signal::INT);
    stdout.read_to_end(&mut text).unwrap();
    assert_eq!(wait_for(child).0, Some(3));
    let document: Value = serde_json::from_slice(&text).unwrap();
    assert_eq!(document["interrupted"], true);
    assert!(!document["runs"].as_array().unwrap().is_empty());
    assert_eq!(fs::read(out.join("results.json")).unwrap(), text);
    assert!(out.join("index.html").exists());
}

#[test]
fn scenario_new_never_replaces_a_file() {
    let folder = Folder::new();
    let path = folder.arg("mine.json");
    assert_eq!(run_toy(&["scenario", "new", &path]).0, Exit::Passed);
    assert_eq!(run_toy(&["run", &path, "--verify"]).0, Exit::Passed);
    fs::write(&path, "mine").unwrap();
    assert_eq!(run_toy(&["scenario", "new", &path]).0, Exit::Usage);
    assert_eq!(fs::read_to_string(&path).unwrap(), "mine");
}

/// Checks the reason and the advice that are printed with an inconclusive run.
#[test]
fn an_inconclusive_run_says_what_to_change() {
    let folder = Folder::new();
    let path = folder.join("vain.json");
    let lost_write =
        r#""faults": [{ "at": "1s", "lost_write": { "target": "all", "ratio": "100%" } }]"#;
    let few_crashes = r#""duration": "1s", "expect": { "at_least": { "crashed": 1 } }"#;
    for (fields, expected, words) in [
        (
            r#""max_events": 10"#,
            3,
            ["the budget of 10 events was spent at", "raise `max_events`, or reduce the load"],
        ),
        (lost_write, 3, ["if this is intended", "list the kinds of these faults in `beyond`"]),
        (few_crashes, 3, ["too few `crashed`", "0, expected at least 1"]),
    ] {
        let text = format!(r#"{{ "version": 1, "title": "t", "system": "paxos", {fields} }}"#);
        fs::write(&path, text).unwrap();
        let (exit, message, _) = interregnum(&["run", &path.display().to_string()]);
        assert_eq!(exit as i32, expected, "{message}");
        for words in words {
            assert!(in_one_row(&message).contains(words), "{words}: {message}");
        }
    }
}

#[test]
fn a_wrong_seed_in_the_environment_is_an_error() {
    let (exit, _, error) = run_with_variable("forty", "");
    assert_eq!(exit, Some(2));
    assert_eq!(
        error,
        "error: INTERREGNUM_SEED=forty: a seed is a decimal number, 0x and up to 16 hex digits, or a \
         commit hash of 40 hex digits; unset it, or use --seed\n"
    );
}

/// The variable is not used then.
#[test]
fn a_seed_option_hides_a_wrong_seed_in_the_environment() {
    for options in ["--seed 7", "--seeds 1..3"] {
        let (exit, _, error) = run_with_variable("forty", options);
        assert_eq!((exit, error.as_str()), (Some(0), ""));
    }
}

#[cfg(unix)]
#[test]
fn arguments_that_are_not_unicode_are_reported() {
    use std::os::unix::ffi::OsStrExt;

    let bytes = OsStr::from_bytes(b"forty\xff");
    let message = |(exit, _, error): Ended| {
        assert_eq!(exit, Some(2));
        error
    };
    assert_eq!(
        message(run_with_variable(bytes, "")),
        "error: INTERREGNUM_SEED: environment variable was not valid unicode: \"forty\\xFF\"; unset it, or use \
         --seed\n"
    );
    let error = message(process::run(toy_process("run", "--seed").arg(bytes)));
    assert!(error.starts_with("error: invalid UTF-8 was detected in one or more arguments\n"));
    let expected = "error: forty\u{fffd}: no such file or folder; expected a scenario file, a folder with \
                    scenarios, or the id of a planted bug\n";
    assert_eq!(message(process::run(toy_process("run", "").arg(bytes))), expected);
}

#[test]
fn a_failure_that_cannot_be_reduced_is_still_reported() {
    let folder = Folder::new();
    let out = folder.arg("new/report");
    let (exit, _, note) = run_toy(&["run", &toy_scenario("found"), "--out", &out]);
    assert_eq!(exit, Exit::Failed);
    let expected_text = "found, seed 0x1: not reduced: its faults cannot be listed\n";
    assert_eq!(note, format!("{expected_text}report: {out}/index.html\n"));
}

#[test]
fn the_version_contains_a_revision() {
    let version = Program::new(Registry::new()).version;
    let revision = version.strip_prefix(concat!(env!("CARGO_PKG_VERSION"), "+")).unwrap();
    assert!(!revision.is_empty() && !revision.contains(char::is_whitespace), "{version}");
}
