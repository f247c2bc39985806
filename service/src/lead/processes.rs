//! Starts, finds and reaps the descendants of this process.

use crate::exit;
use crate::procfs;
use interregnum_core::Span;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::{Pid, getpgid};
use rustix::process::{WaitOptions, wait};
use std::collections::BTreeSet;
use std::io;
use std::process::Command;

/// The time between two looks at a program that stops.
pub(super) const POLL_INTERVAL: Span = Span::millis(2);

/// Returns a command that starts this very program again, even if an upgrade has replaced its file.
pub(super) fn own_command() -> Command {
    Command::new("/proc/self/exe")
}

/// Starts a child that the caller reaps by its id.
pub(super) fn spawn(command: &mut Command) -> io::Result<Pid> {
    Ok(Pid::from_raw(command.spawn()?.id().cast_signed()))
}

/// Returns a child that has ended, with its exit code as a shell reports it. Fails if this process has no child.
pub(super) fn reap_child() -> io::Result<Option<(Pid, u8)>> {
    // The `waitpid` of `nix` would lose a child that a real-time signal has ended.
    let Some((pid, status)) = wait(WaitOptions::NOHANG)? else { return Ok(None) };
    let code = status.exit_status().and_then(|code| u8::try_from(code).ok());
    let code = code.or(status.terminating_signal().map(exit::of_signal)).unwrap_or(u8::MAX);
    Ok(Some((Pid::from_raw(pid.as_raw_nonzero().get()), code)))
}

/// Sends SIGTERM to the descendants of this process. One that starts meanwhile can be missed.
pub(super) fn terminate_descendants() {
    for pid in procfs::descendants(Pid::this().as_raw(), &BTreeSet::new()) {
        // The process may have ended, or belong to another user.
        let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
    }
}

/// Sends SIGKILL to the descendants of `root`, apart from the `spared` children. Returns true if one of them was still running.
///
/// A process that is missed becomes a child of `root` once its ancestors are dead, so callers repeat this. `outer_group` is the
/// process group of `regent lead`, which has other processes too.
pub(super) fn kill_descendants(root: Pid, spared: &BTreeSet<i32>, outer_group: Pid) -> bool {
    // The search below takes milliseconds, and a process that keeps forking could outrun it. It cannot outrun a signal to its group.
    for child in procfs::children(root.as_raw()).into_iter().filter(|it| !spared.contains(it)) {
        let child = Pid::from_raw(child);
        let _ = kill(child, Signal::SIGKILL);
        if let Ok(group) = getpgid(Some(child))
            && group != outer_group
            && group.as_raw() > 1
        {
            let _ = killpg(group, Signal::SIGKILL);
        }
    }
    let mut is_running = false;
    for pid in procfs::descendants(root.as_raw(), spared) {
        is_running |= !procfs::is_zombie(pid);
        let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
    }
    is_running
}
