//! Builds the JSON schema of scenario files from the Rust types and the schemas of the systems.

use crate::registry::{AnySystem, Registry};
use crate::scenario::{ChaosKind, Scenario};
use schemars::{Schema, schema_for};
use serde_json::{Value, json};

/// Returns the schema of scenario files for the systems of `registry`.
#[must_use]
pub fn scenario_schema(registry: &Registry) -> Value {
    let mut root = schema_for!(Scenario).to_value();
    root["title"] = json!("Interregnum scenario");
    let ids: Vec<_> = registry.iter().map(AnySystem::id).collect();
    if !ids.is_empty() {
        root["properties"]["system"]["enum"] = json!(ids);
    }
    let kinds: Vec<_> =
        ChaosKind::ALL.iter().map(|kind| json!({ "required": [kind.field()] })).collect();
    root["$defs"]["Fault"]["oneOf"] = Value::Array(kinds);
    root["$defs"]["Partition"]["oneOf"] = json!([
        { "required": ["groups"] }, { "required": ["isolate"] }, { "required": ["from", "to"] },
        { "required": ["shape"] },
    ]);
    root["$defs"]["ClockStep"]["oneOf"] =
        json!([{ "required": ["forward"] }, { "required": ["back"] }]);
    let rules: Vec<_> =
        registry.iter().map(|system| system_rules(system, &mut root["$defs"])).collect();
    if !rules.is_empty() {
        root["allOf"] = Value::Array(rules);
    }
    root.sort_all_objects();
    root
}

/// Returns the rules for scenarios of one system. Adds the definitions in its schemas to `defs`.
fn system_rules(system: &dyn AnySystem, defs: &mut Value) -> Value {
    let mut embed_schema = |schema: Schema, field: &str| {
        let prefix = format!("{}.{field}.", system.id());
        let mut schema = schema.to_value();
        let definitions = schema.as_object_mut().and_then(|fields| {
            fields.remove("$schema");
            fields.remove("$defs")
        });
        add_prefix(&mut schema, &prefix);
        if let (Some(Value::Object(definitions)), Value::Object(defs)) = (definitions, &mut *defs) {
            for (name, mut definition) in definitions {
                add_prefix(&mut definition, &prefix);
                defs.insert(format!("{prefix}{name}"), definition);
            }
        }
        schema
    };
    let settings = embed_schema(system.settings_schema(), "settings");
    let bug_ids: Vec<_> = system.mutants().iter().map(|bug| Some(bug.id)).chain([None]).collect();
    let fields = json!({
        "node_settings": { "items": { "properties": { "settings": settings } } },
        "settings": settings,
        "workload": embed_schema(system.workload_schema(), "workload"),
        "mutant": { "enum": bug_ids },
    });
    json!({
        "if": { "properties": { "system": { "const": system.id() } }, "required": ["system"] },
        "then": { "description": system.about(), "properties": fields },
    })
}

/// Changes references to a schema's own definitions, which now have names with a prefix.
fn add_prefix(schema: &mut Value, prefix: &str) {
    match schema {
        Value::Array(items) => {
            for item in items.iter_mut() {
                add_prefix(item, prefix);
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                match value {
                    Value::String(reference) if name == "$ref" => {
                        if let Some(definition) = reference.strip_prefix("#/$defs/") {
                            *reference = format!("#/$defs/{prefix}{definition}");
                        }
                    }
                    _ => add_prefix(value, prefix),
                }
            }
        }
        _ => {}
    }
}
