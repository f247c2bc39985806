//! The workload `txn-list-append` with a store of one node, which commits each transaction a little after its snapshot.

use interregnum_sim::campaign::reduction::Reduction;
use interregnum_sim::check::transactions::Step;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::prelude::*;
use interregnum_sim::registry::register;
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::scenario::Scenario;
use interregnum_workloads::{
    ALL_PROPERTIES, Callers, Clients, Load, Reply, Request, SERVED, Text, checks,
};
use serde_json::json;
use std::collections::BTreeMap;

use super::{assert_failed, assert_held, scenario};

const RECOVERY: Span = Span::secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Variant {
    Sound,
    ChecksOnlyWrites,
    /// Drops the key 0 once it is no longer in use.
    ForgetsOldKey,
    /// Hides the key 0 from then on until just before the end of the recovery. Without real time, this is sound.
    ShowsOldKeyLate,
    AbortsAppends,
    /// Like a deposed leader, it serves only reads after the faults, and then drops the key 0.
    ForgetsOldKeyLate,
    /// Of one transaction with appends to two keys, it keeps only the first append, and leaves the outcome unknown.
    TearsOneCommit,
}

type Lists = BTreeMap<u64, Vec<u64>>;

#[derive(Debug, Default)]
struct Store {
    lists: Lists,
    running: BTreeMap<CallId, (Vec<Step>, Lists)>,
    started_at: Option<LocalTime>,
    has_torn: bool,
}

impl Store {
    fn commit(
        &mut self,
        variant: Variant,
        steps: Vec<Step>,
        mut snapshot: Lists,
        age: Span,
    ) -> Reply {
        let has_appends = steps.iter().any(|step| !step.is_read());
        let has_conflict = steps.iter().any(|step| {
            let is_checked =
                !step.is_read() || (has_appends && variant != Variant::ChecksOnlyWrites);
            is_checked && snapshot.get(&step.key()) != self.lists.get(&step.key())
        });
        let is_read_only = match variant {
            Variant::AbortsAppends => age > Span::secs(2),
            Variant::ForgetsOldKeyLate => age > Span::secs(2) && age < Span::millis(4_500),
            _ => false,
        };
        if has_conflict || (has_appends && is_read_only) {
            return Reply::Error { code: 30, text: Text::default() };
        }
        if let [Step::Append { key, element }, Step::Append { key: other_key, .. }, ..] = steps[..]
            && variant == Variant::TearsOneCommit
            && key != other_key
            && !self.has_torn
        {
            self.has_torn = true;
            self.lists.entry(key).or_default().push(element);
            return Reply::Error { code: 13, text: Text::default() };
        }
        let is_hidden = match variant {
            Variant::ForgetsOldKey => true,
            Variant::ForgetsOldKeyLate => age > Span::millis(4_500),
            Variant::ShowsOldKeyLate => age < Span::millis(4_500),
            _ => false,
        };
        if is_hidden && age > Span::secs(3) && !has_appends {
            snapshot.retain(|key, _| *key != 0 && variant != Variant::ShowsOldKeyLate);
        }
        let mut reads = Vec::new();
        for &step in &steps {
            match step {
                Step::Read { key } => reads.push(snapshot.get(&key).cloned().unwrap_or_default()),
                Step::Append { key, element } => {
                    snapshot.entry(key).or_default().push(element);
                    self.lists.entry(key).or_default().push(element);
                }
            }
        }
        Reply::TxnOk { steps, reads }
    }
}

#[machine]
impl Machine for Store {
    type Config = Variant;
    type Call = Request;
    type Reply = Reply;
    type Timer = CallId;

    fn boot(_: &Variant, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        Self { started_at: Some(cx.now()), ..Self::default() }
    }

    fn step(&mut self, variant: &Variant, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, call: Request::Txn(transaction) } => {
                self.running.insert(id, (transaction.steps(), self.lists.clone()));
                cx.arm(id, Window::exactly(Span::millis(30)));
            }
            Input::Timer(id) => {
                let (steps, snapshot) = self.running.remove(&id).unwrap();
                let age = cx.now().since(self.started_at.unwrap());
                let reply = self.commit(*variant, steps, snapshot, age);
                cx.reply(id, reply);
            }
            _ => {}
        }
    }
}

impl System for Variant {
    type Process = Store;
    type Settings = NoOptions;
    type Load = Load;

    const ID: &'static str = "toy";
    const ABOUT: &'static str = "lists on one node";

    fn properties(&self) -> Vec<Property> {
        ALL_PROPERTIES.into()
    }

    fn deploy(&self, _: &Setup<'_, Self>) -> Result<Deployment<Store>, Vec<Mistake>> {
        Ok(Deployment::one_each(1, |_| *self))
    }

    fn workload(&self, setup: &Setup<'_, Self>) -> Result<Box<dyn Workload<Store>>, Vec<Mistake>> {
        setup.load.check(setup.scenario)?;
        Ok(Box::new(Clients::new(setup.load.clone(), Callers::AnyOf(1))))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Store>>> {
        checks(setup.load, Callers::AnyOf(1), RECOVERY)
    }

    fn tolerance(&self, _: &Setup<'_, Self>) -> Tolerance {
        Tolerance::of(ChaosKind::GENERAL)
    }

    fn core(&self, _: &Setup<'_, Self>, _: View<'_, Store>) -> SufficientSets {
        SufficientSets::majority(1)
    }

    fn calm_bound(&self, _: &Setup<'_, Self>) -> Span {
        RECOVERY
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&SERVED)
    }
}

fn scenario_for(model: &str) -> Scenario {
    let workload = json!({ "name": "txn-list-append", "model": model });
    scenario("", &json!({ "cluster": { "nodes": 1 }, "duration": "3s", "workload": workload }))
}

fn run(variant: Variant, model: &str) -> Vec<Outcome> {
    let prepared = register(variant).prepare(&scenario_for(model)).unwrap();
    (0..4).map(|seed| prepared.run(seed)).collect()
}

#[test]
fn a_store_passes_the_model_that_it_keeps() {
    for (variant, model) in [
        (Variant::Sound, "strict-serializable"),
        (Variant::ChecksOnlyWrites, "strong-snapshot-isolation"),
        (Variant::ShowsOldKeyLate, "serializable"),
    ] {
        assert_held(&run(variant, model), &["W9", "W14", "W15"]);
    }
}

#[test]
fn write_skew_ends_the_run_with_its_transactions_and_their_cycle() {
    let outcomes = run(Variant::ChecksOnlyWrites, "serializable");
    assert_failed(&outcomes, "W14", "write skew (G2-item) breaks `serializable`");
    for outcome in outcomes {
        let cycle = outcome.cycle_of_transactions();
        assert_eq!(cycle.last().unwrap().to, "T1");
        assert_eq!(outcome.violation.as_ref().unwrap().evidence.len(), cycle.len());
    }
}

#[test]
fn a_lost_append_fails_even_the_weakest_model() {
    for variant in [Variant::ForgetsOldKey, Variant::ForgetsOldKeyLate] {
        assert_failed(&run(variant, "read-uncommitted"), "W15", "in key 0");
    }
}

#[test]
fn a_commit_with_an_unknown_outcome_must_be_whole() {
    let mut outcomes = run(Variant::TearsOneCommit, "read-committed");
    // In some runs, the missing append also closes a cycle.
    outcomes.retain(|outcome| outcome.violation.as_ref().unwrap().invariant != "W14");
    assert!(outcomes.len() >= 2);
    assert_failed(&outcomes, "W15", "a committed append is lost");
}

#[test]
fn a_stale_read_fails_the_default_model() {
    assert_failed(&run(Variant::ShowsOldKeyLate, "strict-serializable"), "W14", "stale read");
}

#[test]
fn a_store_that_commits_only_reads_is_not_served() {
    assert_failed(
        &run(Variant::AbortsAppends, "serializable"),
        "W9",
        "no transaction with an append",
    );
}

#[test]
fn the_reduction_reduces_the_transactions() {
    let system = register(Variant::ChecksOnlyWrites);
    let scenario = scenario_for("serializable");
    let failed = system.prepare(&scenario).unwrap().run(0);
    let reduced = Reduction::new(&*system, &NoMonitor).reduce(&scenario, &failed).unwrap();
    assert_eq!(reduced.scenario.workload["steps"], 2);
}
