//! The distributions of measures over many seeds, in a limited amount of memory.

use crate::formatting::{format_decimal, format_length, format_number, three_digits};
use interregnum_sim::campaign::compare::Measurements;
use interregnum_sim::internal::vacancies;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::run::outcome::{Outcome, as_hex};
use interregnum_sim::system::{Measure, MeasureUnit};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The distributions of all measures of one scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Distributions(pub(crate) Vec<Distribution>);

/// The values of one measure in the runs that violated no property.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Distribution {
    /// The title of the measure.
    pub(crate) title: String,
    /// The unit of all values.
    pub(crate) unit: MeasureUnit,
    /// Each value, rounded down to three digits, with the number of times that it occurred. The lowest comes first.
    pub(crate) values: Vec<(u64, u64)>,
    /// The sum of the exact values. Results of earlier versions lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sum: Option<u64>,
    /// The worst value.
    pub(crate) worst: u64,
    /// The first seed with that value.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub(crate) worst_seed: u64,
}

impl Distributions {
    /// Returns the measures of one run. A failed run ends at its failure, so it has none.
    #[must_use]
    pub fn measures_of(system: &dyn AnySystem, outcome: &Outcome) -> Vec<Measure> {
        if outcome.is_failed() {
            return Vec::new();
        }
        let mut measures = system.measures(Measurements::of(outcome).run_totals());
        if measures.iter().all(|measure| measure.unit != MeasureUnit::Ns)
            && let Some(nanos) = longest_time_without_leader(outcome)
        {
            measures
                .insert(0, Measure::new("Longest time without a leader", MeasureUnit::Ns, nanos));
        }
        for outage in &outcome.latency.outages {
            measures.push(Measure::new("Length of outages", MeasureUnit::Ns, outage.lasted_ns));
        }
        measures
    }

    /// Like [`Self::measures_of`]. A system without a count of its own also gets the changes of its leader, which are the price
    /// of a short timeout.
    #[must_use]
    pub fn measures_to_compare(system: &dyn AnySystem, outcome: &Outcome) -> Vec<Measure> {
        let mut measures = Self::measures_of(system, outcome);
        if !outcome.is_failed()
            && measures.iter().all(|measure| measure.unit != MeasureUnit::Count)
            && let Some(count) = outcome.counts.get("leader_changes_after_start")
        {
            measures.push(Measure::new("Changes of the leader", MeasureUnit::Count, *count));
        }
        measures
    }

    /// Adds the measures of the run with this seed.
    pub fn add(&mut self, seed: u64, measures: &[Measure]) {
        for &Measure { title, unit, value, .. } in measures {
            let index = self.0.iter().position(|it| it.title == title).unwrap_or(self.0.len());
            if index == self.0.len() {
                let title = title.to_owned();
                let values = Vec::new();
                self.0.push(Distribution {
                    title,
                    unit,
                    values,
                    sum: Some(0),
                    worst: value,
                    worst_seed: seed,
                });
            }
            self.0[index].add(seed, value);
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the shares, and the other distributions that have a value other than zero.
    pub(crate) fn shown(&self) -> impl Iterator<Item = &Distribution> {
        self.0
            .iter()
            .filter(|it| it.is_lower_worse() || it.values.iter().any(|(value, _)| *value > 0))
    }
}

/// Returns `None` if the system has no leaders. The wait for the first leader does not count.
fn longest_time_without_leader(outcome: &Outcome) -> Option<u64> {
    if outcome.lanes.is_empty() {
        let has_leaders = outcome.counts.contains_key("ms_without_leader");
        let millis = outcome.counts.get("max_ms_without_leader").copied().unwrap_or(0);
        return has_leaders.then(|| millis.saturating_mul(1_000_000));
    }
    let mut longest = None;
    for lane in outcome.own_lanes().into_iter().filter(|lane| lane.has_leaders()) {
        let gaps = vacancies(lane, outcome.virtual_ns).into_iter().map(|(from, to)| to - from);
        let never_led = if lane.terms.is_empty() { outcome.virtual_ns } else { 0 };
        longest = longest.max(Some(gaps.max().unwrap_or(never_led)));
    }
    longest
}

impl Distribution {
    pub(crate) fn is_lower_worse(&self) -> bool {
        self.unit == MeasureUnit::Ppm
    }

    fn add(&mut self, seed: u64, value: u64) {
        let is_worse = if self.is_lower_worse() { value < self.worst } else { value > self.worst };
        if is_worse {
            self.worst = value;
            self.worst_seed = seed;
        }
        self.sum = self.sum.map(|sum| sum.saturating_add(value));
        let rounded = three_digits(value);
        match self.values.binary_search_by_key(&rounded, |(value, _)| *value) {
            Ok(index) => self.values[index].1 += 1,
            Err(index) => self.values.insert(index, (rounded, 1)),
        }
    }

    /// Returns the value than which this share of all values is no worse.
    pub(crate) fn percentile(&self, percent: u64) -> u64 {
        let mut values = self.values.clone();
        if self.is_lower_worse() {
            values.reverse();
        }
        let total: u128 = values.iter().map(|(_, count)| u128::from(*count)).sum();
        let mut missing = (total * u128::from(percent)).div_ceil(100);
        for (value, count) in values {
            missing = missing.saturating_sub(count.into());
            if missing == 0 {
                return value;
            }
        }
        self.worst
    }

    pub(crate) fn count(&self) -> u64 {
        self.values.iter().fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }

    /// Returns four figures that sum up the values, with their names. Of a share, readers need the mean above all.
    pub(crate) fn figures(&self) -> [(&'static str, String); 4] {
        let at = |name, percent| (name, self.format(self.percentile(percent)));
        let worst = ("worst", self.format(self.worst));
        match self.sum.and_then(|sum| sum.checked_div(self.count())) {
            Some(mean) if self.unit == MeasureUnit::Ppm => [
                ("mean", format!("{} %", format_decimal(mean / 100, 2))),
                at("median", 50),
                at("90 %", 90),
                worst,
            ],
            _ => [at("median", 50), at("90 %", 90), at("99 %", 99), worst],
        }
    }

    /// Formats a value that is given in `parts` of its unit. A count gets one decimal place.
    pub(crate) fn format_mean(&self, value: u64, parts: u64) -> String {
        if self.unit == MeasureUnit::Count {
            return format_decimal(value.saturating_mul(10) / parts, 1);
        }
        self.format(value / parts)
    }

    /// Returns the label of a histogram's bar.
    #[cfg(feature = "command")]
    pub(crate) fn format_range(&self, from: u64, width: u64) -> String {
        let is_whole = self.unit == MeasureUnit::Ppm && from >= 1_000_000;
        if width == 1 || is_whole {
            return self.format(from);
        }
        format!("{} to {}", self.format(from), self.format(from.saturating_add(width)))
    }

    pub(crate) fn format(&self, value: u64) -> String {
        match self.unit {
            MeasureUnit::Ns if value == 0 => "0s".to_owned(),
            MeasureUnit::Ns => format_length(value),
            MeasureUnit::Ppm => format!("{} %", format_decimal(value / 1_000, 1)),
            _ => format_number(value),
        }
    }

    /// Returns the width of a histogram's bars, and the lower end and the count of each bar that is not empty. From the lowest to the
    /// highest, there are at most `max_bars`, which must be at least 2.
    pub(crate) fn histogram(&self, max_bars: u64) -> (u64, Vec<(u64, u64)>) {
        let lowest = self.values.iter().map(|(value, _)| *value).min().unwrap_or(0);
        let highest = self.values.iter().map(|(value, _)| *value).max().unwrap_or(0);
        // Narrower bars would suggest more than the three digits that are known.
        let first_power = highest.max(1).ilog10().saturating_sub(2);
        let widths = (first_power..19).flat_map(|power| [1, 2, 5].map(|it| it * 10_u64.pow(power)));
        let mut fitting = widths.filter(|width| highest / width - lowest / width < max_bars);
        let width = fitting.next().unwrap_or(u64::MAX);
        let mut bars = Vec::<(u64, u64)>::new();
        for (value, count) in &self.values {
            let from = value / width * width;
            match bars.iter_mut().find(|(known, _)| *known == from) {
                Some((_, sum)) => *sum = sum.saturating_add(*count),
                None => bars.push((from, *count)),
            }
        }
        (width, bars)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn distribution(unit: MeasureUnit, values: impl Iterator<Item = u64>) -> Distribution {
        let mut all = Distributions::default();
        for (seed, value) in (0..).zip(values) {
            all.add(seed, &[Measure::new("t", unit, value)]);
        }
        all.0.remove(0)
    }

    #[test]
    fn percentiles_count_from_the_best_value() {
        let steps = distribution(MeasureUnit::Count, (1..=200).rev());
        assert_eq!(steps.figures().map(|it| it.1), ["100", "180", "198", "200"]);
        assert_eq!(steps.worst_seed, 0);
        assert_eq!(
            steps.histogram(5),
            (50, vec![(0, 49), (50, 50), (100, 50), (150, 50), (200, 1)])
        );
        let shares = distribution(MeasureUnit::Ppm, (1..=100).map(|percent| percent * 10_000));
        assert_eq!(shares.figures().map(|it| it.1), ["50.5 %", "51 %", "11 %", "1 %"]);
    }

    #[test]
    fn a_distribution_stays_small() {
        let times = distribution(MeasureUnit::Ns, 1_000_000..1_100_000);
        assert_eq!(times.values.len(), 10);
        assert_eq!((times.worst, times.worst_seed), (1_099_999, 99_999));
    }
}
