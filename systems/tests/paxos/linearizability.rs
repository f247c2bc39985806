//! Tests of A9 by what clients see alone, without any other check.

use super::runs::{random_faults, run_of, with};
use interregnum_core::kv::Kv;
use interregnum_core::paxos::Paxos;
use interregnum_core::{ProcessId, Span};
use interregnum_paxos::internals::SequentialMap;
use interregnum_paxos::properties::A9;
use interregnum_paxos::{KvLoad, MUTANTS, PaxosSettings, PaxosSystem, Planted};
use interregnum_sim::check::linear::CheckerBudget;
use interregnum_sim::check::{Check, Finding, Linearizability, PlantedBug, Property, View};
use interregnum_sim::cluster::Deployment;
use interregnum_sim::registry::register;
use interregnum_sim::run::outcome::{Observed, Outcome};
use interregnum_sim::run::verdict::{Verdict, judge};
use interregnum_sim::scenario::{ChaosKind, Mistake};
use interregnum_sim::system::Workload;
use interregnum_sim::system::{Setup, SufficientSets, System, Tolerance};
use serde_json::{Value, json};

/// Paxos with a single check, which sees only what clients see.
struct ClientsOnly(PaxosSystem, CheckerBudget);

impl ClientsOnly {
    const fn inner<'a>(setup: &Setup<'a, Self>) -> Setup<'a, PaxosSystem> {
        let Setup { scenario, settings, load, mutant } = *setup;
        Setup { scenario, settings, load, mutant }
    }
}

impl System for ClientsOnly {
    type Process = Paxos<Kv, Planted>;
    type Settings = PaxosSettings;
    type Load = KvLoad;

    const ID: &'static str = "paxos";
    const ABOUT: &'static str = "what clients see";

    fn properties(&self) -> Vec<Property> {
        self.0.properties()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>> {
        self.0.deploy(&Self::inner(setup))
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Self::Process>>, Vec<Mistake>> {
        self.0.workload(&Self::inner(setup))
    }

    fn checks(&self, _: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>> {
        vec![Box::new(Linearizability::new(&A9, SequentialMap, self.1))]
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        self.0.tolerance(&Self::inner(setup))
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets {
        self.0.core(&Self::inner(setup), view)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        self.0.calm_bound(&Self::inner(setup))
    }

    fn resolve(
        &self,
        word: &str,
        argument: Option<&Value>,
        view: View<'_, Self::Process>,
    ) -> Vec<ProcessId> {
        self.0.resolve(word, argument, view)
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.0.target_words()
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }
}

fn run(scenario: &Value, seed: u64, budget: CheckerBudget) -> Outcome {
    run_of(&*register(ClientsOnly(PaxosSystem, budget)), scenario, seed)
}

#[test]
fn clients_alone_notice_lost_writes() {
    for id in ["paxos/ignores-reported-value", "paxos/minority-quorum", "paxos/acknowledges-early"]
    {
        let planted = with(&random_faults(3), &["mutant"], json!(id));
        let caught = (0..100).map(|seed| run(&planted, seed, CheckerBudget::default()));
        let caught = caught.filter_map(|outcome| outcome.violation).next();
        assert_eq!(caught.map(|violation| violation.invariant).as_deref(), Some("A9"), "{id}");
    }
}

#[test]
fn a_spent_budget_makes_a_run_inconclusive() {
    let scenario = random_faults(3);
    let both = (0..20).map(|seed| {
        let tight = CheckerBudget { steps: 1, ..CheckerBudget::default() };
        (run(&scenario, seed, CheckerBudget::default()), run(&scenario, seed, tight))
    });
    // One step is not enough if operations of clients overlap.
    let is_spent = |(_, spent): &(Outcome, Outcome)| spent.properties[0].verdict != Finding::Held;
    let (whole, spent) = { both }.find(is_spent).expect("in some run they overlap");
    assert_eq!((whole.observed, whole.properties[0].verdict), (Observed::Held, Finding::Held));
    assert_eq!(spent.fingerprint, whole.fingerprint);
    assert_eq!(spent.properties[0].verdict, Finding::Unknown);
    let scenario = serde_json::from_value(scenario).expect("a scenario");
    let judgement = judge(&scenario, &spent);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    let why = "A9 could not be decided within the checker's limit (writes never answered: ";
    assert!(judgement.reasons[0].starts_with(why), "{judgement:?}");
}

#[test]
fn fifty_clients_on_two_keys_are_judged() {
    let load = json!({ "clients": 50, "keys": 2, "pause": "5ms" });
    let crowd = with(&random_faults(3), &["workload"], load);
    // If messages are held throughout a run, some 30 operations overlap on one key, which can exceed the checker's budget.
    let kinds = Vec::from_iter(ChaosKind::ALL.iter().filter(|kind| **kind != ChaosKind::Hold));
    let crowd = with(&crowd, &["chaos", "kinds"], json!(kinds));
    let judged =
        (0..6).map(|seed| run(&crowd, seed, CheckerBudget::default()).properties[0].verdict);
    // If disks hang during all the faults, no client gets an answer before the run ends.
    let (held, idle): (Vec<_>, Vec<_>) = judged.partition(|verdict| *verdict == Finding::Held);
    assert!(held.len() >= 3 && idle.iter().all(|v| *v == Finding::NotExercised), "{idle:?}");
    let planted = with(&crowd, &["mutant"], json!("paxos/minority-quorum"));
    let caught = (0..30).find_map(|seed| run(&planted, seed, CheckerBudget::default()).violation);
    assert_eq!(caught.map(|violation| violation.invariant).as_deref(), Some("A9"));
}
