//! The machine that this system simulates, and the names of its processes.

use crate::leadership::planted_bugs::Planted;
use interregnum_core::ProcessId;
use interregnum_core::leadership::{ChangingLog, LeadershipProcess, ProcessLayout, RoleId, STORE};
use interregnum_sim::check::View;

/// The log is the one that `regent` runs, whether or not the members change.
pub(super) type Process = LeadershipProcess<Planted, RoleId, ChangingLog<Planted>>;

/// The names of a node's processes, by part.
pub(super) const PART_NAMES: &[&str] = &["service", "store", "client-1", "client-2"];

/// Returns the name of a process in reports, such as `n1/client-2`.
pub(super) fn process_name(process: ProcessId) -> String {
    match PART_NAMES.get(usize::from(process.part.0)) {
        Some(name) => format!("{}/{name}", process.node),
        None => format!("{}/client-{}", process.node, process.part.0 - STORE.0),
    }
}

/// Returns true if this client contains its service as a library. Then both are one process, and the client hears of its
/// election in the step in which the service decides to tell it.
pub(super) fn is_library(process: ProcessId, view: View<'_, Process>) -> bool {
    view.config(process).is_some_and(|config| config.form != ProcessLayout::Processes)
}
