//! The differences between two scenarios, field by field.

use interregnum_sim::scenario::{Members, Scenario};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The lists to which several methods can add, each with the method that is made for it.
const LISTS: [(&str, &str); 2] = [("faults", "faults"), ("workload.members.changes", "changes")];

/// A change of one field. `Null` stands for a field that is left out.
#[derive(Clone)]
pub(super) struct Edit {
    path: Vec<String>,
    before: Value,
    after: Value,
}

/// Returns the JSON of a scenario with `workload.members` written out, so that its defaults are no changes.
fn to_comparable_json(scenario: &Scenario) -> Value {
    let mut json = json!(scenario);
    if !scenario.workload.contains_key(Members::FIELD) {
        json["workload"][Members::FIELD] = json!(Members::default());
    }
    json
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

impl Edit {
    pub(super) fn between(before: &Scenario, after: &Scenario) -> Vec<Self> {
        let mut edits = Vec::new();
        compare(&[], &to_comparable_json(before), &to_comparable_json(after), &mut edits);
        edits
    }

    /// Returns the path of the field, as in `chaos.for`.
    pub(super) fn field(&self) -> String {
        self.path.join(".")
    }

    pub(super) fn is_inside_chaos(&self) -> bool {
        self.path.len() > 1 && self.path[0] == "chaos"
    }

    /// Returns the method that adds to this field, if the field is such a list.
    pub(super) fn listing_method(&self) -> Option<&'static str> {
        let field = self.field();
        LISTS.into_iter().find(|(list, _)| *list == field).map(|(_, method)| method)
    }

    pub(super) fn only_appends(&self) -> bool {
        self.listing_method().is_some() && items(&self.after).starts_with(items(&self.before))
    }

    /// Returns true if the edit replaces a list that has changed since the edit was made.
    pub(super) fn drops_unseen_items(&self, scenario: &Value) -> bool {
        !self.only_appends() && *self.value_in(scenario) != self.before
    }

    pub(super) fn would_change(&self, scenario: &Scenario) -> bool {
        self.only_appends() || *self.value_in(&to_comparable_json(scenario)) != self.after
    }

    /// Returns true if the two scenarios have different values in this field.
    pub(super) fn field_differs(&self, one: &Scenario, other: &Scenario) -> bool {
        self.value_in(&to_comparable_json(one)) != self.value_in(&to_comparable_json(other))
    }

    fn value_in<'s>(&self, scenario: &'s Value) -> &'s Value {
        self.path.iter().fold(scenario, |value, name| &value[name])
    }

    pub(super) fn apply(&self, scenario: &mut Value) {
        let Some((last, parents)) = self.path.split_last() else { return };
        let mut parent = scenario;
        for name in parents {
            if !parent[name].is_object() {
                parent[name] = json!({});
            }
            parent = &mut parent[name];
        }
        if self.only_appends() {
            let added = &items(&self.after)[items(&self.before).len()..];
            parent[last] = [items(&parent[last]), added].concat().into();
        } else if !self.after.is_null() {
            parent[last] = self.after.clone();
        } else if let Some(fields) = parent.as_object_mut() {
            fields.remove(last);
        }
    }
}

fn compare(path: &[String], before: &Value, after: &Value, edits: &mut Vec<Edit>) {
    if before == after {
        return;
    }
    let has_fields = after.as_object().is_some_and(|fields| !fields.is_empty());
    if !has_fields || !(before.is_object() || before.is_null()) {
        edits.push(Edit { path: path.to_vec(), before: before.clone(), after: after.clone() });
        return;
    }
    let objects = [before, after].into_iter().filter_map(Value::as_object);
    let names: BTreeSet<&String> = objects.flat_map(|fields| fields.keys()).collect();
    for name in names {
        let path = [path, std::slice::from_ref(name)].concat();
        compare(&path, &before[name], &after[name], edits);
    }
}
