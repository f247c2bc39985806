//! The audit: runs each planted bug and checks that the expected property catches it. A planted bug is a deliberate bug
//! in a system, which shows that the system's checks work.
//!
//! The scenario of a planted bug is run with one seed after the other until a run fails. Then the same scenario without
//! the bug must hold with the same seeds. Sometimes a bug is not caught, is caught by another property or never has an
//! effect. Then a passed test of the system proves less than it seems to.

use crate::campaign::{Campaign, RepeatedRuns, Seeds, SimulatorFailure};
use crate::check::PlantedBug;
use crate::check::common::PROGRAMS_RUN;
use crate::check::planted_bugs::DEVIATIONS;
use crate::outcome::verdict::expects_broken_limit;
use crate::outcome::{Observed, Outcome};
use crate::registry::{LoadedScenario, Registry, load_scenario};
use crate::run::monitor::Monitor;
use crate::scenario::{self, Expectation, LocatedMistake, Scenario, scenario_hash};
use rayon::ThreadPool;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::ControlFlow;

/// The smallest number of seeds to run without the bug, unless the caller allows fewer.
const MIN_CONTROL_SEEDS: u64 = 50;

/// A planted bug, ready to run.
#[derive(Debug)]
#[doc(alias = "mutant")]
pub struct PreparedBug {
    /// The planted bug.
    pub planted_bug: &'static PlantedBug,
    /// The scenario with the bug.
    pub planted: LoadedScenario,
    /// The same scenario without the bug.
    pub sound: LoadedScenario,
}

/// The reason why a planted bug cannot be run.
#[derive(Debug)]
pub enum PrepareBugError {
    /// The bug has no scenario.
    NoScenario,
    /// The scenario has mistakes. The first value is its text.
    Unreadable(&'static str, Vec<LocatedMistake>),
    /// The scenario plants another bug, or none.
    PlantsAnother(Option<String>),
}

impl PreparedBug {
    /// Reads the scenario of `planted_bug`.
    ///
    /// # Errors
    /// Returns the reason if the bug cannot be run.
    pub fn new(
        registry: &Registry,
        planted_bug: &'static PlantedBug,
    ) -> Result<Self, PrepareBugError> {
        let text = planted_bug.scenario.ok_or(PrepareBugError::NoScenario)?;
        let planted = load_scenario(text.as_bytes(), registry)
            .map_err(|mistakes| PrepareBugError::Unreadable(text, mistakes))?;
        if planted.scenario.mutant.as_deref() != Some(planted_bug.id) {
            return Err(PrepareBugError::PlantsAnother(planted.scenario.mutant));
        }
        // Settings that are valid with a planted bug are valid without it.
        let sound = load_without_bug(registry, &planted).ok_or(PrepareBugError::NoScenario)?;
        Ok(Self { planted_bug, planted, sound })
    }
}

/// Returns the scenario without its planted bug and its expectation, ready to run. Returns `None` if the system refuses
/// it.
#[must_use]
pub fn load_without_bug(registry: &Registry, planted: &LoadedScenario) -> Option<LoadedScenario> {
    let scenario = without_bug(&planted.scenario);
    let prepared = registry.find(&scenario.system)?.prepare(&scenario).ok()?;
    let hash = scenario_hash(&scenario);
    Some(LoadedScenario { hash, scenario, prepared, warnings: Vec::new() })
}

/// Returns the scenario without its planted bug and its expectation.
#[must_use]
pub(crate) fn without_bug(planted: &Scenario) -> Scenario {
    let mut sound = Scenario { mutant: None, ..planted.clone() };
    // The limits that catch the bug must be kept without it.
    if !expects_broken_limit(planted) {
        sound.expect = Expectation::default();
    }
    sound
}

/// The result of running a planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[serde(rename = "Catch")]
pub enum CatchResult {
    /// An expected property failed.
    Caught,
    /// The result is unknown because the audit was interrupted or a run was inconclusive.
    Inconclusive,
    /// Something else failed first.
    CaughtByOther,
    /// Every seed passed, although the bug had an effect.
    Survived,
    /// The bug never had an effect, or the reduced run also fails without it. So the runs prove nothing.
    NeverDeviated,
}

/// The results with and without a planted bug.
#[derive(Clone, Debug)]
pub struct BugTrial {
    /// The result with the bug.
    pub catch: CatchResult,
    /// The failed run, if any.
    pub failed: Option<Outcome>,
    /// The number of seeds run with the bug.
    pub seeds: u64,
    /// The number of times that the bug had an effect; `None` if the system does not count this.
    pub deviations: Option<u64>,
    /// The result without the bug.
    pub twin: ControlRuns,
}

/// The result of the same scenario without the bug.
#[derive(Clone, Debug, Default)]
pub struct ControlRuns {
    /// The number of seeds run.
    pub seeds: u64,
    /// The number of inconclusive runs.
    pub undecided: u64,
    /// The first failed run. Either the system or a property is wrong.
    pub failed: Option<Outcome>,
    /// True if the runs ended before the last seed.
    pub interrupted: bool,
}

impl ControlRuns {
    /// Returns true if all planned runs held.
    #[must_use]
    pub const fn has_held(&self) -> bool {
        self.failed.is_none() && self.undecided == 0 && !self.interrupted
    }
}

impl BugTrial {
    /// Returns true if the bug was caught by an expected property and the system without it held.
    #[must_use]
    pub fn is_passed(&self) -> bool {
        self.catch == CatchResult::Caught && self.twin.has_held()
    }

    /// Returns true if there is a definite failure, not only an unknown result.
    #[must_use]
    pub fn is_failed(&self) -> bool {
        !matches!(self.catch, CatchResult::Caught | CatchResult::Inconclusive)
            || self.twin.failed.is_some()
    }
}

/// Runs a planted bug with these seeds until a run fails, and then the same scenario without the bug.
///
/// # Errors
/// Fails if the simulator panicked.
#[doc(alias = "mutant")]
pub fn try_planted_bug(
    bug: &PreparedBug,
    seeds: Seeds,
    pool: &ThreadPool,
    monitor: &dyn Monitor,
) -> Result<BugTrial, SimulatorFailure> {
    let (runs, deviations) =
        run_until_failure(&bug.planted, seeds, RepeatedRuns::Failed, pool, monitor)?;
    let catch = match &runs.failed {
        // If a run fails although the bug had no effect, the bug was not caught.
        Some(failed) if failed.counts.get(DEVIATIONS) == Some(&0) => CatchResult::NeverDeviated,
        Some(failed) if is_expected(bug, failed) => CatchResult::Caught,
        Some(_) => CatchResult::CaughtByOther,
        None if !runs.has_held() || runs.seeds == 0 => CatchResult::Inconclusive,
        None if deviations == Some(0) => CatchResult::NeverDeviated,
        None => CatchResult::Survived,
    };
    // The control runs show that the bug, and nothing else, causes the failure.
    let mut twin = ControlRuns { interrupted: true, ..ControlRuns::default() };
    if !monitor.is_cancelled() {
        let seeds = Seeds { count: runs.seeds.max(MIN_CONTROL_SEEDS.min(seeds.count)), ..seeds };
        (twin, _) = run_until_failure(&bug.sound, seeds, RepeatedRuns::Share(0), pool, monitor)?;
    }
    Ok(BugTrial { catch, seeds: runs.seeds, deviations, failed: runs.failed, twin })
}

/// Runs a scenario until a run fails. Returns the totals, and the number of times that a planted bug had an effect.
fn run_until_failure(
    loaded: &LoadedScenario,
    seeds: Seeds,
    verify: RepeatedRuns,
    pool: &ThreadPool,
    monitor: &dyn Monitor,
) -> Result<(ControlRuns, Option<u64>), SimulatorFailure> {
    let mut runs = ControlRuns::default();
    let mut deviations = None;
    let campaign = Campaign { prepared: &*loaded.prepared, seeds, verify };
    let ended = campaign.run(pool, monitor, |outcome| {
        runs.seeds += 1;
        if let Some(count) = outcome.counts.get(DEVIATIONS) {
            deviations = Some(count.saturating_add(deviations.unwrap_or(0)));
        }
        if outcome.is_failed() {
            runs.failed = Some(outcome);
            return ControlFlow::Break(());
        }
        runs.undecided += u64::from(outcome.observed != Observed::Held);
        ControlFlow::Continue(())
    })?;
    runs.interrupted = ended.interrupted && runs.failed.is_none();
    Ok((runs, deviations))
}

/// Returns true if `failed` is the failure that the planted bug and its scenario expect.
fn is_expected(bug: &PreparedBug, failed: &Outcome) -> bool {
    let Some(violation) = &failed.violation else { return false };
    let expects_contradiction =
        bug.planted.scenario.expect.observed == scenario::ExpectedResult::InconsistentEvidence;
    // A program that cannot even start says nothing about the checks.
    let has_not_started =
        violation.invariant == PROGRAMS_RUN.id && failed.counts.contains_key(Outcome::NEVER_READY);
    bug.planted_bug.is_caught_by(&violation.invariant)
        && !has_not_started
        && expects_contradiction == failed.is_inconsistent()
}
