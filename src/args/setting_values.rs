//! The values of `--over`, which compares one setting with several values: `settings.lease=1s,2s,4s`.

use interregnum_sim::scenario::Scenario;
use serde_json::{Map, Value};
use std::str::FromStr;

/// A field of a scenario, and the values to compare.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SettingValues {
    /// The path of the field: `settings.lease`.
    pub(crate) field: String,
    /// The values: JSON if they can be parsed, else strings.
    pub(crate) values: Vec<Value>,
}

/// The error message for any other form.
const EXPECTED: &str = "expected settings.NAME=VALUE,VALUE or workload.NAME=VALUE,VALUE";

impl FromStr for SettingValues {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        let (field, values) = text.split_once('=').ok_or(EXPECTED)?;
        let mut names = field.split('.');
        if !matches!(names.next(), Some("settings" | "workload")) || names.clone().count() == 0 {
            return Err(EXPECTED);
        }
        let values = split_at_commas(values);
        if names.any(str::is_empty) || values.iter().any(|value| value.is_empty()) {
            return Err(EXPECTED);
        }
        let parse_value =
            |value: &str| serde_json::from_str(value).unwrap_or_else(|_| value.into());
        Ok(Self { field: field.to_owned(), values: values.into_iter().map(parse_value).collect() })
    }
}

/// Splits at commas, except within objects and lists.
fn split_at_commas(values: &str) -> Vec<&str> {
    let mut depth = 0_i32;
    let is_separator = |c: char| {
        depth += i32::from("{[".contains(c)) - i32::from("}]".contains(c));
        c == ',' && depth == 0
    };
    values.split(is_separator).collect()
}

impl SettingValues {
    /// Returns the scenario with this value in the field.
    pub(crate) fn apply_to(&self, scenario: &Scenario, value: &Value) -> Scenario {
        let mut scenario = scenario.clone();
        let names: Vec<_> = self.field.split('.').collect();
        let fields = match names[0] {
            "workload" => &mut scenario.workload,
            _ => &mut scenario.settings,
        };
        set_path(fields, &names[1..], value);
        scenario
    }
}

/// Sets the value at a path of names. Objects on the way are created if they are missing.
fn set_path(fields: &mut Map<String, Value>, names: &[&str], value: &Value) {
    match names {
        [] => {}
        [name] => drop(fields.insert((*name).to_owned(), value.clone())),
        [name, rest @ ..] => {
            let inner = fields.entry(*name).or_insert(Value::Null);
            if !inner.is_object() {
                *inner = Value::Object(Map::new());
            }
            if let Value::Object(inner) = inner {
                set_path(inner, rest, value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_json_or_strings() {
        let over: SettingValues = "settings.log.lease=1s,2,true".parse().unwrap();
        assert_eq!(over.field, "settings.log.lease");
        assert_eq!(over.values, [Value::from("1s"), Value::from(2), Value::from(true)]);
        let windows: SettingValues =
            r#"settings.heartbeat={"min":"1s","max":"2s"},3"#.parse().unwrap();
        let window = serde_json::json!({ "min": "1s", "max": "2s" });
        assert_eq!(windows.values, [window, Value::from(3)]);
        for wrong in ["", "lease=1", "settings=1", "settings.=1", "settings.a", "settings.a=1,,2"] {
            assert_eq!(wrong.parse::<SettingValues>(), Err(EXPECTED), "{wrong}");
        }
    }

    #[test]
    fn a_value_is_set_at_its_path() {
        let text = r#"{ "version": 1, "title": "t", "why": "w", "system": "s", "duration": "1s",
            "settings": { "log": { "retained": 1 } } }"#;
        let scenario: Scenario = serde_json::from_str(text).unwrap();
        let over: SettingValues = "settings.log.lease=1s".parse().unwrap();
        let set = over.apply_to(&scenario, &over.values[0]);
        let expected = serde_json::json!({ "log": { "retained": 1, "lease": "1s" } });
        assert_eq!(Value::Object(set.settings), expected);
    }
}
