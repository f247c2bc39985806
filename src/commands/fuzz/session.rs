//! Runs the steps of a campaign, and records each in the journal.
//!
//! A campaign can be killed at any moment, and `--resume` must then continue without losing a finding or counting a run
//! twice. So the journal has the whole state after a run, and a new finding is stored before the journal counts the run
//! that showed it. Runs after the last journal entry are made again, with the same results, and find the same files.
//!
//! Slow work on a finding (to record the events of its run, and to reduce its scenario) comes after it is stored. Each
//! step is skipped if an earlier command has completed it.

use super::findings::{self, RETRY_SEEDS, SMALLEST_FILE};
use super::further_findings::{FurtherFindings, MAX_LISTED};
use super::journal::{Entry, Journal, Schedule};
use super::retries::Retries;
use super::self_test::run_self_test;
use super::source::{Source, store_scenario};
use super::status::{CampaignStatus, TimeLimit};
use super::{CampaignPlan, Progress};
use crate::io::Io;
use crate::signals::is_interrupted;
use interregnum_reports::fuzz::{
    CampaignResults, FindingFile, FurtherFinding, MAX_FINDINGS, Smallest,
};
use interregnum_reports::{KeptRun, RunRecord, format_count, terminal};
use interregnum_sim::campaign::fuzz::{FuzzCampaign, JudgedRun, PlannedRun, ScenarioProgress};
use interregnum_sim::campaign::proof::self_test::SelfTestResult;
use interregnum_sim::campaign::{Campaign, RepeatedRuns, Seeds, SimulatorFailure};
use interregnum_sim::check::Finding;
use interregnum_sim::measure::limits::is_on_measure;
use interregnum_sim::outcome::verdict::{Doubt, Judgement, Verdict, judge};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::run::monitor::Monitor as _;
use interregnum_sim::scenario::{Bound, Limit, Scenario};
use std::ops::ControlFlow;
use std::time::{Instant, SystemTime};

/// The share of the campaign's time that writing the journal may take: one part in this many.
const JOURNAL_TIME_SHARE: u32 = 30;

/// The number of runs of a finding that are reduced. The smallest result is kept.
const MAX_REDUCED_RUNS: usize = 3;

/// A running campaign.
pub(super) struct CampaignSession<'s> {
    plan: &'s CampaignPlan<'s>,
    /// The progress and the results so far, as the journal stores them.
    state: CampaignResults,
    schedule: Schedule,
    retries: Retries,
    journal: Journal,
    /// The findings beyond the limit of findings that have a page.
    further_findings: FurtherFindings,
    /// The earliest time of the next regular entry. On a slow disk, entries are further apart, so that most of the time
    /// is left for runs.
    journal_due_at: Instant,
    status: CampaignStatus,
    io: &'s mut Io,
}

impl<'s> CampaignSession<'s> {
    pub(super) fn begin(
        plan: &'s CampaignPlan<'s>,
        Progress { state, schedule, retries }: Progress,
        io: &'s mut Io,
    ) -> Result<Self, String> {
        let journal =
            Journal::create(&plan.args.out, &Entry { state: &state, schedule: &schedule })?;
        let further_findings = FurtherFindings::open(&plan.args.out, state.campaign)?;
        let status = CampaignStatus::begin(io, &state, plan.args, plan.scenarios.len());
        Ok(Self {
            retries,
            plan,
            state,
            schedule,
            journal,
            further_findings,
            journal_due_at: Instant::now(),
            status,
            io,
        })
    }

    /// Runs all remaining steps, and returns the results. If a file cannot be written, the campaign ends, and its results
    /// contain the error.
    pub(super) fn run(mut self) -> (CampaignResults, Schedule) {
        if let Err(error) = self.try_all_steps() {
            self.state.record_early_end(&error);
        }
        self.status.line.clear();
        (self.state, self.schedule)
    }

    /// Runs all remaining steps. The planted bugs come first, because they show whether this campaign can find a bug at
    /// all. The last step reduces findings that only one or two runs have shown, because until then further runs may
    /// give a smaller scenario.
    fn try_all_steps(&mut self) -> Result<(), String> {
        self.try_planted_bugs()?;
        for index in 0..self.state.findings.len() {
            self.complete_finding(index)?;
            // The time of the earlier command may have ended the reduction.
            let has_time =
                self.plan.args.time.is_some() && !self.status.time_limit().is_cancelled();
            let is_open =
                |it: &mut _| has_time && !matches!(it, Smallest::Scenario { gave_up: false, .. });
            if self.state.findings[index].smallest.take_if(is_open).is_some() {
                self.reduce_finding(index)?;
            }
        }
        self.retry_known_findings(self.status.time_limit())?;
        let is_complete = self.run_seeds()?;
        // The self-test may have stored a finding, or a killed command one that the journal lacks.
        self.retries.add_stored(self.plan, &mut self.state, &mut self.schedule)?;
        self.retry_known_findings(TimeLimit { end: None })?;
        for index in 0..self.state.findings.len() {
            self.reduce_finding(index)?;
        }
        self.state.interrupted = !is_complete || is_interrupted();
        self.write_journal()
    }

    fn write_journal(&mut self) -> Result<(), String> {
        let start = Instant::now();
        self.state.seconds = self.status.seconds();
        self.schedule.ran_at = Some(SystemTime::now());
        if let (Some(code), Some(paths)) = (&mut self.schedule.code, &self.plan.args.used_paths) {
            code.add_used_files(paths, &self.plan.real_out);
        }
        self.further_findings.save(&mut self.state)?;
        self.journal.add_line(&Entry { state: &self.state, schedule: &self.schedule })?;
        self.journal_due_at = Instant::now() + start.elapsed() * JOURNAL_TIME_SHARE;
        Ok(())
    }

    /// Plants bugs of each system into its scenarios, and checks that the campaign can find one.
    fn try_planted_bugs(&mut self) -> Result<(), String> {
        let CampaignPlan { program, scenarios, .. } = self.plan;
        let is_in_campaign = |id: &str| scenarios.iter().any(|loaded| loaded.scenario.system == id);
        for system in program.registry.iter().filter(|system| is_in_campaign(system.id())) {
            if self.state.proofs.iter().any(|proof| proof.system == system.id()) {
                continue;
            }
            match run_self_test(self.plan, &self.status, &self.schedule, system) {
                Ok(None) => {}
                Ok(Some(SelfTestResult { proof, true_failure })) => {
                    if let Some((scenario, failure)) = true_failure {
                        let path = findings::store_true_failure(self.plan, scenario, &failure)?;
                        let note = format!(
                            "the self-test has met a failure that needs no planted bug; {} shows it",
                            path.display()
                        );
                        self.status.line.suspend(|| self.io.print_note_line(&note));
                    }
                    self.state.proofs.push(proof);
                }
                Err(failure) => {
                    let message =
                        format!("internal error, {} with a planted bug: {failure}", system.id());
                    self.state.error = Some(message);
                }
            }
            self.write_journal()?;
        }
        Ok(())
    }

    /// Tries the findings of earlier campaigns again, each with the seed that showed it and a few seeds after that. If
    /// all of them pass, the report marks the finding as fixed. After an interrupt, this continues with the first
    /// seed that the journal does not count.
    fn retry_known_findings(&mut self, limit: TimeLimit) -> Result<(), String> {
        let plan = self.plan;
        for (number, retry) in (plan.scenarios.len()..).zip(self.retries.0.clone()) {
            let loaded = &retry.loaded;
            let summary = &self.state.scenarios[number];
            let first = summary.seeds.first.wrapping_add(summary.runs);
            let seeds = Seeds { first, count: RETRY_SEEDS.saturating_sub(summary.runs) };
            let verify = RepeatedRuns::Failed;
            let campaign = Campaign { prepared: &*loaded.prepared, seeds, verify };
            let mut result = Ok(());
            let mut next_seed = first;
            let end = campaign.run(&plan.pool, &limit, |outcome| {
                // After an interrupt, runs before this one may be missing. The next command makes them all.
                if outcome.seed != next_seed {
                    return ControlFlow::Break(());
                }
                next_seed = next_seed.wrapping_add(1);
                let planned = PlannedRun { scenario: number, seed: outcome.seed, verified: false };
                let judgement = judge_retry(&loaded.scenario, &outcome);
                let run = JudgedRun { turn: planned, outcome, judgement };
                result = self.record_run(self.unless_set_aside(run));
                continue_if_ok(&result)
            });
            result?;
            if let Err(failure) = end {
                self.add_internal_error(number, &failure);
            }
        }
        Ok(())
    }

    /// Runs the scenarios with new seeds until the budget is spent. Returns false if fewer runs were made than
    /// `--seeds` asks for.
    fn run_seeds(&mut self) -> Result<bool, String> {
        let CampaignPlan { args, scenarios, first_seed, shard, pool, .. } = self.plan;
        let seeds = args.seeds.map_or(u64::MAX, |seeds| seeds.count);
        let fuzz = FuzzCampaign { scenarios, first: *first_seed, seeds, shard: *shard };
        let limit = self.status.time_limit();
        loop {
            let progress: Vec<_> = self.state.scenarios[..scenarios.len()]
                .iter()
                .map(|sums| ScenarioProgress::new(sums.runs, sums.inconclusive, sums.events))
                .collect();
            let round = self.next_round(&fuzz, &progress);
            if round.is_empty() {
                return Ok(true);
            }
            let mut runs_left = round.len();
            let mut result = Ok(());
            let end = fuzz.run_round(&round, &progress, pool, &limit, |run| {
                runs_left -= 1;
                // Each line of the journal must have a run either in the round or in the sums.
                self.schedule.round.pop_front();
                result = self.record_run(self.unless_set_aside(run));
                continue_if_ok(&result)
            });
            result?;
            if let Err((planned, failure)) = end {
                self.add_internal_error(planned.scenario, &failure);
            }
            if runs_left > 0 {
                return Ok(args.seeds.is_none());
            }
        }
    }

    /// Returns the runs to make next. A round for a budget of time depends on the sums at its beginning, so the journal
    /// keeps its rest. A round for a budget of seeds can be planned again after any run.
    fn next_round(&mut self, fuzz: &FuzzCampaign<'_>, progress: &[ScenarioProgress]) -> Vec<usize> {
        let rest = &mut self.schedule.round;
        if self.plan.args.seeds.is_some() {
            rest.clear();
            return fuzz.round_by_seeds(progress);
        }
        if rest.is_empty() {
            rest.extend(fuzz.round_by_events(progress));
        }
        rest.iter().copied().collect()
    }

    /// Records an internal error of the simulator, with the command line that repeats the run.
    fn add_internal_error(&mut self, scenario: usize, failure: &SimulatorFailure) {
        let (path, loaded) = self.retries.scenario(self.plan, scenario);
        let replay = self.plan.program.replay_command(path, loaded, failure.seed, None);
        let path = self.io.stderr_style().printable(&path.display().to_string());
        self.state.error =
            Some(format!("{}\n{replay}", self.plan.program.describe_error(path, failure)));
    }

    /// Makes a run inconclusive if it shows a finding that is set aside. It has not passed, because it ended at that failure.
    fn unless_set_aside(&self, mut run: JudgedRun) -> JudgedRun {
        if run.judgement.verdict != Verdict::Failed {
            return run;
        }
        let scenario = &self.retries.scenario(self.plan, run.turn.scenario).1.scenario;
        let ids = &self.plan.ids;
        let why_set_aside = |judgement: &Judgement| {
            ids.why_set_aside(&ids.signature(scenario, &run.outcome, judgement))
        };
        let Some(reason) = why_set_aside(&run.judgement) else { return run };
        // A run can exceed several limits, and its id names only the first.
        for limited in with_single_limits(scenario) {
            let judgement = judge(&limited, &run.outcome);
            if judgement.verdict == Verdict::Failed && why_set_aside(&judgement).is_none() {
                run.judgement = judgement;
                return run;
            }
        }
        // As with `known_failures`, the reports must not show a violation beside a campaign that has passed.
        for property in &mut run.outcome.properties {
            if matches!(property.verdict, Finding::Violated | Finding::InconsistentEvidence) {
                property.verdict = Finding::NotJudged;
                property.violated = 0;
            }
        }
        run.judgement = Judgement::of(Verdict::Inconclusive);
        run.judgement.doubt(Doubt::ByChance, reason);
        run
    }

    /// Counts a run, and stores a finding if the run shows one.
    fn record_run(&mut self, run: JudgedRun) -> Result<(), String> {
        let PlannedRun { scenario, verified, .. } = run.turn;
        let second = self.status.seconds();
        let system = &self.state.scenarios[scenario].case.system;
        self.schedule.course.add_run(second, self.state.runs + 1, system, &run.outcome);
        let is_new_finding = if run.judgement.verdict == Verdict::Failed {
            self.record_failure(run)?
        } else {
            let case = self.state.scenarios[scenario].case.clone();
            let JudgedRun { outcome, judgement, .. } = &run;
            let record = RunRecord { case: &case, outcome, judgement, replay: "" };
            self.state.add_run(scenario, verified, &record);
            false
        };
        if is_new_finding || Instant::now() >= self.journal_due_at {
            self.write_journal()?;
        }
        self.status.show(&self.state);
        Ok(())
    }

    /// Counts a failed run. Returns true if it shows a new finding.
    ///
    /// Failures with the same signature are one finding: the first run creates its folder, and the next ones are only
    /// counted. As soon as there are enough runs to choose the smallest scenario from, the finding is reduced. If too
    /// many findings have a page, the failure gets only its scenario, and a line in the list of further findings.
    fn record_failure(&mut self, run: JudgedRun) -> Result<bool, String> {
        let JudgedRun { turn: PlannedRun { scenario, seed, verified }, outcome, judgement } = run;
        let (path, loaded) = self.retries.scenario(self.plan, scenario);
        let fingerprint = Some(outcome.fingerprint);
        let replay = self.plan.program.replay_command(path, loaded, seed, fingerprint);
        let case = self.state.scenarios[scenario].case.clone();
        let record =
            RunRecord { case: &case, outcome: &outcome, judgement: &judgement, replay: &replay };
        self.state.add_run(scenario, verified, &record);
        let signature = self.plan.ids.signature(&loaded.scenario, &outcome, &judgement);
        let id = signature.id();
        let further_finding = FurtherFinding::new(&signature, &record);
        let has_page = self.state.findings.iter().any(|finding| finding.signature == signature);
        let is_new = if has_page {
            // A limit belongs to its file, so the correction of one file must not close the finding of another.
            !outcome.is_failed() && !self.has_source_shown(scenario, &id)
        } else {
            !self.further_findings.contains(&further_finding)
        };
        if is_new {
            self.store_run(scenario, seed, &id)?;
        }
        let Some(index) = self.state.add_failing_run(scenario, signature, &record) else {
            self.further_findings.add(&further_finding)?;
            if self.further_findings.is_full() {
                let count = format_count((MAX_FINDINGS + MAX_LISTED) as u64, "finding");
                return Err(format!("it has {count}, which is the limit"));
            }
            return Ok(false);
        };
        let finding = &mut self.state.findings[index];
        if finding.runs > 1 {
            if finding.seeds.len() == MAX_REDUCED_RUNS {
                self.reduce_finding(index)?;
            }
            return Ok(false);
        }
        finding.known = self.schedule.earlier_findings.contains(&id);
        self.schedule.course.findings.insert(finding.id.clone(), self.status.seconds());
        let folder = findings::folder_of(&self.plan.args.out, &id);
        if path.starts_with(&folder) {
            // An earlier reduction is repeated only if its result no longer fails.
            let earlier = findings::read_finding(&folder).and_then(|it| it.found.smallest);
            let is_valid =
                |it: &Smallest| matches!(it, Smallest::Nothing(_)) || path.ends_with(SMALLEST_FILE);
            finding.smallest = earlier.filter(is_valid);
        }
        let finding = finding.clone();
        let run = KeptRun::new(outcome, judgement, replay);
        let finding_file = FindingFile { found: finding, case, run };
        findings::write_finding(self.plan, &finding_file, None)?;
        let finding = &finding_file.found;
        self.status
            .line
            .suspend(|| self.io.print_failure(&finding.id, &finding.what, &finding.replay));
        let (run, explanation) =
            findings::record_events(self.plan, &self.status, loaded, finding_file)?;
        // The reduction of real programs comes after the campaign, and may take minutes.
        let system = self.plan.program.system_of(&loaded.scenario);
        if system.profile().saves_evidence && !self.plan.args.output.quiet {
            let text = terminal::explanation(self.io.stderr_style(), &run, &explanation);
            self.status.line.suspend(|| self.io.print_note(&text));
        }
        Ok(true)
    }

    /// Returns true if the scenario with this number has shown a finding already, or a stored copy of its file has.
    fn has_source_shown(&self, number: usize, id: &str) -> bool {
        let has_shown = |number: usize| self.state.scenarios[number].findings.contains(id);
        let (path, _) = self.retries.scenario(self.plan, number);
        let mut retries = (self.plan.scenarios.len()..).zip(&self.retries.0);
        has_shown(number)
            || retries.any(|(number, retry)| {
                has_shown(number) && retry.source.as_ref().is_some_and(|it| it.is_file(path))
            })
    }

    /// Stores a scenario of the campaign with a seed in the folder of a finding, unless it comes from there.
    fn store_run(&self, number: usize, seed: u64, id: &str) -> Result<(), String> {
        let folder = findings::folder_of(&self.plan.args.out, id);
        let (path, loaded) = self.retries.scenario(self.plan, number);
        let source = match self.retries.at(self.plan, number) {
            Some(_) if path.starts_with(&folder) => return Ok(()),
            Some(retry) => retry.source.clone(),
            None => Some(Source::new(path, loaded, seed)),
        };
        store_scenario(&folder, &loaded.scenario, seed, source).map(drop)
    }

    /// Completes the folder of a finding after an interrupt. If its run had to be made again, the finding is also
    /// reduced again.
    fn complete_finding(&mut self, index: usize) -> Result<(), String> {
        let finding = &self.state.findings[index];
        let Some(scenario) = finding.seeds.first().map(|run| run.scenario) else { return Ok(()) };
        let (_, loaded) = self.retries.scenario(self.plan, scenario);
        let case = &self.state.scenarios[scenario].case;
        if !findings::complete_finding(self.plan, &self.status, finding, loaded, case)? {
            self.state.findings[index].smallest = None;
        }
        Ok(())
    }

    /// Reduces the first runs that show a finding, and keeps the smallest scenario.
    fn reduce_finding(&mut self, index: usize) -> Result<(), String> {
        let finding = &self.state.findings[index];
        if finding.smallest.is_some() || is_interrupted() {
            return Ok(());
        }
        let scenario = |number: usize| &self.retries.scenario(self.plan, number).1.scenario;
        let first_runs = finding.seeds.iter().take(MAX_REDUCED_RUNS);
        let runs: Vec<_> = first_runs.map(|run| (scenario(run.scenario), run.seed)).collect();
        let Some(smallest) = findings::reduce_finding(self.plan, &self.status, finding, &runs)?
        else {
            return Ok(());
        };
        if let Smallest::Scenario { nodes, faults, planned, .. } = &smallest {
            let id = &finding.id;
            let line = format!("{id}: reduced to {nodes} nodes and {faults} of {planned} faults\n");
            self.status.line.suspend(|| self.io.print_note(&line));
        }
        self.state.findings[index].smallest = Some(smallest);
        self.write_journal()
    }
}

/// Judges the retry of a finding. A reduced scenario exercises little, so it passes if it has run to its end and each check has
/// decided. A run that has ended at a limit or at a known failure may still have the bug.
fn judge_retry(scenario: &Scenario, outcome: &Outcome) -> Judgement {
    let judgement = judge(scenario, outcome);
    let is_decided = outcome.observed == Observed::Held
        && outcome.properties.iter().all(|property| property.verdict != Finding::Unknown);
    if judgement.verdict == Verdict::Inconclusive && is_decided {
        return Judgement::of(Verdict::Passed);
    }
    judgement
}

/// Returns a copy of the scenario for each limit that can fail a run, with only that limit.
fn with_single_limits(scenario: &Scenario) -> Vec<Scenario> {
    let can_fail = |limit: Limit<'_>| limit.bound == Bound::AtMost || is_on_measure(limit);
    let mut only_unserved = scenario.clone();
    only_unserved.expect.retain_limits(|limit| !can_fail(limit));
    let mut copies = vec![only_unserved];
    for kept in scenario.expect.limits().into_iter().filter(|limit| can_fail(*limit)) {
        let mut copy = scenario.clone();
        copy.expect.unserved = None;
        copy.expect.retain_limits(|limit| limit == kept || !can_fail(limit));
        copies.push(copy);
    }
    copies
}

/// Ends the campaign if a result could not be stored.
const fn continue_if_ok(result: &Result<(), String>) -> ControlFlow<()> {
    if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
}
