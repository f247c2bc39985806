//! Checks the parts that all faults have: times and targets.

use super::ScenarioChecker;
use super::fault_fields::FaultFields;
use crate::each::{Spread, for_one_node, spread_of};
use crate::located_mistake::suggest_name;
use crate::target::{CLIENT, split_role_and_part};
use crate::{ChaosKind, Duration, Fault, SeamTarget, Target};
use interregnum_core::{NodeId, Span};
use serde::Deserialize as _;

/// Where the name of a role stands.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RolePlace {
    InObject,
    WholeTarget,
}

fn aims_at_seam(fault: &Fault) -> bool {
    let plain = fault.without_file_target();
    plain.targets().into_iter().any(|target| SeamTarget::of(target).is_some())
}

impl ScenarioChecker<'_> {
    /// Checks one fault. `path` is its JSON path.
    pub fn check_fault(&mut self, path: &str, fault: &Fault) {
        let Some((spread, inner)) = spread_of(fault, self.roles()) else {
            return self.check_ordinary_fault(path, fault);
        };
        let field = if fault.as_partition().is_some() { "isolate" } else { "target" };
        let inner_path =
            format!("{path}.{}.{field}{}", fault.field(), crate::path_step(spread.word()));
        match inner {
            Ok(target) => self.check_target(&inner_path, &target),
            Err(message) => self.add(&inner_path, message, None),
        }
        self.check_ordinary_fault(path, &for_one_node(fault, NodeId(0)));
    }

    fn check_ordinary_fault(&mut self, path: &str, fault: &Fault) {
        self.check_times(path, fault);
        let kind_path = format!("{path}.{}", fault.field());
        let target = fault.kind.target();
        let names_files =
            target.is_some_and(|it| self.is_file_target(it)) && fault.may_have_file_target();
        if names_files && let Some(Target::Asked(_, fields)) = target {
            self.check_file_target(&format!("{kind_path}.target"), fault, fields);
        }
        FaultFields { checker: self, path: kind_path }.check_kind(&fault.kind, names_files);
        if let Some(when) = &fault.when {
            let path = format!("{path}.when");
            FaultFields { checker: self, path }.check_trigger(when, fault);
        }
        if fault.reached_by().is_none() && self.has_real_programs() && aims_at_seam(fault) {
            let help = "add `when` with `reached_by`";
            self.add_with_help(path, "its target is a node at a seam, but it watches none", help);
        }
        // Random groups may overlap. A node then belongs to the first one.
        if fault.dice.is_none()
            && let Some(partition) = fault.as_partition()
        {
            self.check_disjoint(&format!("{path}.partition"), partition.groups.iter().flatten());
        }
    }

    /// Reports nodes that are in two groups of a partition. Groups whose nodes are not known yet are ignored.
    fn check_disjoint<'t>(&mut self, path: &str, groups: impl Iterator<Item = &'t Target>) {
        let mut seen = Vec::new();
        for (index, group) in groups.enumerate() {
            let nodes = match group {
                Target::Node { node, .. } => vec![*node],
                Target::Nodes(nodes) => nodes.clone(),
                Target::Group(name) => {
                    self.scenario.cluster.groups.get(name).cloned().unwrap_or_default()
                }
                _ => Vec::new(),
            };
            if let Some(node) = nodes.iter().find(|node| seen.contains(*node)) {
                let message = format!("node {node} is also in an earlier group");
                let help = "a node can be in one group only: leave it out of the others";
                self.add_with_help(&format!("{path}.groups[{index}]"), message, help);
            }
            seen.extend(nodes);
        }
    }

    /// Reports a kind that the system does not have.
    pub(super) fn check_system_has(&mut self, path: &str, kind: ChaosKind) {
        if kind.is_special()
            && self.names.is_some_and(|names| !names.message_classes.contains(&kind.class()))
        {
            let system = &self.scenario.system;
            let message = format!("the system `{system}` has no fault `{}`", kind.name());
            self.add(path, message, Some(format!("it needs {}", kind.family().requirement())));
        }
    }

    pub(super) fn check_start(&mut self, path: &str, subject: &str, at: Duration) {
        if let Some(end) = self.scenario.duration.filter(|end| at >= *end) {
            let message = format!("the {subject} begins at {at}, but the run ends at {end}");
            let help = "start it earlier, or lengthen `duration`";
            self.add_with_help(&format!("{path}.at"), message, help);
        }
    }

    fn check_times(&mut self, path: &str, fault: &Fault) {
        self.check_start(path, "fault", fault.at);
        if fault.lasts.is_some_and(|lasts| lasts.0 == Span::ZERO) {
            let help = "without `for`, it lasts until the calm phase";
            self.add_with_help(&format!("{path}.for"), "the fault lasts 0s", help);
        }
    }

    pub(super) fn check_target(&mut self, path: &str, target: &Target) {
        let cluster = &self.scenario.cluster;
        match target {
            Target::All | Target::Majority | Target::Minority => {}
            Target::Random(count) if (1..=cluster.nodes).contains(count) => {}
            Target::Random(count) => {
                let message = format!("found `{count}`, expected 1 to {} nodes", cluster.nodes);
                self.add(&format!("{path}.random"), message, None);
            }
            Target::Group(name) => self.check_group(&format!("{path}.group"), name),
            Target::Node { node, part } => {
                self.check_node(&format!("{path}.node"), *node);
                if let Some(part) = part {
                    self.check_part(&format!("{path}.part"), part);
                }
            }
            Target::Nodes(nodes) if nodes.is_empty() => {
                self.add_with_help(
                    &format!("{path}.nodes"),
                    "a target without nodes",
                    "list at least one",
                );
            }
            Target::Nodes(nodes) => self.check_nodes(&format!("{path}.nodes"), nodes),
            Target::Fault(number) => self.check_fault_number(&format!("{path}.fault"), *number),
            Target::OtherThan { target, random } => {
                self.check_target(&format!("{path}.other_than"), target);
                if let Some(count) = random {
                    self.check_target(path, &Target::Random(*count));
                }
            }
            Target::Named(word) => self.check_role(path, word, RolePlace::WholeTarget),
            Target::Any { word, other_than } => {
                self.check_role(&format!("{path}.any"), word, RolePlace::InObject);
                if let Some(target) = other_than {
                    self.check_target(&format!("{path}.other_than"), target);
                }
            }
            Target::Together(targets) if targets.is_empty() => {
                self.add_with_help(path, "a list without targets", "name at least one");
            }
            Target::Together(targets) => {
                for (index, target) in targets.iter().enumerate() {
                    self.check_target(&format!("{path}[{index}]"), target);
                }
            }
            Target::Asked(word, argument) => self.check_asked(path, word, argument),
        }
    }

    fn check_asked(&mut self, path: &str, word: &str, argument: &serde_json::Value) {
        if [CLIENT, "clients"].contains(&word) && !self.roles().contains(&word) {
            let help = "clients such as [{\"client\": 0}, {\"client\": 1}] can be named in a `partition` without `shape`, \
                        and in `loss`, `delay`, `hold` and `clog`";
            let message = format!("`{word}` is not possible here in this form");
            return self.add_with_help(path, message, help);
        }
        if self.is_file_target(&Target::Asked(word.to_owned(), argument.clone())) {
            let help = "it must be the whole `target` of a fault of disks or processes";
            return self.add_with_help(path, format!("`{word}` is not possible here"), help);
        }
        if word == SeamTarget::WORD && self.has_real_programs() {
            if SeamTarget::deserialize(argument).is_err() {
                let message = format!("found `{argument}`, expected `node` or `peer`");
                self.add(&format!("{path}.{word}"), message, None);
            }
            return;
        }
        self.check_role(path, word, RolePlace::InObject);
        self.asked.push((format!("{path}.{word}"), word.to_owned(), argument.clone()));
    }

    pub(super) fn roles(&self) -> &'static [&'static str] {
        self.names.map_or(&[], |names| names.target_words)
    }

    pub(super) fn describe_unknown(&self, category: &str, name: &str) -> String {
        format!("unknown {category} `{}` of system `{}`", name.escape_debug(), self.scenario.system)
    }

    fn check_group(&mut self, path: &str, name: &str) {
        let groups = &self.scenario.cluster.groups;
        if !groups.contains_key(name) {
            let message = format!("unknown group `{}`", name.escape_debug());
            let help = suggest_name(name, "known groups", groups.keys().map(String::as_str))
                .or_else(|| Some("`cluster.groups` names none".to_owned()));
            self.add(path, message, help);
        }
    }

    /// Reports an unknown fault. If the file's faults were chosen by a seed, the target may be a fault that has since
    /// been removed.
    pub(super) fn check_fault_number(&mut self, path: &str, number: u32) {
        let faults = &self.scenario.faults;
        let is_listed = usize::try_from(number).is_ok_and(|number| number < faults.len());
        if !is_listed && faults.iter().all(|fault| fault.dice.is_none()) {
            let last = faults.len().checked_sub(1);
            let help = last.map(|last| format!("the faults are numbered from 0 to {last}"));
            self.add(path, format!("there is no fault {number}"), help);
        }
    }

    fn check_part(&mut self, path: &str, part: &str) {
        let Some(names) = self.names else { return };
        let parts = names.parts;
        if !parts.contains(&part) {
            let message = self.describe_unknown("part", part);
            self.add(path, message, suggest_name(part, "known here", parts.iter().copied()));
        }
    }

    /// Reports an unknown role. A whole target may be only a word, such as `"leader"`. Words
    /// such as `all` are possible there, too, so the hint lists them.
    fn check_role(&mut self, path: &str, word: &str, place: RolePlace) {
        let Some(names) = self.names else { return };
        let roles = names.target_words;
        // The simulator knows the sizes of the kinds, so it checks the number in a name such as `db-0`.
        if let Some((kind, number)) = word.rsplit_once('-')
            && place == RolePlace::WholeTarget
            && roles.contains(&kind)
            && number.parse::<u8>().is_ok()
        {
            return;
        }
        let (role, part) = split_role_and_part(word, roles);
        if let Some(part) = part {
            self.check_part(path, part);
        }
        if Spread::named(role, roles).is_some() {
            let help =
                "it must be the whole `target` of a fault, or the whole `isolate` of a partition";
            self.add_with_help(path, format!("`{role}` is not possible here"), help);
        } else if !roles.contains(&role) {
            let other_words: &[&str] = if place == RolePlace::WholeTarget {
                &["all", "majority", "minority", "each", "in-turn"]
            } else {
                &[]
            };
            let message = self.describe_unknown("target", role);
            // Reports write `n3` for node 3, so users may try that name.
            let number = role.strip_prefix('n').unwrap_or(role).parse::<u8>();
            let is_group =
                place == RolePlace::WholeTarget && self.scenario.cluster.groups.contains_key(role);
            let help = match number {
                _ if is_group => Some(format!("for the group, give {{\"group\": {role:?}}}")),
                Ok(node) if place == RolePlace::WholeTarget => {
                    Some(format!("for the node of this number, give {{\"node\": {node}}}"))
                }
                _ => suggest_name(role, "known here", roles.iter().chain(other_words).copied()),
            };
            let no_roles = || Some("the system defines none: give {\"random\": 1}".to_owned());
            self.add(path, message, help.or_else(no_roles));
        }
    }
}
