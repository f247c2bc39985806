//! `interregnum run`: runs scenarios with one or many seeds.

mod failures;
mod rest_places;

use super::report::read_baseline;
use super::{outdated_history, start_threads};
use crate::Program;
use crate::args::{DEFAULT_SEED, OutputArgs, ResultFormat, RunArgs, default_seed, verbosity};
use crate::exit::{CliError, CliResult, Exit};
use crate::input;
use crate::io::Io;
use crate::output::regression_store::RegressionStore;
use crate::output::result_output::ResultOutput;
use crate::progress::RunProgress;
use crate::signals::is_interrupted;
use failures::Original;
use interregnum_reports::explanation::NodeNames;
use interregnum_reports::json::CommandResults;
use interregnum_reports::terminal::{changes_since, summary_among_others};
use interregnum_reports::{
    KeptRun, RunRecord, ScenarioSummary, format_count, format_time, shell_quoted, terminal,
};
use interregnum_sim::campaign::further_seeds::{find_expected_failure, needs_further_seed};
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::campaign::recording::trace_window;
use interregnum_sim::campaign::{
    Campaign, CampaignEnd, RepeatedRuns, RunResult, Seeds, SimulatorFailure, run_once,
};
use interregnum_sim::outcome::verdict::{Judgement, Verdict, judge};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::record::chronicle::Chronicle;
use interregnum_sim::registry::{AnySystem, LoadedScenario};
use interregnum_sim::run::monitor::{Chronicler, Monitor};
use interregnum_sim::scenario::{ExpectedResult, Scenario};
use interregnum_sim::system::profile::PROGRAMS_SYSTEM;
use rayon::ThreadPool;
use rayon::iter::{IndexedParallelIterator, IntoParallelRefIterator, ParallelIterator};
use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The most scenarios that each get their story. More are summed up by system.
const MAX_TOLD_SCENARIOS: usize = 2;

/// The scenario with which the tour begins. If it was run, it is the one to recommend.
const TOUR_SCENARIO: &str = "leadership/failover.json";

/// The most command lines at the end of the output. Each repeats the first run of a scenario that did not pass.
const MAX_REPLAY_LINES: usize = 10;

/// The number of failures of one scenario that are printed at once. Later ones are only counted.
const MAX_PRINTED_FAILURES: u64 = 3;

/// The number of scenarios for each thread that are run together, if each has a single run. At the end of a batch, all
/// threads wait for the longest run.
const BATCH_PER_THREAD: usize = 40;

pub(crate) fn run(program: &Program, args: &RunArgs, io: &mut Io) -> CliResult {
    let OutputArgs { format, quiet } = args.output;
    let mut scenarios = input::load_scenarios(program, &args.paths, quiet, io)?;
    let seeds = args.seeds.or(args.seed.map(Seeds::one));
    // If an option gives the seeds, the environment variable is not even read.
    let default_seed = seeds.map_or_else(default_seed, |_| Ok(None))?;
    if scenarios.is_empty() {
        let message = input::no_scenarios_message(program, &args.paths);
        return Err(CliError::new(Exit::Nothing, message));
    }
    let runs_per_scenario = seeds.map_or(1, |seeds| seeds.count);
    if runs_per_scenario == 0 {
        let message = "the range of seeds is empty: A..B excludes B, so 5..6 is one seed";
        return Err(CliError::new(Exit::Nothing, message));
    }
    let pool = start_threads(args.jobs)?;
    let regressions = args.out.as_deref().map(RegressionStore::open).transpose()?;
    let total = runs_per_scenario.saturating_mul(scenarios.len() as u64);
    let progress = RunProgress::new(io, total, quiet);
    let mut session = RunSession {
        program,
        args,
        seeds,
        default_seed,
        pool: &pool,
        progress: &progress,
        regressions,
        output: ResultOutput::begin(io, format, args.out.as_deref(), &program.version)?,
        summaries: Vec::new(),
        originals: BTreeMap::new(),
        renewed: Vec::new(),
        is_alone: scenarios.len() == 1,
        tells_stories: scenarios.len() <= MAX_TOLD_SCENARIOS,
        started: Instant::now(),
    };
    session.output.baseline = args.baseline.as_deref().map(read_baseline);
    session.renew_histories(&mut scenarios);
    Ok(session.run_all(&scenarios))
}

/// Judges one run of these seeds. If it is the only one, no other seed can show an expected failure that it lacks.
fn judge_among(seeds: Seeds, scenario: &Scenario, outcome: &Outcome) -> Judgement {
    let mut judgement = judge(scenario, outcome);
    let must_show_failure = seeds.count == 1 && scenario.expect.observed != ExpectedResult::Held;
    if must_show_failure && judgement.verdict != Verdict::Passed {
        judgement.verdict = Verdict::Failed;
    }
    judgement
}

/// One execution of the command.
struct RunSession<'s> {
    program: &'s Program,
    args: &'s RunArgs,
    /// The seeds given by an option.
    seeds: Option<Seeds>,
    /// The seed of the environment, for files without one.
    default_seed: Option<u64>,
    pool: &'s ThreadPool,
    progress: &'s RunProgress,
    regressions: Option<RegressionStore>,
    output: ResultOutput<'s>,
    summaries: Vec<ScenarioSummary>,
    /// The explanations of the current scenario's failures of servers before their reduction, by seed.
    originals: BTreeMap<u64, Original>,
    /// The files whose schedules were searched again. `replay` would follow their old ones.
    renewed: Vec<PathBuf>,
    /// True if there is only one scenario.
    is_alone: bool,
    /// True if each scenario is shown in full, even if it passes.
    tells_stories: bool,
    started: Instant,
}

impl RunSession<'_> {
    /// Runs all scenarios in the order of the command line, prints each result, and returns the exit code.
    fn run_all(mut self, scenarios: &[(PathBuf, LoadedScenario)]) -> Exit {
        let mut interrupted = false;
        let mut internal_error = None;
        let mut batch_results = VecDeque::new();
        for (number, (path, scenario)) in scenarios.iter().enumerate() {
            if (is_interrupted() && batch_results.is_empty()) || self.output.has_no_output() {
                interrupted = true;
                break;
            }
            // An interrupt has cancelled this run, but later runs of the batch may have ended before it.
            if let Some((Ok(None), _)) = batch_results.front() {
                batch_results.pop_front();
                continue;
            }
            if batch_results.is_empty() {
                batch_results = self.run_batch(&scenarios[number..]);
            }
            let (only_run, chronicle) = batch_results.pop_front().unzip();
            let only_run = only_run.map(|run| self.or_further_seed(path, scenario, run));
            let result = self.run_scenario(path, scenario, only_run);
            self.complete_story(scenario, chronicle.flatten());
            match result {
                Ok(end) => interrupted |= end.interrupted,
                Err(error) => {
                    let replay = self.program.replay_command(path, scenario, error.seed, None);
                    internal_error =
                        Some((self.program.describe_error(path.display(), &error), replay));
                    break;
                }
            }
            if !self.is_alone {
                self.print_result();
            }
        }
        // An interrupt during the recording of the last scenario is noticed only here.
        interrupted |= is_interrupted();
        self.progress.line.clear();
        let error = internal_error.as_ref().map(|(message, _)| message.as_str());
        let results =
            CommandResults { summaries: &self.summaries, interrupted, error, doubts: &[] };
        let page = self.output.end(&results);
        self.print_end(scenarios, results.verdict(), page.as_deref());
        if let Some(write_error) = &self.output.output_error {
            self.output.io.fail(Exit::Usage, write_error);
        }
        if interrupted && is_interrupted() {
            self.output.io.print_error("interrupted; the results so far are kept");
        }
        if let Some((message, replay)) = internal_error {
            let mut lines = vec![message.as_str()];
            if self.program.may_refuse_runs() {
                // The message may end with the last lines of a program.
                lines = message.lines().collect();
            }
            lines.push(&replay);
            self.output.io.print_error_lines(&lines);
            return Exit::Internal;
        }
        let exits = self.summaries.iter().map(|summary| Exit::of_verdict(summary.verdict()));
        exits.chain(interrupted.then_some(Exit::INTERRUPTED)).fold(Exit::Passed, Exit::or_worse)
    }

    /// Returns the runs of a scenario. `earlier_runs` is the number of runs that other scenarios had before.
    fn campaign_of<'l>(&self, loaded: &'l LoadedScenario, earlier_runs: u64) -> Campaign<'l> {
        let own_seed = loaded.scenario.seed.map(|seed| seed.0).or(self.default_seed);
        let seeds = self.seeds.unwrap_or(Seeds::one(own_seed.unwrap_or(DEFAULT_SEED)));
        let verify = match self.args.verify {
            true => RepeatedRuns::All,
            false if self.regressions.is_some() || seeds.count > 1 => {
                RepeatedRuns::Share(earlier_runs)
            }
            false => RepeatedRuns::Failed,
        };
        Campaign { prepared: &*loaded.prepared, seeds, verify }
    }

    /// Gives the last scenario its story. `chronicle` is that of its only run.
    fn complete_story(&mut self, loaded: &LoadedScenario, chronicle: Option<Chronicle>) {
        let Some(summary) = self.summaries.last_mut() else { return };
        if let Some(chronicle) = chronicle {
            summary.tell_story(&chronicle);
        }
        if self.program.system_of(&loaded.scenario).profile().affords_further_runs {
            let shows_states = self.tells_stories && self.args.out.is_some();
            summary.complete_story(shows_states, &|outcome, window| {
                trace_window(&*loaded.prepared, outcome, window, self.progress)
            });
        }
    }

    fn runs_made(&self) -> u64 {
        self.summaries.iter().map(|summary| summary.runs).sum()
    }

    /// Runs the next scenarios in parallel if each has a single run. One after the other, they would use one thread
    /// only.
    fn run_batch(
        &self,
        scenarios: &[(PathBuf, LoadedScenario)],
    ) -> VecDeque<(RunResult, Option<Chronicle>)> {
        if self.seeds.is_some_and(|seeds| seeds.count > 1) {
            return VecDeque::new();
        }
        let batch_size = scenarios.len().min(BATCH_PER_THREAD * self.pool.current_num_threads());
        let campaigns = (self.runs_made()..).zip(&scenarios[..batch_size]);
        let campaigns: Vec<_> = campaigns
            .map(|(earlier_runs, (_, loaded))| self.campaign_of(loaded, earlier_runs))
            .collect();
        let progress = self.progress;
        let tells_stories = self.tells_stories || self.args.out.is_some();
        // The run that explains a failure of servers also shows whether that repeats.
        let is_explained =
            self.args.output.format == ResultFormat::Human || self.regressions.is_some();
        let runs_once =
            is_explained && !self.args.verify && scenarios[0].1.scenario.system == PROGRAMS_SYSTEM;
        if self.args.verbose {
            self.program.system_of(&scenarios[0].1.scenario).take_rest_places();
        }
        let run = |campaign: &Campaign<'_>| {
            let chronicler = Chronicler::new(progress);
            let monitor: &dyn Monitor = if tells_stories { &chronicler } else { progress };
            let result = if runs_once {
                run_once(campaign.prepared, campaign.seeds.first, monitor)
            } else {
                campaign.run_one(0, monitor)
            };
            if runs_once && let Ok(Some(outcome)) = &result {
                monitor.finished(outcome);
            }
            (result, chronicler.into_chronicle())
        };
        self.pool.install(|| {
            // Long runs are distributed one by one.
            let campaigns = campaigns.par_iter().with_max_len(1);
            campaigns.map(run).collect()
        })
    }

    /// Replaces a run that lacks the expected failure by that of a further seed, unless the user has chosen the seed.
    fn or_further_seed(
        &mut self,
        path: &Path,
        loaded: &LoadedScenario,
        run: RunResult,
    ) -> RunResult {
        let is_chosen =
            self.seeds.is_some() || loaded.scenario.seed.is_none() && self.default_seed.is_some();
        let first = match &run {
            Ok(Some(first)) if !is_chosen && needs_further_seed(&loaded.scenario, first) => first,
            _ => return run,
        };
        let (runs, found) = find_expected_failure(loaded, first, self.pool, self.progress)?;
        let result = match &found {
            Some(other) if judge(&loaded.scenario, other).verdict == Verdict::Passed => {
                format!("seed {:#x} shows it now", other.seed)
            }
            Some(other) => format!("seed {:#x} fails in another way", other.seed),
            None if is_interrupted() => {
                format!("the search was interrupted after {}", format_count(runs, "further seed"))
            }
            None => {
                format!("the search reached its limit after {}", format_count(runs, "further seed"))
            }
        };
        self.print_outdated(path, &format!("seed {:#x}", first.seed), &result);
        match found {
            Some(found) => Ok(Some(found)),
            // A search that was cut short does not show that the failure is gone.
            None if is_interrupted() => Ok(None),
            None => run,
        }
    }

    fn renew_histories(&mut self, scenarios: &mut [(PathBuf, LoadedScenario)]) {
        for (path, loaded) in scenarios {
            if let Some(length) = outdated_history::renew(&self.program.registry, loaded, self.pool)
            {
                let result = format!("a new search found a failure after {length} choices");
                self.print_outdated(path, "the schedule", &result);
                self.renewed.push(path.clone());
            }
        }
    }

    /// Says that the seed or schedule of a file is outdated, and gives the result of the search for another one.
    fn print_outdated(&mut self, path: &Path, own: &str, result: &str) {
        let path = path.display();
        self.note(&format!("{path}: {own} does not show the expected failure; {result}"));
    }

    fn note(&mut self, line: &str) {
        if !self.args.output.quiet {
            self.progress.line.suspend(|| self.output.io.print_note_line(line));
        }
    }

    /// Runs one scenario with all seeds, or uses `batch_result` if [`Self::run_batch`] has already made its only run.
    ///
    /// Runs end in any order, but a campaign reports their outcomes in the order of the seeds. So `on_outcome` can
    /// write each run to the outputs at once, and the documents do not depend on the number of threads. The summary
    /// keeps only a few runs. At the end, failed ones are explained.
    fn run_scenario(
        &mut self,
        path: &Path,
        loaded: &LoadedScenario,
        batch_result: Option<RunResult>,
    ) -> Result<CampaignEnd, SimulatorFailure> {
        let case = self.program.scenario_info(path, loaded);
        let campaign = self.campaign_of(loaded, self.runs_made());
        let seeds = match &batch_result {
            Some(Ok(Some(outcome))) => Seeds::one(outcome.seed),
            _ => campaign.seeds,
        };
        let system = self.program.system_of(&loaded.scenario);
        let node_names = NodeNames::of(system.description().node_kinds);
        let mut summary = ScenarioSummary::new(case.clone(), &loaded.scenario, seeds)
            .requiring_sometimes(self.args.require_sometimes)
            .with_probes(&loaded.prepared.probes(), &self.summaries)
            .of_system(system);
        if self.args.verbose && batch_result.is_none() {
            system.take_rest_places();
        }
        if self.args.out.is_some() || self.args.output.format != ResultFormat::Human {
            summary = summary.with_conditions(&self.program.registry, loaded);
        }
        // The result of a single run is printed right after this.
        let is_printed = self.args.output.format == ResultFormat::Human;
        let is_printed_next = seeds.count == 1 && is_printed && self.regressions.is_none();
        let prints_failures = self.progress.has_many() && !is_printed_next;
        let program = self.program;
        let (pool, progress) = (self.pool, self.progress);
        let is_explained = is_printed || self.regressions.is_some();
        let mut on_outcome = |outcome: Outcome| {
            let judgement = judge_among(seeds, &loaded.scenario, &outcome);
            let fingerprint = Some(outcome.fingerprint);
            let replay = match self.renewed.iter().any(|file| file == path) {
                true => format!("{} run {}", program.command, shell_quoted(path)),
                false => {
                    let command = program.replay_command(path, loaded, outcome.seed, fingerprint);
                    with_story_of_limit(command, &outcome, judgement.verdict)
                }
            };
            let record = RunRecord {
                case: &case,
                outcome: &outcome,
                judgement: &judgement,
                replay: &replay,
            };
            summary.add_run(&record);
            summary.add_measures(&outcome);
            self.output.add_run(&record);
            if judgement.verdict == Verdict::Failed {
                progress.record_failure();
                // A broken limit gets the story of its worst seed, which is known only at the end.
                let is_violation = outcome.observed != Observed::Held;
                if prints_failures && is_violation && summary.failed <= MAX_PRINTED_FAILURES {
                    let seed = format!("seed {:#x}", outcome.seed);
                    let reason = judgement.reasons.first().map_or("", String::as_str);
                    let reason = node_names.in_reason(reason, &outcome);
                    progress.line.suspend(|| self.output.io.print_failure(&seed, &reason, &replay));
                }
                if is_explained && summary.runs < seeds.count {
                    self.explain_originals(path, &loaded.scenario, &mut summary, true);
                }
            }
            if self.output.has_no_output() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        };
        let end = match batch_result {
            None if pool.current_num_threads() == 1 => {
                campaign.run_in_current_thread(progress, on_outcome)
            }
            None => campaign.run(pool, progress, on_outcome),
            Some(result) => result.map(|outcome| {
                let runs = u64::from(outcome.is_some());
                outcome.map(&mut on_outcome);
                CampaignEnd { runs, interrupted: runs == 0 }
            }),
        };
        self.print_costs_and_rests(system);
        if summary.failed == 0
            && let Some(note) = crate::workload::describe_untried(&loaded.scenario)
        {
            self.note(&note);
        }
        let is_shown = self.tells_stories || summary.verdict() != Some(Verdict::Passed);
        let is_cheap = system.profile().affords_further_runs;
        let has_page = self.args.out.is_some() && (self.tells_stories || is_cheap);
        if is_shown && is_explained {
            self.explain(path, &loaded.scenario, &mut summary);
        } else if is_cheap && has_page {
            let investigation = Investigation::new(system, &loaded.scenario, self.progress);
            summary.explain_runs(|run| investigation.investigate(&run.to_investigate(system)));
        }
        if has_page || is_explained && summary.has_broken_limit() {
            self.repeat_worst_run(path, loaded, &mut summary);
        }
        self.summaries.push(summary);
        end
    }

    /// Gives the result of many seeds the story of its worst run.
    fn repeat_worst_run(
        &self,
        path: &Path,
        loaded: &LoadedScenario,
        summary: &mut ScenarioSummary,
    ) {
        let Some(seed) = summary.worst_seed() else { return };
        let chronicler = Chronicler::new(self.progress);
        let result = self.pool.install(|| run_once(&*loaded.prepared, seed, &chronicler));
        let Ok(Some(outcome)) = result else { return };
        let Some(chronicle) = chronicler.into_chronicle() else { return };
        let judgement = judge(&loaded.scenario, &outcome);
        let replay = self.program.replay_command(path, loaded, seed, Some(outcome.fingerprint));
        let replay = with_story_of_limit(replay, &outcome, judgement.verdict);
        summary.add_worst_run(KeptRun::new(outcome, judgement, replay), &chronicle);
    }

    /// Several scenarios may run at once, and their sums cannot be told apart.
    fn print_costs_and_rests(&mut self, system: &dyn AnySystem) {
        if self.is_alone
            && !self.args.output.quiet
            && let Some(time) = system.take_processor_time()
        {
            self.note(&time.to_string());
            if self.args.verbose {
                for line in rest_places::describe(system.take_rest_places()) {
                    self.note(&line);
                }
            }
        }
    }

    /// Prints the result of the last scenario.
    fn print_result(&mut self) {
        let Some(summary) = self.summaries.last() else { return };
        let style = self.output.io.style();
        let has_passed = summary.verdict() == Some(Verdict::Passed);
        let is_short = has_passed && (!self.tells_stories || self.args.output.quiet);
        let mut text = match (is_short, self.args.verbose) {
            (true, true) => terminal::short_summary(style, summary),
            (true, false) => String::new(),
            (false, true) => terminal::summary(style, summary),
            (false, false) if has_passed && !self.is_alone => summary_among_others(style, summary),
            (false, false) => terminal::brief_summary(style, summary),
        };
        if self.summaries.len() > 1 && self.tells_stories && !is_short {
            text.insert(0, '\n');
        } else if !self.is_alone && !self.tells_stories && !is_short {
            text.push('\n');
        }
        let output = &mut self.output;
        self.progress.line.suspend(|| output.print_text(&text));
    }

    /// Prints the results that are left. Only the lines that repeat failures come after the verdict.
    fn print_end(
        &mut self,
        scenarios: &[(PathBuf, LoadedScenario)],
        verdict: Option<Verdict>,
        page: Option<&Path>,
    ) {
        let RunArgs { output: OutputArgs { format, quiet }, verbose, .. } = *self.args;
        let has_passed = verdict == Some(Verdict::Passed);
        let has_overview =
            self.summaries.len() > 1 && format == ResultFormat::Human && !(quiet && has_passed);
        let [tables, total] = terminal::overview_parts(
            self.output.io.style(),
            &self.summaries,
            verdict,
            verbosity(quiet, verbose),
        );
        if has_overview && !quiet && !self.tells_stories {
            self.output.print_text(&if verbose { format!("\n{tables}") } else { tables });
            if has_passed {
                self.print_next_steps(scenarios);
            }
            if !is_interrupted() {
                self.print_real_time();
            }
        }
        if let Some(baseline) = &self.output.baseline {
            let io = &mut *self.output.io;
            match format {
                ResultFormat::Human => {
                    io.print(&changes_since(io.style(), baseline, &self.summaries))
                }
                // These documents have no place for the changes.
                ResultFormat::Json | ResultFormat::Junit => {
                    io.flush();
                    io.print_note(&changes_since(io.stderr_style(), baseline, &self.summaries));
                }
                ResultFormat::Github => {}
            }
        }
        if !quiet && let Some(page) = page {
            self.output.io.print_report_path(page);
        }
        if self.is_alone {
            self.print_result();
        }
        let not_passed =
            self.summaries.iter().filter(|summary| summary.verdict() != Some(Verdict::Passed));
        let lines: String = not_passed
            .filter_map(|summary| summary.kept.first())
            .take(MAX_REPLAY_LINES)
            .map(|run| format!("{}\n", run.replay))
            .collect();
        if format != ResultFormat::Human {
            self.output.io.flush();
            self.output.io.print_note(&lines);
        } else if has_overview {
            self.output.print_text(&(total + &lines));
        }
    }

    /// Prints how long the command took. It is printed on standard error, so that the same runs always give the same
    /// results on standard output.
    fn print_real_time(&mut self) {
        let io = &mut *self.output.io;
        if io.handles_signals() {
            let millis = u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX);
            let took = format_time(millis.saturating_mul(1_000_000));
            io.flush();
            io.print_note(&format!("finished in {took}\n"));
        }
    }

    /// Prints what to try after several scenarios have passed.
    fn print_next_steps(&mut self, scenarios: &[(PathBuf, LoadedScenario)]) {
        let sound = self.summaries.iter().position(|summary| !summary.expects_planted_bug());
        let of_tour = scenarios.iter().position(|(path, _)| path.ends_with(TOUR_SCENARIO));
        let Some((example, _)) = scenarios.get(of_tour.or(sound).unwrap_or(0)) else { return };
        let command = &self.program.command;
        let file = shell_quoted(example);
        let seed = self.args.seed.map_or_else(String::new, |seed| format!(" --seed {seed:#x}"));
        let mut text = format!("One scenario in full:           {command} run {file}{seed}\n");
        if self.seeds.is_none_or(|seeds| seeds.count == 1) {
            text.push_str("100 different runs of it:       add --seeds 0..100\n");
        }
        if self.args.out.is_none() {
            text.push_str("An HTML report of the runs:     add --out report\n");
        }
        self.output.io.flush();
        self.output.io.print_note(&(text + "\n"));
    }
}

/// A broken limit has no last event, so the whole trace would explain nothing.
fn with_story_of_limit(replay: String, outcome: &Outcome, verdict: Verdict) -> String {
    let is_limit = verdict == Verdict::Failed && outcome.observed == Observed::Held;
    if is_limit { replay + " --steps" } else { replay }
}
