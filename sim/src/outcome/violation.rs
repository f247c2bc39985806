//! A property that has failed.

use super::identity::identity_of;
use crate::check::cause::{Cause, QuotedLine, describe_last_lines};
use crate::check::{Evidence, Failure, Highlight, HighlightKind, Property};
use crate::cluster::clock::TrueTime;
use crate::cluster::process_names::with_node_names;
use interregnum_core::{NodeId, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An earlier line of a program says nothing about its failure.
const RECENT: Span = Span::secs(1);
/// A shorter number is in too many bytes by chance.
const MIN_VALUE_DIGITS: usize = 4;

/// A property that failed, with the evidence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Violation {
    /// The property's id.
    pub invariant: String,
    /// The property's name.
    pub name: String,
    /// The property's formula in words.
    pub formula: String,
    /// The failure in one sentence, followed by the `last_lines`.
    pub what: String,
    /// The cause of the failure.
    #[serde(default)]
    pub cause: Cause,
    /// The lines that a real program has printed before the failure, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub last_lines: Vec<QuotedLine>,
    /// The values of clients that were lost or stale.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
    /// The words that all failures of this kind share. The id of a finding is computed from them.
    #[serde(default)]
    pub identity: String,
    /// The facts that contradict each other, oldest first.
    pub evidence: Vec<Evidence>,
    /// The virtual time of the failure.
    pub at_ns: u64,
    /// The number of the event at which the property failed.
    pub event: u64,
    /// The nodes involved.
    pub nodes: Vec<u8>,
    /// The faults that were in effect at the failure or ended shortly before.
    pub faults: Vec<String>,
    /// An assumption of the property that did not hold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken: Option<String>,
    /// True if the property is one of those that catch the planted bug.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shows_planted: bool,
}

impl Violation {
    /// Describes a failure, without the faults that may have caused it.
    #[must_use]
    pub fn new(failure: Failure, at: TrueTime, event: u64) -> Self {
        let failure = failure.into_inner();
        let mut violation = Self {
            invariant: failure.property.id.to_owned(),
            name: failure.property.name.to_owned(),
            formula: failure.property.formula.to_owned(),
            what: failure.what + &describe_last_lines(&failure.last_lines),
            cause: failure.cause,
            last_lines: failure.last_lines,
            values: failure.values,
            evidence: failure.evidence,
            at_ns: at.0,
            event,
            nodes: failure.nodes.iter().map(|node| node.0).collect(),
            ..Self::default()
        };
        violation.complete();
        violation
    }

    /// Fills the fields that follow from the others.
    pub(super) fn complete(&mut self) {
        if self.values.is_empty() {
            self.values.extend(value_in(&self.evidence).map(str::to_owned));
        }
        self.identity = identity_of(self);
    }

    /// Returns the description without the last lines of a program.
    #[must_use]
    pub fn sentence(&self) -> &str {
        self.what.strip_suffix(&describe_last_lines(&self.last_lines)).unwrap_or(&self.what)
    }

    /// Returns [`Self::sentence`] with other names for its nodes. The words of a program or a machine stay as they are.
    #[must_use]
    pub fn describe(&self, name_of: &dyn Fn(NodeId) -> String) -> String {
        self.cause.describe(name_of).unwrap_or_else(|| with_node_names(self.sentence(), name_of))
    }

    /// Returns those of the last lines that may concern the failure.
    pub(crate) fn recent_lines(&self) -> impl Iterator<Item = &str> {
        let is_recent =
            |line: &&QuotedLine| line.at_ns.saturating_add(RECENT.as_nanos()) >= self.at_ns;
        self.last_lines.iter().filter(is_recent).map(|line| line.text.as_str())
    }

    /// Returns the value that an explanation can follow through the bytes of packets and files.
    #[must_use]
    pub fn followed_value(&self) -> Option<&str> {
        self.values.iter().map(String::as_str).find(|value| value.len() >= MIN_VALUE_DIGITS)
    }

    /// Returns true if this reason of a verdict only repeats the violation.
    #[must_use]
    pub fn is_repeated_by(&self, reason: &str) -> bool {
        reason.contains(self.sentence())
    }

    /// Returns true if the formula says more about the failed property than its name does.
    #[must_use]
    pub fn has_definition(&self) -> bool {
        self.formula != self.name && self.formula != Property::ONLY_CHECKED
    }

    /// Returns the entry for the time line.
    pub(crate) fn highlight(&self) -> Highlight {
        let node = self.nodes.first().copied();
        let what = format!("{}: {}", self.invariant, self.what);
        Highlight { at_ns: self.at_ns, node, kind: HighlightKind::Violated, what, fault: None }
    }
}

/// Returns the number that the last write of the evidence has, if a later read is the failure. A check of linearizability knows the
/// user's calls and replies only as `Debug` prints them.
fn value_in(evidence: &[Evidence]) -> Option<&str> {
    let (read, earlier) = evidence.split_last()?;
    let of_clients = earlier.iter().filter(|it| it.node.is_none() && read.node.is_none());
    let words = of_clients
        .flat_map(|it| it.what.split(|sign: char| !sign.is_alphanumeric() && sign != '.'));
    let numbers =
        words.filter(|word| word.len() >= MIN_VALUE_DIGITS && word.parse::<u64>().is_ok());
    // A stale read names the older value, and a read that lacks an element names that element.
    numbers.max_by_key(|number| !read.what.contains(number))
}
