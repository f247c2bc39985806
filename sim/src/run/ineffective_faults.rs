//! Explains why a fault of the scenario file had no effect.

use super::faults::{FaultState, stops_processes};
use crate::cluster::Miss;
use crate::cluster::clock::TrueTime;
use crate::scenario::{Fault, FaultKind, LinkKind, MessageShare};

/// The name of the count of wall clock readings.
pub(crate) const WALL_CLOCK_READ: &str = "wall-clock-read";

/// Returns the reason that a run, which ended at `end`, recorded for a fault without an effect.
pub(super) fn explain(
    fault: &Fault,
    state: &FaultState,
    miss: Option<Miss>,
    end: TrueTime,
) -> String {
    let reason = match (fault.fault_kind().filter(|_| state.has_begun), &fault.when) {
        (Some(kind), _) => match miss {
            // The process may have started again while the fault lasted.
            Some(miss @ Miss::NotRunning) if !stops_processes(kind) => {
                let lack = describe_lack_of_chances(kind, state);
                return format!("{}, and {lack}", describe_miss(kind, miss));
            }
            Some(miss) => describe_miss(kind, miss),
            None => describe_lack_of_chances(kind, state),
        },
        _ if !state.has_no_target && TrueTime::ZERO.after(fault.at.0) >= end => AFTER_THE_END,
        (_, Some(when)) if !state.has_no_target => {
            let times = if when.nth > 1 { format!(" {} times", when.nth) } else { String::new() };
            return format!("`{}` was not reached{times} while the fault waited", when.seam);
        }
        _ if matches!(fault.fault_kind(), Some(FaultKind::Partition(_))) => {
            "its targets gave no link to cut"
        }
        _ => "no node matched its target",
    };
    reason.to_owned()
}

/// The reason for a fault whose time never came.
pub(super) const AFTER_THE_END: &str = "it was due after the end of the run";

const fn describe_miss(kind: FaultKind<'_>, miss: Miss) -> &'static str {
    use FaultKind::*;
    match (miss, kind) {
        (Miss::NotRunning, _) => "its target had already stopped",
        (Miss::Stopped, _) => "its target stopped before any message, call or timer was due",
        (Miss::FewEffects, _) => "no step had more effects than `after_effects`",
        (Miss::NotAMessage, _) => "only messages between nodes are duplicated, and none matched",
        (Miss::Preceded, Pause(_)) => "another fault had already paused its target",
        (Miss::Preceded, Partition(_)) => "another fault had already cut its links",
        (Miss::Preceded, ClockRate(_)) => "another fault had already set the rate of the clock",
        (Miss::Preceded, Duplication(_)) => "each matching message was already lost or duplicated",
        (Miss::Preceded, Loss(_) | Delay(_) | Hold(_) | Clog(_) | Slow(_)) => {
            "each matching message was already lost"
        }
        (Miss::Preceded, _) => "another fault hit each matching disk operation first",
        (Miss::Ratio, Loss(_) | Duplication(_) | Hold(_)) => "its `ratio` hit no message",
        (Miss::Ratio, Rot(_) | BadSector(_)) => "its `ratio` hit no record",
        (Miss::Ratio, _) => "its `ratio` hit no operation",
        (Miss::Protected, _) => "its `limits` allowed no damage to the chosen records",
        (Miss::Unnoticed, Rot(_) | BadSector(_)) => {
            "no process read the damaged records; most are read when a process starts"
        }
        (Miss::Unnoticed, _) => "no write that it hit was made durable",
        (Miss::NoChange, Partition(_)) => "it cuts no link between two nodes",
        (Miss::NoChange, ClockRate(_)) => "the clock already had this rate",
        (Miss::NoChange, StaleRead(_)) => "no record that it hit had changed since the fault began",
        (Miss::NoChange, MisdirectedWrite(_)) => "the disk had no other slot in use",
        (Miss::NoChange, _) => "it made no message arrive later",
    }
}

/// Names what a fault needs for an effect, if the run recorded that it never had a chance.
fn describe_lack_of_chances(kind: FaultKind<'_>, state: &FaultState) -> &'static str {
    use FaultKind::*;
    let has_processes = !state.affected.process_indices.is_empty();
    match kind {
        Crash(_) | Pause(_) if !has_processes => "its target runs no process",
        Crash(_) | Pause(_) | PowerLoss(_) | TornWrite(_) if kind.after_effects().is_some() => {
            "its target took no step during the fault"
        }
        Crash(_) | Pause(_) => "no message, call or timer was due at its target during the fault",
        PowerLoss(_) | TornWrite(_) | BlankDisk(_) => {
            "the disk lost no data, and no request reached it during the fault"
        }
        Partition(_) => "no message was on a link that only this fault had cut",
        Loss(_) | Duplication(_) | Delay(_) | Hold(_) | Clog(_) | Slow(_) => {
            "no matching message was sent over an open link during the fault"
        }
        ClockStep(_) => "no process of its target read the wall clock during the fault",
        ClockRate(_) => "no process of its target read the clock or had a timer during the fault",
        Rot(_) | BadSector(_) => "the disk had no matching record",
        DiskError(_) | FullDisk(_) | SlowDisk(_) | HungDisk(_) | DeadDisk(_) | LostWrite(_)
        | MisdirectedWrite(_) | StaleRead(_) => {
            "no matching operation reached the disk during the fault"
        }
    }
}

/// Returns true if the fault affects only calls and their answers.
pub(crate) fn affects_only_calls(share: &MessageShare) -> bool {
    share.only.as_ref().is_some_and(|only| only.links == Some(LinkKind::Clients))
}
