//! Every number in settings and workloads has limits.

use super::load;
use serde_json::{Value, json};

/// Returns the path and the schema of each integer.
fn integers(path: &[String], schema: &Value, root: &Value) -> Vec<(Vec<String>, Value)> {
    if let Some(reference) = schema["$ref"].as_str().or(schema["anyOf"][0]["$ref"].as_str()) {
        return integers(path, root.pointer(&reference[1..]).unwrap(), root);
    }
    if schema["type"] == "integer" || schema["type"][0] == "integer" {
        return vec![(path.to_vec(), schema.clone())];
    }
    let fields = schema["properties"].as_object().into_iter().flatten();
    fields
        .flat_map(|(name, field)| {
            integers(&[path, std::slice::from_ref(name)].concat(), field, root)
        })
        .collect()
}

#[test]
fn numbers_outside_their_schema_are_refused() {
    let mut count = 0;
    for system in interregnum_systems::registry().iter() {
        for (field, schema) in
            [("settings", system.settings_schema()), ("workload", system.workload_schema())]
        {
            let schema = schema.to_value();
            for (path, integer) in integers(&[field.to_owned()], &schema, &schema) {
                let name = path.join(".");
                let max =
                    integer["maximum"].as_i64().unwrap_or_else(|| panic!("{name} has no limit"));
                for number in [max + 1, integer["minimum"].as_i64().unwrap() - 1] {
                    let fields =
                        path.iter().rev().fold(json!(number), |value, key| json!({ key: value }));
                    let mistakes =
                        load(system.id(), fields).expect_err(&format!("{name}: {number}"));
                    assert!(mistakes.contains(&name), "{name}: {number}: {mistakes}");
                    count += 1;
                }
            }
        }
    }
    assert!(count > 80, "{count}");
}

#[test]
fn the_settings_of_single_nodes_have_the_same_limits() {
    let settings = json!([{ "nodes": [1], "settings": { "log": { "abdication_rounds": 4_000_000_000_u64 } } }]);
    let mistakes = load("leadership", json!({ "node_settings": settings })).unwrap_err();
    let expected =
        "node_settings[0].settings.log.abdication_rounds: found `4000000000`, expected at most";
    assert!(mistakes.starts_with(expected), "{mistakes}");
}
