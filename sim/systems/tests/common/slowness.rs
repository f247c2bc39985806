//! Each system serves under constant slowness, and a run without service is no pass.

use super::run;
use crate::support::{from_file, judged, passed, with};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::outcome::{Caveat, Outcome, Untested};
use serde_json::{Value, json};

fn slow_links(millis: u64) -> Value {
    json!({ "at": "5s", "delay": { "extra": format!("{millis}ms") } })
}

fn slow_disks(millis: u64, target: &Value) -> Value {
    json!({ "at": "5s", "slow_disk": { "target": target, "extra": format!("{millis}ms") } })
}

fn busy_nodes(millis: u64) -> Value {
    json!({ "at": "5s", "slow": { "target": "all", "times": 2, "per_message": format!("{millis}ms") } })
}

fn longest_outage_after(outcome: &Outcome, seconds: u64) -> u64 {
    let outages = outcome.latency.outages.iter().filter(|it| it.at_ns >= seconds * 1_000_000_000);
    outages.map(|outage| outage.lasted_ns).max().unwrap_or(0)
}

/// The end of a run may cut a long wait short. Returns true if a run that is twice as long leaves no doubt about its first half.
fn ends_its_wait_in_time(system: &str, fields: &Value) -> bool {
    let (outcome, judgement) = run(system, with(fields, "duration", json!("6m")));
    let is_late_wait = |caveat: &Caveat| {
        caveat.untested == Some(Untested::Wait { has_proof: false })
            && caveat.at_ns > 180_000_000_000
    };
    match judgement.verdict {
        Verdict::Passed => true,
        Verdict::Inconclusive => {
            judgement.reasons.len() == outcome.caveats.iter().filter(|it| is_late_wait(it)).count()
        }
        Verdict::Failed => false,
    }
}

#[test]
#[ignore = "takes minutes (.ci/nightly slow-system-tests)"]
fn every_system_serves_under_slowness_or_names_its_obstacle() {
    let mut systems = Vec::from(
        ["register", "paxos", "disk-paxos"].map(|it| ("election", json!({ "substrate": it }))),
    );
    for system in ["paxos", "paxos-lease", "register", "disk-paxos", "leadership", "recovery"] {
        systems.push((system, json!({})));
    }
    let mut unexplained = Vec::new();
    for (system, settings) in systems {
        for (nodes, factor) in [(3, 1), (3, 3), (5, 1), (5, 3)] {
            let nodes = if system == "recovery" { nodes.max(4) } else { nodes };
            let shares_disks = system == "disk-paxos" || settings["substrate"] == "disk-paxos";
            let disks =
                json!({ "nodes": Vec::from_iter(0..nodes + if shares_disks { 3 } else { 0 }) });
            let mut faults =
                vec![slow_links(40 * factor), slow_links(150 * factor), busy_nodes(3 * factor)];
            // Leases use their disks only when a node starts.
            if system != "paxos-lease" {
                faults.extend([slow_disks(150 * factor, &disks), slow_disks(600 * factor, &disks)]);
            }
            let restart = json!({ "at": "25s", "for": "1s", "crash": { "target": "all" } });
            for faults in faults.iter().flat_map(|slow| [json!([slow]), json!([slow, restart])]) {
                let fields = json!({ "cluster": { "nodes": nodes }, "settings": settings, "faults": faults, "duration": "3m" });
                let (outcome, judgement) = run(system, fields.clone());
                let is_overloaded =
                    outcome.caveats.iter().any(|it| it.untested == Some(Untested::Load));
                let names_obstacle = |reason: &String| {
                    reason.contains("the lease is too short")
                        || reason.contains("cannot carry the load")
                };
                let is_excused = judgement.verdict == Verdict::Inconclusive
                    && (is_overloaded
                        || names_obstacle(&judgement.reasons[0])
                        || ends_its_wait_in_time(system, &fields));
                if judgement.verdict != Verdict::Passed && !is_excused {
                    unexplained.push(format!("{system} {fields}: {judgement:?}"));
                }
            }
        }
    }
    assert!(unexplained.is_empty(), "{}", unexplained.join("\n"));
}

#[test]
fn a_lease_that_is_too_short_is_named_with_both_times() {
    let fields = |grant| json!({ "settings": { "grant": grant }, "faults": [slow_links(600)], "duration": "30s" });
    let (_, judgement) = run("paxos-lease", fields("2s"));
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    let reason = &judgement.reasons[0];
    for part in ["can be used for 1.996s", "takes up to 4.832s", "`settings.grant`"] {
        assert!(reason.contains(part), "{reason}");
    }
    assert_eq!(run("paxos-lease", fields("10s")).1.verdict, Verdict::Passed);
}

#[test]
fn a_dead_cluster_is_no_pass_even_if_the_slowness_ends_before_the_limit() {
    let mut fields = json!({ "faults": [slow_links(150)], "duration": "20s" });
    assert_eq!(run("paxos", fields.clone()).1.verdict, Verdict::Passed);
    fields["mutant"] = json!("paxos/fixed-timing");
    let brief = with(&slow_links(150), "for", json!("12s"));
    let repeated = json!({ "at": "5s", "for": "3s", "every": "3s", "delay": { "extra": "150ms" } });
    let loss = json!({ "at": "0s", "loss": { "ratio": "0.1%" } });
    for faults in [
        json!([slow_links(150)]),
        json!([repeated]),
        // Service under a milder slowness proves nothing.
        json!([brief, slow_links(1)]),
        json!([slow_links(500), loss]),
    ] {
        let (_, judgement) = run("paxos", with(&fields, "faults", faults));
        assert_eq!(judgement.verdict, Verdict::Inconclusive);
        assert!(
            judgement.reasons[0].contains("clients waited for longer than `V1` allows"),
            "{judgement:?}"
        );
    }
}

#[test]
fn a_failover_is_fast_again_after_slowness() {
    let slow = with(&slow_links(400), "for", json!("10s"));
    let crash = json!({ "at": "20s", "crash": { "target": "leader" } });
    let fields =
        json!({ "faults": [slow, crash], "duration": "24s", "workload": { "pause": "100ms" } });
    let outage = longest_outage_after(&run("paxos", fields).0, 19);
    assert!((100_000_000..1_500_000_000).contains(&outage), "{outage}");
}

#[test]
fn a_fast_majority_replaces_its_slow_leader_for_good() {
    let slow = json!({ "at": "3s", "delay": { "target": "leader", "extra": "100ms" } });
    let fields = json!({ "cluster": { "nodes": 5 }, "workload": { "pause": "40ms" }, "faults": [slow], "duration": "14s" });
    let (outcome, judgement) = run("paxos", fields);
    assert_eq!(judgement.verdict, Verdict::Passed, "{judgement:?}");
    assert!(outcome.counts["served"] > 600, "{:?}", outcome.counts);
}

#[test]
fn the_setting_of_timeouts_gives_the_runs_of_the_planted_bugs() {
    let scenario =
        from_file(include_str!("../../../../scenarios/audit/paxos/keeps-slow-leader.json"));
    // The run ends before the planted bugs are caught.
    let scenario = with(&scenario, "duration", json!("14s"));
    let sound = with(&scenario, "mutant", Value::Null);
    for (bug, timeouts) in [("keeps-slow-leader", "keeps-slow-leader"), ("fixed-timing", "fixed")] {
        let planted = judged(&with(&scenario, "mutant", json!(format!("paxos/{bug}"))), 1).0;
        let configured = judged(&with(&sound, "settings", json!({ "timeouts": timeouts })), 1).0;
        assert_eq!(planted.counts["served"], configured.counts["served"], "{timeouts}");
        assert_ne!(planted.counts["served"], judged(&sound, 1).0.counts["served"], "{timeouts}");
    }
}

#[test]
fn a_candidate_for_a_role_that_has_a_leader_is_no_outage() {
    let workload = json!({ "roles": 1, "users": 1, "leaves": "0%", "pause": "1s" });
    let fields = json!({ "workload": workload, "duration": "20s", "expect": { "unserved": "1s" } });
    let (outcome, judgement) = run("leadership", fields);
    assert_eq!(judgement.verdict, Verdict::Passed, "{judgement:?}");
    assert_eq!(longest_outage_after(&outcome, 3), 0);
}

#[test]
fn a_dead_node_keeps_its_role_if_restarted_services_forget_its_silence() {
    let scenario =
        from_file(include_str!("../../../../scenarios/leadership/services-keep-restarting.json"));
    passed(&scenario, 1);
    let forgetful = with(&scenario, "mutant", json!("leadership/fixed-timing"));
    assert!(judged(&forgetful, 1).1.reasons[0].contains("max_ms_without_leader"));
}

#[test]
fn the_result_names_the_slowest_rank_and_the_nodes_for_which_the_job_waits() {
    let row = |faults: Value, title: &str| {
        let fields = json!({ "cluster": { "nodes": 5 }, "settings": { "ranks": 4 }, "faults": faults, "duration": "4s" });
        let tables = run("recovery", fields).0.tables;
        tables.into_iter().find(|table| table.title == title).map(|table| table.rows[0].join(" | "))
    };
    let slow = json!([{ "at": "0s", "slow": { "target": { "node": 1 }, "times": 3 } }]);
    assert!(row(slow, "Slowest rank").unwrap().starts_with("1 | n1 | "));
    assert_eq!(row(json!([]), "Slowest rank"), None);
    let crash = |nodes| json!([{ "at": "2s", "crash": { "target": { "nodes": nodes } } }]);
    let wait = row(crash([1, 2]), "The job waited for nodes").unwrap();
    assert!(wait.ends_with("{n1, n2} | only they have the checkpoint of rank 1"), "{wait}");
    let wait = row(crash([0, 2]), "The job waited for nodes").unwrap();
    assert!(wait.ends_with("{n0, n2} | the job needs 4 nodes, and no spare is left"), "{wait}");
}

#[test]
fn a_spare_that_returns_replaces_a_stuck_node_at_once() {
    let spare_away = json!({ "at": "2s", "for": "38s", "crash": { "target": { "node": 4 } } });
    let stuck = json!({ "at": "4s", "pause": { "target": { "node": 1, "part": "program" } } });
    let settings = json!({ "ranks": 4, "step": "100ms", "beat": "100ms", "task": 10 });
    let fields = json!({ "cluster": { "nodes": 5 }, "settings": settings, "faults": [spare_away, stuck], "duration": "50s" });
    let outage = longest_outage_after(&run("recovery", fields).0, 0);
    assert!((36_000_000_000..44_000_000_000).contains(&outage), "{outage}");
}

#[test]
fn a_group_with_all_nodes_does_not_hide_the_racks() {
    let racks = from_file(include_str!("../../../../scenarios/recovery/rack-loss.json"));
    let with_site = with(&racks, "cluster.groups.site", json!(Vec::from_iter(0..9)));
    passed(&with_site, 1);
}

#[test]
fn a_coordinator_that_hears_nothing_does_not_starve_a_slow_register() {
    let deaf =
        json!({ "at": "0s", "partition": { "from": { "node": 0 }, "to": { "nodes": [1, 2] } } });
    let fields = json!({
        "settings": { "bricks": 1, "tries": 7 },
        "workload": { "blocks": 1, "clients": 2, "staying": 1, "writes": "100%", "pause": "1ms" },
        "faults": [deaf, with(&slow_disks(400, &json!("all")), "at", json!("0s"))],
        "duration": "3m",
    });
    let (_, judgement) = run("register", fields);
    assert_eq!(judgement.verdict, Verdict::Passed, "{judgement:?}");
}

#[test]
#[ignore = "takes seconds (.ci/nightly slow-system-tests)"]
fn eager_candidates_do_not_starve_an_election_on_a_slow_register() {
    let fields = json!({
        "settings": { "substrate": "register", "grant": "1500ms", "check_every": "10ms", "clock_rate_bound_ppm": 100_000 },
        "workload": { "clients": 8, "staying": 1, "pause": "10ms" },
        "network": { "delay": { "min": "1ms", "mean": "4ms" } },
        "clocks": { "rate_ppm": 100_000 },
        "faults": [slow_links(30), slow_disks(3, &json!("all"))],
        "duration": "1m",
    });
    let (_, judgement) = run("election", fields);
    assert_eq!(judgement.verdict, Verdict::Passed, "{judgement:?}");
}

#[test]
#[ignore = "takes seconds (.ci/nightly slow-system-tests)"]
fn clients_spread_out_although_their_requests_are_aborted_in_time() {
    for millis in [130, 170] {
        let fields = json!({
            "workload": { "blocks": 1, "clients": 8, "writes": "100%", "pause": "1ms" },
            "faults": [slow_disks(millis, &json!("all"))],
            "duration": "3m",
        });
        let (outcome, judgement) = run("register", fields);
        assert_eq!(judgement.verdict, Verdict::Passed, "{judgement:?}");
        assert!(outcome.counts["aborted"] > 100, "{:?}", outcome.counts);
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_instance_does_not_sleep_on_after_the_disks_are_fast_again() {
    // With this seed, one instance gives way while its processor has a long timeout, and later instances make that shrink.
    let swarm = from_file(include_str!("../../../../scenarios/disk-paxos/swarm.json"));
    passed(&swarm, 0x7d7_bfb7_5eeb_523a);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn instances_with_long_timeouts_do_not_duel_on_slow_disks() {
    // With this seed, earlier faults have made the timeouts of an instance so long that no answer of the slow disks is late.
    let swarm = from_file(include_str!("../../../../scenarios/disk-paxos/swarm.json"));
    passed(&swarm, 0xaebd_66c7_cede_d0f5);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_former_leader_learns_of_new_periods_during_a_long_backoff() {
    let swarm = from_file(include_str!("../../../../scenarios/election/swarm-disk-paxos.json"));
    passed(&swarm, 0x7d7_bfb7_5eeb_4d1a);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn two_spares_with_broken_disks_do_not_take_turns() {
    let swarm = from_file(include_str!("../../../../scenarios/recovery/swarm.json"));
    passed(&swarm, 0xf65d_0125_c2f3_94a0);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_sound_cluster_is_as_good_as_a_fresh_one_after_a_quiet_period() {
    let swarm = from_file(include_str!("../../../../scenarios/paxos/swarm.json"));
    for seed in [0x2d, 0x5e, 0x6e] {
        let outcome = passed(&swarm, seed);
        assert!(json!(outcome).to_string().contains("one further failover"), "{seed}");
    }
}
