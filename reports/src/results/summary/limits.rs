//! The limits that a scenario sets on its measures, and the runs that have broken them.

use super::ScenarioSummary;
use crate::KeptRun;
use crate::results::distribution::Distribution;
use interregnum_sim::measure::table::{Definition, MEASURES};
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::scenario::{Amount, Bound, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// A limit on the worst value of a measure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct MeasureLimit {
    /// The name of the measure.
    name: String,
    /// The last value that is allowed, in the unit of the measure.
    pub(crate) value: u64,
    /// True if no value may be lower.
    is_minimum: bool,
}

impl MeasureLimit {
    pub(super) fn all_of(scenario: &Scenario) -> Vec<Self> {
        let mut limits = Vec::new();
        for limit in scenario.expect.limits() {
            let is_minimum = limit.bound == Bound::AtLeast;
            let number = limit.amount.number();
            let counted = MEASURES.iter().find(|it| it.count == Some(limit.name));
            let (name, value) = match (counted, limit.amount) {
                // A minimum of a count only asks whether a run has tested enough.
                (Some(_), Amount::Count(_)) if is_minimum => continue,
                (Some(measure), Amount::Count(_)) => {
                    (measure.name, number.saturating_mul(measure.count_unit()))
                }
                _ => (limit.name, number),
            };
            if MEASURES.iter().any(|measure| measure.name == name) {
                limits.push(Self { name: name.to_owned(), value, is_minimum });
            }
        }
        limits
    }

    const fn is_broken_by(&self, value: u64) -> bool {
        if self.is_minimum { value < self.value } else { value > self.value }
    }

    /// Returns true if one of the values in this range breaks the limit. Only the worst value is exact.
    pub(crate) fn is_broken_within(&self, range: Range<u64>, distribution: &Distribution) -> bool {
        let mut values = distribution.values.iter().map(|it| it.0).chain([distribution.worst]);
        self.is_broken_by(distribution.worst)
            && values.any(|value| range.contains(&value) && self.is_broken_by(value))
    }

    pub(crate) fn describe(&self, distribution: &Distribution) -> String {
        let bound = if self.is_minimum { Bound::AtLeast } else { Bound::AtMost };
        format!("{bound} {}", distribution.format(self.value))
    }
}

impl ScenarioSummary {
    pub(crate) fn breaks_limit_of(&self, distribution: &Distribution) -> bool {
        self.limit_of(distribution).is_some_and(|limit| limit.is_broken_by(distribution.worst))
    }

    pub(crate) fn limit_of(&self, distribution: &Distribution) -> Option<&MeasureLimit> {
        self.limits.iter().find(|limit| distribution.name.as_ref() == Some(&limit.name))
    }

    /// Returns the limits that the worst values break, if runs have failed.
    pub(crate) fn broken_limits(&self) -> Vec<(&Distribution, &MeasureLimit)> {
        let mut broken = Vec::new();
        for limit in self.limits.iter().filter(|_| self.failed > 0) {
            let distribution = self.distributions.named(&limit.name);
            broken.extend(distribution.filter(|it| limit.is_broken_by(it.worst)).zip(Some(limit)));
        }
        broken
    }

    pub(crate) fn describe_broken_limits(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for (distribution, limit) in self.broken_limits() {
            let seed = match self.runs {
                1 => String::new(),
                _ => format!(" with seed {:#x}", distribution.worst_seed),
            };
            let worst = distribution.describe_worst();
            let limit = limit.describe(distribution);
            sentences
                .push(format!("{}: {worst}{seed}, but it must be {limit}.", distribution.title));
        }
        sentences
    }

    /// Returns the measure of the first limit that this run has broken.
    pub(crate) fn measure_broken_by(&self, run: &KeptRun) -> Option<&'static Definition> {
        if run.judgement.verdict != Verdict::Failed || run.outcome.violation.is_some() {
            return None;
        }
        let measures = run.outcome.measures.as_ref()?;
        let is_broken = |limit: &&MeasureLimit| {
            measures.get(&limit.name).is_some_and(|reading| limit.is_broken_by(reading.value))
        };
        let limit = self.limits.iter().find(is_broken)?;
        Definition::named(&limit.name)
    }

    /// Returns the worst run if it has broken a limit, and no run has done something worse.
    pub(crate) fn failed_worst_run(&self) -> Option<&KeptRun> {
        let has_violation = self.kept.iter().any(|run| run.outcome.violation.is_some());
        self.worst
            .as_deref()
            .filter(|run| run.judgement.verdict == Verdict::Failed && !has_violation)
    }
}
