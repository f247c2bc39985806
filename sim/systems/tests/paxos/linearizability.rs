//! Tests of A9 by what clients see alone, without any other check.

use super::runs::random_faults;
use crate::support::{decode, prepare_for, with, with_only_check};
use interregnum_paxos::PaxosSystem;
use interregnum_paxos::internals::SequentialMap;
use interregnum_paxos::properties::A9;
use interregnum_sim::check::linear::CheckerBudget;
use interregnum_sim::check::{Finding, Linearizability};
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::scenario::ChaosKind;
use serde_json::{Value, json};

fn run(scenario: &Value, seed: u64, budget: CheckerBudget) -> Outcome {
    let check = move || Linearizability::new(&A9, SequentialMap, budget);
    prepare_for(&*with_only_check(PaxosSystem, check), scenario).run(seed)
}

#[test]
fn clients_alone_notice_lost_writes() {
    for id in ["paxos/ignores-reported-value", "paxos/minority-quorum", "paxos/acknowledges-early"]
    {
        let planted = with(&random_faults(3), "mutant", json!(id));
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
    let judgement = judge(&decode(&scenario), &spent);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    let why = "A9 could not be decided within the checker's limit (writes never answered: ";
    assert!(judgement.reasons[0].starts_with(why), "{judgement:?}");
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn fifty_clients_on_two_keys_are_judged() {
    let load = json!({ "clients": 50, "keys": 2, "pause": "5ms" });
    let crowd = with(&random_faults(3), "workload", load);
    // If messages are held throughout a run, some 30 operations overlap on one key, which can exceed the checker's budget.
    let kinds = Vec::from_iter(ChaosKind::GENERAL.iter().filter(|kind| **kind != ChaosKind::Hold));
    let crowd = with(&crowd, "chaos.kinds", json!(kinds));
    let judged =
        (0..6).map(|seed| run(&crowd, seed, CheckerBudget::default()).properties[0].verdict);
    // If disks hang during all the faults, no client gets an answer before the run ends.
    let (held, idle): (Vec<_>, Vec<_>) = judged.partition(|verdict| *verdict == Finding::Held);
    assert!(held.len() >= 3 && idle.iter().all(|v| *v == Finding::NotExercised), "{idle:?}");
    let planted = with(&crowd, "mutant", json!("paxos/minority-quorum"));
    let caught = (0..30).find_map(|seed| run(&planted, seed, CheckerBudget::default()).violation);
    assert_eq!(caught.map(|violation| violation.invariant).as_deref(), Some("A9"));
}
