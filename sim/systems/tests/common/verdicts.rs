//! A run passes only if it did what its file asks, and if its limits could have failed.

use super::{describe, load, run};
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::verdict::{Verdict, VerdictTally, judge};
use interregnum_sim::outcome::{Observed, Outcome};
use serde_json::{Value, json};

#[track_caller]
fn assert_verdict(system: &str, fields: Value, verdict: Verdict, reason: &str) {
    let (_, judgement) = run(system, fields);
    assert_eq!(judgement.verdict, verdict, "{judgement:?}");
    assert!(judgement.reasons[0].contains(reason), "{judgement:?}");
}

#[test]
fn a_start_that_lasts_until_the_calm_phase_is_an_outage() {
    let fields = json!({ "duration": "100ms", "expect": { "unserved": "20ms" } });
    assert_verdict("paxos", fields, Verdict::Failed, "no client was served for");
}

#[test]
fn a_limit_on_outages_must_be_shorter_than_the_time_that_is_watched() {
    let fields = |limit| json!({ "duration": "2s", "expect": { "unserved": limit } });
    assert_verdict("paxos", fields("2s"), Verdict::Inconclusive, "could not be exceeded");
    assert_eq!(run("paxos", fields("1s")).1.verdict, Verdict::Passed);
    let mut without_quorum = fields("1s");
    without_quorum["faults"] = json!([{ "at": "0s", "crash": { "target": "majority" } }]);
    assert_verdict("paxos", without_quorum, Verdict::Inconclusive, "no client waited");
    let mut brief_quorum = json!({ "duration": "8s", "expect": { "unserved": "3s" } });
    brief_quorum["faults"] = json!([{ "at": "2s", "crash": { "target": "majority" } }]);
    assert_verdict("paxos", brief_quorum, Verdict::Inconclusive, "clients could be served for");
}

#[test]
fn a_failover_that_the_calm_phase_cuts_short_satisfies_no_limit() {
    let faults = json!([{ "at": "9s", "crash": { "target": "leader" } }]);
    let changes = json!({ "at_most": { "leader_changes_after_start": 0 } });
    for expect in [json!({ "unserved": "2.1s" }), changes] {
        let fields = json!({ "cluster": { "nodes": 5 }, "faults": faults, "expect": expect });
        assert_verdict("election", fields, Verdict::Inconclusive, "make `duration` longer");
    }
}

#[test]
fn a_limit_on_a_time_must_be_shorter_than_the_run() {
    for (system, name) in [("paxos", "max_ms_without_leader"), ("recovery", "stood_still_us")] {
        let fields = json!({ "duration": "1s", "expect": { "at_most": { name: 1_000_000_000 } } });
        assert_verdict(system, fields, Verdict::Inconclusive, "longer than the run can last");
    }
}

#[test]
fn a_limit_on_a_count_that_nothing_produces_is_refused() {
    let limit = |name: &str| json!({ "expect": { "at_most": { name: 0 } } });
    for system in interregnum_systems::registry().iter() {
        for name in ["probe:nothing", "deviations"] {
            let mistakes = load(system.id(), limit(name)).unwrap_err();
            assert!(mistakes.contains("so the limit cannot fail"), "{mistakes}");
        }
    }
    let mistakes = load("paxos", limit("probe:paxos/quarantine")).unwrap_err();
    assert!(mistakes.contains("did you mean `paxos/quarantined`"), "{mistakes}");
    for name in ["probe:paxos/quarantined", "snapshots_taken", "A2"] {
        let mut fields = limit(name);
        assert!(load("election", fields.clone()).is_err(), "{name} needs the log as the substrate");
        fields["settings"] = json!({ "substrate": "paxos" });
        load("election", fields).unwrap();
    }
}

#[test]
fn random_faults_must_have_an_effect() {
    let chaos = |kinds| json!({ "chaos": { "for": "2s", "kinds": kinds } });
    let mistakes = load("paxos", chaos(json!(["lost-write"]))).unwrap_err();
    assert!(mistakes.starts_with("chaos.kinds: `paxos` claims to survive none"), "{mistakes}");
    let warnings =
        describe(&load("paxos", chaos(json!(["crash", "lost-write"]))).unwrap().warnings);
    assert!(warnings.starts_with("chaos.kinds[1]: `paxos` does not claim"), "{warnings}");
    let brief = json!({ "duration": "1s", "chaos": { "for": "1us", "kinds": ["loss", "delay"] } });
    assert_verdict("paxos", brief, Verdict::Inconclusive, "no random fault");
}

#[test]
fn a_seed_without_a_random_fault_does_not_count_against_the_others() {
    let chaos = json!({ "duration": "500ms", "chaos": { "for": "450ms", "kinds": ["crash"] } });
    let loaded = load("register", chaos).unwrap();
    let mut all = VerdictTally::new(&loaded.scenario);
    let mut untested = VerdictTally::new(&loaded.scenario);
    let mut untested_count = 0;
    for outcome in (0..40).map(|seed| loaded.prepared.run(seed)) {
        let judgement = judge(&loaded.scenario, &outcome);
        all.add(&judgement);
        if judgement.verdict == Verdict::Inconclusive {
            untested.add(&judgement);
            untested_count += 1;
        }
    }
    assert!(untested_count > 0);
    assert_eq!((all.verdict(), untested.verdict()), (Verdict::Passed, Verdict::Inconclusive));
}

#[test]
fn faults_that_the_duration_cuts_short_get_a_warning() {
    let faults = json!([{ "at": "1s", "for": "5s", "crash": { "target": "leader" } }]);
    let fields = json!({ "duration": "2s", "chaos": { "for": "30s" }, "faults": faults });
    let warnings = describe(&load("paxos", fields).unwrap().warnings);
    for field in ["`chaos.for` lasts until 30s", "`faults[0].for` lasts until 6s"] {
        assert!(
            warnings.contains(&format!("{field}, but `duration` ends the faults at 2s")),
            "{warnings}"
        );
    }
}

#[test]
fn faults_that_a_search_ignores_get_a_warning() {
    let fields = json!({ "explore": { "bounds": { "timers": 1 } }, "chaos": { "for": "1s" } });
    let warnings = describe(&load("paxos", fields).unwrap().warnings);
    assert!(warnings.starts_with("chaos: a search ignores"), "{warnings}");
}

#[test]
fn a_planted_bug_that_never_acted_is_not_tested() {
    let fields = json!({ "duration": "1s", "mutant": "paxos/failed-sync-forgiven" });
    assert_verdict("paxos", fields, Verdict::Inconclusive, "the planted bug never acted");
}

#[test]
fn beyond_is_advised_only_if_an_invariant_is_judged_then() {
    let faults =
        json!([{ "at": "1s", "for": "200ms", "blank_disk": { "target": { "nodes": [1, 2] } } }]);
    let mut fields = json!({ "duration": "2s", "faults": faults });
    assert_verdict("paxos", fields.clone(), Verdict::Inconclusive, "in `beyond`");
    assert_verdict("recovery", fields.clone(), Verdict::Inconclusive, "claims none of the");
    fields["beyond"] = json!(["blank-disk"]);
    assert_eq!(run("paxos", fields.clone()).1.verdict, Verdict::Passed);
    assert_verdict("recovery", fields, Verdict::Inconclusive, "no invariant was judged");
}

#[test]
fn changes_of_leader_can_be_counted_without_the_start() {
    let workload = json!({ "clients": 1, "pause": "1s" });
    let quiet = load("paxos", json!({ "workload": workload })).unwrap();
    let counts: Vec<_> = (0..100).map(|seed| quiet.prepared.run(seed).counts).collect();
    assert!(counts.iter().any(|counts| counts["leader_changes"] > 1));
    assert!(counts.iter().all(|counts| counts["leader_changes_after_start"] == 0));
    let faults = json!([{ "at": "2s", "for": "2s", "crash": { "target": "leader" } }]);
    let expect = json!({ "at_most": { "leader_changes_after_start": 0 } });
    assert_verdict(
        "paxos",
        json!({ "faults": faults, "expect": expect }),
        Verdict::Failed,
        "too many",
    );
}

/// No event shows that a request to a shared disk was lost, but the loss still excuses a wait.
#[test]
fn lost_calls_and_disk_requests_end_a_stable_period() {
    let network = json!({ "loss": "90%" });
    let (outcome, _) = run(
        "disk-paxos",
        json!({ "network": network, "duration": "10m", "workload": { "clients": 1 } }),
    );
    assert!(!outcome.is_failed(), "{:?}", outcome.violation);
    let bound = outcome.properties.iter().filter_map(|property| property.bound_ns).max().unwrap();
    assert!(outcome.latency.unserved_ns > bound, "{:?} {bound}", outcome.latency.unserved());
}

#[test]
fn a_range_may_have_a_few_runs_that_have_missed_something() {
    let loaded = load("register", json!({ "duration": "500ms" })).unwrap();
    let passed = loaded.prepared.run(0);
    let verdict_with = |change: fn(&mut Outcome), count: usize| {
        let mut odd = passed.clone();
        change(&mut odd);
        let mut tally = VerdictTally::new(&loaded.scenario);
        for outcome in std::iter::repeat_n(&odd, count).chain(std::iter::repeat(&passed)).take(20) {
            tally.add(&judge(&loaded.scenario, outcome));
        }
        tally.verdict()
    };
    let no_invariant: fn(&mut Outcome) = |outcome| outcome.properties.clear();
    let rare_case: fn(&mut Outcome) = |outcome| {
        for property in &mut outcome.properties {
            property.exercised = 0;
        }
    };
    let undecided: fn(&mut Outcome) = |outcome| outcome.properties[0].verdict = Finding::Unknown;
    let cut_short: fn(&mut Outcome) =
        |it| it.observed = Observed::Inconclusive("too many events".into());
    for (change, most) in [(rare_case, 19), (no_invariant, 10), (undecided, 1), (cut_short, 0)] {
        assert_eq!(verdict_with(change, most), Verdict::Passed);
        assert_eq!(verdict_with(change, most + 1), Verdict::Inconclusive);
    }
}

#[test]
fn a_later_proof_does_not_excuse_the_wait_before_it() {
    let loss = json!({ "at": "2s", "loss": { "ratio": "90%" } });
    let crash = json!({ "at": "18s", "crash": { "target": "majority" } });
    let fields = json!({ "faults": [loss, crash], "duration": "20s" });
    assert_verdict("paxos", fields, Verdict::Inconclusive, "clients waited for longer");
}

#[test]
fn nodes_that_refuse_the_settings_of_each_other_fail_no_run() {
    let lease = |grant| json!({ "lease": { "grant": grant, "guard": "2ms" } });
    let fields = json!({
        "cluster": { "nodes": 3 }, "settings": lease("900ms"), "node_settings": [{ "nodes": [0], "settings": lease("300ms") }],
        "faults": [{ "at": "3s", "crash": { "target": { "node": 1 } } }], "calm": { "healed": [0, 2] }, "duration": "10s",
    });
    assert_verdict("paxos", fields, Verdict::Inconclusive, "may be due to `node_settings`");
}

#[test]
fn a_listed_fault_waits_for_a_holder_of_its_role_and_so_does_one_that_refers_to_it() {
    let crash = json!({ "at": "0s", "for": "1s", "crash": { "target": "leader" } });
    let cut =
        json!({ "at": "1ms", "for": "2s", "loss": { "ratio": "100%", "target": { "fault": 0 } } });
    let loaded = load("paxos", json!({ "faults": [crash, cut], "duration": "5s" })).unwrap();
    assert_eq!(loaded.prepared.run(0).idle_faults, [0; 0]);
}

#[test]
fn a_dead_resource_causes_no_outage_and_keeps_no_limit_on_service() {
    let fields = json!({
        "cluster": { "nodes": 3 }, "workload": { "clients": 2 }, "duration": "15s",
        "network": { "delay": { "min": "100us", "mean": "200us" } }, "disks": { "sync": { "min": "100us", "mean": "200us" } },
        "faults": [{ "at": "5s", "crash": { "target": { "node": 0 } } }], "expect": { "at_least": { "time_with_service": "95%" } },
    });
    let loaded = load("election", fields).unwrap();
    let outcome = loaded.prepared.run(20_726);
    let service = outcome.measures.as_ref().unwrap().get("time_with_service").unwrap();
    assert!(service.value > 980_000, "{service:?}");
    let judgement = judge(&loaded.scenario, &outcome);
    assert_eq!(judgement.verdict, Verdict::Inconclusive, "{judgement:?}");
    assert!(judgement.reasons[0].contains("stopped store"), "{judgement:?}");
}
