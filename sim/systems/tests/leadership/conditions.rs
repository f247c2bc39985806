//! Tests that the service passes under unusual conditions: one node, a small window, a slow or lossy network.

use super::scenario;
use crate::support::{constant, held, scenario_of, seeds, warnings};
use serde_json::{Value, json};

fn assert_holds(fields: &Value, seeds: std::ops::Range<u64>) {
    for seed in seeds {
        held(&scenario(fields), seed);
    }
}

#[test]
fn the_library_works_on_one_node() {
    let pause = json!({ "target": { "node": 0 }, "after_effects": 1 });
    let fields = json!({
        "cluster": { "nodes": 1 },
        "settings": { "library": true },
        "faults": [{ "at": "5s", "for": "500ms", "pause": pause }],
        "duration": "60s",
    });
    assert_holds(&fields, 0..3);
}

#[test]
fn renewals_leave_room_for_requests_in_a_window_of_one() {
    let fields = json!({
        "cluster": { "nodes": 3 },
        "settings": { "log": { "window": 1 } },
        "duration": "40s",
    });
    assert_holds(&fields, seeds(1));
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn requests_leave_room_for_renewals_in_a_window_of_one() {
    assert_no_session_expires_behind_requests(6, 4);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-system-tests)"]
fn the_requests_of_many_users_leave_room_for_renewals_in_a_window_of_one() {
    assert_no_session_expires_behind_requests(30, 20);
}

/// Runs users that ask for more changes than the slow log can order.
fn assert_no_session_expires_behind_requests(roles: u32, users: u32) {
    let fields = json!({
        "cluster": { "nodes": 3 },
        "settings": { "log": { "window": 1 } },
        "workload": { "roles": roles, "users": users, "pause": "5s", "leaves": "50%" },
        "disks": { "sync": constant("1s") },
        "network": { "delay": constant("100ms") },
        "duration": "100s",
    });
    let outcome = held(&scenario(&fields), 0);
    let terms = outcome.lanes.iter().flat_map(|lane| &lane.terms);
    let reasons: Vec<_> = terms.filter_map(|term| term.ended.as_ref()).collect();
    assert!(reasons.len() > 3, "{reasons:?}");
    assert!(reasons.iter().all(|(_, why)| why != "deadline passed"), "{reasons:?}");
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn a_request_may_wait_for_the_log_to_repeat_a_lost_message() {
    let fields = json!({
        "cluster": { "nodes": 3 },
        "settings": { "beat": "50ms", "log": { "heartbeat": { "min": "3s", "max": "3s" } } },
        "workload": { "pause": "1s", "leaves": "20%", "watchers": 1 },
        "network": { "loss": "2%" },
        "duration": "400s",
    });
    assert_holds(&fields, 0..1);
}

#[test]
fn a_sync_that_outlasts_its_fault_is_not_blamed_on_the_service() {
    let slow_disk = json!({ "target": "all", "extra": constant("30s") });
    let fields = json!({
        "cluster": { "nodes": 3 },
        "workload": { "users": 1, "pause": "200ms", "priorities": 3, "leaves": "20%" },
        "faults": [{ "at": "2s", "for": "1s", "slow_disk": slow_disk }],
        "duration": "40s",
    });
    assert_holds(&fields, 0..1);
}

#[test]
fn users_act_on_a_slow_network() {
    let fields = json!({ "network": { "delay": constant("300ms") }, "duration": "30s" });
    let outcome = held(&scenario(&fields), 0);
    assert!(outcome.counts["acted"] > 10, "{:?}", outcome.counts);
}

#[test]
fn no_answer_is_due_without_users_or_to_users_that_give_up() {
    assert_holds(&json!({ "workload": { "users": 0 }, "duration": "1s" }), 0..1);
    let impatient = json!({
        "cluster": { "nodes": 3 },
        "workload": { "leaves": "100%" },
        "network": { "delay": constant("300ms") },
        "duration": "5s",
    });
    assert_holds(&impatient, 0..3);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn every_role_gets_a_leader_although_the_log_is_slower_than_its_users() {
    let fields = json!({
        "settings": { "log": { "window": 1 } },
        "workload": { "users": 6, "roles": 9 },
        "disks": { "sync": constant("1s") },
        "duration": "30s",
    });
    assert_holds(&fields, 0..1);
}

#[test]
fn a_window_that_cannot_renew_all_sessions_is_warned_of() {
    let warnings = |nodes: u8| {
        let fields = json!({
            "cluster": { "nodes": nodes },
            "settings": { "log": { "window": 1 } },
            "disks": { "sync": constant("1s") },
        });
        warnings(&scenario(&fields))
    };
    assert_eq!(warnings(30), ["settings.log.window"]);
    assert!(warnings(9).is_empty());
}

#[test]
fn a_client_that_yields_between_two_status_messages_makes_a_new_request() {
    let fields = json!({
        "cluster": { "nodes": 2 },
        "settings": { "log": { "clock_rate_bound_ppm": 20000 } },
        "workload": { "leaves": "0%", "moves": "100%", "periods": "50%", "priorities": 1 },
        "network": { "delay": constant("1ms") },
        "disks": { "sync": { "min": "750us", "mean": "1ms", "max": "2ms" } },
        "clocks": { "rate_ppm": 20000 },
        "duration": "10s",
        "chaos": { "for": "10s" },
    });
    assert_holds(&fields, 2020..2021);
}

/// Node 1 proposes to move its role home, and then becomes the leader of the log. A forwarded copy of the proposal reaches
/// it just after a restart, and after more epochs than V4 remembers.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_late_copy_of_a_move_home_is_not_a_new_proposal() {
    let hold = |at, extra| {
        let only = json!({ "class": "propose" });
        let hold =
            json!({ "target": "all", "ratio": "100%", "extra": constant(extra), "only": only });
        json!({ "at": at, "for": "1s", "hold": hold })
    };
    let fields = json!({
        "cluster": { "nodes": 3 },
        "settings": { "homes": "2s" },
        "workload": { "roles": 3, "users": 3, "leaves": "100%", "pause": "5ms" },
        "faults": [
            hold("4s", "2s"),
            { "at": "5s", "for": "1s", "pause": { "target": "log-leader" } },
            hold("6s", "12s"),
            { "at": "17s", "for": "10ms", "crash": { "target": "all" } },
        ],
        "duration": "20s",
    });
    assert_holds(&fields, 18..19);
}

/// Held requests arrive after their roles were deleted. They elect clients that have since left the roles or restarted.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_client_that_a_late_request_elects_need_not_keep_the_role() {
    let only = json!({ "class": "propose" });
    let hold = json!({ "target": "all", "ratio": "50%", "extra": constant("40s"), "only": only });
    let hold = json!({ "at": "1s", "for": "2s", "hold": hold });
    let crash = json!({ "at": "4s", "for": "10ms", "crash": { "target": "all" } });
    for faults in [json!([hold]), json!([hold, crash])] {
        let fields = json!({
            "cluster": { "nodes": 3 },
            "workload": { "roles": 100, "users": 1, "leaves": "100%", "pause": "500ms" },
            "faults": faults,
            "duration": "50s",
        });
        assert_holds(&fields, 0..1);
    }
}

/// Each entry takes half a second, which is too short to replace the log's leader. The backlog then outlasts a failover.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn requests_may_wait_behind_a_sick_leader_with_a_small_window() {
    let delay = json!({ "target": "log-leader", "extra": "500ms", "only": { "class": "accept" } });
    let fields = json!({
        "cluster": { "nodes": 3 },
        "settings": { "log": { "window": 2, "batch": 1 } },
        "workload": { "roles": 8, "users": 4, "watchers": 0, "priorities": 3, "moves": "10%", "leaves": "30%",
                      "periods": "100%", "period": "100ms" },
        "network": { "delay": "1ms" },
        "faults": [{ "at": "3s", "delay": delay }],
        "duration": "90s",
    });
    let outcome = held(&scenario_of("leadership", &fields), 1);
    let longest = outcome.latency.outages.iter().map(|outage| outage.lasted_ns).max();
    assert!(longest > Some(17_760_000_000), "no outage exceeds the limit without a sick node");
}
