//! Loads a scenario file: returns a scenario that can be run, or all mistakes in the file.

use super::validation::validate;
use crate::registry::{AnySystem, PreparedScenario, Registry};
use crate::scenario::{Cluster, LocatedMistake, Mistake, Scenario, ScenarioReader, scenario_hash};
use interregnum_core::{Fingerprint, NodeSet};
use std::fmt;

/// A scenario that has been read, checked and prepared.
pub struct LoadedScenario {
    /// The scenario.
    pub scenario: Scenario,
    /// The hash that identifies the scenario. It does not depend on the formatting of the file.
    pub hash: Fingerprint,
    /// The scenario in a form that can be run.
    pub prepared: Box<dyn PreparedScenario>,
    /// Warnings about the scenario. They do not prevent a run.
    pub warnings: Vec<LocatedMistake>,
}

impl fmt::Debug for LoadedScenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LoadedScenario")
            .field("scenario", &self.scenario)
            .field("hash", &self.hash)
            .finish()
    }
}

/// Reads the bytes of a scenario file.
///
/// Time and memory are limited for any input.
///
/// # Errors
/// Returns the mistakes in the order of the file, at most twenty.
pub fn load_scenario(
    file: &[u8],
    registry: &Registry,
) -> Result<LoadedScenario, Vec<LocatedMistake>> {
    let mut reader = ScenarioReader::parse(file).map_err(|mistake| vec![mistake])?;
    let Some(mut scenario) = reader.decode() else { return Err(reader.mistakes()) };
    if reader.has_mistake_at("cluster.nodes") {
        // The intended number is unknown, so no node is reported as missing.
        scenario.cluster.nodes = NodeSet::CAPACITY;
    } else if reader.lacks("cluster.nodes")
        && let Some(count) = registry.find(&scenario.system).and_then(node_count_of_kinds)
    {
        scenario.cluster.nodes = count.saturating_add(scenario.members().spares);
    }
    if let Some(system) = registry.find(&scenario.system) {
        for (field, value) in system.default_workload() {
            scenario.workload.entry(field).or_insert(value);
        }
    }
    for mistake in validate(&scenario, registry) {
        reader.add(mistake);
    }
    let Some(system) = registry.find(&scenario.system) else { return Err(reader.mistakes()) };
    if !reader.is_clean() {
        if reader.has_mistake_at("cluster.nodes") {
            scenario.cluster.nodes =
                node_count_of_kinds(system).unwrap_or(Cluster::default().nodes);
        }
        for mistake in mistakes_in_settings(&scenario, system) {
            reader.add(mistake);
        }
        return Err(reader.mistakes());
    }
    match system.prepare(&scenario) {
        Ok(prepared) => {
            reader.add_warnings(prepared.warnings());
            let hash = scenario_hash(&scenario);
            let warnings = reader.warnings();
            Ok(LoadedScenario { hash, scenario, prepared, warnings })
        }
        Err(mistakes) => {
            for mistake in mistakes {
                reader.add(mistake);
            }
            Err(reader.mistakes())
        }
    }
}

/// Returns `None` for a system without kinds of nodes.
fn node_count_of_kinds(system: &dyn AnySystem) -> Option<u8> {
    let count: u32 = system.node_kinds().iter().map(|kind| kind.nodes.len()).sum();
    u8::try_from(count).ok().filter(|count| *count > 0)
}

/// Returns the mistakes in the system's own settings although other parts of the file are wrong. The system only gets a
/// scenario that contains nothing else.
fn mistakes_in_settings(scenario: &Scenario, system: &dyn AnySystem) -> Vec<Mistake> {
    let cluster = &scenario.cluster;
    if !cluster.has_valid_size() {
        return Vec::new();
    }
    let settings = scenario.settings.clone();
    let workload = scenario.workload.clone();
    let mut settings_only = Scenario { settings, workload, ..Scenario::new(&scenario.system) };
    settings_only.cluster.nodes = cluster.nodes;
    let mistakes = system.prepare(&settings_only).err().unwrap_or_default();
    let is_about_settings = |mistake: &Mistake| {
        mistake.path.starts_with("settings") || mistake.path.starts_with("workload")
    };
    mistakes.into_iter().filter(is_about_settings).collect()
}
