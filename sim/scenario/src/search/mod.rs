//! The field `explore` of a scenario: the bounds of an exhaustive search, and its pruning rules.

mod step;

pub use step::{ClientCall, PendingEvent, SearchEvent, SearchStep, UnsyncedFates};

use super::{Duration, Mistake};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The bounds of the schedules that are searched. Events without a bound do not happen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "Bounds")] // The name in `scenario fields`.
pub struct SearchBounds {
    /// The largest number of crashes. The process restarts, and its unsynced writes are kept.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub crashes: u8,
    /// The largest number of power failures. The node restarts, and any subset of its unsynced writes is lost. If
    /// it has more than 8, those after the eighth are always lost.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub power_losses: u8,
    /// The largest number of torn writes among those lost in a power failure. A torn write also destroys the old
    /// record.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub torn_writes: u8,
    /// The number of points in a step at which a crash or a pause may interrupt it: before each of its first effects.
    /// So with N, a step is interrupted after 0 to N - 1 effects. With 0, processes crash only between steps.
    #[schemars(range(max = 64))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub effects: u8,
    /// The largest number of timers that fire.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub timers: u8,
    /// The largest number of timers that fire on each node. By default, only `timers` limits them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timers_each: Option<u8>,
    /// The number of active nodes, counted from the first. Only on these do timers fire, and clients call only these.
    /// By default, all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active: Option<u8>,
    /// The number of nodes, counted from the last, that can crash, pause, lose power or have disk errors. By default,
    /// all nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsteady: Option<u8>,
    /// The largest number of clients. The system and its workload may have fewer. The result gives the number that was
    /// searched.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub clients: u8,
    /// The largest number of calls of each client. The system may have fewer. The result gives the number that was
    /// searched.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub calls: u8,
    /// The largest number of lost messages. Losses cannot violate further invariants, because a message may also travel
    /// forever.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub drops: u8,
    /// The largest number of additional arrivals of messages. Several of them may repeat the same message.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub duplicates: u8,
    /// The largest number of pauses within a step. The process pauses after fewer than `effects` effects. The others
    /// follow when it continues.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub pauses: u8,
    /// The largest number of partitions. The nodes are split into two groups until the partition ends. Nodes after
    /// the eighth are in the group of the first. Partitions cannot violate further invariants, because messages may
    /// also travel that long.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub partitions: u8,
    /// The largest number of failed syncs. Any subset of the writes that such a sync covers is durable. If it covers
    /// more than 8, those after the eighth are always lost.
    #[schemars(range(max = 31))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub disk_errors: u8,
    /// The passing of time. Without this field no time passes, each timer may fire at once, and machines
    /// that read a clock cannot be searched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<PassingTime>,
    /// The largest number of combinations of random values to try in one step. At least one is tried.
    #[schemars(range(max = 1024))]
    #[serde(skip_serializing_if = "crate::is_default")]
    pub picks: MaxCombinations,
}

impl SearchBounds {
    /// Bounds without any events.
    pub const NONE: Self = Self {
        crashes: 0,
        power_losses: 0,
        torn_writes: 0,
        effects: 0,
        timers: 0,
        timers_each: None,
        active: None,
        unsteady: None,
        clients: 0,
        calls: 0,
        drops: 0,
        duplicates: 0,
        pauses: 0,
        partitions: 0,
        disk_errors: 0,
        time: None,
        picks: MaxCombinations(1),
    };
}

/// The passing of time. It passes in beats: all clocks advance together, each by whole nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Time")] // The name in `scenario fields`.
pub struct PassingTime {
    /// The true length of a beat. All other events happen between two beats.
    pub beat: Duration,
    /// The error of the clocks in parts per million, at most 500,000. In each beat, each clock is either fast or slow
    /// by exactly this much. Each clock must then advance by whole nanoseconds in a beat.
    #[serde(default)]
    pub rate_ppm: u32,
    /// The largest number of beats. By default, there is no limit.
    #[schemars(range(max = 31))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub beats: Option<u8>,
}

impl PassingTime {
    /// Returns the time by which a fast or a slow clock advances in a beat.
    ///
    /// # Errors
    /// Fails if a number is out of range, or if the clock would not advance by whole nanoseconds.
    pub fn clock_advance(&self, fast: bool) -> Result<Span, Mistake> {
        const MILLION: u64 = 1_000_000;
        let beat = self.beat.0.as_nanos();
        let rate = u64::from(self.rate_ppm);
        if beat == 0 || beat > MILLION * MILLION {
            let message = format!("found {}, expected between 1ns and 1000s", self.beat.0);
            return Err(Mistake::new("explore.bounds.time.beat", message));
        }
        if rate > MILLION / 2 {
            let message = format!("found `{rate}`, expected at most 500000");
            return Err(Mistake::new("explore.bounds.time.rate_ppm", message));
        }
        let product = beat * if fast { MILLION + rate } else { MILLION - rate };
        if !product.is_multiple_of(MILLION) {
            let message = format!(
                "a clock that is off by {rate} parts per million does not count whole nanoseconds in {}",
                self.beat.0
            );
            return Err(Mistake::new("explore.bounds.time.beat", message));
        }
        Ok(Span::nanos(product / MILLION))
    }
}

/// The largest number of combinations of random values to try in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(rename = "Picks")] // The name in `scenario fields`.
pub struct MaxCombinations(pub u16);

impl Default for MaxCombinations {
    fn default() -> Self {
        Self(1)
    }
}

/// The pruning rules of a search. Each leaves out schedules that cannot change the result. Disable one to check that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Reductions {
    /// Forgets messages that the machine declares irrelevant.
    pub moot_messages: bool,
    /// Leaves out deliveries that change no machine. The message may as well travel forever.
    pub idle_deliveries: bool,
    /// Handles a message or a completed sync at once if the machine declares that the order does not matter.
    pub urgent_first: bool,
    /// Leaves out calls that a node refuses without changing its state. The client may as well call later.
    pub refused_calls: bool,
    /// Does not visit a state again if it was reached before with at least the same remaining bounds.
    pub budgets: bool,
}

impl Reductions {
    /// All rules.
    pub const ALL: Self = Self {
        moot_messages: true,
        idle_deliveries: true,
        urgent_first: true,
        refused_calls: true,
        budgets: true,
    };

    /// No rule.
    pub const NONE: Self = Self {
        moot_messages: false,
        idle_deliveries: false,
        urgent_first: false,
        refused_calls: false,
        budgets: false,
    };

    /// No rule, and then all rules but one, for each of them.
    pub const FOR_COMPARISON: [Self; 6] = [
        Self::NONE,
        Self { moot_messages: false, ..Self::ALL },
        Self { idle_deliveries: false, ..Self::ALL },
        Self { urgent_first: false, ..Self::ALL },
        Self { refused_calls: false, ..Self::ALL },
        Self { budgets: false, ..Self::ALL },
    ];
}

/// The settings of an exhaustive search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ExploreSettings {
    /// The bounds of the schedules that are searched.
    pub bounds: SearchBounds,
    /// The largest number of steps in a schedule. By default, there is no limit. A search that reaches it is not
    /// complete.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub depth: Option<u32>,
    /// The pruning rules to use. By default, all.
    #[serde(skip_serializing_if = "crate::is_default")]
    pub reductions: Reductions,
    /// The exact number of states that the search must find. This reveals a change that shrinks the search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub states: Option<u64>,
    /// The exact number of states without any pruning.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreduced: Option<u64>,
    /// The smallest number of times that each invariant must be exercised. Below it, the search fails.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub at_least: BTreeMap<String, u64>,
}

impl Default for Reductions {
    fn default() -> Self {
        Self::ALL
    }
}
