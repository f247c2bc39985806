//! Tests the system in the simulator: the mistakes in settings, and the cost of a fault.

use crate::support::{assert_refused, held, property, run, scenario_of, seeds, with};
use serde_json::{Value, json};

pub(super) fn scenario(nodes: u8, faults: Value) -> Value {
    let fields = json!({ "cluster": { "nodes": nodes }, "faults": faults, "duration": "8s" });
    scenario_of("recovery", &fields)
}

#[test]
fn mistakes_name_the_field() {
    let values = [
        ("settings.ranks", json!(1)),
        ("settings.ranks", json!(5)),
        ("settings.keepers", json!(0)),
        ("settings.log.batch", json!(0)),
        ("settings.checkpoint_every", json!(0)),
        ("settings.beat", json!("0ms")),
        ("workload.clients", json!(1_001)),
    ];
    assert_refused(&with(&scenario(4, json!([])), "settings.ranks", json!(4)), &values);
}

/// One fault must cost exactly one new epoch. Any further epoch would be an unnecessary recovery.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn one_fault_costs_one_epoch() {
    for part in [None, Some("manager"), Some("proxy"), Some("program"), Some("library")] {
        let target = part.map_or(json!({ "node": 1 }), |part| json!({ "node": 1, "part": part }));
        let faults = json!([{ "at": "4s", "for": "30ms", "crash": { "target": target } }]);
        let mut scenario = scenario(4, faults);
        // Without a spare, all nodes are healed in the calm phase, so that no node is replaced then.
        scenario["settings"] = json!({ "ranks": 4 });
        for seed in seeds(1) {
            let outcome = held(&scenario, seed);
            assert_eq!(outcome.counts["epochs"], 2, "{part:?}, seed {seed}");
        }
    }
}

/// The ranks do not need the proxy of a spare, so the job goes on without a recovery.
#[test]
fn a_crashed_proxy_of_a_spare_costs_nothing() {
    let target = json!({ "node": 3, "part": "proxy" });
    let faults = json!([{ "at": "4s", "for": "100ms", "crash": { "target": target } }]);
    let mut job = scenario(4, faults);
    job["calm"] = json!({ "healed": [0, 1, 2, 3] });
    for seed in 0..5 {
        let outcome = held(&job, seed);
        assert_eq!(outcome.counts["epochs"], 1, "seed {seed}");
    }
}

/// n0 rightly accuses n1, which has crashed. This must not count against n0 when its own program crashes later.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_node_that_crashes_once_keeps_its_rank() {
    let crash = |at, for_, target| json!({ "at": at, "for": for_, "crash": { "target": target } });
    let program = json!({ "node": 0, "part": "program" });
    let faults = [crash("4s", "1s", json!({ "node": 1 })), crash("8s", "30ms", program)];
    let mut job = scenario(6, json!(faults));
    job["settings"] = json!({ "ranks": 3 });
    job["duration"] = json!("12s");
    job["calm"] = json!({ "healed": [0, 1, 2, 3, 4, 5] });
    for seed in 0..5 {
        let outcome = held(&job, seed);
        assert_eq!((outcome.counts["epochs"], outcome.counts["replaced"]), (3, 1), "seed {seed}");
    }
}

/// The service of a node is down, so the other nodes consider the node dead and stop. The node's proxy goes on alone
/// and rightly accuses them.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_stopped_node_may_be_accused() {
    for kind in ["crash", "pause"] {
        let target = json!({ "target": { "node": 2, "part": "manager" } });
        let job = scenario(4, json!([{ "at": "4s", "for": "5s", kind: target }]));
        for seed in 0..5 {
            held(&job, seed);
        }
    }
}

#[test]
fn reports_show_workers_and_lost_steps() {
    let scenario = scenario(4, json!([{ "at": "4s", "crash": { "target": { "node": 1 } } }]));
    let outcome = run(&scenario, 1);
    let [recoveries, _] = &Vec::from_iter(outcome.tables.iter())[..] else {
        panic!("{:?}", outcome.tables)
    };
    let [row] = &recoveries.rows[..] else { panic!("{:?}", recoveries.rows) };
    assert_eq!(row.len(), recoveries.columns.len());
    assert_eq!(row[7], outcome.counts["lost_steps"].to_string());
    let lanes: Vec<_> = outcome.lanes.iter().filter(|lane| lane.name.starts_with("rank")).collect();
    assert_eq!(lanes.len(), 3);
    for (rank, lane) in lanes.into_iter().enumerate() {
        let [before, after] = &lane.terms[..] else { panic!("{:?}", lane.terms) };
        let (ended, why) = before.ended.clone().expect("it ended");
        assert_eq!(why, if rank == 1 { "replaced" } else { "rolled back" });
        assert!(ended < after.from_ns);
        let lost: Vec<_> = lane.stretches.iter().filter(|s| s.what.contains("lost")).collect();
        assert!(
            lost.iter().all(|stretch| stretch.to_ns <= ended && stretch.from_ns > before.from_ns)
        );
        assert_eq!(lost.len(), 1);
    }
}

/// Bad sectors destroy checkpoints: first on one of the two nodes that have a copy, then on both. The second case
/// happens when the next epoch has formed but does not work yet.
#[test]
fn work_may_be_lost_only_with_both_copies() {
    let crash = |at| json!({ "at": at, "for": "100ms", "crash": { "target": { "node": 0 } } });
    let run_with_damage = |nodes: Value, at| {
        let target = json!({ "target": { "nodes": nodes }, "records": "checkpoint" });
        let bad_sector = json!({ "at": at, "for": "1s", "bad_sector": target });
        let mut job = scenario(4, json!([bad_sector, crash("4500ms"), crash("4930ms")]));
        job["settings"] = json!({ "checkpoint_every": 40 });
        let outcome = held(&job, 0);
        let lost_steps = outcome.counts.get("lost_steps").copied().unwrap_or_default();
        (property(&outcome, "FS12").exercised, lost_steps)
    };
    let (exercised, lost) = run_with_damage(json!([1]), "4400ms");
    assert!(exercised > 0 && lost <= 80, "{exercised} {lost}");
    let (_, lost) = run_with_damage(json!([1, 2]), "4890ms");
    assert!(lost > 80, "{lost}");
}

/// Both copies of one part of the newest state are damaged. The job still has the stable state before it.
#[test]
fn damage_to_the_newest_state_leaves_the_one_before() {
    let bad_sector =
        json!({ "target": { "nodes": [1, 2] }, "records": "checkpoint", "highest": 2 });
    let crash = json!({ "target": { "node": 0, "part": "program" } });
    let mut job = scenario(
        4,
        json!([
            { "at": "4400ms", "for": "1s", "bad_sector": bad_sector },
            { "at": "4500ms", "for": "100ms", "crash": crash },
        ]),
    );
    job["calm"] = json!({ "healed": [0, 1, 2, 3] });
    for seed in 0..5 {
        let outcome = held(&job, seed);
        let lost = outcome.counts.get("lost_steps").copied().unwrap_or_default();
        assert!(
            lost <= 30,
            "seed {seed}: {lost} steps are lost, with 10 steps per checkpoint interval"
        );
    }
}

/// The disk of the node that takes over a rank is slow. The others wait for the node and do not accuse it.
#[test]
fn a_slow_replacement_is_not_accused() {
    let slow = json!({ "target": { "node": 3 }, "extra": { "min": "150ms", "mean": "150ms" } });
    let crash = json!({ "target": { "node": 1 } });
    let mut job = scenario(
        4,
        json!([
            { "at": "3900ms", "for": "4s", "slow_disk": slow },
            { "at": "4s", "for": "10s", "crash": crash },
        ]),
    );
    job["calm"] = json!({ "healed": [0, 2, 3] });
    for seed in 0..5 {
        let outcome = held(&job, seed);
        assert_eq!(outcome.counts["epochs"], 2, "seed {seed}");
    }
}

/// A service has just ended its proxy when a fault prevents the proxy from starting again. The proxy did not crash, but
/// this still counts as a fault of its node.
#[test]
fn a_prevented_start_counts_as_a_fault() {
    let crash = |at, for_, node| {
        let target = json!({ "node": node, "part": "proxy" });
        json!({ "at": at, "for": for_, "crash": { "target": target } })
    };
    let mut job = scenario(4, json!([crash("4s", "10ms", 2), crash("4050ms", "8s", 1)]));
    job["settings"] = json!({ "ranks": 4 });
    job["duration"] = json!("14s");
    for seed in 0..5 {
        let outcome = held(&job, seed);
        let accused = property(&outcome, "FS16");
        assert!(accused.exercised > 5, "{seed}: {}", accused.exercised);
    }
}

/// The contributions of a node are lost, and a proxy accuses the node. The proxy's own service is paused and passes the
/// accusation on much later.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_accusation_may_be_passed_on_late() {
    let lost =
        json!({ "target": { "node": 2 }, "ratio": "100%", "only": { "class": "contribute" } });
    let lost = json!({ "at": "4s", "for": "1s", "loss": lost });
    let target = json!({ "node": 1, "part": "manager" });
    let pause = json!({ "at": "4600ms", "for": "14s", "pause": { "target": target } });
    let mut job = scenario(4, json!([lost, pause]));
    job["settings"] = json!({ "ranks": 4 });
    job["duration"] = json!("20s");
    for seed in 0..5 {
        let outcome = held(&job, seed);
        let accused = property(&outcome, "FS16");
        assert!(accused.exercised > 0, "{seed}");
    }
}

/// Node 1 is cut off, accuses the others and is paused. It repeats the accusation after more epochs than FS16 remembers.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_accusation_may_be_repeated_hundreds_of_epochs_later() {
    let cut_off = json!({ "target": { "node": 1 }, "ratio": "100%" });
    let beats = json!({ "class": "beat", "peer": { "nodes": [2] } });
    let lost_beats = json!({ "target": { "node": 3 }, "ratio": "100%", "only": beats });
    let faults = json!([
        { "at": "2s", "for": "500ms", "loss": cut_off },
        { "at": "2500ms", "for": "75s", "pause": { "target": { "node": 1, "part": "manager" } } },
        { "at": "3s", "for": "70s", "loss": lost_beats },
    ]);
    let mut job = scenario(5, faults);
    job["settings"] = json!({ "ranks": 4 });
    job["duration"] = json!("80s");
    assert!(property(&held(&job, 0), "FS16").exercised > 400);
}

/// The log is slow to form an epoch, and a member restarts meanwhile. The director restarts too, so the epoch lasts until
/// the ranks accuse that member.
#[test]
fn a_member_that_restarted_before_its_epoch_was_formed_may_be_accused() {
    let crash = |at, target| json!({ "at": at, "for": "5ms", "crash": { "target": target } });
    let faults = json!([
        crash("4s", json!({ "node": 3, "part": "program" })),
        { "at": "4050ms", "for": "250ms", "clog": { "only": { "class": "log" } } },
        crash("4250ms", json!({ "node": 3 })),
        crash("4250ms", json!("director")),
    ]);
    let mut job = scenario(4, faults);
    job["settings"] = json!({ "ranks": 4, "keepers": 3, "elects_director": true });
    for seed in 2..4 {
        assert!(property(&held(&job, seed), "FS16").exercised > 1, "seed {seed}");
    }
}

/// The syncs end long after their fault. Only then can the log elect a leader.
#[test]
fn a_sync_that_outlasts_its_fault_explains_an_election() {
    let slow = json!({ "target": "all", "extra": { "min": "8s", "mean": "8s" } });
    let mut job = scenario(3, json!([{ "at": "2s", "for": "500ms", "slow_disk": slow }]));
    job["settings"] = json!({ "ranks": 3 });
    job["duration"] = json!("14s");
    for seed in 0..4 {
        assert_eq!(held(&job, seed).counts["epochs"], 2, "seed {seed}");
    }
}

/// A service launches a proxy only after the end of the old one, of which it learns after all notices of that proxy.
#[test]
fn a_held_notice_does_not_block_a_healed_node() {
    let hold = json!({
        "target": { "node": 1 },
        "ratio": "100%",
        "extra": { "min": "100s", "mean": "100s" },
        "only": { "links": "parts" },
    });
    let crash = json!({ "target": { "node": 0, "part": "program" } });
    let faults = json!([
        { "at": "2s", "for": "100ms", "hold": hold },
        { "at": "3s", "for": "10ms", "crash": crash },
    ]);
    let mut job = scenario(3, faults);
    job["settings"] = json!({ "ranks": 3 });
    assert_eq!(property(&held(&job, 0), "FL1").exercised, 1);
}

/// The notices of the first step arrive after all processes have restarted, and the service knows no epoch yet.
#[test]
fn a_proxy_that_was_not_launched_continues_no_work() {
    let hold = json!({
        "target": { "node": 1 },
        "ratio": "30%",
        "extra": { "min": "2s", "mean": "2s" },
        "only": { "links": "parts" },
    });
    let faults = json!([
        { "at": "0s", "for": "2s", "hold": hold },
        { "at": "2s", "for": "1ms", "crash": { "target": "all" } },
        { "at": "2s", "for": "2s", "partition": { "isolate": { "node": 1 } } },
    ]);
    let mut job = scenario(3, faults);
    job["settings"] = json!({ "ranks": 3 });
    for seed in 0..3 {
        assert!(held(&job, seed).counts.contains_key("probe:recovery/stale-connect"));
    }
}

/// The service could not read the number of its start, and pauses before it halts. Its next start will succeed.
#[test]
fn a_service_that_is_about_to_halt_can_be_healed() {
    let errors = json!({ "target": { "node": 1 }, "ratio": "100%", "only": "read" });
    let pause = json!({ "target": { "node": 1, "part": "manager" }, "after_effects": 1 });
    let faults = json!([
        { "at": "10ms", "disk_error": errors },
        { "at": "20ms", "for": "100ms", "crash": { "target": { "node": 1 } } },
        { "at": "50ms", "pause": pause },
    ]);
    let mut job = scenario(3, faults);
    job["settings"] = json!({ "ranks": 3 });
    assert_eq!(property(&held(&job, 0), "FL1").exercised, 1);
}

/// The requests of a proxy arrive after all processes have restarted. The new library must not carry them out.
#[test]
fn a_proxy_that_was_not_launched_connects_no_library() {
    let hold = json!({
        "target": { "node": 1 },
        "ratio": "20%",
        "extra": { "min": "1s", "mean": "1s" },
        "only": { "links": "parts" },
    });
    let faults = json!([
        { "at": "2s", "for": "1s", "hold": hold },
        { "at": "3s", "for": "1ms", "crash": { "target": "all" } },
    ]);
    let mut job = scenario(3, faults);
    job["settings"] = json!({ "ranks": 3 });
    let counts = (0..10).map(|seed| held(&job, seed).counts);
    assert!(counts.filter(|it| it.contains_key("probe:recovery/stale-connect")).count() >= 2);
}

/// The planted bug keeps choosing nodes that cannot reach each other, although n0 and n4 could go on.
#[test]
fn idle_spares_that_are_down_do_not_excuse_a_dead_job() {
    let faults = json!([
        { "at": "20s", "power_loss": { "target": { "nodes": [5, 6] } } },
        { "at": "30s", "partition": { "from": { "nodes": [0, 1, 4] }, "to": { "nodes": [2, 3] } } },
        { "at": "40s", "pause": { "target": { "node": 1, "part": "program" } } },
    ]);
    let mut job = scenario(7, faults);
    job["settings"] = json!({ "step": "1s", "beat": "1s", "task": 2, "checkpoint_every": 2, "ranks": 2, "keepers": 1 });
    job["workload"] = json!({ "clients": 1, "pause": "1s" });
    job["duration"] = json!("7m");
    held(&job, 1);
    job["mutant"] = json!("recovery/forgets-conflicts");
    assert_eq!(run(&job, 1).violation.unwrap().invariant, "FL1");
}
