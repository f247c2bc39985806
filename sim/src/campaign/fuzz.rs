//! Fuzzing: runs of several scenarios with many seeds, on one machine or divided among several.
//!
//! ```text
//! seed 0 of each scenario     machine 0 of 2
//! seed 1 of each scenario     machine 1 of 2
//! seed 2 of each scenario     machine 0 of 2 ...
//! ```
//! Each machine runs its own seeds of a scenario in order, so no two machines make the same run. The runs and their
//! order depend only on the scenarios, the first seed, the shard and the kind of budget. So a stopped campaign can
//! continue where it stopped. With a budget of seeds, all shards together make the same runs as a single machine.
//!
//! This module does not limit the time and writes no files. The caller does both.

mod rounds;

pub use rounds::ScenarioProgress;

use super::{SimulatorFailure, VERIFIED_ONE_IN, run_checked, run_in_order};
use crate::outcome::Outcome;
use crate::outcome::verdict::{Judgement, Verdict, judge};
use crate::registry::LoadedScenario;
use crate::run::monitor::Monitor;
use rayon::ThreadPool;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::ControlFlow;
use std::str::FromStr;

/// A shard of a campaign, for one machine: shard `index` of `of`, counted from 0.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Shard {
    /// The number of the shard, from 0.
    pub index: u32,
    /// The number of shards.
    pub of: u32,
}

impl Shard {
    /// The whole campaign as a single shard.
    pub const WHOLE: Self = Self { index: 0, of: 1 };
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.of)
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.split_once('/').and_then(|(index, of)| {
            let of = of.parse().ok().filter(|of| *of > 0)?;
            Some(Self { index: index.parse().ok().filter(|index| *index < of)?, of })
        });
        parts.ok_or("expected K/N for shard K of N, counted from 0, as in 0/20 to 19/20")
    }
}

/// One run of a campaign, not yet made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedRun {
    /// The index of the scenario in the campaign.
    pub scenario: usize,
    /// The seed of the run.
    pub seed: u64,
    /// True if the run is made twice even if it holds.
    pub verified: bool,
}

/// A run of a campaign with its outcome.
#[derive(Debug)]
pub struct JudgedRun {
    /// The run.
    pub turn: PlannedRun,
    /// The outcome.
    pub outcome: Outcome,
    /// The verdict on the outcome, compared with the scenario's expectation.
    pub judgement: Judgement,
}

/// A fuzzing campaign, or one machine's shard of it.
#[derive(Clone, Copy, Debug)]
pub struct FuzzCampaign<'a> {
    /// The scenarios.
    pub scenarios: &'a [LoadedScenario],
    /// The first seed.
    pub first: u64,
    /// The number of seeds for each scenario, on all machines together.
    pub seeds: u64,
    /// The shard that this machine runs.
    pub shard: Shard,
}

impl FuzzCampaign<'_> {
    /// Returns the number of runs in this shard.
    #[must_use]
    pub fn run_count(&self) -> u64 {
        self.seeds_in_shard().saturating_mul(self.scenarios.len() as u64)
    }

    /// Returns the number of seeds for each scenario in this shard.
    fn seeds_in_shard(&self) -> u64 {
        self.seeds.saturating_sub(self.shard.index.into()).div_ceil(self.shard.of.into())
    }

    /// Returns the run with this number. The numbers count the runs of this shard: first one of each scenario, then the
    /// next seed of each.
    ///
    /// Example: there are three scenarios, and this is shard 1 of 2. Its seeds are 1, 3, 5 and so on. Runs 0 to 2 have
    /// seed 1, so run 4 is the run of the second scenario with seed 3.
    #[must_use]
    pub(crate) fn planned_run(&self, number: u64) -> PlannedRun {
        let scenario_count = self.scenarios.len() as u64;
        let scenario = usize::try_from(number % scenario_count).unwrap_or_default();
        self.run_after(scenario, number / scenario_count)
    }

    /// Returns the next run of a scenario that this shard has run `earlier_runs` times.
    fn run_after(&self, scenario: usize, earlier_runs: u64) -> PlannedRun {
        let offset =
            earlier_runs.wrapping_mul(self.shard.of.into()).wrapping_add(self.shard.index.into());
        // Hash the numbers, so that repeated runs are spread evenly over machines and scenarios. The factor is 2^64
        // divided by the golden ratio.
        let hash = (offset ^ (scenario as u64) << 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        PlannedRun {
            scenario,
            seed: self.first.wrapping_add(offset),
            verified: hash.is_multiple_of(VERIFIED_ONE_IN),
        }
    }

    /// Makes the runs from number `from` on in `pool` and calls `on_result` with their results in order. Call this from
    /// a thread outside the pool. `on_result` can end the campaign, and `monitor` can cancel it. After the first
    /// cancelled run, no other run is reported, so there is no gap between the reported ones.
    ///
    /// # Errors
    /// Fails if the simulator panicked in a run.
    ///
    /// # Panics
    /// Panics if `on_result` does.
    pub fn run(
        &self,
        from: u64,
        pool: &ThreadPool,
        monitor: &dyn Monitor,
        on_result: impl FnMut(JudgedRun) -> ControlFlow<()>,
    ) -> Result<(), (PlannedRun, SimulatorFailure)> {
        let remaining = self.run_count().saturating_sub(from);
        let plan = |number| self.planned_run(from + number);
        self.run_planned(remaining, plan, pool, monitor, on_result)
    }

    /// Like [`Self::run`], but makes the runs of a round, or of its rest. Each has the next seed of its scenario after
    /// those that `progress` counts.
    ///
    /// # Errors
    /// Fails if the simulator panicked in a run.
    ///
    /// # Panics
    /// Panics if `on_result` does, or if `round` has a scenario that the campaign or `progress` lacks.
    pub fn run_round(
        &self,
        round: &[usize],
        progress: &[ScenarioProgress],
        pool: &ThreadPool,
        monitor: &dyn Monitor,
        on_result: impl FnMut(JudgedRun) -> ControlFlow<()>,
    ) -> Result<(), (PlannedRun, SimulatorFailure)> {
        let mut run_counts: Vec<_> = progress.iter().map(|made| made.runs).collect();
        let mut runs = Vec::new();
        for &scenario in round {
            runs.push(self.run_after(scenario, run_counts[scenario]));
            run_counts[scenario] += 1;
        }
        let plan = |number| runs[usize::try_from(number).unwrap_or_default()];
        self.run_planned(runs.len() as u64, plan, pool, monitor, on_result)
    }

    /// Makes the runs that `plan` returns for the numbers below `count`.
    fn run_planned(
        &self,
        count: u64,
        plan: impl Fn(u64) -> PlannedRun + Sync,
        pool: &ThreadPool,
        monitor: &dyn Monitor,
        mut on_result: impl FnMut(JudgedRun) -> ControlFlow<()>,
    ) -> Result<(), (PlannedRun, SimulatorFailure)> {
        let make_run = |number| {
            let planned = plan(number);
            let LoadedScenario { scenario, prepared, .. } = &self.scenarios[planned.scenario];
            let result = run_checked(&**prepared, planned.seed, planned.verified, monitor);
            let Some(outcome) = result.map_err(|failure| (planned, failure))? else {
                return Ok(None);
            };
            let judgement = judge(scenario, &outcome);
            // The repetition may be incomplete, and the run would count as verified. A resumed campaign makes it again.
            if planned.verified && monitor.is_cancelled() && judgement.verdict != Verdict::Failed {
                return Ok(None);
            }
            monitor.finished(&outcome);
            Ok(Some(JudgedRun { turn: planned, outcome, judgement }))
        };
        run_in_order(pool, monitor, count, make_run, |judged| {
            judged.map_or(ControlFlow::Break(()), &mut on_result)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::fake::{empty_outcome, fake_registry};
    use crate::registry::load_scenario;
    use crate::run::monitor::NoMonitor;
    use std::collections::BTreeSet;

    fn loaded(count: usize) -> Vec<LoadedScenario> {
        let text = br#"{ "version": 1, "title": "t", "system": "fake" }"#;
        (0..count).map(|_| load_scenario(text, &fake_registry()).unwrap()).collect()
    }

    /// The shards must be disjoint and cover the whole, even if the number of seeds is not a multiple of their number.
    #[test]
    fn shards_make_the_runs_of_the_whole() {
        for (scenarios, seeds, of) in [(1, 10, 3), (2, 4, 2), (3, 7, 7), (2, 1, 5)] {
            let scenarios = loaded(scenarios);
            let part =
                |shard| FuzzCampaign { scenarios: &scenarios, first: u64::MAX - 2, seeds, shard };
            let planned_runs = |fuzz: FuzzCampaign<'_>| -> Vec<_> {
                let planned_run = |n| fuzz.planned_run(n);
                (0..fuzz.run_count())
                    .map(planned_run)
                    .map(|run| (run.scenario, run.seed, run.verified))
                    .collect()
            };
            let whole: BTreeSet<_> = planned_runs(part(Shard::WHOLE)).into_iter().collect();
            let parts: Vec<_> =
                (0..of).flat_map(|index| planned_runs(part(Shard { index, of }))).collect();
            assert_eq!(parts.len(), whole.len());
            assert_eq!(parts.into_iter().collect::<BTreeSet<_>>(), whole);
        }
    }

    #[test]
    fn each_machine_verifies_the_promised_share_of_each_scenario() {
        let scenarios = loaded(2);
        for index in 0..4 {
            let shard = Shard { index, of: 4 };
            let fuzz = FuzzCampaign { scenarios: &scenarios, first: 0, seeds: 64_000, shard };
            for scenario in 0..2 {
                let planned_runs = (0..fuzz.run_count()).map(|number| fuzz.planned_run(number));
                let verified =
                    planned_runs.filter(|run| run.scenario == scenario && run.verified).count();
                assert!((900..1_100).contains(&verified), "{verified} of 16000 on {index}");
            }
        }
    }

    #[test]
    fn a_campaign_continues_where_it_stopped() {
        let scenarios = loaded(3);
        let fuzz = FuzzCampaign { scenarios: &scenarios, first: 7, seeds: 5, shard: Shard::WHOLE };
        let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().unwrap();
        let mut seen = Vec::new();
        let expected = (0..15).map(|number| fuzz.planned_run(number));
        while seen.len() < 15 {
            let until = seen.len() + 4;
            let result = fuzz.run(seen.len() as u64, &pool, &NoMonitor, |judged| {
                assert_eq!(judged.outcome, empty_outcome(judged.turn.seed));
                seen.push(judged.turn);
                if seen.len() < until { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            });
            result.unwrap();
        }
        assert_eq!(seen, expected.collect::<Vec<_>>());
    }

    #[test]
    fn a_round_takes_the_next_seeds_of_its_shard() {
        let scenarios = loaded(2);
        let shard = Shard { index: 1, of: 3 };
        let fuzz = FuzzCampaign { scenarios: &scenarios, first: 100, seeds: u64::MAX, shard };
        let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().unwrap();
        let progress = [0, 10].map(|runs| ScenarioProgress::new(runs, 0, 0));
        let mut seen = Vec::new();
        let result = fuzz.run_round(&[1, 0, 1, 1, 0], &progress, &pool, &NoMonitor, |judged| {
            seen.push((judged.turn.scenario, judged.outcome.seed));
            ControlFlow::Continue(())
        });
        result.unwrap();
        assert_eq!(seen, [(1, 131), (0, 101), (1, 134), (1, 137), (0, 104)]);
    }

    #[test]
    fn shards_are_written_as_part_of_whole() {
        assert_eq!("3/20".parse(), Ok(Shard { index: 3, of: 20 }));
        for wrong in ["", "3", "20/20", "0/0", "-1/2", "1/2/3", "a/b"] {
            assert!(wrong.parse::<Shard>().is_err(), "{wrong}");
        }
    }
}
