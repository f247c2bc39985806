//! Passes on what a kernel has done: packets, changes of files and printed lines. A line can show that the program is ready.

use super::facts::{Action, Bytes, Fact, FileRecord, FileTicket, Mishap, report};
use super::file_activities::activities_of;
use super::machine::{Phase, Process, refuse};
use super::run::{with_node, with_run};
use crate::kernel::files::{DiskChange, within_home};
use crate::kernel::{Output, Stream, signal_name};
use crate::node::description::program::ReadySign;
use crate::node::logs::add_to_list;
use crate::node::logs::evidence::CALLS;
use crate::node::logs::lines::{
    Line, MAX_SHOWN_CHARS, OpenLine, escaped, matches, without_colours,
};
use interregnum_core::{Context, DiskError, DiskPlace, DiskSlot, ProcessId, Volume};
use interregnum_net::Message;

/// The starts of the lines with which sanitizers end a report. They fail a run even if the program goes on or may exit.
const SANITIZER_SUMMARIES: [&str; 3] =
    ["SUMMARY: AddressSanitizer: ", "SUMMARY: ThreadSanitizer: ", "SUMMARY: MemorySanitizer: "];
/// Go prints no summary.
const RACE_REPORT_OF_GO: [&str; 2] = ["WARNING: DATA RACE", "=================="];

impl Process {
    pub(super) fn pass_on(&mut self, output: Output, cx: &mut Context<'_, Self>) {
        if let Output::Disk(change) = &output
            && self.kernel.net.tells_activities()
        {
            for activity in activities_of(change) {
                cx.tell(activity);
            }
        }
        match output {
            Output::Activity(activity) => cx.tell(activity),
            Output::Packet(to, packet) => {
                self.note_work_of_client();
                cx.send(ProcessId::main(to), Message::Ip(packet));
            }
            Output::Disk(DiskChange::Write(at, records)) => {
                if !self.version.program.exemptions.durable_files.is_empty() {
                    for record in &records {
                        with_run(|run| run.follow_durable_files(self.node(), record));
                    }
                }
                cx.write_range(at, records.into_iter().map(FileRecord));
            }
            Output::Disk(DiskChange::Erase(volume, slots)) => cx.erase(volume, slots),
            Output::Disk(DiskChange::Sync(volume, ticket)) => cx.sync(volume, FileTicket(ticket)),
            Output::DiskAccess(ticket) => {
                // No file has this slot, so damage to the disk does not count as read.
                let unused = DiskPlace { volume: Volume::Local(0), slot: DiskSlot(u64::MAX) };
                cx.read(unused, FileTicket(ticket));
            }
            // A client limits each of its answers. Their sum may grow with the length of the run.
            Output::Printed(Stream::Answers, bytes) => self.on_answer(&bytes, cx),
            Output::Printed(stream, bytes) => {
                if let Err(what) = with_node(self.node(), |it| it.count_output(&bytes)) {
                    refuse(self.node(), self.kernel.elapsed, &what);
                }
                match stream {
                    Stream::OfJob(job) => self.on_output_of_command(job, &bytes, cx),
                    _ => self.on_log(matches!(stream, Stream::Errors), &bytes, cx),
                }
            }
            Output::JobEnded(job, ending) => self.on_end_of_command(job, ending, cx),
            Output::Asserted { thread, bytes } => {
                let counted = with_node(self.node(), |it| it.count_output(&bytes));
                if let Err(what) = counted.and_then(|()| self.assertions.append(thread, &bytes, cx))
                {
                    refuse(self.node(), self.kernel.elapsed, &what);
                }
            }
            Output::ChildCrashed { program, signal } => {
                let what = format!(
                    "loses its process `{}` to {}",
                    program.escape_debug(),
                    signal_name(signal)
                );
                // Servers end their workers on purpose with `abort`, and test for instructions of the processor in a child.
                let may_be_intended = matches!(signal, libc::SIGABRT | libc::SIGILL);
                // A program that finishes, such as a test, judges its children by its own status.
                let is_allowed =
                    may_be_intended || self.version.program.may_finish || self.may_stop();
                report(Action::LostChild { what, is_allowed }, cx);
            }
            Output::Deadlock(what) => self.fail(Mishap::new(what), cx),
            Output::DiskFailed { path, error, is_sync } => {
                let code = if error == DiskError::Full { "ENOSPC" } else { "EIO" };
                let call = if is_sync { "the sync of" } else { "a call on" };
                let what =
                    format!("gets {code} from {call} `{}`", within_home(&path).escape_debug());
                report(Action::Notable(what), cx);
            }
            Output::Note(text) => cx.note(format_args!("{text}")),
            Output::Call(text) => add_to_list(CALLS, self.node(), self.kernel.elapsed, &text),
            Output::Ended(ending) => {
                self.close_line(cx);
                self.on_end(ending, cx);
            }
            Output::Refused(what) => {
                self.close_line(cx);
                refuse(self.node(), self.kernel.elapsed, &what);
            }
        }
    }

    fn on_log(&mut self, is_error: bool, bytes: &[u8], cx: &mut Context<'_, Self>) {
        for line in self.open_lines[usize::from(is_error)].append(bytes) {
            self.on_line(Line::new(self.node(), cx.life(), self.kernel.elapsed, &line), cx);
        }
        let mut unfinished = vec![(is_error, bytes)];
        if bytes.contains(&b'\n') {
            // After a whole line, the observers have forgotten both unfinished ones.
            unfinished =
                vec![(false, self.open_lines[0].bytes()), (true, self.open_lines[1].bytes())];
        }
        for (is_error, bytes) in unfinished {
            if !bytes.is_empty() {
                cx.fact(Fact(Action::Unfinished { is_error, bytes: Bytes(bytes.to_vec()) }));
            }
        }
    }

    pub(super) fn close_line(&mut self, cx: &mut Context<'_, Self>) {
        for line in self.open_lines.each_mut().map(OpenLine::close).into_iter().flatten() {
            let line = Line::new(self.node(), cx.life(), self.kernel.elapsed, &line);
            self.on_line(line.cut_short(), cx);
        }
    }

    fn on_line(&mut self, line: Line, cx: &mut Context<'_, Self>) {
        let role_changes = self.follow_roles(&line);
        let program = &self.version.program;
        if let Some(ReadySign::Line(pattern)) = &program.ready
            && !self.is_ready
            && matches(pattern, line.text())
        {
            self.become_ready();
        }
        let finding = self.finding_in(&without_colours(line.text()));
        self.report_line(line, cx);
        for change in role_changes {
            report(change, cx);
        }
        if let Some(finding) = finding {
            self.phase = Phase::Over;
            report(Action::Failed(Mishap::new(format!("gets a report from {finding}"))), cx);
        }
    }

    /// Returns the source and the subject of a sanitizer's report that ends with this line.
    fn finding_in(&mut self, line: &str) -> Option<String> {
        // A start script may put its own prefix before each line.
        if let Some(start) = SANITIZER_SUMMARIES.iter().find_map(|words| line.find(words)) {
            return Some(escaped(&line[start..].replacen("SUMMARY: ", "", 1), MAX_SHOWN_CHARS));
        }
        let [first_line, last_line] = RACE_REPORT_OF_GO;
        self.is_reporting_race |= line.ends_with(first_line);
        (self.is_reporting_race && line.ends_with(last_line))
            .then(|| "the race detector of Go".to_owned())
    }

    pub(super) fn report_line(&mut self, line: Line, cx: &mut Context<'_, Self>) {
        self.lines.push(line.clone());
        with_node(self.node(), |record| record.unseen_lines.push_back(line.clone()));
        report(Action::Printed(line), cx);
    }
}
