//! Writes the files of a report. Each file appears completely or not at all.

use crate::files::{plain_io_error, temporary_file};
use interregnum_reports::documents::ReportFile;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::Path;
use tempfile::NamedTempFile;

/// Writes these files below `folder` and replaces earlier ones. All are written under temporary names first. An error
/// message names the file.
pub(crate) fn write_files(folder: &Path, files: &[ReportFile]) -> Result<(), String> {
    for (file, name) in write_temporary_files(folder, files)? {
        persist(file, &folder.join(name))?;
    }
    Ok(())
}

/// Writes these files under temporary names. Returns them with their final paths below `folder`.
pub(crate) fn write_temporary_files<'f>(
    folder: &Path,
    files: &'f [ReportFile],
) -> Result<Vec<(NamedTempFile, &'f str)>, String> {
    let write = |ReportFile { path: name, text }: &'f ReportFile| {
        let path = folder.join(name);
        let parent = path.parent().unwrap_or(folder);
        let file =
            write_temporary_file(parent, text).map_err(|error| write_error(&path, &error))?;
        Ok((file, name.as_str()))
    };
    files.iter().map(write).collect()
}

/// Gives a complete file its final name.
pub(crate) fn persist(file: NamedTempFile, path: &Path) -> Result<(), String> {
    file.persist(path).map(drop).map_err(|error| write_error(path, &error.error))
}

/// Writes a temporary file with this text.
pub(crate) fn write_temporary_file(folder: &Path, text: &str) -> io::Result<NamedTempFile> {
    fs::create_dir_all(folder)?;
    let mut file = temporary_file(folder)?;
    file.write_all(text.as_bytes())?;
    Ok(file)
}

/// Creates the folder of a report if it does not exist.
pub(crate) fn create_folder(folder: &Path) -> Result<(), String> {
    if folder.exists() && !folder.is_dir() {
        return Err(folder_error(folder, "this is a file, not a folder"));
    }
    fs::create_dir_all(folder).map_err(|error| write_error(folder, &error))
}

/// Returns the error message for a file that could not be written, with advice.
pub(crate) fn write_error(path: &Path, error: &io::Error) -> String {
    let advice = match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "free some space there",
        ErrorKind::FileTooLarge => "raise the limit on file sizes (ulimit -f)",
        _ => return folder_error(path, &plain_io_error(error)),
    };
    format!("{}: {}; {advice}", path.display(), plain_io_error(error))
}

/// Returns the error message for a folder that cannot be used.
fn folder_error(folder: &Path, reason: &str) -> String {
    let folder = folder.display();
    format!(
        "{folder}: {reason}; --out needs a writable folder, and creates it if it does not exist"
    )
}
