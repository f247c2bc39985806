//! The folders with the logs and files of real programs. Like a file of a report, a folder that was changed is kept.

use super::file_list::LIST_FILE;
use crate::files::{hash_of, write_error};
use interregnum_core::Fingerprint;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Lets `write` replace a folder, and returns its path. If the folder was changed since this function wrote it, the new one
/// gets another name.
pub(crate) fn replace_folder(
    folder: PathBuf,
    write: impl FnOnce(&Path) -> io::Result<()>,
) -> Result<PathBuf, String> {
    let folder = replaceable(folder);
    write(&folder).map_err(|error| write_error(&folder, &error))?;
    seal(&folder)?;
    Ok(folder)
}

/// Returns this folder, or another name if it was changed since it was sealed.
pub(crate) fn replaceable(mut folder: PathBuf) -> PathBuf {
    while stored_list(&folder).is_some_and(|list| list != list_of(&folder)) {
        folder.as_mut_os_string().push(".new");
    }
    folder
}

/// Notes the content of a folder, so that later changes are noticed.
pub(crate) fn seal(folder: &Path) -> Result<(), String> {
    fs::write(folder.join(LIST_FILE), list_of(folder)).map_err(|error| write_error(folder, &error))
}

fn stored_list(folder: &Path) -> Option<String> {
    fs::read_to_string(folder.join(LIST_FILE)).ok()
}

/// Returns a line with a hash and a name for each entry of a folder. Links, and files that cannot be read, count only with
/// their names.
fn list_of(folder: &Path) -> String {
    let mut lines = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = entry.file_name();
        if name == LIST_FILE {
            continue;
        }
        let hash = match entry.file_type() {
            Ok(kind) if kind.is_dir() => Some(Fingerprint::of(list_of(&entry.path()).as_str())),
            Ok(kind) if kind.is_file() => hash_of(&entry.path()).ok(),
            _ => None,
        };
        lines.push(format!("{} {}\n", hash.unwrap_or(Fingerprint(0)), name.display()));
    }
    lines.sort();
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unchanged_folder_is_replaced() {
        let report = tempfile::tempdir().unwrap();
        let nodes = report.path().join("nodes");
        let save = |text: &str| {
            let write = |folder: &Path| {
                fs::create_dir_all(folder.join("db-0"))?;
                fs::write(folder.join("db-0/log.txt"), text)
            };
            replace_folder(nodes.clone(), write).unwrap()
        };
        assert_eq!(save("first"), nodes);
        assert_eq!(save("second"), nodes);
        let log = nodes.join("db-0/log.txt");
        fs::write(&log, "mine").unwrap();
        assert_eq!(save("third"), report.path().join("nodes.new"));
        assert_eq!(fs::read_to_string(log).unwrap(), "mine");
    }
}
