//! Names nodes by their kinds, as in `bank-0`. Only this file looks for nodes in texts.
//!
//! Stored results and the sentences of checks have nodes only as text. The messages, states, notes and logs of the system under
//! test never get other names, because `n1` may be a key or a field there.

use super::values::{readable, round_times, tokens, with_relative_times};
use interregnum_core::{LocalTime, NodeId, ProcessId};
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::outcome::{
    Outcome, TraceLine, Violation, node_number, part_number, with_node_names,
};
use interregnum_sim::system::NodeKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The fewest consecutive nodes that are written as a range.
const MIN_RUN_OF_NODES: usize = 5;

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
    pub(crate) fn of_process<'n>(&'n self, process: &'n str) -> &'n str {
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

    pub(crate) fn describe_failure(&self, violation: &Violation) -> String {
        violation.describe(&|node| self.of_node(node))
    }

    /// Names the nodes in a sentence of a check, or in a text of a stored result.
    pub(crate) fn translate(&self, text: &str) -> String {
        with_node_names(text, &|node| self.of_node(node))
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
    pub(crate) parts: &'n [&'n str],
}

impl<'n> Names<'n> {
    /// Returns `n1/store`, or the name of the node if it has only one process.
    pub(crate) fn of_process(self, process: ProcessId) -> String {
        self.of_actor(&process.to_string())
    }

    /// Like [`Self::of_process`], for a process or a client as a trace writes it.
    pub(crate) fn of_actor(self, actor: &str) -> String {
        match node_in(actor).zip(self.part_of(actor)) {
            Some((node, part)) => format!("{}/{part}", self.nodes.of_node(node)),
            None => self.nodes.of_process(actor).to_owned(),
        }
    }

    /// Returns the name of a process on its node, if nodes have several.
    pub(crate) fn part_of(self, actor: &str) -> Option<&'n str> {
        let part = self.parts.get(usize::from(part_number(actor)?));
        if self.parts.len() > 1 { part.copied() } else { None }
    }

    /// Names the process with which the text of an exit begins, as in `p1 ended life 2`.
    pub(crate) fn with_parts(self, text: &str) -> String {
        let (part, rest) = text.split_once(' ').unwrap_or((text, ""));
        self.part_of(&format!("/{part}"))
            .map_or(text.to_owned(), |name| format!("its {name} {rest}"))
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

    /// Makes a value of the system readable, and gives the readings of clocks as distances from `now`.
    pub(crate) fn in_value(self, text: &str, now: Option<LocalTime>) -> String {
        round_times(&self.with_processes(&with_relative_times(&readable(text), now)))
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

/// Returns the node of a process as a trace writes it: `n3` or `n3/p1`.
pub(crate) fn node_in(process: &str) -> Option<NodeId> {
    node_number(process).map(NodeId)
}

/// Writes a long list of consecutive nodes as a range: `n0–n63`.
pub(crate) fn fold_runs_of_nodes(text: &str) -> String {
    let tokens = Vec::from_iter(tokens(text));
    let number = |index: usize| {
        let token = tokens.get(index).filter(|token| !token.contains('/'))?;
        node_number(token).map(usize::from)
    };
    let mut result = String::new();
    let mut index = 0;
    while index < tokens.len() {
        let mut last = index;
        while let Some(node) = number(last)
            && tokens[last + 1..].starts_with(&[",", " "])
            && number(last + 3) == Some(node + 1)
        {
            last += 3;
        }
        result += tokens[index];
        if (last - index) / 3 + 1 >= MIN_RUN_OF_NODES {
            result = result + "–" + tokens[last];
            index = last;
        }
        index += 1;
    }
    result
}
