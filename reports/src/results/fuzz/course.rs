//! Records when a campaign reached new things, so that a reader can tell if it has run long enough.

use crate::formatting::{format_count, format_number, format_time};
use interregnum_sim::outcome::Outcome;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The most counts of runs. Beyond it, every other one is dropped.
const MAX_POINTS: usize = 200;

/// The course of a campaign. Times are seconds since its start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Course {
    /// Pairs of a time and the number of runs until then.
    pub runs: Vec<(u64, u64)>,
    /// The first time at which each property was exercised, by system and id: `paxos A2`.
    pub properties: BTreeMap<String, u64>,
    /// The first time at which each probe was reached, by system and name.
    pub probes: BTreeMap<String, u64>,
    /// The first time of each finding, by its id.
    pub findings: BTreeMap<String, u64>,
}

impl Course {
    /// Adds a run of `system`. `runs` is the number of runs so far.
    pub fn add_run(&mut self, second: u64, runs: u64, system: &str, outcome: &Outcome) {
        for property in outcome.properties.iter().filter(|property| property.exercised > 0) {
            self.properties.entry(format!("{system} {}", property.id)).or_insert(second);
        }
        for probe in outcome.counts.keys().filter_map(|name| name.strip_prefix("probe:")) {
            self.probes.entry(format!("{system} {probe}")).or_insert(second);
        }
        // The last point moves until it is far enough from the one before it.
        let interval = 2 * second / MAX_POINTS as u64;
        let is_close = matches!(self.runs[..], [.., (before, _), (last, _)] if last.saturating_sub(before) < interval);
        if is_close || self.runs.last().is_some_and(|last| last.0 == second) {
            self.runs.pop();
        }
        self.runs.push((second, runs));
        self.thin_out();
    }

    /// Adds another shard of the campaign, as if both had begun at the same time.
    pub fn merge(&mut self, other: &Self) {
        let runs_at = |runs: &[(u64, u64)], at| {
            runs.iter().rfind(|point| point.0 <= at).map_or(0, |point| point.1)
        };
        let times = self.runs.iter().chain(&other.runs).map(|(at, _)| *at);
        let sums =
            times.map(|at| (at, runs_at(&self.runs, at).saturating_add(runs_at(&other.runs, at))));
        self.runs = sums.collect::<BTreeMap<_, _>>().into_iter().collect();
        self.thin_out();
        let own = [&mut self.properties, &mut self.probes, &mut self.findings];
        for (own, other) in own.into_iter().zip([&other.properties, &other.probes, &other.findings])
        {
            for (name, at) in other {
                own.entry(name.clone()).and_modify(|first| *first = *at.min(first)).or_insert(*at);
            }
        }
    }

    fn thin_out(&mut self) {
        if self.runs.len() > MAX_POINTS {
            self.runs = self.runs.iter().rev().step_by(2).rev().copied().collect();
        }
    }

    /// Returns the counts of runs, properties, probes and findings over time, each with its name.
    pub(crate) fn series(&self) -> [(&'static str, Vec<(u64, u64)>); 4] {
        let counts = |firsts: &BTreeMap<String, u64>| {
            let mut times: Vec<_> = firsts.values().copied().collect();
            times.sort_unstable();
            times.into_iter().zip(1..).collect::<BTreeMap<_, _>>().into_iter().collect()
        };
        [
            ("runs", self.runs.clone()),
            ("properties exercised", counts(&self.properties)),
            ("probes reached", counts(&self.probes)),
            ("findings", counts(&self.findings)),
        ]
    }

    /// Names the last new thing, and says what follows from the share of the runs that came before it.
    pub(crate) fn describe(&self) -> Option<String> {
        let kinds =
            [("property", &self.properties), ("probe", &self.probes), ("finding", &self.findings)];
        let firsts = kinds
            .into_iter()
            .flat_map(|(kind, firsts)| firsts.iter().map(move |(name, at)| (*at, kind, name)));
        let (at, kind, name) = firsts.max()?;
        let all = self.runs.last()?.1;
        let runs = self.runs.iter().find(|point| point.0 >= at).map_or(all, |point| point.1);
        let advice = if runs > all / 2 {
            "A longer campaign may reach more."
        } else {
            "The second half of the campaign reached nothing new."
        };
        let name =
            name.split_once(' ').map_or(name.clone(), |(system, id)| format!("{id} of {system}"));
        let time = format_time(at.saturating_add(1).saturating_mul(1_000_000_000));
        let all = format_count(all, "run");
        Some(format!(
            "The last discovery was the {kind} {name}, after about {} of {all} ({time}). {advice}",
            format_number(runs)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use interregnum_sim::outcome::Observed;

    #[test]
    fn a_course_has_a_bounded_size_and_parts_add_up() {
        let part = |probe_at: u64| {
            let mut course = Course::default();
            let mut outcome = test_data::outcome(0, Observed::Held, 0);
            for second in 0..10_000 {
                if second == probe_at {
                    outcome.counts.insert("probe:rare".to_owned(), 1);
                }
                course.add_run(second, 10 * second, "toy", &outcome);
            }
            course
        };
        let mut course = part(6_000);
        assert!((20..=MAX_POINTS).contains(&course.runs.len()), "{}", course.runs.len());
        let text = course.describe().unwrap();
        assert!(text.contains("was the probe rare of toy") && text.ends_with("may reach more."));
        course.merge(&part(90));
        assert_eq!((course.runs.last(), course.probes["toy rare"]), (Some(&(9_999, 199_980)), 90));
        assert!(course.describe().unwrap().contains("of 199,980 runs (91s). The second half"));
    }
}
