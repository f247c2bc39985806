//! The logs, files and system calls that a failure leaves.

use super::*;
use interregnum_sim::outcome::TraceLine;
use interregnum_sim::record::trace::Recorder;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

#[track_caller]
fn read(path: PathBuf) -> String {
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn a_failure_leaves_the_logs_and_files_of_nodes_that_run_and_of_those_that_are_down() {
    let faults = [Fault::crash(1.into()), Fault::power_loss(2.into())];
    let test = Process::nodes(3, probe("node_leaves_files").file("conf", "{host}"))
        .faults(faults.map(|fault| during(fault, 1000, 9000)))
        .line_invariant("nothing is wrong", (), |(), line| line.text() != "is wrong");
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    assert!(prepared(test).trace(0, &mut Looker(folder.to_owned())).violation.is_some());
    for (host, last) in
        [("node-0", "is wrong"), ("node-1", "--- crashes"), ("node-2", "--- loses power")]
    {
        let log = read(folder.join(host).join("log.txt"));
        let start = "   0.000000 --- starts life 1: /program/probe node_leaves_files\n";
        assert!(log.starts_with(start) && log.ends_with(&format!(" {last}\n")), "{log}");
        assert_eq!(read(folder.join(host).join("files/home/node/data/kept")), "synced");
        assert_eq!(read(folder.join(host).join("files/home/node/conf")), host);
    }
}

#[test]
fn a_failure_names_the_folder_beside_its_page() {
    let folder = folder_in(&failure(alone(probe("node_ends").arg("3")), &["exits with status 3"]));
    assert!(folder.with_file_name("index.html").exists());
    assert_contains(
        &read(folder.join("node-0/log.txt")),
        &[" line 1\n", "--- exits with status 3"],
    );
}

#[test]
fn a_refusal_shows_the_last_lines_and_leaves_logs_and_files() {
    let parts = ["n0 (node-0)", "O_ASYNC", "n0 | last words\n", "INTERREGNUM_SEED=0x0"];
    let folder = folder_in(&failure(alone(probe("node_ends").arg("refusal")), &parts));
    assert_contains(&read(folder.join("node-0/log.txt")), &[" line 1\n", "O_ASYNC"]);
    assert_eq!(read(folder.join("node-0/files/home/node/notes")), "before the refusal");
}

struct Looker(PathBuf);

impl Recorder for Looker {
    fn take(&mut self, _: TraceLine) {}

    fn evidence_folder(&self) -> Option<&Path> {
        Some(&self.0)
    }
}

/// The next test runs this one again, with variables that ask for more.
#[test]
fn saving_evidence_does_not_change_a_run() {
    let test = prepared(clients::register_test(clients::server()).lasting(Span::secs(4)));
    let folder = tempfile::tempdir().unwrap();
    let fingerprint = test.run(1).fingerprint;
    assert_eq!(test.trace(1, &mut Looker(folder.path().to_owned())).fingerprint, fingerprint);
    println!("\nfingerprint {fingerprint}");
    print!("{}", fs::read_to_string(folder.path().join("db-0/calls.txt")).unwrap_or_default());
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn neither_logs_nor_calls_nor_the_working_folder_change_a_run() {
    let output_with = |variables: &[(&str, &str)], folder: &str| {
        let output = Command::new(env::current_exe().unwrap())
            .args(["nodes::evidence::saving_evidence_does_not_change_a_run", "--nocapture"])
            .env_remove("INTERREGNUM_LOG")
            .env_remove("INTERREGNUM_CALLS")
            .envs(variables.iter().copied())
            .current_dir(folder)
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success(), "{text}");
        text
    };
    let quiet = output_with(&[], ".");
    let loud = output_with(&[("INTERREGNUM_LOG", "info"), ("INTERREGNUM_CALLS", "1")], "/");
    let fingerprint = quiet.lines().find(|line| line.starts_with("fingerprint")).unwrap();
    assert_contains(&loud, &[fingerprint]);
    for part in ["prints the logs of seed 0x1", "n2 db-0 serves the value 0", "fdatasync("] {
        assert!(loud.contains(part) && !quiet.contains(part), "{part}");
    }
    assert_eq!(loud.matches("db-0 --- starts life 1:").count(), 1);
}

#[test]
fn the_log_has_the_lines_that_a_crash_or_the_end_of_the_run_cuts_off() {
    let program = shell("printf 'whole\\nha'; printf lf; sleep 1000");
    let test = Process::nodes(1, program).faults([during(Fault::crash(0.into()), 1000, 100)]);
    let folder = tempfile::tempdir().unwrap();
    prepared(test).trace(0, &mut Looker(folder.path().to_owned()));
    let log = read(folder.path().join("node-0/log.txt"));
    let texts = log.lines().map(|line| line.trim_start().split_once(' ').unwrap().1);
    let texts = Vec::from_iter(texts.filter(|text| !text.starts_with("--- starts")));
    assert_eq!(texts, ["whole", "half", "--- crashes", "whole", "half"]);
}

#[test]
fn a_child_with_a_fatal_signal_is_in_the_log_and_the_steps_but_is_no_printed_line() {
    let script = "exec 2> /dev/null; sh -c 'kill -SEGV $$'; echo goes on; sleep 1000";
    let test =
        without_faults(shell(script))
            .line_invariant("nothing is printed", (), |(), line| line.text() != "goes on");
    let note = "sh` to SIGSEGV";
    let message = failure(test, &["nothing is printed", note]);
    assert!(!message.contains("prints `loses"), "{message}");
    assert_contains(
        &read(folder_in(&message).join("node-0/log.txt")),
        &["--- loses its process", note],
    );
}
