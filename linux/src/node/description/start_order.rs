//! Nodes that start after others, and nodes that join or leave a cluster during a run.

use super::program::Program;
use super::run::Run;
use crate::Hosts;
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_sim::check::Report;
use interregnum_sim::scenario::{CommandKind, suggest_name};

/// # The order of starts
impl Program {
    /// Delays the first start until all nodes of an earlier kind have been ready, or until the [command](Self::commands) with
    /// this name has succeeded. Faults do not wait for a node that waits for a command.
    pub fn waits_for(mut self, kind_or_command: &str) -> Self {
        self.awaited.push(kind_or_command.to_owned());
        self
    }

    /// Delays the first start until this long after the faults have begun.
    pub fn starts_after(self, time: Span) -> Self {
        Self { start_delay: Some(time), ..self }
    }

    /// Says that a [command](Self::commands) removes the node from its cluster. The program may end once that command has
    /// begun, and is stopped for good once it has succeeded.
    pub fn leaves_with(self, command: &str) -> Self {
        Self { removing_command: Some(command.to_owned()), ..self }
    }

    /// Returns the field with an unknown name, and the mistake. Only earlier kinds count, so no two kinds wait for each other.
    pub(super) fn check_order(
        &self,
        earlier_kinds: &[&str],
        commands: &[&str],
    ) -> Result<(), (&'static str, String)> {
        let known = [earlier_kinds, commands].concat();
        let describe = |name: &str, expected: &str, known: &[&str]| {
            let help = suggest_name(name, "there are", known.iter().copied());
            let help = help.unwrap_or_else(|| "there is none".to_owned());
            format!("`{}` is {expected}; {help}", name.escape_debug())
        };
        if let Some(name) = self.awaited.iter().find(|name| !known.contains(&name.as_str())) {
            return Err((
                "waits_for",
                describe(name, "neither an earlier kind nor a command", &known),
            ));
        }
        match &self.removing_command {
            Some(name) if !commands.contains(&name.as_str()) => {
                Err(("leaves_with", describe(name, "no command", commands)))
            }
            _ => Ok(()),
        }
    }
}

/// The progress of the command that removes a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Departure {
    NotBegun,
    Begun,
    Complete,
}

fn nodes_of(kind: &str, hosts: &Hosts) -> Option<NodeSet> {
    hosts.kinds.iter().find(|(name, _)| *name == kind).map(|(_, nodes)| *nodes)
}

impl Run {
    /// An error continues the name of the node.
    pub(super) fn check_order(&self, hosts: &Hosts) -> Result<(), String> {
        let earlier = hosts.kinds.iter().take_while(|(_, nodes)| !nodes.contains(hosts.own));
        let earlier = Vec::from_iter(earlier.map(|(name, _)| *name));
        let commands =
            self.first_versions.values().flat_map(|it| it.program.commands.names.clone());
        let checked = self.first_versions[&hosts.own]
            .program
            .check_order(&earlier, &Vec::from_iter(commands));
        checked.map_err(|(field, mistake)| format!("has a mistake in `{field}`: {mistake}"))
    }

    /// Returns true if a node starts only after the faults have begun.
    pub(super) fn starts_late(&self, node: NodeId, hosts: &Hosts) -> bool {
        let Some(version) = self.first_versions.get(&node) else { return false };
        let is_late = |name: &String| match nodes_of(name, hosts) {
            Some(nodes) => nodes.iter().any(|other| self.starts_late(other, hosts)),
            None => true,
        };
        version.program.start_delay.is_some() || version.program.awaited.iter().any(is_late)
    }

    pub(super) fn may_start(&self, hosts: &Hosts, now: Span) -> bool {
        if self.nodes[&hosts.own].first_start_at.is_some() {
            return true;
        }
        let program = &self.first_versions[&hosts.own].program;
        // Nodes without programs are ready from the start.
        let has_been_ready = |node| {
            !self.first_versions.contains_key(&node)
                || self.nodes.get(&node).is_some_and(|it| it.has_been_ready)
        };
        let is_done = |name: &String| match nodes_of(name, hosts) {
            Some(nodes) => nodes.iter().all(has_been_ready),
            None => self.agenda.succeeded.contains(name.as_str()),
        };
        let is_over = |delay| self.faults_began_at.is_some_and(|start| now >= start + delay);
        program.awaited.iter().all(is_done) && program.start_delay.is_none_or(is_over)
    }

    pub(super) fn report_unused_programs(&self, report: &mut Report) {
        for history in self.nodes.values().filter(|history| history.first_start_at.is_none()) {
            let host = &history.host;
            let awaited = &history.version.program.awaited;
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
        if self.has_upgrade && !self.nodes.values().any(|history| history.version.is_upgrade()) {
            report.note("no node has run its upgrade, which needs a restart".to_owned());
        }
    }

    /// Returns true for a command that comes too late for a start, or that has not succeeded and that no seed chooses.
    fn is_never_in_time(&self, name: &str) -> bool {
        let is_command =
            self.first_versions.values().any(|it| it.program.commands.names.contains(&name));
        match CommandKind::of(name) {
            CommandKind::Listed => is_command && !self.agenda.succeeded.contains(name),
            CommandKind::Eventually | CommandKind::Finally => is_command,
            _ => false,
        }
    }

    pub(super) fn departure_of(&self, node: NodeId) -> Departure {
        match self.first_versions[&node].program.removing_command.as_deref() {
            Some(name) if self.agenda.succeeded.contains(name) => Departure::Complete,
            Some(name) if self.agenda.begun.contains(name) => Departure::Begun,
            _ => Departure::NotBegun,
        }
    }
}
