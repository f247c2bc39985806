//! Machines with two common defects: they panic, or they are not deterministic. Both are reported like a violated
//! property.

use crate::small_system::{Small, SmallMachine};
use crate::support::{CountingCheck, callers};
use interregnum_sim::campaign::audit::{CatchResult, PreparedBug, try_planted_bug};
use interregnum_sim::campaign::recording::record_failure;
use interregnum_sim::campaign::reduction::{ReductionError, reduce_run};
use interregnum_sim::campaign::{Seeds, run_checked};
use interregnum_sim::outcome::verdict::{self, Verdict, judge};
use interregnum_sim::outcome::{Observed, Outcome, Violation};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::load_scenario;
use interregnum_sim::run::monitor::NoMonitor;
use serde_json::json;
use std::sync::atomic::{AtomicU64, Ordering};

/// The defect of every process.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Defect {
    /// No defect, unless a bug is planted.
    Correct,
    PanicsAfterRestart,
    /// After its thirtieth message, node 1 sends values that do not depend on the seed.
    SendsOtherValues,
    /// After its thirtieth message, node 1 waits for times that do not depend on the seed.
    SetsOtherTimers,
}
use Defect::{Correct, PanicsAfterRestart, SendsOtherValues, SetsOtherTimers};

/// Returns a value that differs from run to run, like a random generator that is shared by a thread.
fn value_from_outside() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// A process that greets its neighbour every 100 ms.
#[derive(Debug)]
struct Greeter {
    has_restarted: bool,
    greetings: u64,
}

#[machine]
impl Machine for Greeter {
    type Config = Defect;
    type Message = u64;

    fn boot(_: &Defect, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(Span::millis(100)));
        Self { has_restarted: cx.life() > Life(1), greetings: 0 }
    }

    fn step(&mut self, defect: &Defect, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, .. } => return cx.reply(id, ()),
            Input::Timer(()) => {}
            _ => return,
        }
        assert!(*defect != PanicsAfterRestart || !self.has_restarted, "forgot {}", self.greetings);
        self.greetings += 1;
        let is_defective = self.greetings > 30 && cx.me().node == NodeId(1);
        let value =
            if is_defective && *defect == SendsOtherValues { value_from_outside() } else { 0 };
        cx.send(ProcessId::main(NodeId((cx.me().node.0 + 1) % 3)), value);
        let extra_ms = if is_defective && *defect == SetsOtherTimers {
            1 + value_from_outside() % 97
        } else {
            0
        };
        cx.arm((), Window::exactly(Span::millis(100 + extra_ms)));
    }
}

static GREETS: Property = Property::invariant("G1", "nodes greet", "a greeting arrives");

impl SmallMachine for Greeter {}

fn system(defect: Defect) -> Small<Greeter> {
    Small {
        properties: vec![GREETS],
        deploy: Box::new(move |setup| {
            let defect = setup.mutant.map_or(defect, |_| PanicsAfterRestart);
            Deployment::one_each(setup.scenario.cluster.nodes, |_| defect)
        }),
        workload: Box::new(|_| callers(&[0], 50, 500)),
        checks: Box::new(|_| {
            vec![Box::new(CountingCheck(EventKind::Delivered, PropertyCounts::new(&GREETS)))]
        }),
        planted_bugs: &[FORGETS],
        ..Small::of(defect)
    }
}

const FORGETS: PlantedBug = PlantedBug {
    id: "small/forgetful",
    bug: "GB1",
    defect: "nothing is written down",
    expected: "panic",
    also: &[],
    scenario: Some(
        r#"{ "version": 1, "title": "forgetful", "system": "small", "mutant": "small/forgetful",
             "faults": [{ "at": "2s", "for": "1s", "crash": { "target": { "node": 0 } } }],
             "expect": { "observed": "violated", "invariant": "panic" } }"#,
    ),
    search: None,
};

/// Returns a scenario of ten seconds in which node 2 is cut off and node 0 restarts.
fn scenario_text(expect: serde_json::Value) -> String {
    let scenario = json!({
        "version": 1, "title": "greetings", "system": "small", "cluster": { "nodes": 3 },
        "faults": [
            { "at": "2s", "for": "1s", "partition": { "isolate": { "node": 2 } } },
            { "at": "6s", "for": "1s", "crash": { "target": { "node": 0 } } },
        ],
        "duration": "10s",
        "expect": expect,
    });
    scenario.to_string()
}

/// Runs the scenario, twice if `twice` is set, and returns the outcome and the verdict.
fn run(defect: Defect, expect: serde_json::Value, twice: bool) -> (Outcome, Verdict) {
    let registry = Registry::new().with(register(system(defect)));
    let loaded = load_scenario(scenario_text(expect).as_bytes(), &registry).unwrap();
    let outcome = run_checked(&*loaded.prepared, 7, twice, &NoMonitor).unwrap().unwrap();
    let verdict = judge(&loaded.scenario, &outcome).verdict;
    (outcome, verdict)
}

fn violation(outcome: &Outcome) -> &Violation {
    outcome.violation.as_ref().unwrap_or_else(|| panic!("{:?}", outcome.observed))
}

fn evidence(outcome: &Outcome) -> Vec<&str> {
    violation(outcome).evidence.iter().map(|event| event.what.as_str()).collect()
}

#[test]
fn a_panic_is_a_violated_property() {
    let (outcome, verdict) = run(PanicsAfterRestart, json!({}), false);
    assert_eq!(outcome.observed, Observed::Panicked("n0: forgot 0".to_owned()));
    let Violation { invariant, what, nodes, at_ns, faults, .. } = violation(&outcome);
    assert_eq!((&**invariant, &**what, &**nodes), ("panic", "n0: forgot 0", &[0][..]));
    assert!(outcome.events > 0);
    assert!(*at_ns > 7_000_000_000 && faults.len() == 1, "{at_ns} {faults:?}");
    assert_eq!(verdict, Verdict::Failed);
}

#[test]
fn a_scenario_can_expect_a_panic() {
    let expect = |invariant: &str| json!({ "observed": "violated", "invariant": invariant });
    assert_eq!(run(PanicsAfterRestart, expect("panic"), false).1, Verdict::Passed);
    assert_eq!(run(PanicsAfterRestart, expect("G1"), false).1, Verdict::Failed);
    let any = json!({ "observed": "violated" });
    assert_eq!(run(PanicsAfterRestart, any, false).1, Verdict::Failed, "a panic must be named");
}

#[test]
fn a_panic_can_catch_a_planted_bug() {
    let registry = Registry::new().with(register(system(Correct)));
    let bug = PreparedBug::new(&registry, &FORGETS).unwrap();
    let pool = rayon::ThreadPoolBuilder::new().num_threads(1).build().unwrap();
    let trial = try_planted_bug(&bug, Seeds { first: 0, count: 3 }, &pool, &NoMonitor).unwrap();
    assert_eq!((trial.catch, trial.seeds, trial.is_passed()), (CatchResult::Caught, 1, true));
}

#[test]
fn a_planted_bug_caught_by_another_property_is_inconclusive() {
    let registry = Registry::new().with(register(system(Correct)));
    let verdicts = |invariant: &str| {
        let text = FORGETS.scenario.unwrap().replace("\"panic\"", &format!("\"{invariant}\""));
        let loaded = load_scenario(text.as_bytes(), &registry).unwrap();
        let outcome = loaded.prepared.run(7);
        let judgement = judge(&loaded.scenario, &outcome);
        let mut tally = verdict::VerdictTally::new(&loaded.scenario);
        tally.add(&judgement);
        (judgement.verdict, tally.verdict())
    };
    assert_eq!(verdicts("panic"), (Verdict::Passed, Verdict::Passed));
    assert_eq!(
        verdicts("G1"),
        (Verdict::Inconclusive, Verdict::Failed),
        "no seed shows the expected failure"
    );
}

#[test]
fn a_panic_can_be_reduced_and_recorded() {
    let registered = register(system(PanicsAfterRestart));
    let scenario = serde_json::from_str(&scenario_text(json!({}))).unwrap();
    let failed = registered.prepare(&scenario).ok().unwrap().run(7);
    let reduced = reduce_run(&*registered, &scenario, &failed, &NoMonitor).unwrap();
    let kinds: Vec<_> = reduced.scenario.faults.iter().map(|fault| fault.field()).collect();
    assert_eq!(kinds, ["crash"], "the partition is not needed for the panic");
    let recording =
        record_failure(&*registered, &scenario, &failed, &NoMonitor, &NoMonitor).unwrap();
    let last = recording.lines.last().unwrap();
    assert_eq!((&*last.kind, last.process.as_deref()), ("fired", Some("n0")));
}

/// The report shows the first difference between the runs, the process and its last input.
#[test]
fn a_process_that_acts_differently_is_reported_with_its_last_input() {
    let (outcome, verdict) = run(SendsOtherValues, json!({}), true);
    let Violation { invariant, what, formula, nodes, at_ns, .. } = violation(&outcome);
    assert_eq!((&**invariant, &**nodes, *at_ns), ("repeatable", &[1][..], 3_100_000_000));
    assert_eq!(what, "n1 gets the same input in two runs, but acts differently");
    assert!(formula.contains("the order of a hash map"), "{formula}");
    let [last_input, one_action, other_action] = evidence(&outcome)[..] else {
        panic!("{outcome:?}")
    };
    assert_eq!(last_input, "last input in both runs: fired ()");
    assert!(one_action.starts_with("in one run: sent to n2 "), "{one_action}");
    assert!(other_action.starts_with("in the other run: sent to n2 "), "{other_action}");
    assert_eq!(verdict, Verdict::Failed);
    let any = json!({ "observed": "violated" });
    assert_eq!(run(SendsOtherValues, any, true).1, Verdict::Failed, "`repeatable` must be named");
}

#[test]
fn a_process_that_sets_different_timers_is_reported() {
    let (outcome, _) = run(SetsOtherTimers, json!({}), true);
    let Violation { invariant, what, nodes, .. } = violation(&outcome);
    assert_eq!((&**invariant, &**nodes), ("repeatable", &[1][..]), "{what}");
    assert!(what.ends_with("but sets different timers or uses its disk differently"), "{what}");
    assert!(evidence(&outcome).iter().any(|event| event.ends_with("run: fired ()")));
}

/// Another run than the failed one would explain nothing.
#[test]
fn a_run_that_cannot_be_repeated_is_neither_reduced_nor_recorded() {
    let registered = register(system(SendsOtherValues));
    let scenario = serde_json::from_str(&scenario_text(json!({}))).unwrap();
    let (failed, _) = run(SendsOtherValues, json!({}), true);
    let reduced = reduce_run(&*registered, &scenario, &failed, &NoMonitor);
    assert_eq!(reduced.err(), Some(ReductionError::Unrepeatable));
    assert!(record_failure(&*registered, &scenario, &failed, &NoMonitor, &NoMonitor).is_none());
}
