//! The one way from the examination of a failed run to its explanation. The simulator has made the runs.
//!
//! ```text
//! Examination -> FailureTrace -> Steps -> habits, differences -> suspects -> ranking -> moments -> Explanation
//! ```
//!
//! `standstill` and `waits` say where the processes stand. `breach` does that for a run that has only broken a limit.

pub(crate) mod breach;
mod differences;
mod evidence;
pub mod explanation;
mod fault_list;
mod habits;
pub(crate) mod kept_run;
mod losses;
mod moments;
mod ranking;
mod standstill;
mod suspects;
mod waits;

pub use crate::story::debug_tree::outline;

use crate::formatting::{abridged, printable_text, property_title};
use crate::story::values;
use explanation::{Background, Explanation, NodeNames};
use interregnum_sim::campaign::investigation::{Examination, FailedRun, Subject};
use interregnum_sim::campaign::reduction::ReducedRun;
use interregnum_sim::registry::AnySystem;
use kept_run::{KeptRun, ReducedScenario};
use std::collections::BTreeSet;
use std::path::Path;

/// The most characters of a failure that are shown before its reduction.
const MAX_ANNOUNCED_CHARS: usize = 300;

/// All that is known about a failure. Terminals, pages and JSON only lay it out.
#[derive(Debug)]
#[non_exhaustive]
pub struct InvestigatedFailure<'r> {
    /// The original run, with its recording and odds.
    pub run: &'r mut KeptRun,
    /// The explanation of that run or of the reduced one.
    pub explanation: Explanation,
    /// The result of the reduction.
    pub reduced: Option<ReducedRun>,
}

impl KeptRun {
    /// Returns this run as the input of an investigation.
    #[must_use]
    pub fn to_investigate(&self, system: &dyn AnySystem) -> FailedRun<'_> {
        let announcement = self.announcement(system);
        FailedRun { outcome: &self.outcome, is_recorded: self.recording.is_some(), announcement }
    }

    /// Says what has failed, because the reduction of programs may take minutes.
    fn announcement(&self, system: &dyn AnySystem) -> Option<String> {
        let violation = self.outcome.violation.as_ref()?;
        let nodes = NodeNames::of(system.description().node_kinds);
        let what = values::sentence(&nodes.describe_failure(violation), &BTreeSet::new());
        let what = abridged(&what, MAX_ANNOUNCED_CHARS);
        let failure = printable_text(&format!("{}: {what}", property_title(violation)));
        Some(format!(
            "seed {:#x} fails: {failure}\n  Reducing the run; Ctrl-C keeps the best result so far. To repeat the run: {}",
            self.outcome.seed, self.replay
        ))
    }
}

impl<'r> InvestigatedFailure<'r> {
    /// Explains a run, and adds the new recording and odds to it.
    pub fn new(examination: Examination<'_>, run: &'r mut KeptRun) -> Self {
        Self::revised(examination, run, Explanation::default())
    }

    /// Like [`Self::new`], but keeps the `earlier` explanation if the examination has no other subject.
    pub fn revised(
        examination: Examination<'_>,
        run: &'r mut KeptRun,
        earlier: Explanation,
    ) -> Self {
        let Examination { system, scenario, reduction, recording, odds, subject } = examination;
        run.recording = recording.or(run.recording.take());
        let mut explanation = match (subject, &reduction) {
            (Subject::Original(repetition), _) => {
                if !odds.is_empty() {
                    run.odds = odds;
                }
                Explanation::of_system(system, scenario, run, repetition, Background::default())
            }
            (Subject::Reduced { repetition, recording, seeds }, Some(Ok(reduced))) => {
                let command = run.reduction.as_ref().map(|file| run.reduced_command(file));
                let outcome = reduced.outcome.clone();
                let mut small =
                    KeptRun::new(outcome, run.judgement.clone(), command.unwrap_or_default());
                small.recording = recording;
                small.odds = odds;
                let explanation =
                    Explanation::of_reduced(system, reduced, small, repetition, seeds);
                Explanation { seed: run.outcome.seed, ..explanation }
            }
            _ => earlier,
        };
        explanation.set_reduction(reduction.as_ref());
        Self { run, explanation, reduced: reduction.and_then(Result::ok) }
    }

    /// Returns the result of the reduction, if the explanation is about that run.
    #[must_use]
    pub fn explained_reduction(&self) -> Option<&ReducedRun> {
        self.reduced.as_ref().filter(|_| self.explanation.reduced.is_some())
    }

    /// Notes the file that has the reduced scenario, so that reports can name the command for it.
    pub fn set_reduced_file(&mut self, path: &Path) {
        self.run.reduction =
            self.reduced.as_ref().map(|reduced| ReducedScenario::of(path, reduced));
        if let (Some(reduced), Some(file)) = (&mut self.explanation.reduced, &self.run.reduction) {
            reduced.run.replay = self.run.reduced_command(file);
        }
    }
}

#[cfg(test)]
mod tests;
