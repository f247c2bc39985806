//! Tells reports why a seed has other faults than usual.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The purpose for which a seed has replaced the usual random faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Focus {
    /// The nodes are busy, and one short fault disturbs them.
    Load,
    /// One fault lasts until the calm phase.
    Single {
        /// The fault and its target.
        fault: SingleFault,
        /// False if it found no target, or hit nothing there.
        had_effect: bool,
    },
    /// Two faults last until the calm phase.
    Pair,
}

/// One of the lasting faults that the seeds of a scenario go through.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SingleFault {
    /// The fault in words, such as "partition of one outgoing link".
    pub fault: String,
    /// Its target in words, such as "a node that lags".
    pub target: String,
}

impl fmt::Display for SingleFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.fault, self.target)
    }
}
