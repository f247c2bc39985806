//! The folder of a campaign. It contains no other files, and only one campaign can write to it at a time.

use crate::files::{create_folder, write_error};
use crate::output::lock::{CAMPAIGN_LOCK, lock_file, remove_temporary_files};
use crate::output::report_folder::is_campaign;
use std::fs::{self, File};
use std::path::Path;

/// Claims `folder` until the returned lock is dropped. The operating system releases it when the process ends.
pub(super) fn claim(folder: &Path) -> Result<File, String> {
    create_folder(folder)?;
    let with_path = |error| write_error(folder, &error);
    if !is_campaign(folder) && fs::read_dir(folder).map_err(with_path)?.next().is_some() {
        let folder = folder.display();
        return Err(format!(
            "{folder}: this folder contains other files; use --out with a new or empty folder"
        ));
    }
    let file = lock_file(folder, CAMPAIGN_LOCK)?;
    clear_all_levels(folder);
    Ok(file)
}

/// Removes the temporary files of a killed campaign.
fn clear_all_levels(folder: &Path) {
    remove_temporary_files(folder);
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            clear_all_levels(&entry.path());
        }
    }
}
