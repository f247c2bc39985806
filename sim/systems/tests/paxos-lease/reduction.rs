//! A test of reducing failing runs.

use interregnum_sim::campaign::reduction::reduce_run;
use interregnum_sim::campaign::signature::Signature;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::judge;
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::scenario::Scenario;
use interregnum_systems::paxos_lease::register;
use serde_json::json;

/// This bug violates L2 in two ways. A reduced run must fail in the same way as the original.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_reduced_run_fails_in_the_same_way() {
    assert_eq!(reduce_failures(1).len(), 1);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn different_failures_stay_different_when_they_are_reduced() {
    let mut signatures = reduce_failures(12);
    signatures.sort();
    signatures.dedup();
    assert!(signatures.len() > 1, "all runs failed in the same way: {signatures:?}");
}

/// Reduces up to `count` failing runs, and requires that each keeps its signature. Returns the signatures.
fn reduce_failures(count: usize) -> Vec<Signature> {
    let isolate_holder =
        |at: &str| json!({ "at": at, "for": "900ms", "partition": { "isolate": "holder" } });
    let scenario: Scenario = serde_json::from_value(json!({
        "version": 1, "title": "t", "system": "paxos-lease",
        "mutant": "paxos-lease/held-from-receipt",
        "cluster": { "nodes": 3 }, "settings": { "grant": "600ms" },
        "workload": { "clients": 6, "pause": "20ms", "releases": "0%" },
        "network": { "delay": { "min": "1ms", "mean": "30ms", "max": "60ms" } },
        "faults": [isolate_holder("2s"), isolate_holder("4s"), isolate_holder("6s")],
        "duration": "8s"
    }))
    .expect("a scenario");
    let subject = register();
    let prepared = subject.prepare(&scenario).expect("it can be run");
    let signature =
        |outcome: &Outcome| Signature::new(&scenario, outcome, &judge(&scenario, outcome));
    let mut signatures = Vec::new();
    // About one seed in sixteen fails in the rarer way, and 16 is the first.
    for seed in 10..22 {
        let failed = prepared.run(seed);
        let Ok(reduced) = reduce_run(&*subject, &scenario, &failed, &NoMonitor) else { continue };
        assert_eq!(signature(&reduced.outcome), signature(&failed), "seed {seed}");
        signatures.push(signature(&failed));
        if signatures.len() == count {
            break;
        }
    }
    signatures
}
