//! Makes all the runs that the explanation of one failure needs: its reduction, its recording, and a repetition with a trace.
//! The result is data, which reports put into words.

mod evidence;
mod limit;
mod repetition;

pub use evidence::save_evidence_of_failure;
pub use repetition::{Repetition, RunSource};

use super::odds::{FailureOdds, failure_odds};
use super::recording::program_evidence::EvidenceRequest;
use super::recording::{FailureRecording, RunInputs, record_failure, record_without_neighbour};
use super::reduction::{
    Effort, FailingSeeds, ReducedRun, Reduction, ReductionError, faults_and_events,
};
use crate::outcome::{Observed, Outcome};
use crate::registry::{AnySystem, PreparedScenario};
use crate::run::monitor::{Monitor, NoMonitor};
use crate::scenario::Scenario;
use crate::system::profile::PROGRAMS_SYSTEM;
pub use limit::Deadline;
use limit::SearchLimit;
use rayon::ThreadPool;

/// `None` if there was no search.
pub type ReductionResult = Option<Result<ReducedRun, ReductionError>>;

/// What to find out about a failed run. By default, it is only explained.
#[non_exhaustive]
pub struct Investigation<'i> {
    /// The system that has failed.
    pub system: &'i dyn AnySystem,
    scenario: &'i Scenario,
    monitor: &'i dyn Monitor,
    /// True to search for a smaller run.
    pub reduces: bool,
    /// False to explain that smaller run, which is the default with random faults.
    pub explains_original: bool,
    /// True to record the events for a page.
    pub records: bool,
    /// Several runs of a campaign with this failure. All are reduced, and the odds of the failure are estimated.
    pub campaign: Option<SimilarFailures<'i>>,
    /// A recording of real processes, which takes the place of the scenario's run.
    pub real_run: Option<&'i dyn PreparedScenario>,
    /// The work that the reduction may do.
    pub effort: Effort,
    /// The threads on which the reduction makes slow runs side by side. They do not change its result.
    pub pool: Option<&'i ThreadPool>,
    /// The searches end at this time, whatever work is left. The result so far is still explained.
    pub deadline: Option<Deadline>,
    /// The place in which the explained run of servers saves their logs and files.
    pub evidence: Option<&'i EvidenceRequest>,
}

/// Runs that have failed in the same way.
#[derive(Clone, Copy)]
pub struct SimilarFailures<'i> {
    /// The scenario and the seed of each run.
    pub runs: &'i [(&'i Scenario, u64)],
    /// The threads on which they are reduced.
    pub pool: &'i ThreadPool,
}

/// The run to investigate.
pub struct FailedRun<'r> {
    /// Its outcome.
    pub outcome: &'r Outcome,
    /// True if it already has a recording.
    pub is_recorded: bool,
    /// Says what has failed. It is shown if the reduction takes long.
    pub announcement: Option<String>,
}

/// All that an investigation has found out.
pub struct Examination<'i> {
    /// The system that has failed.
    pub system: &'i dyn AnySystem,
    /// The scenario of the original run.
    pub scenario: &'i Scenario,
    /// The result of the search for a smaller run.
    pub reduction: ReductionResult,
    /// A new recording of the original run.
    pub recording: Option<FailureRecording>,
    /// The probability of the failure at several times of the explained run. Empty if it was not estimated.
    pub odds: Vec<FailureOdds>,
    /// The run to explain.
    pub subject: Subject,
}

/// The run that an explanation is about. A repetition is `None` if its scenario is not valid.
pub enum Subject {
    /// The earlier explanation stays, because there is no smaller run.
    Unchanged,
    /// The run that has failed.
    Original(Option<Repetition>),
    /// The result of the reduction.
    Reduced {
        /// Its repetition with a trace.
        repetition: Option<Repetition>,
        /// Its recording for a page.
        recording: Option<FailureRecording>,
        /// The other seeds with which its scenario fails.
        seeds: FailingSeeds,
    },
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
            evidence: None,
        }
    }

    /// Returns true for the servers of a programs file. Their runs are so slow that the original is explained first, by a single run.
    #[must_use]
    pub fn tells_servers(&self) -> bool {
        self.system.id() == PROGRAMS_SYSTEM && self.real_run.is_none()
    }

    /// Returns true if a run with this outcome would be reduced.
    #[must_use]
    pub fn will_reduce(&self, outcome: &Outcome) -> bool {
        self.reduces && outcome.violation.is_some() && self.effort != Effort::NONE
    }

    /// Reduces, records and repeats a run.
    #[must_use]
    pub fn investigate(&self, run: &FailedRun<'_>) -> Examination<'i> {
        let mut limit = self.limit(run);
        let reduction = self.search(run, &mut limit);
        self.examine(run, reduction, &limit)
    }

    /// Only reduces a run.
    #[must_use]
    pub fn reduce(&self, run: &FailedRun<'_>) -> ReductionResult {
        self.search(run, &mut self.limit(run))
    }

    /// Records and repeats a run as it is.
    #[must_use]
    pub fn examine_original(&self, run: &FailedRun<'_>) -> Examination<'i> {
        self.examine(run, None, &self.limit(run))
    }

    /// Reduces a run that already has its explanation. The result is examined only if it is smaller.
    #[must_use]
    pub fn reduce_explained(&self, run: &FailedRun<'_>) -> Examination<'i> {
        let mut limit = self.limit(run);
        let reduction = self.search(run, &mut limit);
        if let Some(Ok(reduced)) = &reduction
            && !self.explains_original
            && faults_and_events(&reduced.outcome) < faults_and_events(run.outcome)
        {
            return self.examine(run, reduction, &limit);
        }
        let &Self { system, scenario, .. } = self;
        let subject = Subject::Unchanged;
        Examination { system, scenario, reduction, recording: None, odds: Vec::new(), subject }
    }

    fn limit(&self, run: &FailedRun<'_>) -> SearchLimit<'i> {
        SearchLimit::new(self.monitor, run.outcome.seed, self.deadline)
    }

    /// Returns false if the user wants no further runs of real programs than the explanation needs.
    fn compares_runs(&self) -> bool {
        let is_cheap = self.system.profile().affords_further_runs;
        !self.tells_servers() && (self.effort != Effort::NONE || is_cheap)
    }

    fn reduction<'r>(&'r self, limit: &'r SearchLimit<'_>) -> Reduction<'r> {
        let mut reduction = Reduction::new(self.system, limit);
        reduction.effort = self.effort;
        reduction
    }

    fn search(&self, run: &FailedRun<'_>, limit: &mut SearchLimit<'_>) -> ReductionResult {
        if !self.will_reduce(run.outcome) {
            return None;
        }
        // An interrupt from now on keeps the best result so far. A campaign reduces again when it is resumed.
        if self.campaign.is_none() && !self.monitor.is_cancelled() {
            limit.essential = &NoMonitor;
            match &run.announcement {
                Some(text) if self.system.profile().reduction.announces_at_once => {
                    self.monitor.show_progress(text)
                }
                // Most reductions of state machines take less than a second.
                announcement => limit.announcement.clone_from(announcement),
            }
        }
        let mut reduction = self.reduction(limit);
        reduction.pool = self.pool;
        Some(match self.campaign {
            Some(similar) => reduction.reduce_to_smallest(similar.runs, similar.pool),
            None => reduction.reduce(self.scenario, run.outcome),
        })
    }

    fn examine(
        &self,
        run: &FailedRun<'_>,
        reduction: ReductionResult,
        limit: &SearchLimit<'_>,
    ) -> Examination<'i> {
        let &Self { system, scenario, .. } = self;
        let reduced = reduction.as_ref().and_then(|result| result.as_ref().ok());
        let explained = reduced.filter(|_| !self.explains_original && self.real_run.is_none());
        let mut recording = self.record_original(run, explained, limit);
        let records = self.records || run.is_recorded;
        // The printed command replays the original, which may read other files than the reduced run.
        let inputs_of_original = self.saved_inputs();
        let subject = match explained {
            Some(reduced) => self.examine_reduced(reduced, records, limit),
            None => {
                let repetition = self.repeat(scenario, run.outcome, limit);
                recording = self.recording_of_servers(repetition.as_ref()).or(recording);
                Subject::Original(repetition)
            }
        };
        if let Some(request) = self.evidence
            && let Some(mut inputs) = inputs_of_original.or_else(|| self.saved_inputs())
        {
            inputs.fingerprint = Some(run.outcome.fingerprint.to_string());
            // The run has already warned if this folder cannot be written.
            _ = inputs.save_in(&request.folder);
        }
        let mut odds = Vec::new();
        let (explained_scenario, explained_outcome) =
            explained.map_or((scenario, run.outcome), |it| (&it.scenario, &it.outcome));
        if let Some(similar) = self.campaign
            && reduced.is_some()
            && system.profile().affords_further_runs
            && let Ok(prepared) = system.prepare(explained_scenario)
        {
            odds = failure_odds(&*prepared, explained_outcome, similar.pool, limit)
                .unwrap_or_default();
        }
        Examination { system, scenario, reduction, recording, odds, subject }
    }

    /// `explained` is the run that the explanation is about, if that is not the original.
    fn record_original(
        &self,
        run: &FailedRun<'_>,
        explained: Option<&ReducedRun>,
        limit: &SearchLimit<'_>,
    ) -> Option<FailureRecording> {
        let &Self { system, scenario, monitor, .. } = self;
        let failed = run.outcome;
        let is_recorded_by_trace = self.tells_servers()
            && (run.is_recorded || (explained.is_none() && failed.observed != Observed::Held));
        if !self.records || is_recorded_by_trace {
            return None;
        }
        // A page shows only the neighbour of the explained run, and that of real programs costs a dozen slow runs.
        let needs_neighbour = system.profile().affords_further_runs || explained.is_none();
        match self.real_run {
            Some(real) => record_without_neighbour(real, failed, monitor),
            None if needs_neighbour && self.compares_runs() => {
                record_failure(system, scenario, failed, limit.essential, limit)
            }
            None => record_without_neighbour(&*system.prepare(scenario).ok()?, failed, monitor),
        }
    }

    fn examine_reduced(
        &self,
        reduced: &ReducedRun,
        records: bool,
        limit: &SearchLimit<'_>,
    ) -> Subject {
        let ReducedRun { scenario, outcome, .. } = reduced;
        let mut recording = None;
        if records && !self.tells_servers() {
            recording = record_failure(self.system, scenario, outcome, limit.essential, limit);
        }
        let repetition = self.repeat(scenario, outcome, limit);
        let recording = self.recording_of_servers(repetition.as_ref()).or(recording);
        let seeds = self.reduction(limit).count_failing_seeds(reduced);
        Subject::Reduced { repetition, recording, seeds }
    }

    /// The runs of servers are so slow that the trace also serves as the recording.
    fn recording_of_servers(&self, repetition: Option<&Repetition>) -> Option<FailureRecording> {
        let trace = repetition?.trace.as_ref()?;
        (self.records && self.tells_servers()).then(|| trace.to_recording())
    }

    fn saved_inputs(&self) -> Option<RunInputs> {
        let request = self.evidence.filter(|request| request.is_saved())?;
        RunInputs::read(&request.folder.join(RunInputs::FILE))
    }
}
