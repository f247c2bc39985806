//! Finds and reads scenarios: files on disk, and those that are built in.

pub(crate) mod built_in;
pub(crate) mod module;
pub(crate) mod programs;

use crate::Program;
use crate::exit::CliError;
use crate::files::plain_io_error;
use crate::io::Io;
use crate::output::report_folder::is_report;
use crate::workload::PROGRAMS_SYSTEM;
use built_in::SCENARIO_FOLDER;
use interregnum_reports::diagnostic::{format_problems, format_warnings};
use interregnum_sim::registry::{self, LoadedScenario, MAX_FILE_BYTES};
use interregnum_sim::scenario::LocatedMistake;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// The greatest depth at which folders are searched. Deeper paths are taken for a loop of links.
const MAX_FOLDER_DEPTH: usize = 32;

/// The hint after a path that does not exist.
const EXPECTED_PATH: &str =
    "expected a scenario file, a folder with scenarios, or the id of a planted bug";

/// The hint after a folder that cannot be read.
const UNREADABLE_FOLDER: &str = "name the files themselves, or make the whole folder readable";

/// The most names in the note about skipped files.
const MAX_SKIPPED_NAMES: usize = 3;

/// Returns the scenario files in `paths`, each once. A folder stands for its `*.json` files at any depth, sorted,
/// without `*.schema.json`, reports and files of other programs. A path that is not on disk may name built-in
/// scenarios.
pub(crate) fn find_scenario_files(
    program: &Program,
    paths: &[PathBuf],
    io: &mut Io,
) -> Result<Vec<PathBuf>, CliError> {
    let mut files = Vec::new();
    let mut skipped = Vec::new();
    let mut has_error = false;
    for path in paths {
        match fs::metadata(path) {
            Ok(metadata) if metadata.is_dir() => {
                let mut files_in_folder = Vec::new();
                if let Err((subfolder, error)) = add_scenario_files(path, 0, &mut files_in_folder) {
                    let subfolder = subfolder.display();
                    let reason = plain_io_error(&error);
                    io.print_error(&format!("{subfolder}: {reason}; {UNREADABLE_FOLDER}"));
                    has_error = true;
                }
                files_in_folder.sort();
                let (others, scenarios): (Vec<_>, Vec<_>) =
                    files_in_folder.into_iter().partition(|file| is_of_other_program(file));
                files.extend(scenarios);
                skipped.extend(others);
            }
            Ok(_) => files.push(path.clone()),
            Err(_) if built_in::text(program, path).is_some() => files.push(path.clone()),
            Err(error) => {
                let built_in = built_in::names_in(program, path);
                if built_in.is_empty() {
                    io.print_error(&describe_missing_path(program, path, &error));
                    has_error = true;
                } else {
                    let path = path.display();
                    let count = built_in.len();
                    io.print_note_line(&format!(
                        "{path}: no such folder here, so this means {count} built-in scenarios"
                    ));
                }
                files.extend(built_in);
            }
        }
    }
    if has_error {
        return Err(CliError::PRINTED);
    }
    print_skipped(&skipped, io);
    let mut known = std::collections::BTreeSet::new();
    files.retain(|file| known.insert(file.clone()));
    Ok(files)
}

fn describe_missing_path(program: &Program, path: &Path, error: &io::Error) -> String {
    // This is the default path, which the user of a programs file or a module has not typed.
    if path == Path::new(SCENARIO_FOLDER) && program.version_parts().subject.is_some() {
        let workloads = crate::workload::WORKLOADS.join(", ");
        return format!("name a scenario file, or `--workload` with one of: {workloads}");
    }
    let hint = missing_path_hint(program, path);
    format!("{}: {}; {hint}", path.display(), plain_io_error(error))
}

/// Suggests what to name instead of a path that does not exist.
fn missing_path_hint(program: &Program, path: &Path) -> String {
    if path == Path::new(SCENARIO_FOLDER) {
        let command = &program.command;
        return format!(
            "name a scenario file or a folder with scenarios, or write a first one with `{command} scenario new FILE`"
        );
    }
    built_in::suggest_name(program, path).unwrap_or_else(|| EXPECTED_PATH.to_owned())
}

/// The fields by which scenarios are told from files of other programs. Their values are not stored.
#[derive(Deserialize)]
struct ScenarioFields {
    title: Option<IgnoredAny>,
    system: Option<IgnoredAny>,
    cluster: Option<IgnoredAny>,
    faults: Option<IgnoredAny>,
    chaos: Option<IgnoredAny>,
    version: Option<Value>,
}

impl ScenarioFields {
    /// Returns true if there is no field that scenarios have, and no number as `version`.
    fn are_absent(&self) -> bool {
        let fields = [self.title, self.system, self.cluster, self.faults, self.chaos];
        fields.iter().all(Option::is_none) && !self.version.as_ref().is_some_and(Value::is_number)
    }
}

/// Returns true if a file is JSON and clearly no scenario, such as `package.json`. Any other file may be a scenario with
/// a mistake, which loading it will show.
fn is_of_other_program(path: &Path) -> bool {
    let open = || {
        // Opening a pipe without a writer would block for ever.
        if !path.is_file() {
            return None;
        }
        File::open(path).ok().map(io::BufReader::new)
    };
    if let Some(Ok(fields)) = open().map(serde_json::from_reader::<_, ScenarioFields>) {
        return fields.are_absent();
    }
    let Ok(bytes) = read_up_to(path, MAX_FILE_BYTES as u64) else { return false };
    let text = as_strict_json(&bytes);
    if let Ok(fields) = serde_json::from_str::<ScenarioFields>(&text) {
        return fields.are_absent();
    }
    // A list, for example. The text is only the beginning of a large file.
    let is_json = serde_json::from_str::<IgnoredAny>(&text).is_ok()
        || open().is_some_and(|file| serde_json::from_reader::<_, IgnoredAny>(file).is_ok());
    is_json && !text.contains("\"system\"") && !text.contains("\"version\"")
}

/// Returns the text of a file without what editors allow beyond JSON: comments, and commas at the end of a list.
fn as_strict_json(file: &[u8]) -> String {
    let mut text = encoding_rs::UTF_8.decode(file).0.into_owned();
    // The parser of the caller notices a text that is no JSON.
    let _ = json_strip_comments::strip(&mut text);
    text
}

/// Names the files in folders that were skipped because they are no scenarios.
fn print_skipped(skipped: &[PathBuf], io: &mut Io) {
    if skipped.is_empty() {
        return;
    }
    let names = skipped.iter().take(MAX_SKIPPED_NAMES);
    let mut names: Vec<_> = names.map(|path| path.display().to_string()).collect();
    if skipped.len() > MAX_SKIPPED_NAMES {
        names.push(format!("{} more", skipped.len() - MAX_SKIPPED_NAMES));
    }
    let names = names.join(", ");
    io.print_note_line(&format!(
        "no scenario, because the field `system` is missing; skipped: {names}"
    ));
}

pub(crate) fn no_scenarios_message(program: &Program, paths: &[PathBuf]) -> String {
    let paths: Vec<_> = paths.iter().map(|path| path.display().to_string()).collect();
    let paths = paths.join(", ");
    let command = &program.command;
    format!(
        "no scenario file in {paths}; a folder stands for every *.json file in it, and `{command} scenario new FILE` \
         writes a first scenario"
    )
}

/// Adds the scenario files in a folder and its subfolders to `files`. An error comes with the path of the subfolder.
fn add_scenario_files(
    folder: &Path,
    depth: usize,
    files: &mut Vec<PathBuf>,
) -> Result<(), (PathBuf, io::Error)> {
    let with_path = |error| (folder.to_owned(), error);
    if depth > MAX_FOLDER_DEPTH {
        return Err(with_path(io::Error::other(
            "the folder is too deep, or a link leads back into it",
        )));
    }
    for entry in fs::read_dir(folder).map_err(with_path)? {
        let path = entry.map_err(with_path)?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
        if path.is_dir() {
            add_scenario_files(&path, depth + 1, files)?;
        } else if name.ends_with(".json") && !name.ends_with(".schema.json") && !is_report(&path) {
            files.push(path);
        }
    }
    Ok(())
}

/// Reads all files before the first run, so that a mistake in the last file shows at once and not after an hour.
pub(crate) fn load_scenarios(
    program: &Program,
    paths: &[PathBuf],
    quiet: bool,
    io: &mut Io,
) -> Result<Vec<(PathBuf, LoadedScenario)>, CliError> {
    let files = find_scenario_files(program, paths, io)?;
    let file_count = files.len();
    let load = |path: PathBuf| load_scenario(program, &path, io).map(|loaded| (path, loaded));
    let loaded: Vec<_> = files.into_iter().filter_map(load).collect();
    if loaded.len() < file_count {
        let invalid_count = file_count - loaded.len();
        if file_count > 1 {
            io.print_error(&format!("{invalid_count} of {file_count} scenario files cannot be run, so nothing was run: correct them, or leave them out"));
        }
        return Err(CliError::PRINTED);
    }
    if !quiet {
        for (path, loaded) in &loaded {
            print_warnings(program, path, loaded, io);
        }
    }
    Ok(loaded)
}

/// The reason why a scenario file cannot be run.
pub(crate) enum LoadError {
    /// The file cannot be read. The text says why.
    Unreadable(String),
    /// The bytes of the file, and the mistakes in it.
    Invalid(Vec<u8>, Vec<LocatedMistake>),
}

/// Reads and checks one scenario file. If it has mistakes, prints them and returns nothing.
pub(crate) fn load_scenario(program: &Program, path: &Path, io: &mut Io) -> Option<LoadedScenario> {
    let name = path.display().to_string();
    match try_load_scenario(program, path) {
        Ok(loaded) => return Some(loaded),
        Err(LoadError::Unreadable(reason)) => io.print_error(&format!("{name}: {reason}")),
        Err(LoadError::Invalid(bytes, mistakes)) => match misuse_of_programs(program, &bytes) {
            Some(advice) => io.print_error(&format!("{name}: {advice}")),
            None => io.print_note(&format_problems(io.stderr_style(), &name, &bytes, &mistakes)),
        },
    }
    None
}

/// Returns advice if the mistake is in the command line, so that a list of the file's mistakes would mislead.
fn misuse_of_programs(program: &Program, file: &[u8]) -> Option<&'static str> {
    let fields: Value = serde_json::from_str(&as_strict_json(file)).ok()?;
    if fields["system"] == PROGRAMS_SYSTEM && program.registry.find(PROGRAMS_SYSTEM).is_none() {
        Some("this scenario is for real programs; add `--programs FILE` to name them")
    } else if fields["system"].is_null() && fields["servers"].is_array() {
        Some("this is a programs file, not a scenario; put `--programs` before it")
    } else {
        None
    }
}

pub(crate) fn print_warnings(program: &Program, path: &Path, loaded: &LoadedScenario, io: &mut Io) {
    if loaded.warnings.is_empty() {
        return;
    }
    // If the file has changed since it was loaded, the warnings quote its present text.
    let bytes = scenario_bytes(program, path).unwrap_or_default();
    let name = path.display().to_string();
    let text = format_warnings(io.stderr_style(), &name, &bytes, &loaded.warnings);
    io.print_note(&text);
}

pub(crate) fn try_load_scenario(
    program: &Program,
    path: &Path,
) -> Result<LoadedScenario, LoadError> {
    let bytes = scenario_bytes(program, path).map_err(|error| {
        let hint = match error.kind() {
            io::ErrorKind::NotFound => built_in::suggest_name(program, path),
            _ => None,
        };
        let hint = hint.unwrap_or_else(|| "expected a scenario file that can be read".to_owned());
        LoadError::Unreadable(format!("{}; {hint}", plain_io_error(&error)))
    })?;
    registry::load_scenario(&bytes, &program.registry)
        .map_err(|mistakes| LoadError::Invalid(bytes, mistakes))
}

/// Returns the text of a scenario file, or of a built-in scenario.
pub(crate) fn scenario_bytes(program: &Program, path: &Path) -> io::Result<Vec<u8>> {
    match built_in::text_unless_on_disk(program, path) {
        Some(text) => Ok(text.as_bytes().to_vec()),
        None => read_up_to(path, MAX_FILE_BYTES as u64),
    }
}

/// Reads a file. Reads at most one byte more than the limit, which shows that the file is too large.
fn read_up_to(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let file_type = fs::metadata(path)?.file_type();
    if file_type.is_dir() {
        return Err(io::Error::other("this is a folder"));
    }
    // Opening a pipe without a writer would block for ever.
    if !file_type.is_file() {
        return Err(io::Error::other("this is not a file, but a pipe or a device"));
    }
    File::open(path)?.take(limit + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}
