//! The means by which all processes of a program are found and killed.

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
    Cgroup(Cgroup),
    /// All other processes of the container whose first process is this one. The kernel kills them when this one ends.
    Container,
    /// A process group, once its id is known. Daemons leave it, so it does not keep the promise.
    ProcessGroup(Option<i32>),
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

    /// Returns the number by which `kill` addresses all processes, if there is one.
    fn target(&self) -> Option<Pid> {
        match self {
            Self::Cgroup(_) => None,
            // The guard is a child of the first process.
            Self::Container => {
                (std::process::id() == 1 || parent_id() == 1).then_some(Pid::from_raw(-1))
            }
            // The group 1 would mean all processes of the computer.
            Self::ProcessGroup(group) => {
                group.filter(|group| *group > 1).map(|group| Pid::from_raw(-group))
            }
        }
    }

    /// Sends SIGTERM to all processes. `main` is the program's first process, which may not be in the cgroup yet.
    pub(super) fn terminate(&self, main: Option<Pid>) {
        let mut targets: Vec<_> = self.target().into_iter().collect();
        if let Self::Cgroup(cgroup) = self {
            let others =
                cgroup.processes().into_iter().map(Pid::from_raw).filter(|pid| Some(*pid) != main);
            targets.extend(main.into_iter().chain(others));
        }
        for target in targets {
            // The process may have ended, or belong to another user. SIGKILL follows in any case.
            let _ = kill(target, Signal::SIGTERM);
        }
    }

    pub(super) fn kill(&self) {
        match (self, self.target()) {
            (Self::Cgroup(cgroup), _) => cgroup.kill(),
            (_, Some(target)) => drop(kill(target, Signal::SIGKILL)),
            (_, None) => {}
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
            _ => self.target().is_none_or(|target| kill(target, None) == Err(Errno::ESRCH)),
        }
    }
}
