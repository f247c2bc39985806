//! Estimates when the failure of a run became inevitable.
//!
//! The run is repeated up to a certain moment and continued with other random values, several times. The share of these
//! continuations that fail in the same way estimates the probability of the failure at that moment. Where the share
//! rises most, the cause is near. Planned faults stay the same, but their random targets and details change.

use crate::cluster::clock::TrueTime;
use crate::outcome::{Outcome, Violation};
use crate::registry::PreparedScenario;
use crate::run::monitor::Monitor;
use interregnum_core::Fingerprint;
use rayon::ThreadPool;
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The estimated probability of a failure at one moment of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Odds")]
pub struct FailureOdds {
    /// The moment in virtual time, in nanoseconds.
    pub at_ns: u64,
    /// The number of continuations in which the same property failed.
    pub failed: u32,
    /// The number of continuations.
    pub futures: u32,
}

/// The usual number of continuations from a moment, and the lowest that is worth an estimate.
pub const CONTINUATIONS: u32 = 16;
const MIN_CONTINUATIONS: u32 = 4;
/// The number of evenly spread moments at first.
const FIRST_MOMENTS: u64 = 8;
/// The number of moments to add, each in the middle of the steepest rise.
const ADDED_MOMENTS: u64 = 6;
/// The most events of all continuations of one estimate. They take about half a second.
const MAX_EVENTS: u64 = 1_500_000;

/// Repeats a run up to the time `at`, and continues it with other random values. The same `number` gives the same
/// continuation. Returns `None` if `monitor` cancelled it, or if the run has no random values.
#[must_use]
fn continuation(
    prepared: &dyn PreparedScenario,
    seed: u64,
    at: TrueTime,
    number: u32,
    monitor: &dyn Monitor,
) -> Option<Outcome> {
    let other_seed = u64::try_from(Fingerprint::of(&(seed, at.0, number)).0 >> 64);
    prepared.run_otherwise(seed, at, other_seed.unwrap_or_default(), monitor)
}

/// Makes `count` continuations from the time `at`, and counts those in which the same property fails as in `outcome`. If none
/// has failed there, any property counts.
#[must_use]
pub fn odds_at(
    prepared: &dyn PreparedScenario,
    outcome: &Outcome,
    at: TrueTime,
    count: u32,
    pool: &ThreadPool,
    monitor: &dyn Monitor,
) -> Option<FailureOdds> {
    let is_same = |other: Violation| {
        outcome.violation.as_ref().is_none_or(|own| own.invariant == other.invariant)
    };
    let fails = |number| {
        let other = continuation(prepared, outcome.seed, at, number, monitor)?;
        Some(u32::from(other.violation.is_some_and(is_same)))
    };
    let failed = pool.install(|| (0..count).into_par_iter().map(fails).sum::<Option<u32>>())?;
    Some(FailureOdds { at_ns: at.0, failed, futures: count })
}

/// Estimates the probability of a failure from the start of the run until the failure. Returns `None` if no property
/// failed, if the run is too long for the budget, or if `monitor` cancelled it.
///
/// Each estimate needs many runs. So it begins with few moments, and then adds moments only where the probability rises
/// most. For example, if it rises from 10% at second 4 to 90% at second 5, the next moment is 4.5 seconds.
#[must_use]
pub fn failure_odds(
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    pool: &ThreadPool,
    monitor: &dyn Monitor,
) -> Option<Vec<FailureOdds>> {
    let violation = failed.violation.as_ref()?;
    // A continuation that passes goes on to the end of the scenario, so it may be far longer than the failed run.
    let sample = continuation(prepared, failed.seed, TrueTime::ZERO, 0, monitor)?;
    let events_of_run = failed.events.max(sample.events).max(1);
    let affordable = MAX_EVENTS / events_of_run / (FIRST_MOMENTS + ADDED_MOMENTS);
    let count = u32::try_from(affordable).unwrap_or(u32::MAX).min(CONTINUATIONS);
    if count < MIN_CONTINUATIONS {
        return None;
    }
    let odds_at = |at: TrueTime| odds_at(prepared, failed, at, count, pool, monitor);
    let moments = (0..FIRST_MOMENTS).map(|nth| TrueTime(violation.at_ns / FIRST_MOMENTS * nth));
    let mut odds = moments.map(odds_at).collect::<Option<Vec<_>>>()?;
    // After the failure, its probability is 1.
    odds.push(FailureOdds { at_ns: violation.at_ns, failed: count, futures: count });
    for _ in 0..ADDED_MOMENTS {
        let after_rise = steepest_rise(&odds)?;
        let before_ns = odds[after_rise - 1].at_ns;
        let after_ns = odds[after_rise].at_ns;
        odds.insert(after_rise, odds_at(TrueTime(before_ns.midpoint(after_ns)))?);
    }
    Some(odds)
}

/// Returns the index of the moment at which the probability of the failure has risen most since the moment before it.
/// Returns `None` if there are fewer than two moments.
#[must_use]
pub fn steepest_rise(odds: &[FailureOdds]) -> Option<usize> {
    let rise = |index: &usize| odds[*index].failed.saturating_sub(odds[*index - 1].failed);
    // If several rises are equal, take the last. The run could still have held before it.
    (1..odds.len()).max_by_key(rise)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_steepest_rise_is_found() {
        let odds = |failed: &[u32]| -> Vec<_> {
            let odds =
                |(at_ns, failed): (u64, &u32)| FailureOdds { at_ns, failed: *failed, futures: 16 };
            (0..).zip(failed).map(odds).collect()
        };
        assert_eq!(steepest_rise(&odds(&[1, 2, 1, 12, 16])), Some(3));
        assert_eq!(steepest_rise(&odds(&[0, 8, 16])), Some(2));
        assert_eq!(steepest_rise(&odds(&[16])), None);
    }
}
