//! Tests of the ready-made checks. `ClientsServed` counts only answers that serve the client in time. `Agreement`
//! ignores writes that were never acknowledged.

use crate::small_system::{Small, SmallMachine};
use crate::support::{callers, scenario_of};
use interregnum_sim::check::CallsAnswered;
use interregnum_sim::outcome::verdict::{Verdict, VerdictTally, judge};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::load_scenario;
use serde_json::{Value, json};

/// The way in which a server handles a call.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Behaviour {
    Serves,
    /// Redirects every client to the next server, which does the same.
    Redirects,
    /// Answers after two seconds.
    AnswersLate,
}

#[derive(Clone, Copy, Debug, PartialEq, StableHash)]
enum Reply {
    Served,
    Redirected,
}

/// Answers calls. When it starts, it overwrites its record with the number of its life.
#[derive(Debug)]
struct Server {
    /// The calls that wait for the timer.
    pending_calls: Vec<CallId>,
}

#[machine]
impl Machine for Server {
    type Config = Behaviour;
    type Record = u64;
    type Reply = Reply;

    fn boot(_: &Behaviour, _: &DiskImage<u64>, cx: &mut Context<'_, Self>) -> Self {
        let place = DiskPlace::local(0, 0);
        let life = cx.life();
        cx.write(place, life.0.into());
        cx.sync(place.volume, ());
        Self { pending_calls: Vec::new() }
    }

    fn step(&mut self, behaviour: &Behaviour, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match (input, behaviour) {
            (Input::Call { id, .. }, Behaviour::Serves) => cx.reply(id, Reply::Served),
            (Input::Call { id, .. }, Behaviour::Redirects) => cx.reply(id, Reply::Redirected),
            (Input::Call { id, .. }, Behaviour::AnswersLate) => {
                if self.pending_calls.is_empty() {
                    cx.arm((), Window::exactly(Span::secs(2)));
                }
                self.pending_calls.push(id);
            }
            (Input::Timer(()), _) => {
                for id in self.pending_calls.drain(..) {
                    cx.reply(id, Reply::Served);
                }
            }
            _ => {}
        }
    }
}

static ONE_LIFE: Property =
    Property::invariant("Q1", "one life", "all durable records contain the same life");
static SERVED: Property =
    Property::liveness("Q2", "clients are served", "within a second after the faults");
static ANSWERED_SOON: Property = Property::liveness("Q3", "calls are answered", "within 100 ms");
static ANSWERED: Property = Property::liveness("Q4", "calls are answered", "within a second");

fn show_stored_life(event: &Event<'_, Server>, show: &mut dyn FnMut(NodeId, (), u64)) {
    if let Event::Durable { node, record, .. } = event {
        show(*node, (), **record);
    }
}

impl SmallMachine for Server {}

fn checks(behaviour: Behaviour) -> Vec<Box<dyn Check<Server>>> {
    let clients_served = ClientsServed::new(&SERVED, Span::secs(1));
    let mut checks: Vec<Box<dyn Check<Server>>> = vec![
        Box::new(Agreement::new(&ONE_LIFE, show_stored_life)),
        Box::new(clients_served.counting(|reply| *reply == Reply::Served)),
    ];
    if behaviour == Behaviour::Serves {
        for (property, millis) in [(&ANSWERED_SOON, 100), (&ANSWERED, 1_000)] {
            let calls_answered = CallsAnswered::new(property, Span::millis(millis));
            checks.push(Box::new(calls_answered.watched_for(Span::secs(1))));
        }
    }
    checks
}

fn system(behaviour: Behaviour) -> Small<Server> {
    Small {
        properties: vec![ONE_LIFE, SERVED, ANSWERED_SOON, ANSWERED],
        workload: Box::new(|_| callers(&[0], 50, 200)),
        checks: Box::new(move |_| checks(behaviour)),
        ..Small::of(behaviour)
    }
}

fn run(behaviour: Behaviour, faults: &Value, seed: u64) -> Outcome {
    let scenario = json!({
        "version": 1, "title": "questions", "system": "small", "cluster": { "nodes": 1 },
        "faults": faults, "duration": "3s", "calm": { "within": "5s" },
    });
    let registry = Registry::new().with(register(system(behaviour)));
    load_scenario(scenario.to_string().as_bytes(), &registry).unwrap().prepared.run(seed)
}

#[test]
fn only_serving_answers_in_time_count() {
    let observed = |behaviour| run(behaviour, &json!([]), 1).observed;
    assert_eq!(observed(Behaviour::Serves), Observed::Held);
    assert_eq!(
        observed(Behaviour::Redirects),
        Observed::Stalled,
        "each server redirects to another"
    );
    assert_eq!(observed(Behaviour::AnswersLate), Observed::Stalled, "the bound is one second");
}

/// The calm phase lasts a second, so no call made in it could be found to wait for longer.
#[test]
fn a_call_whose_bound_outlasts_the_run_exercises_nothing() {
    let properties = run(Behaviour::Serves, &json!([]), 1).properties;
    let counts = |id| properties.iter().find(|it| it.id == id).map(|it| (it.checked, it.exercised));
    assert_eq!((counts("Q3"), counts("Q4")), (Some((10, 10)), Some((10, 0))));
}

/// The power fails either while the first write is still in progress, or long after it was acknowledged.
#[test]
fn an_unacknowledged_write_need_not_agree() {
    let faults = |at: &str| {
        let extra = json!({ "min": "500ms", "mean": "500ms" });
        json!([
            { "at": "0s", "for": "1s", "slow_disk": { "target": { "node": 0 }, "extra": extra } },
            { "at": at, "for": "100ms", "power_loss": { "target": { "node": 0 } } },
        ])
    };
    let observed =
        |at| (0..40).map(|seed| run(Behaviour::Serves, &faults(at), seed).observed).collect();
    let early: Vec<_> = observed("10us");
    assert!(early.iter().all(|observed| *observed == Observed::Held), "{early:?}");
    let late: Vec<_> = observed("2500ms");
    assert!(late.iter().all(|observed| *observed == Observed::Violated), "{late:?}");
}

/// A run with too few events is inconclusive. But if a property failed in a run, the run and the whole range of seeds
/// fail.
#[test]
fn too_few_events_are_inconclusive_but_hide_no_failure() {
    let scenario = scenario_of(1, json!({ "expect": { "at_least": { "served": 1000000 } } }));
    let mut tally = VerdictTally::new(&scenario);
    for (behaviour, verdict, reason) in [
        (Behaviour::Serves, Verdict::Inconclusive, "too few `served`: "),
        (Behaviour::Redirects, Verdict::Failed, "Q2 failed: "),
        (Behaviour::Serves, Verdict::Inconclusive, "too few `served`: "),
    ] {
        let outcome = run(behaviour, &json!([]), 1);
        let judged = judge(&scenario, &outcome);
        assert_eq!(judged.verdict, verdict);
        let is_reported = judged.reasons.iter().any(|text| text.starts_with(reason));
        assert!(is_reported, "{:?}", judged.reasons);
        tally.add(&judged);
    }
    assert_eq!(tally.verdict(), Verdict::Failed);
}

#[test]
fn too_many_events_are_a_failure() {
    let outcome = run(Behaviour::Serves, &json!([]), 1);
    let served_count = outcome.counts["served"];
    for (limit, is_failed) in [(served_count, false), (served_count - 1, true)] {
        let scenario = scenario_of(1, json!({ "expect": { "at_most": { "served": limit } } }));
        let judged = judge(&scenario, &outcome);
        assert_eq!(judged.verdict == Verdict::Failed, is_failed, "{:?}", judged.reasons);
    }
}
