//! Answers the options of a replay that ask about one time, field or event.

use crate::args::{QuestionArgs, ReplayArgs};
use crate::commands::start_threads;
use crate::exit::{CliError, CliResult, Exit};
use crate::io::Io;
use interregnum_core::NodeSet;
use interregnum_reports::inspection::{Inspection, Question};
use interregnum_reports::{KeptRun, format_count, format_number, format_time, terminal};
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::campaign::odds::odds_at;
use interregnum_sim::campaign::recording::trace_window;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::registry::{AnySystem, LoadedScenario, PreparedScenario};
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::scenario::Duration;

const fn true_time(time: Duration) -> TrueTime {
    TrueTime(time.0.as_nanos())
}

impl QuestionArgs {
    pub(super) fn is_asked(&self) -> bool {
        self.branch.is_some() || self.about_trace().is_some()
    }

    fn about_trace(&self) -> Option<Question> {
        let at = self.at.map(|at| Question::At(true_time(at)));
        at.or(self.field.clone().map(Question::Field)).or(self.cause.map(Question::Cause))
    }
}

/// A run and the question about it.
pub(super) struct AskedRun<'r> {
    pub(super) args: &'r ReplayArgs,
    pub(super) system: &'r dyn AnySystem,
    pub(super) nodes: NodeSet,
    pub(super) monitor: &'r dyn Monitor,
}

impl AskedRun<'_> {
    /// Prints the answer. With `--steps`, it is about the run that the explanation tells.
    pub(super) fn answer(
        &self,
        loaded: &LoadedScenario,
        outcome: &Outcome,
        io: &mut Io,
    ) -> CliResult {
        let judgement = judge(&loaded.scenario, outcome);
        let verdict = judgement.verdict;
        let mut investigation = Investigation::new(self.system, &loaded.scenario, self.monitor);
        investigation.effort = self.args.reduction.effort;
        investigation.reduces =
            self.args.steps && loaded.scenario.chaos.is_some() && verdict == Verdict::Failed;
        if self.args.question.branch.is_some()
            && verdict == Verdict::Failed
            && outcome.violation.is_none()
        {
            return Err(
                "--branch counts failed properties, but this run has only broken a limit".into()
            );
        }
        let run = KeptRun::new(outcome.clone(), judgement, String::new());
        if let Some(Ok(reduced)) = investigation.reduce(&run.to_investigate(self.system))
            && let Ok(prepared) = self.system.prepare(&reduced.scenario)
        {
            io.print_note_line("this is about the reduced run; for the original, omit --steps");
            self.print_answer(&*prepared, &reduced.outcome, io)?;
        } else {
            self.print_answer(&*loaded.prepared, outcome, io)?;
        }
        Ok(Exit::of_verdict(Some(verdict)))
    }

    fn print_answer(
        &self,
        prepared: &dyn PreparedScenario,
        outcome: &Outcome,
        io: &mut Io,
    ) -> Result<(), CliError> {
        let Self { args, system, nodes, monitor } = *self;
        if let Some(at) = args.question.branch {
            return self.print_branches(prepared, outcome, true_time(at), io);
        }
        let Some(question) = args.question.about_trace() else { return Ok(()) };
        let period = (args.from.map(true_time), args.until.map(true_time));
        let inspection =
            Inspection { question, system, outcome, nodes, period, is_verbose: args.verbose };
        let trace = trace_window(prepared, outcome, inspection.window(), monitor);
        let trace = trace.ok_or_else(|| self.refusal("the same seed has given another run"))?;
        let answer = inspection.answer(&trace)?;
        io.print(&terminal::answer(io.style(), &answer));
        Ok(())
    }

    fn print_branches(
        &self,
        prepared: &dyn PreparedScenario,
        outcome: &Outcome,
        at: TrueTime,
        io: &mut Io,
    ) -> Result<(), CliError> {
        let end_ns = outcome.violation.as_ref().map_or(outcome.virtual_ns, |it| it.at_ns);
        if at.0 >= end_ns {
            let end = format_time(end_ns);
            return Err(format!("--branch needs a time before the end of the run, at {end}").into());
        }
        let pool = start_threads(None)?;
        let odds = odds_at(prepared, outcome, at, self.args.branches, &pool, self.monitor);
        let odds = odds.ok_or_else(|| self.refusal("this run has no random choices"))?;
        let failure = match &outcome.violation {
            Some(violation) => format!("`{}` fails again", violation.invariant),
            None => "a property fails".to_owned(),
        };
        io.print(&format!(
            "From {} on with other random choices, {} in {} of {}.\n",
            format_time(at.0),
            io.style().printable(&failure),
            format_number(odds.failed.into()),
            format_count(odds.futures.into(), "continuation"),
        ));
        Ok(())
    }

    /// Returns the error for a run that gave no result, unless an interrupt has ended it.
    fn refusal(&self, reason: &str) -> CliError {
        if self.monitor.is_cancelled() {
            return CliError::new(Exit::INTERRUPTED, "interrupted".to_owned());
        }
        reason.into()
    }
}
