//! Checks that need the whole scenario: names must exist, and numbers must fit together.

mod fault_fields;
mod faults;
mod file_targets;

use super::located_mistake::{MAX_MISTAKES, quote, suggest_name};
use super::{
    ChaosKind, Delay, Duration, Fault, MAX_FAULTS, Members, Mistake, Repetition, Scenario, Target,
    path_step,
};
use crate::each::{Spread, nodes_of_each, spread_of};
use interregnum_core::Span;
use serde_json::Value;
use std::collections::BTreeSet;

const MAX_GROUP_DELAYS: usize = 500;

/// The names that a system defines for use in scenarios.
#[derive(Clone, Copy)]
pub struct SystemNames<'s> {
    /// Classes of messages.
    pub message_classes: &'s [&'static str],
    /// Names of seams, besides those that every system has.
    pub seams: &'static [&'static str],
    /// Kinds of records on disks.
    pub record_kinds: &'static [&'static str],
    /// Names of the processes of a node.
    pub parts: &'static [&'static str],
    /// Names of roles, used as targets of faults.
    pub target_words: &'static [&'static str],
}

/// The check of one scenario.
pub struct ScenarioChecker<'s> {
    /// The scenario.
    pub scenario: &'s Scenario,
    /// The names that the system defines. `None` if the system is unknown.
    pub names: Option<SystemNames<'s>>,
    /// The number of nodes and shared disks together. Shared disks have the numbers after the nodes.
    pub places: u8,
    /// The mistakes found so far.
    pub mistakes: Vec<Mistake>,
    /// Targets with an argument that only the system can check: the JSON path, the role and the argument.
    pub asked: Vec<(String, String, Value)>,
}

impl ScenarioChecker<'_> {
    /// Checks everything but the system's own settings and the arguments of its roles. The system checks these.
    pub fn check_all(&mut self) {
        self.check_document();
        self.check_cluster();
        self.check_node_settings();
        self.check_calm();
        for (index, fault) in self.scenario.faults.iter().enumerate() {
            self.check_fault(&format!("faults[{index}]"), fault);
        }
    }

    /// Checks the changes in `workload.members`, for a system that can change its members.
    pub fn check_members(&mut self) {
        if self.scenario.has_fixed_members() {
            // The reduction of a failure may have removed the change at which a random fault aims.
            let has_field = self.scenario.workload.contains_key(Members::FIELD);
            let faults = self.scenario.faults.iter().enumerate();
            let faults = faults.filter(|(_, fault)| fault.dice.is_none() || !has_field);
            for (index, _) in faults.filter(|(_, fault)| aims_at_change(fault)) {
                let message = "this fault aims at a change of members, but there is none";
                self.add_with_help(&format!("faults[{index}]"), message, "add `workload.members`");
            }
        }
        let members = self.scenario.members();
        if members.changes.len() > MAX_FAULTS {
            let message = format!("found {}, expected at most {MAX_FAULTS}", members.changes.len());
            return self.add("workload.members.changes", message, None);
        }
        for (index, change) in members.changes.iter().enumerate() {
            let path = format!("workload.members.changes[{index}]");
            self.check_start(&path, "change", change.at);
            if change.add > members.spares && !change.optional {
                let message = format!(
                    "found `{}`, expected at most the {} spares",
                    change.add, members.spares
                );
                let help = "raise `workload.members.spares`, and `cluster.nodes` with it";
                self.add_with_help(&format!("{path}.add"), message, help);
            }
            match &change.remove {
                Some(target) => self.check_target(&format!("{path}.remove"), target),
                None if change.add == 0 => {
                    self.add_with_help(&path, "this changes nothing", "give `add` or `remove`");
                }
                None if change.switch_off => {
                    let path = format!("{path}.switch_off");
                    let help = "add `remove`, or leave it out";
                    self.add_with_help(&path, "no node is removed", help);
                }
                None => {}
            }
        }
    }

    /// Adds a mistake at a JSON path.
    pub fn add(&mut self, path: &str, message: impl Into<String>, help: Option<String>) {
        // Do not collect thousands of copies if the same mistake is in thousands of faults.
        if self.mistakes.len() < MAX_MISTAKES {
            self.mistakes.push(Mistake { path: path.to_owned(), message: message.into(), help });
        }
    }

    fn add_with_help(&mut self, path: &str, message: impl Into<String>, help: &str) {
        self.add(path, message, Some(help.to_owned()));
    }

    fn check_document(&mut self) {
        let scenario = self.scenario;
        if scenario.title.trim().is_empty() {
            let help = "say in a few words what the scenario shows";
            self.add_with_help("title", "the title is empty", help);
        }
        if scenario.max_events == 0 {
            self.add("max_events", "found `0`, expected at least 1", None);
        }
        self.check_network();
        self.check_capacity();
        self.check_repetitions();
        self.check_delay("disks.sync", &scenario.disks.sync);
        if scenario.clocks.rate_ppm > 500_000 {
            let message = format!("found `{}`, expected at most 500000", scenario.clocks.rate_ppm);
            self.add("clocks.rate_ppm", message, None);
        }
        if let Some(chaos) = &scenario.chaos
            && chaos.lasts.0 == Span::ZERO
        {
            let help = "say how long: \"60s\"; or leave out `chaos`";
            self.add_with_help("chaos.for", "no faults are chosen in 0s", help);
        }
        self.check_random_kinds();
    }

    fn check_network(&mut self) {
        let scenario = self.scenario;
        let Some(table) = scenario.network.delay_table() else {
            return self.check_delay("network.delay", &scenario.network.delay);
        };
        self.check_delay("network.delay", &table.usual);
        let known = &scenario.cluster.groups;
        if table.between.len() > MAX_GROUP_DELAYS {
            let message = format!(
                "found {} entries, expected at most {MAX_GROUP_DELAYS}",
                table.between.len()
            );
            return self.add("network.between", message, None);
        }
        let mut links = BTreeSet::new();
        for (index, entry) in table.between.iter().enumerate() {
            let path = format!("network.between[{index}]");
            match &entry.delay {
                Some(delay) => self.check_delay(&format!("{path}.delay"), delay),
                None if entry.bandwidth.is_some() => {}
                None => {
                    self.add_with_help(&path, "this changes nothing", "give `delay` or `bandwidth`")
                }
            }
            for (side, name) in entry.groups.iter().enumerate() {
                if !known.contains_key(name) {
                    let help = suggest_name(name, "the groups", known.keys().map(String::as_str));
                    let help =
                        help.or_else(|| Some("list its nodes in `cluster.groups`".to_owned()));
                    let message = format!("there is no group {}", quote(name));
                    self.add(&format!("{path}.groups[{side}]"), message, help);
                }
            }
            let [Some(first), Some(second)] = entry.groups.each_ref().map(|it| known.get(it))
            else {
                continue;
            };
            let [first, second] = [first, second].map(BTreeSet::from_iter);
            let earlier_count = links.len();
            for one in first {
                let others = second.iter().filter(|other| **other != one);
                links.extend(others.map(|other| (one.min(other), one.max(other))));
            }
            if links.len() == earlier_count {
                let help = "the first entry that has a link counts, in both directions; reorder them, or leave this one out";
                self.add_with_help(
                    &format!("{path}.groups"),
                    "this entry applies to no link",
                    help,
                );
            }
        }
    }

    fn check_capacity(&mut self) {
        let scenario = self.scenario;
        let network = &scenario.network;
        if scenario.cluster.per_message.is_some_and(|time| time.0 == Span::ZERO) {
            self.add_with_help(
                "cluster.per_message",
                "found `0s`, expected a time",
                "leave it out",
            );
        }
        // A file cannot say this, but a program can.
        if network.bandwidth.is_some_and(|bandwidth| bandwidth.0 == 0) {
            self.add_with_help("network.bandwidth", "found `0bit`, expected more", "leave it out");
        }
        let Some(names) = self.names else { return };
        let classes = names.message_classes.iter().copied();
        for class in network.sizes.keys().filter(|it| !names.message_classes.contains(&&***it)) {
            let help = suggest_name(class, "known here", classes.clone());
            let message = self.describe_unknown("class of messages", class);
            self.add(&format!("network.sizes{}", path_step(class)), message, help);
        }
    }

    fn check_repetitions(&mut self) {
        // A random number of faults must still fit into a file.
        const MAX_REPEATS: u64 = MAX_FAULTS as u64 / 2;
        let scenario = self.scenario;
        for (index, fault) in scenario.faults.iter().enumerate() {
            let (message, help) = match spread_of(fault, self.roles()) {
                Some((Spread::Each, _)) if fault.every.is_none() => (
                    "the target `each` needs the time between two faults of one node",
                    "add a field such as `\"every\": { \"mean\": \"1h\" }`; to hit all nodes at once, give \"all\"",
                ),
                Some((Spread::InTurn, _)) if !matches!(fault.every, Some(Repetition::Fixed(_))) => {
                    (
                        "the target `in-turn` needs a fixed time from the fault of one node to that of the next",
                        "add a field such as `\"every\": \"10s\"`",
                    )
                }
                _ => continue,
            };
            self.add_with_help(&format!("faults[{index}]"), message, help);
        }
        let mut count = 0_u64;
        for (index, fault) in scenario.faults.iter().enumerate() {
            let Some(every) = fault.every else { continue };
            let path = format!("faults[{index}].every");
            let Some(Duration(end)) = scenario.duration else {
                let help = "add `duration` to the scenario";
                return self.add_with_help(&path, "the repetitions have no end", help);
            };
            let length = fault.lasts.unwrap_or_default().0;
            let interval = match every {
                Repetition::Fixed(interval) => interval.0,
                Repetition::Mean(mean) => mean.0 + length,
            };
            if interval < length || interval == Span::ZERO {
                let message = "the fault would begin again before it has ended";
                return self.add_with_help(&path, message, "make `every` longer than `for`");
            }
            let spread = spread_of(fault, self.roles());
            let node_count = match &spread {
                Some((_, Ok(target))) => nodes_of_each(target, &scenario.cluster, &|_| None)
                    .map_or(scenario.cluster.nodes.into(), |nodes| nodes.len()),
                _ => 1,
            };
            let time = (end - fault.at.0).times(node_count as u64);
            count = count.saturating_add(match spread {
                Some((Spread::InTurn, _)) => node_count as u64,
                _ => time.as_nanos() / interval.as_nanos().max(1),
            });
            if count > MAX_REPEATS {
                let message =
                    format!("faults repeat {count} times, expected at most {MAX_REPEATS}");
                return self.add_with_help(
                    &path,
                    message,
                    "lengthen `every`, or shorten `duration`",
                );
            }
            let is_stop = fault.chaos_kind().is_some_and(ChaosKind::disconnects_nodes);
            if is_stop && fault.lasts.is_none() {
                self.add_with_help(&path, "the fault never ends, so it cannot repeat", "add `for`");
            }
        }
    }

    fn check_random_kinds(&mut self) {
        let Some(chaos) = &self.scenario.chaos else { return };
        let Some(kinds) = &chaos.kinds else {
            if chaos.exact {
                self.add_with_help(
                    "chaos.exact",
                    "no kinds are listed",
                    "add `kinds`, or leave it out",
                );
            }
            return;
        };
        if kinds.is_empty() {
            let help = "leave out this field to choose from all kinds";
            self.add_with_help("chaos.kinds", "the list of kinds is empty", help);
        }
        for (index, kind) in kinds.iter().enumerate() {
            self.check_system_has(&format!("chaos.kinds[{index}]"), *kind);
        }
    }

    fn check_delay(&mut self, path: &str, delay: &Delay) {
        if delay.mean < delay.min {
            let message =
                format!("the mean {} is shorter than the minimum {}", delay.mean, delay.min);
            let help = "make the mean at least the minimum";
            self.add_with_help(&format!("{path}.mean"), message, help);
        }
        if let Some(max) = delay.max.filter(|max| *max < delay.mean) {
            let message = format!("the maximum {max} is shorter than the mean {}", delay.mean);
            let help = "make the maximum at least the mean, or leave it out";
            self.add_with_help(&format!("{path}.max"), message, help);
        }
    }

    fn check_cluster(&mut self) {
        let cluster = &self.scenario.cluster;
        if !cluster.has_valid_size() {
            let message = format!("found `{}`, expected 1 to 128 nodes", cluster.nodes);
            self.add("cluster.nodes", message, None);
        }
        for (name, nodes) in &cluster.groups {
            let path = format!("cluster.groups{}", path_step(name));
            if nodes.is_empty() {
                let help = "list its nodes, or leave it out";
                self.add_with_help(&path, "a group without nodes", help);
            }
            self.check_nodes(&path, nodes);
        }
    }

    fn check_node_settings(&mut self) {
        for (index, group) in self.scenario.node_settings.iter().enumerate() {
            let path = format!("node_settings[{index}]");
            if group.nodes.is_empty() {
                let help = "list its nodes, or leave it out";
                self.add_with_help(&format!("{path}.nodes"), "no node is listed", help);
            }
            if group.settings.is_empty() {
                let help = "list the settings that differ, or leave it out";
                self.add_with_help(&format!("{path}.settings"), "no setting is given", help);
            }
            self.check_nodes(&format!("{path}.nodes"), &group.nodes);
        }
    }

    fn check_calm(&mut self) {
        let calm = &self.scenario.calm;
        let healed = calm.healed.as_deref().unwrap_or_default();
        if calm.healed.is_some() && healed.is_empty() {
            let help = "list those that are healed, or leave it out";
            self.add_with_help("calm.healed", "no node is healed", help);
        }
        self.check_nodes("calm.healed", healed);
        if let Some(hub) = calm.hub.filter(|hub| !healed.contains(hub)) {
            let message = format!("node {hub} is not listed in `calm.healed`");
            self.add_with_help("calm.hub", message, "name one of them, or leave it out");
        }
    }

    fn check_nodes(&mut self, path: &str, nodes: &[u8]) {
        let mut seen = Vec::new();
        for (index, node) in nodes.iter().enumerate() {
            let path = format!("{path}[{index}]");
            self.check_node(&path, *node);
            if seen.contains(node) {
                let help = "leave out one of them";
                self.add_with_help(&path, format!("node {node} is listed twice"), help);
            } else {
                seen.push(*node);
            }
        }
    }

    fn check_node(&mut self, path: &str, node: u8) {
        if node >= self.places && self.places > 0 {
            let message = format!("there is no node {node}");
            let help = Some(format!("the nodes are 0 to {}", self.places - 1));
            self.add(path, message, help);
        }
    }
}

fn aims_at_change(fault: &Fault) -> bool {
    let is_of_change = |target: &Target| match target {
        Target::Named(word) | Target::Any { word, .. } => Members::TARGET_WORDS.contains(&&**word),
        _ => false,
    };
    fault.targets().into_iter().chain(fault.reached_by()).any(is_of_change)
        || fault.when.as_ref().is_some_and(|when| when.seam == Members::CHANGE)
}
