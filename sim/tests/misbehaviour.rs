//! The simulator's treatment of misbehaving machines, and its fingerprints.

use crate::small_system::{Small, SmallMachine};
use crate::support::{self, scenario_of, trace};
use interregnum_sim::campaign::{SimulatorFailure, run_once};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::run::monitor::{Cancelled, Monitor, NoMonitor};
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU64, Ordering};

/// The behaviour of the machine, its check or its clients.
#[derive(Clone, Copy, Debug)]
enum Behaviour {
    /// Node 0 sends this byte to node 1 every 100 ms.
    Sends(u8),
    /// Notifies itself without end, while no time passes.
    NotifiesForever,
    /// The machine is correct, but its check panics during a step.
    CheckPanics,
    CheckPanicsAtTheEnd,
    /// The machine is correct, but the system promises no time for its recovery.
    RecoversLate,
    /// The machine is correct, but its clients panic.
    WorkloadPanics,
    /// Sends messages faster than they arrive.
    SendsTooMuch,
    /// Uses ids of processes and disks that do not exist.
    UsesUnknownIds,
}

#[derive(Debug)]
struct TestMachine;

#[machine]
impl Machine for TestMachine {
    type Config = Behaviour;
    type Message = Vec<u8>;
    type Record = u8;

    fn boot(_: &Behaviour, _: &DiskImage<u8>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(Span::millis(100)));
        Self
    }

    fn step(&mut self, behaviour: &Behaviour, _: Input<Self>, cx: &mut Context<'_, Self>) {
        let other = ProcessId::main(NodeId(1 - cx.me().node.0.min(1)));
        match behaviour {
            Behaviour::Sends(byte) if cx.me().node == NodeId(0) => cx.send(other, vec![1, *byte]),
            Behaviour::CheckPanics => cx.send(other, Vec::new()),
            Behaviour::Sends(_) | Behaviour::RecoversLate => {}
            Behaviour::CheckPanicsAtTheEnd | Behaviour::WorkloadPanics => {}
            Behaviour::NotifiesForever => return cx.notify(NodePart::MAIN, ()),
            Behaviour::SendsTooMuch => {
                for _ in 0..5000 {
                    cx.send(other, Vec::new());
                }
            }
            Behaviour::UsesUnknownIds => {
                cx.send(ProcessId { node: NodeId(99), part: NodePart(9) }, Vec::new());
                cx.notify(NodePart(7), ());
                cx.spawn(NodePart(8));
                cx.kill(NodePart(9));
                cx.reply(CallId(u64::MAX), ());
                let unknown_disk =
                    DiskPlace { volume: Volume::Shared(NodeId(77)), slot: DiskSlot(u64::MAX) };
                cx.write(unknown_disk, 1);
                cx.sync(unknown_disk.volume, ());
                cx.write_range(DiskPlace::local(255, u64::MAX), [1, 2]);
                cx.erase(Volume::Local(3), DiskSlot(9)..DiskSlot(2));
            }
        }
        cx.arm((), Window::exactly(Span::millis(100)));
    }
}

static TIMERS_FIRE: Property = Property::invariant("Z1", "something happens", "a timer fires");

/// Counts timers. It panics if the behaviour says so.
struct TimerCheck(PropertyCounts, Behaviour);

impl Check<TestMachine> for TimerCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fired, EventKind::Sent])
    }

    fn observe(
        &mut self,
        event: &Event<'_, TestMachine>,
        view: View<'_, TestMachine>,
        _: &mut Report,
    ) {
        match (event, self.1) {
            (Event::Sent { .. }, Behaviour::CheckPanics) => panic!("panic in a check"),
            (Event::Fired { .. }, _) => self.0.exercised(view.now()),
            _ => {}
        }
    }

    fn finish(&mut self, _: View<'_, TestMachine>, _: &mut Report) {
        assert!(!matches!(self.1, Behaviour::CheckPanicsAtTheEnd), "panic at the end");
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.0.clone()]
    }
}

impl SmallMachine for TestMachine {}

fn system(behaviour: Behaviour) -> Small<TestMachine> {
    Small {
        properties: vec![TIMERS_FIRE],
        workload: Box::new(move |_| {
            let clients = matches!(behaviour, Behaviour::WorkloadPanics).into();
            let call = |_, _: &mut ClientContext<'_, TestMachine>| panic!("panic in a workload");
            Box::new(ClosedLoop { clients, pause: Span::ZERO, patience: Span::ZERO, call })
        }),
        checks: Box::new(move |_| {
            vec![Box::new(TimerCheck(PropertyCounts::new(&TIMERS_FIRE), behaviour))]
        }),
        calm_bound: if matches!(behaviour, Behaviour::RecoversLate) {
            Span::MAX
        } else {
            Span::secs(1)
        },
        ..Small::of(behaviour)
    }
}

fn scenario(mut fields: Value) -> Scenario {
    fields.as_object_mut().unwrap().entry("max_events").or_insert(json!(100_000));
    scenario_of(2, fields)
}

fn prepare(behaviour: Behaviour, fields: Value) -> Box<dyn PreparedScenario> {
    support::prepare(system(behaviour), &scenario(fields))
}

fn run(behaviour: Behaviour, fields: Value) -> Outcome {
    prepare(behaviour, fields).run(7)
}

fn inconclusive_reason(outcome: &Outcome) -> &str {
    match &outcome.observed {
        Observed::Inconclusive(why) => why,
        other => panic!("{other:?}"),
    }
}

#[test]
fn one_different_byte_changes_the_fingerprint() {
    let one = run(Behaviour::Sends(1), json!({}));
    let same = run(Behaviour::Sends(1), json!({}));
    let other = run(Behaviour::Sends(2), json!({}));
    assert_eq!(one, same);
    assert_eq!(one.events, other.events, "the runs differ only in this byte");
    assert_ne!(one.fingerprint, other.fingerprint);
}

#[test]
fn a_livelock_is_inconclusive_and_explained() {
    let outcome = run(Behaviour::NotifiesForever, json!({}));
    let why = inconclusive_reason(&outcome);
    assert!(why.contains("the budget of 100000 events was spent at 0.100000s"), "{why}");
}

/// A run must not fail because virtual time ends.
#[test]
fn a_run_ends_before_virtual_time_does() {
    let long = scenario(json!({ "duration": "36500d", "calm": { "within": "36500d" } }));
    assert!(register(system(Behaviour::Sends(1))).prepare(&long).is_ok());
    let Err(mistakes) = register(system(Behaviour::RecoversLate)).prepare(&scenario(json!({})))
    else {
        panic!()
    };
    let [Mistake { path, message, .. }] = mistakes.as_slice() else { panic!("{mistakes:?}") };
    assert_eq!(path, "duration");
    assert!(message.starts_with("the run would last longer than 400 years: 5s"), "{message}");
}

#[test]
fn a_flood_of_messages_is_inconclusive_and_explained() {
    let slow = json!({ "delay": { "min": "1h", "mean": "1h", "max": "1h" } });
    let outcome = run(Behaviour::SendsTooMuch, json!({ "network": slow, "duration": "5m" }));
    assert!(inconclusive_reason(&outcome).contains("messages in flight"));
}

#[test]
fn a_panic_of_a_check_or_workload_is_not_blamed_on_the_machine() {
    for (behaviour, what) in [
        (Behaviour::CheckPanics, "the check of Z1 panicked: panic in a check"),
        (Behaviour::CheckPanicsAtTheEnd, "the check of Z1 panicked: panic at the end"),
        (Behaviour::WorkloadPanics, "the workload panicked: panic in a workload"),
    ] {
        let broken = run_once(&*prepare(behaviour, json!({})), 7, &NoMonitor).unwrap_err();
        assert_eq!(broken, SimulatorFailure { seed: 7, what: what.to_owned() });
    }
}

/// A monitor that cancels a run after the run has asked `limit` times.
struct CancelAfter {
    question_count: AtomicU64,
    limit: u64,
}

impl Monitor for CancelAfter {
    fn is_cancelled(&self) -> bool {
        self.question_count.fetch_add(1, Ordering::Relaxed) >= self.limit
    }
}

#[test]
fn an_endless_run_is_cancelled_within_few_events() {
    let endless = prepare(Behaviour::NotifiesForever, json!({ "max_events": u64::MAX }));
    let cancel_after = |limit| CancelAfter { question_count: AtomicU64::new(0), limit };
    let Err(Cancelled { at, events }) = endless.run_until(7, &cancel_after(50)) else { panic!() };
    assert!(at.0 == 100_000_000 && (10_000..1_000_000).contains(&events), "{at} {events}");
    let mut lines = 0;
    let traced = endless.trace_until(7, &mut |_| lines += 1, &cancel_after(50));
    assert_eq!(traced, Err(Cancelled { at, events }));
    assert!(lines > events);
    let uncancelled = prepare(Behaviour::Sends(1), json!({}));
    assert_eq!(uncancelled.run_until(7, &cancel_after(u64::MAX)).as_ref(), Ok(&uncancelled.run(7)));
}

#[test]
fn unknown_ids_do_no_harm() {
    let outcome = run(Behaviour::UsesUnknownIds, json!({ "chaos": { "for": "5s" } }));
    assert_eq!(outcome.observed, Observed::Held);
    assert!(outcome.counts["dropped"] > 0);
}

/// Removing a fault does not change the random values of anything else. The runs are equal until the fault would have
/// begun, and so are all later random values that do not depend on it.
#[test]
fn removing_a_fault_changes_no_other_random_value() {
    let fault = json!([{ "at": "4s", "for": "100ms", "loss": { "ratio": "100%" } }]);
    let delivery_times = |faults: Value| -> Vec<u64> {
        let prepared = prepare(Behaviour::Sends(1), json!({ "faults": faults, "duration": "5s" }));
        let lines = trace(&*prepared, 7).1.into_iter();
        lines.filter(|line| line.kind == "delivered").map(|line| line.at_ns).collect()
    };
    let with_fault = delivery_times(fault);
    let without_fault = delivery_times(json!([]));
    assert!(with_fault.len() < without_fault.len());
    assert!(with_fault.iter().all(|at| without_fault.contains(at)), "a delay has changed");
}
