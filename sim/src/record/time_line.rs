//! The rows of a time line that cover a whole run, even if most of its highlights are left out.

use crate::check::HighlightedFault;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a row of the time line shows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RowSubject {
    /// The faults are over.
    Calm,
    /// This node is stopped.
    Down(u8),
    /// A fault of this kind lasts.
    Fault(String),
    /// This node leads.
    Leads(u8),
    /// This node is paused.
    Paused(u8),
    /// In a run under load, the longest wait at a node or a link, in nanoseconds.
    Queue,
    /// The number of replies without a result until the next point, in any run that has some.
    Refused,
}

impl RowSubject {
    /// Returns the subject for the fault of a highlight.
    #[must_use]
    pub fn of_fault(fault: Option<&HighlightedFault>) -> Self {
        Self::Fault(fault.map_or("other", |fault| &fault.kind).to_owned())
    }
}

/// A row of the time line. Apart from those of queues and refusals, rows exist only if highlights were left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimeLineRow {
    /// What the row shows.
    pub subject: RowSubject,
    /// Virtual times, each with the share of the time until the next point in which the subject held, in per cent.
    pub points: Vec<(u64, u64)>,
}
