//! The facts of a failure beyond its sentence: what has caused it, and what a program has printed before it.

use crate::check::transactions::CycleEdge;
use crate::cluster::process_names::with_node_names;
use interregnum_core::{NodeId, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// In the description of a failure, these words come before the lines that a program has printed.
const LAST_LINES: &str = "; its last lines:";

/// The cause of a failure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Cause {
    /// A check has found it, and its sentence says the rest.
    #[default]
    Check,
    /// No order explains some transactions.
    Cycle {
        /// The dependencies among them. The last one leads back to the first transaction.
        edges: Vec<CycleEdge>,
    },
    /// A machine has panicked.
    Panic {
        /// The process, as `n1` or `n1/p2`.
        process: String,
        /// The machine's own text.
        message: String,
    },
    /// A real program has done something that ends the run.
    Program {
        /// The node of the program.
        node: u8,
        /// The node's host name.
        host: String,
        /// Words such as "exits with status 1".
        action: String,
        /// The way in which the program has ended, if it has.
        ending: Option<EndingKind>,
    },
    /// An assertion of a real program is false.
    Assertion {
        /// The node of the program.
        node: u8,
        /// The node's host name.
        host: String,
        /// The place and the details that the program has given.
        message: String,
    },
    /// A real program has printed a line that it must never print.
    ForbiddenLine {
        /// The node of the program.
        node: u8,
        /// The pattern that forbids the line.
        pattern: String,
        /// The line.
        line: String,
    },
    /// A command of the user has failed.
    Command {
        /// The node on which it ran.
        node: u8,
        /// Words such as "exits with status 1".
        action: String,
        /// The way in which the command has ended, unless it has run out of time.
        ending: Option<EndingKind>,
    },
}

/// The way in which a real process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum EndingKind {
    /// It has exited by itself.
    Exit,
    /// A signal has killed it.
    Signal,
}

impl Cause {
    /// Returns the sentence of the failure, or `None` if a check words it.
    pub(crate) fn describe(&self, name_of: &dyn Fn(NodeId) -> String) -> Option<String> {
        let with_host = |node: &u8, host: &str| {
            let name = name_of(NodeId(*node));
            if name == host { name } else { format!("{name} ({host})") }
        };
        Some(match self {
            Self::Check | Self::Cycle { .. } => return None,
            Self::Panic { process, message } => {
                format!("{}: {message}", with_node_names(process, name_of))
            }
            Self::Program { node, host, action, .. } => {
                format!("{} {action}", with_host(node, host))
            }
            Self::Assertion { node, host, message } => {
                format!("on {}, {message}", with_host(node, host))
            }
            Self::ForbiddenLine { node, pattern, line } => {
                format!("{} prints a line with `{pattern}`; it is `{line}`", name_of(NodeId(*node)))
            }
            Self::Command { node, action, .. } => {
                format!("on {}, the command {action}", name_of(NodeId(*node)))
            }
        })
    }
}

/// A line that a program has printed before its failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuotedLine {
    /// The virtual time, rounded down to microseconds as in the node's log.
    pub at_ns: u64,
    /// The node of the program.
    pub node: u8,
    /// The text, without line breaks and control characters.
    pub text: String,
}

impl QuotedLine {
    /// Quotes a line.
    #[must_use]
    pub const fn new(at: Span, node: NodeId, text: String) -> Self {
        Self { at_ns: at.as_nanos() / 1_000 * 1_000, node: node.0, text }
    }

    /// Returns the unchanged text after its time and the name of its node.
    #[must_use]
    pub fn describe(&self, name_of: &dyn Fn(NodeId) -> String) -> String {
        let time = timestamp(Span::nanos(self.at_ns));
        format!("{time} {} | {}", name_of(NodeId(self.node)), self.text)
    }
}

/// Returns a time in seconds, with a width that keeps the lines of a log aligned.
#[must_use]
pub fn timestamp(at: Span) -> String {
    let micros = at.as_nanos() / 1000;
    format!("{:>4}.{:06}", micros / 1_000_000, micros % 1_000_000)
}

/// Returns the text that follows the sentence of a failure. It is empty without lines.
#[must_use]
pub fn describe_last_lines(lines: &[QuotedLine]) -> String {
    let mut text = if lines.is_empty() { String::new() } else { LAST_LINES.to_owned() };
    for line in lines {
        text += "\n";
        text += &line.describe(&|node| node.to_string());
    }
    text
}
