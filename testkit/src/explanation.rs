//! Explains a failed run like the command: with its evidence, a reduced scenario and an HTML report.

use crate::failures::known_as;
use crate::interrupts::is_interrupted;
use crate::questions::answers;
use interregnum_core::Fingerprint;
use interregnum_reports::documents::{self, ReportFile};
use interregnum_reports::failure::InvestigatedFailure;
use interregnum_reports::json::{CommandResults, RunDocument};
use interregnum_reports::terminal::{self, TerminalStyle};
use interregnum_reports::{RunRecord, ScenarioInfo, ScenarioSummary, shell_quoted};
use interregnum_sim::campaign::investigation::{Investigation, save_evidence_of_failure};
use interregnum_sim::campaign::recording::save_program_evidence;
use interregnum_sim::campaign::reduction::Effort;
use interregnum_sim::campaign::{Seeds, SimulatorFailure};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::outcome::verdict::judge;
use interregnum_sim::registry::{AnySystem, LoadedScenario};
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::run::panics::with_silent_panics;
use interregnum_sim::scenario::to_formatted_json;
use rayon::ThreadPool;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs, io, thread};

const NODES_FOLDER: &str = "nodes";
const REDUCED_FILE: &str = "reduced.json";

/// Prints lines after these words at once. `cargo test` would hold `eprintln!` back until the test has failed.
struct Notes(String);

impl Monitor for Notes {
    fn is_cancelled(&self) -> bool {
        is_interrupted()
    }

    fn finished(&self, _: &Outcome) {}

    fn show_progress(&self, line: &str) {
        let _ = io::stderr().write_all(format!("{}: {line}\n", self.0).as_bytes());
    }
}

/// Returns the message of a failed test, and writes its files.
pub(crate) fn explain(
    system: &dyn AnySystem,
    loaded: &LoadedScenario,
    failed: &Outcome,
    known: &[&'static str],
    effort: Effort,
    pool: &ThreadPool,
) -> String {
    let scenario = &loaded.scenario;
    let test = test_name();
    let folder = folder_of(&test, loaded, failed.seed);
    let case = &ScenarioInfo::new(&test, scenario, loaded.hash);
    let judgement = &judge(scenario, failed);
    let replay = &replay_command(&test, failed.seed);
    let mut summary = ScenarioSummary::new(case.clone(), scenario, Seeds::one(failed.seed));
    summary.add_run(&RunRecord { case, outcome: failed, judgement, replay });
    let notes = Notes(format!("test `{test}`"));
    if system.profile().saves_evidence && effort != Effort::NONE {
        // The reduction of real programs may take minutes.
        let mut first_look = Investigation::new(system, scenario, &notes);
        first_look.effort = Effort::NONE;
        let run = &mut summary.kept[0];
        let examination =
            with_silent_panics(|| first_look.examine_original(&run.to_investigate(system)));
        let original = InvestigatedFailure::new(examination, run);
        let text = terminal::explanation(TerminalStyle::PLAIN, original.run, &original.explanation);
        notes.show_progress(&format!("the run before its reduction:\n{text}"));
    }
    let mut investigation = Investigation::new(system, scenario, &notes);
    investigation.reduces = true;
    investigation.records = true;
    investigation.effort = effort;
    investigation.pool = Some(pool);
    // Its runs repeat a panic of the machine hundreds of times.
    let run = &mut summary.kept[0];
    let mut examination =
        with_silent_panics(|| investigation.investigate(&run.to_investigate(system)));
    // A reduction keeps the signature, which a known failure may share.
    if let Some(Ok(reduced)) = &examination.reduction
        && !known_as(known, &reduced.outcome).is_empty()
    {
        investigation.reduces = false;
        examination = with_silent_panics(|| investigation.investigate(&run.to_investigate(system)));
    }
    let mut failure = InvestigatedFailure::new(examination, run);
    failure.set_reduced_file(&folder.join(REDUCED_FILE));
    let mut evidence = String::new();
    if system.profile().saves_evidence {
        let nodes = folder.join(NODES_FOLDER);
        let saved = save_evidence_of_failure(
            system,
            scenario,
            failed,
            failure.explained_reduction(),
            &nodes,
        );
        evidence = describe_evidence(&nodes, saved);
    }
    let explained = failure.explained_reduction();
    let answers = match explained {
        Some(reduced) => answers(system, &reduced.scenario, &reduced.outcome),
        None => answers(system, scenario, failed),
    };
    let InvestigatedFailure { run, explanation, reduced, .. } = failure;
    // `#[should_panic(expected = ...)]` must find each phrase, wherever a row would break.
    let style = TerminalStyle::PLAIN.unwrapped();
    let mut message = terminal::explained_failure(style, run, &explanation);
    if reduced.as_ref().is_some_and(|it| it.gave_up) && !is_interrupted() {
        message +=
            &format!("  To reduce it further, set {}={}.\n", Effort::VARIABLE, effort.raised());
    }
    message += &answers;
    summary.add_explanations([explanation]);
    let reduced = reduced.map(|reduced| to_formatted_json(&reduced.scenario));
    let reduced = reduced.map(|text| ReportFile { path: REDUCED_FILE.to_owned(), text });
    match write_files(&folder, summary, reduced) {
        Ok(()) => {
            format!("{message}  The report: {}\n{evidence}", folder.join("index.html").display())
        }
        Err(error) => {
            format!("{message}  No files were written to {}: {error}\n", folder.display())
        }
    }
}

/// Returns the message for a run with real programs that could not be simulated, and saves what they have left.
pub(crate) fn explain_refusal(loaded: &LoadedScenario, refusal: &SimulatorFailure) -> String {
    let test = test_name();
    let folder = folder_of(&test, loaded, refusal.seed);
    let nodes = folder.join(NODES_FOLDER);
    let evidence = describe_evidence(
        &nodes,
        save_program_evidence(&*loaded.prepared, refusal.seed, &nodes, None),
    );
    format!("{refusal}\n  To repeat it: {}\n{evidence}", replay_command(&test, refusal.seed))
}

/// Returns the line that names the folder with the logs and files of real programs.
fn describe_evidence(folder: &Path, saved: io::Result<()>) -> String {
    match saved {
        Ok(()) => format!("  The logs and files of the nodes: {}\n", folder.display()),
        Err(error) => format!("  No logs were written to {}: {error}\n", folder.display()),
    }
}

/// Returns the name of the running test, which is that of its thread. It is empty outside of a test.
fn test_name() -> String {
    thread::current().name().filter(|name| *name != "main").unwrap_or_default().to_owned()
}

fn assignment(name: &str) -> Option<String> {
    Some(format!("{name}={} ", shell_quoted(Path::new(&env::var_os(name)?))))
}

fn replay_command(test: &str, seed: u64) -> String {
    let others: String =
        ["INTERREGNUM_BUG", "INTERREGNUM_SCENARIO"].into_iter().filter_map(assignment).collect();
    format!("INTERREGNUM_SEED={seed:#x} {others}cargo test {test}").trim_end().to_owned()
}

/// Returns `target/debug` or its like, unless the running test has been moved out of it.
#[must_use]
pub fn build_folder() -> Option<PathBuf> {
    // Cargo writes a test to `build/PACKAGE/HASH/out/NAME` in that folder.
    let program = env::current_exe().ok()?;
    let packages = program.ancestors().nth(4).filter(|folder| folder.ends_with("build"))?;
    Some(packages.parent()?.to_owned())
}

/// Returns a folder that no other test uses.
fn folder_of(test: &str, loaded: &LoadedScenario, seed: u64) -> PathBuf {
    let failures = match build_folder() {
        Some(build) => build.join("interregnum-failures"),
        // All users share the temporary folder, and one cannot write into the folders of another.
        None => env::temp_dir().join(format!("interregnum-failures-{}", std::process::id())),
    };
    let program = env::current_exe().unwrap_or_default();
    let test: String = test.replace("::", "-").chars().take(100).collect();
    let name = format!("{test}-{seed:#x}-{:.8}", loaded.hash.to_string());
    failures.join(program.file_stem().unwrap_or_default()).join(name)
}

fn write_files(
    folder: &Path,
    summary: ScenarioSummary,
    reduced: Option<ReportFile>,
) -> io::Result<()> {
    let results =
        CommandResults { summaries: &[summary], interrupted: false, error: None, doubts: &[] };
    let version = env!("CARGO_PKG_VERSION");
    let json = RunDocument::begin(Vec::new(), version)?.end(&results)?;
    let text = String::from_utf8_lossy(&json).into_owned();
    let json = ReportFile { path: "results.json".to_owned(), text };
    // The earlier scenario may have been edited, or reduced with more work.
    if let Some(new) = &reduced
        && let Ok(earlier) = fs::read_to_string(folder.join(REDUCED_FILE))
        && earlier != new.text
    {
        let hash = Fingerprint::of(earlier.as_str()).to_string();
        fs::write(folder.join(format!("reduced-{hash:.8}.json")), earlier)?;
    }
    for file in reduced.into_iter().chain([json]).chain(documents::of_run(&results, None, version)?)
    {
        let path = folder.join(&file.path);
        let unfinished = path.with_extension(std::process::id().to_string());
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(&unfinished, file.text)?;
        fs::rename(unfinished, path)?;
    }
    Ok(())
}
