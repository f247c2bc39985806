//! Counts how often the steps of a search exercised each property.

use crate::check::{Check, CopyableCheck, Property, PropertyKind};
use crate::run::conclude::tallies;
use interregnum_core::Machine;

/// The number of times that each property could have been false.
pub(super) struct ExerciseCounts {
    /// For each check, the indices in `times` of the properties that it judges. `None` for a property that is not
    /// counted.
    property_indices: Vec<Vec<Option<usize>>>,
    times: Vec<u64>,
}

impl ExerciseCounts {
    pub(super) fn new<M: Machine>(
        checks: &[Box<dyn CopyableCheck<M>>],
        properties: &[&'static Property],
    ) -> Self {
        let index = |id: &str| properties.iter().position(|property| property.id == id);
        let property_indices = checks.iter().map(|check| {
            let mut property_indices = Vec::new();
            check.each_tally(&mut |counts| property_indices.push(index(counts.property.id)));
            property_indices
        });
        Self { property_indices: property_indices.collect(), times: vec![0; properties.len()] }
    }

    /// Adds the difference between the counts of a check before and after a step. Totals of whole schedules would be
    /// wrong: a state keeps the check of the schedule that reached it first, and a check whose memory has not changed is
    /// dropped with its counts.
    pub(super) fn add_difference<M: Machine>(
        &mut self,
        check_index: usize,
        before: &dyn CopyableCheck<M>,
        after: &dyn CopyableCheck<M>,
    ) {
        let Self { property_indices, times } = self;
        let mut update = |check_state: &dyn CopyableCheck<M>, combine: fn(u64, u64) -> u64| {
            let mut property_indices = property_indices[check_index].iter();
            check_state.each_tally(&mut |counts| {
                if let Some(Some(index)) = property_indices.next() {
                    let times = &mut times[*index];
                    *times = combine(*times, counts.exercised);
                }
            });
        };
        update(after, u64::wrapping_add);
        update(before, u64::wrapping_sub);
    }

    /// Adds the counts since the last call to `totals`.
    pub(super) fn add_to(&mut self, totals: &mut [u64]) {
        for (total, times) in totals.iter_mut().zip(&mut self.times) {
            *total += std::mem::take(times);
        }
    }
}

/// Returns the invariants that these checks judge, each once. Liveness is left out because a search does not check it.
pub(super) fn invariants<M: Machine>(checks: &[Box<dyn Check<M>>]) -> Vec<&'static Property> {
    let tallies = tallies(checks).into_iter();
    let properties = tallies.map(|counts| counts.property);
    properties.filter(|property| property.kind == PropertyKind::Invariant).collect()
}
