//! Turns each listed fault with `every` into ordinary faults.

use super::{FaultList, time_until_calm, to_u32};
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
use crate::scenario::{Delay, Duration, Fault, Repetition, Scenario};
use interregnum_core::Span;

/// Returns all occurrences but the first, which is the listed fault itself.
pub(super) fn later_occurrences(scenario: &Scenario, seed: u64) -> FaultList {
    let mut occurrences = Vec::new();
    for (index, every) in scenario.repetitions() {
        let end = time_until_calm(scenario);
        let fault = &scenario.faults[index];
        // Ids of faults are small, so this stream is not that of a fault's effects.
        let mut rng = SeededRng::new(seed, RandomSource::repetitions_of(to_u32(index)));
        let mut at = fault.at.0;
        loop {
            let gap = match every {
                Repetition::Fixed(interval) => interval.0,
                Repetition::Mean(mean) => {
                    let uptime = Delay { min: Duration(Span::ZERO), mean, max: None };
                    fault.lasts.unwrap_or_default().0
                        + DelayDistribution::new(&uptime).sample(rng.word())
                }
                _ => break,
            };
            at = at + gap.max(Span::nanos(1));
            if at >= end {
                break;
            }
            occurrences.push(Box::new(Fault { at: Duration(at), dice: None, ..fault.clone() }));
        }
    }
    occurrences
}
