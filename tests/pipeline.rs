//! Tests of output for other programs: summaries for GitHub Actions, shell completions and manual pages.
#![cfg(unix)]

use crate::fixtures::{Folder, SHORT, json_of};
use crate::process;
use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

const COMMANDS: [&str; 6] = ["run", "replay", "audit", "scenario", "completions", "man"];

#[test]
fn the_github_summary_is_appended_to() {
    let folder = Folder::with("short.json", SHORT);
    let run = |summary: &str| {
        process::run(
            folder.command("run short.json --format github").env("GITHUB_STEP_SUMMARY", summary),
        )
    };
    for _ in 0..2 {
        let (exit, text, _) = run("summary.md");
        assert_eq!((exit, text.as_str()), (Some(0), ""));
    }
    let summary = folder.read("summary.md");
    assert_eq!(summary.matches("## Interregnum run: ✅ passed").count(), 2, "{summary}");

    // Earlier content counts towards the size limit.
    folder.write("summary.md", "x".repeat(999_500));
    assert_eq!(run("summary.md").0, Some(0));
    let summary = folder.read("summary.md");
    assert!(summary.len() < 1_000_000 && summary.contains("did not fit"), "{}", summary.len());

    let (exit, _, error) = run("nowhere/summary.md");
    assert_eq!(exit, Some(2));
    assert_eq!(
        error,
        "error: nowhere/summary.md: no such file or folder; GITHUB_STEP_SUMMARY must name a writable file, or be \
         empty to print the summary\n"
    );
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_audit_writes_all_its_documents() {
    let folder = Folder::new();
    let (exit, junit, _) =
        folder.run("audit --mutant paxos/ignores-reported-value --out out --format junit");
    assert_eq!((exit, junit), (Some(0), folder.read("out/junit.xml")));
    let summary = folder.read("out/summary.md");
    assert!(summary.starts_with("## Interregnum audit: ✅ passed"), "{summary}");
    assert!(folder.join("out/audit.json").exists());
}

#[test]
fn completions_contain_every_subcommand() {
    for shell in ["bash", "elvish", "fish", "powershell", "zsh"] {
        let (exit, script, _) = Folder::new().run(&format!("completions {shell}"));
        assert_eq!(exit, Some(0), "{shell}");
        for name in COMMANDS.iter().chain(&["junit", "schema"]) {
            assert!(script.contains(name), "{shell}: {name}");
        }
    }
}

/// Lets the shell check the syntax of its completion script.
fn check_completions(shell: &str) {
    let (_, script, _) = Folder::new().run(&format!("completions {shell}"));
    let mut child = process::Running::start(Command::new(shell).arg("-n").stdin(Stdio::piped()));
    child.stdin.take().unwrap().write_all(script.as_bytes()).unwrap();
    assert!(child.wait().unwrap().success(), "{shell}");
}

#[test]
fn bash_accepts_its_completions() {
    check_completions("bash");
}

#[test]
#[ignore = "needs zsh (.ci/run)"]
fn zsh_accepts_its_completions() {
    check_completions("zsh");
}

#[test]
fn every_subcommand_has_a_manual_page() {
    let folder = Folder::new();
    let (_, main, _) = folder.run("man");
    let (_, note) = folder.expect_exit("man --out pages", 0);
    assert!(note.contains("to read one: man -l pages/interregnum.1"), "{note}");
    let pages = folder.join("pages");
    assert_eq!(fs::read_to_string(pages.join("interregnum.1")).unwrap(), main);
    for name in COMMANDS {
        assert!(main.contains(&format!("interregnum\\-{name}(1)")), "{name}");
        assert!(pages.join(format!("interregnum-{name}.1")).exists(), "{name}");
    }
    assert!(pages.join("interregnum-scenario-check.1").exists());
    assert!(!pages.join("interregnum-help.1").exists());
}

#[test]
#[ignore = "needs groff (.ci/run)"]
fn the_manual_pages_are_valid() {
    let folder = Folder::new();
    assert_eq!(folder.run("man --out .").0, Some(0));
    for page in fs::read_dir(folder.path()).unwrap() {
        let page = page.unwrap().path();
        let (exit, _, error) =
            process::run(Command::new("groff").args(["-man", "-Tutf8", "-ww", "-z"]).arg(&page));
        assert_eq!((exit, error.as_str()), (Some(0), ""), "{}", page.display());
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_campaign_without_findings_is_short_and_names_an_inconclusive_run() {
    let folder = Folder::new();
    let mut scenario = json_of(include_str!("../scenarios/register/swarm.json"));
    folder.write("whole.json", &scenario);
    scenario["max_events"] = 10.into();
    folder.write("cut.json", &scenario);
    let fuzz = |option| folder.run(&format!("fuzz whole.json cut.json --seeds 3 {option}")).1;
    let text = fuzz("--resume");
    assert!(text.lines().count() <= 25 && text.contains("The last discovery was"), "{text}");
    assert!(text.contains("3 inconclusive runs, such as seed 0x"), "{text}");
    assert!(text.lines().last().unwrap().contains("  0 findings in 6 runs"), "{text}");
    assert!(!text.contains("Most often by") && fuzz("--verbose").contains("Most often by"));
}
