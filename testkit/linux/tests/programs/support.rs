//! Runs probes.

use crate::running::Running;
use interregnum_linux::prelude::*;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::scenario::Scenario;
use std::io::Read;
use std::ops::{Deref, Range};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

const PROBE: &str = env!("CARGO_BIN_EXE_probe");
/// The later differences often follow from the first ones.
const MAX_SHOWN_DIFFERENCES: usize = 10;

/// Returns the program that runs a probe. Arguments may follow the name, after spaces.
pub(crate) fn probe(name: &str) -> Program {
    Program::new(PROBE).args(name.split(' '))
}

/// Requires that a probe prints the same lines on the real kernel and, with several seeds, under the tracer.
#[track_caller]
pub(crate) fn same_as_on_linux(probe: &str) {
    same_as_on_linux_with(probe, 0..3);
}

#[track_caller]
pub(crate) fn same_as_on_linux_with(probe: &str, seeds: Range<u64>) {
    let real = printed_on_linux(probe);
    assert!(!real.is_empty(), "`{probe}` prints nothing");
    for seed in seeds {
        let traced = printed_by(probe, seed);
        let mut differences = Vec::new();
        for index in 0..real.len().max(traced.len()) {
            let [real, traced] = [&real, &traced].map(|lines| lines.get(index));
            if real != traced {
                differences.push(format!(
                    "line {}\n   Linux: {real:?}\n  traced: {traced:?}\n",
                    index + 1
                ));
            }
        }
        differences.truncate(MAX_SHOWN_DIFFERENCES);
        let differences = differences.concat();
        assert!(differences.is_empty(), "`{probe}` differs with seed {seed}:\n{differences}");
    }
}

#[track_caller]
fn printed_on_linux(probe: &str) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    let (mut reader, writer) = std::io::pipe().unwrap();
    let mut command = Command::new(PROBE);
    command
        .arg("without-inherited")
        .args(probe.split(' '))
        .current_dir(&folder)
        .env_clear()
        .env("PATH", "/usr/bin:/bin")
        .stdin(Stdio::null())
        .stdout(writer.try_clone().unwrap())
        .stderr(writer);
    let mut child = Running::start(&mut command);
    // The command holds the writing end of the pipe open.
    drop(command);
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes).unwrap();
    let text = String::from_utf8_lossy(&bytes);
    let status = child.wait().unwrap();
    assert!(status.success(), "on the real kernel, `{probe}` ends with {status}:\n{text}");
    text.lines().map(str::to_owned).collect()
}

/// Returns the lines that a probe prints under the tracer, without faults. It must exit with 0.
#[track_caller]
pub(crate) fn printed_by(name: &str, seed: u64) -> Vec<String> {
    output_of(probe(name), seed)
}

/// Like [`printed_by`], for any program. The test makes each run twice, and requires the same fingerprint.
#[track_caller]
pub(crate) fn output_of(program: Program, seed: u64) -> Vec<String> {
    let output = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&output);
    alone(program)
        .invariant("the output is kept", (), move |(), cluster| {
            for (_, process) in cluster.nodes().filter(|(_, process)| process.has_finished()) {
                let lines = process.lines().iter().map(|line| line.text().to_owned());
                *shared.lock().unwrap() = lines.collect();
            }
            Some(true)
        })
        .assert_holds(seed..seed + 1);
    output.lock().unwrap().clone()
}

/// Returns the message with which a test of this probe fails.
#[track_caller]
pub(crate) fn failure_of(name: &str) -> String {
    panic_of(|| alone(probe(name)).assert_holds(0..1))
}

pub(crate) fn without_faults(program: Program) -> Simulation<Process> {
    Process::nodes(1, program).random_faults([])
}

/// Returns a test without faults, in which one program must exit with 0.
pub(crate) fn alone(program: Program) -> Simulation<Process> {
    without_faults(program.may_finish()).eventually(
        "the program finishes",
        Span::secs(3600),
        |cluster| cluster.all(Process::has_finished),
    )
}

/// Returns the message with which `test` panics.
#[track_caller]
pub(crate) fn panic_of<T>(test: impl FnOnce() -> T) -> String {
    let panic = catch_unwind(AssertUnwindSafe(test)).err().expect("the test fails");
    *panic.downcast().expect("the panic has a formatted message")
}

pub(crate) fn scenario_of<M: Machine>(test: &Simulation<M>) -> Scenario {
    interregnum_sim::system::erased::DynSystem::description(test).assumptions.cloned().unwrap()
}

pub(crate) fn prepared<M: Machine>(
    test: Simulation<M>,
) -> impl Deref<Target = dyn PreparedScenario> {
    let scenario = scenario_of(&test);
    register(test).prepare(&scenario).unwrap()
}

/// Returns the lines of all nodes and lives in one run, which must hold.
#[track_caller]
pub(crate) fn lines_of(test: Simulation<Process>, seed: u64) -> Vec<Line> {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&lines);
    let keep = move |(): &mut (), line: &Line| shared.lock().unwrap().push(line.clone());
    let outcome = prepared(test.line_invariant("lines are kept", (), keep)).run(seed);
    assert_eq!(outcome.violation.map(|violation| violation.what), None);
    lines.lock().unwrap().clone()
}

/// Returns the message of a test that must fail, and requires these parts in it.
#[track_caller]
pub(crate) fn failure<M: Machine>(test: Simulation<M>, parts: &[&str]) -> String {
    let message = panic_of(|| test.assert_holds(0..1));
    assert_contains(&message, parts);
    message
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

pub(crate) fn during(fault: Fault, at_millis: u64, for_millis: u64) -> Fault {
    fault.at(Span::millis(at_millis)).lasting(Span::millis(for_millis))
}

/// Returns the folder with logs and files that the message of a failure names.
pub(crate) fn folder_in(message: &str) -> PathBuf {
    let (_, rest) = message.split_once("The logs and files of the nodes: ").expect(message);
    rest.lines().next().unwrap().into()
}
