//! Answers questions about the kind of a fault.

use interregnum_sim::record::traced::TracedFault;
use interregnum_sim::scenario::{ChaosKind, Fault, Ratio};

/// The number of latest faults among which a cause is searched.
pub(super) const SEARCHED_FAULTS: usize = 64;

pub(crate) fn stops_processes(traced: &TracedFault) -> bool {
    traced.fault.chaos_kind().is_some_and(ChaosKind::stops_processes)
}

pub(crate) fn ends_processes(traced: &TracedFault) -> bool {
    stops_processes(traced) && !traced.fault.is(ChaosKind::Pause)
}

/// Returns true for damage that is done at once.
pub(crate) fn is_instant(traced: &TracedFault) -> bool {
    let damages = traced.fault.chaos_kind().is_some_and(ChaosKind::damages_data);
    damages && traced.fault.lasts.is_none() && !ends_processes(traced)
}

/// Returns true if the fault stops nodes or cuts links, or hits every one of its chances.
pub(crate) fn is_harsh(traced: &TracedFault) -> bool {
    match traced.fault.chaos_kind() {
        None | Some(ChaosKind::OldReplies | ChaosKind::WithheldReplies) => false,
        Some(kind) if kind == ChaosKind::Loss || kind.is_special() => {
            traced.fault.kind.ratio().is_none_or(|ratio| ratio == Ratio::ONE)
        }
        Some(kind) => kind.disconnects_nodes(),
    }
}

/// Returns true if the changes of processes tell all that a fault does.
pub(super) fn only_stops(fault: &Fault) -> bool {
    matches!(fault.chaos_kind(), Some(ChaosKind::Crash | ChaosKind::Pause | ChaosKind::PowerLoss))
}
