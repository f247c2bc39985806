//! Lists findings beyond the first [`MAX_FINDINGS`](super::MAX_FINDINGS). They are not reduced and have no page. A
//! file contains one line for each.

use super::FoundBug;
use crate::RunRecord;
use crate::formatting::shortened;
use interregnum_core::Fingerprint;
use interregnum_sim::campaign::signature::Signature;
use interregnum_sim::outcome::{as_hex, as_text};
use serde::{Deserialize, Serialize};

/// The highest number of characters stored of a message.
const MAX_CHARS: usize = 300;

/// A line of the file that lists further findings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FurtherFinding {
    /// The short name of the finding.
    pub id: String,
    /// The first scenario that showed the finding.
    pub scenario: String,
    /// The first seed that showed the finding.
    #[serde(with = "as_hex")]
    pub seed: u64,
    /// The failure in that run. A long text is cut.
    pub what: String,
    /// The command line that repeats the run.
    pub replay: String,
    /// The hash of the finding's signature, because two findings may have the same short name.
    #[serde(with = "as_text")]
    pub hash: Fingerprint,
    /// True if its scenario was stored in a folder with its id. Versions up to 0.1.6 stored none.
    #[serde(default)]
    pub has_folder: bool,
}

impl FurtherFinding {
    /// Describes the finding that a run shows.
    #[must_use]
    pub fn new(signature: &Signature, record: &RunRecord<'_>) -> Self {
        let reason = record.judgement.reasons.first().map_or("", String::as_str);
        Self {
            id: signature.id(),
            scenario: record.case.path.clone(),
            seed: record.outcome.seed,
            what: shortened(reason, MAX_CHARS).unwrap_or(reason).to_owned(),
            replay: record.replay.to_owned(),
            hash: hash(signature),
            has_folder: true,
        }
    }
}

impl From<&FoundBug> for FurtherFinding {
    fn from(finding: &FoundBug) -> Self {
        Self {
            id: finding.id.clone(),
            scenario: finding.scenario.clone(),
            seed: finding.seed,
            what: shortened(&finding.what, MAX_CHARS).unwrap_or(&finding.what).to_owned(),
            replay: finding.replay.clone(),
            hash: hash(&finding.signature),
            has_folder: true,
        }
    }
}

fn hash(Signature { of, by, what }: &Signature) -> Fingerprint {
    Fingerprint::of(format!("{of}\n{by}\n{what}").as_str())
}
