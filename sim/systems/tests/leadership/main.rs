//! Tests of the system in the simulator, and of the table of roles by itself.

mod conditions;
mod exercised;
mod lanes;
mod members;
mod renewals;
mod search;
mod table;

use crate::support::{from_file, held, mistakes, scenario_of};
use interregnum_sim::registry::{Registry, load_scenario};
use interregnum_systems::leadership::register;
use serde_json::{Value, json};

fn scenario(fields: &Value) -> Value {
    scenario_of("leadership", fields)
}

#[test]
fn clusters_of_any_size_have_leaders() {
    for nodes in [1, 2, 4] {
        let fields = json!({ "cluster": { "nodes": nodes }, "duration": "8s" });
        let outcome = held(&scenario(&fields), 1);
        assert!(outcome.counts.get("acted").is_some_and(|acted| *acted > 100), "{nodes}");
    }
}

#[test]
fn roles_have_one_leader_while_the_members_change() {
    let swarm = from_file(include_str!("../../../../scenarios/leadership/swarm-members.json"));
    let changes = |seed| held(&swarm, seed).counts.get("member_changes").copied();
    assert!((0..4).filter_map(changes).sum::<u64>() >= 4);
}

#[test]
fn mistakes_name_the_field() {
    for (path, fields) in [
        ("settings.beat", json!({ "settings": { "beat": "1s" } })),
        ("settings.log.batch", json!({ "settings": { "log": { "batch": 0 } } })),
        ("settings.log.clock_rate_bound_ppm", json!({ "clocks": { "rate_ppm": 501 } })),
        ("workload.roles", json!({ "workload": { "roles": 0 } })),
    ] {
        let mistakes = mistakes(&scenario(&fields));
        assert!(mistakes.iter().any(|at| at == path), "{path}: {mistakes:?}");
    }
    assert_eq!(mistakes(&scenario(&json!({}))), [""; 0]);
}

#[test]
fn a_target_without_a_role_is_reported_at_its_line() {
    let registry = Registry::new().with(register());
    let file = |argument: &str| {
        format!(
            r#"{{ "version": 1, "title": "t", "system": "leadership",
  "faults": [{{ "at": "1s", "for": "1s", "crash": {{ "target": {{ "holder": {argument} }} }} }}] }}"#
        )
    };
    assert!(load_scenario(file(r#"{ "role": 2 }"#).as_bytes(), &registry).is_ok());
    for (argument, expected) in
        [(r#"{ "role": 3 }"#, "no role 3"), (r#"{ "rolle": 2 }"#, "expected a role")]
    {
        let problems =
            load_scenario(file(argument).as_bytes(), &registry).err().unwrap_or_default();
        assert!(problems.iter().any(|problem| problem.message.contains(expected)), "{problems:?}");
        assert!(problems.iter().all(|problem| problem.line == 2), "{problems:?}");
    }
}
