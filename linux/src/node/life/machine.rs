//! A kernel as a machine. A step hands over one input, and runs the threads until all of them wait.

use super::assertions::{Assertions, BUG_VARIABLE};
use super::client::Client;
use super::commands::Runner;
use super::evidence::{CALLS, are_calls_wanted};
use super::facts::{
    Action, Bytes, Fact, FileRecord, FileTicket, MAX_SHOWN_CHARS, Wake, report, unwrap_disk,
};
use super::file_activities::activities_of;
use super::installation::{Config, Version};
use super::lines::{Line, OpenLine, escaped};
use super::program::ReadySign;
use super::recovery::STEADY_TIME;
use super::run::{Exit, with_history, with_run};
use super::start_order::Departure;
use super::supervisor::{add_to_list, log};
use super::time_shares::Purpose;
use crate::kernel::files::{DiskChange, Files, within_home};
use crate::kernel::{Ending, Kernel, Output, Stream, signal_name};
use crate::tracer::real_time;
use crate::{Computers, Hosts, Message, PrintedRun, earlier};
use interregnum_core::*;
use interregnum_sim::run::panics::refuse_run;
use interregnum_sim::scenario::NamedKind;
use interregnum_workloads::{Reply, Request};
use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::num::NonZeroU32;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

/// The default of the time within which each program must be ready, from the start of a run and from the end of its faults.
pub(super) const MAX_START_TIME: Span = Span::secs(60);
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
/// The time between two looks at the other nodes, for a node that waits for them or has commands.
const POLL_INTERVAL: Span = Span::millis(20);

/// The starts of the lines with which sanitizers end a report. They fail a run even if the program goes on or may exit.
const SANITIZER_SUMMARIES: [&str; 3] =
    ["SUMMARY: AddressSanitizer: ", "SUMMARY: ThreadSanitizer: ", "SUMMARY: MemorySanitizer: "];

/// One life of a node that runs a real [`Program`](super::Program).
pub struct Process {
    pub(super) kernel: Kernel,
    pub(super) version: Arc<Version>,
    host: String,
    started_at: Span,
    lines: Vec<Line>,
    open_line: OpenLine,
    /// `None` for a server.
    pub(super) client: Option<Client>,
    pub(super) runner: Runner,
    assertions: Assertions,
    is_ready: bool,
    roles: BTreeSet<&'static str>,
    phase: Phase,
    /// The time of the machine's timer. It is moved only to an earlier time, because most timeouts are put off again and again.
    armed: Option<LocalTime>,
    reported_digest: Option<Fingerprint>,
    /// The processor time of the own instructions of its processes, as far as the run has counted it.
    counted_user_time: Span,
}

// Programs for earlier releases may rely on both traits, whatever the private fields contain.
impl UnwindSafe for Process {}
impl RefUnwindSafe for Process {}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The program has not been started yet.
    Waiting,
    Running,
    /// The program has got `SIGTERM`, and is killed at this time.
    Stopping(LocalTime),
    /// The program has ended, and its kernel only completes its connections.
    Finished,
    /// The node has halted, or the run has failed.
    Over,
}

impl Process {
    /// Returns the node's host name, such as `db-0`.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the lines that this life has printed. To see each line of all lives once, use
    /// [`line_invariant`](super::ProgramLines::line_invariant).
    #[must_use]
    pub fn lines(&self) -> &[Line] {
        &self.lines
    }

    /// Returns true if this life has printed the line of [`ready_when_prints`](super::Program::ready_when_prints). Without
    /// such a line, it must have run for the time of [`ready_after`](super::Program::ready_after).
    #[must_use]
    pub const fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Returns true if the node has this [`role`](super::Program::role) now.
    #[must_use]
    pub fn has_role(&self, name: &str) -> bool {
        self.roles.contains(name)
    }

    /// Returns true if the program has ended as [`may_finish`](super::Program::may_finish) allows.
    #[must_use]
    pub fn has_finished(&self) -> bool {
        self.phase == Phase::Finished
    }
}

#[machine]
impl Machine for Process {
    type Config = Config;
    type Message = Message;
    type Timer = Wake;
    type Record = FileRecord;
    type Ticket = FileTicket;
    type Call = Request;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(config: &Config, disk: &DiskImage<FileRecord>, cx: &mut Context<'_, Self>) -> Self {
        let preview = cx.preview();
        let node = cx.me().node;
        let life = cx.life();
        if preview.tells_activities {
            cx.tell(Activity::Wakes);
        }
        let version = config.installation.version_in(life, preview.planted_bug);
        if let Some(bug) = version.occasion.planted_bug {
            cx.has_bug(bug);
        }
        let (host, kernel) = match start_kernel(config, &version, disk, cx) {
            Ok(started) => started,
            Err(what) => refuse(node, preview.elapsed, &what),
        };
        if life.0 > 1 {
            // A fault may have ended before the restart that the previous life has asked for.
            cx.watchdog(None);
        }
        let mut process = Self {
            kernel,
            host,
            started_at: preview.elapsed,
            lines: Vec::new(),
            open_line: OpenLine::default(),
            client: None,
            runner: Runner::default(),
            assertions: Assertions::default(),
            is_ready: false,
            roles: BTreeSet::new(),
            phase: Phase::Waiting,
            armed: None,
            reported_digest: None,
            counted_user_time: Span::ZERO,
            version,
        };
        process.kernel.elapsed = preview.elapsed;
        if let Err(what) = with_run(|run| run.check_order(&process.kernel.net.hosts)) {
            refuse(node, preview.elapsed, &what);
        }
        let starts_late = with_run(|run| run.starts_late(node, &process.kernel.net.hosts));
        if process.version.program.has_faults_at_start || starts_late {
            with_history(node, |history| history.is_awaited = false);
        }
        if process.version.program.is_client {
            process.client = Some(Client::default());
        } else {
            with_run(|run| run.servers.insert(node));
        }
        for line in with_history(node, |history| history.unseen_lines.clone()) {
            report(Action::Printed(line), cx);
        }
        process.run(cx);
        process
    }

    fn step(&mut self, _: &Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        if self.phase == Phase::Over {
            return;
        }
        let preview = cx.preview();
        self.write_due_cores(preview.elapsed);
        self.kernel.elapsed = preview.elapsed;
        self.kernel.set_time(cx.now(), cx.wall());
        self.kernel.net.foresee_faults(&preview);
        if with_history(self.node(), |history| std::mem::take(&mut history.has_resumed)) {
            self.kernel.end_pause();
        }
        match input {
            Input::Message { from, message: Message::Ip(packet) } => {
                let is_lost = self.kernel.net.resets_connection(from.node, &packet, cx);
                if !is_lost {
                    self.kernel.net.receive_packet(from.node, &packet);
                }
            }
            Input::Message { message: Message::Sigterm, .. } => self.on_sigterm(cx),
            Input::Message { message: Message::Command(name), .. } => {
                with_run(|run| run.agenda.request((self.node(), name)))
            }
            Input::Call { id, call } => self.on_request(id, call, cx),
            Input::Timer(Wake) => self.armed = None,
            Input::Disk { ticket, outcome: DiskOutcome::Failed(error) } => {
                self.kernel.end_sync(ticket.0, DiskOutcome::Failed(error));
            }
            Input::Disk { ticket, .. } => self.kernel.end_sync(ticket.0, DiskOutcome::Synced),
            _ => {}
        }
        self.run(cx);
    }

    fn waiting_tasks(&self) -> Vec<WaitingTask> {
        self.kernel.waiting_threads()
    }
}

/// Returns the host name and the kernel of a life. An error continues the name of the node.
fn start_kernel(
    config: &Config,
    version: &Arc<Version>,
    disk: &DiskImage<FileRecord>,
    cx: &mut Context<'_, Process>,
) -> Result<(String, Kernel), String> {
    let preview = cx.preview();
    let node = cx.me().node;
    let life = cx.life();
    let seed = u64::from(cx.pick(NonZeroU32::MAX)) << 32 | u64::from(cx.pick(NonZeroU32::MAX));
    let hosts = Hosts::new(node, preview.nodes, config.kinds.clone());
    let mut net = Computers::take_network(hosts, life, cx.now());
    // This also gives the nodes their present addresses.
    net.foresee_faults(&preview);
    let mut launch = version.launch(&net.hosts, seed).expect("the configuration was checked");
    let mut layout = version.layout(&net.hosts).expect("the configuration was checked");
    let host = launch.host_name.clone();
    if let Some(bug) = preview.planted_bug
        && version.occasion.planted_bug.is_none()
    {
        launch.environment.push(format!("{BUG_VARIABLE}={bug}"));
    }
    launch.follows_threads = preview.tells_activities;
    let first_version = config.installation.version_in(Life(1), preview.planted_bug);
    let prepared = first_version.prepared_files(&net.hosts);
    layout.prepared = prepared.clone().unwrap_or_default();
    with_run(|run| {
        run.begin_life(node, (&host, version), life, seed, &mut layout);
        for (other, version) in &run.first_versions {
            let names =
                version.further_names(&net.hosts, *other).expect("the configuration was checked");
            launch.further_names.extend(names.into_iter().map(|name| (*other, name)));
        }
        launch.has_only_programs = run.first_versions.len() == preview.nodes.len() as usize;
        launch.core_folder = run.evidence.as_ref().map(|evidence| evidence.core_folder(&host));
        let has_reader = run.evidence.is_some() || PrintedRun::is_in_this_thread();
        launch.lists_calls = has_reader && are_calls_wanted();
    });
    prepared?;
    if version.program.has_binary() {
        log(
            node,
            preview.elapsed,
            &format!("--- starts life {}: {}", life.0, launch.command.join(" ")),
        );
    }
    let disk = unwrap_disk(disk, |record| Some(record));
    let files = Files::recover(&layout, &disk, Computers::take_leftovers(node), life, seed)?;
    Ok((host, Kernel::start(launch, net, files, cx.now(), cx.wall())?))
}

fn refuse(node: NodeId, at: Span, what: &str) -> ! {
    log(node, at, &format!("--- {what}"));
    refuse_run(with_history(node, |history| history.describe(node, what)))
}

impl Process {
    pub(super) const fn node(&self) -> NodeId {
        self.kernel.net.hosts.own
    }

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

    pub(super) const fn has_accepted(&self) -> bool {
        self.kernel.has_accepted
    }

    fn on_sigterm(&mut self, cx: &mut Context<'_, Self>) {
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

    /// Starts the program when its time has come, and stops it when it has left its cluster. An error continues the name of the node.
    fn follow_order(&mut self, cx: &mut Context<'_, Self>) -> Result<(), String> {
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
        with_history(node, |history| *history.first_start_at.get_or_insert(now));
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

    /// Call this before a step and at the end of a life. The processes have not changed since the previous step.
    fn write_due_cores(&self, now: Span) {
        let is_due = |(node, at): &mut (NodeId, Span)| {
            *node == self.node() && (self.started_at..now).contains(at)
        };
        if let Some((_, at)) = with_run(|run| run.evidence.as_mut()?.wanted_cores.take_if(is_due)) {
            self.kernel.write_cores(at);
        }
    }

    fn purpose(&self) -> Purpose {
        let program = &self.version.program;
        if program.is_client || program.serves_commands {
            Purpose::Client
        } else if self.is_ready {
            Purpose::Service
        } else {
            Purpose::Start
        }
    }

    /// Runs the threads, and counts their cost.
    fn run(&mut self, cx: &mut Context<'_, Self>) {
        let purpose = self.purpose();
        let start = real_time();
        self.run_threads(cx);
        let mut user_time = Span::ZERO;
        if !matches!(purpose, Purpose::Service) {
            let total = self.kernel.user_time();
            user_time = total - std::mem::replace(&mut self.counted_user_time, total);
        }
        with_run(|run| {
            run.time_shares.add(purpose, real_time() - start);
            run.other_user_time = run.other_user_time + user_time;
            run.call_count += std::mem::take(&mut self.kernel.call_count);
            run.crash_count += std::mem::take(&mut self.kernel.crash_count);
        });
    }

    /// Runs the threads, and passes on what they do.
    fn run_threads(&mut self, cx: &mut Context<'_, Self>) {
        if self.phase == Phase::Over {
            return;
        }
        if let Err(what) = self.follow_order(cx).and_then(|()| self.follow_agenda(cx)) {
            refuse(self.node(), self.kernel.elapsed, &what);
        }
        let start_time_left = self.check_deadlines(cx);
        if self.phase == Phase::Over || self.client.as_ref().is_some_and(|it| !it.has_started()) {
            return;
        }
        let preview = cx.preview();
        self.kernel.files.faults.are_possible = preview.has_disk_faults;
        self.kernel.follow_rests(preview.thread_rests);
        self.kernel.run(&mut |question| cx.file_error(question.operation, &question.path));
        let rested = std::mem::take(&mut self.kernel.rested);
        if rested > Span::ZERO {
            with_history(self.node(), |history| history.add_stall(self.kernel.elapsed, rested));
            // This counts as an effect of the fault.
            cx.has_fault(NamedKind::ThreadRests.class(), cx.me());
        }
        self.kernel.net.report_faults(cx);
        for output in std::mem::take(&mut self.kernel.outputs) {
            self.pass_on(output, cx);
        }
        if !self.is_ready && self.gives_silent_sign() {
            self.become_ready();
        }
        let digest = self.kernel.digest.fingerprint();
        if self.reported_digest.replace(digest) != Some(digest) {
            cx.fact(Fact(Action::Called(digest)));
        }
        let now = cx.now();
        let mut next = earlier(self.kernel.next_timer(), start_time_left.map(|it| now.after(it)));
        if let Phase::Stopping(kill_at) = self.phase {
            next = earlier(next, Some(kill_at));
        }
        let program = &self.version.program;
        if self.phase == Phase::Waiting || !program.commands.names.is_empty() {
            next = earlier(next, Some(now.after(POLL_INTERVAL)));
        }
        if let Some(next) = next.filter(|next| self.armed.is_none_or(|armed| *next < armed)) {
            self.armed = Some(next);
            cx.arm(Wake, Window::exactly(next.since(now).max(Span::micros(1))));
        }
    }

    fn gives_silent_sign(&self) -> bool {
        match self.version.program.ready {
            Some(ReadySign::Port(port)) => self.kernel.listens_on(port),
            Some(ReadySign::SetupComplete) => {
                self.assertions.is_setup_complete || self.has_finished()
            }
            Some(ReadySign::Line(_)) | None => false,
        }
    }

    /// Ends a start or a stop that takes too long. Returns the time that is left for the first start, unless that is over.
    fn check_deadlines(&mut self, cx: &mut Context<'_, Self>) -> Option<Span> {
        if let Phase::Stopping(kill_at) = self.phase
            && cx.now() >= kill_at
        {
            self.close_line(cx);
            report(Action::Notable(format!("gets SIGKILL, {GRACE} after SIGTERM")), cx);
            self.restart_after(MIN_DOWN_TIME, cx);
        }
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
        if self.is_ready || !with_history(self.node(), |history| history.is_awaited) {
            return None;
        }
        let limit = self.max_start_time();
        let deadline = with_history(self.node(), |history| history.first_start_at)? + limit;
        if self.kernel.elapsed < deadline {
            return Some(deadline - self.kernel.elapsed);
        }
        let reason = match self.version.program.ready.as_ref()? {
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
        self.fail(what, cx);
        None
    }

    fn pass_on(&mut self, output: Output, cx: &mut Context<'_, Self>) {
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
                cx.write_range(at, records.into_iter().map(FileRecord));
            }
            Output::Disk(DiskChange::Erase(volume, slots)) => cx.erase(volume, slots),
            Output::Disk(DiskChange::Sync(volume, ticket)) => cx.sync(volume, FileTicket(ticket)),
            Output::Printed(stream, bytes) => {
                if let Err(what) = with_history(self.node(), |it| it.count_output(&bytes)) {
                    refuse(self.node(), self.kernel.elapsed, &what);
                }
                match stream {
                    Stream::Log => self.on_log(&bytes, cx),
                    Stream::Answers => self.on_answer(&bytes, cx),
                    Stream::OfJob(job) => self.on_output_of_command(job, &bytes, cx),
                }
            }
            Output::JobEnded(job, ending) => self.on_end_of_command(job, ending, cx),
            Output::Asserted { thread, bytes } => {
                let counted = with_history(self.node(), |it| it.count_output(&bytes));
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
            Output::Deadlock(what) => self.fail(what, cx),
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

    fn on_log(&mut self, bytes: &[u8], cx: &mut Context<'_, Self>) {
        for line in self.open_line.append(bytes) {
            self.on_line(Line::new(self.node(), cx.life(), self.kernel.elapsed, &line), cx);
        }
        let rest = bytes.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        if !rest.is_empty() {
            cx.fact(Fact(Action::Unfinished(Bytes(rest.to_vec()))));
        }
    }

    pub(super) fn close_line(&mut self, cx: &mut Context<'_, Self>) {
        if let Some(line) = self.open_line.close() {
            self.on_line(
                Line::new(self.node(), cx.life(), self.kernel.elapsed, &line).cut_short(),
                cx,
            );
        }
    }

    fn on_line(&mut self, line: Line, cx: &mut Context<'_, Self>) {
        let program = &self.version.program;
        let mut role_changes = Vec::new();
        for role in &program.roles {
            let had_role = self.roles.contains(role.name);
            let has_role =
                (had_role || role.begins.is_match(line.text())) && !role.ends.is_match(line.text());
            if has_role {
                self.roles.insert(role.name);
            } else {
                self.roles.remove(role.name);
            }
            if has_role != had_role {
                role_changes.push(Action::ChangedRole { name: role.name, has_role });
            }
            // A node may take a new term without a line that ends its old one.
            if has_role && let Some(term) = role.term_in(line.text()) {
                role_changes.push(Action::TookTerm { role: role.name, term: term.to_owned() });
            }
        }
        if let Some(ReadySign::Line(pattern)) = &program.ready
            && !self.is_ready
            && pattern.is_match(line.text())
        {
            self.become_ready();
        }
        let is_summary = SANITIZER_SUMMARIES.iter().any(|start| line.text().starts_with(start));
        let finding =
            is_summary.then(|| escaped(&line.text().replacen("SUMMARY: ", "", 1), MAX_SHOWN_CHARS));
        self.report_line(line, cx);
        for change in role_changes {
            report(change, cx);
        }
        if let Some(finding) = finding {
            self.phase = Phase::Over;
            report(Action::Failed(format!("gets a report from {finding}")), cx);
        }
    }

    pub(super) fn report_line(&mut self, line: Line, cx: &mut Context<'_, Self>) {
        self.lines.push(line.clone());
        with_history(self.node(), |history| history.unseen_lines.push_back(line.clone()));
        report(Action::Printed(line), cx);
    }

    fn become_ready(&mut self) {
        self.is_ready = true;
        with_history(self.node(), |history| {
            history.is_awaited = false;
            history.has_been_ready = true;
            history.harmless_shortfalls = self.kernel.shortfalls.clone();
        });
    }

    /// Goes on without the program.
    fn finish(&mut self, cx: &mut Context<'_, Self>) {
        self.phase = Phase::Finished;
        for name in std::mem::take(&mut self.roles) {
            report(Action::ChangedRole { name, has_role: false }, cx);
        }
    }

    fn on_end(&mut self, ending: Ending, cx: &mut Context<'_, Self>) {
        // The last line of a client may have ended this life.
        if matches!(self.phase, Phase::Over | Phase::Finished) {
            return;
        }
        let what = ending.to_string();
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
            with_history(self.node(), |history| history.latest_exit = Some(exit));
            with_run(|run| run.exit_count += 1);
        }
        if !has_obeyed && !has_finished && !self.may_stop() {
            // A new version may need what the old one could do without.
            if !self.is_ready && !with_run(|run| run.has_upgrade) {
                let harmless = with_history(self.node(), |it| it.harmless_shortfalls.clone());
                self.kernel.shortfalls.forget(&harmless);
            }
            return self.fail(what + &self.kernel.shortfalls.describe_recent(), cx);
        }
        report(Action::Notable(what), cx);
        if has_obeyed {
            self.restart_after(MIN_DOWN_TIME, cx);
        } else if has_finished {
            self.finish(cx);
        } else {
            self.restart_after(RESTART_DELAY, cx);
        }
    }

    fn may_stop(&self) -> bool {
        let node = self.node();
        // Many databases stop on purpose when their disk fails, and refuse to start if they miss data.
        let is_starting = !self.is_ready || self.kernel.elapsed - self.started_at < STEADY_TIME;
        let may_refuse = is_starting && with_run(|run| run.with_lost_data.contains(node));
        // A client is not under test. Once it has worked, it may end when it cannot reach its servers.
        let is_working_client = with_history(node, |history| history.has_worked_as_client);
        self.version.program.is_restarted
            || self.kernel.has_met_disk_fault()
            || may_refuse
            || is_working_client
            || with_run(|run| run.departure_of(node)) != Departure::NotBegun
    }

    pub(super) fn fail(&mut self, what: String, cx: &mut Context<'_, Self>) {
        self.close_line(cx);
        self.phase = Phase::Over;
        report(Action::Failed(what), cx);
    }

    /// Ends this life. The next one begins after this time, unless a fault keeps the node down for longer.
    pub(super) fn restart_after(&mut self, delay: Span, cx: &mut Context<'_, Self>) {
        self.phase = Phase::Over;
        cx.watchdog(Some(delay));
        cx.halt("a restart follows");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.abandon_commands();
        let is_last_life = with_run(|run| run.evidence.as_ref().is_some_and(|it| it.is_run_over));
        let end = if is_last_life { Span::MAX } else { with_run(|run| run.now) + Span::nanos(1) };
        self.write_due_cores(end);
        with_history(self.node(), |history| {
            history.latest_life.1.copies = self.kernel.files.copies()
        });
        with_run(|run| {
            if let Some(evidence) = &mut run.evidence {
                let processor = self.version.program.container.processor();
                // An upgrade may have other files at the same paths.
                let upgrade = if self.version.is_upgrade() { " after its upgrade" } else { "" };
                let reader = format!("{}{upgrade}", self.host);
                let prepared = &run.nodes[&self.node()].latest_life.1.prepared;
                evidence.add_inputs(&reader, processor, &self.kernel.inputs());
                evidence.add_inputs(
                    &format!("the preparation of {}", self.host),
                    processor,
                    &prepared.inputs,
                );
            }
            // A refusal drops the machine of its step before the run learns of its end.
            if let Some(evidence) = &mut run.evidence
                && (evidence.is_run_over || std::thread::panicking())
            {
                evidence.save_files(&self.host, &self.kernel.files);
            }
        });
        Computers::keep_network(&self.kernel.net);
        let leftovers = self.kernel.files.take_leftovers();
        if !leftovers.keep_whole_step() {
            let life = self.kernel.net.life;
            with_history(self.node(), |history| {
                history.unseen_lines.retain(|line| line.life != life)
            });
        }
        Computers::with_leftovers(self.node(), |kept| *kept = leftovers);
    }
}

impl Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Process")
            .field("host", &format_args!("{}", self.host))
            .field("ready", &self.is_ready)
            .field("roles", &self.roles)
            .finish()
    }
}
