//! Decides when each node starts its program for the first time, and when it leaves its cluster.

use super::Run;
use crate::node::description::installation::{Installation, Version};
use crate::node::logs::{host_of, kind_of};
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_net::Hosts;
use interregnum_sim::check::Report;
use interregnum_sim::scenario::CommandKind;
use std::collections::BTreeMap;
use std::sync::Arc;

#[derive(Default)]
pub(super) struct StartOrder {
    /// They are known before the first node starts.
    first_versions: BTreeMap<NodeId, Arc<Version>>,
    with_upgrade: NodeSet,
    faults_began_at: Option<Span>,
}

/// The progress of the command that removes a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Departure {
    NotBegun,
    Begun,
    Complete,
}

fn nodes_of(kind: &str, hosts: &Hosts) -> Option<NodeSet> {
    hosts.kinds.iter().find(|(name, _)| *name == kind).map(|(_, nodes)| *nodes)
}

impl Run {
    pub(crate) fn introduce(&mut self, node: NodeId, installation: &Installation) {
        let versions = installation.versions();
        self.order.first_versions.insert(node, Arc::clone(&versions[0]));
        if versions.iter().any(|version| version.is_upgrade()) {
            self.order.with_upgrade.insert(node);
        }
        self.agenda.add(node, &versions[0].program.commands);
    }

    /// Returns the program with which each node begins.
    pub(crate) const fn first_versions(&self) -> &BTreeMap<NodeId, Arc<Version>> {
        &self.order.first_versions
    }

    pub(crate) const fn has_upgrade(&self) -> bool {
        !self.order.with_upgrade.is_empty()
    }

    /// Returns false for a node that has only commands, or their entry point.
    pub(crate) fn is_server(&self, node: NodeId) -> bool {
        self.order.first_versions.get(&node).is_none_or(|version| !version.program.serves_commands)
    }

    /// Begins the first command once all awaited nodes are ready. Returns true if the faults begin now.
    pub(crate) fn follow_start(&mut self) -> bool {
        let is_ready = self.nodes.iter().all(|(_, record)| !record.is_awaited)
            && self.agenda.follow_start(self.nodes.first_seed())
            && self.follow_settling();
        if is_ready {
            self.order.faults_began_at = Some(self.now);
        }
        is_ready
    }

    /// An error continues the name of the node.
    pub(crate) fn check_order(&self, hosts: &Hosts) -> Result<(), String> {
        let earlier = hosts.kinds.iter().take_while(|(_, nodes)| !nodes.contains(hosts.own));
        let earlier = Vec::from_iter(earlier.map(|(name, _)| *name));
        let commands =
            self.order.first_versions.values().flat_map(|it| it.program.commands.names.clone());
        let checked = self.order.first_versions[&hosts.own]
            .program
            .check_order(&earlier, &Vec::from_iter(commands));
        checked.map_err(|(field, mistake)| format!("has a mistake in `{field}`: {mistake}"))
    }

    /// Returns true if a node starts only after the faults have begun.
    pub(crate) fn starts_late(&self, node: NodeId, hosts: &Hosts) -> bool {
        let Some(version) = self.order.first_versions.get(&node) else { return false };
        let is_late = |name: &String| match nodes_of(name, hosts) {
            Some(nodes) => nodes.iter().any(|other| self.starts_late(other, hosts)),
            None => true,
        };
        version.program.start_delay.is_some() || version.program.awaited.iter().any(is_late)
    }

    pub(crate) fn may_start(&self, hosts: &Hosts, now: Span) -> bool {
        if self.nodes.get(hosts.own).is_some_and(|record| record.first_start_at.is_some()) {
            return true;
        }
        let program = &self.order.first_versions[&hosts.own].program;
        // Nodes without programs are ready from the start.
        let has_been_ready = |node| {
            !self.order.first_versions.contains_key(&node)
                || self.nodes.get(node).is_some_and(|record| record.has_been_ready)
        };
        let is_done = |name: &String| match nodes_of(name, hosts) {
            Some(nodes) => nodes.iter().all(has_been_ready),
            None => self.agenda.has_succeeded(name),
        };
        let is_over = |delay| self.order.faults_began_at.is_some_and(|start| now >= start + delay);
        program.awaited.iter().all(is_done) && program.start_delay.is_none_or(is_over)
    }

    pub(crate) fn report_unused_programs(&self, report: &mut Report) {
        for (node, record) in self.nodes.iter().filter(|(_, it)| it.first_start_at.is_none()) {
            let host = host_of(node);
            let awaited = &record.version.program.awaited;
            if awaited.is_empty() {
                report.untested(format!(
                    "{host} never started, because the run ended before its `starts_after`"
                ));
            } else if let Some(name) = awaited.iter().find(|name| self.is_never_in_time(name)) {
                report.untested(format!(
                    "{host} never started, because it waits for `{name}`, which did not succeed during the faults"
                ));
            } else {
                // Other seeds may choose the command.
                report.note(format!("{host} never started, because its `waits_for` was not met"));
            }
        }
        let mut upgraded_kinds = BTreeMap::<String, bool>::new();
        for (node, record) in self.nodes.iter() {
            if self.order.with_upgrade.contains(node) {
                *upgraded_kinds.entry(kind_of(node)).or_default() |= record.version.is_upgrade();
            }
        }
        for (kind, _) in upgraded_kinds.into_iter().filter(|(_, is_upgraded)| !is_upgraded) {
            report.note(format!("no node of `{kind}` has run its upgrade, which needs a restart"));
        }
    }

    /// Returns true for a command that comes too late for a start, or that has not succeeded and that no seed chooses.
    fn is_never_in_time(&self, name: &str) -> bool {
        let is_command =
            self.order.first_versions.values().any(|it| it.program.commands.names.contains(&name));
        match CommandKind::of(name) {
            CommandKind::Listed => is_command && !self.agenda.has_succeeded(name),
            CommandKind::Eventually | CommandKind::Finally => is_command,
            _ => false,
        }
    }

    pub(crate) fn departure_of(&self, node: NodeId) -> Departure {
        match self.order.first_versions[&node].program.removing_command.as_deref() {
            Some(name) if self.agenda.has_succeeded(name) => Departure::Complete,
            Some(name) if self.agenda.has_begun(name) => Departure::Begun,
            _ => Departure::NotBegun,
        }
    }
}
