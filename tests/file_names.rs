//! Tests with unusual file names and titles. They must not forge lines of a log, and printed command lines must work.
#![cfg(target_os = "linux")]

use crate::fixtures::{Folder, PLANTED, failing};
use crate::process;
use serde_json::json;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::process::Command;

/// A text with commands for GitHub's runner and for terminals.
const FORGED: &str = "::error::a\n::error::b\nforged\r\u{1b}[2J\u{9b}2J\u{7} ##[error]c";

/// Command lines, in which `%` stands for [`FORGED`].
const ACCEPTED: [&str; 14] = [
    "run %failing --out %run",
    "run %failing %short --verbose",
    "run %short %failing --format github",
    "report %run",
    "replay %short --seed 1 --quiet",
    "explore %model --out %explore",
    "compare %short %failing --seeds 0..1 --out %compare",
    "fuzz %short --seeds 1 --out %fuzz",
    "fuzz %short --seeds 1 --out %fuzz",
    "report %fuzz %fuzz --out %merged",
    "scenario list %short %failing",
    "scenario format %short",
    "scenario new %new",
    "man --out %man",
];
const REFUSED: [&str; 13] = [
    "run %short --out %short",
    "run %missing",
    "run %wrong",
    "run --seed %",
    "run --%",
    "%",
    "replay %failing --seed 1 --quiet --scenario 00000000",
    "replay %failing --seed 1 --quiet --of %",
    "judge %missing",
    "scenario check %short %wrong",
    "scenario copy %missing",
    "scenario fields %",
    "new %",
];

/// Pastes a line into bash. Returns the exit code and all output.
fn paste(folder: &Path, line: &str) -> (Option<i32>, String) {
    let programs = Path::new(env!("CARGO_BIN_EXE_interregnum")).parent().unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let mut bash = Command::new("bash");
    bash.args(["-c", line]).current_dir(folder).env("PATH", path).env_remove("INTERREGNUM_SEED");
    let (exit, text, error) = process::run(&mut bash);
    (exit, text + &error)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn no_command_prints_a_line_that_a_name_or_title_has_forged() {
    let folder = Folder::new();
    let mut model = failing(include_str!("../scenarios/audit/explore/paxos/minority-quorum.json"));
    model.as_object_mut().unwrap().remove("choices");
    let short = json!({ "version": 1, "system": "paxos", "duration": "1s" });
    let name = |name: &str| name.replace('%', FORGED);
    for (file, mut scenario) in [
        ("%failing", failing(PLANTED)),
        ("%model", model),
        ("%short", short),
        ("%wrong", json!({ "version": 1, "system": FORGED, FORGED: 1 })),
    ] {
        scenario["title"] = FORGED.into();
        scenario["why"] = FORGED.into();
        folder.write(&name(file), scenario);
    }
    let accepted = ACCEPTED.map(|line| (line, false));
    for (line, is_refused) in accepted.into_iter().chain(REFUSED.map(|line| (line, true))) {
        let (exit, text, error) = process::run(folder.command("").args(line.split(' ').map(name)));
        let output = text + &error;
        assert_eq!(exit == Some(2), is_refused, "{line}: {output}");
        for printed in output.split('\n').map(str::trim_start) {
            let is_annotation = line.ends_with("github") && printed.starts_with("::error file=");
            let is_forged = (printed.starts_with("::") && !is_annotation)
                || printed.starts_with("forged")
                || printed.contains("##[")
                || printed.contains(char::is_control);
            assert!(!is_forged, "{line}: {printed:?}");
        }
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn printed_command_lines_work_in_bash() {
    for name in [
        b"-caf\xe9 it's\xff0\\".as_slice(),
        FORGED.as_bytes(),
        "it's größe *".as_bytes(),
        b"$a \"b\"",
    ] {
        let folder = Folder::new();
        let name = OsStr::from_bytes(name);
        fs::write(folder.path().join(name), failing(PLANTED).to_string()).unwrap();
        let mut out = OsStr::new("--out=out").to_owned();
        out.push(name);
        let (_, text, _) =
            process::run(folder.command("run --reduction 5%").arg(out).arg("--").arg(name));
        let lines: Vec<_> = text.lines().filter(|line| line.starts_with("interregnum ")).collect();
        assert_eq!(lines.len(), 2, "one for the smallest scenario, one for the run: {text}");
        for line in lines {
            let (exit, output) = paste(folder.path(), &format!("{line} --quiet"));
            // The smallest scenario expects its failure.
            let expected_exit = i32::from(line.starts_with("interregnum replay"));
            assert_eq!(exit, Some(expected_exit), "{line}: {output}");
        }
    }
}

#[test]
fn a_campaign_works_in_a_folder_whose_name_is_not_utf8() {
    let folder = Folder::with("found.json", include_str!("transcripts/run.in/found.json"));
    let fuzz = r"fuzz found.json --seeds 4 --out $'caf\351'";
    for args in [fuzz, fuzz, &format!("{fuzz} --resume"), r"report $'caf\351' --out merged"] {
        let (exit, output) =
            paste(folder.path(), &format!("'{}' {args}", process::toy_path().display()));
        assert!(exit == Some(1) && !output.contains("can no longer be read"), "{args}: {output}");
    }
}
