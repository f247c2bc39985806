//! Reduces a failing run: it searches for a run with fewer faults and fewer events that fails in the same way.
//!
//! | module | content |
//! | --- | --- |
//! | `search` | runs candidates, keeps the smallest, and decides when to stop |
//! | `programs` | the first steps for real programs |
//! | `losses` | reduces the lists of what the power failures of real programs lose |
//! | `runs_ahead` | makes slow runs side by side |
//! | `steps` | changes a scenario into a candidate |
//!
//! The result is a scenario with listed faults, so it keeps its meaning when the choice of random faults changes. The
//! search is seeded, and its effort is counted in runs, events and system calls, not by a clock. The result is therefore the same on
//! every machine.

mod losses;
mod programs;
mod runs_ahead;
mod search;
mod sizes;
mod steps;

use crate::campaign::run_once;
use crate::check::common::REPEATABLE;
use crate::outcome::{Observed, Outcome};
use crate::registry::AnySystem;
use crate::run::monitor::Monitor;
use crate::scenario::{self, CalmPhase, Expectation, Scenario, Seed};
use interregnum_core::NodeId;
use rayon::ThreadPool;
use rayon::iter::{IntoParallelRefIterator, ParallelIterator};
use schemars::JsonSchema;
use search::Search;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The largest number of faults that the scenario's `why` lists.
const MAX_LISTED_FAULTS: usize = 8;

/// The number of seeds with which a reduced scenario is tried.
const COUNTED_SEEDS: u32 = 20;
/// No further one of these seeds is tried after this many events.
const MAX_COUNTED_EVENTS: u64 = 200_000;

/// A failing run after its reduction.
#[derive(Clone, Debug)]
#[doc(alias = "reduction")]
pub struct ReducedRun {
    /// The smaller scenario, with listed faults instead of `chaos`, and with its seed.
    pub scenario: Scenario,
    /// The outcome of the smaller run.
    pub outcome: Outcome,
    /// The number of faults in the original run.
    pub planned: usize,
    /// The number of runs that were made.
    pub runs: u32,
    /// True if the reduction was cancelled, or reached its limit while it still gained. The run could then be smaller.
    pub gave_up: bool,
}

/// A scenario with listed faults and a seed, and its outcome.
#[derive(Clone)]
struct FailingRun {
    scenario: Scenario,
    outcome: Outcome,
}

impl FailingRun {
    fn size(&self) -> Size {
        Size::of(&self.scenario, &self.outcome)
    }

    fn cost(&self) -> u64 {
        self.size().cost()
    }
}

/// The faults and events of a run until its failure. Sizes compare by (faults + 1) × events.
#[derive(Clone, Copy, Default)]
struct Size {
    faults: u64,
    events: u64,
}

impl Size {
    /// Every run costs this many events more than it has. A run of 20 events is hardly easier to read than one of 40,
    /// so that gain is worth neither a further fault nor a rare seed.
    const BASE_EVENTS: u64 = 100;

    fn of(scenario: &Scenario, outcome: &Outcome) -> Self {
        let failed_at = steps::failure_time(outcome);
        let faults = steps::starts(scenario).filter(|at| *at <= failed_at).count() as u64;
        Self { faults, events: outcome.violation.as_ref().map_or(0, |violation| violation.event) }
    }

    /// Returns the number that the search lowers.
    const fn cost(self) -> u64 {
        (self.faults + 1).saturating_mul(self.events + Self::BASE_EVENTS)
    }

    /// Returns true if this size has at most `max_cost`, and is not larger than `original`.
    fn is_within(self, max_cost: u64, original: Self) -> bool {
        let product = |size: Self| (size.faults + 1).saturating_mul(size.events);
        self.cost() <= max_cost && product(self) <= product(original)
    }
}

/// The reason why a run was not reduced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReductionError {
    /// No property failed.
    NothingFailed,
    /// The seed does not always give the same run.
    Unrepeatable,
    /// The system cannot list the faults of a run.
    NoPlan,
    /// The run does not fail in the same way once its faults are listed.
    Differs,
    /// The reduction was cancelled.
    Cancelled,
}

impl fmt::Display for ReductionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NothingFailed => "no property failed",
            Self::Unrepeatable => "its seed does not always give the same run",
            Self::NoPlan => "its faults cannot be listed",
            Self::Differs => "with its faults listed, it does not fail in the same way",
            Self::Cancelled => "an interrupt or the end of the campaign came first",
        })
    }
}

impl std::error::Error for ReductionError {}

/// Returns the number of faults that have begun in a run, and the number of its events until the failure. A reduction makes
/// neither of them larger.
#[must_use]
pub fn faults_and_events(outcome: &Outcome) -> (u64, u64) {
    let faults = outcome.faults.iter().fold(0, |sum: u64, kind| sum.saturating_add(kind.fired));
    (faults, outcome.violation.as_ref().map_or(outcome.events, |violation| violation.event))
}

/// The work that a reduction may do, in per cent of the default. Work is counted in runs and events, never in real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effort(u32);

impl Effort {
    /// With this effort, failures are explained as they are.
    pub const NONE: Self = Self(0);
    /// The environment variable that sets the effort of tests and of the command.
    pub const VARIABLE: &str = "INTERREGNUM_REDUCTION";

    /// Returns four times this effort.
    #[must_use]
    pub const fn raised(self) -> Self {
        Self(self.0.saturating_mul(4))
    }

    /// Returns a quarter of this effort, rounded up.
    pub(crate) const fn lowered(self) -> Self {
        Self(self.0.div_ceil(4))
    }

    fn of(self, amount: u64) -> u64 {
        amount.saturating_mul(self.0.into()) / 100
    }

    fn of_runs(self, count: u32) -> u32 {
        u32::try_from(self.of(count.into())).unwrap_or(u32::MAX / 4).min(u32::MAX / 4)
    }
}

impl Default for Effort {
    fn default() -> Self {
        Self(100)
    }
}

impl fmt::Display for Effort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}%", self.0)
    }
}

impl FromStr for Effort {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let percent = text.strip_suffix('%').and_then(|number| number.parse().ok());
        percent
            .map(Self)
            .ok_or("expected a share of the default work, such as 400%, or 0% for no reduction")
    }
}

/// The search for a smaller failing run.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Reduction<'r> {
    system: &'r dyn AnySystem,
    monitor: &'r dyn Monitor,
    /// The work that it may do.
    pub effort: Effort,
    /// The threads on which slow runs are made side by side. They do not change the result.
    pub pool: Option<&'r ThreadPool>,
}

impl<'r> Reduction<'r> {
    /// Prepares a reduction. If `monitor` cancels it, it returns its best result so far.
    #[must_use]
    pub fn new(system: &'r dyn AnySystem, monitor: &'r dyn Monitor) -> Self {
        Self { system, monitor, effort: Effort::default(), pool: None }
    }

    /// Reduces several runs with the same failure and returns the smallest result. Each run is a scenario and a seed.
    ///
    /// # Errors
    /// If no run can be reduced, returns the reason for the first one.
    pub fn reduce_to_smallest(
        &self,
        runs: &[(&Scenario, u64)],
        pool: &ThreadPool,
    ) -> Result<ReducedRun, ReductionError> {
        // Several reductions already keep the threads busy.
        let each = Reduction { pool: (runs.len() == 1).then_some(pool), ..*self };
        let reduce_one = |(scenario, seed): &(&Scenario, u64)| {
            let prepared = self.system.prepare(scenario).map_err(|_| ReductionError::NoPlan)?;
            let outcome =
                run_once(&*prepared, *seed, self.monitor).map_err(|_| ReductionError::Differs)?;
            let outcome = outcome.ok_or(ReductionError::Cancelled)?;
            Ok((each.reduce(scenario, &outcome)?, outcome))
        };
        // Results keep the order of the runs, so that the first of several equally small ones is returned.
        let mut reduced: Vec<Result<_, ReductionError>> =
            pool.install(|| runs.par_iter().map(reduce_one).collect());
        let first_error = reduced.iter().find_map(|result| result.as_ref().err().copied());
        // Reports compare the result with the first run.
        if let Some(Ok((_, first))) = reduced.first().cloned() {
            reduced.retain(|result| {
                result.as_ref().is_ok_and(|(run, _)| !search::is_larger(&run.outcome, &first))
                    || result.is_err()
            });
        }
        let size = |run: &ReducedRun| Size::of(&run.scenario, &run.outcome).cost();
        let smallest = reduced.into_iter().flatten().map(|(run, _)| run).min_by_key(size);
        smallest.ok_or(first_error.unwrap_or(ReductionError::NothingFailed))
    }

    /// Reduces the run of `scenario` that ended in `failed`.
    ///
    /// # Errors
    /// Returns the reason if the run cannot be reduced.
    pub fn reduce(
        &self,
        scenario: &Scenario,
        failed: &Outcome,
    ) -> Result<ReducedRun, ReductionError> {
        match &failed.violation {
            None => return Err(ReductionError::NothingFailed),
            Some(violation) if violation.invariant == REPEATABLE.id => {
                return Err(ReductionError::Unrepeatable);
            }
            Some(_) => {}
        }
        let listed = steps::with_listed_faults(self.system, scenario, failed.seed)
            .ok_or(ReductionError::NoPlan)?;
        let planned = listed.fault_count();
        let mut search = Search::new(self, scenario, failed);
        let Some(FailingRun { scenario: mut smallest, outcome }) = search.reduce(listed) else {
            if self.monitor.is_cancelled() {
                return Err(ReductionError::Cancelled);
            }
            return Err(ReductionError::Differs);
        };
        self.monitor.reduced_to(faults_and_events(&outcome).0, faults_and_events(&outcome).1);
        let gave_up = search.is_cut_short || self.monitor.is_cancelled();
        smallest.why = describe_reduced_run(&smallest, &outcome, scenario, failed.seed);
        if gave_up {
            smallest.why += " The reduction stopped early, so a smaller scenario may fail too.";
        }
        smallest.expect = expectation(&smallest, failed);
        Ok(ReducedRun { scenario: smallest, outcome, planned, runs: search.run_count, gave_up })
    }
}

/// Calls [`Reduction::reduce`] with the default effort.
///
/// # Errors
/// Returns the reason if the run cannot be reduced.
#[doc(alias = "shrink")]
pub fn reduce_run(
    system: &dyn AnySystem,
    scenario: &Scenario,
    failed: &Outcome,
    monitor: &dyn Monitor,
) -> Result<ReducedRun, ReductionError> {
    Reduction::new(system, monitor).reduce(scenario, failed)
}

/// The share of other seeds with which a reduced scenario fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct FailingSeeds {
    /// The number of seeds with which the same property failed.
    pub failing: u32,
    /// The number of seeds that were tried. The scenario's own seed is not one of them.
    pub tried: u32,
}

/// Runs a reduced scenario with 20 other seeds, and counts those with which the same property fails. Fewer seeds are
/// tried if the runs are long, or if `monitor` cancels them.
pub fn count_failing_seeds(
    system: &dyn AnySystem,
    reduced: &ReducedRun,
    monitor: &dyn Monitor,
) -> FailingSeeds {
    Reduction::new(system, monitor).count_failing_seeds(reduced)
}

impl Reduction<'_> {
    /// Returns the number of other seeds with which a reduced scenario is tried. They get a tenth of the work of the search.
    fn other_seed_count(&self, outcome: &Outcome) -> u32 {
        let max_runs = self.effort.of_runs(self.system.max_repeated_runs(outcome)) / 10;
        let slowness = (search::work_of(Some(outcome)) / search::CALLS_PER_RUN).max(1);
        let count = max_runs / u32::try_from(slowness).unwrap_or(u32::MAX);
        count.min(self.effort.of_runs(COUNTED_SEEDS)).min(COUNTED_SEEDS)
    }

    /// Like [`count_failing_seeds`], within the effort.
    #[doc(hidden)]
    pub fn count_failing_seeds(&self, reduced: &ReducedRun) -> FailingSeeds {
        let mut seeds = FailingSeeds { failing: 0, tried: 0 };
        let max_events =
            reduced.scenario.max_events.min(MAX_COUNTED_EVENTS + 10 * reduced.outcome.events);
        let Ok(prepared) =
            self.system.prepare(&Scenario { max_events, ..reduced.scenario.clone() })
        else {
            return seeds;
        };
        let property = |outcome: &Outcome| Some(outcome.violation.as_ref()?.invariant.clone());
        let mut events = 0;
        let count = self.other_seed_count(&reduced.outcome);
        while seeds.tried < count && events < MAX_COUNTED_EVENTS {
            self.monitor.see_runs_left((count - seeds.tried).into());
            let seed = reduced.outcome.seed.wrapping_add(u64::from(seeds.tried) + 1);
            let Ok(Some(outcome)) = run_once(&*prepared, seed, self.monitor) else { break };
            events += outcome.events;
            seeds.tried += 1;
            seeds.failing += u32::from(property(&outcome) == property(&reduced.outcome));
        }
        seeds
    }
}

/// Returns the expectation for the smaller scenario. It must hold, so that it tests the fix. With a planted bug, the
/// failure is expected.
fn expectation(scenario: &Scenario, failed: &Outcome) -> Expectation {
    if scenario.mutant.is_none() {
        return Expectation::default();
    }
    let observed = match failed.observed {
        Observed::Stalled => scenario::ExpectedResult::Stalled,
        _ if failed.is_inconsistent() => scenario::ExpectedResult::InconsistentEvidence,
        _ => scenario::ExpectedResult::Violated,
    };
    let invariant = failed.violation.as_ref().map(|violation| violation.invariant.clone());
    Expectation { observed, invariant, ..Expectation::default() }
}

/// Returns the text for `why`: the failure, the faults before it and the original scenario.
fn describe_reduced_run(
    smallest: &Scenario,
    outcome: &Outcome,
    original: &Scenario,
    original_seed: u64,
) -> String {
    let Some(violation) = &outcome.violation else { return original.why.clone() };
    let describe_fault = |fault: &scenario::Fault| {
        format!("{} at {}", fault.command_name().unwrap_or(fault.label()), fault.at)
    };
    let changes = smallest.members().changes.into_iter();
    let changes = changes.map(|change| format!("change of members at {}", change.at));
    let faults: Vec<_> = changes.chain(smallest.faults.iter().map(describe_fault)).collect();
    let calm = describe_healed(smallest);
    let circumstances = match faults.as_slice() {
        [] if calm.is_empty() => "without any fault".to_owned(),
        [] => "without a fault before the calm phase".to_owned(),
        faults if faults.len() > MAX_LISTED_FAULTS => format!("after {} faults", faults.len()),
        faults => format!("after {}", faults.join(", ")),
    };
    format!(
        "{} ({}) fails {circumstances}: {}.{calm} Reduced from `{}` under seed {}.",
        violation.invariant,
        violation.name,
        violation.what,
        original.title,
        Seed(original_seed)
    )
}

/// Returns a sentence that lists the healed nodes and links. It is empty if all are healed.
fn describe_healed(smallest: &Scenario) -> String {
    let CalmPhase { healed: Some(healed), hub, .. } = &smallest.calm else { return String::new() };
    let are_all_healed = (0..smallest.cluster.nodes).all(|node| healed.contains(&node));
    let links = hub.map(|hub| format!(", and of their links only those of {}", NodeId(hub)));
    if are_all_healed && links.is_none() {
        return String::new();
    }
    let nodes: Vec<_> = healed.iter().map(|node| NodeId(*node).to_string()).collect();
    let only = if are_all_healed { "" } else { "only " };
    format!(" The calm phase heals {only}{}{}.", nodes.join(", "), links.unwrap_or_default())
}
