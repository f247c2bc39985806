//! `campaign`: the former names of types, functions and methods. Programs may still use them.

/// Former names in [`crate::campaign`].
pub(crate) mod root {
    use crate::campaign::*;
    use crate::run::monitor::Monitor;

    /// The former name of [`RepeatedRuns`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RepeatedRuns`"]
    pub type Verify = RepeatedRuns;

    /// The former name of [`CampaignEnd`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CampaignEnd`"]
    pub type Ended = CampaignEnd;

    /// The former name of [`SimulatorFailure`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SimulatorFailure`"]
    pub type Broken = SimulatorFailure;

    /// The former name of [`RunResult`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RunResult`"]
    pub type Ran = RunResult;

    impl Campaign<'_> {
        /// The former name of [`Self::run_one`].
        ///
        /// # Errors
        /// Like [`Self::run_one`].
        #[doc(hidden)]
        #[deprecated = "renamed to `run_one`"]
        pub fn one(&self, number: u64, monitor: &dyn Monitor) -> RunResult {
            self.run_one(number, monitor)
        }
    }
}

/// Former names in [`crate::campaign::audit`].
pub(crate) mod audit {
    use crate::campaign::audit::*;
    use crate::campaign::{Seeds, SimulatorFailure};
    use crate::registry::{LoadedScenario, Registry};
    use crate::run::monitor::Monitor;
    use crate::scenario::Scenario;
    use rayon::ThreadPool;

    /// The former name of [`PreparedBug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PreparedBug`"]
    pub type Row = PreparedBug;

    /// The former name of [`PrepareBugError`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PrepareBugError`"]
    pub type Unfit = PrepareBugError;

    /// The former name of [`load_without_bug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `load_without_bug`"]
    pub fn twin(registry: &Registry, planted: &LoadedScenario) -> Option<LoadedScenario> {
        load_without_bug(registry, planted)
    }

    /// The former name of [`without_bug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `without_bug`"]
    pub fn sound(planted: &Scenario) -> Scenario {
        without_bug(planted)
    }

    /// The former name of [`CatchResult`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CatchResult`"]
    pub type Catch = CatchResult;

    /// The former name of [`BugTrial`].
    #[doc(hidden)]
    #[deprecated = "renamed to `BugTrial`"]
    pub type Trial = BugTrial;

    /// The former name of [`ControlRuns`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ControlRuns`"]
    pub type Twin = ControlRuns;

    /// The former name of [`try_planted_bug`].
    ///
    /// # Errors
    /// Like [`try_planted_bug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `try_planted_bug`"]
    pub fn try_out(
        bug: &PreparedBug,
        seeds: Seeds,
        pool: &ThreadPool,
        monitor: &dyn Monitor,
    ) -> Result<BugTrial, SimulatorFailure> {
        try_planted_bug(bug, seeds, pool, monitor)
    }

    impl ControlRuns {
        /// The former name of [`Self::has_held`].
        #[doc(hidden)]
        #[deprecated = "renamed to `has_held`"]
        pub const fn is_sound(&self) -> bool {
            self.has_held()
        }
    }
}

/// Former names in [`crate::campaign::compare`].
pub(crate) mod compare {
    use crate::campaign::compare::*;
    use crate::system::RunTotals;

    /// The former name of [`ComparedSystem`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ComparedSystem`"]
    pub type Entry<'r> = ComparedSystem<'r>;

    /// The former name of [`UnfitSystem`].
    #[doc(hidden)]
    #[deprecated = "renamed to `UnfitSystem`"]
    pub type Unfit = UnfitSystem;

    /// The former name of [`SettingEvaluation`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SettingEvaluation`"]
    pub type Weighed = SettingEvaluation;

    /// The former name of [`FailedRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FailedRun`"]
    pub type Failure = FailedRun;

    /// The former name of [`Measurements`].
    #[doc(hidden)]
    #[deprecated = "renamed to `Measurements`"]
    pub type Sum = Measurements;

    impl Comparison<'_> {
        /// The former name of [`Self::evaluate_setting`].
        ///
        /// # Errors
        /// Like [`Self::evaluate_setting`].
        #[doc(hidden)]
        #[deprecated = "renamed to `evaluate_setting`"]
        pub fn weigh(
            &self,
            setting: &str,
            measured: &[Measurements],
        ) -> Result<SettingEvaluation, UnfitSystem> {
            self.evaluate_setting(setting, measured)
        }
    }

    impl Measurements {
        /// The former name of [`Self::run_totals`].
        #[doc(hidden)]
        #[deprecated = "renamed to `run_totals`"]
        pub const fn counted(&self) -> RunTotals<'_> {
            self.run_totals()
        }

        /// The former name of [`Self::availability_ppm`].
        #[doc(hidden)]
        #[deprecated = "renamed to `availability_ppm`"]
        pub fn available_ppm(&self) -> Option<u64> {
            self.availability_ppm()
        }

        /// The former name of [`Self::outage_percentile_ns`].
        #[doc(hidden)]
        #[deprecated = "renamed to `outage_percentile_ns`"]
        pub fn outage_ns(&self, per_mille: usize) -> Option<u64> {
            self.outage_percentile_ns(per_mille)
        }
    }
}

/// Former names in [`crate::campaign::fuzz`].
pub(crate) mod fuzz {
    use crate::campaign::fuzz::*;

    /// The former name of [`PlannedRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PlannedRun`"]
    pub type Turn = PlannedRun;

    /// The former name of [`JudgedRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `JudgedRun`"]
    pub type Ran = JudgedRun;

    /// The former name of [`FuzzCampaign`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FuzzCampaign`"]
    pub type Fuzz<'a> = FuzzCampaign<'a>;

    impl FuzzCampaign<'_> {
        /// The former name of [`Self::run_count`].
        #[doc(hidden)]
        #[deprecated = "renamed to `run_count`"]
        pub fn runs(&self) -> u64 {
            self.run_count()
        }

        /// The former name of [`Self::planned_run`].
        #[doc(hidden)]
        #[deprecated = "renamed to `planned_run`"]
        pub fn turn(&self, number: u64) -> PlannedRun {
            self.planned_run(number)
        }
    }
}

/// Former names in [`crate::campaign::odds`].
pub(crate) mod odds {
    use crate::campaign::odds::*;
    use crate::registry::PreparedScenario;
    use crate::run::monitor::Monitor;
    use crate::run::outcome::Outcome;
    use rayon::ThreadPool;

    /// The former name of [`FailureOdds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FailureOdds`"]
    pub type Odds = FailureOdds;

    /// The former name of [`failure_odds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `failure_odds`"]
    pub fn odds(
        prepared: &dyn PreparedScenario,
        failed: &Outcome,
        pool: &ThreadPool,
        monitor: &dyn Monitor,
    ) -> Option<Vec<FailureOdds>> {
        failure_odds(prepared, failed, pool, monitor)
    }

    /// The former name of [`steepest_rise`].
    #[doc(hidden)]
    #[deprecated = "renamed to `steepest_rise`"]
    pub fn steepest(odds: &[FailureOdds]) -> Option<usize> {
        steepest_rise(odds)
    }
}

/// Former names in [`crate::campaign::proof`].
pub(crate) mod proof {
    use crate::campaign::SimulatorFailure;
    use crate::campaign::fuzz::Shard;
    use crate::campaign::proof::*;
    use crate::registry::{AnySystem, LoadedScenario};
    use crate::run::monitor::Monitor;
    use rayon::ThreadPool;

    /// The former name of [`DetectionProof`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DetectionProof`"]
    pub type Proof = DetectionProof;

    /// The former name of [`CaughtBug`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CaughtBug`"]
    pub type Caught = CaughtBug;

    /// The former name of [`prove_detection`].
    ///
    /// # Errors
    /// Like [`prove_detection`].
    #[doc(hidden)]
    #[deprecated = "renamed to `prove_detection`"]
    pub fn prove(
        system: &dyn AnySystem,
        scenarios: &[LoadedScenario],
        start: (u64, Shard),
        pool: &ThreadPool,
        monitor: &dyn Monitor,
    ) -> Result<Option<DetectionProof>, SimulatorFailure> {
        prove_detection(system, scenarios, start, pool, monitor)
    }

    impl DetectionProof {
        /// The former name of [`Self::is_failed`].
        #[doc(hidden)]
        #[deprecated = "renamed to `is_failed`"]
        pub const fn is_missing(&self) -> bool {
            self.is_failed()
        }
    }
}

/// Former names in [`crate::campaign::recording`].
pub(crate) mod recording {
    use crate::campaign::recording::*;
    use crate::registry::AnySystem;
    use crate::run::monitor::Monitor;
    use crate::run::outcome::Outcome;
    use crate::scenario::Scenario;

    /// The former name of [`FailureNames`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FailureNames`"]
    pub type Names = FailureNames;

    /// The former name of [`FailureRecording`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FailureRecording`"]
    pub type Recording = FailureRecording;

    /// The former name of [`NeighbourRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `NeighbourRun`"]
    pub type Neighbour = NeighbourRun;

    /// The former name of [`record_failure`].
    #[doc(hidden)]
    #[deprecated = "renamed to `record_failure`"]
    pub fn record(
        system: &dyn AnySystem,
        scenario: &Scenario,
        failed: &Outcome,
        monitor: &dyn Monitor,
    ) -> Option<FailureRecording> {
        record_failure(system, scenario, failed, monitor)
    }

    impl FailureNames {
        /// The former name of [`Self::count_in`].
        #[doc(hidden)]
        #[deprecated = "renamed to `count_in`"]
        pub fn in_text(&self, text: &str) -> usize {
            self.count_in(text)
        }

        /// The former name of [`Self::required_names`].
        #[doc(hidden)]
        #[deprecated = "renamed to `required_names`"]
        pub const fn needed(&self, with_two: usize) -> usize {
            self.required_names(with_two)
        }
    }
}

/// Former names in [`crate::campaign::shrink`].
pub(crate) mod shrink {
    use crate::campaign::shrink::*;
    use crate::registry::AnySystem;
    use crate::run::monitor::Monitor;
    use crate::run::outcome::Outcome;
    use crate::scenario::Scenario;
    use rayon::ThreadPool;

    /// The former name of [`ShrunkRun`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ShrunkRun`"]
    pub type Reduced = ShrunkRun;

    /// The former name of [`ShrinkError`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ShrinkError`"]
    pub type Irreducible = ShrinkError;

    /// The former name of [`shrink_to_smallest`].
    ///
    /// # Errors
    /// Like [`shrink_to_smallest`].
    #[doc(hidden)]
    #[deprecated = "renamed to `shrink_to_smallest`"]
    pub fn smallest(
        system: &dyn AnySystem,
        runs: &[(&Scenario, u64)],
        pool: &ThreadPool,
        monitor: &dyn Monitor,
    ) -> Result<ShrunkRun, ShrinkError> {
        shrink_to_smallest(system, runs, pool, monitor)
    }

    /// The former name of [`shrink_run`].
    ///
    /// # Errors
    /// Like [`shrink_run`].
    #[doc(hidden)]
    #[deprecated = "renamed to `shrink_run`"]
    pub fn reduce(
        system: &dyn AnySystem,
        scenario: &Scenario,
        failed: &Outcome,
        monitor: &dyn Monitor,
    ) -> Result<ShrunkRun, ShrinkError> {
        shrink_run(system, scenario, failed, monitor)
    }
}
