//! Starts and ends the commands in one life of a node.

use super::facts::{Action, FailedCommand, Mishap, report};
use super::machine::Process;
use super::run::start_order::Departure;
use super::run::with_run;
use crate::kernel::files::HISTORY_PATH;
use crate::kernel::{Ending, JobId};
use crate::node::checks::coverage::note_own_check;
use crate::node::logs::last_lines::LastLines;
use crate::node::logs::lines::{Line, OpenLine};
use interregnum_core::{Context, Span};
use interregnum_sim::scenario::CommandKind;
use std::collections::BTreeMap;

const HISTORY_VARIABLE: &str = "INTERREGNUM_HISTORY";
const TIME_FOR_LAST_LINES: Span = Span::millis(20);

#[derive(Default)]
pub(super) struct Runner {
    running: BTreeMap<JobId, Running>,
}

struct Running {
    name: &'static str,
    open_line: OpenLine,
    last_lines: LastLines,
    /// The time and the way in which it has failed, while its children may still print its last lines, as `tee` does.
    failure: Option<(Span, Ending)>,
}

impl Runner {
    fn due_failures(&self, now: Span) -> Vec<(JobId, Ending)> {
        let mut due = Vec::new();
        for (job, running) in &self.running {
            if let Some((at, ending)) = running.failure
                && now >= at + TIME_FOR_LAST_LINES
            {
                due.push((*job, ending));
            }
        }
        due
    }
}

impl Process {
    /// Starts the commands whose turn has come, and kills those that are over their limit. An error continues the name of the node.
    pub(super) fn follow_agenda(&mut self, cx: &mut Context<'_, Self>) -> Result<(), String> {
        if self.version.program.commands.names.is_empty() {
            return Ok(());
        }
        let node = self.node();
        let now = self.kernel.elapsed;
        with_run(|run| {
            let has_left = run.departure_of(node) == Departure::Complete;
            run.agenda.set_presence(node, !has_left && !self.waits_to_start());
        });
        for (job, ending) in self.runner.due_failures(now) {
            self.end_command(job, Some(Mishap::of_ending(ending, "")), true, cx);
        }
        let limit = self.version.program.commands.time_limit;
        if with_run(|run| run.agenda.start_of_limit()).is_some_and(|start| now >= start + limit) {
            let running = self.runner.running.iter().filter(|(_, it)| it.failure.is_none());
            for (job, name) in Vec::from_iter(running.map(|(job, it)| (*job, it.name))) {
                let is_failure = with_run(|run| run.agenda.must_end((node, name)));
                let what =
                    format!("does not end within {limit}; if it needs longer, raise `ends_within`");
                self.end_command(job, Some(Mishap::new(what)), is_failure, cx);
                self.kernel.kill_all_of(Some(job));
            }
        }
        if let Some(name) = with_run(|run| run.agenda.take_due(node, now)) {
            self.start_command(name, cx)?;
        }
        while let Some(name) = with_run(|run| run.agenda.take_waiting(node, now)) {
            self.start_command(name, cx)?;
        }
        Ok(())
    }

    fn start_command(
        &mut self,
        name: &'static str,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), String> {
        let path = format!("{}/{name}", self.version.program.commands.folder);
        self.kernel.history =
            with_run(|run| run.history.to_json()).unwrap_or_else(|| "[]\n".to_owned());
        let job = self.kernel.start_job(&path, &[format!("{HISTORY_VARIABLE}={HISTORY_PATH}")])?;
        let running = Running {
            name,
            open_line: OpenLine::default(),
            last_lines: LastLines::default(),
            failure: None,
        };
        self.runner.running.insert(job, running);
        // If the command does not end, the agenda says so.
        if CommandKind::of(name) != CommandKind::First {
            note_own_check();
        }
        with_run(|run| run.agenda.on_begin((self.node(), name)));
        report(Action::BeganCommand { name }, cx);
        Ok(())
    }

    /// Ignores the output of a child that has outlived its command.
    pub(super) fn on_output_of_command(
        &mut self,
        job: JobId,
        bytes: &[u8],
        cx: &mut Context<'_, Self>,
    ) {
        let Some(running) = self.runner.running.get_mut(&job) else { return };
        for text in running.open_line.append(bytes) {
            let line = Line::new(self.node(), cx.life(), self.kernel.elapsed, &text);
            let Some(running) = self.runner.running.get_mut(&job) else { return };
            running.last_lines.add(line.clone());
            let name = running.name;
            self.report_line(line.of_command(name), cx);
        }
    }

    pub(super) fn on_end_of_command(
        &mut self,
        job: JobId,
        ending: Ending,
        cx: &mut Context<'_, Self>,
    ) {
        let mishap = (ending != Ending::Exited(0)).then(|| Mishap::of_ending(ending, ""));
        if mishap.is_some()
            && self.kernel.has_processes_of(job)
            && let Some(running) = self.runner.running.get_mut(&job)
        {
            running.failure = Some((self.kernel.elapsed, ending));
            return;
        }
        self.end_command(job, mishap, true, cx);
    }

    fn end_command(
        &mut self,
        job: JobId,
        mishap: Option<Mishap>,
        is_failure: bool,
        cx: &mut Context<'_, Self>,
    ) {
        if self.runner.running.get(&job).is_some_and(|it| !it.open_line.bytes().is_empty()) {
            self.on_output_of_command(job, b"\n", cx);
        }
        let Some(Running { name, last_lines, .. }) = self.runner.running.remove(&job) else {
            return;
        };
        let node = self.node();
        with_run(|run| run.agenda.on_end((node, name), mishap.is_none()));
        let what = format!(
            "sees that the command `{name}` {}",
            mishap.as_ref().map_or("succeeds", |it| &it.what)
        );
        report(Action::Notable(what), cx);
        if mishap.is_none() || is_failure {
            let failure =
                mishap.map(|mishap| FailedCommand { mishap, last_lines: last_lines.quoted() });
            report(Action::EndedCommand { name, failure }, cx);
        }
    }

    /// Call this when the life ends.
    pub(super) fn abandon_commands(&self) {
        let node = self.node();
        with_run(|run| run.agenda.drop_waiting(node));
        for running in self.runner.running.values() {
            with_run(|run| run.agenda.on_end((node, running.name), false));
            if let Some((_, ending)) = running.failure {
                let mishap = Mishap::of_ending(ending, "");
                let failure = FailedCommand { mishap, last_lines: running.last_lines.quoted() };
                with_run(|run| run.unreported_failures.push((node, running.name, failure)));
            }
        }
    }
}
