//! `interregnum replay`: repeats one run exactly, and prints its trace.

mod cores;
mod inputs;
mod nodes;
mod questions;
mod trace_printer;

use crate::args::{DEFAULT_SEED, ReplayArgs, TraceFormat, default_seed};
use crate::exit::{CliError, CliResult, Exit};
use crate::input;
use crate::io::Io;
use crate::program::{Program, SOUND_OPTION};
use crate::progress::RunProgress;
use crate::version::Version;
use interregnum_core::Fingerprint;
use interregnum_reports::failure::InvestigatedFailure;
use interregnum_reports::terminal::{detailed_explanation, hint_at_details, whole_story};
use interregnum_reports::{
    KeptRun, RunRecord, ScenarioInfo, ScenarioSummary, format_number, format_time, terminal,
};
use interregnum_sim::campaign::audit::load_without_bug;
use interregnum_sim::campaign::investigation::Investigation;
use interregnum_sim::campaign::recording::program_evidence::EvidenceRequest;
use interregnum_sim::campaign::recording::trace_window;
use interregnum_sim::campaign::{Seeds, run_checked};
use interregnum_sim::check::common::REPEATABLE;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::record::chronicle::Chronicle;
use interregnum_sim::registry::{AnySystem, LoadedScenario};
use interregnum_sim::run::monitor::{Cancelled, Chronicler, Monitor};
use interregnum_sim::run::panics::describe_panic;
use interregnum_sim::scenario::replay_hash;
use interregnum_sim::system::profile::PROGRAMS_SYSTEM;
use nodes::{Nodes, SelectedNodes};
use questions::AskedRun;
use serde::Serialize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use trace_printer::TracePrinter;

const VERDICT_FOLLOWS: &str = "the verdict that follows is that of the new run";

pub(crate) fn replay(program: &Program, args: &ReplayArgs, io: &mut Io) -> CliResult {
    let path = args.path.display();
    let selects_lines = args.from.is_some() || args.until.is_some() || !args.nodes.is_empty();
    if args.steps && selects_lines && !args.question.is_asked() {
        return Err("--steps prints the whole story, so omit --node, --from and --until".into());
    }
    let mut loaded = input::load_scenario(program, &args.path, io).ok_or(CliError::PRINTED)?;
    if args.sound {
        let sound = without_planted_bug(program, &loaded);
        loaded = sound.map_err(|reason| format!("{path}: {reason}; omit --sound"))?;
    }
    if let Some(reason) = reason_to_refuse(program, args, &loaded) {
        io.print_error_lines(&reason);
        return Err(CliError::PRINTED);
    }
    let other_version = args.of.as_ref().filter(|version| **version != program.version);
    if let Some(version) = other_version {
        io.print_error_lines(&[
            describe_other_version(program, version),
            VERDICT_FOLLOWS.to_owned(),
        ]);
    }
    let seed = match args.seed.or(loaded.scenario.seed.map(|seed| seed.0)) {
        Some(seed) => seed,
        None => default_seed()?.unwrap_or(DEFAULT_SEED),
    };
    let system = program.system_of(&loaded.scenario);
    let nodes = Nodes::of(system, &loaded.scenario);
    let selected = nodes.select(&args.nodes)?;
    let selected_ids = selected.ids.iter().copied().collect();
    let wanted_cores = cores::wanted_cores(args, system, &nodes)?;
    let monitor = ReplayMonitor {
        progress: RunProgress::new(io, 1, args.quiet || prints_trace(args)),
        is_output_unusable: AtomicBool::new(false),
    };
    let chronicler = Chronicler::new(&monitor);
    let result = trace_run(args, &loaded, seed, selected, &monitor, &chronicler, io);
    let chronicle = chronicler.into_chronicle();
    match result {
        Ok(Ok(mut outcome)) => {
            // If the fingerprint differs from the expected one, the run is made twice more. If these two runs differ, the
            // system is not deterministic, and that is the failure to report.
            if args.fingerprint.is_some_and(|expected| expected != outcome.fingerprint)
                && other_version.is_none()
                && let Ok(Some(checked)) =
                    run_checked(&*loaded.prepared, outcome.seed, true, &monitor)
                && is_unrepeatable(&checked)
            {
                outcome = checked;
            }
            let run =
                ReplayedRun { loaded: &loaded, outcome: &outcome, chronicle: chronicle.as_ref() };
            let is_other_run = other_version.is_some()
                || report_changed_files(args, system, &loaded, &outcome, io);
            if args.question.is_asked() {
                let asked = AskedRun { args, system, nodes: selected_ids, monitor: &monitor };
                let exit = asked.answer(&loaded, &outcome, io)?;
                let exit = difference(program, args, system, &outcome, io).unwrap_or(exit);
                return Ok(if is_other_run { Exit::Usage } else { exit });
            }
            let request = cores::request(args, &outcome, wanted_cores)?;
            let exit = print_result(program, args, run, &monitor.progress, request.as_ref(), io);
            if let Some(request) = request {
                cores::save(&request, &loaded, outcome.seed, io)?;
            }
            Ok(if is_other_run { Exit::Usage } else { exit })
        }
        // Nothing was wrong with the run until then.
        Ok(Err(_)) if io.is_stdout_unusable() => Ok(Exit::Passed),
        Ok(Err(Cancelled { at, events })) => {
            let at = format_time(at.0);
            let events = format_number(events);
            let message = format!(
                "interrupted at {at} of virtual time, after {events} events; \
                 the same command starts from the beginning"
            );
            Err(CliError::new(Exit::INTERRUPTED, message))
        }
        Err(panic) => {
            let what = if program.may_refuse_runs() {
                "this cannot be simulated"
            } else {
                "internal error"
            };
            let message = format!("{what}: {}", describe_panic(&*panic));
            Err(CliError::new(Exit::Internal, message))
        }
    }
}

fn prints_trace(args: &ReplayArgs) -> bool {
    !args.steps && !args.question.is_asked()
}

/// Makes the run and prints its trace. Completes the document even if the run fails.
fn trace_run(
    args: &ReplayArgs,
    loaded: &LoadedScenario,
    seed: u64,
    nodes: SelectedNodes,
    monitor: &ReplayMonitor,
    chronicler: &Chronicler<'_>,
    io: &mut Io,
) -> TraceResult {
    if !prints_trace(args) {
        return catch_unwind(AssertUnwindSafe(|| loaded.prepared.run_until(seed, chronicler)));
    }
    let mut printer = TracePrinter::begin(args, nodes, io, &monitor.is_output_unusable);
    let run = || loaded.prepared.trace_until(seed, &mut printer, chronicler);
    let result = catch_unwind(AssertUnwindSafe(run));
    printer.end(result.as_ref().ok().and_then(|run| run.as_ref().ok()));
    result
}

/// Returns true if the run failed because it was different when it was repeated.
fn is_unrepeatable(outcome: &Outcome) -> bool {
    outcome.violation.as_ref().is_some_and(|violation| violation.invariant == REPEATABLE.id)
}

/// The outcome of a run, or the panic that ended it.
type TraceResult = std::thread::Result<Result<Outcome, Cancelled>>;

/// Ends a replay after a signal, or when standard output can no longer be written.
struct ReplayMonitor {
    progress: RunProgress,
    is_output_unusable: AtomicBool,
}

impl Monitor for ReplayMonitor {
    fn is_cancelled(&self) -> bool {
        self.progress.is_cancelled() || self.is_output_unusable.load(Ordering::Relaxed)
    }

    fn finished(&self, _: &Outcome) {}
}

/// Returns the same scenario without its planted bug: the sound twin.
fn without_planted_bug(
    program: &Program,
    loaded: &LoadedScenario,
) -> Result<LoadedScenario, &'static str> {
    if loaded.scenario.mutant.is_none() {
        return Err("it has no planted bug, so there is no sound twin");
    }
    load_without_bug(&program.registry, loaded).ok_or("it cannot run without its planted bug")
}

fn describe_other_version(program: &Program, run_version: &str) -> String {
    program.version_parts().describe_change_since(&Version::parse(run_version), &program.name)
}

/// Names the files of this computer that have changed since the original run. Returns true if this is another run.
fn report_changed_files(
    args: &ReplayArgs,
    system: &dyn AnySystem,
    loaded: &LoadedScenario,
    outcome: &Outcome,
    io: &mut Io,
) -> bool {
    let Some(expected) = args.fingerprint.filter(|_| system.profile().reads_host_files) else {
        return false;
    };
    if expected == outcome.fingerprint {
        for line in inputs::harmless_changes(loaded, outcome.seed, expected) {
            io.print_note_line(&line);
        }
    } else if !is_unrepeatable(outcome) {
        let mut lines = vec![describe_difference(outcome, expected)];
        lines.extend(inputs::possible_causes(loaded, outcome.seed, expected));
        lines.push(VERDICT_FOLLOWS.to_owned());
        io.print_error_lines(&lines);
        return true;
    }
    false
}

fn describe_difference(outcome: &Outcome, expected: Fingerprint) -> String {
    format!(
        "this is not the same run: its fingerprint is {}, expected {expected}",
        outcome.fingerprint
    )
}

/// Explains why this version, or this file, cannot repeat the run.
fn reason_to_refuse(
    program: &Program,
    args: &ReplayArgs,
    loaded: &LoadedScenario,
) -> Option<Vec<String>> {
    // A user who has mended a program wants to see the new result. Its hashes follow the slash.
    let has_other_code = |version: &&String| match loaded.scenario.system == PROGRAMS_SYSTEM {
        true => version.split('/').next() != program.version.split('/').next(),
        false => **version != program.version,
    };
    if let Some(run_version) = args.of.as_ref().filter(has_other_code) {
        return Some(vec![
            format!(
                "{}, so this would be another run",
                describe_other_version(program, run_version)
            ),
            "build that version, or omit --of and --fingerprint to see the result of this one"
                .to_owned(),
        ]);
    }
    let hash = replay_hash(&loaded.scenario).to_string();
    let expected_hash = args.scenario.as_deref()?;
    // Stored results, and the lines of earlier releases, have the plain hash.
    if hash.starts_with(expected_hash) || loaded.hash.to_string().starts_with(expected_hash) {
        return None;
    }
    let path = args.path.display();
    let hash = &hash[..expected_hash.len()];
    Some(vec![
        format!(
            "{path} has changed since that run: its hash was {expected_hash}, now it is {hash}"
        ),
        "restore the file, or omit --scenario and --fingerprint to run it as it is now".to_owned(),
    ])
}

struct ReplayedRun<'r> {
    loaded: &'r LoadedScenario,
    outcome: &'r Outcome,
    chronicle: Option<&'r Chronicle>,
}

/// Prints the result, and checks that it is the same run.
fn print_result(
    program: &Program,
    args: &ReplayArgs,
    ReplayedRun { loaded, outcome, chronicle }: ReplayedRun<'_>,
    progress: &RunProgress,
    evidence: Option<&EvidenceRequest>,
    io: &mut Io,
) -> Exit {
    let judgement = judge(&loaded.scenario, outcome);
    let case = ScenarioInfo::new(&args.path.display().to_string(), &loaded.scenario, loaded.hash);
    let fingerprint = Some(outcome.fingerprint);
    let mut replay = program.replay_command(&args.path, loaded, outcome.seed, fingerprint);
    if args.sound {
        replay.push_str(SOUND_OPTION);
    }
    let record = RunRecord { case: &case, outcome, judgement: &judgement, replay: &replay };
    let system = program.system_of(&loaded.scenario);
    let seeds = Seeds::one(outcome.seed);
    let mut summary = ScenarioSummary::new(case.clone(), &loaded.scenario, seeds).of_system(system);
    summary.add_run(&record);
    summary.add_measures(outcome);
    if let Some(chronicle) = chronicle {
        summary.tell_story(chronicle);
    }
    if system.profile().affords_further_runs {
        summary.complete_story(false, &|outcome, window| {
            trace_window(&*loaded.prepared, outcome, window, progress)
        });
    }
    let style = io.style();
    let mut investigation = Investigation::new(system, &loaded.scenario, progress);
    investigation.effort = args.reduction.effort;
    investigation.evidence = evidence;
    if args.format == TraceFormat::Json {
        let _ = serde_json::to_writer(&mut *io, &ResultLine { run: &record });
        io.print("\n");
    } else if args.steps && outcome.violation.is_none() {
        let print = if args.verbose { terminal::summary } else { whole_story };
        io.print(&print(style, &summary));
    } else if args.steps {
        // The steps must belong to the same run as the saved files.
        let is_unexpected = judgement.verdict == Verdict::Failed;
        investigation.reduces =
            is_unexpected && loaded.scenario.chaos.is_some() && evidence.is_none();
        let mut run = KeptRun::new(outcome.clone(), judgement, replay);
        let pool = rayon::ThreadPoolBuilder::new().build().ok();
        let mut investigation = investigation;
        investigation.pool = pool.as_ref();
        let examination = investigation.investigate(&run.to_investigate(system));
        let failure = InvestigatedFailure::new(examination, &mut run);
        if args.verbose {
            io.print(&detailed_explanation(style, failure.run, &failure.explanation));
        } else {
            io.print(&terminal::explanation(style, failure.run, &failure.explanation));
            io.print(&hint_at_details(style, &failure.explanation));
        }
        if progress.is_cancelled() {
            io.print_error("interrupted; steps may be missing");
        }
    } else if args.format == TraceFormat::Human {
        summary.explain_runs(|run| investigation.investigate(&run.to_investigate(system)));
        let print = if args.verbose { terminal::summary } else { terminal::brief_summary };
        let text = print(style, &summary);
        let fingerprint = outcome.fingerprint;
        io.print(&format!(
            "{}fingerprint {fingerprint}\n{text}",
            if args.quiet { "" } else { "\n" }
        ));
    }
    difference(program, args, system, outcome, io).unwrap_or(Exit::of_verdict(summary.verdict()))
}

/// Reports if the run is not the expected one, unless that has another explanation. It is an internal error only if the
/// version identifies all code of the run. Otherwise the code of the systems has probably changed.
fn difference(
    program: &Program,
    args: &ReplayArgs,
    system: &dyn AnySystem,
    outcome: &Outcome,
    io: &mut Io,
) -> Option<Exit> {
    let expected = args.fingerprint.filter(|expected| *expected != outcome.fingerprint)?;
    if is_unrepeatable(outcome) || system.profile().reads_host_files {
        return None;
    }
    let seed = outcome.seed;
    let message = describe_difference(outcome, expected);
    let version = program.version_parts();
    if version.is_exact() {
        io.print_error_lines(&[
            format!("internal error: {message}"),
            format!(
                "each seed has its own fingerprint: if {seed:#x} is not the seed of the original run, this is no error"
            ),
        ]);
        return Some(Exit::Internal);
    }
    let cause = format!(
        "the code has changed since that run although {} is still version {}, or {seed:#x} is not its seed",
        program.name, version.command
    );
    io.print_error_lines(&[message, cause]);
    Some(Exit::Usage)
}

/// The last line of a JSON trace.
#[derive(Serialize)]
struct ResultLine<'r> {
    run: &'r RunRecord<'r>,
}
