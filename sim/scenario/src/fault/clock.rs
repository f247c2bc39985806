//! Faults of clocks. Each node has a monotonic clock, which may run fast or slow, and a wall clock, which may also be
//! set wrong.

use crate::{Duration, Target};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Clocks run fast or slow during the fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClockRate {
    /// The nodes with the affected clocks.
    pub target: Target,
    /// The error of the rate in parts per million: positive is fast, negative is slow. It may exceed the error that the
    /// system tolerates.
    #[schemars(range(min = -500_000, max = 500_000))]
    pub ppm: i32,
}

/// Wall clocks are set forward or back, and corrected when the fault ends. Give exactly one of `forward` and `back`.
/// Monotonic clocks are not affected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClockStep {
    /// The nodes with the affected clocks.
    pub target: Target,
    /// The time by which clocks are set forward.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forward: Option<Duration>,
    /// The time by which clocks are set back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub back: Option<Duration>,
}

impl ClockStep {
    /// Returns the change in nanoseconds; negative if clocks are set back.
    #[must_use]
    pub fn offset_ns(&self) -> i64 {
        let to_nanos = |time: Option<Duration>| time.map_or(Span::ZERO, |time| time.0).as_nanos();
        let to_signed = |nanos: u64| i64::try_from(nanos).unwrap_or(i64::MAX);
        to_signed(to_nanos(self.forward)).saturating_sub(to_signed(to_nanos(self.back)))
    }
}
