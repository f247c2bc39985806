//! Saves the logs and files of the real programs of a failed run.

use crate::campaign::recording::{RunInputs, save_program_evidence};
use crate::campaign::reduction::ReducedRun;
use crate::outcome::Outcome;
use crate::registry::AnySystem;
use crate::scenario::Scenario;
use std::io;
use std::path::Path;

/// Writes the logs and files of real programs into a folder. They belong to `explained`, or else to the run of `original` that
/// ended in `failed`.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn save_evidence_of_failure(
    system: &dyn AnySystem,
    original: &Scenario,
    failed: &Outcome,
    explained: Option<&ReducedRun>,
    folder: &Path,
) -> io::Result<()> {
    let save = |scenario: &Scenario, seed: u64, folder: &Path| {
        let invalid = |_| io::Error::other("the scenario is not valid");
        save_program_evidence(&*system.prepare(scenario).map_err(invalid)?, seed, folder, None)?;
        io::Result::Ok(RunInputs::read(&folder.join(RunInputs::FILE)))
    };
    let seed = failed.seed;
    let inputs = match explained {
        Some(reduced) => {
            save(&reduced.scenario, reduced.outcome.seed, folder)?;
            // The printed command replays the original, which may read further files.
            let draft = folder.join("original.draft");
            let inputs = save(original, seed, &draft);
            _ = std::fs::remove_dir_all(draft);
            inputs?
        }
        None => save(original, seed, folder)?,
    };
    let Some(mut inputs) = inputs else { return Ok(()) };
    inputs.fingerprint = Some(failed.fingerprint.to_string());
    inputs.save_in(folder)
}
