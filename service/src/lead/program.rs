//! One run of the program, in one epoch.

use super::candidate::{Candidate, Tenure};
use super::enclosure::Enclosure;
use super::guard::{Guard, own_command, spawn};
use super::launch::LaunchOrder;
use crate::args::LeadArgs;
use crate::exit;
use crate::socket::LocalService;
use interregnum_core::leadership::Epoch;
use interregnum_core::{LocalTime, Span};
use interregnum_host::now;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustix::process::{WaitOptions, wait};
use std::os::unix::process::CommandExt as _;
use std::{fmt, io};

/// The time between two looks at a program that stops.
const POLL_INTERVAL: Span = Span::millis(2);

/// The reason why a program stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// Its first process has ended with this code.
    Exited(u8),
    NotRenewed,
    Moved,
    Drained,
    Forgotten,
    Unguarded,
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Exited(code) => return write!(f, "it exited with code {code}"),
            Self::NotRenewed => "its term was not renewed in time",
            Self::Moved => "an operator moves the role",
            Self::Drained => "the node is drained",
            Self::Forgotten => "the service no longer knows it",
            Self::Unguarded => "its guard cannot be started",
        })
    }
}

pub(super) struct Program {
    /// The first process, until it is reaped.
    main: Option<Pid>,
    enclosure: Enclosure,
    guard: Option<Guard>,
    tenure: Tenure,
    grace: Span,
    /// The reason to stop, and the end of the grace.
    stop: Option<(Stop, LocalTime)>,
}

impl Program {
    pub(super) fn start(
        args: &LeadArgs,
        service: &LocalService,
        candidate: &Candidate,
        tenure: Tenure,
        grace: Span,
    ) -> io::Result<Self> {
        // Orphans of the program then become children of this process, which reaps them.
        nix::sys::prctl::set_child_subreaper(true)?;
        let (welcome, enclosure) = (&candidate.welcome, candidate.enclosure.clone());
        // The service takes an empty cgroup for the program's end, so the program enters it even if this process cannot use it.
        let cgroup = welcome.cgroup.is_ok().then(|| (service.path.clone(), welcome.ticket));
        let order = LaunchOrder { parent: std::process::id(), cgroup, kill_at: tenure.kill_at };
        let mut command = own_command();
        command
            .arg0("regent")
            .arg("launch")
            .arg(serde_json::to_string(&order)?)
            .arg("--")
            .args(&args.program);
        command.env("REGENT_ROLE", args.role.as_str()).env("REGENT_NODE", &welcome.node_name);
        command.env("REGENT_EPOCH", candidate.public_epoch(tenure.epoch).to_string());
        let has_own_group = matches!(enclosure, Enclosure::ProcessGroup(_));
        if has_own_group {
            command.process_group(0);
        }
        let mut program = Self { main: None, enclosure, guard: None, tenure, grace, stop: None };
        program.start_guard()?;
        let main = spawn(&mut command)?;
        program.main = Some(main);
        if has_own_group {
            program.enclosure = Enclosure::ProcessGroup(Some(main.as_raw()));
            program.instruct_guard();
        }
        Ok(program)
    }

    fn start_guard(&mut self) -> io::Result<()> {
        if self.enclosure != Enclosure::Container {
            self.guard = Some(Guard::start()?);
            self.instruct_guard();
        }
        Ok(())
    }

    fn instruct_guard(&self) {
        self.guard.iter().for_each(|guard| guard.order(&self.enclosure, self.tenure.kill_at));
    }

    pub(super) const fn epoch(&self) -> Epoch {
        self.tenure.epoch
    }

    /// Takes a later deadline of the same epoch, unless the present one has passed.
    pub(super) fn extend(&mut self, tenure: Tenure) {
        self.enforce_deadline(now());
        let is_later = tenure.epoch == self.tenure.epoch && tenure.kill_at > self.tenure.kill_at;
        if is_later && now() < self.tenure.kill_at {
            self.tenure = tenure;
            self.instruct_guard();
        }
    }

    pub(super) fn pass_on(&self, signal: Signal, is_from_terminal: bool) {
        let has_got_it = is_from_terminal && !matches!(self.enclosure, Enclosure::ProcessGroup(_));
        if let Some(main) = self.main.filter(|_| !has_got_it) {
            let _ = kill(main, signal);
        }
    }

    /// Sends SIGTERM, and lets SIGKILL follow after the grace. The first reason counts.
    pub(super) fn stop(&mut self, reason: Stop) {
        if self.stop.is_none() {
            self.stop = Some((reason, now().after(self.grace)));
            self.enclosure.terminate(self.main);
        }
    }

    /// Returns the time at which the program gets SIGKILL.
    fn kill_at(&self) -> LocalTime {
        self.stop.map_or(self.tenure.kill_at, |(_, grace_end)| grace_end.min(self.tenure.kill_at))
    }

    /// Sends the signals that are due.
    pub(super) fn enforce_deadline(&mut self, now: LocalTime) {
        if self.tenure.kill_at <= now.after(self.grace) {
            self.stop(Stop::NotRenewed);
        }
        if self.kill_at() <= now {
            self.enclosure.kill();
            // The first process may not have entered the enclosure yet.
            let _ = self.main.map(|main| kill(main, Signal::SIGKILL));
        }
    }

    pub(super) fn next_look(&self, now: LocalTime) -> LocalTime {
        match self.stop {
            Some(_) => now.after(POLL_INTERVAL),
            None => now.after(self.tenure.kill_at.since(now) - self.grace),
        }
    }

    /// Reaps children and sends signals. Returns the reason for the stop once no process of the program is left.
    pub(super) fn supervise(&mut self, now: LocalTime) -> Option<Stop> {
        self.reap();
        self.enforce_deadline(now);
        let (reason, _) = self.stop.filter(|_| self.main.is_none() && self.enclosure.is_empty())?;
        self.guard.take().into_iter().for_each(Guard::dismiss);
        Some(reason)
    }

    fn reap(&mut self) {
        // The `waitpid` of `nix` would lose a child that a real-time signal has ended.
        while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
            let pid = Pid::from_raw(pid.as_raw_nonzero().get());
            let code = status.exit_status().and_then(|code| u8::try_from(code).ok());
            let code = code.or(status.terminating_signal().map(exit::of_signal)).unwrap_or(u8::MAX);
            if self.main.take_if(|main| *main == pid).is_some() {
                // If the deadline is near, the guard or the service may have killed it.
                self.enforce_deadline(now());
                // Processes that it leaves behind get no grace.
                self.stop.get_or_insert((Stop::Exited(code), LocalTime(0)));
            } else if self.guard.take_if(|guard| guard.pid == pid).is_some()
                && self.start_guard().is_err()
            {
                self.stop(Stop::Unguarded);
            }
        }
    }
}
