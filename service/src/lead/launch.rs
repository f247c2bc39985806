//! The child of the guard that becomes the program.

use crate::args::LaunchArgs;
use crate::exit::{self, Failure, Outcome};
use interregnum_core::LocalTime;
use interregnum_host::now;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::os::unix::process::{CommandExt as _, parent_id};
use std::process::Command;
use std::thread;
use std::time::Duration;

/// The child sends this signal to its parent if it is too late to start the program. An exit code would be taken for the
/// program's own, and would end `regent lead`.
pub(super) const TOO_LATE: Signal = Signal::SIGURG;

/// After that signal, the child waits this long for its parent to end it.
const STOP_TIMEOUT: Duration = Duration::from_mins(1);

/// The first argument of the child.
#[derive(Serialize, Deserialize)]
pub(super) struct LaunchOrder {
    pub(super) parent: u32,
    /// The earliest time at which the program may have to end.
    pub(super) kill_at: LocalTime,
}

pub(crate) fn launch(args: &LaunchArgs) -> Outcome {
    let order: LaunchOrder = serde_json::from_str(&args.order).map_err(Failure::usage)?;
    let not_started = |reason: &str| {
        Failure::new(exit::UNAVAILABLE, format!("the program was not started: {reason}"))
    };
    // Even if the guard and `regent lead` are killed at once, the first process ends with them.
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL).map_err(Failure::failed)?;
    if parent_id() != order.parent {
        return Err(not_started("its guard has ended"));
    }
    // The guard blocks all signals.
    SigSet::all().thread_unblock().map_err(Failure::failed)?;
    if order.kill_at <= now() {
        kill(Pid::from_raw(order.parent.cast_signed()), TOO_LATE).map_err(Failure::failed)?;
        thread::sleep(STOP_TIMEOUT);
        return Err(not_started("its term is over"));
    }
    let (program, arguments) =
        args.program.split_first().ok_or(Failure::usage("expected a program"))?;
    let error = Command::new(program).args(arguments).exec();
    let code =
        if error.kind() == ErrorKind::NotFound { exit::NOT_FOUND } else { exit::NOT_EXECUTABLE };
    Err(Failure::new(code, format!("{}: {error}", program.display())))
}
