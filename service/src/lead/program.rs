//! One run of the program, in one epoch.

use super::candidate::{Candidate, Tenure};
use super::enclosure::Enclosure;
use super::guard::{self, Assignment, Order, Report};
use super::processes::{POLL_INTERVAL, kill_descendants, own_command, reap_child, spawn};
use crate::args::LeadArgs;
use crate::exit;
use crate::procfs;
use crate::socket::{self, LocalService, Receiver, Sender};
use interregnum_core::leadership::Epoch;
use interregnum_core::{LocalTime, Span};
use interregnum_host::now;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getpgrp};
use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, ErrorKind};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;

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
            Self::Unguarded => "its guard has failed",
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
    /// The guard, until it is reaped.
    guard: Option<Pid>,
    orders: Sender,
    reports: Receiver,
    /// True if the guard has ended by itself, which shows that it had no descendants.
    has_guard_finished: bool,
    /// The other children of this process while the guard lived, such as those of a script that has executed it. They are no part
    /// of the program.
    strangers: BTreeSet<i32>,
    enclosure: Enclosure,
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
        // If the guard is killed, the processes of the program then become children of this one.
        nix::sys::prctl::set_child_subreaper(true)?;
        let welcome = &candidate.welcome;
        let enclosure = candidate.enclosure.clone();
        // The service takes an empty cgroup for the program's end, so the program enters it even if this process cannot use it.
        let cgroup = welcome.cgroup.is_ok().then(|| (service.path.clone(), welcome.ticket));
        let parent = std::process::id();
        let kill_at = tenure.kill_at;
        let program = args.program.clone();
        let assignment =
            Assignment { parent, enclosure: enclosure.clone(), cgroup, kill_at, program };
        let (own_end, guards_end) = UnixStream::pair()?;
        let mut command = own_command();
        command.arg0(&*guard::NAME.to_string_lossy()).arg("guard").stdin(OwnedFd::from(guards_end));
        command.env("REGENT_ROLE", args.role.as_str()).env("REGENT_NODE", &welcome.node_name);
        command.env("REGENT_EPOCH", candidate.public_epoch(tenure.epoch).to_string());
        let strangers = BTreeSet::from_iter(procfs::children(Pid::this().as_raw()));
        let guard = spawn(&mut command)?;
        drop(command);
        // If the guard has ended already, that shows when it is reaped.
        let _ = assignment.send(&own_end);
        own_end.set_nonblocking(true)?;
        let (orders, reports) = socket::split(own_end)?;
        Ok(Self {
            guard: Some(guard),
            orders,
            reports,
            has_guard_finished: false,
            strangers,
            enclosure,
            tenure,
            grace,
            started_at: now(),
            asked_to_end: None,
            stop: None,
            killed_at: None,
        })
    }

    fn order(&mut self, order: &Order) {
        // A guard that has not read its orders for a long time cannot protect the program. The end of any other one is reaped.
        if self.orders.try_send(order).is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            self.stop.get_or_insert((Stop::Unguarded, now()));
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
            self.order(&Order::KillAt(self.kill_at()));
        }
    }

    /// Passes SIGTERM on to all processes, and other signals to the first one.
    pub(super) fn pass_on(&mut self, signal: Signal, is_from_terminal: bool) {
        let have_got_it = is_from_terminal && !self.enclosure.has_own_group();
        let reach = match signal {
            _ if have_got_it => Reach::AllProcesses,
            Signal::SIGTERM => {
                self.order(&Order::Terminate);
                Reach::AllProcesses
            }
            _ => {
                self.order(&Order::SignalFirstProcess(signal as i32));
                Reach::FirstProcess
            }
        };
        if matches!(signal, Signal::SIGTERM | Signal::SIGINT | Signal::SIGQUIT) {
            self.asked_to_end = self.asked_to_end.max(Some(reach));
            // A stopped program would never see the request to end.
            self.order(&Order::SignalFirstProcess(Signal::SIGCONT as i32));
        }
    }

    /// Sends SIGTERM, and lets SIGKILL follow after the grace. The first reason counts.
    pub(super) fn stop(&mut self, reason: Stop) {
        if self.stop.is_none() {
            self.order(&Order::Terminate);
            self.kill_after(self.grace, reason);
        }
    }

    /// Lets SIGKILL come after this time at the latest. The first reason counts.
    fn kill_after(&mut self, time: Span, reason: Stop) {
        let (_, grace_end) = self.stop.get_or_insert((reason, now().after(time)));
        *grace_end = now().after(time).min(*grace_end);
        self.order(&Order::KillAt(self.kill_at()));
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
            self.kill();
        }
    }

    fn kill(&self) {
        self.enclosure.kill();
        if self.has_guard_finished {
            return;
        }
        let is_running =
            kill_descendants(self.guard.unwrap_or(Pid::this()), &self.strangers, getpgrp());
        // The guard is needed as long as this process could be killed before the program. It may be stopped, so it is not awaited.
        if let Some(guard) = self.guard.filter(|_| !is_running) {
            let _ = kill(guard, Signal::SIGKILL);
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
        self.enforce_deadline(now());
        let (reason, _) = self.stop?;
        // The search cannot miss all processes: one of them is a child, which stays until this process reaps it.
        let has_ended = self.guard.is_none()
            && (self.has_guard_finished
                || procfs::descendants(Pid::this().as_raw(), &self.strangers).is_empty());
        (has_ended && self.enclosure.is_empty()).then_some(reason)
    }

    fn reap(&mut self) {
        // The processes of the program become children of this one only when the guard becomes a zombie.
        let children = procfs::children(Pid::this().as_raw());
        if let Some(guard) = self.guard.map(Pid::as_raw).filter(|guard| !procfs::is_zombie(*guard))
        {
            self.strangers.extend(children.into_iter().filter(|child| *child != guard));
        }
        let mut is_guard_lost = false;
        while let Ok(Some((pid, code))) = reap_child() {
            self.strangers.remove(&pid.as_raw());
            if self.guard.take_if(|guard| *guard == pid).is_some() {
                self.has_guard_finished = code == exit::SUCCESS;
                is_guard_lost = !self.has_guard_finished;
            }
        }
        // This comes second, so that it has all reports of a guard that has ended.
        while let Ok(Some(report)) = self.reports.receive(None) {
            match report {
                Report::Exited(code) => self.on_exit(code),
                Report::TooLate => self.stop(Stop::LateLaunch),
            }
        }
        if is_guard_lost {
            // If the deadline is near, the service may have killed it.
            self.enforce_deadline(now());
            // No other process can become an ancestor of the program.
            self.kill_after(Span::ZERO, Stop::Unguarded);
        }
    }

    fn on_exit(&mut self, code: u8) {
        // If the deadline is near, the guard may have killed it.
        self.enforce_deadline(now());
        if self.stop.is_some() {
            return;
        }
        if self.asked_to_end == Some(Reach::FirstProcess) {
            self.order(&Order::Terminate);
        }
        // Processes that it leaves behind get their grace only if the program was asked to end.
        let grace = self.asked_to_end.map_or(Span::ZERO, |_| self.grace);
        self.kill_after(grace, Stop::Exited(code));
    }
}
