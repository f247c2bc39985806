//! `interregnum fuzz`: runs scenarios with new seeds until the budget is spent. Each finding is stored at once.
//!
//! ```text
//! planted bugs -> findings of earlier campaigns -> new seeds -> smallest scenario of each finding
//! ```
//! The journal records each step, so that a killed campaign can continue.

mod account;
mod code;
mod findings;
mod folder;
mod further_findings;
mod ids;
mod journal;
mod merge;
mod report;
mod resume;
mod retries;
mod self_test;
mod session;
mod source;
mod status;
mod stored_findings;

pub(super) use merge::merge;

use super::start_threads;
use crate::Program;
use crate::args::{CampaignSeed, FuzzArgs, ShardChoice, verbosity};
use crate::exit::{CliError, CliResult, Exit};
use crate::files::write_error;
use crate::input;
use crate::io::Io;
use crate::signals::catch_interrupts;
use crate::workload::describe_untried;
use account::{CampaignFolder, account_for};
use code::Code;
use findings::RETRY_SEEDS;
use ids::FindingIds;
use interregnum_core::Fingerprint;
use interregnum_reports::ScenarioSummary;
use interregnum_reports::fuzz::{Account, CampaignResults};
use interregnum_sim::campaign::Seeds;
use interregnum_sim::campaign::fuzz::{FuzzCampaign, Shard};
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::scenario::{ExpectedResult, Scenario};
use journal::Schedule;
use rayon::ThreadPool;
use report::report_results;
pub(super) use report::{is_merged_report, withdraw_campaign};
use retries::Retries;
use session::CampaignSession;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

/// The input of a campaign. It does not change while the campaign runs.
struct CampaignPlan<'s> {
    program: &'s Program,
    args: &'s FuzzArgs,
    paths: Vec<PathBuf>,
    /// The scenarios given by the user.
    scenarios: Vec<LoadedScenario>,
    first_seed: u64,
    shard: Shard,
    pool: ThreadPool,
    ids: FindingIds,
    /// The campaign's folder, without symbolic links.
    real_out: PathBuf,
}

/// How far a campaign has got.
struct Progress {
    state: CampaignResults,
    schedule: Schedule,
    retries: Retries,
}

pub(crate) fn fuzz(program: &Program, args: &FuzzArgs, io: &mut Io) -> CliResult {
    let mut plan = CampaignPlan::new(program, args, io)?;
    let _lock = folder::claim(&args.out)?;
    plan.real_out = args.out.canonicalize().map_err(|error| write_error(&args.out, &error))?;
    let progress = plan.load_progress(io)?;
    plan.ids.read_stored(&args.out);
    if io.handles_signals() {
        catch_interrupts();
    }
    let (mut state, schedule) = CampaignSession::begin(&plan, progress, io)?.run();
    let mut account = Account::default();
    let folder =
        CampaignFolder { path: &args.out, journal: Some((&state, &schedule)), is_counted: true };
    account_for(&folder, &schedule.set_aside, &mut account);
    state.account = account;
    let verbosity = verbosity(args.output.quiet, args.verbose);
    Ok(report_results(&state, &schedule, &args.out, args.output.format, verbosity, io))
}

fn first_seed(args: &FuzzArgs) -> u64 {
    let skipped = args.seeds.map_or(0, |seeds| seeds.first);
    // A hash, so that two numbers that follow each other, such as dates, do not give overlapping seeds.
    let hash = match args.seed {
        None => match &args.campaign {
            Some(name) => Fingerprint::of(name.as_str()),
            None => return skipped,
        },
        Some(CampaignSeed::Number(number)) => Fingerprint::of(&number),
        Some(CampaignSeed::Auto) => {
            let now = UNIX_EPOCH.elapsed().unwrap_or_default();
            Fingerprint::of(&u64::try_from(now.as_nanos()).unwrap_or_default())
        }
    };
    u64::try_from(hash.0 >> 64).unwrap_or_default().wrapping_add(skipped)
}

impl<'s> CampaignPlan<'s> {
    /// Reads the scenarios. Prints their mistakes.
    fn new(program: &'s Program, args: &'s FuzzArgs, io: &mut Io) -> Result<Self, CliError> {
        let mut scenarios = input::load_scenarios(program, &args.paths, args.output.quiet, io)?;
        // The findings of earlier campaigns are added later in any case. Here they would count as scenarios of the
        // user.
        let out = args.out.canonicalize().ok();
        let is_own_finding = |path: &Path| {
            out.as_ref()
                .is_some_and(|out| path.canonicalize().is_ok_and(|path| path.starts_with(out)))
        };
        if !scenarios.is_empty() && scenarios.iter().all(|(path, _)| is_own_finding(path)) {
            let out = args.out.display();
            let message = format!(
                "{out}: all scenarios are inside the folder for the results; use --out with another folder"
            );
            return Err(CliError::new(Exit::Nothing, message));
        }
        scenarios.retain(|(path, _)| !is_own_finding(path));
        let total = scenarios.len();
        // A campaign searches for unexpected failures, and a schedule from a search is the same with every seed.
        let can_be_fuzzed = |Scenario { expect, choices, .. }: &Scenario| {
            expect.observed == ExpectedResult::Held && choices.is_none()
        };
        scenarios.retain(|(_, loaded)| can_be_fuzzed(&loaded.scenario));
        let left_out = total - scenarios.len();
        if let Some(note) = scenarios.iter().find_map(|(_, it)| describe_untried(&it.scenario))
            && !args.output.quiet
        {
            io.print_note_line(&note);
        }
        if scenarios.is_empty() {
            let message = match left_out {
                0 => input::no_scenarios_message(program, &args.paths),
                _ => "every scenario here expects a failure or has a schedule; use `run` or `audit` for those".to_owned(),
            };
            return Err(CliError::new(Exit::Nothing, message));
        }
        if left_out > 0 && !args.output.quiet {
            io.print_note_line(&format!(
                "{left_out} of {total} scenarios left out: they expect a failure or have a schedule"
            ));
        }
        let pool = start_threads(args.jobs)?;
        let ShardChoice { shard, variable, .. } = args.shard.unwrap_or_default();
        if !args.output.quiet
            && let Some(variable) = variable
        {
            io.print_note_line(&format!("shard {shard}, chosen by {variable}"));
        }
        if args.seed == Some(CampaignSeed::Auto) && shard != Shard::WHOLE {
            return Err("all shards of a campaign need the same seeds; in place of `--seed auto`, give each the same `--campaign`, such as the id of the job".into());
        }
        let first_seed = first_seed(args);
        let (paths, scenarios): (_, Vec<_>) = scenarios.into_iter().unzip();
        let ids = FindingIds::new(&args.set_aside);
        let real_out = PathBuf::new();
        Ok(Self { program, args, paths, scenarios, first_seed, shard, pool, ids, real_out })
    }

    /// Returns the progress of the campaign: from the journal, or that of a new campaign.
    fn load_progress(&mut self, io: &mut Io) -> Result<Progress, String> {
        let (continued, mut schedule) = self.load_journal(io)?;
        let has_chaos = |index: &usize| self.scenarios[*index].scenario.chaos.is_some();
        schedule.chaos_scenarios = Some((0..self.scenarios.len()).filter(has_chaos).collect());
        schedule.ran_at = Some(SystemTime::now());
        let mut state = self.new_state();
        if let Some((earlier, retries)) = continued {
            // These fields describe the present command, and the rest is continued.
            let CampaignResults { merged, interrupted, stopped, planned, error, .. } = state;
            let planned =
                planned.map(|runs| runs.saturating_add(RETRY_SEEDS * earlier.known as u64));
            state = CampaignResults { merged, interrupted, stopped, planned, error, ..earlier };
            return Ok(Progress { state, schedule, retries });
        }
        schedule.started_at = schedule.ran_at;
        schedule.code = Some(self.present_code());
        schedule.set_aside = self.ids.set_aside.clone();
        let stored = stored_findings::list(&self.args.out);
        schedule.earlier_findings.extend(stored.iter().map(|finding| finding.name.clone()));
        for id in &self.ids.set_aside {
            let note = match stored.iter().find(|finding| account::names_finding(id, finding)) {
                Some(finding) => {
                    format!("{} is set aside, and is not retried", finding.folder.display())
                }
                None => format!(
                    "--set-aside names {id}, but {} has no such finding",
                    self.args.out.display()
                ),
            };
            self.note(&note, io);
        }
        further_findings::remove_list(&self.args.out, state.campaign);
        let mut retries = Retries::default();
        retries.add_stored(self, &mut state, &mut schedule)?;
        Ok(Progress { state, schedule, retries })
    }

    /// Returns the code under test before the first run.
    fn present_code(&self) -> Code {
        Code::new(self.program, self.args.used_paths.as_ref(), &self.real_out)
    }

    /// Adds the empty sums of a scenario to the results.
    fn add_summary(
        &self,
        state: &mut CampaignResults,
        path: &Path,
        loaded: &LoadedScenario,
        first_seed: u64,
    ) {
        let case = self.program.scenario_info(path, loaded);
        let seeds = Seeds { first: first_seed, count: 0 };
        let summary = ScenarioSummary::new(case, &loaded.scenario, seeds)
            .of_system(self.program.system_of(&loaded.scenario))
            .with_conditions(&self.program.registry, loaded);
        state.scenarios.push(summary.with_probes(&loaded.prepared.probes(), &state.scenarios));
    }

    /// Returns the state before the first run, without any retries.
    fn new_state(&self) -> CampaignResults {
        let Self { scenarios, first_seed, shard, .. } = self;
        let run_count = |Seeds { count, .. }| {
            FuzzCampaign { scenarios, first: *first_seed, seeds: count, shard: *shard }.run_count()
        };
        let mut state = CampaignResults {
            of: self.program.version.clone(),
            campaign: self.identity(self.first_seed),
            name: self.args.campaign.clone(),
            first: self.first_seed,
            shards: vec![self.shard],
            runs: 0,
            verified: 0,
            seconds: 0,
            proofs: Vec::new(),
            findings: Vec::new(),
            further: 0,
            further_file: None,
            further_findings: 0,
            scenarios: Vec::new(),
            known: 0,
            account: Account::default(),
            merged: false,
            interrupted: true,
            stopped: Vec::new(),
            planned: self.args.seeds.map(run_count),
            error: None,
        };
        for (path, loaded) in self.paths.iter().zip(scenarios) {
            self.add_summary(&mut state, path, loaded, *first_seed);
        }
        state
    }

    /// Returns a hash of everything that identifies the campaign. Its length is not part of that.
    fn identity(&self, first_seed: u64) -> Fingerprint {
        let hashes: String = self
            .scenarios
            .iter()
            .map(|loaded| format!("{}\n", source::content_hash(loaded)))
            .collect();
        let version = &self.program.version;
        Fingerprint::of(format!("{version}\n{first_seed}\n{hashes}").as_str())
    }
}
