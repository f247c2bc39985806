//! The end of a program and of its life: whether it fails the run, when the next life begins, and what that life inherits.

use super::facts::{Action, Mishap, report};
use super::machine::{Phase, Process};
use super::run::recovery::{Exit, STEADY_TIME};
use super::run::start_order::Departure;
use super::run::{with_node, with_run};
use crate::kernel::Ending;
use crate::node::logs::evidence::Evidence;
use crate::node::logs::with_evidence;
use interregnum_core::{Context, Span};
use interregnum_net::Computers;
use std::mem::take;

/// The time from `SIGTERM` to `SIGKILL`, as with `docker stop`.
const GRACE: Span = Span::secs(10);
/// The time for which a program that has ended by itself stays down. It limits the lives of one that always ends at once.
pub(super) const RESTART_DELAY: Span = Span::secs(1);
/// The shortest time for which a program stays down after `SIGTERM`.
pub(super) const MIN_DOWN_TIME: Span = Span::millis(1);
/// The statuses of a program that obeys `SIGTERM`. Some servers use 1, and shells and Java 143. Others, such as the 101 of a
/// panic in Rust or the 2 of one in Go, mean that the stop has failed.
const OBEDIENT_STATUSES: [u8; 3] = [0, 1, 143];
/// A program that ends within this time, and has no line that shows it ready, may never have started to work.
const USUAL_START_TIME: Span = Span::secs(3);

impl Process {
    pub(super) fn on_sigterm(&mut self, cx: &mut Context<'_, Self>) {
        report(Action::Notable("gets SIGTERM".to_owned()), cx);
        match self.phase {
            Phase::Running => {
                self.phase = Phase::Stopping(cx.now().after(GRACE));
                self.kernel.signal_from_outside(libc::SIGTERM);
            }
            Phase::Waiting | Phase::Finished => self.restart_after(MIN_DOWN_TIME, cx),
            Phase::Stopping(_) | Phase::Over => {}
        }
    }

    pub(super) fn kill_if_overdue(&mut self, cx: &mut Context<'_, Self>) {
        if let Phase::Stopping(kill_at) = self.phase
            && cx.now() >= kill_at
        {
            self.close_line(cx);
            report(Action::Notable(format!("gets SIGKILL, {GRACE} after SIGTERM")), cx);
            self.restart_after(MIN_DOWN_TIME, cx);
        }
    }

    /// Goes on without the program.
    pub(super) fn finish(&mut self, cx: &mut Context<'_, Self>) {
        self.phase = Phase::Finished;
        for name in take(&mut self.roles) {
            report(Action::ChangedRole { name, has_role: false }, cx);
        }
    }

    pub(super) fn on_end(&mut self, ending: Ending, cx: &mut Context<'_, Self>) {
        // The last line of a client may have ended this life.
        if matches!(self.phase, Phase::Over | Phase::Finished) {
            return;
        }
        let program = &self.version.program;
        let is_obedient = match ending {
            Ending::Exited(status) => OBEDIENT_STATUSES.contains(&status),
            Ending::Killed(signal) => signal == libc::SIGTERM,
        };
        let has_obeyed = is_obedient && matches!(self.phase, Phase::Stopping(_));
        let has_finished = program.may_finish && ending == Ending::Exited(0);
        let may_be_starting = program.ready.is_none() && self.kernel.elapsed < USUAL_START_TIME;
        let is_unprovoked = cx.life().0 == 1 && !has_obeyed && !self.kernel.has_met_disk_fault();
        let is_planted = self.version.occasion.planted_bug.is_some();
        if is_planted && may_be_starting && is_unprovoked && !has_finished {
            cx.probe(interregnum_testkit::ENDS_AT_START);
        }
        if !has_obeyed {
            let may_be_ready = self.is_ready || program.ready.is_none();
            let exit = Exit { ending, is_orderly: may_be_ready && ending == Ending::Exited(0) };
            with_run(|run| run.recovery.on_exit(self.node(), exit));
        }
        // A client may work in short lives.
        let is_client_done = ending == Ending::Exited(0) && self.has_worked_as_client();
        if !has_obeyed && !has_finished && !is_client_done && !self.may_stop() {
            if self.has_worked_as_client() {
                return self.fail(Mishap::of_ending(ending, " before any fault"), cx);
            }
            // A restarted program may count as ready before it has read its files. A new version may need what the old one
            // could do without.
            if (!self.is_ready || cx.life().0 > 1) && !with_run(|run| run.has_upgrade()) {
                let harmless = with_node(self.node(), |it| it.harmless_shortfalls.clone());
                self.kernel.shortfalls.forget(&harmless);
            }
            return self
                .fail(Mishap::of_ending(ending, &self.kernel.shortfalls.describe_recent()), cx);
        }
        report(Action::Exited(ending.to_string()), cx);
        if has_obeyed {
            self.restart_after(MIN_DOWN_TIME, cx);
        } else if has_finished {
            self.finish(cx);
        } else {
            self.restart_after(RESTART_DELAY, cx);
        }
    }

    pub(super) fn may_stop(&self) -> bool {
        let node = self.node();
        // Many databases stop on purpose when their disk fails, and refuse to start if they miss data.
        let is_starting = !self.is_ready || self.kernel.elapsed - self.started_at < STEADY_TIME;
        let may_refuse = is_starting && with_run(|run| run.recovery.has_lost_data(node));
        // A client may end when it cannot reach its servers. At its start, they may not listen yet.
        let is_connecting = self.client.as_ref().is_some_and(|client| !client.has_answered);
        let is_hindered_client =
            self.has_worked_as_client() && (is_connecting || with_run(|run| run.is_disturbed));
        self.version.program.is_restarted
            || self.kernel.has_met_disk_fault()
            || may_refuse
            || is_hindered_client
            || with_run(|run| run.departure_of(node)) != Departure::NotBegun
    }

    fn has_worked_as_client(&self) -> bool {
        with_node(self.node(), |record| record.has_worked_as_client)
    }

    pub(super) fn fail(&mut self, mishap: Mishap, cx: &mut Context<'_, Self>) {
        self.close_line(cx);
        self.phase = Phase::Over;
        report(Action::Failed(mishap), cx);
    }

    /// Ends this life. The next one begins after this time, unless a fault keeps the node down for longer.
    pub(super) fn restart_after(&mut self, delay: Span, cx: &mut Context<'_, Self>) {
        self.phase = Phase::Over;
        cx.watchdog(Some(delay));
        cx.halt("a restart follows");
    }

    /// Call this before a step and at the end of a life. The processes have not changed since the previous step.
    pub(super) fn write_due_cores(&self, now: Span) {
        let due =
            with_evidence(|evidence| evidence.take_due_cores(self.node(), self.started_at..now));
        if let Some(at) = due.flatten() {
            self.kernel.write_cores(at);
        }
    }

    /// Tells a campaign which real files this life and its preparation have used.
    fn report_used_paths(&self) {
        if let Ok(mut watched) = self.version.used_paths.lock()
            && let Some(paths) = &mut *watched
        {
            paths.extend(self.kernel.inputs().paths);
            with_node(self.node(), |record| {
                paths.extend(record.layout.prepared.inputs.paths.clone())
            });
        }
    }

    /// Notes the files of this computer that the life has read. The last life also saves its own files.
    fn leave_evidence(&self, evidence: &mut Evidence) {
        let processor = self.version.program.container.processor();
        // An upgrade may have other files at the same paths.
        let upgrade = if self.version.is_upgrade() { " after its upgrade" } else { "" };
        evidence.add_inputs(&format!("{}{upgrade}", self.host), processor, &self.kernel.inputs());
        with_node(self.node(), |record| {
            let reader = format!("the preparation of {}", self.host);
            evidence.add_inputs(&reader, processor, &record.layout.prepared.inputs);
        });
        // A refusal drops the machine of its step before the run learns of its end.
        if evidence.is_run_over() || std::thread::panicking() {
            evidence.save_files(&self.host, &self.kernel.files);
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.abandon_commands();
        let is_run_over = with_evidence(|evidence| evidence.is_run_over()) == Some(true);
        let end = if is_run_over { Span::MAX } else { with_run(|run| run.now()) + Span::nanos(1) };
        self.write_due_cores(end);
        with_node(self.node(), |record| record.layout.copies = self.kernel.files.copies());
        with_evidence(|evidence| self.leave_evidence(evidence));
        self.report_used_paths();
        Computers::keep_network(&self.kernel.net);
        let leftovers = self.kernel.files.take_leftovers();
        if !leftovers.keep_whole_step() {
            let life = self.kernel.net.life;
            with_node(self.node(), |record| record.unseen_lines.retain(|line| line.life != life));
        }
        Computers::with_leftovers(self.node(), |kept| *kept = leftovers);
    }
}
