//! Tries each single fault in rings and trees of several shapes. The job must blame that node or link, and no other one.

use crate::support::{held, scenario_of};
use serde_json::{Value, json};

const RANK_COUNT: u8 = 7;

/// Returns the change of nodes in each recovery of a job with one fault.
fn changes(fanout: u8, fault: &Value) -> Vec<String> {
    let mut fault = fault.clone();
    fault["at"] = json!("2s");
    let fields = json!({
        "cluster": { "nodes": RANK_COUNT + 2 },
        "settings": { "ranks": RANK_COUNT, "fanout": fanout, "watchers": 1, "keepers": 3, "step": "50ms", "checkpoint_every": 4 },
        "workload": { "clients": 0 },
        "faults": [fault],
        "duration": "16s",
        "calm": { "healed": Vec::from_iter(0..RANK_COUNT + 2) },
    });
    let outcome = held(&scenario_of("recovery", &fields), 1);
    let recoveries = outcome.tables.iter().filter(|table| table.title == "Recoveries");
    recoveries.flat_map(|table| &table.rows).map(|row| row[5].clone()).collect()
}

fn replaced(node: u8) -> Vec<String> {
    vec![format!("{{n{RANK_COUNT}}} in place of {{n{node}}}")]
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn only_the_sick_node_loses_its_rank() {
    for fanout in [1, 2, 8] {
        for node in [0, 2, 6] {
            let target = json!({ "node": node });
            for fault in [
                json!({ "crash": { "target": target } }),
                json!({ "pause": { "target": { "node": node, "part": "program" } } }),
                json!({ "hung_disk": { "target": target } }),
                json!({ "slow": { "target": target, "times": 3 } }),
            ] {
                assert_eq!(changes(fanout, &fault), replaced(node), "fanout {fanout}: {fault}");
            }
        }
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_sick_edge_of_the_tree_costs_one_of_its_ends() {
    for (fanout, parent, child) in [(1, 3, 4), (2, 0, 1), (2, 2, 6), (8, 0, 5)] {
        let [from, to] = [parent, child].map(|node| json!({ "node": node }));
        for fault in [
            json!({ "partition": { "from": from, "to": to } }),
            json!({ "partition": { "from": to, "to": from } }),
            json!({ "delay": { "target": from, "extra": "100ms", "only": { "peer": to } } }),
            json!({ "loss": { "target": from, "ratio": "100%", "only": { "peer": to, "class": "contribute" } } }),
        ] {
            let found = changes(fanout, &fault);
            assert!([replaced(parent), replaced(child)].contains(&found), "{fault}: {found:?}");
        }
    }
}

#[test]
fn the_events_of_a_job_grow_linearly() {
    let events = |nodes: u8| {
        let settings = json!({ "step": "1s", "beat": "500ms", "task": 2, "checkpoint_every": 2 });
        let fields =
            json!({ "cluster": { "nodes": nodes }, "settings": settings, "duration": "20s" });
        held(&scenario_of("recovery", &fields), 1).events
    };
    assert!(events(64) < 5 * events(16));
}

#[test]
fn a_cut_edge_is_noticed_long_before_a_step_would_be_late() {
    let cut = json!({ "at": "30s", "partition": { "from": { "node": 5 }, "to": { "node": 2 } } });
    let fields = json!({
        "cluster": { "nodes": 7 },
        "settings": { "ranks": 6, "fanout": 2, "watchers": 1, "keepers": 1, "step": "20s", "beat": "500ms" },
        "workload": { "clients": 0 },
        "faults": [cut],
        "duration": "75s",
    });
    assert_eq!(held(&scenario_of("recovery", &fields), 1).counts["epochs"], 2);
}

#[test]
fn the_root_reaches_the_only_keeper_through_another_node() {
    let faults = json!([
        { "at": "1s", "for": "1s", "crash": { "target": { "node": 0, "part": "proxy" } } },
        { "at": "4s", "partition": { "from": { "node": 2 }, "to": { "node": 0 } } },
    ]);
    let fields = json!({
        "cluster": { "nodes": 3 }, "settings": { "ranks": 2, "keepers": 1 }, "faults": faults, "duration": "12s",
    });
    let outcome = held(&scenario_of("recovery", &fields), 1);
    let longest_wait = outcome.measures.unwrap().get("longest_wait").unwrap().value;
    assert!(longest_wait < 6_000_000_000, "{longest_wait}");
}
