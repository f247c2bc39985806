//! Tests the patent's claims about a node that finds a fault, one test for each claim with a known text. The evidence
//! is the trace of a job with three workers and a spare. One worker crashes for good.

use super::runs::scenario;
use crate::support::{from_file, prepare, run};
use interregnum_sim::outcome::{Observed, Outcome, TraceLine};
use serde_json::json;
use std::collections::BTreeMap;

/// The node that crashes after four seconds.
const CRASHED: &str = "n1";

struct Trace(Vec<TraceLine>);

impl Trace {
    fn new() -> Self {
        let faults = json!([{ "at": "4s", "crash": { "target": { "node": 1 } } }]);
        let mut lines = Vec::new();
        let outcome = prepare(&scenario(4, faults)).trace(1, &mut |line| lines.push(line));
        assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
        Self(lines)
    }

    /// Returns the lines of this kind that contain all of these words.
    fn lines(&self, kind: &str, words: &[&str]) -> impl Iterator<Item = &TraceLine> + use<'_> {
        let matches_line = |line: &&TraceLine| {
            line.kind == kind && words.iter().all(|word| line.what.contains(word))
        };
        self.0.iter().filter(matches_line).collect::<Vec<_>>().into_iter()
    }

    /// Returns the first of these lines. Panics if there is none.
    fn first_line(&self, kind: &str, words: &[&str]) -> &TraceLine {
        self.lines(kind, words)
            .next()
            .unwrap_or_else(|| panic!("no line of kind {kind} contains {words:?}"))
    }

    /// Returns the first accusation of the crashed node.
    fn accusation(&self) -> &TraceLine {
        self.first_line("sent", &["Accuse", "on: {n1}"])
    }
}

fn is_by(line: &TraceLine, process: &str) -> bool {
    line.process.as_deref() == Some(process)
}

/// Returns the step in the details of a line.
fn step(line: &TraceLine) -> u64 {
    let after = line.what.split("step: ").nth(1).expect("a step");
    after.split(|c: char| !c.is_ascii_digit()).next().and_then(|n| n.parse().ok()).expect("a step")
}

#[test]
fn claim_1_the_relaunched_proxy_selects_a_state_that_all_programs_have() {
    let trace = Trace::new();
    let accusation = trace.accusation();
    let service = accusation.process.clone().expect("a service");
    let proxy = format!("{service}/p1");
    let launch = trace.first_line("notified", &["Launch", "epoch: e2"]);
    assert!(launch.line > accusation.line);
    // The proxy restores the program, not the service, and only once it has the inventories of the others. They come
    // from the communication library.
    let restored: Vec<_> = trace.lines("notified", &["Restore", "epoch: e2"]).collect();
    let own_restore = restored.iter().find(|line| is_by(line, &proxy)).expect("a restored program");
    let inventories = trace
        .lines("noticed", &["Received", "Inventory", "epoch: e2"])
        .filter(|line| is_by(line, &proxy));
    assert!(inventories.filter(|line| line.line < own_restore.line).count() >= 2);
    assert_eq!(restored.len(), 3);
    assert!(restored.iter().all(|line| step(line) == step(own_restore) && step(own_restore) > 0));
}

#[test]
fn claim_2_the_program_asks_through_the_proxy() {
    let trace = Trace::new();
    let step_notice = trace.first_line("notified", &["Step {"]);
    assert!(
        is_by(step_notice, "n0/p2") || is_by(step_notice, "n1/p2") || is_by(step_notice, "n2/p2")
    );
    let is_program =
        |line: &&TraceLine| line.process.as_ref().is_some_and(|name| name.ends_with("/p2"));
    assert_eq!(
        trace.lines("sent", &[]).filter(is_program).count(),
        0,
        "programs send no messages to other nodes"
    );
    let by_library = |line: &&TraceLine| is_by(line, "n2/p3");
    let is_sent_by_library = trace
        .lines("sent", &["Contribute"])
        .all(|line| line.process.as_ref().is_some_and(|name| name.ends_with("/p3")));
    assert!(
        is_sent_by_library && trace.lines("sent", &["Contribute"]).any(|line| by_library(&line))
    );
}

/// Returns the rows of the table of the trained model, by task.
fn trained_model(outcome: &Outcome) -> BTreeMap<u64, &Vec<String>> {
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    let table = outcome.tables.iter().find(|table| table.title == "Trained model");
    let table = table.expect("a model");
    assert!(table.columns[3].starts_with("Exact weights"));
    table.rows.iter().map(|row| (row[0].parse().expect("a task"), row)).collect()
}

/// Requires the same exact weights after all tasks that both runs show, and returns the last of these tasks.
fn compare_weights(with_faults: &Outcome, without_faults: &Outcome) -> u64 {
    assert!(!with_faults.curves[0].marks.is_empty() && without_faults.curves[0].marks.is_empty());
    let expected = trained_model(without_faults);
    let mut rows = trained_model(with_faults);
    rows.retain(|task, _| expected.contains_key(task));
    for (task, row) in &rows {
        assert_eq!(*row, expected[task]);
    }
    *rows.keys().last().expect("a common task")
}

/// The weights are those of the data that all programs have, and no fault changes them.
#[test]
fn claim_3_the_programs_train_a_model_together() {
    // The crash is early, while each step still changes the weights.
    let crash = json!([{ "at": "2s", "crash": { "target": { "node": 1 } } }]);
    let [with_fault, without_fault] = [crash, json!([])].map(|faults| run(&scenario(4, faults), 1));
    let last_task = compare_weights(&with_fault, &without_fault);
    let model = trained_model(&with_fault);
    assert!(last_task >= 8 && model[&4][3] != model[&8][3], "{model:?}");
    let points = &with_fault.curves[0].points;
    assert!(points[0].1 > 5 * points.last().expect("points").1);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn claim_3_an_hour_of_faults_changes_no_bit_of_the_weights() {
    let text = include_str!("../../../../tests/long/hour-of-training.json");
    let mut job = from_file(text);
    let with_faults = run(&job, 0);
    job.as_object_mut().expect("an object").remove("chaos");
    job["duration"] = json!("1h");
    let last_task = compare_weights(&with_faults, &run(&job, 0));
    let task_count = *trained_model(&with_faults).keys().last().expect("a task");
    assert!(2 * last_task > task_count && last_task >= 16, "{last_task} of {task_count}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn rollbacks_without_a_mark_are_counted() {
    let crash = |second| {
        let target = json!({ "node": 1, "part": "program" });
        json!({ "at": format!("{second}s"), "for": "10ms", "crash": { "target": target } })
    };
    let mut job = scenario(2, (3..208).map(crash).collect());
    job["duration"] = json!("210s");
    let outcome = run(&job, 0);
    let (_, label) = outcome.curves[0].marks.last().expect("a mark");
    assert!(label.ends_with("; 5 later rollbacks are not marked"), "{label}");
}

#[test]
fn claim_4_states_are_saved_one_after_the_other() {
    let trace = Trace::new();
    let saved: Vec<_> = trace.lines("written", &["Checkpoint", "rank-0"]).map(step).collect();
    assert!(saved.contains(&10) && saved.contains(&100));
}

#[test]
fn claim_5_the_most_recent_state_is_selected() {
    let trace = Trace::new();
    let restored = trace.first_line("notified", &["Restore", "epoch: e2"]);
    let before = |line: &&TraceLine| line.line < restored.line;
    let last_step =
        trace.lines("notified", &["Reduce {", "epoch: e1"]).filter(before).map(step).max();
    let lost = last_step.expect("steps") - step(restored);
    assert!(lost <= 20, "{lost} steps lost");
}

#[test]
fn claim_6_the_services_of_the_other_nodes_are_notified() {
    let trace = Trace::new();
    let accusation = trace.accusation();
    let accuser = accusation.process.as_deref().expect("a service");
    let accusations: Vec<_> =
        trace.lines("sent", &["Accuse", "on: {n1}"]).filter(|line| is_by(line, accuser)).collect();
    for other in ["n0", "n2", "n3"].iter().filter(|other| **other != accuser) {
        assert!(accusations.iter().any(|line| line.peer.as_deref() == Some(other)), "{other}");
    }
}

#[test]
fn claim_7_the_program_is_idle_during_the_recovery() {
    let trace = Trace::new();
    let accuser = trace.accusation().process.clone().expect("a service");
    let program = format!("{accuser}/p2");
    let idle = trace.lines("noticed", &["Idle(e1)"]).find(|line| is_by(line, &program));
    let idle = idle.expect("the program is told").line;
    let restored = trace.lines("noticed", &["Restore", "e2"]).find(|line| is_by(line, &program));
    let restored = restored.expect("the program goes on").line;
    let steps = trace.lines("notified", &["Step {"]).filter(|line| is_by(line, &program));
    assert_eq!(steps.filter(|line| (idle..restored).contains(&line.line)).count(), 0);
}

#[test]
fn claims_8_and_9_the_proxy_reads_the_roster_that_the_service_has_written() {
    let trace = Trace::new();
    let written = trace.first_line("durable", &["Roster", "epoch: e2"]);
    let service = written.process.clone().expect("a service");
    let starts = trace.lines("booted", &[]).filter(|line| is_by(line, &format!("{service}/p1")));
    let relaunch = starts.last().expect("a proxy");
    assert!(written.line < relaunch.line && !service.contains('/'));
}

#[test]
fn claims_10_and_11_the_crashed_node_is_replaced() {
    let trace = Trace::new();
    let members = |epoch: &str| {
        let roster = trace.first_line("durable", &["Roster", epoch]).what.clone();
        roster.split("ranks: ").nth(1).and_then(|rest| rest.split(']').next()).unwrap().to_owned()
    };
    assert!(members("epoch: e1").contains(CRASHED) && !members("epoch: e1").contains("n3"));
    assert!(!members("epoch: e2").contains(CRASHED) && members("epoch: e2").contains("n3"));
}
