//! The measurement of outages: during a start, after faults, with a node that all others need, and with links that the
//! calm phase cuts.

use crate::small_system::{Small, SmallMachine};
use crate::support::{callers, prepare, scenario_of};
use interregnum_sim::outcome::verdict::judge;
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::prelude::*;
use interregnum_sim::run::latency::Outage;
use serde_json::{Value, json};

/// The node with the data. All others ask it.
const STORE: ProcessId = ProcessId::main(NodeId(0));
const BOUND: Span = Span::secs(2);

static ANSWERED: Property =
    Property::liveness("S1", "clients are answered", "a client is answered within two seconds");

/// A node that serves only some time after its start.
#[derive(Debug)]
struct Node {
    has_started: bool,
}

#[machine]
impl Machine for Node {
    /// The time that a start takes.
    type Config = Span;
    type Message = CallId;

    fn boot(start_duration: &Span, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(*start_duration));
        Self { has_started: false }
    }

    fn step(&mut self, _: &Span, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Timer(()) => self.has_started = true,
            Input::Call { id, .. } => cx.send(STORE, id),
            Input::Message { from, message } if from == STORE => cx.reply(message, ()),
            Input::Message { from, message } if self.has_started => cx.send(from, message),
            _ => {}
        }
    }
}

impl SmallMachine for Node {}

/// Three nodes. Clients call all nodes except the store.
fn store(start_duration: Span) -> Small<Node> {
    let among = [NodeId(1), NodeId(2)].into_iter().collect();
    Small {
        properties: vec![ANSWERED],
        workload: Box::new(|_| callers(&[1, 2], 10, 100)),
        checks: Box::new(|_| vec![Box::new(ClientsServed::new(&ANSWERED, BOUND))]),
        core: Some(SufficientSets { among, at_least: 1, hub: false }),
        always_healed: [STORE.node].into_iter().collect(),
        calm_bound: BOUND,
        service: Some(&ANSWERED),
        ..Small::of(start_duration)
    }
}

/// Runs the system. Returns the outcome, and the reasons if the run did not pass.
fn run(start_duration: Span, faults: &Value, seed: u64) -> (Outcome, Vec<String>) {
    let fields = json!({ "faults": faults, "duration": "12s", "expect": { "unserved": "200ms" } });
    let scenario = scenario_of(3, fields);
    let outcome = prepare(store(start_duration), &scenario).run(seed);
    let reasons = judge(&scenario, &outcome).reasons;
    (outcome, reasons)
}

fn has_outage(reasons: &[String]) -> bool {
    reasons.iter().any(|reason| reason.starts_with("no client was served for "))
}

#[test]
fn a_start_within_the_bound_is_no_outage() {
    let (outcome, reasons) = run(Span::millis(1_500), &json!([]), 1);
    assert_eq!(outcome.observed, Observed::Held);
    assert!(!has_outage(&reasons), "{reasons:?}");
    assert_eq!(outcome.latency.outages, []);
    let started = outcome.latency.start_up.expect("the report has a start-up time").until_ns();
    assert!((1_500_000_000..1_700_000_000).contains(&started), "{started}");
}

#[test]
fn a_system_that_starts_too_late_has_an_outage() {
    // Without faults, the system's liveness property fails first.
    let (outcome, _) = run(Span::secs(3), &json!([]), 1);
    let violation = outcome.violation.expect("the bound of two seconds is exceeded");
    assert!(violation.what.starts_with("no client was served for 2."), "{}", violation.what);
    assert!(violation.what.contains("ms to 2.0"), "{}", violation.what);
    // While a delay keeps changing the network, liveness is not judged. The whole start then counts as an outage.
    let slow = json!([{ "at": "0s", "for": "11s", "delay": { "target": { "node": 1 }, "extra": { "min": "1ms", "mean": "2ms" } } }]);
    let (outcome, reasons) = run(Span::secs(3), &slow, 1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert!(has_outage(&reasons), "{reasons:?}");
    let Outage { at_ns, lasted_ns } = outcome.latency.outages[0];
    assert!(at_ns < 100_000_000 && lasted_ns > 2_900_000_000, "{at_ns} {lasted_ns}");
    assert_eq!(outcome.latency.start_up, None);
}

#[test]
fn an_outage_begins_when_a_fault_interrupts_a_start() {
    let pause = json!([{ "at": "500ms", "for": "5ms", "pause": { "target": { "node": 2 } } }]);
    let (outcome, reasons) = run(Span::millis(1_500), &pause, 1);
    assert!(has_outage(&reasons), "{reasons:?}");
    assert_eq!(outcome.latency.start_up.map(|start| start.until_ns()), Some(500_000_000));
    let Outage { at_ns, lasted_ns } = outcome.latency.outages[0];
    assert_eq!(at_ns, 500_000_000);
    assert!((1_000_000_000..1_200_000_000).contains(&lasted_ns), "{lasted_ns}");
}

#[test]
fn an_outage_is_reported_with_its_times() {
    let down = json!([{ "at": "4s", "for": "1s", "pause": { "target": { "nodes": [1, 2] } } }]);
    let (outcome, reasons) = run(Span::ZERO, &down, 1);
    assert!(!has_outage(&reasons), "no node could serve: {reasons:?}");
    let outage = outcome.latency.outages[0].to_string();
    assert!(outage.contains(", from 3.9") || outage.contains(", from 4"), "{outage}");
    assert!(outage.contains(" to 5"), "{outage}");
}

/// Enough other nodes are up, but none can serve without the store.
#[test]
fn there_is_no_outage_while_a_node_is_down_that_all_others_need() {
    let down = json!([{ "at": "4s", "for": "6s", "crash": { "target": { "node": 0 } } }]);
    for seed in 0..20 {
        let (outcome, reasons) = run(Span::ZERO, &down, seed);
        assert_eq!(outcome.observed, Observed::Held, "{seed}: {:?}", outcome.violation);
        assert!(!has_outage(&reasons), "{seed}: {reasons:?}");
        let healed = outcome.calm.unwrap().healed.unwrap();
        assert!(healed.contains(&0) && healed.len() > 1, "{seed}: {healed:?}");
    }
}

/// Returns true for each place that shows a link cut by the calm phase: the faults, the highlights and the random
/// options.
fn shows_calm_cuts(outcome: &Outcome) -> [bool; 3] {
    let is_cut = |what: &str| what.starts_with("calm: partition on ");
    [
        outcome.faults.iter().any(|fault| fault.kind == "calm partition" && fault.fired == 1),
        outcome.highlights.iter().any(|shown| is_cut(&shown.what)),
        outcome.drawn.iter().any(|(name, _)| name == "no messages in the calm phase"),
    ]
}

#[test]
fn the_calm_phase_cuts_links_only_after_faults_and_shows_them() {
    let crash = json!([{ "at": "4s", "for": "1s", "crash": { "target": { "node": 1 } } }]);
    let mut seeds_with_cuts = 0;
    for seed in 0..40 {
        let (outcome, _) = run(Span::ZERO, &json!([]), seed);
        assert_eq!(shows_calm_cuts(&outcome), [false; 3], "{seed}");
        assert_eq!(outcome.calm.unwrap().healed, Some(vec![0, 1, 2]), "{seed}");
        let (outcome, _) = run(Span::ZERO, &crash, seed);
        let shown = shows_calm_cuts(&outcome);
        assert!(shown == [true; 3] || shown == [false; 3], "{seed}: {shown:?}");
        seeds_with_cuts += u32::from(shown[0]);
    }
    assert!(seeds_with_cuts > 5, "{seeds_with_cuts}");
}

#[test]
fn a_client_that_starves_only_during_the_faults_exceeds_its_limit() {
    for (length, starves) in [("100ms", false), ("3s", true)] {
        let fields = json!({
            "faults": [{ "at": "1s", "for": length, "pause": { "target": { "node": 1 } } }],
            "expect": { "at_most": { "max_ms_client_waited": 1000 } },
        });
        let scenario = scenario_of(3, fields);
        let outcome = prepare(store(Span::ZERO), &scenario).run(1);
        let reasons = judge(&scenario, &outcome).reasons.concat();
        assert_eq!(reasons.contains("`max_ms_client_waited` is "), starves, "{reasons}");
    }
}
