//! Sums up the reasons why the runs of a scenario have tested less than usual.

use crate::formatting::format_time;
use interregnum_sim::outcome::{Outcome, Untested};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The entry that counts the runs with any excused wait.
const ANY_WAIT: &str = "a wait outlasted its limit";

/// The most lines for a range that has passed.
const MAX_BRIEF_LINES: usize = 2;

/// The caveats of all runs, by their texts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct CaveatSums(BTreeMap<String, CaveatSum>);

/// The number of runs with a certain caveat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
struct CaveatSum {
    /// The number of runs.
    runs: u64,
    /// The earliest virtual time at which the caveat applied.
    first_ns: u64,
    /// True if it names a wait and its excuse.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_wait: bool,
}

impl CaveatSums {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the caveats of a run.
    pub fn add(&mut self, outcome: &Outcome) {
        let mut wait_ns = Vec::new();
        // The reasons of the verdict name the faults without an effect.
        for caveat in outcome.caveats.iter().filter(|caveat| caveat.idle_fault().is_none()) {
            let is_wait = matches!(caveat.untested, Some(Untested::Wait { .. }));
            wait_ns.extend(is_wait.then_some(caveat.at_ns));
            self.add_sum(&caveat.what, CaveatSum { runs: 1, first_ns: caveat.at_ns, is_wait });
        }
        if let Some(first_ns) = wait_ns.into_iter().min() {
            self.add_sum(ANY_WAIT, CaveatSum { runs: 1, first_ns, is_wait: false });
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (what, added) in &other.0 {
            self.add_sum(what, *added);
        }
    }

    fn add_sum(&mut self, what: &str, added: CaveatSum) {
        let sum = self.0.entry(what.to_owned()).or_insert(CaveatSum { runs: 0, ..added });
        sum.runs = sum.runs.saturating_add(added.runs);
        sum.first_ns = sum.first_ns.min(added.first_ns);
    }

    /// Describes each caveat of this many runs, the most frequent first.
    #[must_use]
    pub fn lines(&self, run_count: u64) -> Vec<String> {
        let sums = self.by_frequency().into_iter().filter(|(what, _)| *what != ANY_WAIT);
        sums.map(|(what, sum)| sum.describe(what, run_count)).collect()
    }

    /// Like [`Self::lines`], but all waits share a line, and there are at most two. `hint` says how to see the others.
    #[must_use]
    pub fn brief_lines(&self, run_count: u64, hint: &str) -> Vec<String> {
        let sums = self.by_frequency();
        let waits =
            Vec::from_iter(sums.iter().filter(|(_, sum)| sum.is_wait).map(|(what, _)| *what));
        let mut lines = Vec::new();
        for (what, sum) in sums.iter().filter(|(_, sum)| !sum.is_wait) {
            let what = match &waits[..] {
                [only] if *what == ANY_WAIT => (*only).to_owned(),
                [first, ..] if *what == ANY_WAIT => format!("{ANY_WAIT}; most often, {first}"),
                _ => (*what).to_owned(),
            };
            lines.push(sum.describe(&what, run_count));
        }
        if lines.len() > MAX_BRIEF_LINES {
            let others = format!("{} further reasons; {hint}", lines.len() - 1);
            lines.splice(1.., [others]);
        }
        lines
    }

    fn by_frequency(&self) -> Vec<(&str, CaveatSum)> {
        let mut sums = Vec::from_iter(self.0.iter().map(|(what, sum)| (what.as_str(), *sum)));
        sums.sort_by_key(|(_, sum)| Reverse(sum.runs));
        sums
    }
}

impl CaveatSum {
    fn describe(self, what: &str, run_count: u64) -> String {
        let Self { runs, first_ns, .. } = self;
        let first = format_time(first_ns);
        match (run_count, first_ns) {
            (1, 0) => what.to_owned(),
            (1, _) => format!("at {first} {what}"),
            (_, 0) => format!("in {runs} of {run_count} runs: {what}"),
            _ => format!("in {runs} of {run_count} runs, from {first} at the earliest: {what}"),
        }
    }
}
