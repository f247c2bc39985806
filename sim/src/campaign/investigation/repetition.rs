//! Repeats a failed run with a trace.

use super::Investigation;
use super::limit::SearchLimit;
use crate::campaign::recording::failure_trace::trace_servers;
use crate::campaign::recording::{FailureTrace, LogLine, trace_failure, usual_log_patterns};
use crate::check::common::REPEATABLE;
use crate::outcome::{Outcome, Violation};
use crate::record::chronicle::Chronicle;
use crate::run::monitor::Chronicler;
use crate::scenario::Scenario;
use std::collections::BTreeSet;

/// The origin of a failed run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunSource {
    /// A seed of the servers of a programs file.
    Servers,
    /// A seed of any other system.
    Simulation,
    /// A recording of real processes.
    Recording,
}

/// What the repetition of a failed run has shown.
pub struct Repetition {
    /// The origin of the run.
    pub source: RunSource,
    /// `None` if the repetition was cancelled, or has given another run.
    pub trace: Option<FailureTrace>,
    /// The facts for the story. `None` without a trace.
    pub chronicle: Option<Chronicle>,
    /// The patterns of the lines that programs print in runs that pass, if such runs were made.
    pub usual_lines: Option<BTreeSet<String>>,
    /// True if the same seed has given another run, although the failure is not about that.
    pub has_changed: bool,
}

impl Investigation<'_> {
    /// Returns `None` if the scenario is not valid.
    pub(super) fn repeat(
        &self,
        scenario: &Scenario,
        failed: &Outcome,
        limit: &SearchLimit<'_>,
    ) -> Option<Repetition> {
        let simulated;
        let (prepared, source) = match self.real_run {
            Some(real) => (real, RunSource::Recording),
            None => {
                simulated = self.system.prepare(scenario).ok()?;
                let source =
                    if self.tells_servers() { RunSource::Servers } else { RunSource::Simulation };
                (&*simulated, source)
            }
        };
        let violation = failed.violation.as_ref();
        let chronicler = Chronicler::new(limit.essential);
        let trace = if source == RunSource::Servers {
            let value = violation.and_then(Violation::followed_value);
            trace_servers(prepared, failed, self.evidence, value, &chronicler)
        } else {
            trace_failure(prepared, failed, &chronicler)
        };
        let chronicle = chronicler.into_chronicle().filter(|_| trace.is_some());
        let should_repeat = violation.is_some_and(|it| it.invariant != REPEATABLE.id);
        let has_changed = should_repeat && trace.is_none() && !limit.essential.is_cancelled();
        let events = trace.iter().flat_map(|trace| &trace.events);
        let mut activities = events.flat_map(|event| &event.activities);
        let has_logs = activities.any(|told| LogLine::of(&told.activity).is_some());
        let mut usual_lines = None;
        if has_logs && !failed.was_never_ready() && self.compares_runs() {
            usual_lines = usual_log_patterns(prepared, failed.seed, limit);
        }
        Some(Repetition { source, trace, chronicle, usual_lines, has_changed })
    }
}
