//! The conditions under which a scenario's verdict holds: its settings, the assumptions of its system, and the planted bugs that
//! prove the checks.

use super::ScenarioSummary;
use super::sweep::SweepTable;
use crate::formatting::{format_count, format_number};
use interregnum_sim::check::PlantedBug;
use interregnum_sim::registry::{AnySystem, LoadedScenario, Registry};
use interregnum_sim::scenario::{ChaosKind, ChaosLimits, ChaosSettings, Scenario};
use interregnum_sim::system::Tolerance;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The fields of a scenario file that count as its settings.
const SETTINGS: [&str; 5] = ["settings", "workload", "network", "disks", "clocks"];

/// The conditions of one scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Conditions {
    /// The JSON path and the value of each setting in which the scenario differs from an empty one.
    pub(crate) settings: Vec<(String, String)>,
    /// The same for the other settings of the system, if they have a fixed default.
    pub(crate) defaults: Vec<(String, String)>,
    /// The kinds of faults that the system claims to survive.
    pub(crate) tolerated: Vec<String>,
    /// Its further assumptions, one clause each.
    pub(crate) assumptions: Vec<String>,
    /// The kinds of faults with which the scenario goes beyond those.
    pub(crate) beyond: Vec<String>,
    /// For the id of each property, the planted bugs that it must catch in an audit. Those that any property may catch are
    /// under `any property`.
    pub(crate) planted_bugs: BTreeMap<String, Vec<String>>,
}

impl ScenarioSummary {
    /// Adds the conditions of the scenario, which only reports show.
    #[must_use]
    #[doc(hidden)]
    pub fn with_conditions(self, registry: &Registry, loaded: &LoadedScenario) -> Self {
        let scenario = &loaded.scenario;
        let Some(system) = registry.find(&scenario.system) else { return self };
        let mut conditions = Conditions {
            settings: given_settings(scenario),
            defaults: default_settings(scenario, system),
            planted_bugs: planted_bugs(registry, system),
            ..Conditions::default()
        };
        if let Some(tolerance) = loaded.prepared.tolerance() {
            conditions.tolerated = tolerance.kinds.iter().map(|it| it.name().to_owned()).collect();
            conditions.assumptions = assumptions(&tolerance);
            conditions.beyond = kinds_beyond(scenario, tolerance.kinds);
        }
        // A single run is no sweep.
        let mut sweep = SweepTable::default();
        if self.seeds.count != 1 {
            sweep = SweepTable::of(&loaded.prepared.single_faults());
        }
        Self { conditions: Some(conditions), sweep, ..self }
    }
}

fn given_settings(scenario: &Scenario) -> Vec<(String, String)> {
    let file = serde_json::to_value(scenario).unwrap_or_default();
    let empty = serde_json::to_value(Scenario::new(&scenario.system)).unwrap_or_default();
    let mut settings = Vec::new();
    for field in SETTINGS {
        add_differences(field, &file[field], &empty[field], &mut settings);
    }
    if scenario.chaos.as_ref().is_some_and(|chaos| chaos.settings == ChaosSettings::Drawn) {
        settings.push(("chaos.settings".to_owned(), "drawn".to_owned()));
    }
    settings
}

fn add_differences(path: &str, value: &Value, usual: &Value, found: &mut Vec<(String, String)>) {
    match value {
        _ if value == usual => {}
        Value::Null => {}
        Value::Object(fields) => {
            for (name, field) in fields {
                add_differences(&format!("{path}.{name}"), field, &usual[name], found);
            }
        }
        Value::String(text) => found.push((path.to_owned(), text.clone())),
        _ => found.push((path.to_owned(), value.to_string())),
    }
}

fn default_settings(scenario: &Scenario, system: &dyn AnySystem) -> Vec<(String, String)> {
    let schema = system.settings_schema().to_value();
    let mut defaults = Vec::new();
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        if !scenario.settings.contains_key(name) {
            add_differences(
                &format!("settings.{name}"),
                &field["default"],
                &Value::Null,
                &mut defaults,
            );
        }
    }
    defaults
}

/// The check of a lower layer is proven by the bugs of that layer's own system.
fn planted_bugs(registry: &Registry, system: &dyn AnySystem) -> BTreeMap<String, Vec<String>> {
    let lower = system.lower_properties();
    let mut bugs = BTreeMap::<_, Vec<_>>::new();
    for owner in registry.iter() {
        let mut properties = owner.properties();
        if owner.id() != system.id() {
            let of_layers = owner.lower_properties();
            properties.retain(|property| lower.contains(property) && !of_layers.contains(property));
        }
        for bug in owner.mutants() {
            let is_of_any = bug.expected == PlantedBug::ANY_PROPERTY && owner.id() == system.id();
            if is_of_any || properties.iter().any(|property| property.id == bug.expected) {
                bugs.entry(bug.expected.to_owned()).or_default().push(bug.id.to_owned());
            }
        }
    }
    bugs
}

fn assumptions(tolerance: &Tolerance) -> Vec<String> {
    let mut clauses = Vec::new();
    if let Some(count) = tolerance.nodes_at_once {
        clauses.push(format!("faults stop at most {} at once", format_count(count.into(), "node")));
    }
    let rate = format_number(tolerance.clock_rate_ppm.into());
    if !tolerance.kinds.contains(&ChaosKind::ClockRate) {
        clauses.push("no fault changes the rate of a clock".to_owned());
    } else {
        clauses.push(format!("clocks run within {rate} ppm of real time"));
    }
    clauses.push(match tolerance.damaged_copies {
        0 => "no disk loses data that it has synced".to_owned(),
        count => {
            format!("the same data is damaged on at most {}", format_count(count.into(), "node"))
        }
    });
    clauses
}

fn kinds_beyond(scenario: &Scenario, tolerated: &[ChaosKind]) -> Vec<String> {
    let mut kinds = BTreeSet::new();
    for fault in scenario.faults.iter().filter(|fault| fault.special_kind().is_none()) {
        kinds.extend(fault.chaos_kind().filter(|kind| !tolerated.contains(kind)));
    }
    kinds.extend(&scenario.beyond);
    let mut names = Vec::from_iter(kinds.into_iter().map(|kind| kind.name().to_owned()));
    if scenario.chaos.as_ref().is_some_and(|chaos| chaos.limits == ChaosLimits::Beyond) {
        names.push("random faults without limits".to_owned());
    }
    names
}
