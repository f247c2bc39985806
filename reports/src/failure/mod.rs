//! The one way from a failed run to its explanation.
//!
//! ```text
//! reduction -> FailureTrace -> steps -> selection -> wording, standstill -> Explanation
//! ```

mod debug_tree;
mod evidence;
pub mod explanation;
mod faults;
pub(crate) mod kept_run;
pub(crate) mod limit;
mod losses;
mod selection;
mod standstill;
mod steps;
pub(crate) mod values;
mod wording;

pub use debug_tree::outline;

use explanation::Explanation;
use interregnum_sim::campaign::odds::failure_odds;
use interregnum_sim::campaign::recording::{
    record_failure_within, record_without_neighbour, save_program_evidence,
};
use interregnum_sim::campaign::shrink::{ShrunkRun, shrink_run, shrink_to_smallest};
use interregnum_sim::registry::{AnySystem, PreparedScenario};
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::scenario::Scenario;
use kept_run::{KeptRun, ShrunkScenario};
use limit::SearchLimit;
use rayon::ThreadPool;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

/// This is enough for the runs of a reduction of real programs, so that a busy computer reduces as far as an idle one.
const PROGRAMS_TIME: Duration = Duration::from_secs(15 * 60);

/// What to find out about a failed run. By default, it is only explained.
#[non_exhaustive]
pub struct Investigation<'i> {
    system: &'i dyn AnySystem,
    scenario: &'i Scenario,
    monitor: &'i dyn Monitor,
    /// True to search for a smaller run.
    pub reduces: bool,
    /// False to explain that smaller run, which is the default with random faults.
    pub explains_original: bool,
    /// True to record the events for a page.
    pub records: bool,
    /// The scenarios and seeds of several runs with this failure. All are reduced, and the odds of the failure are estimated.
    pub campaign: Option<(&'i [(&'i Scenario, u64)], &'i ThreadPool)>,
    /// A recording of real processes, which takes the place of the scenario's run.
    pub real_run: Option<&'i dyn PreparedScenario>,
    /// The real time for all searches, which is two minutes by default, and 15 minutes for real programs.
    pub max_time: Duration,
    /// The searches end at this time, if it comes before their own limit. The result so far is still explained.
    pub deadline: Option<Instant>,
}

/// All that is known about a failure. Terminals, pages and JSON only lay it out.
#[derive(Debug)]
#[non_exhaustive]
pub struct InvestigatedFailure<'r> {
    /// The original run, with its recording and odds.
    pub run: &'r mut KeptRun,
    /// The explanation of that run or of the reduced one.
    pub explanation: Explanation,
    /// The result of the reduction.
    pub reduced: Option<ShrunkRun>,
}

impl<'i> Investigation<'i> {
    /// Prepares the investigation of a run of `scenario`. `monitor` can cancel it, and shows its progress.
    #[must_use]
    pub fn new(
        system: &'i dyn AnySystem,
        scenario: &'i Scenario,
        monitor: &'i dyn Monitor,
    ) -> Self {
        let (reduces, explains_original, records) = (false, scenario.chaos.is_none(), false);
        let (campaign, real_run, deadline) = (None, None, None);
        Self {
            system,
            scenario,
            monitor,
            reduces,
            explains_original,
            records,
            campaign,
            real_run,
            max_time: if system.has_real_programs() {
                PROGRAMS_TIME
            } else {
                SearchLimit::DEFAULT_TIME
            },
            deadline,
        }
    }

    /// Reduces, records and explains a run.
    pub fn investigate<'r>(&self, run: &'r mut KeptRun) -> InvestigatedFailure<'r> {
        let (&Self { system, scenario, monitor, .. }, failed) = (self, &run.outcome);
        let limit = SearchLimit::new(monitor, failed.seed, self.max_time, self.deadline);
        let reduced = (self.reduces && failed.violation.is_some()).then(|| match self.campaign {
            Some((runs, pool)) => shrink_to_smallest(system, runs, pool, &limit),
            None => shrink_run(system, scenario, failed, &limit),
        });
        if self.records {
            run.recording = match self.real_run {
                Some(real) => record_without_neighbour(real, failed, monitor),
                None => record_failure_within(system, scenario, failed, (limit.outer, &limit)),
            };
        }
        let not_reduced =
            reduced.as_ref().and_then(|result| Some(result.as_ref().err()?.to_string()));
        let reduced = reduced.and_then(Result::ok);
        let explained = reduced.as_ref().filter(|_| !self.explains_original);
        let explanation = match self.real_run {
            Some(real) => Explanation::of_prepared((real, scenario), run, monitor),
            None => Explanation::within((system, scenario), run, explained, &limit),
        };
        // The odds take hundreds of runs.
        if let Some((_, pool)) = self.campaign
            && reduced.is_some()
            && !system.has_real_programs()
            && let Ok(prepared) = system.prepare(scenario)
        {
            run.odds = failure_odds(&*prepared, &run.outcome, pool, &limit).unwrap_or_default();
        }
        InvestigatedFailure {
            run,
            explanation: Explanation { not_reduced, ..explanation },
            reduced,
        }
    }
}

impl InvestigatedFailure<'_> {
    /// Writes the logs and files of real programs into a folder. They belong to the run whose steps the explanation shows.
    ///
    /// # Errors
    /// Fails if the folder cannot be created.
    pub fn save_program_evidence(
        &self,
        system: &dyn AnySystem,
        original: &Scenario,
        folder: &Path,
    ) -> io::Result<()> {
        let (scenario, seed) = match &self.reduced {
            Some(reduced) if self.explanation.reduced.is_some() => {
                (&reduced.scenario, reduced.outcome.seed)
            }
            _ => (original, self.run.outcome.seed),
        };
        let prepared =
            system.prepare(scenario).map_err(|_| io::Error::other("the scenario is not valid"))?;
        save_program_evidence(&*prepared, seed, folder)
    }

    /// Notes the file that has the reduced scenario, so that reports can name the command for it.
    pub fn set_reduced_file(&mut self, path: &Path) {
        self.run.reduction = self.reduced.as_ref().map(|reduced| ShrunkScenario::of(path, reduced));
        if let (Some(reduced), Some(file)) = (&mut self.explanation.reduced, &self.run.reduction) {
            reduced.run.replay = self.run.shrunk_command(file);
        }
    }
}

#[cfg(test)]
mod tests;
