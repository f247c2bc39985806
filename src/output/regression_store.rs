//! Stores reduced scenarios of failed runs. They list their faults, so they keep their meaning when the random choice
//! of faults changes.

use super::node_folders::{replaceable, seal};
use super::report_folder::{NODES_FOLDER, REGRESSIONS, claim_folder, store_failure};
use crate::exit::Exit;
use crate::files::write_error;
use crate::io::Io;
use interregnum_reports::documents::ReportFile;
use interregnum_reports::failure::InvestigatedFailure;
use interregnum_reports::format_count;
use interregnum_sim::campaign::file_names::plain_name;
use interregnum_sim::campaign::investigation::save_evidence_of_failure;
use interregnum_sim::campaign::recording::program_evidence::EvidenceRequest;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::scenario::{Scenario, Seed, scenario_hash, to_formatted_json};
use std::fs::File;
use std::path::{Path, PathBuf};

/// The number of digits of the scenario's hash in a file name, and the most characters before them. Many file systems
/// limit names to 255 bytes.
const HASH_DIGITS: usize = 8;
const MAX_NAME_CHARS: usize = 50;

/// The report folder. Reduced scenarios are stored in its subfolder `regressions`.
#[derive(Debug)]
pub(crate) struct RegressionStore {
    folder: PathBuf,
    /// The lock on the folder, held until the end.
    _lock: File,
}

impl RegressionStore {
    /// Opens `folder`, and creates it if necessary.
    pub(crate) fn open(folder: &Path) -> Result<Self, String> {
        let lock = claim_folder(folder)?;
        Ok(Self { folder: folder.to_owned(), _lock: lock })
    }

    /// Stores the reduced scenario of a failure of `scenario`, and prints its path on standard error.
    pub(crate) fn store(
        &self,
        failure: &mut InvestigatedFailure<'_>,
        scenario: &Scenario,
        name_prefix: &str,
        io: &mut Io,
    ) {
        let seed = Seed(failure.run.outcome.seed);
        if let Some(reason) = &failure.explanation.not_reduced {
            io.print_note_line(&format!("{name_prefix}, seed {seed}: not reduced: {reason}"));
        }
        let Some(reduced) = &failure.reduced else { return };
        let text = to_formatted_json(&reduced.scenario);
        // Scenarios with equal file names may come from different folders. Their hashes differ.
        let name = shorten_name(name_prefix);
        let hash = short_hash(scenario);
        let file = ReportFile { path: format!("{REGRESSIONS}/{name}-{seed}-{hash}.json"), text };
        match store_failure(&self.folder, &file, io) {
            Ok(path) => {
                let faults = format_count(reduced.scenario.fault_count() as u64, "listed fault");
                let runs = reduced.runs;
                let nodes = reduced.scenario.cluster.nodes;
                let shown_path = path.display();
                let caveat = if reduced.gave_up { "; the reduction stopped early" } else { "" };
                io.print_note_line(&format!(
                    "{shown_path}: reduced to {nodes} nodes and {faults}, in {runs} runs{caveat}"
                ));
                failure.set_reduced_file(&path);
            }
            Err(error) => io.fail(Exit::Usage, &error),
        }
    }

    /// Returns the request for the logs and files of the real programs in a failed run.
    pub(crate) fn evidence_request(
        &self,
        seed: u64,
        scenario: &Scenario,
        name_prefix: &str,
    ) -> EvidenceRequest {
        let name = format!("{}-{}-{}", shorten_name(name_prefix), Seed(seed), short_hash(scenario));
        let folder = replaceable(self.folder.join(NODES_FOLDER).join(name));
        EvidenceRequest::new(folder, None)
    }
}

/// Completes the folder of a request. That needs a further run unless the explanation has saved it.
pub(crate) fn store_evidence(
    request: &EvidenceRequest,
    failure: &InvestigatedFailure<'_>,
    system: &dyn AnySystem,
    scenario: &Scenario,
) -> Result<(), String> {
    let folder = &request.folder;
    if !request.is_saved() {
        let explained = failure.explained_reduction();
        let saved =
            save_evidence_of_failure(system, scenario, &failure.run.outcome, explained, folder);
        saved.map_err(|error| write_error(folder, &error))?;
    }
    seal(folder)
}

/// Returns a plain name that leaves room for a seed and a hash.
pub(crate) fn shorten_name(name: &str) -> String {
    plain_name(name).chars().take(MAX_NAME_CHARS).collect()
}

/// Returns the first digits of a scenario's hash, for a file name.
pub(crate) fn short_hash(scenario: &Scenario) -> String {
    scenario_hash(scenario).to_string()[..HASH_DIGITS].to_owned()
}
