//! Saves the logs and files of the real programs in a run.

use crate::cluster::clock::TrueTime;
use crate::outcome::TraceLine;
use crate::record::trace::Recorder;
use crate::registry::PreparedScenario;
use crate::run::panics::with_silent_panics;
use interregnum_core::{Fingerprint, NodeId, Span};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, io};

/// The folder of a node that has its core files. Each `NAME.core` has its binary beside it as `NAME.program`.
pub const CORES_FOLDER: &str = "cores";

/// The place in which the run that traces a failure also saves the logs and files of its real programs.
#[derive(Debug)]
pub struct EvidenceRequest {
    /// Its content is replaced.
    pub folder: PathBuf,
    /// A node whose processes are also saved as core files, and the time for that.
    pub cores: Option<(NodeId, Span)>,
    pub(super) is_saved: AtomicBool,
}

impl EvidenceRequest {
    /// Takes the fields in their order.
    #[must_use]
    pub const fn new(folder: PathBuf, cores: Option<(NodeId, Span)>) -> Self {
        Self { folder, cores, is_saved: AtomicBool::new(false) }
    }

    /// Returns true if the folder has the evidence of a whole run.
    #[must_use]
    pub fn is_saved(&self) -> bool {
        self.is_saved.load(Ordering::Relaxed)
    }
}

/// Logs of an earlier run would mix with the new ones.
pub(super) fn make_empty(folder: &Path) -> io::Result<()> {
    let _ = fs::remove_dir_all(folder);
    fs::create_dir_all(folder)
}

/// Asks a run for the evidence of its real programs, and for no lines.
struct EvidenceRecorder<'f> {
    folder: &'f Path,
    cores: Option<(NodeId, Span)>,
}

impl Recorder for EvidenceRecorder<'_> {
    fn wants(&mut self, _: u64, _: TrueTime, _: Fingerprint) -> bool {
        false
    }

    fn take(&mut self, _: TraceLine) {}

    fn evidence_folder(&self) -> Option<&Path> {
        Some(self.folder)
    }

    fn wanted_cores(&self) -> Option<(NodeId, Span)> {
        self.cores
    }
}

/// Repeats a run, which writes the logs and files of its real programs. They replace all that the folder has.
///
/// `cores` names a node whose processes are also saved as core files, and the time for that.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn save_program_evidence(
    prepared: &dyn PreparedScenario,
    seed: u64,
    folder: &Path,
    cores: Option<(NodeId, Span)>,
) -> io::Result<()> {
    make_empty(folder)?;
    // A run that was refused is refused again, after it has saved everything.
    let run = AssertUnwindSafe(|| prepared.trace(seed, &mut EvidenceRecorder { folder, cores }));
    let _ = with_silent_panics(|| catch_unwind(run));
    Ok(())
}
