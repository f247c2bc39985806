//! Tests of Disk Paxos in the simulator: reductions do not change the results of a search, and nodes share the same
//! disks.

// The library itself has no tests, so this file is compiled here with its own.
#[expect(dead_code, reason = "only the library uses the other items")]
#[path = "../../src/disk_paxos/checks/recent_instances.rs"]
mod recent_instances;
mod runs;

use crate::support::{decode, mistakes, prepare, scenario_of};
use interregnum_sim::explore::NoWatcher;
use interregnum_sim::explore::cluster::{SearchOptions, SearchReport};
use interregnum_sim::scenario::search::{ExploreSettings, Reductions};
use serde_json::{Value, json};

/// Searches a cluster with one disk, in which two clients propose different values for the same instance.
fn search(processors: u8, crashes: u8, reductions: Reductions) -> SearchReport {
    search_within(processors, json!({ "clients": 2, "calls": 1, "crashes": crashes }), reductions)
}

fn search_within(processors: u8, bounds: Value, reductions: Reductions) -> SearchReport {
    let fields = json!({
        "cluster": { "nodes": processors },
        "settings": { "disks": 1 },
        "explore": { "bounds": bounds },
    });
    let scenario = scenario_of("disk-paxos", &fields);
    let explore = ExploreSettings { reductions, ..decode(&scenario).explore.expect("bounds") };
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("threads");
    let options = SearchOptions {
        explore: &explore,
        deep: false,
        decisions: true,
        memory_bytes: u64::MAX,
        pool: &pool,
        watch: &NoWatcher,
    };
    prepare(&scenario).explore(options).expect("a search")
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn reductions_do_not_change_decisions() {
    assert_same_decisions(1, 1, &Reductions::FOR_COMPARISON);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn reductions_do_not_change_the_decisions_of_two_processors() {
    let [_, single @ ..] = Reductions::FOR_COMPARISON;
    assert_same_decisions(2, 0, &single);
}

/// Requires that searches with these fewer reductions reach the same decisions as a search with all reductions.
fn assert_same_decisions(processors: u8, crashes: u8, fewer_reductions: &[Reductions]) {
    let reduced = search(processors, crashes, Reductions::ALL);
    assert!(reduced.complete && reduced.decided.len() > 2);
    for reductions in fewer_reductions {
        let larger = search(processors, crashes, *reductions);
        assert!(larger.complete && larger.states >= reduced.states, "{reductions:?}");
        assert_eq!(larger.decided, reduced.decided, "{reductions:?}");
    }
}

#[test]
fn all_nodes_must_use_the_same_disks_and_slots() {
    let mistakes = |own: Value| {
        let fields = json!({ "node_settings": [{ "nodes": [1], "settings": own }] });
        mistakes(&scenario_of("disk-paxos", &fields))
    };
    for name in ["disks", "kept_instances"] {
        assert_eq!(mistakes(json!({ name: 5 })), [format!("node_settings[0].settings.{name}")]);
    }
    assert_eq!(mistakes(json!({ "retry": "2s" })), [""; 0]);
}

#[test]
fn a_result_gives_the_calls_that_were_searched() {
    let report = search_within(1, json!({ "clients": 1, "calls": 9 }), Reductions::ALL);
    assert_eq!((report.bounds.clients, report.bounds.calls), (1, 4));
}
