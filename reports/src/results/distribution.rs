//! The distributions of measures over many seeds, in a limited amount of memory.

use crate::formatting::{format_decimal, format_length, format_number, format_time, three_digits};
use interregnum_core::Span;
use interregnum_sim::measure::readings::RunMeasures;
use interregnum_sim::measure::table::{Definition, LONGEST_OUTAGE, LONGEST_WAIT, MEASURES, Topic};
use interregnum_sim::outcome::{Outcome, as_hex};
use interregnum_sim::run::latency::Outage;
use interregnum_sim::system::MeasureUnit;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The title of the only distribution to which a run adds any number of values: one for each outage.
const ALL_OUTAGES: &str = "Length of outages";

/// The measures of one run, and its measured outages.
#[derive(Clone, Debug)]
pub struct Sample {
    seed: u64,
    measures: RunMeasures,
    outages: Vec<Outage>,
}

impl Sample {
    /// Returns `None` for a run that has failed, because it ends at its failure.
    #[must_use]
    pub fn of(outcome: &Outcome) -> Option<Self> {
        let measures = outcome.measures.clone().filter(|_| !outcome.is_failed())?;
        let outages = measures.outages_among(&outcome.latency.outages);
        Some(Self { seed: outcome.seed, measures, outages })
    }

    /// Returns the threshold of outages.
    #[must_use]
    pub const fn shortest_outage(&self) -> Span {
        Span::nanos(self.measures.shortest_outage_ns)
    }
}

/// The distributions of all measures of one scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Distributions(pub(crate) Vec<Distribution>);

/// The values of one measure in the runs that violated no property.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Distribution {
    /// The name of the measure in `expect`. The distribution of all outages has none, nor do results of 0.1.5.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) name: Option<String>,
    /// The title of the measure.
    pub(crate) title: String,
    /// The revision of its definition.
    #[serde(default)]
    pub(crate) revision: u32,
    /// The unit of all values.
    pub(crate) unit: MeasureUnit,
    /// Each value, rounded down to three digits, with the number of times that it occurred. A share above 99 % has more digits. The lowest comes first.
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
    /// The role with that value, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) worst_role: Option<String>,
    /// The number of runs in which an outage, a standstill or a time without a leader still lasted at the calm phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    open_runs: Option<u64>,
    /// For the longest outage: the length from which each wait has counted as an outage. If runs differ in it, this is the highest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) shortest_outage_ns: Option<u64>,
    /// For the longest wait: the number of runs whose clients called so rarely that an outage may have passed unseen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    runs_with_rare_calls: Option<u64>,
}

impl Distributions {
    /// Adds the measures of a run.
    pub fn add(&mut self, Sample { seed, measures, outages }: &Sample) {
        for reading in &measures.values {
            let distribution = self.add_value(&reading.title, reading.unit, *seed, reading.value);
            distribution.name.get_or_insert_with(|| reading.name.to_string());
            if distribution.worst_seed == *seed {
                distribution.worst_role.clone_from(&reading.role);
            }
            if reading.is_open {
                *distribution.open_runs.get_or_insert(0) += 1;
            }
            if reading.name == LONGEST_WAIT.name && measures.has_rare_calls {
                *distribution.runs_with_rare_calls.get_or_insert(0) += 1;
            }
            if reading.name == LONGEST_OUTAGE.name {
                let threshold_ns = Some(measures.shortest_outage_ns);
                distribution.shortest_outage_ns = distribution.shortest_outage_ns.max(threshold_ns);
            }
        }
        for outage in outages {
            self.add_value(ALL_OUTAGES, MeasureUnit::Ns, *seed, outage.lasted_ns);
        }
    }

    pub(crate) fn add_value(
        &mut self,
        title: &str,
        unit: MeasureUnit,
        seed: u64,
        value: u64,
    ) -> &mut Distribution {
        let index = self.0.iter().position(|it| it.title == title).unwrap_or_else(|| {
            // A system's own measures come first, and the others in the order of their table.
            let rank = |title: &str| match title {
                ALL_OUTAGES => Some(MEASURES.len()),
                _ => MEASURES.iter().position(|measure| measure.title == title),
            };
            let index = self.0.partition_point(|it| rank(&it.title) <= rank(title));
            self.0.insert(index, Distribution::new(title, unit, seed, value));
            index
        });
        self.0[index].add(seed, value);
        &mut self.0[index]
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn named(&self, name: &str) -> Option<&Distribution> {
        self.0.iter().find(|it| it.name.as_deref() == Some(name))
    }

    /// Returns the distributions that a brief report has. The goodput of a job says more than the waits of its clients.
    pub(crate) fn headlines(&self) -> Vec<&Distribution> {
        let has_job =
            self.0.iter().filter_map(Distribution::definition).any(|it| it.topic == Topic::Job);
        let is_headline = |it: &&Distribution| match it.definition() {
            Some(measure) => !(measure.is_detail || has_job && measure.topic == Topic::Clients),
            // Results of 0.1.5 have no longest outage.
            None => !it.has_all_outages() || self.named(LONGEST_OUTAGE.name).is_none(),
        };
        self.0.iter().filter(is_headline).collect()
    }

    /// Returns the sentences that a reader needs beside the `shown` distributions of `run_count` runs.
    pub(crate) fn notes(&self, shown: &[&Distribution], run_count: u64) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(nanos) = shown.iter().find_map(|it| it.shortest_outage_ns) {
            notes.push(format!("A wait of {} or more is an outage.", format_time(nanos)));
        }
        notes.extend(self.gaps(shown, run_count));
        notes
    }

    /// Returns a sentence about the values that are missing, and one about those that were still growing at the end.
    pub(crate) fn gaps(&self, shown: &[&Distribution], run_count: u64) -> Vec<String> {
        let in_runs = |count| match run_count {
            1 => String::new(),
            _ => format!(" in {count} of {run_count} runs"),
        };
        let mut notes = Vec::new();
        if let Some(count) = self.0.iter().find_map(|it| it.runs_with_rare_calls) {
            notes.push(format!(
                "An outage may have passed unseen{}, because the clients call too rarely, or wait for a stopped store of the test.",
                in_runs(count)
            ));
        }
        let mut clauses = Vec::new();
        let open_states = [
            (Topic::Job, "the job stood still"),
            (Topic::Roles, "a role had no leader"),
            (Topic::Clients, "clients still waited"),
        ];
        for (topic, state) in open_states {
            let of_topic =
                shown.iter().filter(|it| it.definition().is_some_and(|it| it.topic == topic));
            if let Some(count) = of_topic.filter_map(|it| it.open_runs).max() {
                clauses.push(format!("{state}{}", in_runs(count)));
            }
        }
        if !clauses.is_empty() {
            notes.push(format!("When the measures ended, {}.", clauses.join(", and ")));
        }
        notes
    }
}

impl Distribution {
    fn new(title: &str, unit: MeasureUnit, seed: u64, value: u64) -> Self {
        let defining = if title == ALL_OUTAGES { LONGEST_OUTAGE.title } else { title };
        let measure = MEASURES.iter().find(|measure| measure.title == defining);
        Self {
            name: None,
            title: title.to_owned(),
            revision: measure.map_or(0, |measure| measure.revision),
            unit,
            values: Vec::new(),
            sum: Some(0),
            worst: value,
            worst_seed: seed,
            worst_role: None,
            open_runs: None,
            shortest_outage_ns: None,
            runs_with_rare_calls: None,
        }
    }

    fn definition(&self) -> Option<&'static Definition> {
        MEASURES.iter().find(|measure| measure.title == self.title)
    }

    /// Returns true if the values are those of single outages, and not one of each run.
    pub(crate) fn has_all_outages(&self) -> bool {
        self.title == ALL_OUTAGES
    }

    /// Returns true if nothing bad has happened that this measure counts.
    pub(crate) fn is_always_zero(&self) -> bool {
        !self.is_lower_worse() && self.worst == 0
    }

    pub(crate) fn mean(&self) -> Option<u64> {
        self.sum?.checked_div(self.count())
    }

    /// Returns the mean as a number with up to three decimals, in the unit of the values.
    #[cfg(feature = "command")]
    pub(crate) fn mean_with_decimals(&self) -> Option<String> {
        let thousandths = (u128::from(self.sum?) * 1_000).checked_div(self.count().into())?;
        let text = format!("{}.{:03}", thousandths / 1_000, thousandths % 1_000);
        Some(text.trim_end_matches('0').trim_end_matches('.').to_owned())
    }

    pub(crate) fn describe_mean(&self) -> String {
        match self.sum {
            Some(sum) if self.is_lower_worse() => format_share(sum / self.count().max(1), 2),
            Some(sum) => self.format_mean(sum, self.count().max(1)),
            None => "–".to_owned(),
        }
    }

    /// Returns the worst value, with its role if there are several.
    pub(crate) fn describe_worst(&self) -> String {
        let value = self.format(self.worst);
        self.worst_role.as_ref().map_or(value.clone(), |role| format!("{value} for {role}"))
    }

    pub(crate) fn is_lower_worse(&self) -> bool {
        self.unit.is_lower_worse()
    }

    fn add(&mut self, seed: u64, value: u64) {
        let is_worse = if self.is_lower_worse() { value < self.worst } else { value > self.worst };
        if is_worse {
            self.worst = value;
            self.worst_seed = seed;
        }
        self.sum = self.sum.map(|sum| sum.saturating_add(value));
        // The nines of a share near 100 % matter, so there the distance from 100 % keeps three digits.
        let rounded = match value {
            999_000.. if self.is_lower_worse() => value,
            990_000.. if self.is_lower_worse() => value / 10 * 10,
            _ => three_digits(value),
        };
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
        let worst = ("worst", self.describe_worst());
        match self.mean() {
            Some(mean) if self.unit == MeasureUnit::Ppm => {
                [("mean", format_share(mean, 2)), at("median", 50), at("90 %", 90), worst]
            }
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
            MeasureUnit::Ns => format_length(value),
            MeasureUnit::Ppm => format_share(value, 1),
            MeasureUnit::PerSecond => format!("{}/s", format_number(value)),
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

/// Formats a share with at least this number of decimal places. One that is close to 100 % gets more, to show its nines.
pub(crate) fn format_share(ppm: u64, min_decimals: u8) -> String {
    let decimals = match ppm {
        999_900.. => 4,
        999_000.. => 3,
        990_000.. => 2,
        _ => min_decimals,
    };
    let dropped_digits = 4_u32.saturating_sub(decimals.into());
    format!("{} %", format_decimal(ppm / 10_u64.pow(dropped_digits), decimals))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn distribution(unit: MeasureUnit, values: impl Iterator<Item = u64>) -> Distribution {
        let mut all = Distributions::default();
        for (seed, value) in (0..).zip(values) {
            all.add_value("t", unit, seed, value);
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
