//! The one way from a failed run to its explanation.
//!
//! ```text
//! reduction -> FailureTrace -> steps -> connections -> selection -> wording, activities, standstill, waits -> Explanation
//!                                                    '-> brief_wording, brief, with the run's story ----'
//! ```

mod activities;
mod brief;
mod brief_wording;
mod connections;
mod evidence;
pub mod explanation;
mod faults;
pub(crate) mod kept_run;
pub(crate) mod limit;
mod losses;
mod selection;
mod standstill;
mod steps;
mod waits;
mod wording;

pub use crate::story::debug_tree::outline;

use crate::formatting::{abridged, printable_text, property_title};
use crate::story::values;
use explanation::{Explanation, NodeNames};
use interregnum_sim::campaign::odds::failure_odds;
use interregnum_sim::campaign::recording::{
    RunInputs, record_failure_within, record_without_neighbour, save_program_evidence,
};
use interregnum_sim::campaign::shrink::{Effort, Reduction, ShrunkRun};
use interregnum_sim::registry::{AnySystem, PreparedScenario};
use interregnum_sim::run::monitor::{Monitor, NoMonitor};
use interregnum_sim::scenario::Scenario;
use kept_run::{KeptRun, ShrunkScenario};
use limit::SearchLimit;
use rayon::ThreadPool;
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Instant;

/// The most characters of a failure that are shown before its reduction.
const MAX_ANNOUNCED_CHARS: usize = 300;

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
    /// The work that the reduction may do.
    pub effort: Effort,
    /// The threads on which the reduction makes slow runs side by side. They do not change its result.
    pub pool: Option<&'i ThreadPool>,
    /// The searches end at this time, whatever work is left. The result so far is still explained.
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
        Self {
            system,
            scenario,
            monitor,
            reduces: false,
            explains_original: scenario.chaos.is_none(),
            records: false,
            campaign: None,
            real_run: None,
            effort: Effort::default(),
            pool: None,
            deadline: None,
        }
    }

    /// Says what has failed, because the reduction of programs may take minutes.
    fn announcement(&self, run: &KeptRun) -> Option<String> {
        let violation = run.outcome.violation.as_ref()?;
        let nodes = NodeNames::of(&self.system.node_kinds());
        let what = values::sentence(&nodes.describe_failure(violation), &BTreeSet::new());
        let what = abridged(&what, MAX_ANNOUNCED_CHARS);
        let failure = printable_text(&format!("{}: {what}", property_title(violation)));
        Some(format!(
            "seed {:#x} fails: {failure}\n  Reducing the run; Ctrl-C keeps the best result so far. To repeat the run: {}",
            run.outcome.seed, run.replay
        ))
    }

    /// Reduces, records and explains a run.
    pub fn investigate<'r>(&self, run: &'r mut KeptRun) -> InvestigatedFailure<'r> {
        let &Self { system, scenario, monitor, .. } = self;
        let failed = &run.outcome;
        let profile = system.profile();
        let affords_further_runs = profile.affords_further_runs;
        let mut limit = SearchLimit::new(monitor, failed.seed, self.deadline);
        limit.compares_runs = self.effort != Effort::NONE || affords_further_runs;
        let mut reduced = None;
        if self.reduces && failed.violation.is_some() && self.effort != Effort::NONE {
            // An interrupt from now on keeps the best result so far. A campaign reduces again when it is resumed.
            if self.campaign.is_none() && !monitor.is_cancelled() {
                limit.essential = &NoMonitor;
                match self.announcement(run) {
                    Some(text) if profile.reduction.announces_at_once => {
                        monitor.show_progress(&text)
                    }
                    // Most reductions of state machines take less than a second.
                    announcement => limit.announcement = announcement,
                }
            }
            let mut reduction = Reduction::new(system, &limit);
            reduction.effort = self.effort;
            reduction.pool = self.pool;
            reduced = Some(match self.campaign {
                Some((runs, pool)) => reduction.shrink_to_smallest(runs, pool),
                None => reduction.shrink(scenario, failed),
            });
        }
        if self.records {
            // A page shows only the neighbour of the explained run, and that of real programs costs a dozen slow runs.
            let needs_neighbour =
                affords_further_runs || self.explains_original || !matches!(reduced, Some(Ok(_)));
            run.recording = match self.real_run {
                Some(real) => record_without_neighbour(real, failed, monitor),
                None if needs_neighbour && limit.compares_runs => {
                    record_failure_within(system, scenario, failed, (limit.essential, &limit))
                }
                None => system
                    .prepare(scenario)
                    .ok()
                    .and_then(|it| record_without_neighbour(&*it, failed, monitor)),
            };
        }
        let not_reduced =
            reduced.as_ref().and_then(|result| Some(result.as_ref().err()?.to_string()));
        let reduced = reduced.and_then(Result::ok);
        let explained = if self.explains_original { None } else { reduced.as_ref() };
        let explanation = match self.real_run {
            Some(real) => Explanation::of_prepared((real, scenario), run, monitor),
            None => {
                let records = self.records || run.recording.is_some();
                Explanation::within((system, scenario), run, explained, records, &limit)
            }
        };
        // The odds take hundreds of runs.
        if let Some((_, pool)) = self.campaign
            && reduced.is_some()
            && affords_further_runs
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
        let save = |scenario: &Scenario, seed: u64, folder: &Path| {
            let invalid = |_| io::Error::other("the scenario is not valid");
            save_program_evidence(&*system.prepare(scenario).map_err(invalid)?, seed, folder)?;
            io::Result::Ok(RunInputs::read(&folder.join(RunInputs::FILE)))
        };
        let seed = self.run.outcome.seed;
        let inputs = match &self.reduced {
            Some(reduced) if self.explanation.reduced.is_some() => {
                save(&reduced.scenario, reduced.outcome.seed, folder)?;
                // The printed command replays the original, which may read further files.
                let draft = folder.join("original.draft");
                let inputs = save(original, seed, &draft);
                _ = std::fs::remove_dir_all(draft);
                inputs?
            }
            _ => save(original, seed, folder)?,
        };
        let Some(mut inputs) = inputs else { return Ok(()) };
        inputs.fingerprint = Some(self.run.outcome.fingerprint.to_string());
        inputs.save_in(folder)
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
