//! Tests of the simulator that need real protocols, or that apply to every system.

mod causes;
mod idle_faults;
mod limits;
mod notation;
mod regressions;
mod sick_nodes;
mod slowness;
mod stops;
mod verdicts;

use crate::support::{merged, scenario_of};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::{Judgement, judge};
use interregnum_sim::registry::{LoadedScenario, load_scenario};
use interregnum_sim::scenario::LocatedMistake;
use serde_json::{Value, json};

/// Loads a scenario of three nodes with these fields, or returns its mistakes.
fn load(system: &str, fields: Value) -> Result<LoadedScenario, String> {
    let scenario = merged(scenario_of(system, &json!({ "cluster": { "nodes": 3 } })), &fields);
    let loaded = load_scenario(scenario.to_string().as_bytes(), &interregnum_systems::registry());
    loaded.map_err(|mistakes| describe(&mistakes))
}

fn describe(mistakes: &[LocatedMistake]) -> String {
    let describe = |mistake: &LocatedMistake| {
        format!(
            "{}: {} ({})\n",
            mistake.path,
            mistake.message,
            mistake.help.as_deref().unwrap_or("")
        )
    };
    mistakes.iter().map(describe).collect()
}

fn run(system: &str, fields: Value) -> (Outcome, Judgement) {
    let loaded = load(system, fields).unwrap();
    let outcome = loaded.prepared.run(1);
    let judgement = judge(&loaded.scenario, &outcome);
    (outcome, judgement)
}
