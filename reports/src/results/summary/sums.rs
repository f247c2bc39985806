//! Adds up the counts of runs.

use super::{FaultSum, PropertySum};
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::PropertyOutcome;
use std::collections::BTreeMap;

pub(crate) fn combine_properties<'s>(
    properties: impl Iterator<Item = &'s PropertySum>,
) -> Vec<PropertySum> {
    let mut sums = Vec::new();
    for property in properties {
        add_property(&mut sums, property.clone());
    }
    sums
}

pub(super) fn add_counts(counts: &mut BTreeMap<String, u64>, others: &BTreeMap<String, u64>) {
    for (name, other) in others {
        let Some(count) = counts.get_mut(name) else {
            counts.insert(name.clone(), *other);
            continue;
        };
        *count = if name.starts_with("max_") {
            (*count).max(*other)
        } else {
            count.saturating_add(*other)
        };
    }
}

/// Adds the results of a property to those of other runs. If some runs did not judge the property, their counts are
/// dropped as soon as any run has judged it.
pub(super) fn add_property(sums: &mut Vec<PropertySum>, added: PropertySum) {
    let is_judged = |property: &PropertyOutcome| property.verdict != Finding::NotJudged;
    let Some(sum) = sums.iter_mut().find(|sum| sum.total.id == added.total.id) else {
        sums.push(added);
        return;
    };
    if is_judged(&sum.total) != is_judged(&added.total) {
        if is_judged(&added.total) {
            *sum = added;
        }
        return;
    }
    let total = &mut sum.total;
    let property = &added.total;
    total.checked = total.checked.saturating_add(property.checked);
    total.exercised = total.exercised.saturating_add(property.exercised);
    total.violated = total.violated.saturating_add(property.violated);
    total.last_exercised_ns = total.last_exercised_ns.max(property.last_exercised_ns);
    total.took_ns = total.took_ns.max(property.took_ns);
    total.bound_ns = total.bound_ns.max(property.bound_ns);
    total.verdict = more_important_finding(total.verdict, property.verdict);
    total.undecided = total.undecided.take().max(property.undecided.clone());
    sum.exercised_runs += added.exercised_runs;
    sum.violated_runs += added.violated_runs;
}

impl FaultSum {
    pub(super) const fn add(&mut self, added: Self) {
        self.offered = self.offered.saturating_add(added.offered);
        self.fired = self.fired.saturating_add(added.fired);
        self.bit = self.bit.saturating_add(added.bit);
    }
}

impl PropertySum {
    pub(super) fn of(property: &PropertyOutcome) -> Self {
        let failed = matches!(property.verdict, Finding::Violated | Finding::InconsistentEvidence);
        Self {
            total: property.clone(),
            exercised_runs: u64::from(property.exercised > 0),
            violated_runs: u64::from(failed),
        }
    }
}

/// Returns the more important of two findings. A property that was exercised in one run counts as held.
fn more_important_finding(one: Finding, other: Finding) -> Finding {
    match (one, other) {
        (Finding::NotExercised, Finding::Held) | (Finding::Held, Finding::NotExercised) => {
            Finding::Held
        }
        _ => one.max(other),
    }
}
