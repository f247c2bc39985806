//! The scenarios that are part of the command: the files of `scenarios/`, one for each planted bug, and those of
//! `--workload`. A file on disk with the same name takes precedence.

use crate::Program;
use crate::workload::WorkloadScenario;
use interregnum_sim::scenario::nearest_name;
use serde::Deserialize;
use std::borrow::Cow;
use std::path::{Path, PathBuf};

/// The names and texts of the scenarios of the built-in systems, sorted by name.
const SCENARIOS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

/// The folder that commands use if no file is named. It also stands for all built-in scenarios, so that
/// `scenarios/paxos` means the same with and without a checkout.
pub(crate) const SCENARIO_FOLDER: &str = "scenarios";

/// The field that names the system of a scenario.
#[derive(Deserialize)]
struct SystemField {
    system: String,
}

/// Returns the text of the built-in scenario at `path`, unless a file of this name exists.
pub(crate) fn text_unless_on_disk(program: &Program, path: &Path) -> Option<Cow<'static, str>> {
    if path.exists() { None } else { text(program, path) }
}

/// Returns the text of the built-in scenario with this name, or of the planted bug with this id.
pub(crate) fn text(program: &Program, path: &Path) -> Option<Cow<'static, str>> {
    let mut bugs = program.registry.iter().flat_map(|system| system.mutants());
    if let Some(bug) = bugs.find(|bug| Path::new(bug.id) == path) {
        return bug.scenario.map(Cow::from);
    }
    let name = name_of(path)?;
    if let Some(scenario) = WorkloadScenario::named(name) {
        let system = program.registry.find(scenario.system())?;
        return Some(scenario.text(system).into());
    }
    let (_, text) = SCENARIOS.iter().find(|(known, _)| Path::new(known) == name)?;
    has_system_of(program, text).then_some(Cow::from(*text))
}

/// Returns the names of the built-in scenarios below a folder, such as `paxos` or `scenarios`.
pub(crate) fn names_in(program: &Program, folder: &Path) -> Vec<PathBuf> {
    let Some(folder) = name_of(folder) else { return Vec::new() };
    let in_folder = SCENARIOS.iter().filter(|(name, _)| Path::new(name).starts_with(folder));
    in_folder
        .filter(|(_, text)| has_system_of(program, text))
        .map(|(name, _)| PathBuf::from(name))
        .collect()
}

/// Suggests the built-in scenario, the folder or the planted bug whose name is most similar to `path`.
pub(crate) fn suggest_name(program: &Program, path: &Path) -> Option<String> {
    let wanted = name_of(path)?;
    let names = names_in(program, Path::new(SCENARIO_FOLDER));
    let folders = names.iter().filter_map(|name| name.parent());
    let names_and_folders = names.iter().map(PathBuf::as_path).chain(folders);
    let bugs = program.registry.iter().flat_map(|system| system.mutants()).map(|bug| bug.id);
    let known = bugs.chain(names_and_folders.filter_map(Path::to_str));
    let with_ending = wanted.with_extension("json");
    let same_file_name = || names.iter().find(|name| name.file_name() == with_ending.file_name());
    let nearest = match names.iter().find(|name| **name == with_ending) {
        Some(name) => name.to_str(),
        None => nearest_name(wanted.to_str()?, known).or_else(|| same_file_name()?.to_str()),
    };
    Some(format!("did you mean `{}`?", nearest?))
}

/// Returns the path within the folder of all scenarios. An empty path names nothing.
fn name_of(path: &Path) -> Option<&Path> {
    let is_empty = path.as_os_str().is_empty();
    (!is_empty).then(|| path.strip_prefix(SCENARIO_FOLDER).unwrap_or(path))
}

/// Returns true if the program has the system of this scenario. It may have only some of the built-in systems, or none.
fn has_system_of(program: &Program, text: &str) -> bool {
    let field: Result<SystemField, _> = serde_json::from_str(text);
    field.is_ok_and(|field| program.registry.find(&field.system).is_some())
}
