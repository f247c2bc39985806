//! Tests of the simulator's public interface with a toy system.

mod agreement;
mod fault_kinds;
mod host_bugs;
mod system;

use crate::support;
use interregnum_sim::outcome::{Observed, TraceLine};
use interregnum_sim::registry::PreparedScenario;
use serde_json::{Value, json};
use system::ToySystem;

fn prepare(answers_early: bool, scenario: Value) -> Box<dyn PreparedScenario> {
    prepare_system(ToySystem { answers_early, has_one_key: false }, scenario)
}

fn prepare_system(toy: ToySystem, scenario: Value) -> Box<dyn PreparedScenario> {
    support::prepare(toy, &serde_json::from_value(scenario).unwrap())
}

fn base_scenario() -> Value {
    json!({ "version": 1, "title": "toy", "system": "toy", "cluster": { "nodes": 3 } })
}

#[test]
fn every_listed_fault_has_an_effect_and_no_property_fails() {
    let mut scenario = base_scenario();
    scenario["faults"] = json!([
        { "at": "1s", "for": "200ms", "crash": { "target": { "node": 0, "part": "worker" } } },
        { "at": "2s", "for": "900ms", "pause": { "target": { "node": 1, "part": "worker" } } },
        { "at": "3s", "for": "500ms", "partition": {
            "from": { "node": 2 }, "to": { "node": 3 } } },
        { "at": "4s", "for": "500ms", "crash": {
            "target": { "node": 0, "part": "agent" }, "after_effects": 2 } },
        { "at": "5s", "for": "500ms", "power_loss": { "target": { "nodes": [1, 3] } } },
        { "at": "6s", "for": "500ms", "pause": {
            "target": { "any": "worker" }, "after_effects": 0 } },
    ]);
    let outcome = prepare(false, scenario).run(1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert_eq!(outcome.idle_faults, [0_usize; 0]);
    for name in ["noticed", "told-exit", "erased", "probe:toy/worker-remembers"] {
        let count = outcome.counts.get(name).copied().unwrap_or_default();
        assert_eq!(count > 0, name != "erased", "{name}");
    }
}

#[test]
fn every_fault_of_a_shared_disk_has_an_effect_and_no_property_fails() {
    let disk = json!({ "node": 3 });
    let whole_disk = json!({ "target": disk });
    let all_operations = json!({ "target": disk, "ratio": "100%" });
    let all_of_one_node = json!({ "target": disk, "ratio": "100%", "from": { "node": 1 } });
    let slow = json!({
        "target": disk, "from": { "node": 2 }, "extra": { "min": "20ms", "mean": "30ms" } });
    let cut_off = json!({ "target": disk, "from": { "nodes": [0, 2] } });
    let faults = [
        ("disk_error", all_of_one_node),
        ("slow_disk", slow),
        ("hung_disk", cut_off.clone()),
        ("dead_disk", cut_off),
        ("full_disk", whole_disk.clone()),
        ("lost_write", all_operations.clone()),
        ("misdirected_write", all_operations.clone()),
        ("stale_read", all_operations),
        ("rot", whole_disk.clone()),
        ("bad_sector", whole_disk.clone()),
        ("torn_write", whole_disk.clone()),
        ("blank_disk", whole_disk),
    ];
    let mut scenario = base_scenario();
    let scheduled = (1..).zip(&faults).map(|(second, (kind, what))| {
        let mut fault = json!({ "at": format!("{second}s"), "for": "600ms" });
        fault[*kind] = what.clone();
        fault
    });
    scenario["faults"] = scheduled.collect();
    let prepared = prepare(false, scenario);
    let mut effects = std::collections::BTreeMap::new();
    for seed in 0..10 {
        let outcome = prepared.run(seed);
        assert_eq!(outcome.observed, Observed::Held, "{seed}: {:?}", outcome.violation);
        for count in &outcome.faults {
            *effects.entry(count.kind.clone()).or_insert(0) += count.bit;
        }
    }
    for (kind, _) in faults {
        // In half of the runs, a power failure finds an unsynced write. All other faults have an effect in every run.
        let min_effects = if kind == "torn_write" { 3 } else { 10 };
        assert!(
            effects.get(kind).is_some_and(|count| *count >= min_effects),
            "{kind}: {effects:?}"
        );
    }
}

#[test]
fn the_watchdog_resets_a_node_whose_worker_is_paused() {
    let mut scenario = base_scenario();
    scenario["faults"] = json!([
        { "at": "2s", "for": "2s", "pause": { "target": { "node": 1, "part": "worker" } } },
    ]);
    let mut resets = 0;
    prepare(false, scenario)
        .trace(1, &mut |line: TraceLine| resets += u32::from(line.what == "Watchdog"));
    assert_eq!(resets, 2, "agent and worker restart together");
}

#[test]
fn random_faults_reveal_only_the_planted_bug() {
    assert_only_the_bug_fails(0..10);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn many_more_random_faults_reveal_only_the_planted_bug() {
    assert_only_the_bug_fails(10..200);
}

fn assert_only_the_bug_fails(seeds: std::ops::Range<u64>) {
    let mut scenario = base_scenario();
    scenario["chaos"] = json!({ "for": "10s" });
    let correct = prepare(false, scenario.clone());
    let faulty = prepare(true, scenario);
    for seed in seeds {
        let outcome = correct.run(seed);
        assert_eq!(outcome.observed, Observed::Held, "seed {seed}: {:?}", outcome.violation);
        assert_eq!(outcome, correct.run(seed), "seed {seed}");
        assert_eq!(faulty.run(seed).observed, Observed::Violated, "seed {seed}");
    }
}
