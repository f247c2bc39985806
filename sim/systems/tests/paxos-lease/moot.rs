//! If a search would drop a message as moot, delivering it at any later time must have no effect. Random runs test
//! this in more states than a search without reductions can visit.

use crate::support::{prepare_for, property, scenario_of, with_only_check};
use interregnum_core::paxos_lease::{Message, PaxosLease};
use interregnum_core::{Effect, Host};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::prelude::*;
use interregnum_systems::paxos_lease::{PaxosLeaseSystem, Planted};
use serde_json::json;
use std::num::NonZeroU32;

type Process = PaxosLease<Planted>;

/// A sender, a receiver and a message.
type Envelope = (ProcessId, ProcessId, Message);

static NO_EFFECT: Property = Property::invariant("T1", "moot messages", "they have no effect");

/// The host of a step that is tried on a copy of a machine.
struct TrialHost(LocalTime, Vec<Effect<Process>>);

impl Host<Process> for TrialHost {
    fn now(&mut self) -> LocalTime {
        self.0
    }

    fn wall(&mut self) -> WallTime {
        panic!("PaxosLease must not read the wall clock")
    }

    fn pick(&mut self, _: NonZeroU32) -> u32 {
        panic!("PaxosLease must not use random numbers")
    }

    fn emit(&mut self, effect: Effect<Process>) {
        self.1.push(effect);
    }
}

struct MootCheck {
    possible_events: PossibleEvents,
    /// The messages that have not been moot yet. They stay after a delivery, because a duplicate may follow.
    relevant: Vec<Envelope>,
    moot: Vec<Envelope>,
    counts: PropertyCounts,
    step_count: usize,
}

fn is_moot(
    events: PossibleEvents,
    (from, to, message): &Envelope,
    view: View<'_, Process>,
) -> bool {
    let sender = view.machine(*from);
    let pending =
        PendingMessage { from: *from, message, sender, senders: events, receivers: events };
    let receiver = view.machine(*to).zip(view.config(*to));
    receiver.is_some_and(|(machine, config)| machine.is_moot(config, &pending))
}

impl MootCheck {
    /// Tries a step on a copy of a running process. Returns its state, and the effects that other nodes can observe,
    /// as text. The counts of replies are left out, and so are messages that are themselves moot. The measured time of attempts
    /// only sets a timer, which a search fires at any time.
    fn try_step(
        &self,
        id: ProcessId,
        input: Input<Process>,
        view: View<'_, Process>,
    ) -> Option<String> {
        let mut machine = view.machine(id)?.clone();
        let mut host = TrialHost(view.local_time(id.node), Vec::new());
        machine.step(view.config(id)?, input, &mut Context::new(id, &mut host));
        host.1.retain(|effect| match effect {
            Effect::Probe(_) => false,
            Effect::Send { to, message } => {
                view.is_up(*to) && !is_moot(self.possible_events, &(id, *to, *message), view)
            }
            _ => true,
        });
        let state = format!("{machine:?}");
        let (before, measured) = state.split_once("abandoned: ")?;
        let (_, after) = measured.split_once("round_trips: ")?.1.split_once(']')?;
        let text = format!("{before}{after} {:?}", host.1);
        Some(
            text.split("replies: ").map(|part| part.trim_start_matches(char::is_numeric)).collect(),
        )
    }
}

impl Check<Process> for MootCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Sent])
    }

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, _: &mut Report) {
        if let Event::Sent { from, to, message, .. } = event {
            self.relevant.push((*from, *to, **message));
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    /// Tries each message when it becomes moot, and an older one after each step.
    fn after_step(&mut self, _: ProcessId, view: View<'_, Process>, report: &mut Report) {
        let events = self.possible_events;
        let known = self.moot.len();
        self.moot.extend(self.relevant.extract_if(.., |envelope| is_moot(events, envelope, view)));
        self.step_count += 1;
        let older = self.moot[..known].get(self.step_count % known.max(1));
        for &(from, to, message) in self.moot[known..].iter().chain(older) {
            let delivered = self.try_step(to, Input::Message { from, message }, view);
            let idle = self.try_step(to, Input::Exited { part: NodePart(9), life: Life(1) }, view);
            if delivered.is_some() {
                self.counts.exercised(view.now());
            }
            if delivered != idle {
                let what = format!("{message:?} to {to} gives {delivered:?}, not {idle:?}");
                report.fail(Failure::new(&NO_EFFECT, what));
            }
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

/// Runs nodes that compete for the lease. `restarts` tells the machines if they may restart.
fn runs(restarts: bool, node_faults: &[&str]) -> impl Iterator<Item = Outcome> {
    let system = with_only_check(PaxosLeaseSystem, move || MootCheck {
        possible_events: PossibleEvents { fires: true, restarts },
        relevant: Vec::new(),
        moot: Vec::new(),
        counts: PropertyCounts::new(&NO_EFFECT),
        step_count: 0,
    });
    let kinds = [node_faults, &["hold", "partition"]].concat();
    (0..30).map(move |seed| {
        let fields = json!({
            "cluster": { "nodes": if seed % 5 == 0 { 5 } else { 3 } },
            "settings": { "grant": "200ms", "attempt": { "min": "50ms", "max": "110ms" } },
            "workload": { "clients": 2, "pause": "100ms", "releases": "20%" },
            "network": { "delay": { "min": "1ms", "mean": "10ms" }, "loss": "5%", "duplicate": "5%" },
            "chaos": { "for": "3s", "kinds": kinds },
            // The check takes quadratic time, and only a quiet period makes a run so long.
            "max_events": 4_000,
        });
        prepare_for(&*system, &scenario_of("paxos-lease", &fields)).run(seed)
    })
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn moot_messages_have_no_effect() {
    for (restarts, node_faults) in [(false, &["pause"][..]), (true, &["crash", "power-loss"])] {
        let mut exercised = 0;
        for outcome in runs(restarts, node_faults) {
            assert_eq!(outcome.violation, None, "restarts: {restarts}");
            exercised += property(&outcome, "T1").exercised;
        }
        assert!(exercised > 10_000, "restarts: {restarts}: {exercised}");
    }
}

#[test]
fn an_unexpected_restart_gives_moot_messages_an_effect() {
    let caught = runs(false, &["crash"]).find_map(|outcome| outcome.violation);
    assert_eq!(caught.map(|violation| violation.invariant).as_deref(), Some("T1"));
}
