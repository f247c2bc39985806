//! The cgroup of a program. A process cannot leave it by forking, changing its session or closing descriptors.
//!
//! It lies below the cgroup of the `regent lead`, so the limits of that one's systemd unit also apply to the program.

use crate::procfs;
use serde::{Deserialize, Serialize};
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

/// The folder of a cgroup. It may not exist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cgroup(pub(crate) PathBuf);

/// Kills all processes of a cgroup when 1 is written to it. It exists since Linux 5.14.
const KILL_FILE: &str = "cgroup.kill";
const PROCESSES_FILE: &str = "cgroup.procs";

impl Cgroup {
    /// Creates a cgroup below that of a process. The user `owner` may kill its processes.
    ///
    /// # Errors
    /// The reason why that is not possible.
    pub(crate) fn create_below(pid: i32, name: &str, owner: u32) -> Result<Self, String> {
        let parent = procfs::cgroup_folder(pid).ok_or("the service finds no cgroup v2")?;
        let cgroup = Self(parent.join(name));
        // To move a process, the service must also be allowed to write to the cgroup that it leaves.
        let may_move = OpenOptions::new().write(true).open(parent.join(PROCESSES_FILE));
        if let Err(error) = may_move.and_then(|_| cgroup.create(owner)) {
            cgroup.remove();
            return Err(match error.kind() {
                ErrorKind::NotFound => format!("the kernel lacks {KILL_FILE}"),
                _ => format!("the service cannot write to {}: {error}", parent.display()),
            });
        }
        Ok(cgroup)
    }

    fn create(&self, owner: u32) -> io::Result<()> {
        match fs::create_dir(&self.0) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
            _ => std::os::unix::fs::chown(self.0.join(KILL_FILE), Some(owner), None),
        }
    }

    /// Moves a process into the cgroup. systemd may have removed it while it was empty, so it is created again.
    pub(crate) fn add(&self, pid: i32, owner: u32) -> io::Result<()> {
        self.create(owner)?;
        self.write(PROCESSES_FILE, &pid.to_string())
    }

    fn write(&self, file: &str, text: &str) -> io::Result<()> {
        OpenOptions::new().write(true).open(self.0.join(file))?.write_all(text.as_bytes())
    }

    pub(crate) fn may_kill(&self) -> bool {
        OpenOptions::new().write(true).open(self.0.join(KILL_FILE)).is_ok()
    }

    /// Sends SIGKILL to all processes, including those that are being forked.
    pub(crate) fn kill(&self) {
        // A cgroup that is gone had no processes. After other errors, `is_empty` stays false.
        let _ = self.write(KILL_FILE, "1");
    }

    /// Returns true if certainly no process is left.
    pub(crate) fn is_empty(&self) -> bool {
        match fs::read_to_string(self.0.join("cgroup.events")) {
            Ok(events) => events.lines().any(|line| line == "populated 0"),
            Err(error) => error.kind() == ErrorKind::NotFound,
        }
    }

    /// Removes the cgroup and those below it, as far as they are empty.
    pub(crate) fn remove(&self) {
        remove_folders(&self.0);
    }
}

fn remove_folders(folder: &Path) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            remove_folders(&entry.path());
        }
    }
    let _ = fs::remove_dir(folder);
}
