//! Tests of changes of members: the operator, its targets, the calm phase and the reduction.

use crate::support::{
    decode, from_file, held, judged, mistakes, passed, prepare, scenario_of, with,
};
use interregnum_sim::campaign::reduction::reduce_run;
use interregnum_sim::outcome::Observed;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::registry::{Registry, load_scenario};
use interregnum_sim::run::monitor::NoMonitor;
use serde_json::{Value, json};

const SWARM: &str = include_str!("../../../../scenarios/paxos/swarm-members.json");

/// Returns a scenario with three members and two spares.
fn changing(changes: &Value, faults: &Value) -> Value {
    let workload = json!({ "members": { "spares": 2, "changes": changes } });
    let fields = json!({ "cluster": { "nodes": 5 }, "workload": workload, "duration": "4s" });
    with(&scenario_of("paxos", &fields), "faults", faults.clone())
}

fn replacement() -> Value {
    json!({ "at": "1s", "add": 1, "remove": { "node": 0 } })
}

#[test]
fn the_layer_for_changes_can_be_requested_without_a_change() {
    let scenario = |members: Value| {
        scenario_of("paxos", &json!({ "workload": { "members": members }, "duration": "1s" }))
    };
    let named = held(&scenario(json!({ "changeable": true })), 1);
    assert_eq!(named.fingerprint, held(&scenario(json!({})), 1).fingerprint);
    assert_eq!(
        mistakes(&scenario(json!({ "changeable": false }))),
        ["workload.members.changeable"]
    );
}

#[test]
fn faults_aim_at_the_nodes_and_the_beginning_of_a_change() {
    let faults = json!([
        { "at": "0s", "for": "1s", "when": { "seam": "change" }, "pause": { "target": "added" } },
        { "at": "2s", "for": "1s", "crash": { "target": "removed" } },
    ]);
    let outcome = passed(&changing(&json!([replacement()]), &faults), 1);
    assert_eq!(outcome.counts["member_changes"], 1);
    let [added, removed] = &outcome.scripted[..] else { panic!("{:?}", outcome.scripted) };
    assert!(added.whom.contains("n3") && added.at_ns == Some(1_000_000_000), "{added:?}");
    assert!(removed.whom.contains("n0"), "{removed:?}");
}

#[test]
fn the_calm_phase_heals_old_and_new_members_of_an_open_change() {
    let all_new = json!([{ "at": "2s", "add": 2, "remove": { "nodes": [0, 1, 2] } }]);
    let cut = json!([{ "at": "1s", "partition": { "groups": [{ "node": 0 }, { "node": 1 }, { "node": 2 }] } }]);
    for seed in 0..4 {
        let healed = held(&changing(&all_new, &cut), seed).calm.unwrap().healed.unwrap();
        assert!(healed.len() >= 4 && healed.ends_with(&[3, 4]), "{healed:?}");
    }
}

#[test]
fn a_change_without_an_effect_is_inconclusive() {
    let later = |change: Value| json!([replacement(), with(&change, "at", json!("3s"))]);
    for (changes, reason) in [
        (later(json!({ "add": 2 })), "too few unused spares"),
        (later(json!({ "remove": { "node": 0 } })), "named no member"),
        (later(json!({ "remove": "all" })), "too few members"),
        (json!([replacement(), { "at": "1s", "add": 1 }]), "another change came first"),
    ] {
        let (_, judgement) = judged(&changing(&changes, &json!([])), 1);
        assert_eq!(judgement.verdict, Verdict::Inconclusive, "{reason}");
        assert!(judgement.reasons[0].contains(reason), "{judgement:?}");
    }
    let alone = json!({ "cluster": { "nodes": 1 }, "workload": { "members": { "random": 3 } } });
    let (_, judgement) = judged(&scenario_of("paxos", &alone), 1);
    assert!(judgement.reasons[0].contains("no change was completed"), "{judgement:?}");
}

#[test]
fn mistakes_name_the_change_or_the_systems_that_have_changes() {
    let registry = Registry::new()
        .with(interregnum_paxos::register())
        .with(interregnum_systems::register::register());
    let sound = changing(&json!([replacement()]), &json!([]));
    let none = json!([]);
    let idle = json!({ "faults": [{ "at": "1s", "crash": { "target": "removed" } }] });
    for (scenario, expected) in [
        (with(&sound, "system", json!("register")), "these systems can: `paxos`"),
        (with(&sound, "workload.members.spares", json!(5)), "expected fewer than 5"),
        (changing(&json!([{ "at": "1s", "add": 3 }]), &none), "changes[0].add"),
        (changing(&json!([{ "at": "1s" }]), &none), "changes nothing"),
        (changing(&json!([{ "at": "9s", "add": 1 }]), &none), "the run ends at 4s"),
        (changing(&json!([{ "at": "1s", "remove": { "fault": 3 } }]), &none), "no fault 3"),
        (scenario_of("paxos", &idle), "add `workload.members`"),
    ] {
        let mistakes = load_scenario(scenario.to_string().as_bytes(), &registry).err();
        assert!(format!("{mistakes:?}").contains(expected), "{expected}: {mistakes:?}");
    }
}

#[test]
fn changes_written_out_give_the_same_run() {
    // The limit after the faults, and so the length of some runs, depends on whether disks may be slow or damaged.
    let disk_faults = json!([
        { "at": "0s", "for": "1ms", "slow_disk": { "target": { "node": 0 }, "extra": "1ms" } },
        { "at": "0s", "for": "1ms", "rot": { "target": { "node": 0 } } },
    ]);
    let mut mixed = changing(&json!([{ "at": "1s", "remove": { "random": 1 } }]), &disk_faults);
    mixed["chaos"] = json!({ "for": "4s" });
    mixed["workload"]["members"]["random"] = json!(3);
    let prepared = prepare(&mixed);
    let mut changes = 0;
    for seed in 0..14 {
        let explicit = prepared.explicit(seed).unwrap();
        let original = prepared.run(seed);
        assert_eq!(explicit.members().random, 0);
        assert_eq!(held(&json!(explicit), seed).fingerprint, original.fingerprint);
        changes += original.counts.get("member_changes").unwrap_or(&0);
    }
    assert!(changes > 10, "{changes}");
}

#[test]
fn a_reduced_failure_has_only_the_spares_that_it_adds() {
    let scenario = with(&from_file(SWARM), "mutant", json!("paxos/era-record-first"));
    let prepared = prepare(&scenario);
    let failed = (0..20).map(|seed| prepared.run(seed)).find(|run| run.observed != Observed::Held);
    let system = interregnum_paxos::register();
    let reduced = reduce_run(&*system, &decode(&scenario), &failed.unwrap(), &NoMonitor).unwrap();
    let members = reduced.scenario.members();
    assert_eq!(reduced.scenario.fault_count(), 1, "{:?}", reduced.scenario);
    assert_eq!(members.spares, members.changes[0].add);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_unreadable_first_era_record_does_no_harm() {
    let planted =
        from_file(include_str!("../../../../scenarios/audit/paxos/unreadable-era-copy-stays.json"));
    let sound = with(&with(&planted, "mutant", json!(null)), "expect", json!({}));
    let prepared = prepare(&planted);
    let failing = (0..40).filter(|seed| prepared.run(*seed).is_failed()).take(3);
    assert_eq!(Vec::from_iter(failing.map(|seed| held(&sound, seed))).len(), 3);
}

#[test]
fn every_era_counts_its_answers_and_judges_liveness() {
    let by_log = changing(&json!([replacement()]), &json!([]));
    let by_lease = with(&by_log, "settings", json!({ "lease": {} }));
    for (scenario, reads) in [(by_log, "reads_by_log"), (by_lease, "reads_by_lease")] {
        let outcome = held(&scenario, 1);
        let count = |name: &str| outcome.counts.get(name).copied().unwrap_or(0);
        let answers = count("commands_answered") + count("reads_by_lease") + count("reads_by_log");
        assert!(count(reads) > 100 && answers >= count("served"), "{:?}", outcome.counts);
    }
    for (bug, property) in [("never-erases", "V7"), ("host-drops-facts", "A2")] {
        let mut scenario = changing(&json!([{ "at": "0s", "add": 1 }]), &json!([]));
        scenario["mutant"] = json!(format!("paxos/{bug}"));
        scenario["settings"] = json!({ "snapshot_every": 50, "retained": 0 });
        assert_eq!(prepare(&scenario).run(1).violation.unwrap().invariant, property);
    }
}

#[test]
fn the_calm_phase_waits_for_each_client_after_a_change() {
    let fields = json!({
        "cluster": { "nodes": 4 }, "settings": { "window": 1 }, "duration": "5s",
        "disks": { "sync": { "min": "20ms", "mean": "30ms" } },
        "workload": { "clients": 60, "pause": "1ms", "reads": "0%",
                      "members": { "spares": 1, "changes": [{ "at": "0s", "add": 1 }] } },
    });
    assert_eq!(held(&scenario_of("paxos", &fields), 1).counts.get("clients_never_served"), None);
}

#[test]
fn takeovers_are_judged_while_clients_pause() {
    // With random loss, only the calm phase is stable.
    for (loss, healed) in [("0%", json!(null)), ("5%", json!(null)), ("5%", json!([0, 1, 2, 3]))] {
        let fields = json!({
            "mutant": "paxos/duels", "workload": { "pause": "10s" }, "network": { "loss": loss }, "duration": "10s",
            "cluster": { "nodes": 5 }, "calm": { "healed": healed },
        });
        let prepared = prepare(&scenario_of("paxos", &fields));
        let shows_it = |seed: &u64| {
            format!("{:?}", prepared.run(*seed).violation).contains("a node takes over")
        };
        // The calm phase ends before the bound if all clients happen to be served at once.
        assert!((0..4).filter(shows_it).count() >= 3, "{fields}");
    }
}
