//! The means by which the kernel kills all processes of a program at once, also those of other users.

use super::processes::terminate_descendants;
use crate::cgroup::Cgroup;
use crate::procfs;
use crate::protocol::Welcome;
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};
use std::os::unix::process::parent_id;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Enclosure {
    /// It has the guard, too.
    Cgroup(Cgroup),
    /// All other processes of the container whose first process is `regent lead`. The kernel kills them when that one ends.
    Container,
    /// The processes are found only as the descendants of the guard, or of `regent lead` once the guard is gone.
    None,
}

impl Enclosure {
    /// Returns the program's cgroup, or the reason why this process cannot use one.
    pub(super) fn cgroup(welcome: &Welcome) -> Result<Self, String> {
        let folder = welcome.cgroup.clone()?;
        // In a container, the same cgroup has another path.
        let own = procfs::cgroup_folder("self").zip(folder.file_name());
        let folders = own.map(|(own, name)| own.join(name)).into_iter().chain([folder.clone()]);
        let cgroup = folders.map(Cgroup).find(Cgroup::may_kill);
        cgroup.map(Self::Cgroup).ok_or(format!("this process cannot write to {}", folder.display()))
    }

    /// Returns true if the program has a process group of its own, so that a terminal sends it no signals.
    pub(super) fn has_own_group(&self) -> bool {
        *self == Self::None
    }

    /// Sends SIGTERM to all processes. Only the guard calls this.
    pub(super) fn terminate(&self) {
        match self {
            Self::Container => drop(signal_container(Some(Signal::SIGTERM))),
            Self::Cgroup(_) | Self::None => terminate_descendants(),
        }
    }

    pub(super) fn kill(&self) {
        match self {
            Self::Cgroup(cgroup) => cgroup.kill(),
            Self::Container => drop(signal_container(Some(Signal::SIGKILL))),
            Self::None => {}
        }
    }

    /// Removes an empty cgroup if this process may, because the service may not run any more.
    pub(super) fn remove(&self) {
        if let Self::Cgroup(cgroup) = self {
            cgroup.remove();
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        match self {
            Self::Cgroup(cgroup) => cgroup.is_empty(),
            Self::Container => signal_container(None) == Err(Errno::ESRCH),
            Self::None => true,
        }
    }
}

fn signal_container(signal: Option<Signal>) -> nix::Result<()> {
    // Anywhere else, the number would mean all processes of the computer. The guard is a child of the first process.
    if std::process::id() != 1 && parent_id() != 1 {
        return Err(Errno::ESRCH);
    }
    kill(Pid::from_raw(-1), signal)
}
