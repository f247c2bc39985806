//! The one rule that gives the verdict on a range of seeds, for all commands and for Rust tests.

use super::verdict::{Doubt, Judgement, Verdict, expects_failure};
use crate::scenario::Scenario;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A range may have one run of these kinds in this many.
const RUNS_PER_UNTESTED: u64 = 2;
const RUNS_PER_UNDECIDED: u64 = 20;
const RUNS_PER_MISSED: u64 = 4;

/// Combines the verdicts on the runs of one scenario.
///
/// If the scenario expects a failure, one run that shows it is enough, provided that no run fails in another way. Any
/// other scenario passes only if all of its runs pass, apart from a minority that has tested too little by chance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Tally")]
pub struct VerdictTally {
    expects_failure: bool,
    runs: u64,
    // True if a run met the expectation.
    met: bool,
    // The worst verdict, apart from runs that only did not show the expected failure, and from the untested ones.
    worst: Verdict,
    // The inconclusive runs that another seed may make up for.
    #[serde(default, skip_serializing_if = "is_zero")]
    untested: u64,
    // Those of them that have missed a listed fault. Only the stored results of version 0.1.6 and earlier have any.
    #[serde(default, skip_serializing_if = "is_zero")]
    missed: u64,
    // Those that a checker could not decide, or that random faults have left with a low count or unread settings.
    #[serde(default, skip_serializing_if = "is_zero")]
    undecided: u64,
}

const fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Default for VerdictTally {
    /// Returns a tally without runs, for a scenario that expects no failure.
    fn default() -> Self {
        Self {
            expects_failure: false,
            runs: 0,
            met: false,
            worst: Verdict::Passed,
            untested: 0,
            missed: 0,
            undecided: 0,
        }
    }
}

impl VerdictTally {
    /// Returns a tally without runs.
    #[must_use]
    pub fn new(scenario: &Scenario) -> Self {
        Self { expects_failure: expects_failure(scenario), ..Self::default() }
    }

    /// Returns true if the scenario expects a failure.
    #[must_use]
    pub const fn expects_failure(&self) -> bool {
        self.expects_failure
    }

    /// Returns the number of runs that were added.
    #[must_use]
    pub const fn runs(&self) -> u64 {
        self.runs
    }

    /// Adds a run.
    pub fn add(&mut self, &Judgement { verdict, doubt, .. }: &Judgement) {
        self.runs += 1;
        self.met |= verdict == Verdict::Passed;
        if verdict != Verdict::Inconclusive {
            self.worst = self.worst.max(verdict);
            return;
        }
        match doubt {
            None | Some(Doubt::Firm) => self.worst = self.worst.max(verdict),
            // `verdict` checks that at least one run has passed.
            Some(Doubt::LacksFailure | Doubt::Unreached) => {}
            Some(Doubt::ByChance) => self.untested += 1,
            Some(Doubt::Undecided) => {
                self.untested += 1;
                self.undecided += 1;
            }
        }
    }

    /// Adds the runs of another tally.
    pub fn merge(&mut self, other: &Self) {
        self.runs = self.runs.saturating_add(other.runs);
        self.untested = self.untested.saturating_add(other.untested);
        self.missed = self.missed.saturating_add(other.missed);
        self.undecided = self.undecided.saturating_add(other.undecided);
        self.met |= other.met;
        self.worst = self.worst.max(other.worst);
    }

    /// Returns the verdict on the runs so far. Without runs it is inconclusive. If the scenario expects a failure that
    /// no run has shown, it is failed.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        let has_tested_enough = self.untested <= self.runs / RUNS_PER_UNTESTED
            && self.missed <= self.runs / RUNS_PER_MISSED
            && self.undecided <= self.runs / RUNS_PER_UNDECIDED;
        match (self.met, self.expects_failure && self.runs > 0) {
            (true, _) if has_tested_enough => self.worst,
            (false, true) => Verdict::Failed,
            _ => self.worst.max(Verdict::Inconclusive),
        }
    }
}
