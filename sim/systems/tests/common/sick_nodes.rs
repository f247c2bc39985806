//! A cluster with sick nodes does at least half the work that it would do if those nodes were dead.

use crate::support::{built_in_system, held, judged, load, merged, scenario_of, seeds, with};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::Verdict;
use serde_json::{Value, json};

/// These classes name kinds of faults, and no messages.
const NO_MESSAGES: [&str; 3] = ["old-replies", "withheld-replies", "reads-only"];
/// These classes of messages carry the work of a role's holder, and none of its renewals.
const ONLY_WORK: [(&str, &str); 3] =
    [("election", "Upper"), ("leadership", "act"), ("leadership", "acted")];

/// Returns the faults that leave a node unable to do some part of its work.
fn failures(scenario: &Value, target: &Value) -> Vec<Value> {
    let mut faults = vec![
        json!({ "hung_disk": { "target": target } }),
        json!({ "full_disk": { "target": target } }),
        json!({ "pause": { "target": target } }),
        json!({ "partition": { "from": target, "to": "all" } }),
        json!({ "partition": { "from": "all", "to": target } }),
    ];
    for class in built_in_system(scenario).description().message_classes {
        if !NO_MESSAGES.contains(class) {
            faults.push(json!({ "loss": { "target": target, "ratio": "100%", "only": { "class": class } } }));
        }
    }
    faults
}

/// Returns the faults with which the holder of a role may still renew it.
fn slownesses(target: &Value) -> Vec<Value> {
    vec![
        json!({ "slow_disk": { "target": target, "extra": "300ms" } }),
        json!({ "slow_disk": { "target": target, "extra": "5s" } }),
        json!({ "slow": { "target": target, "times": 5 } }),
        json!({ "slow": { "target": target, "times": 50 } }),
        json!({ "delay": { "target": target, "extra": "100ms" } }),
        json!({ "delay": { "target": target, "extra": "2s" } }),
        json!({ "loss": { "target": target, "ratio": "10%" } }),
        json!({ "loss": { "target": target, "ratio": "50%" } }),
        json!({ "duplication": { "target": target, "ratio": "50%" } }),
    ]
}

fn run_with(scenario: &Value, fault: &Value, seed: u64) -> Outcome {
    let fault = merged(fault.clone(), &json!({ "at": "3s" }));
    held(&merged(scenario.clone(), &json!({ "faults": [fault] })), seed)
}

/// Returns the goodput of a job, or else the number of served calls.
fn work(outcome: &Outcome) -> u64 {
    let goodput =
        outcome.measures.clone().and_then(|measures| Some(measures.get("goodput")?.value));
    goodput.unwrap_or_else(|| outcome.counts["served"])
}

/// Returns true if a node that the target names or lists has held a role of the system for most of the run.
fn has_kept_role(outcome: &Outcome, target: &Value) -> bool {
    let mut terms = outcome.own_lanes().into_iter().flat_map(|lane| &lane.terms);
    terms.any(|term| {
        let until_ns = term.ended.as_ref().map_or(outcome.virtual_ns, |(at_ns, _)| *at_ns);
        let is_listed = |nodes: &Vec<Value>| nodes.contains(&json!(term.node));
        2 * (until_ns - term.from_ns) > outcome.virtual_ns
            && target["nodes"].as_array().is_none_or(is_listed)
    })
}

fn assert_promise(system: &str, fields: &Value, targets: &[Value]) {
    let scenario = scenario_of(system, fields);
    let may_keep_roles = ["election", "leadership", "paxos-lease"].contains(&system);
    let mut shortfalls = Vec::new();
    for target in targets {
        for seed in seeds(2) {
            let dead = work(&run_with(&scenario, &json!({ "crash": { "target": target } }), seed));
            assert!(dead > 0, "{system} cannot work without {target}");
            let slow_faults = slownesses(target);
            for fault in failures(&scenario, target).iter().chain(&slow_faults) {
                let outcome = run_with(&scenario, fault, seed);
                let class = fault["loss"]["only"]["class"].as_str().unwrap_or_default();
                let can_renew = slow_faults.contains(fault) || ONLY_WORK.contains(&(system, class));
                let is_excused = may_keep_roles && can_renew && has_kept_role(&outcome, target);
                if 2 * work(&outcome) < dead && !is_excused {
                    shortfalls.push(format!(
                        "seed {seed}, {fault}: {}, and {dead} if dead",
                        work(&outcome)
                    ));
                }
            }
        }
    }
    assert!(shortfalls.is_empty(), "{system}:\n{}", shortfalls.join("\n"));
}

fn five_nodes(workload: &Value) -> Value {
    json!({ "cluster": { "nodes": 5 }, "workload": workload, "duration": "40s" })
}

fn job(nodes: u8, on_loss: &str, duration: &str) -> Value {
    json!({
        "cluster": { "nodes": nodes }, "workload": { "clients": 1, "pause": "1s" }, "duration": duration,
        "settings": { "ranks": 6, "step": "200ms", "checkpoint_every": 20, "beat": "200ms", "on_loss": on_loss },
    })
}

fn nodes(nodes: &[u8]) -> Value {
    json!({ "nodes": nodes })
}

#[test]
#[ignore = "takes minutes (.ci/nightly slow-system-tests)"]
fn sick_nodes_cost_a_log_or_a_register_no_more_than_dead_ones() {
    let fields = five_nodes(&json!({ "clients": 3, "pause": "100ms" }));
    assert_promise(
        "paxos",
        &fields,
        &[json!("leader"), json!({ "any": "follower" }), nodes(&[3, 4])],
    );
    assert_promise("register", &fields, &[nodes(&[1]), nodes(&[1, 4])]);
    // The first three nodes are processors. They compete with each other, so the death of two would only help the third.
    let fields = merged(fields, &json!({ "cluster": { "nodes": 3 }, "settings": { "disks": 5 } }));
    assert_promise("disk-paxos", &fields, &[nodes(&[0]), nodes(&[3]), nodes(&[4, 7])]);
}

#[test]
#[ignore = "takes minutes (.ci/nightly slow-system-tests)"]
fn sick_nodes_cost_an_election_no_more_than_dead_ones() {
    let fields = five_nodes(&json!({ "pause": "100ms" }));
    assert_promise("paxos-lease", &fields, &[json!("holder"), nodes(&[3, 4])]);
    let one_role = five_nodes(&json!({ "pause": "100ms", "roles": 1, "leaves": "0%" }));
    assert_promise("leadership", &one_role, &[json!("log-leader"), nodes(&[3, 4])]);
    assert_promise("election", &fields, &[json!("leader"), nodes(&[3, 4])]);
}

#[test]
#[ignore = "takes minutes (.ci/nightly slow-system-tests)"]
fn sick_nodes_cost_a_job_no_more_than_dead_ones() {
    let targets = [nodes(&[0]), nodes(&[5]), json!("leader"), nodes(&[1, 4])];
    assert_promise("recovery", &job(8, "spares", "3m"), &targets);
    // A job without spares tries its sick nodes again, ever more rarely.
    assert_promise("recovery", &job(6, "shrink", "6m"), &[nodes(&[0]), nodes(&[1, 4])]);
}

#[test]
#[ignore = "takes minutes (.ci/nightly slow-system-tests)"]
fn without_faults_no_job_changes_its_nodes_and_no_leader_changes() {
    let delay = json!({ "min": "1ms", "mean": "3ms" });
    let fields = json!({ "cluster": { "nodes": 5 }, "network": { "delay": delay }, "clocks": { "rate_ppm": 400 }, "duration": "10s" });
    for seed in seeds(200) {
        assert_eq!(
            held(&scenario_of("recovery", &fields), seed).counts["epochs"],
            1,
            "seed {seed}"
        );
        let log = held(&scenario_of("paxos", &fields), seed);
        assert_eq!(log.counts["leader_changes_after_start"], 0, "seed {seed}");
    }
}

#[test]
fn a_scenario_can_require_work_beside_sick_nodes() {
    let fields = json!({
        "cluster": { "nodes": 3 }, "workload": { "clients": 1, "pause": "1s" },
        "faults": [{ "at": "1s", "pause": { "target": { "node": 1 } } }],
        "expect": { "at_least": { "work_while_sick": 30 } },
    });
    for (duration, verdict) in [("5s", Verdict::Inconclusive), ("200s", Verdict::Passed)] {
        let scenario = with(&scenario_of("register", &fields), "duration", json!(duration));
        assert_eq!(load(&scenario).warnings, []);
        assert_eq!(judged(&scenario, 1).1.verdict, verdict, "{duration}");
    }
}

#[test]
fn a_job_that_is_slow_everywhere_keeps_its_nodes() {
    let outcome = run_with(
        &scenario_of("recovery", &job(8, "spares", "40s")),
        &json!({ "slow": { "target": "all", "times": 3 } }),
        1,
    );
    assert_eq!(outcome.counts["epochs"], 1);
}
