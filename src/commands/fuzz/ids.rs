//! The ids of a campaign's findings, and the ones that are set aside.
//!
//! Earlier versions gave one id to all crashes of real programs. A stored finding keeps such an id, but only for the failure
//! that its stored run shows.

use super::findings::{FINDINGS_FOLDER, read_finding};
use interregnum_sim::campaign::signature::Signature;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::Judgement;
use interregnum_sim::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

#[derive(Debug)]
pub(super) struct FindingIds {
    /// The ids of `--set-aside`.
    pub(super) set_aside: BTreeSet<String>,
    /// The signatures of the stored findings, each after the one that this version gives to its run.
    stored: BTreeMap<Signature, Signature>,
}

impl FindingIds {
    /// Takes the values of `--set-aside`. The path of a finding's folder stands for its id. An empty value, which an unset
    /// variable gives, names no finding.
    pub(super) fn new(values: &[String]) -> Self {
        let mut set_aside = BTreeSet::new();
        for value in values {
            let path = value.trim().trim_end_matches('/');
            let id = path.rsplit_once(&format!("{FINDINGS_FOLDER}/")).map_or(path, |(_, id)| id);
            if !id.is_empty() {
                set_aside.insert(id.to_owned());
            }
        }
        Self { set_aside, stored: BTreeMap::new() }
    }

    /// Reads the findings in the folder of a campaign.
    pub(super) fn read_stored(&mut self, out: &Path) {
        let entries = fs::read_dir(out.join(FINDINGS_FOLDER)).into_iter().flatten().flatten();
        for folder in BTreeSet::from_iter(entries.map(|entry| entry.path())) {
            if let Some(file) = read_finding(&folder) {
                let signature = file.found.signature;
                self.stored.insert(signature.with_details_of(&file.run.outcome), signature);
            }
        }
    }

    /// Returns the signature of the finding that a failed run shows.
    pub(super) fn signature(
        &self,
        scenario: &Scenario,
        outcome: &Outcome,
        judgement: &Judgement,
    ) -> Signature {
        let signature = Signature::new(scenario, outcome, judgement);
        self.stored.get(&signature).cloned().unwrap_or(signature)
    }

    /// Returns the reason for not counting a run with this finding, if it is set aside.
    pub(super) fn why_set_aside(&self, signature: &Signature) -> Option<String> {
        let id = signature.id();
        let reason = format!("the run shows the finding {id}, which is set aside");
        if self.set_aside.contains(&id) {
            return Some(reason);
        }
        // Without its folder, nothing tells which failure an earlier id has meant.
        let earlier = signature.without_details();
        let earlier_id = earlier.id();
        let is_stored = self.stored.values().any(|stored| *stored == earlier);
        (self.set_aside.contains(&earlier_id) && !is_stored).then(|| {
            format!(
                "{reason} as {earlier_id}; that id of an earlier version also hides other \
                 failures, so replace it by {id}"
            )
        })
    }
}
