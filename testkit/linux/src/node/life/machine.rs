//! A kernel as a machine. A step hands over one input, and runs the threads until all of them wait.

use super::assertions::Assertions;
use super::client::Client;
use super::commands::Runner;
use super::facts::{Action, Fact, FileRecord, FileTicket, Wake, report};
use super::launch::start_kernel;
use super::run::costs::Purpose;
use super::run::nodes::NodeRecord;
use super::run::{with_node, with_run};
use crate::kernel::Kernel;
use crate::node::description::installation::{Config, Version};
use crate::node::logs::lines::{Line, OpenLine};
use crate::node::logs::{self, log};
use crate::tracer::real_time;
use interregnum_core::*;
use interregnum_net::{Message, earlier};
use interregnum_sim::check::cause::describe_last_lines;
use interregnum_sim::files::SyncId;
use interregnum_sim::run::panics::refuse_run;
use interregnum_sim::scenario::ChaosKind;
use interregnum_workloads::{Reply, Request};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::mem::take;
use std::sync::Arc;

/// The time between two looks at the other nodes, for a node that waits for them or has commands.
const POLL_INTERVAL: Span = Span::millis(20);

/// The time for which the kernel of a paused program sleeps if it has nothing to do.
const LONGEST_SLEEP: Span = Span::secs(3_600);

/// One life of a node that runs a real [`Program`](crate::Program).
pub struct Process {
    pub(super) kernel: Kernel,
    pub(super) version: Arc<Version>,
    pub(super) host: String,
    pub(super) started_at: Span,
    pub(super) lines: Vec<Line>,
    /// Those of the standard output and of the standard error.
    pub(super) open_lines: [OpenLine; 2],
    pub(super) is_reporting_race: bool,
    /// `None` for a server.
    pub(super) client: Option<Client>,
    pub(super) runner: Runner,
    pub(super) assertions: Assertions,
    pub(super) is_ready: bool,
    pub(super) roles: BTreeSet<&'static str>,
    /// The true time at which each of those roles expires, if it does.
    pub(super) role_ends: BTreeMap<&'static str, Span>,
    pub(super) phase: Phase,
    /// The open syncs with which the cluster ends its settling, once they have begun.
    pub(super) settling_syncs: Option<BTreeSet<SyncId>>,
    /// The time of the machine's timer. It is moved only to an earlier time, because most timeouts are put off again and again.
    armed: Option<LocalTime>,
    reported_digest: Option<Fingerprint>,
    /// The processor time of the own instructions of its processes, as far as the run has counted it.
    counted_user_time: Span,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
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
    /// [`line_invariant`](crate::ProgramLines::line_invariant).
    #[must_use]
    pub fn lines(&self) -> &[Line] {
        &self.lines
    }

    /// Returns true if this life has printed the line of [`ready_when_prints`](crate::Program::ready_when_prints). Without
    /// such a line, it must have run for the time of [`ready_after`](crate::Program::ready_after).
    #[must_use]
    pub const fn is_ready(&self) -> bool {
        self.is_ready
    }

    /// Returns true if the node has this [`role`](crate::Program::role) now.
    #[must_use]
    pub fn has_role(&self, name: &str) -> bool {
        self.roles.contains(name)
    }

    /// Returns true if the program has ended as [`may_finish`](crate::Program::may_finish) allows.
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
            open_lines: Default::default(),
            is_reporting_race: false,
            client: None,
            runner: Runner::default(),
            assertions: Assertions::default(),
            is_ready: false,
            roles: BTreeSet::new(),
            role_ends: BTreeMap::new(),
            phase: Phase::Waiting,
            settling_syncs: None,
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
            with_node(node, |record| record.is_awaited = false);
        }
        if process.version.program.is_client {
            process.client = Some(Client::default());
        } else {
            with_run(|run| run.recovery.add_server(node));
        }
        for line in with_node(node, |record| record.unseen_lines.clone()) {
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
        if !preview.is_paused && with_node(self.node(), NodeRecord::take_end_of_pause) {
            self.kernel.end_pause();
        }
        if let (Input::Disk { ticket, .. }, Some(syncs)) = (&input, &mut self.settling_syncs) {
            syncs.remove(&ticket.0.number);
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
                self.kernel.end_sync(ticket.0.number, Some(error));
            }
            Input::Disk { ticket, .. } => self.kernel.end_sync(ticket.0.number, None),
            _ => {}
        }
        if preview.is_paused {
            self.run_network(cx);
        } else {
            self.run(cx);
        }
    }

    fn waiting_tasks(&self) -> Vec<WaitingTask> {
        self.kernel.waiting_threads()
    }
}

/// Ends a run that cannot be simulated. `what` continues the name of the node.
pub(super) fn refuse(node: NodeId, at: Span, what: &str) -> ! {
    log(node, at, &format!("--- {what}"));
    let lines = describe_last_lines(&logs::last_lines_of(node));
    refuse_run(format!("{node} ({}) {what}{lines}", logs::host_of(node)))
}

impl Process {
    pub(super) const fn node(&self) -> NodeId {
        self.kernel.net.hosts.own
    }

    pub(super) const fn has_accepted(&self) -> bool {
        self.kernel.has_accepted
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

    /// Lets the kernel answer packets while its processes are paused.
    fn run_network(&mut self, cx: &mut Context<'_, Self>) {
        self.kernel.run_network();
        self.kernel.net.report_faults(cx);
        for output in take(&mut self.kernel.outputs) {
            self.pass_on(output, cx);
        }
        // The end of the pause fires the timer, so there must be one.
        let next = self.kernel.net.next_timer().unwrap_or(cx.now().after(LONGEST_SLEEP));
        self.wake_by(next, cx);
    }

    fn wake_by(&mut self, at: LocalTime, cx: &mut Context<'_, Self>) {
        if self.armed.is_none_or(|armed| at < armed) {
            self.armed = Some(at);
            let time = at.since(cx.now()).max(Span::micros(1));
            cx.arm(Wake, Window::exactly(time));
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
            run.costs.add_step(purpose, real_time() - start, take(&mut self.kernel.call_count));
            run.costs.add_other_user_time(user_time);
            run.recovery.crash_count += take(&mut self.kernel.crash_count);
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
        self.end_expired_roles(cx);
        self.kill_if_overdue(cx);
        let is_settling = self.follow_settling();
        let start_time_left = self.check_start_time(cx);
        if self.phase == Phase::Over || self.client.as_ref().is_some_and(|it| !it.has_started()) {
            return;
        }
        let preview = cx.preview();
        self.kernel.files.faults.are_possible = preview.has_disk_faults;
        self.kernel.follow_rests(preview.thread_rests);
        self.kernel.rest_places = with_run(|run| run.rest_places.is_some()).then(Vec::new);
        self.kernel.unknown_names = preview.unknown_names;
        self.kernel.run(&mut |question| cx.file_error(question.operation, &question.path));
        let rested = take(&mut self.kernel.rested);
        if rested > Span::ZERO {
            with_node(self.node(), |record| record.add_stall(self.kernel.elapsed, rested));
            // This counts as an effect of the fault.
            cx.has_fault(ChaosKind::ThreadRests.class(), cx.me());
        }
        for place in self.kernel.rest_places.take().unwrap_or_default() {
            with_run(|run| run.count_rest(place));
        }
        for node in take(&mut self.kernel.missed_names).iter() {
            self.note_work_of_client();
            cx.has_fault(ChaosKind::UnknownName.class(), ProcessId::main(node));
        }
        for departure in take(&mut self.kernel.departures) {
            with_node(self.node(), |record| record.add_departure(departure));
        }
        self.kernel.net.report_faults(cx);
        for output in take(&mut self.kernel.outputs) {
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
        if self.phase == Phase::Waiting || is_settling || !program.commands.names.is_empty() {
            next = earlier(next, Some(now.after(POLL_INTERVAL)));
        }
        if let Some(end) = self.role_ends.values().min() {
            next = earlier(next, Some(now.after(*end - self.kernel.elapsed)));
        }
        if let Some(next) = next {
            self.wake_by(next, cx);
        }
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
