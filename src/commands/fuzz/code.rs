//! The code that has made the runs of a campaign, as far as its version does not show it.
//!
//! Runs say nothing about other code. So a campaign continues, and shards are merged, only if that code is the same.

use crate::Program;
use crate::files::hash_of;
use crate::output::report_folder::is_campaign;
use crate::used_paths::{RealPath, UsedPaths};
use interregnum_core::Fingerprint;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

/// The extensions of logs. A scheduler writes those of other jobs beside the programs, so their names do not count.
const LOG_EXTENSIONS: [&str; 3] = ["log", "out", "err"];

/// Each computer of a cluster has its own settings in this folder, such as its cache of libraries.
const COMPUTER_SETTINGS: &str = "/etc";

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Code {
    /// The hash of the command's own file, unless its version names all its sources.
    command: Option<String>,
    /// The mounts of real programs: the real path for each path that the programs see.
    mounts: BTreeMap<String, String>,
    /// The real files that the runs have used. A key has the program, and the path at which that sees the file.
    files: BTreeMap<String, UsedFile>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct UsedFile {
    real_path: String,
    content: Content,
    /// False for the settings and the folders of the computer itself, which may differ between shards.
    is_code: bool,
    /// The innermost mount that leads to the file, as programs see it.
    mount: Option<String>,
}

/// The hash of what a path leads to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Content {
    File(String),
    Link(String),
    /// The names in a folder.
    Folder(String),
    Unreadable,
}

impl Code {
    /// Returns the code of a campaign without runs, whose results go to the folder `out`.
    pub(super) fn new(program: &Program, programs: Option<&UsedPaths>, out: &Path) -> Self {
        static COMMAND_HASH: LazyLock<String> = LazyLock::new(hash_command);
        let command = (!program.is_named_by_version()).then(|| COMMAND_HASH.clone());
        let mut mounts = BTreeMap::new();
        for RealPath { seen, real } in programs.iter().flat_map(|programs| programs.mounts()) {
            if !is_output(&real, out) {
                mounts.insert(seen, real.display().to_string());
            }
        }
        Self { command, mounts, files: BTreeMap::new() }
    }

    /// Adds the files that runs have used since the last call. A file that changes later keeps its first hash.
    pub(super) fn add_used_files(&mut self, programs: &UsedPaths, out: &Path) {
        for (program, RealPath { seen, real }) in programs.take_used_paths() {
            self.files.entry(format!("{program}:{seen}")).or_insert_with(|| {
                let mount = self.mounts.iter().rfind(|(_, mounted)| real.starts_with(mounted));
                let is_of_computer = real.is_dir() || real.starts_with(COMPUTER_SETTINGS);
                UsedFile {
                    real_path: real.display().to_string(),
                    content: content_of(&real, out),
                    is_code: mount.is_some() || !is_of_computer,
                    mount: mount.map(|(seen, _)| seen.clone()),
                }
            });
        }
    }

    /// Says what has changed since this code made its runs. `present` is the code of a new campaign.
    pub(super) fn describe_change(&self, present: &Self, out: &Path) -> Option<String> {
        if self.command != present.command {
            return Some("the command was built again".to_owned());
        }
        if self.mounts != present.mounts {
            return Some("the programs see other files".to_owned());
        }
        let mut files = self.files.values();
        let changed = files.find(|it| content_of(Path::new(&it.real_path), out) != it.content)?;
        Some(format!("{} has changed", changed.real_path))
    }

    /// Adds the files of another shard. Fails with the reason if that shard has run other code.
    pub(super) fn merge(&mut self, other: &Self) -> Result<(), String> {
        if self.command != other.command {
            return Err("it ran another build of the command".to_owned());
        }
        if let Some(file) = self.file_unlike(other).or_else(|| other.file_unlike(self)) {
            return Err(format!("it ran another {}", file.real_path));
        }
        self.mounts.retain(|seen, _| other.mounts.contains_key(seen));
        for (key, file) in &other.files {
            self.files.entry(key.clone()).or_insert_with(|| file.clone());
        }
        Ok(())
    }

    /// Returns a used file that had another content for `other`, or did not exist there.
    fn file_unlike(&self, other: &Self) -> Option<&UsedFile> {
        for (key, file) in self.files.iter().filter(|(_, file)| file.is_code) {
            let differs = other.files.get(key).is_some_and(|it| it.content != file.content);
            if differs || file.mount.as_ref().is_some_and(|it| !other.mounts.contains_key(it)) {
                return Some(file);
            }
        }
        None
    }
}

/// If the command cannot read its own file, the result equals no other one.
fn hash_command() -> String {
    match std::env::current_exe().and_then(|path| hash_of(&path)) {
        Ok(hash) => hash.to_string(),
        Err(_) => format!("{:?}", std::time::SystemTime::now()),
    }
}

fn content_of(path: &Path, out: &Path) -> Content {
    let hash = |text: String| Fingerprint::of(text.as_str()).to_string();
    if let Ok(target) = fs::read_link(path) {
        return Content::Link(hash(format!("{target:?}")));
    }
    if let Ok(entries) = fs::read_dir(path) {
        let mut names = BTreeSet::new();
        for entry in entries.flatten() {
            if !is_output(&entry.path(), out) {
                names.insert(entry.file_name());
            }
        }
        return Content::Folder(hash(format!("{names:?}")));
    }
    match hash_of(path) {
        Ok(content) => Content::File(hash(format!("{content} {}", is_executable(path)))),
        Err(_) => Content::Unreadable,
    }
}

/// Returns true for a log, for the folder of any campaign, and for the folder that has the shards of this one.
fn is_output(path: &Path, out: &Path) -> bool {
    let is_log = path.extension().is_some_and(|it| LOG_EXTENSIONS.iter().any(|log| it == *log));
    is_log || path == out || out.parent() == Some(path) || is_campaign(path)
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    fs::metadata(path).is_ok_and(|data| data.permissions().mode() & 0o111 != 0)
}

#[cfg(not(unix))]
const fn is_executable(_: &Path) -> bool {
    false
}
