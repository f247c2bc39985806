//! The machine of a node. A step gives the module its input, runs it until it waits, and turns its output into effects.

use crate::module::{Module, Process};
use crate::os::{Cause, Files, Interrupt, Launch, Os, Output, Record, Stop, Ticket};
use interregnum_core::{
    Context, DiskImage, DiskOutcome, Input, Machine, Never, NodeId, ProcessId, Span, StableHash,
    Window,
};
use interregnum_sim::files::{DiskChange, Level};
use interregnum_workloads::{
    Message, Printed, Reply, Request, SETUP_CLIENT, Text, parse_line, request_line,
};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::fmt;
use std::num::NonZeroU32;
use std::sync::Arc;

/// The most bytes that wait for a module. It bounds the memory of a run.
const MAX_WAITING_BYTES: usize = 256 << 20;
/// The number of lines of standard error that a failure quotes.
const LOG_TAIL: usize = 3;
/// The beginnings of the line that says why Go or C has ended. A stack trace may follow it.
const CAUSES: [&str; 3] = ["panic: ", "fatal error: ", "Assertion failed"];
/// The shortest wait for a timer, as in Go on Linux. A program with many timers then wakes once for several.
const MIN_WAIT: Span = Span::millis(1);
/// The longest wait for one timer. A later deadline is armed again, and never overflows.
const MAX_WAIT: Span = Span::secs(365 * 24 * 3_600);

#[derive(Debug)]
pub(crate) struct Config {
    pub(crate) module: Arc<Module>,
    pub(crate) launch: Arc<Launch>,
    pub(crate) level: Level,
    pub(crate) node_count: u8,
    /// The request `topology`, if the workload has it.
    pub(crate) topology: Option<Value>,
}

#[derive(Clone, StableHash)]
pub(crate) enum Fact {
    Log(Text),
    Stopped(Stop),
    /// A line is dropped because of [`MAX_WAITING_BYTES`].
    InputLost,
}

/// The origin of a line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    Node,
    Client,
}

impl fmt::Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log(line) => write!(f, "stderr: {line:?}"),
            Self::Stopped(Stop(_, text)) => {
                write!(f, "Stopped({})", text.split(';').next().unwrap_or(text))
            }
            Self::InputLost => f.write_str("InputLost"),
        }
    }
}

/// The reply for which a starting node is waited for. Its number is the id of the request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Init = 1,
    Topology = 2,
    Serving,
}

pub(crate) struct Node {
    process: Process,
    phase: Phase,
    /// The messages of other nodes and the requests of clients, until the node serves. Go runs the goroutine of the later line
    /// first, so they would overtake `init`.
    early_messages: Vec<u8>,
    early_requests: Vec<u8>,
    /// Nodes that seed their generators from equal wall clocks would all act alike.
    wall_offset: i64,
    log_tail: VecDeque<Text>,
    logged_cause: Option<Text>,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.phase {
            Phase::Init => "has not answered `init` yet",
            Phase::Topology => "has not answered `topology` yet",
            Phase::Serving => "runs",
        })?;
        let [unfinished, _] = &self.process.os().unfinished_lines;
        if unfinished.is_empty() {
            Ok(())
        } else {
            write!(f, ", and has printed {} without a line break", Text::of(unfinished).quoted())
        }
    }
}

impl Machine for Node {
    type Config = Arc<Config>;
    type Message = Message;
    type Timer = ();
    type Record = Record;
    type Ticket = Ticket;
    type Call = Request;
    type Reply = Reply;
    type Notice = Never;
    type Fact = Fact;

    fn message_bytes(message: &Message) -> Option<u64> {
        Some(message.0.len() as u64)
    }

    fn boot(config: &Arc<Config>, image: &DiskImage<Record>, cx: &mut Context<'_, Self>) -> Self {
        let seed = u64::from(cx.pick(NonZeroU32::MAX)) << 32 | u64::from(cx.pick(NonZeroU32::MAX));
        let files = match Files::recover(config.level, image, cx.life(), !seed) {
            Ok(files) => {
                // If modules ran here, all of them would run before the failure of the first one ends the run.
                cx.arm((), Window::exactly(Span::ZERO));
                files
            }
            Err(reason) => {
                cx.halt(reason);
                Files::default()
            }
        };
        let os = Os::new(Arc::clone(&config.launch), files, seed);
        let mut node = Self {
            process: Process::new(&config.module, os)
                .expect("the module has started when it was loaded"),
            phase: Phase::Init,
            early_messages: Vec::new(),
            early_requests: Vec::new(),
            wall_offset: (seed % 1_000_000).cast_signed(),
            log_tail: VecDeque::new(),
            logged_cause: None,
        };
        let names: Vec<_> = NodeId::first(config.node_count).map(|id| id.to_string()).collect();
        let init =
            json!({ "type": "init", "node_id": cx.me().node.to_string(), "node_ids": names });
        node.ask(Phase::Init, cx.me().node, init);
        node
    }

    fn step(&mut self, config: &Arc<Config>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let now = cx.now().0;
        let had_deadline = self.process.os().deadline.is_some();
        let wall_ahead = cx.wall().0.saturating_sub_unsigned(now).saturating_add(self.wall_offset);
        self.process.os_mut().begin_step(now, wall_ahead);
        match input {
            Input::Message { message: Message(line), .. } => self.enqueue(&line, Sender::Node, cx),
            Input::Call { id, call } => {
                self.enqueue(&call.line(id, cx.me().node), Sender::Client, cx)
            }
            Input::Disk { ticket, outcome } => {
                let error =
                    if let DiskOutcome::Failed(error) = outcome { Some(error) } else { None };
                self.process.os_mut().end_sync(ticket.sync.number, error);
            }
            Input::Timer(()) | Input::Notice { .. } | Input::Exited { .. } => {}
        }
        if let Err(stop) = self.run(config, cx) {
            return self.stop(stop, cx);
        }
        let wait = |until: u64| Span::nanos(until.saturating_sub(now)).clamp(MIN_WAIT, MAX_WAIT);
        match self.process.os().deadline {
            Some(deadline) => cx.arm((), Window::exactly(wait(deadline))),
            None if had_deadline => cx.cancel(()),
            None => {}
        }
    }
}

impl Node {
    fn ask(&mut self, phase: Phase, me: NodeId, body: Value) {
        let line = request_line(SETUP_CLIENT, phase as u64, me, body);
        self.process.os_mut().stdin.extend(line.as_bytes().iter().chain(b"\n"));
        self.phase = phase;
    }

    fn enqueue(&mut self, line: &str, sender: Sender, cx: &mut Context<'_, Self>) {
        let stdin = &mut self.process.os_mut().stdin;
        let line = line.as_bytes().iter().chain(b"\n");
        let waiting_bytes = stdin.len() + self.early_messages.len() + self.early_requests.len();
        match self.phase {
            _ if waiting_bytes > MAX_WAITING_BYTES => cx.fact(Fact::InputLost),
            Phase::Serving => stdin.extend(line),
            _ if sender == Sender::Client => self.early_requests.extend(line),
            _ => self.early_messages.extend(line),
        }
    }

    /// Runs the module until it waits, and has no new input.
    fn run(&mut self, config: &Config, cx: &mut Context<'_, Self>) -> Result<(), Stop> {
        if let Err(Interrupt::Stop(stop)) = self.process.os_mut().collect_disk_changes() {
            return Err(stop);
        }
        loop {
            let result = if self.process.os().awaited_syncs.is_empty() {
                self.process.run()
            } else {
                Ok(())
            };
            let unread = self.process.os().stdin.len();
            for output in std::mem::take(&mut self.process.os_mut().outputs) {
                // The messages of a flood would only make its failure slow.
                if matches!(output, Output::Log(_)) || !matches!(result, Err(Stop(Cause::Limit, _)))
                {
                    self.carry_out(output, config, cx)
                        .map_err(|text| Stop(Cause::Garbage, text))?;
                }
            }
            result?;
            let os = self.process.os_mut();
            // The answer to `init` may need other nodes.
            if self.phase == Phase::Serving || os.stdin.is_empty() && os.awaited_syncs.is_empty() {
                os.stdin.extend(self.early_messages.drain(..));
            }
            if self.phase == Phase::Serving {
                os.stdin.extend(self.early_requests.drain(..));
            }
            if os.stdin.len() == unread {
                return Ok(());
            }
        }
    }

    fn carry_out(
        &mut self,
        output: Output,
        config: &Config,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), String> {
        match output {
            Output::Log(line) => self.log(Text::of(&line), cx),
            Output::Disk(DiskChange::Write(at, records)) => {
                cx.write_range(at, records.into_iter().map(Record).collect::<Vec<_>>());
            }
            Output::Disk(DiskChange::Erase(volume, slots)) => cx.erase(volume, slots),
            Output::Disk(DiskChange::Sync(volume, sync)) => {
                let is_for_folder = self.process.os().folder_sync == Some(sync.number);
                cx.sync(volume, Ticket { sync, is_for_folder });
            }
            Output::Line(line) if line.trim_ascii().is_empty() => {}
            Output::Line(line) => match parse_line(&line, config.node_count)? {
                Printed::Message(to, message) => cx.send(ProcessId::main(to), message),
                Printed::Reply(call, reply) => cx.reply(call, reply),
                Printed::Setup { message_id, .. }
                    if message_id < self.phase as u64 && message_id > 0 => {}
                Printed::Setup { message_id, kind, body } => {
                    let awaited = if self.phase == Phase::Init { "init" } else { "topology" };
                    let id = self.phase as u64;
                    if kind != format!("{awaited}_ok") || message_id != id {
                        let body = body.quoted();
                        return Err(format!(
                            "answers `{awaited}` wrongly; found {body}, expected `{awaited}_ok` in reply to {id}"
                        ));
                    }
                    if self.phase == Phase::Init
                        && let Some(request) = &config.topology
                    {
                        self.ask(Phase::Topology, cx.me().node, request.clone());
                    } else {
                        self.phase = Phase::Serving;
                    }
                }
            },
        }
        Ok(())
    }

    fn log(&mut self, line: Text, cx: &mut Context<'_, Self>) {
        if CAUSES.iter().any(|cause| line.0.starts_with(cause)) {
            self.logged_cause = Some(line.clone());
        }
        self.log_tail.push_back(line.clone());
        self.log_tail.drain(..self.log_tail.len().saturating_sub(LOG_TAIL));
        cx.fact(Fact::Log(line));
    }

    fn stop(&mut self, Stop(cause, mut text): Stop, cx: &mut Context<'_, Self>) {
        let [_, unfinished] = &self.process.os().unfinished_lines;
        if !unfinished.is_empty() {
            self.log(Text::of(unfinished), cx);
        }
        if cause == Cause::Ended && self.process.os().has_failed_sync {
            return cx.halt("the module ends after a failed sync");
        }
        let tail: Vec<_> = self.log_tail.iter().map(Text::quoted).collect();
        match &self.logged_cause {
            Some(line) => text += &format!("; its standard error has {}", line.quoted()),
            None if tail.is_empty() || cause == Cause::Garbage => {}
            None => text += &format!("; its standard error ends with {}", tail.join(", ")),
        }
        cx.fact(Fact::Stopped(Stop(cause, text)));
        cx.halt("the module has stopped");
    }
}
