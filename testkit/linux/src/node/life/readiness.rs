//! Starts the program of a life when its time has come, and decides when it is ready.

use super::facts::{Action, Mishap, report};
use super::machine::{Phase, Process};
use super::run::start_order::Departure;
use super::run::{with_node, with_run};
use crate::node::description::program::ReadySign;
use interregnum_core::{Context, Span};

impl Process {
    /// Returns zero if a line shows when the program is ready.
    pub(super) fn assumed_start_time(&self) -> Span {
        let program = &self.version.program;
        if program.ready.is_some() { Span::ZERO } else { program.assumed_start_time }
    }

    pub(super) fn max_start_time(&self) -> Span {
        self.version.program.max_start_time
    }

    pub(super) fn waits_to_start(&self) -> bool {
        self.phase == Phase::Waiting
    }

    /// Starts the program when its time has come, and stops it when it has left its cluster. An error continues the name of the node.
    pub(super) fn follow_order(&mut self, cx: &mut Context<'_, Self>) -> Result<(), String> {
        let node = self.node();
        let now = self.kernel.elapsed;
        if with_run(|run| run.departure_of(node)) == Departure::Complete && !self.has_finished() {
            report(Action::Notable("has left its cluster, and is stopped for good".to_owned()), cx);
            self.finish(cx);
            self.kernel.kill_all_of(None);
        }
        if self.phase != Phase::Waiting
            || !with_run(|run| run.may_start(&self.kernel.net.hosts, now))
        {
            return Ok(());
        }
        with_node(node, |record| record.on_start(now));
        if !self.version.program.has_binary() {
            self.become_ready();
            self.finish(cx);
            return Ok(());
        }
        if now > self.started_at {
            report(Action::Notable("has waited, and now starts its program".to_owned()), cx);
            report(Action::Began, cx);
        }
        self.started_at = now;
        self.phase = Phase::Running;
        self.kernel.start_program()?;
        // In its first life, a client gets `init` with its first request.
        if cx.life().0 > 1 {
            self.start_client();
        }
        Ok(())
    }

    /// Syncs all files once the cluster has settled. Returns true while the faults wait for that.
    pub(super) fn follow_settling(&mut self) -> bool {
        let node = self.node();
        if !with_run(|run| run.owes_sync(node)) {
            return false;
        }
        if with_run(|run| run.has_settled(self.kernel.elapsed))
            && self.settling_syncs.get_or_insert_with(|| self.kernel.begin_sync_of_all()).is_empty()
        {
            with_run(|run| run.on_settling_sync(node));
        }
        true
    }

    pub(super) fn gives_silent_sign(&self) -> bool {
        match self.version.program.ready {
            Some(ReadySign::Port(port)) => self.kernel.listens_on(port),
            Some(ReadySign::SetupComplete) => {
                self.assertions.is_setup_complete || self.has_finished()
            }
            Some(ReadySign::Line(_)) | None => false,
        }
    }

    /// Fails a first start that takes too long. Returns the time that is left for it, unless it is over.
    pub(super) fn check_start_time(&mut self, cx: &mut Context<'_, Self>) -> Option<Span> {
        if self.phase == Phase::Waiting {
            return None;
        }
        let program = &self.version.program;
        if !self.is_ready && program.ready.is_none() {
            let ready_at = self.started_at + program.assumed_start_time;
            if self.kernel.elapsed < ready_at {
                return Some(ready_at - self.kernel.elapsed);
            }
            self.become_ready();
        }
        if self.is_ready || !with_node(self.node(), |record| record.is_awaited) {
            return None;
        }
        let limit = self.max_start_time();
        let deadline = with_node(self.node(), |record| record.first_start_at)? + limit;
        if self.kernel.elapsed < deadline {
            return Some(deadline - self.kernel.elapsed);
        }
        let latest_exit = with_run(|run| run.recovery.latest_exit(self.node()));
        let repeated_exit = latest_exit.filter(|_| cx.life().0 > 2);
        let ending = repeated_exit.as_ref().map(|exit| exit.ending.kind());
        let reason = match self.version.program.ready.as_ref()? {
            _ if let Some(exit) = repeated_exit => {
                format!(
                    "it has ended {} times, and the last time it {}",
                    cx.life().0 - 1,
                    exit.ending
                )
            }
            ReadySign::Line(pattern) => format!(
                "no line has `{pattern}` (if it needs longer, raise `ready_within`; if the line waits in a buffer, use \
                 `python3 -u` or `stdbuf -oL`)"
            ),
            sign => {
                format!("it {} (if it needs longer, raise `ready_within`)", sign.describe_lack())
            }
        };
        let shortfalls = self.kernel.shortfalls.describe_latest();
        let what = format!("is not ready after {limit}, because {reason}{shortfalls}");
        self.fail(Mishap { what, ending }, cx);
        None
    }

    pub(super) fn become_ready(&mut self) {
        self.is_ready = true;
        with_node(self.node(), |record| record.on_ready(&self.kernel.shortfalls));
    }
}
