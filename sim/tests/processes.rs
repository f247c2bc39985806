//! Tests of several processes on one node. If one ends, the others are notified, after all of its earlier notices.
//! Faults hit the processes that their targets name.

use crate::small_system::{Small, SmallMachine};
use crate::support::{prepare, scenario_of, trace};
use interregnum_sim::outcome::TraceLine;
use interregnum_sim::prelude::*;
use serde_json::{Value, json};

const WORKER: NodePart = NodePart(1);

/// A manager that replaces its worker four times a second: it kills the worker, waits for its end and spawns a new one.
/// The worker keeps notifying the manager of its life.
#[derive(Debug)]
enum ManagedProcess {
    Manager { waits_for_exit: bool, next_life: Life },
    Worker,
}

#[machine]
impl Machine for ManagedProcess {
    type Notice = Life;

    fn boot((): &(), _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        if cx.me().part == NodePart::MAIN {
            cx.arm((), Window::exactly(Span::millis(250)));
            return Self::Manager { waits_for_exit: false, next_life: Life(0) };
        }
        cx.arm((), Window::exactly(Span::millis(10)));
        Self::Worker
    }

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match (self, input) {
            (Self::Manager { waits_for_exit, .. }, Input::Timer(())) => {
                cx.arm((), Window::exactly(Span::millis(250)));
                if *waits_for_exit {
                    cx.probe("managers/missing-exit");
                }
                *waits_for_exit = true;
                // If a step spawns and kills a process, the later effect wins.
                cx.spawn(WORKER);
                cx.kill(WORKER);
            }
            (Self::Manager { next_life, .. }, Input::Notice { notice, .. })
                if notice < *next_life =>
            {
                cx.probe("managers/notice-after-exit");
            }
            (Self::Manager { waits_for_exit, next_life }, Input::Exited { part, life }) => {
                *next_life = Life(life.0 + 1);
                if std::mem::take(waits_for_exit) {
                    cx.spawn(part);
                }
            }
            (Self::Worker, _) => {
                let life = cx.life();
                cx.notify(NodePart::MAIN, life);
                cx.arm((), Window::exactly(Span::millis(10)));
            }
            _ => {}
        }
    }
}

impl SmallMachine for ManagedProcess {}

/// The word `main-process` means one process. All other words mean the whole node.
fn system() -> Small<ManagedProcess> {
    Small {
        tolerated: &[],
        target_words: &["main-node", "main-process", "worker"],
        part_of_word: |word| if word == "worker" { WORKER } else { NodePart::MAIN },
        process_words: &["main-process"],
        ..Small::with_two_parts((), &["manager", "worker"])
    }
}

/// Runs eight seconds with this fault from second 2 to second 6.
fn run(fault: &Value) -> Vec<TraceLine> {
    let mut fault = fault.clone();
    fault["at"] = json!("2s");
    fault["for"] = json!("4s");
    let scenario = scenario_of(1, json!({ "duration": "8s", "faults": [fault] }));
    let (outcome, lines) = trace(&*prepare(system(), &scenario), 1);
    assert_eq!(outcome.idle_faults, [0_usize; 0]);
    lines
}

fn count(lines: &[TraceLine], kind: &str, ms: std::ops::Range<u64>) -> usize {
    let within = |line: &&TraceLine| ms.contains(&(line.at_ns / 1_000_000)) && line.kind == kind;
    lines.iter().filter(within).count()
}

#[test]
fn the_end_of_a_killed_process_is_reported_even_if_it_was_down() {
    let lines = run(&json!({ "crash": { "target": { "node": 0, "part": "worker" } } }));
    assert_eq!(
        count(&lines, "probe", 0..8_000),
        0,
        "the end is reported after each kill, in order"
    );
    assert_eq!(count(&lines, "told-exit", 2_001..6_000), 15, "about four a second");
    assert_eq!(count(&lines, "booted", 2_001..6_000), 0);
    assert!(count(&lines, "booted", 6_000..8_000) >= 7);
}

#[test]
fn a_delayed_notice_arrives_before_the_end_of_its_sender() {
    let extra = json!({ "min": "0ms", "mean": "60ms", "max": "200ms" });
    let lines = run(&json!({ "delay": { "extra": extra, "only": { "links": "parts" } } }));
    assert_eq!(
        count(&lines, "probe", 0..8_000),
        0,
        "the end is reported after each kill, in order"
    );
    assert!(count(&lines, "noticed", 2_000..6_000) > 50);
}

#[test]
fn notices_between_processes_of_a_node_can_be_lost() {
    let all = json!({ "ratio": "100%", "only": { "links": "parts" } });
    let lines = run(&json!({ "loss": all }));
    assert!(count(&lines, "notified", 2_001..6_000) > 50);
    assert_eq!(count(&lines, "noticed", 2_001..6_000), 0);
    assert_eq!(count(&lines, "told-exit", 2_001..6_000), 15, "ends are still reported");
}

#[test]
fn a_target_word_means_the_whole_node_unless_it_names_a_process() {
    let crashed_processes = |target: Value| {
        let lines = run(&json!({ "crash": { "target": target } }));
        let at = |line: &&TraceLine| line.at_ns == 2_000_000_000 && line.kind == "crashed";
        let crashed = lines.iter().filter(at).filter_map(|line| line.process.clone());
        crashed.collect::<Vec<_>>().join(" ")
    };
    for (target, expected) in [
        (json!("main-node"), "n0 n0/p1"),
        (json!({ "any": "main-node" }), "n0 n0/p1"),
        (json!("main-node/worker"), "n0/p1"),
        (json!({ "any": "main-node/manager" }), "n0"),
        (json!("worker"), "n0/p1"),
        (json!("main-process"), "n0"),
    ] {
        assert_eq!(crashed_processes(target.clone()), expected, "{target}");
    }
}
