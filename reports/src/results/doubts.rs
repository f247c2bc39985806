//! Finds the reasons why many runs of a scenario prove too little, although none of them failed.

use interregnum_sim::campaign::compare::Measurements;
use interregnum_sim::outcome::as_hex;
use interregnum_sim::outcome::verdict::{Doubt, Judgement, Verdict, VerdictTally};
use interregnum_sim::scenario::{Members, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A run that could not be judged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct InconclusiveRun {
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub(crate) seed: u64,
    pub(crate) reason: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) doubt: Option<Doubt>,
}

pub(crate) fn describe_inconclusive(
    count: u64,
    runs: u64,
    first: Option<&InconclusiveRun>,
) -> String {
    let why =
        first.map(|run| format!(", for example seed {:#x}, because {}", run.seed, run.reason));
    format!("{count} of {runs} runs were inconclusive{}", why.unwrap_or_default())
}

/// The changes of members that a scenario asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct PlannedChanges {
    /// The number of listed changes that each run must complete.
    required: u64,
    /// The number of random changes.
    random: u8,
}

impl PlannedChanges {
    pub(crate) fn of(scenario: &Scenario) -> Option<Self> {
        let Members { changes, random, .. } = scenario.members();
        let required = changes.iter().filter(|change| !change.optional).count() as u64;
        (required > 0 || random > 0).then_some(Self { required, random })
    }

    /// Judges the counts of this many runs. Faults may prevent the random changes of one run, but not those of all.
    pub(crate) fn doubt(self, runs: u64, counts: &BTreeMap<String, u64>) -> Option<String> {
        let completed = counts.get(Members::COUNT).copied().unwrap_or(0);
        (self.random > 0 && runs > 1 && completed <= self.required.saturating_mul(runs)).then(
            || "workload.members.random had no effect: no run completed such a change".to_owned(),
        )
    }
}

/// The inconclusive runs of one row of a comparison.
#[derive(Clone, Debug, Default)]
pub struct InconclusiveRuns {
    /// The runs that have not failed.
    tally: VerdictTally,
    count: u64,
    first: Option<InconclusiveRun>,
}

impl InconclusiveRuns {
    /// Adds a run.
    pub fn add(&mut self, seed: u64, judgement: &Judgement) {
        if judgement.verdict != Verdict::Failed {
            self.tally.add(judgement);
        }
        if judgement.verdict == Verdict::Inconclusive {
            self.count += 1;
            if self.first.as_ref().is_none_or(|first| judgement.doubt > first.doubt) {
                let reason = judgement.reasons.join("; ");
                self.first = Some(InconclusiveRun { seed, reason, doubt: judgement.doubt });
            }
        }
    }

    /// Returns the reason if the row is inconclusive.
    #[must_use]
    pub fn doubt(&self, scenario: &Scenario, sum: &Measurements) -> Option<String> {
        if self.count > 0 && self.tally.verdict() != Verdict::Passed {
            return Some(describe_inconclusive(self.count, sum.runs, self.first.as_ref()));
        }
        PlannedChanges::of(scenario)?.doubt(sum.run_totals().runs, &sum.counts)
    }
}
