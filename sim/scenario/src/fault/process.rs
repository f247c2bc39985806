//! Faults of processes, and power failures of nodes.

use super::{ChaosKind, Fault};
use crate::Target;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Processes that crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Crash {
    /// The nodes or processes that crash. On a node, all processes do.
    pub target: Target,
    /// Interrupts a step: the process crashes in the next step that has more effects than this number, after this many
    /// of them. By default, it crashes between two steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_effects: Option<u32>,
}

/// Nodes that lose power.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PowerLoss {
    /// The nodes that lose power. A process of a node cannot be a target.
    pub target: Target,
    /// Interrupts a step: power fails in the next step of one of the node's processes that has more effects than this
    /// number, after this many of them. By default, power fails between two steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_effects: Option<u32>,
}

/// Processes that are paused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// The nodes or processes that are paused.
    pub target: Target,
    /// Interrupts a step: the process pauses in the next step that has more effects than this number, after this many
    /// of them. The other effects follow when it continues. By default, it pauses between two steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_effects: Option<u32>,
    /// Stops the clocks of the nodes during the pause, like suspending a virtual machine. The processes cannot notice
    /// that time has passed. The fault then hits whole nodes.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub clock_stops: bool,
}

impl Fault {
    /// Returns a fault that sends `SIGTERM` to the real programs of `target`, and `SIGKILL` to those that still run ten seconds
    /// later. A program starts again when it has ended and the fault is over.
    #[must_use]
    pub fn sigterm(target: Target) -> Self {
        Self::special(ChaosKind::SignalTerm, target, 100)
    }

    /// Returns a fault that lets single threads of the real programs of `target` rest, while the others go on.
    #[must_use]
    pub fn thread_rests(target: Target) -> Self {
        Self::special(ChaosKind::ThreadRests, target, 100)
    }
}
