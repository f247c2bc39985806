//! The child of `regent lead` that becomes the program. It first enters the cgroup, so no code of the program runs outside.

use crate::args::LaunchArgs;
use crate::exit::{self, Failure, Outcome};
use crate::protocol::{Request, Response, Ticket};
use crate::socket::{self, RETRY_INTERVAL};
use interregnum_core::LocalTime;
use interregnum_host::now;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};
use std::io::ErrorKind;
use std::os::unix::process::{CommandExt as _, parent_id};
use std::path::{Path, PathBuf};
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
    /// The socket of the service and the program's ticket, if there is a cgroup to enter.
    pub(super) cgroup: Option<(PathBuf, Ticket)>,
    /// The earliest time at which the guard may kill. A process that entered the cgroup later would be missed.
    pub(super) kill_at: LocalTime,
}

pub(crate) fn launch(args: &LaunchArgs) -> Outcome {
    let order: LaunchOrder = serde_json::from_str(&args.order).map_err(Failure::usage)?;
    let not_started = |reason: &str| {
        Failure::new(exit::UNAVAILABLE, format!("the program was not started: {reason}"))
    };
    // Until this process is in the cgroup, only this signal ends it together with its parent.
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL).map_err(Failure::failed)?;
    if parent_id() != order.parent {
        return Err(not_started("`regent lead` has ended"));
    }
    let entry = match &order.cgroup {
        Some((socket, ticket)) => enter_cgroup(socket, *ticket, order.kill_at),
        None => Ok(()),
    };
    if order.kill_at <= now() {
        kill(Pid::from_raw(order.parent.cast_signed()), TOO_LATE).map_err(Failure::failed)?;
        thread::sleep(STOP_TIMEOUT);
        return Err(not_started("its term is over"));
    }
    entry.map_err(|reason| not_started(&reason))?;
    let (program, arguments) =
        args.program.split_first().ok_or(Failure::usage("expected a program"))?;
    let error = Command::new(program).args(arguments).exec();
    let code =
        if error.kind() == ErrorKind::NotFound { exit::NOT_FOUND } else { exit::NOT_EXECUTABLE };
    Err(Failure::new(code, format!("{}: {error}", program.display())))
}

/// Asks the service to move this process, because that may need the rights of root. The service may be restarting.
fn enter_cgroup(socket: &Path, ticket: Ticket, until: LocalTime) -> Result<(), String> {
    loop {
        match socket::ask(socket, &Request::Enter { ticket }) {
            Ok(Response::Accepted) => return Ok(()),
            Ok(Response::Refused { reason }) => return Err(reason),
            _ if now() < until => thread::sleep(RETRY_INTERVAL),
            _ => return Err("the service does not answer".to_owned()),
        }
    }
}
