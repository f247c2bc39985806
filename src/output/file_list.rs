//! The list of the files that the command has written into a folder, with a hash of each.
//!
//! Only a listed file that is unchanged may be replaced or removed. Any other file that is in the way is *kept*: it gets a name
//! such as `summary.kept-1a2b3c4d.md`. So the usual name always has the newest content, and no content is lost. The scenarios
//! of failures are never listed.

use crate::files::{hash_of, persist, write_error, write_temporary_file};
use interregnum_core::Fingerprint;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// The name of the list.
pub(crate) const LIST_FILE: &str = ".interregnum-files";

/// A file that the command wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FileEntry {
    /// The path below the folder.
    pub(crate) path: String,
    /// The hash of the content. Some lines of earlier versions have none.
    pub(super) hash: Option<Fingerprint>,
}

impl FileEntry {
    fn parse(line: &str) -> Option<Self> {
        let (hash, path) = line.split_once(' ')?;
        let hash = if hash == "-" { None } else { Some(hash.parse().ok()?) };
        Some(Self { path: path.to_owned(), hash })
    }

    fn to_line(&self) -> String {
        let hash = self.hash.map_or_else(|| "-".to_owned(), |hash| hash.to_string());
        format!("{hash} {}\n", self.path)
    }
}

pub(super) fn read_list(folder: &Path) -> Vec<FileEntry> {
    let list = fs::read_to_string(folder.join(LIST_FILE)).unwrap_or_default();
    list.lines().filter_map(FileEntry::parse).collect()
}

/// Replaces the content of the list. A new file in its place would not have the lock of the folder. The list is shortened last,
/// so a kill leaves only needless lines.
pub(super) fn write_list(folder: &Path, entries: &[FileEntry]) -> Result<(), String> {
    let text: String = entries.iter().map(FileEntry::to_line).collect();
    let path = folder.join(LIST_FILE);
    let write = || -> io::Result<()> {
        let mut file = fs::File::options().create(true).write(true).truncate(false).open(&path)?;
        file.write_all(text.as_bytes())?;
        file.set_len(text.len() as u64)
    };
    write().map_err(|error| write_error(&path, &error))
}

/// Gives a complete file the path `name` below `folder`, and adds it to the list. Also returns the new path of a file that
/// was kept.
pub(crate) fn place_file(
    folder: &Path,
    file: NamedTempFile,
    name: &str,
) -> Result<(FileEntry, Option<PathBuf>), String> {
    let path = folder.join(name);
    let with_path = |error| write_error(&path, &error);
    let hash = Some(hash_of(file.path()).map_err(with_path)?);
    let entry = FileEntry { path: name.to_owned(), hash };
    let mut list = read_list(folder);
    if !list.contains(&entry) {
        // The earlier line stays. So if the command is killed here, neither content is taken for a change.
        let file = fs::File::options().create(true).append(true).open(folder.join(LIST_FILE));
        file.and_then(|mut file| file.write_all(entry.to_line().as_bytes())).map_err(with_path)?;
        list.push(entry.clone());
    }
    let kept = keep_unless_listed(folder, name, &list)?;
    persist(file, &path)?;
    Ok((entry, kept))
}

/// Writes the scenario of a failure to the path `name` below `folder`. Returns the new path of another scenario that was there.
pub(crate) fn place_failure(
    folder: &Path,
    name: &str,
    text: &str,
) -> Result<Option<PathBuf>, String> {
    let path = folder.join(name);
    let with_path = |error| write_error(&path, &error);
    let file = write_temporary_file(path.parent().unwrap_or(folder), text).map_err(with_path)?;
    file.as_file().sync_all().map_err(with_path)?;
    let hash = Some(hash_of(file.path()).map_err(with_path)?);
    let kept = keep_unless_listed(folder, name, &[FileEntry { path: name.to_owned(), hash }])?;
    persist(file, &path)?;
    Ok(kept)
}

/// Renames the file `name` in `folder`, unless it has a content with which `list` names it. Returns its new path.
pub(super) fn keep_unless_listed(
    folder: &Path,
    name: &str,
    list: &[FileEntry],
) -> Result<Option<PathBuf>, String> {
    let path = folder.join(name);
    // A power failure may have left an empty file.
    if !path.metadata().is_ok_and(|data| data.is_file() && data.len() > 0) {
        return Ok(None);
    }
    let with_path = |error| write_error(&path, &error);
    let hash = hash_of(&path).map_err(with_path)?;
    if list.iter().any(|entry| entry.path == name && entry.hash.is_none_or(|it| it == hash)) {
        return Ok(None);
    }
    let extension = path.extension().unwrap_or_default().display();
    let kept = path.with_extension(format!("kept-{:.8}.{extension}", hash.to_string()));
    fs::rename(&path, &kept).map_err(with_path)?;
    Ok(Some(kept))
}
