//! Runs probes.

use interregnum_linux::prelude::*;
use std::io::Read;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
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
    let mut child = Command::new(PROBE)
        .args(probe.split(' '))
        .current_dir(&folder)
        .env_clear()
        .env("PATH", "/usr/bin:/bin")
        .stdin(Stdio::null())
        .stdout(writer.try_clone().unwrap())
        .stderr(writer)
        .spawn()
        .unwrap();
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

/// Returns a test without faults, in which one program must exit with 0.
pub(crate) fn alone(program: Program) -> Simulation<Process> {
    Process::nodes(1, program.may_finish()).random_faults([]).eventually(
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
