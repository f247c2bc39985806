//! `--programs`: runs the command for unchanged Linux programs, and names scenarios for them that need no file.
//!
//! As for a module, the command gets another registry, name and version. The version has the hashes of the binaries, so reports
//! record them, and replays and campaigns notice a change.

use crate::Program;
use crate::args::{PROGRAMS_SYSTEM, WORKLOADS};
use crate::exit::CommandError;
use crate::io::Io;
use crate::program::PROGRAMS_SEPARATOR;
use std::path::Path;

#[cfg(all(feature = "programs", target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
mod available {
    use super::*;
    use crate::files::path_error;
    use crate::output::report_folder::{LIST_FILE, is_campaign, is_report};
    use interregnum_linux::Programs;
    use interregnum_reports::diagnostic::format_problems;
    use interregnum_reports::shell_quoted;
    use interregnum_sim::registry::{MAX_FILE_BYTES, Registry};
    use std::path::PathBuf;

    /// Returns the program whose only system runs the programs in this file. Mistakes in the file are printed.
    pub(crate) fn program_with_programs(
        program: &Program,
        path: &Path,
        io: &mut Io,
    ) -> Result<Program, CommandError> {
        let with_path = |error| path_error(path, &error);
        let bytes = crate::input::read_up_to(path, MAX_FILE_BYTES as u64).map_err(with_path)?;
        let absolute = std::path::absolute(path).map_err(with_path)?;
        let here = absolute.parent().unwrap_or(Path::new("/"));
        let programs = match Programs::read(&bytes, here, &visible_entries(here)) {
            Ok(programs) => programs,
            Err(mistakes) => {
                io.print_note(&format_problems(
                    io.stderr_style(),
                    &path.display().to_string(),
                    &bytes,
                    &mistakes,
                ));
                return Err(CommandError::PRINTED);
            }
        };
        let mut hashes = Vec::new();
        for (name, hash) in programs.hashes() {
            // The version stands in command lines without quotes.
            let name =
                name.replace(|it: char| !it.is_ascii_alphanumeric() && !"._-".contains(it), "_");
            hashes.push(format!("{name}={:.8}", hash.to_string()));
        }
        Ok(Program {
            name: program.name.clone(),
            command: format!("{} --programs {}", program.command, shell_quoted(path)),
            version: format!("{}{PROGRAMS_SEPARATOR}{}", program.version, hashes.join(",")),
            registry: Registry::new().with(programs.into_system()),
        })
    }

    /// Leaves out reports, because a run must not depend on the results of earlier ones.
    fn visible_entries(folder: &Path) -> Vec<PathBuf> {
        let mut visible = Vec::new();
        for entry in folder.read_dir().into_iter().flatten().flatten() {
            let path = entry.path();
            let is_result = is_report(&path) || is_campaign(&path) || path.join(LIST_FILE).exists();
            if !is_result && (path.is_file() || path.is_dir()) {
                visible.push(path);
            }
        }
        visible
    }

    /// Returns the JSON schema of the file.
    pub(crate) fn schema() -> Result<serde_json::Value, CommandError> {
        Ok(Programs::schema())
    }
}

#[cfg(not(all(
    feature = "programs",
    target_os = "linux",
    target_arch = "x86_64",
    target_env = "gnu"
)))]
mod available {
    use super::*;

    const MISSING: &str = "this build cannot run programs; that needs Linux on x86-64 with glibc, and the default feature `programs`";

    pub(crate) fn program_with_programs(
        _: &Program,
        _: &Path,
        _: &mut Io,
    ) -> Result<Program, CommandError> {
        Err(MISSING.into())
    }

    pub(crate) fn schema() -> Result<serde_json::Value, CommandError> {
        Err(MISSING.into())
    }
}

pub(crate) use available::{program_with_programs, schema};

/// Says which files have other hashes, if two versions differ in nothing else.
pub(crate) fn describe_change(old_version: &str, new_version: &str) -> Option<String> {
    let (old_command, old) = old_version.split_once(PROGRAMS_SEPARATOR)?;
    let (new_command, new) = new_version.split_once(PROGRAMS_SEPARATOR)?;
    if old_command != new_command {
        return None;
    }
    let mut changes = Vec::new();
    for (name, old_hash) in old.split(',').filter_map(|entry| entry.split_once('=')) {
        let mut hashes =
            new.split(',').filter_map(|entry| entry.strip_prefix(name)?.strip_prefix('='));
        if hashes.clone().any(|hash| hash == old_hash) {
            continue;
        }
        changes.push(match hashes.next() {
            _ if name == "fields" => "the file of `--programs` has changed".to_owned(),
            Some(hash) => {
                format!("`{name}` has changed: its hash was {old_hash}, now it is {hash}")
            }
            None => format!("`{name}` is no longer among the programs"),
        });
    }
    if changes.is_empty() { None } else { Some(changes.join("; ")) }
}

/// Returns the scenario for a name that `--workload` gives, such as `programs/lin-kv`.
pub(super) fn scenario_text(program: &Program, name: &Path) -> Option<String> {
    let workload = name.strip_prefix(PROGRAMS_SYSTEM).ok()?.to_str()?;
    if WORKLOADS.contains(&workload) { first_scenario(program, "", workload) } else { None }
}

/// Returns a scenario with random faults. `schema` is its first line, if it has one.
pub(crate) fn first_scenario(program: &Program, schema: &str, workload: &str) -> Option<String> {
    let kinds = program.registry.find(PROGRAMS_SYSTEM)?.node_kinds();
    let nodes: u32 = kinds.iter().map(|kind| kind.nodes.len()).sum();
    Some(format!(
        r#"{{{schema}
  "version": 1,
  "title": "Real programs serve {workload} under random faults",
  "why": "The seed chooses crashes, power failures, pauses, slow disks and faults of the network.",
  "system": "{PROGRAMS_SYSTEM}",
  "cluster": {{ "nodes": {nodes} }},
  "workload": {{ "name": "{workload}" }},
  "chaos": {{ "for": "20s" }}
}}
"#
    ))
}
