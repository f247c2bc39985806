//! Follows the recordings of the running processes, so that faults can target roles such as the leader.

use super::cluster::data_folder;
use interregnum_core::{ProcessId, Span};
use interregnum_host::RunningRecording;
use interregnum_sim::registry::live::FollowedCluster;
use std::path::Path;

/// The time between two reads of the recordings. A fault begins with a read of its own.
pub(super) const FOLLOW_INTERVAL: Span = Span::millis(50);

/// The running processes, as far as their recordings were read.
pub(super) struct FollowedProcesses<'f> {
    pub(super) cluster: &'f mut dyn FollowedCluster,
    recordings: Vec<RunningRecording>,
}

impl<'f> FollowedProcesses<'f> {
    pub(super) fn new(
        cluster: &'f mut dyn FollowedCluster,
        folder: &Path,
        processes: impl Iterator<Item = ProcessId>,
    ) -> Self {
        let recording = |process| RunningRecording::new(data_folder(folder, process), process);
        Self { cluster, recordings: processes.map(recording).collect() }
    }

    /// Reads and executes everything that was recorded up to now.
    pub(super) fn advance(&mut self) -> Result<(), String> {
        let now = interregnum_host::now();
        let next_parts = self.recordings.iter_mut().map(|recording| recording.read_until(now));
        let next_parts: Result<Vec<_>, _> = next_parts.collect();
        self.cluster.advance(&next_parts.map_err(|error| error.to_string())?);
        Ok(())
    }
}
