//! Says which part of a run a reader wants to look at.

use crate::cluster::clock::TrueTime;

/// A part of a run. The default is the whole run.
#[derive(Default)]
#[non_exhaustive]
pub struct Window {
    /// Earlier lines are left out.
    pub from: TrueTime,
    /// Later lines are left out.
    pub until: Option<TrueTime>,
    /// The lines after the instant of the event with this number are left out.
    pub last_event: Option<u64>,
    /// The beginning of a long wait. The lines around it are kept, however many follow.
    pub stall_since: Option<TrueTime>,
    /// The times of snapshots, in their order.
    pub snapshot_times: Vec<TrueTime>,
    /// What is kept of the states of processes.
    pub states: States,
}

/// What a trace keeps of the states of processes.
#[derive(Default)]
pub enum States {
    /// The system's own descriptions.
    #[default]
    Brief,
    /// Snapshots also have whole states, and steps have none.
    WholeInSnapshots,
    /// Each step has the part that this function takes from the whole state.
    Part(Box<dyn Fn(&str) -> String + Send>),
}

/// Is called just before the process handles the event [`Window::last_event`], so that a debugger can stop there.
#[inline(never)]
pub(super) fn before_event() {
    // Without an effect, the optimiser would remove the call.
    std::hint::black_box(());
}
