//! Refuses numbers in settings and workloads that exceed the `maximum` of their schema. This happens before the system
//! sees them, because it may allocate memory for each.

use crate::scenario::{Mistake, Scenario, path_step};
use schemars::Schema;
use serde_json::{Map, Value};

/// Returns the numbers that are too large. The schemas are made only if the scenario has such fields.
pub(super) fn exceeded_limits(
    scenario: &Scenario,
    settings_schema: fn() -> Schema,
    workload_schema: fn() -> Schema,
) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    let mut check = |path: &str, fields: &Map<String, Value>, schema: fn() -> Schema| {
        if !fields.is_empty() {
            let (root, value) = (schema().to_value(), Value::Object(fields.clone()));
            check_value(path, &value, &root, &root, &mut mistakes);
        }
    };
    check("settings", &scenario.settings, settings_schema);
    for (index, group) in scenario.node_settings.iter().enumerate() {
        check(&format!("node_settings[{index}].settings"), &group.settings, settings_schema);
    }
    check("workload", &scenario.workload, workload_schema);
    mistakes
}

fn check_value(
    path: &str,
    value: &Value,
    schema: &Value,
    root: &Value,
    mistakes: &mut Vec<Mistake>,
) {
    let reference = schema["$ref"].as_str().and_then(|name| root.pointer(name.strip_prefix('#')?));
    // An optional field is its type or null.
    let optional = schema["anyOf"].get(0).filter(|_| schema["anyOf"][1]["type"] == "null");
    if let Some(schema) = reference.or(optional) {
        check_value(path, value, schema, root, mistakes);
    }
    if let (Some(number), Some(limit)) = (value.as_u64(), schema["maximum"].as_u64())
        && number > limit
    {
        mistakes.push(Mistake::new(path, format!("found `{number}`, expected at most {limit}")));
    }
    for (name, field) in value.as_object().into_iter().flatten() {
        let schema = schema["properties"].get(name).unwrap_or(&schema["additionalProperties"]);
        check_value(&format!("{path}{}", path_step(name)), field, schema, root, mistakes);
    }
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        check_value(&format!("{path}[{index}]"), item, &schema["items"], root, mistakes);
    }
}
