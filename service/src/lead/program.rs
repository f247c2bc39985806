//! One run of the program, in one epoch.

use super::candidate::{Candidate, Tenure};
use super::enclosure::Enclosure;
use super::guard::{Guard, own_command, spawn};
use super::launch::LaunchOrder;
use crate::args::LeadArgs;
use crate::exit;
use crate::procfs;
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
    LateLaunch,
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
            Self::LateLaunch => "its start took too long",
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    FirstProcess,
    AllProcesses,
}

pub(super) struct Program {
    /// The first process, until it is reaped.
    main: Option<Pid>,
    enclosure: Enclosure,
    guard: Option<Guard>,
    tenure: Tenure,
    grace: Span,
    pub(super) started_at: LocalTime,
    /// The processes that a signal to `regent lead` has asked to end.
    asked_to_end: Option<Reach>,
    /// The reason to stop, and the end of the grace.
    stop: Option<(Stop, LocalTime)>,
    /// The time of the first SIGKILL.
    killed_at: Option<LocalTime>,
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
        let welcome = &candidate.welcome;
        let enclosure = candidate.enclosure.clone();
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
        let mut program = Self {
            main: None,
            enclosure,
            guard: None,
            tenure,
            grace,
            started_at: now(),
            asked_to_end: None,
            stop: None,
            killed_at: None,
        };
        program.start_guard()?;
        let main = spawn(&mut command)?;
        program.main = Some(main);
        if has_own_group {
            program.enclosure = Enclosure::ProcessGroup(Some(main.as_raw()));
            program.instruct_guard();
        }
        Ok(program)
    }

    /// Starts a guard in place of the present one.
    fn start_guard(&mut self) -> io::Result<()> {
        let guard = Guard::start()?;
        guard.order(&self.enclosure, self.tenure.kill_at);
        if let Some(previous) = self.guard.replace(guard) {
            previous.dismiss();
        }
        Ok(())
    }

    /// Tells the guard the present deadline. A guard that has ended or hangs is replaced.
    fn instruct_guard(&mut self) {
        let order = |guard: &Guard| guard.order(&self.enclosure, self.tenure.kill_at);
        let is_guarded = self.guard.as_ref().is_some_and(order);
        // In a container, the SIGKILL for the program also ends the guard.
        if !is_guarded && now() < self.kill_at() && self.start_guard().is_err() {
            self.stop(Stop::Unguarded);
        }
    }

    pub(super) const fn epoch(&self) -> Epoch {
        self.tenure.epoch
    }

    /// Takes a later deadline of the same epoch, unless the program was already killed.
    pub(super) fn extend(&mut self, tenure: Tenure) {
        self.enforce_deadline(now());
        let is_later = tenure.epoch == self.tenure.epoch && tenure.kill_at > self.tenure.kill_at;
        if is_later && self.killed_at.is_none() && now() < self.tenure.kill_at {
            self.tenure = tenure;
            self.instruct_guard();
        }
    }

    /// Passes SIGTERM on to all processes, and other signals to the first one.
    pub(super) fn pass_on(&mut self, signal: Signal, is_from_terminal: bool) {
        let have_got_it = is_from_terminal && !matches!(self.enclosure, Enclosure::ProcessGroup(_));
        let reach = match signal {
            _ if have_got_it => Reach::AllProcesses,
            Signal::SIGTERM => {
                self.enclosure.terminate(self.main);
                Reach::AllProcesses
            }
            _ => {
                let _ = self.main.map(|main| kill(main, signal));
                Reach::FirstProcess
            }
        };
        if matches!(signal, Signal::SIGTERM | Signal::SIGINT | Signal::SIGQUIT) {
            self.asked_to_end = self.asked_to_end.max(Some(reach));
            // A stopped program would never see the request to end. In a group of its own, it stops if it reads the terminal.
            let _ = self.main.map(|main| kill(main, Signal::SIGCONT));
        }
    }

    /// Ignores the report of an earlier child, or of any other process than the first one of this program.
    pub(super) fn on_late_launch(&mut self, sender: Pid) {
        if self.main == Some(sender) {
            self.stop(Stop::LateLaunch);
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
            self.killed_at.get_or_insert(now);
            self.enclosure.kill();
            // The first process may not have entered the enclosure yet.
            let _ = self.main.map(|main| kill(main, Signal::SIGKILL));
        }
    }

    /// Returns true if a process in the container has outlived SIGKILL, and the term is about to end. The process probably
    /// belongs to another user. Then only the end of this process kills it.
    pub(super) fn defies_container(&self, beat: Span) -> bool {
        let is_overdue = |killed_at: LocalTime| {
            now().since(killed_at.max(self.tenure.kill_at)) > beat.mul_div_floor(1, 2)
        };
        self.enclosure == Enclosure::Container && self.killed_at.is_some_and(is_overdue)
    }

    pub(super) fn next_look(&self, now: LocalTime) -> LocalTime {
        match self.stop {
            Some(_) => now.after(POLL_INTERVAL),
            None => now.after(self.tenure.kill_at.since(now) - self.grace),
        }
    }

    /// Reaps children and sends signals. Returns the reason for the stop once no process of the program is left.
    pub(super) fn supervise(&mut self) -> Option<Stop> {
        self.reap();
        self.cut_needless_grace();
        self.enforce_deadline(now());
        let (reason, _) = self.stop?;
        if self.main.is_some() || !self.enclosure.is_empty() {
            return None;
        }
        if let Some(guard) = self.guard.take() {
            guard.dismiss();
        }
        Some(reason)
    }

    /// The guard is a process of the container too, so a container is empty only after SIGKILL. That signal need not wait if
    /// the program has ended, and it also hits any process that the listing has missed.
    fn cut_needless_grace(&mut self) {
        if let Some((_, grace_end)) = &mut self.stop
            && let Some(guard) = &self.guard
            && self.enclosure == Enclosure::Container
            && self.main.is_none()
            && procfs::lists_only_self_and(guard.pid.as_raw())
        {
            *grace_end = now().min(*grace_end);
        }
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
                // Processes that it leaves behind get their grace only if the program was asked to end.
                if self.asked_to_end == Some(Reach::FirstProcess) && self.stop.is_none() {
                    self.enclosure.terminate(None);
                }
                let grace = self.asked_to_end.map_or(Span::ZERO, |_| self.grace);
                self.stop.get_or_insert((Stop::Exited(code), now().after(grace)));
            } else if self.guard.take_if(|guard| guard.pid == pid).is_some() {
                self.instruct_guard();
            }
        }
    }
}
