//! Names nodes by their kinds, as in `bank-0`.
//!
//! A sentence of an explanation asks for each name as it is written. The messages, states, notes and logs of the system
//! under test are never searched for nodes, because `n1` may be a key or a field there.

use super::values::tokens;
use interregnum_core::{NodeId, NodeSet, ProcessId};
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::run::outcome::{Outcome, TraceLine, Violation};
use interregnum_sim::run::stored_text::{Statement, node_number, part_number};
use interregnum_sim::system::NodeKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The names of nodes such as `n2`, if they have kinds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeNames(BTreeMap<String, String>);

impl NodeNames {
    /// Returns the host names of the nodes of these kinds.
    #[must_use]
    pub fn of(kinds: &[NodeKind]) -> Self {
        let names = NodeKind::host_names(kinds).into_iter();
        Self(names.map(|(node, name)| (node.to_string(), name)).collect())
    }

    /// Drops the names that no run can have made. A stored file may contain anything.
    pub(crate) fn limit(&mut self, max_chars: usize) {
        self.0.retain(|node, name| {
            node_number(node).is_some_and(|it| NodeId(it).to_string() == *node)
                && name.len() <= max_chars
        });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the name of a process such as `n2`, or else the argument.
    #[must_use]
    pub fn of_process<'n>(&'n self, process: &'n str) -> &'n str {
        self.0.get(process).map_or(process, String::as_str)
    }

    /// Names the nodes in a line of a trace, apart from those in the values of the system.
    #[must_use]
    pub fn in_trace_line(&self, mut line: TraceLine) -> TraceLine {
        if line.kind == EventKind::FaultBegan.name() {
            line.what = self.translate(&line.what);
        }
        for process in line.process.iter_mut().chain(&mut line.peer) {
            *process = self.of_process(process).to_owned();
        }
        line
    }

    pub(crate) fn of_node(&self, node: NodeId) -> String {
        self.of_process(&node.to_string()).to_owned()
    }

    /// Returns a set such as `{bank-0, shop-1}`.
    pub(crate) fn of_set(&self, nodes: NodeSet) -> String {
        let names = Vec::from_iter(nodes.iter().map(|node| self.of_node(node)));
        format!("{{{}}}", names.join(", "))
    }

    /// Adds the host name if it is not the node's name anyway.
    fn with_host(&self, node: NodeId, host: &str) -> String {
        let name = self.of_node(node);
        if name == host { name } else { format!("{name} ({host})") }
    }

    /// Names the nodes in a reason for the verdict on this run.
    #[must_use]
    pub fn in_reason(&self, reason: &str, outcome: &Outcome) -> String {
        match &outcome.violation {
            Some(violation) if !self.is_empty() && violation.is_repeated_by(reason) => {
                format!("{} failed: {}", violation.invariant, self.describe_failure(violation))
            }
            _ => self.translate(reason),
        }
    }

    /// Returns the sentence of a failure.
    pub(crate) fn describe_failure(&self, violation: &Violation) -> String {
        match violation.statement() {
            Statement::Panic { process, message } => {
                format!("{}: {message}", self.of_process(process))
            }
            Statement::Program { node, host, action } => {
                format!("{} {action}", self.with_host(node, host))
            }
            Statement::Assertion { node, host, message } => {
                format!("on {}, {message}", self.with_host(node, host))
            }
            _ => self.translate(violation.sentence()),
        }
    }

    /// Names the nodes in words that a run gives only as text, such as the sentences of checks and the targets of faults.
    ///
    /// Quoted parts stay as they are. So call this before the text is shortened, which may remove a closing quote.
    pub(crate) fn translate(&self, text: &str) -> String {
        if self.is_empty() {
            return text.to_owned();
        }
        let mut named = String::new();
        let mut quote = None;
        let mut is_escaped = false;
        for token in tokens(text) {
            match quote {
                None if token == "\"" || token == "`" => quote = Some(token),
                Some(open) if open == token && !is_escaped => quote = None,
                _ => {}
            }
            is_escaped = quote == Some("\"") && token == "\\" && !is_escaped;
            named += if quote.is_none() { self.of_process(token) } else { token };
        }
        named
    }

    /// Says which numbers the nodes have in all other places. Returns `None` without kinds.
    pub(crate) fn legend(&self) -> Option<String> {
        let mut names = Vec::from_iter(&self.0);
        names.sort_by_key(|(node, _)| node_number(node));
        let clauses = Vec::from_iter(names.iter().map(|(node, name)| format!("{name} is {node}")));
        (!clauses.is_empty())
            .then(|| format!("In values and exported traces, {}.", clauses.join(", ")))
    }
}

/// The names of nodes, and of the processes on each node.
#[derive(Clone, Copy)]
pub(crate) struct Names<'n> {
    pub(crate) nodes: &'n NodeNames,
    pub(crate) parts: &'n [&'static str],
}

impl Names<'_> {
    /// Returns `n1/store`, or the name of the node if it has only one process.
    pub(crate) fn of_process(self, process: ProcessId) -> String {
        self.of_actor(&process.to_string())
    }

    /// Like [`Self::of_process`], for a process or a client as a trace writes it.
    pub(crate) fn of_actor(self, actor: &str) -> String {
        let part = part_number(actor).and_then(|part| self.parts.get(usize::from(part)));
        match node_number(actor).zip(part) {
            Some((node, part)) if self.parts.len() > 1 => {
                format!("{}/{part}", self.nodes.of_node(NodeId(node)))
            }
            _ => self.nodes.of_process(actor).to_owned(),
        }
    }

    /// Names the processes that a text gives as `n1/p2`.
    pub(crate) fn with_processes(self, text: &str) -> String {
        if self.parts.len() < 2 {
            return text.to_owned();
        }
        let mut named = String::new();
        for token in tokens(text) {
            named += &if token.contains("/p") { self.of_actor(token) } else { token.to_owned() };
        }
        named
    }

    /// Names the nodes and processes in a clause of a system or a check. Sets of nodes lose their braces.
    pub(crate) fn in_clause(self, clause: &str) -> String {
        let mut words = self.with_processes(clause);
        while let Some(start) = words.find("{n")
            && let Some(length) = words[start..].find('}')
        {
            words.remove(start + length);
            words.remove(start);
        }
        self.nodes.translate(&words)
    }
}
