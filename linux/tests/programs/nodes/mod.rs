//! Programs as the nodes of a test: their descriptions, lines, faults and evidence.

mod clients;
mod descriptions;
mod evidence;
mod faults;
mod lines;

use crate::support::{alone, output_of, panic_of, probe};
use interregnum_linux::prelude::*;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::scenario::Scenario;
use std::ops::Deref;
use std::sync::{Arc, Mutex};

fn scenario_of<M: Machine>(test: Simulation<M>) -> (Scenario, Simulation<M>) {
    let mut seen = None;
    let test = test.scenario(|scenario| seen = Some(scenario.clone()));
    (seen.unwrap(), test)
}

fn prepared<M: Machine>(test: Simulation<M>) -> impl Deref<Target = dyn PreparedScenario> {
    let (scenario, test) = scenario_of(test);
    register(test).prepare(&scenario).unwrap()
}

/// Returns the lines of all nodes and lives in one run, which must hold.
#[track_caller]
fn lines_of(test: Simulation<Process>, seed: u64) -> Vec<Line> {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let shared = Arc::clone(&lines);
    let keep = move |(): &mut (), line: &Line| shared.lock().unwrap().push(line.clone());
    let outcome = prepared(test.line_invariant("lines are kept", (), keep)).run(seed);
    assert_eq!(outcome.violation.map(|violation| violation.what), None);
    lines.lock().unwrap().clone()
}

/// Returns the message of a test that must fail, and requires these parts in it.
#[track_caller]
fn failure<M: Machine>(test: Simulation<M>, parts: &[&str]) -> String {
    let message = panic_of(|| test.assert_holds(0..1));
    assert_contains(&message, parts);
    message
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

/// Returns a program that is ready 2 s after each start, and then prints a line each second.
fn ticking() -> Program {
    probe("node_ticks").ready_when_prints("^ready")
}

fn during(fault: Fault, at_millis: u64, for_millis: u64) -> Fault {
    fault.at(Span::millis(at_millis)).lasting(Span::millis(for_millis))
}
