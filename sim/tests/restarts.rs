//! Restarts after crashes and power failures, and faults that had no effect.

use crate::small_system::{Small, SmallMachine};
use crate::support::{CountingCheck, callers, prepare, scenario_of, trace};
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::outcome::{Caveat, Observed, Outcome, TraceLine};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};

const STARTED_MARK: DiskPlace = DiskPlace::local(0, 0);

/// Answers calls and has a timer. It arms the watchdog of its node only in its first life.
#[derive(Debug)]
struct Server;

#[machine]
impl Machine for Server {
    type Record = u8;

    fn boot((): &(), image: &DiskImage<u8>, cx: &mut Context<'_, Self>) -> Self {
        if image.record(STARTED_MARK).is_none() {
            cx.watchdog(Some(Span::millis(500)));
            cx.write(STARTED_MARK, 1);
            cx.sync(STARTED_MARK.volume, ());
        }
        cx.arm((), Window::exactly(Span::secs(280)));
        Self
    }

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, .. } => cx.reply(id, ()),
            Input::Timer(()) => cx.arm((), Window::exactly(Span::secs(280))),
            _ => {}
        }
    }
}

static BOOTS: Property = Property::invariant("B1", "processes boot", "a process boots");

impl SmallMachine for Server {}

/// Two nodes. Each has a server, and a spare process that runs only after it is spawned. Nothing spawns it.
fn system() -> Small<Server> {
    Small {
        properties: vec![BOOTS],
        workload: Box::new(|_| callers(&[1, 1], 10, 100)),
        checks: Box::new(|_| {
            vec![Box::new(CountingCheck(EventKind::Booted, PropertyCounts::new(&BOOTS)))]
        }),
        ..Small::with_two_parts((), &["server", "spare"])
    }
}

fn scenario(faults: &Value) -> Scenario {
    scenario_of(2, json!({ "faults": faults }))
}

fn run(faults: Value) -> (Outcome, Vec<TraceLine>) {
    let (outcome, lines) = trace(&*prepare(system(), &scenario(&faults)), 1);
    assert_eq!(outcome.observed, Observed::Held);
    (outcome, lines)
}

fn lines_of<'l>(lines: &'l [TraceLine], kind: &str, process: &str) -> Vec<&'l TraceLine> {
    let matches = |line: &&TraceLine| line.kind == kind && line.process.as_deref() == Some(process);
    lines.iter().filter(matches).collect()
}

#[test]
fn a_restart_does_not_start_a_process_that_was_never_spawned() {
    let (_, lines) = run(json!([
        { "at": "1s", "for": "200ms", "crash": { "target": { "node": 0 } } },
        { "at": "2s", "for": "200ms", "crash": { "target": { "node": 0, "part": "spare" } } },
        { "at": "3s", "for": "200ms", "power_loss": { "target": { "node": 0 } } },
        { "at": "4s", "crash": { "target": { "node": 0 } } },
    ]));
    // The node starts five times: at the beginning, and after the watchdog, a crash, a power failure and the last
    // crash.
    assert_eq!(lines_of(&lines, "booted", "n0").len(), 5);
    assert_eq!(
        lines_of(&lines, "booted", "n1").len(),
        2,
        "at the beginning and after the watchdog"
    );
    for spare in ["n0/p1", "n1/p1"] {
        assert_eq!(lines_of(&lines, "booted", spare), [] as [&TraceLine; 0]);
    }
}

#[test]
fn a_power_failure_stops_the_watchdog_and_resets_the_clock() {
    let (outcome, lines) = run(json!([
        { "at": "200ms", "for": "100ms", "power_loss": { "target": { "node": 0 } } },
    ]));
    assert_eq!(outcome.idle_faults, [0_usize; 0]);
    let crash_causes =
        |node| lines_of(&lines, "crashed", node).iter().map(|line| &*line.what).collect::<Vec<_>>();
    assert_eq!((crash_causes("n0"), crash_causes("n1")), (vec!["Power"], vec!["Watchdog"]));
    let clocks = lines_of(&lines, "clock-changed", "n0");
    assert_eq!(clocks.iter().filter(|line| line.what.contains("Restarted")).count(), 1);
}

#[test]
fn duplication_has_no_effect_on_calls_and_answers() {
    let (outcome, lines) = run(json!([
        { "at": "1s", "for": "2s", "duplication": { "ratio": "100%" } },
    ]));
    assert!(lines_of(&lines, "called", "n1").len() > 100);
    assert_eq!(outcome.idle_faults, [0], "calls and answers are never delivered twice");
}

/// This system does not say which faults end its claims, so a scenario cannot expect them.
#[test]
fn a_run_whose_claims_ended_is_inconclusive() {
    let faults = json!([]);
    let (mut outcome, _) = run(faults.clone());
    assert_eq!(judge(&scenario(&faults), &outcome).verdict, Verdict::Passed);
    let what = "a disk returned wrong data".to_owned();
    outcome.caveats.push(Caveat { at_ns: 1, ends_claims: true, ..Caveat::note(what) });
    assert_eq!(judge(&scenario(&faults), &outcome).verdict, Verdict::Inconclusive);
}

/// Two clients call a paused node more often than its queue can hold.
#[test]
fn timers_survive_a_pause_with_too_many_calls() {
    let (_, lines) = run(json!([
        { "at": "1s", "for": "300s", "pause": { "target": { "node": 1 } } },
    ]));
    let delayed_calls =
        lines_of(&lines, "called", "n1").into_iter().filter(|line| line.at_ns == 301_000_000_000);
    assert!((4000..4200).contains(&delayed_calls.count()), "the queue is limited");
    let timers = lines_of(&lines, "fired", "n1");
    assert!(timers.last().is_some_and(|line| line.at_ns == 301_000_000_000), "{:?}", timers.last());
}

/// A system that reads only monotonic clocks is not affected by a step of a wall clock, as in valkey-io/valkey#2651.
#[test]
fn a_fault_that_cannot_have_an_effect_is_reported_before_and_after_the_run() {
    let faults = json!([
        { "at": "1s", "for": "1s", "clock_step": { "target": "all", "forward": "1h" } },
        { "at": "1s", "for": "1s", "duplication": { "ratio": "100%", "only": { "links": "clients" } } },
        { "at": "1s", "for": "1s", "crash": { "target": "all" }, "when": { "seam": "start" } },
        { "at": "1s", "for": "1s", "clock_rate": { "target": "all", "ppm": 1000 } },
    ]);
    let warnings = prepare(system(), &scenario(&faults)).warnings();
    let warnings: Vec<_> = warnings.iter().map(|warning| warning.to_string()).collect();
    let no_effect = "the fault can have no effect";
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(warnings[0].contains(&format!("this system reads no wall clock: {no_effect}")));
    assert!(warnings[1].contains(&format!("are never duplicated: {no_effect}")));
    let judged = judge(&scenario(&faults), &run(faults).0);
    assert_eq!(judged.verdict, Verdict::Inconclusive);
    let nodes = "(n0, n1) had no effect:";
    assert_eq!(
        judged.reasons,
        [
            format!(
                "fault 0: clock_step {nodes} no process of its target read the wall clock during the fault"
            ),
            format!(
                "fault 1: duplication {nodes} only messages between nodes are duplicated, and none matched"
            ),
            "fault 2: crash had no effect: `start` was not reached while the fault waited"
                .to_owned(),
        ]
    );
}

#[test]
fn duplicates_for_a_client_get_a_warning() {
    for (target, count) in [(json!({ "client": 0 }), 1), (json!({ "node": 0 }), 0)] {
        let faults = json!([{ "at": "1s", "duplication": { "ratio": "100%", "target": target } }]);
        let warnings = prepare(system(), &scenario(&faults)).warnings();
        assert_eq!(warnings.len(), count, "{warnings:?}");
        assert!(warnings.iter().all(|warning| warning.to_string().contains("never duplicated")));
    }
}
