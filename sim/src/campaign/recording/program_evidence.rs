//! Saves the logs and files of the real programs in a run.

use crate::registry::PreparedScenario;
use crate::run::outcome::TraceLine;
use crate::run::panics::with_silent_panics;
use crate::run::trace::Recorder;
use interregnum_core::Fingerprint;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::{fs, io};

/// Asks a run for the evidence of its real programs, and for no lines.
struct EvidenceRecorder<'f>(&'f Path);

impl Recorder for EvidenceRecorder<'_> {
    fn wants(&mut self, _: u64, _: u64, _: Fingerprint) -> bool {
        false
    }

    fn take(&mut self, _: TraceLine) {}

    fn evidence_folder(&self) -> Option<&Path> {
        Some(self.0)
    }
}

/// Repeats a run, which writes the logs and files of its real programs. They replace all that the folder has.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn save_program_evidence(
    prepared: &dyn PreparedScenario,
    seed: u64,
    folder: &Path,
) -> io::Result<()> {
    // Logs of an earlier run would mix with the new ones.
    let _ = fs::remove_dir_all(folder);
    fs::create_dir_all(folder)?;
    // A run that was refused is refused again, after it has saved everything.
    let run = AssertUnwindSafe(|| prepared.trace(seed, &mut EvidenceRecorder(folder)));
    let _ = with_silent_panics(|| catch_unwind(run));
    Ok(())
}
