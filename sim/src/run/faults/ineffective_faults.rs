//! Explains why a fault of the scenario file had no effect.

use super::FaultState;
use crate::cluster::Miss;
use crate::plan::PlannedFault;
use crate::scenario::{ChaosKind, FaultFamily, FaultKind, Target};

pub(in crate::run) const IN_BREAK: &str =
    "a program had asked for a time without faults, through `$ANTITHESIS_STOP_FAULTS`";
const HAD_STOPPED: &str = "its target had already stopped";

/// Returns the reason that a run recorded for a fault without an effect.
pub(super) fn explain(
    planned: &PlannedFault,
    state: &FaultState,
    miss: Option<Miss>,
    is_after_end: bool,
) -> String {
    let fault = &planned.fault;
    let begun_kind = fault.chaos_kind().filter(|_| state.has_begun());
    let describe = |miss| describe_by_kind(&fault.kind, miss, state);
    let reason = match (begun_kind, &fault.when) {
        (Some(kind), _)
            if kind.is_special()
                && !matches!(kind.family(), FaultFamily::Replies | FaultFamily::Commands)
                && miss != Some(Miss::Needed) =>
        {
            describe(miss)
        }
        (Some(kind), _) => match miss {
            // The process may have started again while the fault lasted.
            Some(Miss::NotRunning) if !kind.stops_processes() => {
                return format!("{HAD_STOPPED}, and {}", describe(None));
            }
            Some(Miss::NotRunning) => HAD_STOPPED,
            Some(Miss::Stopped) => "its target stopped before any message, call or timer was due",
            Some(Miss::FewEffects) => "no step had more effects than `after_effects`",
            Some(Miss::Needed) => "too few other nodes were ready",
            Some(Miss::NotAMessage) => {
                "only messages between nodes are duplicated, and none matched"
            }
            Some(Miss::Protected) => "its `limits` allowed no damage to the chosen records",
            Some(Miss::Preceded | Miss::Ratio | Miss::Unnoticed | Miss::NoChange) | None => {
                describe(miss)
            }
        },
        _ if state.fell_into_break => IN_BREAK,
        _ if state.watches_no_process => {
            let field = if fault.reached_by().is_some() { "`reached_by`" } else { "its target" };
            return format!("{field} matched no process at {}, when the wait began", fault.at);
        }
        _ if is_after_end => "it was due after the end of the run",
        (_, Some(when)) if !state.has_no_target => {
            let times = if when.nth > 1 { format!(" {} times", when.nth) } else { String::new() };
            return format!("`{}` was not reached{times} while the fault waited", when.seam);
        }
        _ if fault.is(ChaosKind::Command) => "no running node of its target has the command",
        _ if fault.is(ChaosKind::Partition) => {
            "there was no link to cut, because a side had no node, or both had the same nodes"
        }
        _ if fault.targets().iter().any(|it| matches!(it, Target::Named(_))) => {
            "no node matched its target; an earlier fault may have stopped the node with that role"
        }
        _ => "no node matched its target",
    };
    reason.to_owned()
}

/// Words a miss for this kind of fault. Without a miss, the fault never had a chance, and the text names what it needs.
fn describe_by_kind(kind: &FaultKind, miss: Option<Miss>, state: &FaultState) -> &'static str {
    use FaultKind::*;
    let is = |wanted| miss == Some(wanted);
    match kind {
        Pause(_) if is(Miss::Preceded) => "another fault had already paused its target",
        Crash(_) | Pause(_) if state.affected.process_indices.is_empty() => {
            "its target runs no process"
        }
        Crash(_) | Pause(_) | PowerLoss(_) | TornWrite(_) if kind.after_effects().is_some() => {
            "its target took no step during the fault"
        }
        Crash(_) | Pause(_) => "no message, call or timer was due at its target during the fault",
        PowerLoss(_) | TornWrite(_) | BlankDisk(_) => {
            "the disk lost no data, and no request reached it during the fault"
        }
        Partition(_) if is(Miss::Preceded) => "another fault had already cut its links",
        Partition(_) if is(Miss::NoChange) => "it cuts no link between two nodes",
        Partition(_) => "no message was on a link that only this fault had cut",
        Duplication(_) | OldReplies(_) if is(Miss::Preceded) => {
            "each matching message was already lost or duplicated"
        }
        Loss(_) | Duplication(_) | Delay(_) | Hold(_) | Clog(_) | Slow(_) | OldReplies(_)
        | WithheldReplies(_) => match miss {
            Some(Miss::Preceded) => "each matching message was already lost",
            Some(Miss::Ratio) => "its `ratio` hit no message",
            Some(_) => "it made no message arrive later",
            None => "no matching message was sent over an open link during the fault",
        },
        Throttle(_) => "no node sent a matching message to another one during the fault",
        ClockRate(_) if is(Miss::Preceded) => "another fault had already set the rate of the clock",
        ClockRate(_) if is(Miss::NoChange) => "the clock already had this rate",
        ClockRate(_) => "no process of its target read the clock or had a timer during the fault",
        ClockStep(_) => "no process of its target read the wall clock during the fault",
        Rot(_) | BadSector(_) => match miss {
            Some(Miss::Ratio) => "its `ratio` hit no record",
            Some(_) => "no process read the damaged records; most are read when a process starts",
            None => "the disk had no matching record",
        },
        StaleRead(_) if is(Miss::NoChange) => {
            "no record that it hit had changed since the fault began"
        }
        MisdirectedWrite(_) if is(Miss::NoChange) => "the disk had no other slot in use",
        DiskError(_) | FullDisk(_) | SlowDisk(_) | HungDisk(_) | DeadDisk(_) | LostWrite(_)
        | MisdirectedWrite(_) | StaleRead(_) => match miss {
            Some(Miss::Preceded) => "another fault hit each matching disk operation first",
            Some(Miss::Ratio) => "its `ratio` hit no operation",
            Some(_) => "no write that it hit was made durable",
            None => "no matching operation reached the disk during the fault",
        },
        ThreadRests(_) if is(Miss::Preceded) => {
            "another fault was already letting the threads of its target rest"
        }
        ThreadRests(_) => {
            "no thread reached a chosen place; only nodes with several threads or processes have rests"
        }
        UnknownName(_) => "no program read the host names while its target was stopped",
        SignalTerm(_) => "no process of its target was running",
        LostRequest(_) | LostAnswer(_) | LateEffect(_) | HiddenRetry(_) | Conflict(_)
        | SlowAnswer(_) | LateCopy(_) => "it hit no request to which it applies",
        TcpReset(_) => "it hit no packet of an open connection with another node",
        NewAddress(_) => "it hit no restart; a crash or a power failure must end while it lasts",
        NoDescriptors(_) => "it hit no call of `accept`",
        ReadsOnly(_) => "no client of its target was about to repeat or begin a request",
        Command(_) | Change(_) => "it did not start",
    }
}
