//! The folder of a campaign. It contains no other files, and only one campaign can write to it at a time.

use crate::files::{create_folder, is_temporary_name, write_error};
use crate::output::report_folder::lock_file;
use std::fs::{self, File};
use std::path::Path;

/// The lock file. It also marks the folder as one of campaigns.
const LOCK: &str = ".interregnum-lock";

/// Claims `folder` until the returned lock is dropped. The operating system releases it when the process ends.
pub(super) fn claim(folder: &Path) -> Result<File, String> {
    create_folder(folder)?;
    let with_path = |error| write_error(folder, &error);
    let path = folder.join(LOCK);
    if !path.exists() && fs::read_dir(folder).map_err(with_path)?.next().is_some() {
        let folder = folder.display();
        return Err(format!(
            "{folder}: this folder contains other files; use --out with a new or empty folder"
        ));
    }
    let file = lock_file(folder, LOCK)?;
    remove_temporary_files(folder);
    Ok(file)
}

/// Returns true if `folder` belongs to a campaign, even one without any run.
pub(super) fn is_claimed(folder: &Path) -> bool {
    folder.join(LOCK).is_file()
}

/// Removes the temporary files of a killed campaign.
fn remove_temporary_files(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        let name = entry.file_name();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            remove_temporary_files(&path);
        } else if name.to_str().is_some_and(is_temporary_name) {
            // A file that cannot be removed does no harm.
            let _ = fs::remove_file(path);
        }
    }
}
