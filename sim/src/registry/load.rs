//! Loads a scenario file: returns a scenario that can be run, or all mistakes in the file.

use super::event_budget::excess_of_events;
use super::validation::validate;
use crate::registry::{AnySystem, PreparedScenario, Registry};
use crate::scenario::Members;
use crate::scenario::{
    ChaosSettings, Cluster, LocatedMistake, Mistake, Rate, Scenario, ScenarioReader, scenario_hash,
};
use interregnum_core::{Fingerprint, NodeSet};
use serde_json::json;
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
    let text = crate::scenario::text_of_file(file).map_err(|mistake| vec![mistake])?;
    let mut reader = ScenarioReader::parse(&text).map_err(|mistake| vec![mistake])?;
    let Some(mut scenario) = reader.decode() else { return Err(reader.mistakes()) };
    inherit_changing_kind(&mut scenario, registry);
    if reader.has_mistake_at("cluster.nodes") {
        // The intended number is unknown, so no node is reported as missing.
        scenario.cluster.nodes = NodeSet::CAPACITY;
    } else if reader.lacks("cluster.nodes") {
        inherit_size(&mut scenario, registry);
    }
    if let Some(system) = registry.find(&scenario.system) {
        for (field, value) in system.description().default_workload.cloned().unwrap_or_default() {
            scenario.workload.entry(field).or_insert(value);
        }
        if let Some(assumed) = system.description().assumptions {
            inherit(&mut scenario, assumed, &reader);
        }
    }
    for mistake in validate(&scenario, registry) {
        reader.add(mistake);
    }
    let Some(system) = registry.find(&scenario.system) else { return Err(reader.mistakes()) };
    if !reader.is_clean() {
        if reader.has_mistake_at("cluster.nodes") {
            scenario.cluster.nodes =
                system.description().own_node_count().unwrap_or(Cluster::default().nodes);
        }
        for mistake in mistakes_in_settings(&scenario, system) {
            reader.add(mistake);
        }
        return Err(reader.mistakes());
    }
    match system.prepare(&scenario) {
        Ok(_) if let Some(mistake) = excess_of_events(&scenario, system) => {
            reader.add(mistake);
            Err(reader.mistakes())
        }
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

/// Gives a file the spares of the kind whose members change. They are fixed, because the numbers of later kinds follow them.
fn inherit_changing_kind(scenario: &mut Scenario, registry: &Registry) {
    let Some(system) = registry.find(&scenario.system) else { return };
    let Some(assumed) = system.description().assumptions else { return };
    let Members { spares, among: Some(among), .. } = assumed.members() else { return };
    let members = scenario.workload.entry(Members::FIELD).or_insert(json!({}));
    if let Some(fields) = members.as_object_mut() {
        fields.entry("spares").or_insert(json!(spares));
        fields.entry("among").or_insert(json!(among));
    }
}

/// Gives a file without `cluster.nodes` the size of its system. A file that only works with the usual size keeps that.
fn inherit_size(scenario: &mut Scenario, registry: &Registry) {
    let Some(system) = registry.find(&scenario.system) else { return };
    let Some(count) = system.description().own_node_count() else { return };
    let mut resized = scenario.clone();
    resized.cluster.nodes = count.saturating_add(scenario.members().spares);
    let needs_usual_size = !validate(&resized, registry).is_empty()
        && validate(scenario, registry).is_empty()
        && system.prepare(scenario).is_ok();
    if !needs_usual_size {
        *scenario = resized;
    }
}

/// Fills the fields that a file leaves open with the assumptions of its system.
///
/// A stored scenario must keep its meaning. It always has `disks` and `clocks.rate_ppm`, but leaves out a `wall_offset` of zero.
fn inherit(scenario: &mut Scenario, assumed: &Scenario, reader: &ScenarioReader<'_>) {
    let is_stored = !reader.lacks("disks") && !reader.lacks("clocks.rate_ppm");
    if reader.lacks("clocks.rate_ppm") {
        scenario.clocks.rate_ppm = assumed.clocks.rate_ppm;
    }
    if reader.lacks("clocks.wall_offset") && !is_stored {
        scenario.clocks.wall_offset = assumed.clocks.wall_offset;
    }
    if reader.lacks("network.delay") && reader.lacks("network.between") {
        let table = assumed.network.delay_table().cloned();
        scenario.network.delay = table.as_ref().map_or(assumed.network.delay, |it| it.usual);
        // The delays between groups fit only the cluster for which they were written.
        let cluster = &mut scenario.cluster;
        if table.is_some() && cluster.nodes == assumed.cluster.nodes && cluster.groups.is_empty() {
            cluster.groups.clone_from(&assumed.cluster.groups);
            scenario.network.set_delay_table(table);
        }
    }
    if reader.lacks("network.loss") {
        scenario.network.loss = assumed.network.loss;
    }
    if reader.lacks("network.duplicate") {
        scenario.network.duplicate = assumed.network.duplicate;
    }
    if reader.lacks("disks.sync") {
        scenario.disks.sync = assumed.disks.sync;
    }
    if !is_stored {
        let network = &mut scenario.network;
        network.bandwidth = network.bandwidth.or(assumed.network.bandwidth);
        network.queue = network.queue.or(assumed.network.queue);
        if reader.lacks("network.sizes") {
            network.sizes.clone_from(&assumed.network.sizes);
        }
        scenario.cluster.per_message = scenario.cluster.per_message.or(assumed.cluster.per_message);
        if let Some(rate) = assumed.workload.get(Rate::FIELD) {
            scenario.workload.entry(Rate::FIELD).or_insert_with(|| rate.clone());
        }
    }
    // Each seed draws the settings that such a file leaves open.
    if scenario.chaos.as_ref().is_none_or(|chaos| chaos.settings == ChaosSettings::Fixed) {
        for (name, value) in &assumed.settings {
            scenario.settings.entry(name).or_insert_with(|| value.clone());
        }
    }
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
