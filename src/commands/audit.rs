//! `interregnum audit`: runs the systems with planted bugs, and checks that each bug is caught.

use super::{explore, start_threads};
use crate::args::{AuditArgs, DEFAULT_MEMORY_MIB, ExploreArgs, Format, ResultFormat};
use crate::exit::{CliError, CliResult, Exit};
use crate::io::Io;
use crate::output::regression_store::RegressionStore;
use crate::output::{github_summary, report_folder};
use crate::program::{Program, SOUND_OPTION};
use crate::progress::RunProgress;
use crate::signals::is_interrupted;
use interregnum_reports::audit::{AuditResults, AuditedBug};
use interregnum_reports::diagnostic::format_problems;
use interregnum_reports::failure::InvestigatedFailure;
use interregnum_reports::{documents, github, junit, terminal};
use interregnum_sim::campaign::audit::{
    BugTrial, CatchResult, PrepareBugError, PreparedBug, try_planted_bug,
};
use interregnum_sim::campaign::cause::{Cause, find_cause};
use interregnum_sim::campaign::file_names::plain_name;
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::campaign::{Seeds, SimulatorFailure};
use interregnum_sim::check::{BugExemption, PlantedBug};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::registry::{AnySystem, LoadedScenario, load_scenario};
use interregnum_sim::scenario::nearest_name;
use rayon::ThreadPool;
use std::path::{Path, PathBuf};

/// A planted bug with its scenario, ready to run. Without a scenario, the bug is reported as untried.
struct Candidate<'p> {
    system: &'p dyn AnySystem,
    bug: &'static PlantedBug,
    prepared: Option<PreparedBug>,
}

/// Runs `audit --explore`: searches every order of events for each planted bug that has bounds for a search.
fn search_for_bugs(program: &Program, args: &AuditArgs, io: &mut Io) -> CliResult {
    let format = match args.output.format {
        ResultFormat::Human => Format::Human,
        ResultFormat::Json => Format::Json,
        ResultFormat::Junit | ResultFormat::Github => {
            return Err("a search has no such format; use --format human or json".into());
        }
    };
    let (candidates, _) = choose_bugs(program, args, io)?;
    let mut searchable = Vec::new();
    let total = candidates.len();
    for Candidate { bug, .. } in candidates {
        let Some(text) = bug.search else { continue };
        match load_scenario(text.as_bytes(), &program.registry) {
            Ok(loaded) => searchable.push((PathBuf::from(bug.id), loaded)),
            Err(problems) => {
                for problem in problems {
                    io.print_error(&format!("{}: {}", bug.id, problem.message));
                }
                return Err(CliError::PRINTED);
            }
        }
    }
    let skipped = total - searchable.len();
    if skipped > 0 && !args.output.quiet {
        io.print_note(&format!(
            "{skipped} of {total} planted bugs are not searched for: no small search is known that finds them\n"
        ));
    }
    let args = ExploreArgs {
        paths: Vec::new(),
        deep: false,
        unreduced: false,
        without: args.without.clone(),
        depth: None,
        states: None,
        memory: DEFAULT_MEMORY_MIB,
        jobs: args.jobs,
        out: args.out.clone(),
        format,
        quiet: args.output.quiet,
    };
    explore::search(program, &args, &searchable, io)
}

/// Tries the chosen planted bugs one after the other. For each, a scenario with the bug is run until it fails. Then its
/// sound twin, the same scenario without the bug, must pass, and so must the reduced run without the bug. An interrupt or
/// an error of the simulator ends the audit, but the results so far are still reported.
pub(crate) fn audit(program: &Program, args: &AuditArgs, io: &mut Io) -> CliResult {
    if args.explore {
        return search_for_bugs(program, args, io);
    }
    let (candidates, exempt) = choose_bugs(program, args, io)?;
    if args.seeds == 0 {
        let message = "an audit needs at least one seed; use --seeds 1 or more";
        return Err(CliError::new(Exit::Nothing, message));
    }
    let pool = start_threads(args.jobs)?;
    let regressions = args.out.as_deref().map(RegressionStore::open).transpose()?;
    let progress = RunProgress::for_bugs(io, candidates.len() as u64, args.output.quiet);
    let exempt = exempt.iter().map(Into::into).collect();
    let mut audit = AuditResults { of: program.version.clone(), exempt, ..AuditResults::default() };
    let mut session = AuditSession { program, args, pool, progress, regressions, io };
    for candidate in candidates {
        if is_interrupted() || session.io.is_stdout_unusable() {
            audit.interrupted = true;
            break;
        }
        match session.try_bug(&candidate) {
            Ok(audited) => audit.rows.push(audited),
            Err((error, replay)) => {
                audit.error = Some(format!("internal error: {}: {error}", candidate.bug.id));
                session.io.print_note(&format!("{replay}\n"));
                break;
            }
        }
        session.progress.finish_bug();
    }
    audit.interrupted |= is_interrupted();
    session.report_results(&audit);
    Ok(Exit::of_verdict(audit.verdict()))
}

type ChosenBugs<'p> = (Vec<Candidate<'p>>, Vec<BugExemption>);

/// Returns the planted bugs that `args` choose, with their scenarios, and the chosen exemptions.
fn choose_bugs<'p>(
    program: &'p Program,
    args: &AuditArgs,
    io: &mut Io,
) -> Result<ChosenBugs<'p>, CliError> {
    let system_ids: Vec<_> = program.registry.iter().map(AnySystem::id).collect();
    let unknown_system = |id| unknown_name_error("system", id, &system_ids);
    let systems = match args.system.as_deref() {
        Some(id) => vec![program.registry.find(id).ok_or_else(|| unknown_system(id))?],
        None => program.registry.iter().collect(),
    };
    let ids = |system: &&dyn AnySystem| {
        let exempt = system.exempt().iter().map(|exempt| exempt.id);
        system.mutants().iter().map(|bug| bug.id).chain(exempt).collect::<Vec<_>>()
    };
    let known: Vec<_> = systems.iter().flat_map(ids).collect();
    if let Some(id) = args.planted_bugs.iter().find(|id| !known.contains(&id.as_str())) {
        return Err(unknown_name_error("planted bug", id, &known));
    }
    let is_chosen_bug = |id: &str| {
        args.planted_bugs.is_empty() || args.planted_bugs.iter().any(|chosen| chosen == id)
    };
    let mut candidates = Vec::new();
    let mut exempt = Vec::new();
    let mut has_invalid = false;
    for system in systems {
        exempt.extend(system.exempt().iter().filter(|exempt| is_chosen_bug(exempt.id)));
        for bug in system.mutants().iter().filter(|bug| is_chosen_bug(bug.id)) {
            let prepared = match PreparedBug::new(&program.registry, bug) {
                Ok(prepared) => Some(prepared),
                Err(PrepareBugError::NoScenario) => None,
                Err(PrepareBugError::Unreadable(text, problems)) => {
                    let style = io.stderr_style();
                    io.print_note(&format_problems(style, bug.id, text.as_bytes(), &problems));
                    has_invalid = true;
                    continue;
                }
                Err(PrepareBugError::PlantsAnother(other)) => {
                    let id = bug.id;
                    let other = other.as_deref().unwrap_or("nothing");
                    io.print_error(&format!(
                        "{id}: its scenario plants {other}; its `mutant` must be {id}"
                    ));
                    has_invalid = true;
                    continue;
                }
            };
            candidates.push(Candidate { system, bug, prepared });
        }
    }
    if has_invalid { Err(CliError::PRINTED) } else { Ok((candidates, exempt)) }
}

/// Returns the error for the unknown name of a system or a planted bug, with a hint.
fn unknown_name_error(kind: &str, id: &str, known: &[&str]) -> CliError {
    /// With more names than this, the error message gives only an example.
    const MAX_LISTED: usize = 24;
    let hint = match nearest_name(id, known.iter().copied()) {
        Some(near) => format!("did you mean `{near}`?"),
        None if known.len() > MAX_LISTED => format!(
            "there are {}, such as `{}`; `scenario list scenarios/audit` shows them",
            known.len(),
            known[0]
        ),
        None => format!("known: {}", known.join(", ")),
    };
    format!("unknown {kind} `{}`; {hint}", id.escape_debug()).into()
}

/// One execution of the command.
struct AuditSession<'s> {
    program: &'s Program,
    args: &'s AuditArgs,
    pool: ThreadPool,
    progress: RunProgress,
    regressions: Option<RegressionStore>,
    io: &'s mut Io,
}

impl AuditSession<'_> {
    /// Tries one planted bug. An error comes with the command line that reproduces it.
    fn try_bug(
        &mut self,
        candidate: &Candidate<'_>,
    ) -> Result<AuditedBug, (SimulatorFailure, String)> {
        let bug = candidate.bug;
        let Some(prepared) = &candidate.prepared else { return Ok(AuditedBug::untried(bug)) };
        let command = |loaded: &LoadedScenario, seed, fingerprint| {
            self.program.replay_command(Path::new(bug.id), loaded, seed, fingerprint)
        };
        let seeds = Seeds { first: 0, count: self.args.seeds };
        let with_command = |failure: SimulatorFailure| {
            let replay = command(&prepared.planted, failure.seed, None);
            (failure, replay)
        };
        let mut trial =
            try_planted_bug(prepared, seeds, &self.pool, &self.progress).map_err(with_command)?;
        self.check_cause(candidate.system, prepared, &mut trial).map_err(with_command)?;
        let case = self.program.scenario_info(Path::new(bug.id), &prepared.planted);
        let planted_command = |failed: Option<&Outcome>| match failed {
            Some(failed) => command(&prepared.planted, failed.seed, Some(failed.fingerprint)),
            None => command(&prepared.planted, 0, None),
        };
        let sound_command = |failed: &Outcome| {
            command(&prepared.sound, failed.seed, Some(failed.fingerprint)) + SOUND_OPTION
        };
        let mut audited = AuditedBug::tried(bug, case, trial, planted_command, sound_command);
        // Printed first, so that the result is known even if the slow steps below are killed.
        self.print_failure(&audited);
        self.investigate(candidate.system, prepared, &mut audited);
        Ok(audited)
    }

    /// Takes the credit for a failure away from the planted bug, if the reduced run also fails without it.
    fn check_cause(
        &mut self,
        system: &dyn AnySystem,
        bug: &PreparedBug,
        trial: &mut BugTrial,
    ) -> Result<(), SimulatorFailure> {
        let Some(failed) = &trial.failed else { return Ok(()) };
        if !trial.is_passed() {
            return Ok(());
        }
        let effort = self.args.reduction.effort;
        match find_cause(
            system,
            &bug.planted.scenario,
            failed,
            effort,
            &self.progress,
            &self.progress,
        )? {
            None => trial.catch = CatchResult::Inconclusive,
            Some(Cause::PlantedBug) => {}
            Some(Cause::TrueBug(_)) => {
                trial.catch = CatchResult::NeverDeviated;
                let note = format!(
                    "{}: the reduced run also fails without this planted bug, so the system or a check has a true bug; \
                     to see it, add --out, and remove `mutant` from the reduced scenario",
                    bug.planted_bug.id
                );
                self.progress.line.suspend(|| self.io.print_note_line(&note));
            }
        }
        Ok(())
    }

    /// Reduces and records the failed run for a report. If the sound twin failed, takes its run, which is the worse problem.
    /// The results of an audit have no place for the explanation, so its page is made from the recording.
    fn investigate(&mut self, system: &dyn AnySystem, bug: &PreparedBug, audited: &mut AuditedBug) {
        let twin = audited.twin.as_mut().and_then(|twin| twin.failed.as_mut());
        let (loaded, suffix) =
            if twin.is_some() { (&bug.sound, "-sound") } else { (&bug.planted, "") };
        let (Some(store), Some(run)) = (&mut self.regressions, twin.or(audited.failed.as_mut()))
        else {
            return;
        };
        let mut investigation = Investigation::new(system, &loaded.scenario, &self.progress);
        investigation.reduces = true;
        investigation.effort = self.args.reduction.effort;
        investigation.records = true;
        investigation.explains_original = true;
        let examination = investigation.investigate(&run.to_investigate(system));
        let mut failure = InvestigatedFailure::new(examination, run);
        let name = plain_name(bug.planted_bug.id) + suffix;
        self.progress.line.suspend(|| store.store(&mut failure, &loaded.scenario, &name, self.io));
        audited.reduced = run.reduction.as_ref().map(|reduction| reduction.file.clone());
    }

    /// Prints a planted bug that did not pass, if more bugs follow.
    fn print_failure(&mut self, audited: &AuditedBug) {
        if audited.verdict() != Verdict::Failed {
            return;
        }
        self.progress.record_failure();
        if let Some(replay) = audited.twin_replay().or(audited.replay.as_deref())
            && self.progress.has_many()
        {
            self.progress
                .line
                .suspend(|| self.io.print_failure(&audited.bug.id, &audited.result_text(), replay));
        }
    }

    /// Writes the report if `--out` is given, and prints the results, even if the report cannot be written.
    fn report_results(self, audit: &AuditResults) {
        let Self { args, progress, regressions, io, .. } = self;
        progress.line.clear();
        let json = audit.document().unwrap_or_default();
        let page = args.out.as_deref().map(|out| {
            let documents = documents::of_audit(audit);
            report_folder::write_report(out, "audit.json", &json, documents, io)
        });
        // It holds the lock of the folder.
        drop(regressions);
        if !args.output.quiet
            && let Some(Ok(page)) = &page
        {
            io.print_report_path(page);
        }
        match args.output.format {
            ResultFormat::Human => io.print(&terminal::audit(io.style(), audit, args.output.quiet)),
            ResultFormat::Json => io.print(&json),
            ResultFormat::Junit => io.print(&junit::of_audit(audit).unwrap_or_default()),
            ResultFormat::Github => {
                let summary = |max_bytes| github::audit_summary(audit, max_bytes);
                let heading = github::heading("audit", audit.verdict(), audit.error.is_some());
                github_summary::publish(io, &heading, summary, &github::audit_annotations(audit));
            }
        }
        if audit.rows.is_empty() && audit.error.is_none() && !audit.interrupted {
            io.print_error(
                "no planted bug to try here; without SYSTEM and --mutant, all are tried",
            );
        }
        if let Some(Err(error)) = page {
            io.fail(Exit::Usage, &error);
        }
        if audit.interrupted {
            io.fail(Exit::INTERRUPTED, "interrupted; the results so far are kept");
        }
        if let Some(error) = &audit.error {
            io.fail(Exit::Internal, error);
        }
    }
}
