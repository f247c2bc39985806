//! Tests that each command keeps the files of a report that were changed after it wrote them.

use crate::fixtures::{interregnum, read_files, toy_scenario};
use std::fs;

/// The files that commands need for themselves.
const STATE_FILES: [&str; 4] =
    [".interregnum-files", ".interregnum-lock", "journal", "finding.json"];

/// Lets a command write a report, changes all its files, and repeats the command twice.
fn check_kept(args: &[&str]) {
    let folder = tempfile::tempdir().unwrap();
    let args = [args, &["--out", folder.path().to_str().unwrap()]].concat();
    let (first_exit, ..) = interregnum(&args);
    let mut changed = read_files(folder.path());
    changed.retain(|name, _| !STATE_FILES.iter().any(|state| name.contains(state)));
    assert!(changed.contains_key("index.html"), "{args:?}");
    for (name, text) in &mut changed {
        text.push('\n');
        fs::write(folder.path().join(name), text).unwrap();
    }
    for round in 0..2 {
        let (exit, _, notes) = interregnum(&args);
        assert_eq!(exit, first_exit, "{args:?}: {notes}");
        assert_eq!(
            notes.contains("index.html: the earlier file is kept as"),
            round == 0,
            "{notes}"
        );
        let files = read_files(folder.path());
        for (name, text) in &changed {
            assert!(files.values().any(|kept| kept == text), "{args:?} has not kept {name}");
        }
        assert_ne!(files["index.html"], changed["index.html"], "{args:?}");
    }
}

#[test]
fn run_and_audit_keep_changed_files() {
    check_kept(&["run", &toy_scenario("found")]);
    check_kept(&["audit", "--mutant", "toy/two-leaders"]);
}

#[test]
fn compare_keeps_changed_files() {
    check_kept(&["compare", &toy_scenario("deposed"), &toy_scenario("found"), "--seeds", "0..2"]);
}

#[test]
fn fuzz_and_report_keep_changed_files() {
    let fuzz = ["fuzz", &toy_scenario("found"), "--seeds", "4"];
    check_kept(&fuzz);
    for args in [&fuzz[..], &["run", &toy_scenario("found")]] {
        let folder = tempfile::tempdir().unwrap();
        let source = folder.path().to_str().unwrap();
        interregnum(&[args, &["--out", source]].concat());
        check_kept(&["report", source]);
    }
}
