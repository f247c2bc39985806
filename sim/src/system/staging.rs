//! Deploys the nodes with their settings: those that all nodes share, and those of single nodes, which may take effect
//! at a later start.
//!
//! The system deploys once for each combination of settings, and each node is taken from the matching deployment. So
//! systems need no code for nodes that differ. Only checks that depend on settings must read those of the node
//! ([`View::config`]). Bounds on time assume that all nodes have the same settings.
//!
//! [`View::config`]: crate::check::View::config

use crate::cluster::clock::TrueTime;
use crate::cluster::{Deployed, Deployment, PlannedConfig};
use crate::scenario::{Mistake, NodeSettings, Scenario, decode_settings};
use crate::system::extra_setting::ExtraSetting;
use crate::system::{Setup, System, Tolerance};
use interregnum_core::{NodeId, NodeSet, Span};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// A deployment, and the configurations that processes read when they start later.
pub(crate) struct StagedDeployment<S: System> {
    pub(crate) deployment: Deployment<S::Process>,
    pub(crate) planned_configs: Vec<PlannedConfig<S::Process>>,
}

/// Returns the settings of single nodes with their indices in the file, ordered by the time from which they apply.
fn settings_by_time(settings: &[NodeSettings]) -> Vec<(usize, &NodeSettings)> {
    let mut ordered_settings: Vec<_> = settings.iter().enumerate().collect();
    ordered_settings.sort_by_key(|(_, node_settings)| node_settings.from);
    ordered_settings
}

/// Returns the settings that apply to this node, in the same order.
fn settings_of<'s>(
    node: NodeId,
    ordered_settings: &[(usize, &'s NodeSettings)],
) -> impl Iterator<Item = (usize, &'s NodeSettings)> {
    ordered_settings
        .iter()
        .copied()
        .filter(move |(_, node_settings)| node_settings.nodes.contains(&node.0))
}

/// Deploys every node with its own settings.
///
/// # Errors
/// Returns every mistake in the settings, with the JSON path of the field.
pub(crate) fn stage<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
) -> Result<StagedDeployment<S>, Vec<Mistake>> {
    let mut staged =
        StagedDeployment { deployment: system.deploy(setup)?, planned_configs: Vec::new() };
    if setup.scenario.node_settings.is_empty() {
        return Ok(staged);
    }
    let ordered_settings = settings_by_time(&setup.scenario.node_settings);
    let mut mistakes = Vec::new();
    for node in NodeId::first(setup.scenario.cluster.nodes) {
        let mut settings =
            ExtraSetting::others(system.description().extra_settings, setup.scenario);
        for (settings_index, node_settings) in settings_of(node, &ordered_settings) {
            merge_settings(&mut settings, &node_settings.settings);
            let from = TrueTime::ZERO.after(node_settings.from.0);
            match deploy_node(system, setup, node, &settings, &staged.deployment) {
                Ok(processes) => staged.add(processes, from, settings_index),
                Err(node_mistakes) => mistakes.extend(
                    node_mistakes
                        .into_iter()
                        .map(|mistake| with_file_path(mistake, settings_index)),
                ),
            }
        }
    }
    if mistakes.is_empty() { Ok(staged) } else { Err(mistakes) }
}

/// Returns the faults that every node tolerates. Nodes may differ in the clock error that they expect.
pub(crate) fn tolerance<S: System>(system: &S, setup: &Setup<'_, S>) -> Tolerance {
    let mut tolerance = system.tolerance(setup);
    for settings in &settings_of_nodes(system, setup) {
        let node_tolerance = system.tolerance(&Setup { settings, ..*setup });
        tolerance.clock_rate_ppm = tolerance.clock_rate_ppm.min(node_tolerance.clock_rate_ppm);
    }
    tolerance
}

/// Returns the longest recovery bound of a cluster in which all nodes have the `node_settings` of one. It is zero without those.
pub(crate) fn bound_of_other_settings<S: System>(system: &S, setup: &Setup<'_, S>) -> Span {
    let all = settings_of_nodes(system, setup);
    let bounds = all.iter().map(|settings| system.calm_bound(&Setup { settings, ..*setup }));
    bounds.max().unwrap_or_default()
}

/// Returns the sets of nodes that have equal settings at present. `has_read` tells if a node has read the entry with an index.
pub(crate) fn nodes_with_equal_settings(
    scenario: &Scenario,
    has_read: impl Fn(NodeId, usize) -> bool,
) -> Vec<NodeSet> {
    let ordered_settings = settings_by_time(&scenario.node_settings);
    let mut groups = BTreeMap::<String, NodeSet>::new();
    for node in NodeId::first(scenario.cluster.nodes) {
        let mut settings = ExtraSetting::others(&[], scenario);
        for (index, own) in settings_of(node, &ordered_settings) {
            if has_read(node, index) {
                merge_settings(&mut settings, &own.settings);
            }
        }
        groups.entry(Value::from(settings).to_string()).or_default().insert(node);
    }
    groups.into_values().collect()
}

/// Returns all settings that `node_settings` give to any node at any time.
fn settings_of_nodes<S: System>(system: &S, setup: &Setup<'_, S>) -> Vec<S::Settings> {
    let ordered_settings = settings_by_time(&setup.scenario.node_settings);
    let mut all = Vec::new();
    if ordered_settings.is_empty() {
        return all;
    }
    for node in NodeId::first(setup.scenario.cluster.nodes) {
        let mut settings =
            ExtraSetting::others(system.description().extra_settings, setup.scenario);
        for (_, node_settings) in settings_of(node, &ordered_settings) {
            merge_settings(&mut settings, &node_settings.settings);
            all.extend(decode_settings("settings", &settings).ok());
        }
    }
    all
}

impl<S: System> StagedDeployment<S> {
    /// Adds the configurations of processes that apply from this time on. `settings_index` is the index of these
    /// settings in the file's `node_settings`.
    fn add(&mut self, processes: Vec<Deployed<S::Process>>, from: TrueTime, settings_index: usize) {
        for process in processes {
            let Deployed { id, config, .. } = process;
            if from > TrueTime::ZERO {
                self.planned_configs.push(PlannedConfig {
                    process: id,
                    from,
                    settings_index,
                    config,
                });
            } else if let Some(deployed) = self.deployment.processes.iter_mut().find(|p| p.id == id)
            {
                deployed.config = config;
            }
        }
    }
}

/// Returns the processes of a node, deployed with these settings. `common_deployment` is the one with the settings that
/// all nodes share.
fn deploy_node<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    node: NodeId,
    settings: &Map<String, Value>,
    common_deployment: &Deployment<S::Process>,
) -> Result<Vec<Deployed<S::Process>>, Vec<Mistake>> {
    let settings = decode_settings("settings", settings)?;
    let deployment = system.deploy(&Setup { settings: &settings, ..*setup })?;
    if deployment.shared_disks != common_deployment.shared_disks {
        let message = "all nodes must have the same shared disks";
        return Err(vec![Mistake::new("settings", message)]);
    }
    Ok(deployment.processes.into_iter().filter(|process| process.id.node == node).collect())
}

/// Replaces the fields that `changes` contains, at any depth.
fn merge_settings(settings: &mut Map<String, Value>, changes: &Map<String, Value>) {
    for (name, value) in changes {
        match (settings.get_mut(name), value) {
            (Some(Value::Object(settings)), Value::Object(changes)) => {
                merge_settings(settings, changes)
            }
            _ => drop(settings.insert(name.clone(), value.clone())),
        }
    }
}

/// Corrects the JSON path of a mistake in the settings of single nodes.
fn with_file_path(mistake: Mistake, settings_index: usize) -> Mistake {
    let is_in_settings = mistake.path.starts_with("settings");
    let path = if is_in_settings {
        format!("node_settings[{settings_index}].{}", mistake.path)
    } else {
        mistake.path
    };
    Mistake { path, ..mistake }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_fields_that_differ_are_replaced() {
        let map = |text: &str| serde_json::from_str::<Map<String, Value>>(text).unwrap();
        let mut settings = map(r#"{"lease": {"grant": "1s", "guard": "1ms"}, "mirror": true}"#);
        merge_settings(&mut settings, &map(r#"{"lease": {"grant": "2s"}, "batch": 3}"#));
        let expected = r#"{"lease": {"grant": "2s", "guard": "1ms"}, "mirror": true, "batch": 3}"#;
        assert_eq!(settings, map(expected));
        merge_settings(&mut settings, &map(r#"{"lease": null}"#));
        assert_eq!(settings["lease"], Value::Null);
    }
}
