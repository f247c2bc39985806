//! The three rules for a system that recovers fully. Each test also shows that a sound cluster passes, and that a system without
//! this promise keeps its verdict.

use crate::small_system::{Small, SmallMachine};
use crate::support::{callers, prepare, scenario_of};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::prelude::*;
use serde_json::{Value, json};

const BOUND: Span = Span::secs(2);
const BEAT: Span = Span::millis(50);

static ANSWERED: Property =
    Property::liveness("S1", "clients are answered", "a client is answered within two seconds");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Defect {
    None,
    /// No node answers from 3 s to 11 s after its start, and each claims that its timeouts excuse that.
    StandsStill,
    /// A node that has restarted answers only every second call.
    SlowAfterRestart,
    /// A node that has restarted needs five times as long for a failover.
    SlowFailoverAfterRestart,
}

/// A node that answers by itself, except for some beats after another node has become silent.
#[derive(Debug, Default)]
struct Node {
    beat: u32,
    heard_in: [u32; 3],
    serves_from: u32,
    call_count: u32,
}

#[machine]
impl Machine for Node {
    type Config = Defect;
    type Message = ();

    fn boot(_: &Defect, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(BEAT));
        Self::default()
    }

    fn step(&mut self, defect: &Defect, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let has_restarted = cx.life().0 > 1;
        match input {
            Input::Timer(()) => {
                self.beat += 1;
                if self.heard_in.iter().any(|beat| self.beat == beat + 4) {
                    let is_slow = has_restarted && *defect == Defect::SlowFailoverAfterRestart;
                    self.serves_from = self.beat + if is_slow { 30 } else { 6 };
                }
                for node in NodeId::first(3) {
                    cx.send(ProcessId::main(node), ());
                }
                cx.arm((), Window::exactly(BEAT));
            }
            Input::Message { from, .. } => self.heard_in[from.node.index()] = self.beat,
            Input::Call { id, .. } => {
                self.call_count += 1;
                let stands_still = *defect == Defect::StandsStill && (60..220).contains(&self.beat);
                let is_slow = has_restarted && *defect == Defect::SlowAfterRestart;
                let is_skipped = is_slow && self.call_count.is_multiple_of(2);
                if self.beat >= self.serves_from && !stands_still && !is_skipped {
                    cx.reply(id, ());
                }
            }
            _ => {}
        }
    }
}

impl SmallMachine for Node {
    fn calm_allowance(defect: &Defect) -> Span {
        if *defect == Defect::StandsStill { Span::secs(3_600) } else { Span::ZERO }
    }
}

/// Three nodes, of which any two are enough. Clients call the first two.
fn trio(defect: Defect, recovers_fully: bool) -> Small<Node> {
    Small {
        properties: vec![ANSWERED],
        workload: Box::new(|_| callers(&[0, 1], 10, 100)),
        checks: Box::new(|_| vec![Box::new(ClientsServed::new(&ANSWERED, BOUND))]),
        tolerated: &[ChaosKind::Crash],
        calm_bound: BOUND,
        service: Some(&ANSWERED),
        recovers_fully,
        ..Small::of(defect)
    }
}

fn run(system: Small<Node>, fields: Value, seed: u64) -> Outcome {
    prepare(system, &scenario_of(3, fields)).run(seed)
}

/// Returns the failure of a system with this defect, if there is one.
#[track_caller]
fn failure(defect: Defect, mut fields: Value) -> Option<String> {
    fields["duration"] = json!("12s");
    for system in [trio(Defect::None, true), trio(defect, false)] {
        let outcome = run(system, fields.clone(), 1);
        assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    }
    run(trio(defect, true), fields, 1).violation.map(|violation| violation.what)
}

#[track_caller]
fn assert_fails(defect: Defect, fields: Value, expected: &str) {
    let failure = failure(defect, fields).expect("the run fails");
    assert!(failure.contains(expected), "{failure}");
}

fn flapping(at: &str, kind: &str, details: &Value) -> Value {
    json!({ "at": at, "for": "100ms", "every": "1s", kind: details })
}

#[test]
fn a_machine_cannot_lengthen_its_own_limit() {
    assert_fails(Defect::StandsStill, json!({}), "the limit is 2s");
}

#[test]
fn duplicates_are_no_excuse() {
    let faults = json!([{ "at": "1s", "duplication": { "ratio": "5%" } }]);
    assert_fails(Defect::StandsStill, json!({ "faults": faults }), "the limit is 2s");
}

#[test]
fn a_small_loss_triples_the_limit_and_a_high_one_is_an_excuse() {
    let fault = |ratio| json!({ "faults": [{ "at": "1s", "loss": { "ratio": ratio } }] });
    let network = |ratio| json!({ "network": { "loss": ratio } });
    for fields in [fault("2%"), network("2%")] {
        assert_fails(Defect::StandsStill, fields, "the limit is 6s");
    }
    for fields in [fault("20%"), network("20%")] {
        assert_eq!(failure(Defect::StandsStill, fields), None);
    }
}

#[test]
fn a_node_outside_the_core_is_no_excuse() {
    let outsider = json!({ "node": 2 });
    for fault in [
        flapping("1s", "crash", &json!({ "target": outsider })),
        flapping("1s", "partition", &json!({ "isolate": outsider })),
        json!({ "at": "1s", "loss": { "ratio": "50%", "target": outsider } }),
    ] {
        assert_fails(
            Defect::StandsStill,
            json!({ "faults": [fault] }),
            "{n0, n1} are enough to serve",
        );
    }
}

#[test]
fn a_core_that_keeps_changing_need_not_serve() {
    let pause = |at, node| flapping(at, "pause", &json!({ "target": { "node": node } }));
    assert_eq!(
        failure(Defect::StandsStill, json!({ "faults": [pause("1s", 1), pause("1500ms", 2)] })),
        None
    );
}

#[test]
fn a_cluster_serves_at_least_half_as_many_calls_as_a_fresh_one() {
    let restart = json!({ "at": "1s", "for": "100ms", "crash": { "target": "all" } });
    assert_fails(
        Defect::SlowAfterRestart,
        json!({ "faults": [restart] }),
        "a fresh cluster serves at least",
    );
}

#[test]
fn a_lossy_network_does_not_hide_a_slow_cluster() {
    let restart = json!({ "at": "1s", "for": "100ms", "crash": { "target": "all" } });
    let fields = json!({ "faults": [restart], "network": { "loss": "1%" } });
    assert_fails(Defect::SlowAfterRestart, fields, "a fresh cluster serves at least");
}

#[test]
fn a_failover_takes_at_most_three_times_as_long_as_in_a_fresh_cluster() {
    let restart = json!({ "at": "1s", "for": "100ms", "crash": { "target": "all" } });
    let probe = json!({ "at": "6s", "crash": { "target": { "node": 2 } } });
    assert_fails(
        Defect::SlowFailoverAfterRestart,
        json!({ "faults": [restart, probe] }),
        "the failover at 6",
    );
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_end_with_a_probe_that_finds_a_slow_failover() {
    let failing_seeds = |defect| {
        let fields = json!({ "chaos": { "for": "5s", "settings": "drawn" } });
        let failures =
            (0..200).filter_map(|seed| run(trio(defect, true), fields.clone(), seed).violation);
        failures.filter(|violation| violation.what.contains("a fresh cluster")).count()
    };
    assert_eq!(failing_seeds(Defect::None), 0);
    assert_ne!(failing_seeds(Defect::SlowFailoverAfterRestart), 0);
}
