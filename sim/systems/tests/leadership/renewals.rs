//! Tests that the renewals in the log do not grow with the number of roles. A node has one session for all of its
//! clients.

use super::scenario;
use crate::support::prepare;
use interregnum_sim::outcome::{Observed, TraceLine};
use serde_json::json;
use std::collections::BTreeSet;

/// Returns the number of renewals in a log of 9 nodes after six seconds with this number of roles.
fn renewal_count(roles: u32) -> usize {
    let fields = json!({
        "cluster": { "nodes": 9 },
        "workload": { "roles": roles, "users": 55, "pause": "1s", "leaves": "0%" },
        "duration": "6s",
    });
    let mut renewals = BTreeSet::new();
    let mut led_roles = BTreeSet::new();
    let mut sink = |line: TraceLine| {
        if line.kind == "written"
            && let Some(at) = line.what.find("Renew {")
        {
            renewals.insert(line.what[at..].to_owned());
        }
        if line.kind == "noticed"
            && let Some(at) = line.what.find("Elected { life")
        {
            led_roles.extend(line.what[at..].split(", ").nth(1).map(str::to_owned));
        }
    };
    let outcome = prepare(&scenario(&fields)).trace(1, &mut sink);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert!(
        led_roles.len() * 10 > roles as usize * 5,
        "only {} of {roles} roles were led",
        led_roles.len()
    );
    renewals.len()
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn renewals_do_not_grow_with_the_number_of_roles() {
    assert_same_renewals(&[10, 100]);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-system-tests)"]
fn a_thousand_roles_need_no_more_renewals() {
    assert_same_renewals(&[10, 100, 1_000]);
}

fn assert_same_renewals(role_counts: &[u32]) {
    let counts: Vec<_> = role_counts.iter().copied().map(renewal_count).collect();
    println!("renewals with {role_counts:?} roles: {counts:?}");
    let few = counts.iter().min().unwrap();
    let many = counts.iter().max().unwrap();
    assert!(*few > 100 && many - few <= few / 10, "{counts:?}");
}
