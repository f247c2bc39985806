//! The names of all counters. `expect.at_least` accepts each of them.

use crate::check::planted_bugs::DEVIATIONS;
use crate::cluster::event::EventKind;
use crate::registry::AnySystem;
use crate::run::verdict::{CLIENT_WAIT, CLIENTS_NEVER_SERVED};
use crate::run::{LEADER_COUNTS, SERVED_UNDER_LOSS, WALL_CLOCK_READ};
use crate::scenario::Scenario;
use serde_json::{Value, json};

/// Returns the names of the counters of every run. Probes, with which a machine marks that it reached a rare case, are
/// counted too, under `probe:` and their name.
#[must_use]
pub fn common_counter_names() -> Vec<&'static str> {
    let kinds = EventKind::ALL.iter().map(|kind| kind.name());
    let others = [
        "calls",
        "served",
        SERVED_UNDER_LOSS,
        CLIENTS_NEVER_SERVED,
        CLIENT_WAIT,
        WALL_CLOCK_READ,
        DEVIATIONS,
    ];
    kinds.chain(LEADER_COUNTS).chain(others).collect()
}

/// Returns the names of the system's own counters, with any settings. They include the counters of lower layers, which
/// may depend on the settings.
#[must_use]
pub fn system_counter_names(system: &dyn AnySystem) -> Vec<&'static str> {
    let mut names = system.counters().to_vec();
    for (settings, workload) in settings_and_workloads(system) {
        let scenario = Scenario::from_json(json!({
            "version": 1, "title": "counts", "system": system.id(),
            "settings": settings, "workload": workload,
        }));
        let prepared = scenario.ok().and_then(|scenario| system.prepare(&scenario).ok());
        names.extend(prepared.map(|prepared| prepared.counts()).unwrap_or_default());
    }
    names.sort_unstable();
    names.dedup();
    names
}

/// Returns pairs of settings and workload: the defaults, and variants in which one field has another value.
fn settings_and_workloads(system: &dyn AnySystem) -> Vec<(Value, Value)> {
    let settings = field_values(&system.settings_schema().to_value());
    let workload = field_values(&system.workload_schema().to_value());
    let empty = || json!({});
    std::iter::once((empty(), empty()))
        .chain(settings.into_iter().map(|settings| (settings, empty())))
        .chain(workload.into_iter().map(|workload| (empty(), workload)))
        .collect()
}

/// Returns an object with a single field for each word or boolean that a field of this schema accepts.
fn field_values(schema: &Value) -> Vec<Value> {
    let mut objects = Vec::new();
    for (field_name, field) in schema["properties"].as_object().into_iter().flatten() {
        let alternatives = field["anyOf"].as_array().into_iter().flatten();
        let reference = std::iter::once(field)
            .chain(alternatives)
            .find_map(|alternative| alternative["$ref"].as_str());
        let type_name = reference.and_then(|reference| reference.strip_prefix("#/$defs/"));
        let field = type_name.map_or(field, |type_name| &schema["$defs"][type_name]);
        let documented_words = field["oneOf"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|alternative| &alternative["const"]);
        let words = field["enum"].as_array().into_iter().flatten().chain(documented_words);
        let words = words.filter(|word| word.is_string()).cloned();
        objects.extend(words.map(|word| json!({ field_name: word })));
        if field["type"] == "boolean" {
            objects.push(json!({ field_name: true }));
            objects.push(json!({ field_name: false }));
        }
    }
    objects
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_accepted_word_is_a_choice() {
        let schema = json!({
            "properties": {
                "on": { "$ref": "#/$defs/On" },
                "form": { "anyOf": [{ "$ref": "#/$defs/Form" }, { "type": "null" }] },
                "mirror": { "type": "boolean" },
                "batch": { "type": "integer" },
            },
            "$defs": {
                "On": { "type": "string", "enum": ["log", "disks"] },
                "Form": { "oneOf": [{ "const": "library" }] },
            },
        });
        let mut objects: Vec<_> = field_values(&schema).iter().map(Value::to_string).collect();
        objects.sort_unstable();
        let expected = [
            r#"{"form":"library"}"#,
            r#"{"mirror":false}"#,
            r#"{"mirror":true}"#,
            r#"{"on":"disks"}"#,
            r#"{"on":"log"}"#,
        ];
        assert_eq!(objects, expected);
    }
}
