//! Lets only one command at a time write into a folder.

use super::file_list::LIST_FILE;
use crate::files::{create_folder, is_temporary_name, write_error};
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Duration;

/// The file whose lock claims a report. On Windows, a lock on the list would keep this process from reading it, too.
const REPORT_LOCK: &str = if cfg!(windows) { ".interregnum-report-lock" } else { LIST_FILE };

/// The lock file of a campaign. It also marks the folder as one of campaigns.
pub(crate) const CAMPAIGN_LOCK: &str = ".interregnum-lock";

/// The number of further attempts to take a lock, and the pause before each.
const LOCK_RETRIES: u32 = 10;
const LOCK_PAUSE: Duration = Duration::from_millis(20);

/// Creates and locks `folder`, and removes the temporary files that a killed command has left at its top.
pub(crate) fn lock_folder(folder: &Path) -> Result<File, String> {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    create_folder(folder)?;
    let name = if folder.join(CAMPAIGN_LOCK).is_file() { CAMPAIGN_LOCK } else { REPORT_LOCK };
    let lock = lock_file(folder, name)?;
    remove_temporary_files(folder);
    Ok(lock)
}

/// Removes the temporary files in a locked folder, but not those in its subfolders.
pub(crate) fn remove_temporary_files(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_name().to_str().is_some_and(is_temporary_name) {
            // A file that cannot be removed does no harm.
            _ = fs::remove_file(entry.path());
        }
    }
}

/// Locks a file in `folder`, and creates it if it is missing. The operating system unlocks it when the process ends.
pub(crate) fn lock_file(folder: &Path, name: &str) -> Result<File, String> {
    // Windows cannot lock a file that is open only for appending.
    let file = File::options().create(true).read(true).append(true).open(folder.join(name));
    let file = file.map_err(|error| write_error(folder, &error))?;
    let mut result = file.try_lock();
    // `explore` holds the lock only for a moment, and so does a child process before it has executed its program.
    for _ in 0..LOCK_RETRIES {
        if matches!(result, Err(TryLockError::WouldBlock)) {
            std::thread::sleep(LOCK_PAUSE);
            result = file.try_lock();
        }
    }
    match result {
        Ok(()) => Ok(file),
        // Many computing clusters have no other file system for results, and each file is written whole in any case.
        Err(TryLockError::Error(error)) if lacks_locks(&error) => Ok(file),
        Err(TryLockError::Error(error)) => Err(write_error(folder, &error)),
        Err(TryLockError::WouldBlock) => Err(format!(
            "{}: another command is writing to this folder; wait until it ends, or use --out with another folder",
            folder.display()
        )),
    }
}

/// Returns true for the errors of Lustre with `noflock`, and of NFS without its service for locks.
fn lacks_locks(error: &io::Error) -> bool {
    #[cfg(unix)]
    if rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::NOLCK) {
        return true;
    }
    error.kind() == ErrorKind::Unsupported
}
