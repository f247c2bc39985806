//! Estimates when the failure of a run became inevitable.
//!
//! The run is repeated up to a certain moment and continued with other random values, several times. The share of these
//! continuations that fail in the same way estimates the probability of the failure at that moment. Where the share
//! rises most, the cause is near. Planned faults stay the same, but their random targets and details change.

use crate::cluster::clock::TrueTime;
use crate::outcome::Outcome;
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

/// The number of continuations from each moment.
const CONTINUATIONS: u32 = 16;
/// The number of evenly spread moments at first.
const FIRST_MOMENTS: u64 = 8;
/// The number of moments to add, each in the middle of the steepest rise. In all, (8 + 6) * 16 = 224 continuations run.
const ADDED_MOMENTS: u32 = 6;

/// Estimates the probability of a failure from the start of the run until the failure. Returns `None` if no property
/// failed or if `monitor` cancelled it.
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
    let fails_again = |at: TrueTime, continuation: u32| {
        let other_seed = u64::try_from(Fingerprint::of(&(failed.seed, at.0, continuation)).0 >> 64);
        let other_seed = other_seed.unwrap_or_default();
        let outcome = prepared.run_otherwise(failed.seed, at, other_seed, monitor)?;
        Some(outcome.violation.is_some_and(|other| other.invariant == violation.invariant))
    };
    let odds_at = |at: TrueTime| {
        let continuations =
            (0..CONTINUATIONS).into_par_iter().map(|continuation| fails_again(at, continuation));
        let results: Option<Vec<bool>> = pool.install(|| continuations.collect());
        let failed = u32::try_from(results?.into_iter().filter(|failed| *failed).count()).ok()?;
        Some(FailureOdds { at_ns: at.0, failed, futures: CONTINUATIONS })
    };
    let moments = (0..FIRST_MOMENTS).map(|nth| TrueTime(violation.at_ns / FIRST_MOMENTS * nth));
    let mut odds = moments.map(odds_at).collect::<Option<Vec<_>>>()?;
    // After the failure, its probability is 1.
    odds.push(FailureOdds {
        at_ns: violation.at_ns,
        failed: CONTINUATIONS,
        futures: CONTINUATIONS,
    });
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
