//! Properties of systems, and the results of checking them, as plain data.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The kind of a property: one that must never be false, or one that must become true in time.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum PropertyKind {
    /// Must never be false. It is checked at every step.
    Invariant,
    /// Must become true within a bound after the faults.
    Liveness,
}

/// A property that a system promises.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Property {
    /// The id, unique among all systems: `A2`.
    pub id: &'static str,
    /// The name, in a few lower-case words.
    pub name: &'static str,
    /// The formula in words.
    pub formula: &'static str,
    /// The kind: invariant or liveness.
    pub kind: PropertyKind,
}

impl Property {
    /// Creates a property that must never be false.
    #[must_use]
    pub const fn invariant(id: &'static str, name: &'static str, formula: &'static str) -> Self {
        Self { id, name, formula, kind: PropertyKind::Invariant }
    }

    /// Creates a property that must become true in time.
    #[must_use]
    pub const fn liveness(id: &'static str, name: &'static str, formula: &'static str) -> Self {
        Self { id, name, formula, kind: PropertyKind::Liveness }
    }
}

/// The result of one run for one property.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Finding {
    /// The property was exercised and never false.
    Held,
    /// The situation that the property describes never occurred.
    NotExercised,
    /// The property was not judged, because random faults went beyond what the system claims to survive.
    NotJudged,
    /// The checker used up its budget without a result.
    Unknown,
    /// The machine's own claims contradict the messages or the disk.
    InconsistentEvidence,
    /// The property was false, or did not become true in time.
    Violated,
}

/// One fact that shows a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Evidence {
    /// The virtual time.
    pub at_ns: u64,
    /// The node, if the fact concerns one.
    pub node: Option<u8>,
    /// The fact.
    pub what: String,
}

/// An event to mark on the run's timeline. A run keeps a bounded number of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Highlight {
    /// The virtual time.
    pub at_ns: u64,
    /// The node, if the event concerns one.
    pub node: Option<u8>,
    /// The kind of event.
    pub kind: HighlightKind,
    /// A description of the event.
    pub what: String,
    /// The fault that has begun or ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault: Option<HighlightedFault>,
}

/// The fault of a highlight. Its beginning and its end have the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HighlightedFault {
    /// The fault's number in the plan. The cuts of the calm phase have none.
    pub number: Option<u32>,
    /// The fault's kind.
    pub kind: String,
}

/// The kinds of highlights.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HighlightKind {
    /// A fault began.
    FaultBegan,
    /// A fault ended.
    FaultEnded,
    /// A process started.
    Up,
    /// A process stopped.
    Down,
    /// A process was paused.
    Paused,
    /// A paused process resumed.
    Resumed,
    /// A process became the leader or the holder of a role.
    Rose,
    /// A process stopped being the leader or the holder of a role.
    Fell,
    /// The leader of a lower layer changed.
    Below,
    /// The calm phase began.
    Calm,
    /// A property failed.
    Violated,
}
