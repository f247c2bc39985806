//! Tests of output for other programs: summaries for GitHub Actions, shell completions and manual pages.
#![cfg(unix)]

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};

const COMMANDS: [&str; 6] = ["run", "replay", "audit", "scenario", "completions", "man"];

fn interregnum(folder: &Path, args: &[&str], summary: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_interregnum"));
    command.current_dir(folder).args(args).env_remove("INTERREGNUM_SEED");
    command.env("GITHUB_STEP_SUMMARY", summary).output().unwrap()
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap()
}

const SHORT: &str = r#"{ "version": 1, "title": "t", "system": "paxos", "duration": "1s" }"#;

#[test]
fn the_github_summary_is_appended_to() {
    let folder = tempfile::tempdir().unwrap();
    let path_of = |name: &str| folder.path().join(name);
    fs::write(path_of("short.json"), SHORT).unwrap();
    let args = ["run", "short.json", "--format", "github"];
    for _ in 0..2 {
        let output = interregnum(folder.path(), &args, "summary.md");
        assert_eq!((output.status.code(), text(output.stdout)), (Some(0), String::new()));
    }
    let summary = fs::read_to_string(path_of("summary.md")).unwrap();
    assert_eq!(summary.matches("## Interregnum run: ✅ passed").count(), 2, "{summary}");

    // Earlier content counts towards the size limit.
    fs::write(path_of("summary.md"), "x".repeat(999_500)).unwrap();
    assert_eq!(interregnum(folder.path(), &args, "summary.md").status.code(), Some(0));
    let summary = fs::read_to_string(path_of("summary.md")).unwrap();
    assert!(summary.len() < 1_000_000 && summary.contains("did not fit"), "{}", summary.len());

    let output = interregnum(folder.path(), &args, "nowhere/summary.md");
    let error = text(output.stderr);
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(
        error,
        "error: nowhere/summary.md: no such file or folder; GITHUB_STEP_SUMMARY must name a writable file, or be \
         empty to print the summary\n"
    );
}

#[test]
fn an_audit_writes_all_its_documents() {
    let folder = tempfile::tempdir().unwrap();
    let args = ["audit", "--mutant", "paxos/ignores-reported-value", "--out", "out", "--format"];
    let junit = interregnum(folder.path(), &[&args[..], &["junit"]].concat(), "");
    assert_eq!(junit.status.code(), Some(0));
    let stored = fs::read(folder.path().join("out/junit.xml")).unwrap();
    assert_eq!(stored, junit.stdout);
    let summary = fs::read_to_string(folder.path().join("out/summary.md")).unwrap();
    assert!(summary.starts_with("## Interregnum audit: ✅ passed"), "{summary}");
    assert!(folder.path().join("out/audit.json").exists());
}

#[test]
fn completions_contain_every_subcommand() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let output = interregnum(Path::new("."), &["completions", shell], "");
        let script = text(output.stdout);
        assert_eq!(output.status.code(), Some(0), "{shell}");
        for name in COMMANDS.iter().chain(&["junit", "schema"]) {
            assert!(script.contains(name), "{shell}: {name}");
        }
    }
}

/// Lets the shell check the syntax of its completion script.
fn check_completions(shell: &str) {
    let script = interregnum(Path::new("."), &["completions", shell], "").stdout;
    let mut child = Command::new(shell).arg("-n").stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(&script).unwrap();
    assert!(child.wait().unwrap().success(), "{shell}");
}

#[test]
fn bash_accepts_its_completions() {
    check_completions("bash");
}

#[test]
#[ignore = "needs zsh"]
fn zsh_accepts_its_completions() {
    check_completions("zsh");
}

#[test]
fn every_subcommand_has_a_manual_page() {
    let folder = tempfile::tempdir().unwrap();
    let main = text(interregnum(folder.path(), &["man"], "").stdout);
    let output = interregnum(folder.path(), &["man", "--out", "pages"], "");
    assert_eq!(output.status.code(), Some(0));
    let note = text(output.stderr);
    assert!(note.contains("to read one: man -l pages/interregnum.1"), "{note}");
    let pages = folder.path().join("pages");
    assert_eq!(fs::read_to_string(pages.join("interregnum.1")).unwrap(), main);
    for name in COMMANDS {
        assert!(main.contains(&format!("interregnum\\-{name}(1)")), "{name}");
        assert!(pages.join(format!("interregnum-{name}.1")).exists(), "{name}");
    }
    assert!(pages.join("interregnum-scenario-check.1").exists());
    assert!(!pages.join("interregnum-help.1").exists());
}

#[test]
#[ignore = "needs groff"]
fn the_manual_pages_are_valid() {
    let folder = tempfile::tempdir().unwrap();
    assert!(interregnum(folder.path(), &["man", "--out", "."], "").status.success());
    for page in fs::read_dir(&folder).unwrap() {
        let page = page.unwrap().path();
        let lint = Command::new("groff").args(["-man", "-Tutf8", "-ww", "-z"]).arg(&page).output();
        let lint = lint.unwrap();
        assert!(lint.status.success());
        assert_eq!(text(lint.stderr), "", "{}", page.display());
    }
}

#[test]
fn a_campaign_without_findings_is_short_and_names_an_inconclusive_run() {
    let folder = tempfile::tempdir().unwrap();
    let mut scenario: serde_json::Value =
        serde_json::from_str(include_str!("../scenarios/register/swarm.json")).unwrap();
    fs::write(folder.path().join("whole.json"), scenario.to_string()).unwrap();
    scenario["max_events"] = 10.into();
    fs::write(folder.path().join("cut.json"), scenario.to_string()).unwrap();
    let fuzz = |option| {
        let args = ["fuzz", "whole.json", "cut.json", "--seeds", "3", option];
        text(interregnum(folder.path(), &args, "").stdout)
    };
    let text = fuzz("--resume");
    assert!(text.lines().count() <= 25 && text.contains("The last new thing came"), "{text}");
    assert!(text.contains("3 inconclusive runs, such as seed 0x"), "{text}");
    assert!(text.lines().last().unwrap().contains("  0 findings in 6 runs"), "{text}");
    assert!(!text.contains("Most often by") && fuzz("--verbose").contains("Most often by"));
}
