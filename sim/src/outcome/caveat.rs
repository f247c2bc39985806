//! The reasons why the findings of a run cover less than usual.

use super::verdict::{Doubt, has_random_faults};
use crate::scenario::{ChaosKind, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A reason why the findings of a run cover less than usual.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Caveat {
    /// The virtual time from which the caveat applies.
    pub at_ns: u64,
    /// The reason.
    pub what: String,
    /// True if no property was judged from that time on.
    pub ends_claims: bool,
    /// The kinds of faults that can cause this.
    pub kinds: Vec<ChaosKind>,
    /// The part of the scenario that the run has not tested, if that is the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untested: Option<Untested>,
}

/// A part of a scenario that a run has not tested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "part", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Untested {
    /// The planted bug has never acted.
    PlantedBug,
    /// No random fault has had an effect.
    RandomFaults,
    /// A check has seen too little.
    Check,
    /// A check has seen what looks like a failure, but cannot prove it.
    Suspicion,
    /// A change of members has had no effect.
    Change,
    /// A rare path that the file lists was never reached.
    RarePath,
    /// The cluster has not carried its load, and no reference run has shown that to be a failure.
    Load,
    /// A wait has outlasted its limit, and was excused.
    Wait {
        /// True if no service was owed. Otherwise the excuse is only a doubt.
        has_proof: bool,
    },
    /// A fault of the file has had no effect.
    Fault {
        /// The fault's number in the file.
        index: usize,
        /// A clause that says why.
        reason: String,
        /// True if the run ended before the fault was due.
        is_after_end: bool,
    },
}

impl Untested {
    /// Returns `None` if the verdict learns of it in another way, or if it changes no verdict.
    pub(crate) fn doubt(&self, scenario: &Scenario) -> Option<Doubt> {
        match self {
            Self::PlantedBug | Self::RandomFaults | Self::Check => Some(Doubt::ByChance),
            Self::Change | Self::Load => Some(Doubt::unless_random(scenario)),
            Self::RarePath => Some(Doubt::Unreached),
            Self::Wait { has_proof } => {
                (!has_proof && !has_random_faults(scenario)).then_some(Doubt::Firm)
            }
            Self::Suspicion => Some(Doubt::Firm),
            Self::Fault { .. } => None,
        }
    }
}

impl Caveat {
    /// Returns a caveat that changes no verdict.
    #[must_use]
    pub fn note(what: String) -> Self {
        Self { what, ..Self::default() }
    }

    pub(crate) fn untested(part: Untested, what: impl Into<String>) -> Self {
        Self { untested: Some(part), ..Self::note(what.into()) }
    }

    pub(crate) fn tested_too_little(reason: &str) -> Self {
        Self::untested(Untested::Check, format!("too little was tested: {reason}"))
    }

    /// If the caveat is that a fault of the file had no effect, returns the fault's number and the reason.
    #[must_use]
    pub fn idle_fault(&self) -> Option<(usize, &str)> {
        let Some(Untested::Fault { index, reason, .. }) = &self.untested else { return None };
        Some((*index, reason))
    }
}
