//! Groups failures that are probably the same bug. A campaign that finds one bug a thousand times reports it once.
//!
//! A signature is the property that failed and the description without numbers and values. For example, all failures
//! with the description `two values: # and #` share one. It does not depend on the scenario and the seed.
//!
//! Signatures say nothing about causes. Two bugs that violate the same property in the same words share a signature,
//! and one bug that violates several properties has several.

use super::file_names::plain_name;
use crate::outcome::identity::{DETAILS_MARK, details_of, without_values};
use crate::outcome::verdict::Judgement;
use crate::outcome::{Observed, Outcome};
use crate::scenario::Scenario;
use interregnum_core::Fingerprint;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The number of hash digits in the short name of a signature.
const DIGITS: usize = 8;

/// The common part of all failures with the same signature.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Signature {
    /// The id of the system, or of the planted bug in it.
    #[serde(rename = "system")]
    pub of: String,
    /// The id of the property that failed first. If none did, `panic` or `expectation`.
    #[serde(rename = "invariant")]
    pub by: String,
    /// The description of the failure without numbers and values.
    #[serde(rename = "signature")]
    pub what: String,
}

impl Signature {
    /// Returns the signature of a failed run.
    #[must_use]
    pub fn new(scenario: &Scenario, outcome: &Outcome, judgement: &Judgement) -> Self {
        let reason = judgement.reasons.first().map_or("", String::as_str);
        let (property, identity) = match (&outcome.violation, &outcome.observed) {
            (Some(violation), _) => (violation.invariant.as_str(), violation.identity.clone()),
            (None, Observed::Panicked(what)) => ("panic", without_values(what)),
            (None, _) => ("expectation", without_values(reason)),
        };
        let prefix = if outcome.is_inconsistent() { "claims contradict evidence: " } else { "" };
        let system_or_bug = scenario.mutant.as_ref().unwrap_or(&scenario.system);
        Self {
            of: system_or_bug.clone(),
            by: property.to_owned(),
            what: format!("{prefix}{identity}"),
        }
    }

    /// Returns the signature that versions without details gave to the same failure.
    #[doc(hidden)]
    #[must_use]
    pub fn without_details(&self) -> Self {
        let what = self.what.split(DETAILS_MARK).next().unwrap_or_default().to_owned();
        Self { what, ..self.clone() }
    }

    /// Returns the signature that this version gives to a stored run with this signature.
    #[doc(hidden)]
    #[must_use]
    pub fn with_details_of(&self, outcome: &Outcome) -> Self {
        let mut signature = self.without_details();
        if let Some(details) = outcome.violation.as_ref().and_then(details_of) {
            signature.what = format!("{}{DETAILS_MARK}{details}", signature.what);
        }
        signature
    }

    /// Returns a short name such as `A2-1f2e3d4c`. It can be used as the name of a file.
    #[must_use]
    pub fn id(&self) -> String {
        let Self { of, by, what } = self;
        let hash = Fingerprint::of(format!("{of}\n{by}\n{what}").as_str()).to_string();
        format!("{}-{}", plain_name(by), &hash[..DIGITS])
    }
}
