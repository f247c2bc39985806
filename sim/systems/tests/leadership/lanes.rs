//! Tests the reasons that reports give for the time in which a role had no leader.

use super::scenario;
use crate::support::{from_file, held, run};
use serde_json::json;

const CUT_OFF: &str = include_str!("../../../../scenarios/leadership/watcher-cut-off.json");

/// Clients on an isolated node still wait for the role in the log, and may be elected.
#[test]
fn reports_name_elected_clients_that_were_not_reached() {
    let scenario = from_file(CUT_OFF);
    let mut seconds = 0;
    for seed in 0..6 {
        let outcome = held(&scenario, seed);
        let role = outcome.lanes.iter().find(|lane| lane.name == "role 0").expect("a role");
        let reasons = role.time_without_holder(outcome.virtual_ns);
        seconds += reasons.get("elected but not reached").map_or(0, |ns| ns / 1_000_000_000);
        if seconds > 5 {
            break;
        }
    }
    assert!(seconds > 5, "{seconds}");
}

#[test]
fn a_program_with_the_library_gives_up_a_moved_role_for_that_reason() {
    let fields = json!({
        "settings": { "library": true },
        "workload": { "roles": 1, "moves": "10%", "leaves": "0%" },
        "duration": "4s",
    });
    let outcome = run(&scenario(&fields), 1);
    let role = outcome.lanes.iter().find(|lane| lane.name == "role 0").expect("a role");
    let reasons: Vec<_> = role.terms.iter().filter_map(|term| term.ended.as_ref()).collect();
    assert!(reasons.len() > 3 && reasons.iter().all(|(_, why)| why == "moved"), "{reasons:?}");
}

/// The leader of the role is paused for good, and the run spends its events before the role has another leader.
#[test]
fn a_run_that_ends_early_shows_that_a_deadline_has_passed() {
    let holder = json!({ "target": { "holder": { "role": 0 } } });
    let fields = json!({
        "workload": { "roles": 1, "leaves": "0%" },
        "faults": [{ "at": "2s", "pause": holder }, { "at": "2s", "loss": { "ratio": "100%" } }],
        "duration": "60s",
        "max_events": 5_000,
    });
    let outcome = run(&scenario(&fields), 1);
    assert!((8..60).contains(&(outcome.virtual_ns / 1_000_000_000)), "{}", outcome.virtual_ns);
    let role = outcome.lanes.iter().find(|lane| lane.name == "role 0").expect("a role");
    assert!(
        role.time_without_holder(outcome.virtual_ns).contains_key("deadline passed"),
        "{role:?}"
    );
}
