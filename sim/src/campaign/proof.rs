//! Proves that a campaign would find a bug: deliberate bugs are planted in its own scenarios until one is found.
//!
//! The audit runs every bug in a scenario made for it. This module tests the campaign instead, and one bug is enough for
//! that.

pub mod self_test;

use crate::outcome::as_hex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The result of planting bugs in the scenarios of one system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Proof")]
pub struct DetectionProof {
    /// The id of the system.
    pub system: String,
    /// The number of planted bugs that the system defines.
    pub bugs: usize,
    /// The number of runs until a bug was found, or of all runs.
    pub runs: u64,
    /// The bug that was found, if any.
    pub found: Option<CaughtBug>,
}

/// A planted bug that a campaign found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Caught")]
pub struct CaughtBug {
    /// The id of the planted bug.
    pub mutant: String,
    /// The index of the scenario that revealed it.
    pub scenario: usize,
    /// The seed of the run.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
    /// The id of the property that failed.
    pub invariant: String,
}

impl DetectionProof {
    /// Returns true if the system has planted bugs but none was found.
    #[must_use]
    pub const fn is_failed(&self) -> bool {
        self.bugs > 0 && self.found.is_none()
    }
}
