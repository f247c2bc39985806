//! The effects of faults, and the chances for an effect that they missed.

use super::Cluster;
use interregnum_core::Machine;

/// The reason why a fault had no effect on a process, message or disk operation that it could have changed. A fault
/// keeps the reason that stands lowest in this list, because it came closest to an effect then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Miss {
    /// None of its processes was running when it began.
    NotRunning,
    /// A paused process stopped.
    Stopped,
    /// A step had too few effects to be interrupted.
    FewEffects,
    /// Too few other nodes were ready.
    Needed,
    /// Only messages between nodes can be duplicated.
    NotAMessage,
    /// Another fault, or the network's own loss, came first.
    Preceded,
    /// The random choice by the fault's ratio went against it.
    Ratio,
    /// The limits on damage protected the record.
    Protected,
    /// It chose a write, which may never reach the medium, or damaged a record, which may never be read.
    Unnoticed,
    /// It left everything as it would have been.
    NoChange,
}

/// The number of effects that a fault had, and its closest miss.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FaultEffects {
    pub(crate) count: u64,
    pub(crate) miss: Option<Miss>,
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn fault_effects(&self) -> &[FaultEffects] {
        &self.fault_effects
    }

    /// Makes room for the effects of a fault that was not planned.
    pub(crate) fn add_fault(&mut self) {
        self.fault_effects.push(FaultEffects::default());
    }

    /// Adds one to the number of effects of a fault. A run is inconclusive if a listed fault had none.
    pub(crate) fn record_fault_effect(&mut self, fault: u32) {
        if let Some(effects) = self.fault_effects.get_mut(fault as usize) {
            effects.count += 1;
        }
    }

    pub(crate) fn record_miss(&mut self, fault: u32, miss: Miss) {
        if let Some(effects) = self.fault_effects.get_mut(fault as usize) {
            effects.miss = effects.miss.max(Some(miss));
        }
    }
}
