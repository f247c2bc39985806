//! The files of the project: those tracked by git or, without git, all except build output.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// A text file of the project.
pub(crate) struct File {
    /// The path from the root of the repository, with forward slashes.
    pub(crate) path: String,
    pub(crate) text: String,
}

impl File {
    pub(crate) fn is_under(&self, folder: &str) -> bool {
        self.path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'))
    }
}

/// Returns all text files, by path.
pub(crate) fn files() -> &'static [File] {
    static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
        let root = root();
        let mut paths = tracked_files(&root).unwrap_or_else(|| all_files(&root));
        paths.sort();
        assert!(paths.iter().any(|path| path == "Cargo.toml"), "{} has no files", root.display());
        paths
            .into_iter()
            // Skips files that are deleted or not UTF-8, and links to folders.
            .filter_map(|path| {
                let text = fs::read_to_string(root.join(&path)).ok()?;
                Some(File { path, text })
            })
            .collect()
    });
    &FILES
}

/// Returns all Rust files.
pub(crate) fn rust_files() -> impl Iterator<Item = &'static File> {
    files().iter().filter(|file| file.path.ends_with(".rs"))
}

/// Returns the Rust files below a folder.
pub(crate) fn rust_files_under(folder: &str) -> impl Iterator<Item = &'static File> {
    rust_files().filter(move |file| file.is_under(folder))
}

/// Returns the file at `path`.
pub(crate) fn file(path: &str) -> Option<&'static File> {
    files().iter().find(|file| file.path == path)
}

/// Returns the names of the folders directly below `folder`.
pub(crate) fn folders_of(folder: &str) -> Vec<&'static str> {
    let mut names: Vec<_> = files()
        .iter()
        .filter_map(|file| file.path.strip_prefix(folder)?.strip_prefix('/'))
        .filter_map(|rest| rest.split_once('/').map(|(first, _)| first))
        .collect();
    names.dedup();
    names
}

/// Returns the ids of the built-in systems. Each has a folder with the scenarios of its planted bugs.
pub(crate) fn systems() -> Vec<&'static str> {
    let mut systems = folders_of("scenarios/audit");
    systems.retain(|folder| *folder != "explore");
    systems
}

/// Returns the root of the repository. It is read at run time, because the repository may have moved since the build.
pub(crate) fn root() -> PathBuf {
    std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or(env!("CARGO_MANIFEST_DIR").into()).into()
}

/// Returns the files tracked by git, or `None` if this is no git repository or git is not installed.
fn tracked_files(root: &Path) -> Option<Vec<String>> {
    // Another project's repository around this folder does not count.
    if !root.join(".git").exists() {
        return None;
    }
    let listed = Command::new("git").args(["ls-files", "-z"]).current_dir(root).output().ok()?;
    let listed = listed.status.success().then_some(listed.stdout)?;
    let listed = String::from_utf8(listed).ok()?;
    Some(listed.split_terminator('\0').map(str::to_owned).collect())
}

/// Returns all files below `root`, except build output.
fn all_files(root: &Path) -> Vec<String> {
    let mut files = Vec::new();
    let mut folders = vec![String::new()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder)).into_iter().flatten().flatten() {
            let Ok(name) = entry.file_name().into_string() else { continue };
            let path = if folder.is_empty() { name.clone() } else { format!("{folder}/{name}") };
            match entry.file_type() {
                Ok(kind) if kind.is_dir() && !IGNORED_NAMES.contains(&&*name) => folders.push(path),
                Ok(kind) if !kind.is_dir() && !IGNORED_NAMES.contains(&&*name) => files.push(path),
                _ => {}
            }
        }
    }
    files
}

/// Files and folders that are not part of the project. In a linked worktree, `.git` is a file.
const IGNORED_NAMES: [&str; 3] = [".git", "interregnum-out", "target"];

#[test]
fn the_file_search_without_git_finds_all_files_but_build_output() {
    let root = tempfile::tempdir().unwrap();
    for path in [".ci/run", "core/src/lib.rs", "core/target/debug/made", ".git/HEAD"] {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "").unwrap();
    }
    let mut found = all_files(root.path());
    found.sort();
    assert_eq!(found, [".ci/run", "core/src/lib.rs"]);
    for File { path, .. } in files() {
        assert!(!path.split('/').any(|name| IGNORED_NAMES.contains(&name)), "{path} is missed");
    }
}
