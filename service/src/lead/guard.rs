//! The guard of a program: a child of `regent lead` that starts the program, and kills it at its deadline or when its parent is gone.
//!
//! The guard adopts all orphans of the program, so no process can leave its descendants, and it has no children only when all of
//! them have ended. It has a session and a name of its own, so that neither Ctrl-Z nor `killall regent` hits it.

use super::enclosure::Enclosure;
use super::launch::{LaunchOrder, TOO_LATE};
use super::processes::{POLL_INTERVAL, kill_descendants, own_command, reap_child, spawn};
use crate::election::duration;
use crate::exit::{self, Failure, Outcome};
use crate::protocol::{Request, Response, Ticket};
use crate::socket::{self, RETRY_INTERVAL, Receiver, Sender};
use interregnum_core::encoded::{decode, encode};
use interregnum_core::{LocalTime, Span};
use interregnum_host::now;
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::unistd::{Pid, getpgrp, setsid};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ffi::{CStr, OsString};
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt as _, parent_id};
use std::path::{Path, PathBuf};
use std::thread;

pub(super) const NAME: &CStr = c"role-guard";
/// The longest wait. Timeouts stand still while the computer is suspended, and the deadline does not.
const MAX_WAIT: Span = Span::secs(1);

/// The first message to the guard. In its command line, this would make it a victim of each `pkill -f` that is meant for the program.
#[derive(Serialize, Deserialize)]
pub(super) struct Assignment {
    pub(super) parent: u32,
    pub(super) enclosure: Enclosure,
    /// The socket of the service and the program's ticket, if there is a cgroup to enter.
    pub(super) cgroup: Option<(PathBuf, Ticket)>,
    pub(super) kill_at: LocalTime,
    pub(super) program: Vec<OsString>,
}

impl Assignment {
    /// Sends the standard input of this process, and then the length and the bytes of the assignment.
    pub(super) fn send(&self, mut stream: &UnixStream) -> io::Result<()> {
        socket::send_descriptor(stream, io::stdin().as_fd())?;
        let bytes = encode(self).map_err(io::Error::other)?;
        stream.write_all(&[&bytes.len().to_ne_bytes()[..], &bytes].concat())
    }

    /// Returns the assignment, and the standard input of the program.
    fn receive(mut stream: &UnixStream) -> io::Result<(Self, OwnedFd)> {
        let input = socket::receive_descriptor(stream)?;
        let mut length = [0; size_of::<usize>()];
        stream.read_exact(&mut length)?;
        let mut bytes = vec![0; usize::from_ne_bytes(length)];
        stream.read_exact(&mut bytes)?;
        Ok((decode(&bytes).ok_or(ErrorKind::InvalidData)?, input))
    }
}

/// A message to the guard.
#[derive(Serialize, Deserialize)]
pub(super) enum Order {
    KillAt(LocalTime),
    /// Sends SIGTERM to all processes.
    Terminate,
    SignalFirstProcess(i32),
}

/// A message of the guard.
#[derive(Serialize, Deserialize)]
pub(super) enum Report {
    /// The first process has ended with this code.
    Exited(u8),
    /// The program was not started, because its first deadline had passed.
    TooLate,
}

/// Runs the guard until all processes of the program have ended. Its standard input is a socket to its parent, on which the
/// assignment arrives first.
pub(crate) fn guard() -> Outcome {
    // systemd sends SIGTERM to all processes of a unit, but the program may ignore it.
    SigSet::all().thread_block().map_err(Failure::failed)?;
    let _ = prctl::set_name(NAME);
    let stream =
        UnixStream::from(io::stdin().as_fd().try_clone_to_owned().map_err(Failure::failed)?);
    let (assignment, input) = Assignment::receive(&stream).map_err(Failure::failed)?;
    stream.set_nonblocking(true).map_err(Failure::failed)?;
    let (parent, orders) = socket::split(stream).map_err(Failure::failed)?;
    let wanted = SigSet::from(Signal::SIGCHLD) | TOO_LATE;
    let signals = SignalFd::with_flags(&wanted, SfdFlags::SFD_NONBLOCK | SfdFlags::SFD_CLOEXEC);
    let signals = signals.map_err(Failure::failed)?;
    let mut guard = Guard {
        assignment,
        first: None,
        parent,
        orders: Some(orders),
        signals,
        outer_group: getpgrp(),
    };
    if let Err(failure) = guard.start(input) {
        guard.report(&Report::Exited(failure.code));
        return Err(failure);
    }
    guard.watch();
    Ok(exit::SUCCESS)
}

struct Guard {
    assignment: Assignment,
    /// The first process of the program, until it is reaped.
    first: Option<Pid>,
    parent: Sender,
    /// `None` once the program is being killed.
    orders: Option<Receiver>,
    signals: SignalFd,
    /// The process group of the parent.
    outer_group: Pid,
}

impl Guard {
    fn report(&self, report: &Report) {
        self.parent.send(report);
        // This wakes the parent. If that is gone, another process may have its id.
        if parent_id() == self.assignment.parent {
            let _ = kill(Pid::parent(), Signal::SIGCHLD);
        }
    }

    fn start(&mut self, input: OwnedFd) -> Result<(), Failure> {
        let Assignment { parent, enclosure, cgroup, kill_at, program } = &self.assignment;
        let not_started = |code, reason: &str| {
            Failure::new(code, format!("the program was not started: {reason}"))
        };
        prctl::set_child_subreaper(true).map_err(Failure::failed)?;
        // Without the parent, the service takes an empty cgroup for the program's end. So this process must not enter it later.
        prctl::set_pdeathsig(Signal::SIGKILL).map_err(Failure::failed)?;
        if parent_id() != *parent {
            return Err(not_started(exit::UNAVAILABLE, "`regent lead` has ended"));
        }
        let entry = cgroup.as_ref().map(|(socket, ticket)| enter_cgroup(socket, *ticket, *kill_at));
        if *kill_at <= now() {
            self.report(&Report::TooLate);
            return Ok(());
        }
        entry.transpose().map_err(|reason| not_started(exit::UNAVAILABLE, &reason))?;
        prctl::set_pdeathsig(None).map_err(Failure::failed)?;
        let order = LaunchOrder { parent: std::process::id(), kill_at: *kill_at };
        let order = serde_json::to_string(&order).map_err(Failure::failed)?;
        let mut command = own_command();
        command.arg0("regent").arg("launch").arg(order).arg("--").args(program).stdin(input);
        if enclosure.has_own_group() {
            command.process_group(0);
        }
        let first = spawn(&mut command);
        self.first =
            Some(first.map_err(|error| not_started(exit::NOT_EXECUTABLE, &error.to_string()))?);
        // This comes last, because the program may have to inherit the group that reads the terminal.
        // From another group of the same session, the program's end could orphan that group, and Linux would send it SIGHUP.
        let _ = setsid();
        Ok(())
    }

    fn watch(&mut self) {
        loop {
            while let Ok(Some(signal)) = self.signals.read_signal() {
                let sender = Pid::from_raw(signal.ssi_pid.cast_signed());
                if signal.ssi_signo == TOO_LATE as u32 && Some(sender) == self.first {
                    self.report(&Report::TooLate);
                }
            }
            if !self.reap() {
                return;
            }
            // Waiting orders are read first, so that a guard that was stopped does not act on an old deadline.
            self.follow_orders();
            if self.assignment.kill_at <= now() {
                self.orders = None;
            }
            if self.orders.is_none() {
                self.kill_program();
            }
            self.wait();
        }
    }

    /// Returns false if no child is left.
    fn reap(&mut self) -> bool {
        loop {
            match reap_child() {
                Ok(Some((pid, code))) if self.first == Some(pid) => {
                    self.first = None;
                    self.report(&Report::Exited(code));
                }
                Ok(Some(_)) => {}
                Ok(None) => return true,
                Err(_) => return false,
            }
        }
    }

    fn follow_orders(&mut self) {
        while let Some(orders) = &mut self.orders {
            match orders.receive(None) {
                Ok(Some(Order::KillAt(time))) => self.assignment.kill_at = time,
                Ok(Some(Order::Terminate)) => self.assignment.enclosure.terminate(),
                Ok(Some(Order::SignalFirstProcess(number))) => {
                    if let (Some(first), Ok(signal)) = (self.first, Signal::try_from(number)) {
                        let _ = kill(first, signal);
                    }
                }
                Ok(None) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                // The parent is gone.
                Err(_) => self.orders = None,
            }
        }
    }

    fn kill_program(&self) {
        kill_descendants(Pid::this(), &BTreeSet::new(), self.outer_group);
        // This comes last, because it may kill this process too.
        self.assignment.enclosure.kill();
    }

    /// Waits for a signal, an order or the deadline.
    fn wait(&self) {
        let mut sources = vec![PollFd::new(&self.signals, PollFlags::IN)];
        let mut time = POLL_INTERVAL;
        if let Some(orders) = &self.orders {
            sources.push(PollFd::new(orders, PollFlags::IN));
            time = self.assignment.kill_at.since(now()).min(MAX_WAIT);
        }
        let _ = poll(&mut sources, Some(&Timespec::try_from(duration(time)).unwrap_or_default()));
    }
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
