//! Chooses the runs with which a campaign looks for a planted bug, and makes them.

use super::{CaughtBug, DetectionProof};
use crate::campaign::cause::{Cause, TrueFailure, find_cause};
use crate::campaign::fuzz::Shard;
use crate::campaign::reduction::Effort;
use crate::campaign::{SimulatorFailure, run_in_order, run_once};
use crate::check::PlantedBug;
use crate::outcome::Outcome;
use crate::outcome::verdict::{Verdict, judge};
use crate::registry::{AnySystem, LoadedScenario};
use crate::run::monitor::Monitor;
use crate::scenario::Scenario;
use rayon::ThreadPool;
use std::ops::ControlFlow;

/// The number of runs that a system gets with any budget. A bug that one run in twenty shows is then missed less than once in
/// a million campaigns.
const MIN_RUNS: u64 = 300;

/// The search of a campaign for a planted bug of one system.
pub struct SelfTest<'t> {
    /// The system whose bugs are planted.
    pub system: &'t dyn AnySystem,
    /// The scenarios of the campaign, of any system.
    pub scenarios: &'t [LoadedScenario],
    /// The first seed of the campaign.
    pub first_seed: u64,
    /// The shard of the campaign.
    pub shard: Shard,
    /// The effort of the campaign's reductions.
    pub effort: Effort,
    /// Ends the reduction of a caught bug early, so that a short campaign has time left for its own runs.
    pub reduction_limit: &'t dyn Monitor,
    /// The run that an earlier campaign caught a bug with. It is tried first.
    pub earlier: Option<CaughtBug>,
    /// Takes the number of runs so far, and returns true if the campaign's budget allows more than the first 300.
    pub has_budget: &'t dyn Fn(u64) -> bool,
}

/// The result of the search.
pub struct SelfTestResult {
    /// What the reports show.
    pub proof: DetectionProof,
    /// A failure that needs no planted bug, and the index of the scenario in which it was met. It has ended the search.
    pub true_failure: Option<(usize, Box<TrueFailure>)>,
}

/// A run with a planted bug.
#[derive(Clone, Copy)]
struct Attempt {
    bug: &'static PlantedBug,
    /// The index in the scenarios of the campaign.
    scenario: usize,
    seed: u64,
}

/// A run that has failed by one of the properties that may catch its bug.
struct Failure {
    caught: CaughtBug,
    planted: Scenario,
    outcome: Outcome,
}

struct Order {
    earlier: Option<Attempt>,
    bugs: &'static [PlantedBug],
    /// The indices of the system's scenarios.
    scenarios: Vec<usize>,
    /// The indices of those that get the runs beyond `MIN_RUNS`.
    later_scenarios: Vec<usize>,
    first_seed: u64,
}

impl Order {
    /// With two bugs and three scenarios, attempts 0 and 1 try both bugs in the first scenario, attempts 2 to 5 in the
    /// others, and attempt 6 begins again with another seed. An earlier catch comes before them all.
    fn attempt(&self, number: u64) -> Attempt {
        let number = match self.earlier {
            Some(earlier) if number == 0 => return earlier,
            Some(_) => number - 1,
            None => number,
        };
        let scenarios = if number < MIN_RUNS { &self.scenarios } else { &self.later_scenarios };
        let bug_count = self.bugs.len() as u64;
        let scenario_count = scenarios.len() as u64;
        Attempt {
            bug: &self.bugs[to_index(self.first_seed.wrapping_add(number) % bug_count)],
            scenario: scenarios[to_index(number / bug_count % scenario_count)],
            seed: self.first_seed.wrapping_add(number / bug_count / scenario_count),
        }
    }
}

impl SelfTest<'_> {
    /// Makes runs until one fails as its bug should, or the budget is spent. Returns `None` if `monitor` cancelled it.
    ///
    /// # Errors
    /// Fails if the simulator panicked.
    pub fn run(
        &self,
        pool: &ThreadPool,
        monitor: &dyn Monitor,
    ) -> Result<Option<SelfTestResult>, SimulatorFailure> {
        let Self { system, scenarios, effort, reduction_limit, .. } = *self;
        let order = self.order();
        let bugs = order.bugs.len();
        let mut proof =
            DetectionProof { system: system.id().to_owned(), bugs, runs: 0, found: None };
        let mut true_failure = None;
        if bugs == 0 || order.scenarios.is_empty() {
            return Ok(Some(SelfTestResult { proof, true_failure }));
        }
        let job = |number| make_attempt(system, scenarios, order.attempt(number), monitor);
        let mut failure = None;
        let mut has_ended = false;
        run_in_order(pool, monitor, u64::MAX, job, |result| {
            let Some(result) = result else { return ControlFlow::Break(()) };
            proof.runs += 1;
            failure = result;
            has_ended =
                failure.is_some() || (proof.runs >= MIN_RUNS && !(self.has_budget)(proof.runs));
            if has_ended { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        if !has_ended {
            return Ok(None);
        }
        if let Some(Failure { caught, planted, outcome }) = failure {
            match find_cause(system, &planted, &outcome, effort, reduction_limit, monitor)? {
                None => return Ok(None),
                Some(Cause::PlantedBug) => proof.found = Some(caught),
                Some(Cause::TrueBug(failure)) => true_failure = Some((caught.scenario, failure)),
            }
        }
        Ok(Some(SelfTestResult { proof, true_failure }))
    }

    fn order(&self) -> Order {
        let bugs = self.system.mutants();
        let mut scenarios = Vec::new();
        let mut with_random_faults = Vec::new();
        for (index, loaded) in self.scenarios.iter().enumerate() {
            if loaded.scenario.system == self.system.id() {
                scenarios.push(index);
                with_random_faults.extend(loaded.scenario.chaos.is_some().then_some(index));
            }
        }
        // A rare bug needs rare faults, which few lists have.
        let later_scenarios =
            if with_random_faults.is_empty() { scenarios.clone() } else { with_random_faults };
        let mut earlier = None;
        if let Some(CaughtBug { mutant, scenario, seed, .. }) = &self.earlier
            && scenarios.contains(scenario)
            && let Some(bug) = bugs.iter().find(|bug| bug.id == mutant)
        {
            earlier = Some(Attempt { bug, scenario: *scenario, seed: *seed });
        }
        let first_seed = self.first_seed.wrapping_add(self.shard.index.into());
        Order { earlier, bugs, scenarios, later_scenarios, first_seed }
    }
}

/// Returns `None` if `monitor` cancelled the run, and `Some(None)` if the run does not catch its bug.
fn make_attempt(
    system: &dyn AnySystem,
    scenarios: &[LoadedScenario],
    Attempt { bug, scenario, seed }: Attempt,
    monitor: &dyn Monitor,
) -> Result<Option<Option<Failure>>, SimulatorFailure> {
    let mutant = bug.id.to_owned();
    let planted = Scenario { mutant: Some(mutant.clone()), ..scenarios[scenario].scenario.clone() };
    // Some settings disable the rule that the bug changes. The system may then refuse the bug.
    let Ok(prepared) = system.prepare(&planted) else { return Ok(Some(None)) };
    let Some(outcome) = run_once(&*prepared, seed, monitor)? else { return Ok(None) };
    let Some(violation) = &outcome.violation else { return Ok(Some(None)) };
    if judge(&planted, &outcome).verdict != Verdict::Failed
        || !bug.is_caught_by(&violation.invariant)
    {
        return Ok(Some(None));
    }
    let caught = CaughtBug { mutant, scenario, seed, invariant: violation.invariant.clone() };
    Ok(Some(Some(Failure { caught, planted, outcome })))
}

fn to_index(number: u64) -> usize {
    usize::try_from(number).unwrap_or_default()
}
