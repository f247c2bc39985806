//! Makes traces: one line of text for each event of a run. A run is repeated to get its trace.
//!
//! A line names the earlier line that caused it, unless that is simply the previous line of the same process. For
//! example, the delivery of a message names its sending. So a reader can follow causes through a trace without knowing
//! the protocol.

use crate::check::{EventName, View};
use crate::cluster::clock::{ClockChange, TrueTime};
use crate::cluster::event::{Client, Event, EventKind, MessageId};
use crate::cluster::{Cluster, TraceMark};
use crate::plan::CALM_FAULT;
use crate::record::activities::{HeldActivities, Released};
use crate::record::traced::{Detail, PowerFailure, TraceLine, TracedEvent, TracedFault};
use crate::scenario::Members;
use crate::system::Wording;
use interregnum_core::{
    Activity, CallId, Fingerprint, LocalTime, Machine, NodeId, NodeSet, ProcessId, Span, Volume,
    WaitingTask,
};
use litemap::LiteMap;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::path::Path;

thread_local! {
    /// The number of lines that the recorder has got, in this attempt at a run or in an earlier one.
    pub(crate) static TRACED_LINES: Cell<u64> = const { Cell::new(0) };
}

/// Receives the lines of a trace. Any `FnMut(TraceLine)` is a recorder that takes all lines.
#[expect(unused_variables, reason = "default methods name their parameters")]
pub trait Recorder: Send {
    /// Returns true if the recorder wants this line, given its number, its virtual time and the fingerprint of the run
    /// so far.
    fn wants(&mut self, line: u64, at: TrueTime, fingerprint: Fingerprint) -> bool {
        true
    }

    /// Returns true if lines must contain the states of processes.
    fn wants_states(&self) -> bool {
        false
    }

    /// Returns the number of lines after which an unchanged state is given again. A recorder that drops old lines needs
    /// this, because the state may have been in one of them.
    fn repeats_states_after(&self) -> u64 {
        u64::MAX
    }

    /// Takes the message, notice, reply or record that a process puts out in the next line.
    fn take_output(&mut self, output: &dyn std::fmt::Debug) {}

    /// Takes a line.
    fn take(&mut self, line: TraceLine);

    /// Takes a line with the facts from which its text was made.
    fn take_event(&mut self, event: TracedEvent) {
        self.take(event.text);
    }

    /// Learns that the planted bug has acted after this line.
    fn take_bug(&mut self, line: u64) {}

    /// Takes the words that a machine has noted after this line.
    fn take_note(&mut self, line: u64, words: std::fmt::Arguments<'_>, is_whole_step: bool) {}

    /// Returns true if programs must tell what they see and do. The answer must not change during a run.
    fn wants_activities(&self) -> bool {
        false
    }

    /// Takes an activity that follows the latest line of this process, whether or not it has wanted that line.
    fn take_activity(&mut self, at: TrueTime, process: ProcessId, activity: Activity) {}

    /// Returns true if programs must follow their tasks, which takes time. The answer must not change during a run.
    fn wants_waiting_tasks(&self) -> bool {
        false
    }

    /// Takes the tasks or threads of a process that wait at the end of the run.
    fn take_waiting_tasks(&mut self, process: ProcessId, tasks: Vec<WaitingTask>) {}

    /// Takes the faults that have begun, at the end of the run.
    fn take_faults(&mut self, faults: Vec<TracedFault>) {}

    /// Takes a power failure of a real program, whether or not it has wanted the lines of that time.
    fn take_power_failure(&mut self, failure: PowerFailure) {}

    /// Takes the name of the event in the line that it has just taken.
    fn take_name(&mut self, line: u64, name: EventName) {}

    /// Returns true if the recorder wants the result of the step that has just ended.
    fn wants_step_end(&self) -> bool {
        false
    }

    /// Takes the result of a step or a start. A process that has stopped in its step has none.
    fn take_step_end(&mut self, end: StepEnd) {}

    /// Returns true if that result, or a snapshot, must have whole states. They may be thousands of times as long.
    fn wants_whole_states(&self) -> bool {
        false
    }

    /// Returns the next time for which the recorder wants a snapshot.
    fn next_snapshot_at(&self) -> TrueTime {
        TrueTime::NEVER
    }

    /// Takes all processes that are up, after the last event up to that time.
    fn take_snapshot(&mut self, processes: Vec<StepEnd>) {}

    /// Returns a folder if the run must save the logs and files of its real programs there.
    fn evidence_folder(&self) -> Option<&Path> {
        None
    }

    /// Returns the node and the time for which that folder must get core files.
    fn wanted_cores(&self) -> Option<(NodeId, Span)> {
        None
    }

    /// Takes the events that the evidence of the failure names, in the order of the evidence.
    fn take_evidence(&mut self, events: &[Option<EventName>]) {}
}

/// A process at the end of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepEnd {
    /// The number of lines up to the end of the step.
    pub line_count: u64,
    /// The virtual time.
    pub at_ns: u64,
    /// The process, as `n1` or `n1/p2`.
    pub process: String,
    /// Its state, as the system describes it.
    pub state: String,
    /// The `Debug` text of its machine, if the recorder wants that.
    pub whole_state: Option<String>,
    /// The armed timers, each with the virtual time at which it is due.
    pub timers: Vec<(String, u64)>,
    /// The reading of its node's monotonic clock.
    pub clock: Option<LocalTime>,
    /// True if it is paused.
    pub is_paused: bool,
}

impl<F: FnMut(TraceLine) + Send> Recorder for F {
    fn take(&mut self, line: TraceLine) {
        self(line);
    }
}

/// The highest number of causes that are remembered. Beyond it, the first one in the order of [`OriginKey`] is
/// forgotten, and later lines name no cause.
const MAX_ORIGINS: usize = 1 << 16;

/// If a message, notice, call or answer took at least this long, its line says when it was sent. A recording may lack the sending.
const LONG_DELAY: Span = Span::secs(1);

/// How far a run has come.
#[derive(Clone, Copy)]
pub(crate) struct RunPosition {
    pub(crate) event_count: u64,
    pub(crate) now: TrueTime,
    pub(crate) fingerprint: Fingerprint,
}

/// What the observers know about an event, beyond its fields.
#[derive(Clone, Copy)]
pub(crate) struct Meaning<'m> {
    /// True if a crash is the operator's work.
    pub(crate) is_switching_off: bool,
    /// True if an answer serves its client.
    pub(crate) is_service: bool,
    /// Called only if the recorder wants the line.
    pub(crate) wording: &'m dyn Fn() -> Wording,
}

/// Writes trace lines for a recorder.
pub(crate) struct Tracer<'r, M: Machine> {
    pub(crate) recorder: &'r mut dyn Recorder,
    describe_state: fn(&M) -> String,
    line_count: u64,
    /// The lines that the recorder has got in earlier attempts at this run.
    known_line_count: u64,
    bug_count: u64,
    lines_of_ended_steps: u64,
    origins: Origins,
    held: HeldActivities,
    /// The last state of each process that a line contained, and the number of this line.
    shown_states: LiteMap<ProcessId, (String, u64)>,
}

impl<M: Machine> Drop for Tracer<'_, M> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.end_attempt();
        }
    }
}

impl<'r, M: Machine> Tracer<'r, M> {
    /// Keeps the next attempt at this run from giving the recorder the same lines again.
    pub(crate) fn end_attempt(&self) {
        TRACED_LINES.set(self.line_count.max(self.known_line_count));
    }

    /// Returns true if the recorder has already got all that happens now.
    pub(crate) const fn is_repeating(&self) -> bool {
        self.line_count < self.known_line_count
    }

    pub(crate) fn new(recorder: &'r mut dyn Recorder, describe_state: fn(&M) -> String) -> Self {
        Self {
            recorder,
            describe_state,
            line_count: 0,
            known_line_count: TRACED_LINES.get(),
            bug_count: 0,
            lines_of_ended_steps: 0,
            origins: Origins::default(),
            held: HeldActivities::default(),
            shown_states: LiteMap::new_vec(),
        }
    }

    pub(crate) fn latest_mark(&self) -> TraceMark {
        TraceMark(u32::try_from(self.line_count).ok().and_then(NonZeroU32::new))
    }

    /// Gives the recorder a line for this event, if it wants one, and the activities that have waited for it. `marked_cause` is
    /// its cause if the event has no number by which to find it.
    pub(crate) fn see(
        &mut self,
        position: RunPosition,
        marked_cause: TraceMark,
        cluster: &Cluster<M>,
        event: &Event<'_, M>,
        meaning: Meaning<'_>,
    ) {
        let Some(process) = event.process() else {
            return self.add_line(position, marked_cause, cluster, event, meaning);
        };
        let Released { before, after } = self.held.release_at(process, event.kind());
        self.pass_on(position.now, process, before);
        self.add_line(position, marked_cause, cluster, event, meaning);
        self.pass_on(position.now, process, after);
    }

    pub(crate) fn tell(&mut self, now: TrueTime, process: ProcessId, activity: Activity) {
        let ready = self.held.add(process, activity);
        self.pass_on(now, process, ready);
    }

    fn pass_on(&mut self, now: TrueTime, process: ProcessId, activities: Vec<Activity>) {
        if self.is_repeating() {
            return;
        }
        for activity in activities {
            self.recorder.take_activity(now, process, activity);
        }
    }

    fn add_line(
        &mut self,
        RunPosition { event_count, now, fingerprint }: RunPosition,
        TraceMark(marked_cause): TraceMark,
        cluster: &Cluster<M>,
        event: &Event<'_, M>,
        meaning: Meaning<'_>,
    ) {
        let line_number = self.line_count;
        self.line_count += 1;
        let marked_cause = marked_cause.map(|line_count| u64::from(line_count.get() - 1));
        let cause =
            self.origins.add_line(Origin { line: line_number, at: now }, marked_cause, event);
        if line_number < self.known_line_count
            || !self.recorder.wants(line_number, now, fingerprint)
        {
            return;
        }
        match event {
            Event::Sent { message, .. } => self.recorder.take_output(message),
            Event::Notified { notice, .. } => self.recorder.take_output(notice),
            Event::Replied { reply, .. } => self.recorder.take_output(reply),
            Event::Written { record, .. } => self.recorder.take_output(record),
            _ => {}
        }
        let wants_states = self.recorder.wants_states();
        let state = if wants_states { self.update_shown_state(cluster, now, event) } else { None };
        let (detail, value) = match event {
            Event::Crashed { .. } if meaning.is_switching_off => {
                (Some(Detail::SwitchedOff), "SwitchedOff".to_owned())
            }
            _ => (detail(event), describe_event(event)),
        };
        let prefix = detail.as_ref().map_or(String::new(), prefix_of_value);
        // The cause of a client's call is its previous answer.
        let sent_at = match event {
            Event::Asked { .. } => None,
            _ => cause.map(|cause| cause.at),
        };
        let delay =
            sent_at.filter(|at| now.since(*at) >= LONG_DELAY).map(|at| format!(" (sent at {at})"));
        let text = TraceLine {
            line: line_number,
            event: event_count,
            at_ns: now.0,
            kind: event.kind().name().to_owned(),
            process: process_or_node(event),
            peer: peer(event),
            what: [&*prefix, &value, &delay.unwrap_or_default()].concat(),
            cause: marked_cause.or(cause.map(|cause| cause.line)),
            state,
        };
        let kind = event.kind();
        let value = prefix.len()..prefix.len() + value.len();
        // A machine can send a message to a node that does not exist.
        let known_process = event.process().filter(|it| cluster.process_index(*it).is_some());
        self.recorder.take_event(TracedEvent {
            text,
            kind,
            detail,
            sent_at,
            is_service: kind == EventKind::Answered && meaning.is_service,
            has_bug: false,
            notes: Vec::new(),
            retold: None,
            wording: (meaning.wording)(),
            clock: known_process.map(|it| View::new(cluster, now).local_time(it.node)),
            activities: Vec::new(),
            is_hidden: self.recorder.wants_activities() && is_below_programs(cluster, event),
            value,
        });
        self.recorder.take_name(line_number, EventName::of(event, now));
    }

    pub(crate) fn note(&mut self, words: std::fmt::Arguments<'_>, is_whole_step: bool) {
        if !self.is_repeating() {
            self.recorder.take_note(self.line_count.saturating_sub(1), words, is_whole_step);
        }
    }

    /// Marks the latest line if the planted bug has acted since the last call. `count` is the number of all its acts. A bug of
    /// the operator acts between steps, and marks none.
    pub(crate) fn report_bug(&mut self, count: u64) {
        let has_acted = std::mem::replace(&mut self.bug_count, count) < count;
        if has_acted && self.line_count > self.lines_of_ended_steps {
            self.recorder.take_bug(self.line_count.saturating_sub(1));
        }
    }

    pub(crate) fn end(&mut self, cluster: &Cluster<M>, now: TrueTime, faults: Vec<TracedFault>) {
        self.recorder.take_faults(faults);
        if self.recorder.wants_waiting_tasks() {
            let view = View::new(cluster, now);
            for process in view.processes() {
                if let Some(machine) = view.machine(process) {
                    self.recorder.take_waiting_tasks(process, machine.waiting_tasks());
                }
            }
        }
    }

    /// Gives the recorder the state of a process after its step. `due_at` returns the time of a timer by the indices of
    /// the process and the timer.
    pub(crate) fn end_step(
        &mut self,
        view: View<'_, M>,
        cluster: &Cluster<M>,
        process: ProcessId,
        due_at: &dyn Fn(usize, usize) -> Option<TrueTime>,
    ) {
        self.lines_of_ended_steps = self.line_count;
        let Some(process_index) = cluster.process_index(process) else { return };
        if !cluster.process_at(process_index).is_paused() {
            let held = self.held.release_all(process);
            self.pass_on(view.now(), process, held);
        }
        if !self.is_repeating()
            && self.recorder.wants_step_end()
            && let Some(end) = self.describe_process(view, cluster, process, due_at)
        {
            self.recorder.take_step_end(end);
        }
    }

    /// Gives the recorder the snapshots that it wants for the times before `now`, and returns the time of its next one.
    pub(crate) fn take_snapshots(
        &mut self,
        now: TrueTime,
        cluster: &Cluster<M>,
        due_at: &dyn Fn(usize, usize) -> Option<TrueTime>,
    ) -> TrueTime {
        while self.recorder.next_snapshot_at() < now {
            let view = View::new(cluster, self.recorder.next_snapshot_at());
            // The timer of a paused process has no alarm any more once it is due.
            let due_at = |process, timer| due_at(process, timer).or(Some(view.now()));
            let describe = |process| self.describe_process(view, cluster, process, &due_at);
            let processes = view.processes().filter_map(describe).collect();
            self.recorder.take_snapshot(processes);
        }
        self.recorder.next_snapshot_at()
    }

    /// Returns `None` for a process that is down.
    fn describe_process(
        &self,
        view: View<'_, M>,
        cluster: &Cluster<M>,
        process: ProcessId,
        due_at: &dyn Fn(usize, usize) -> Option<TrueTime>,
    ) -> Option<StepEnd> {
        let process_index = cluster.process_index(process)?;
        let machine = view.machine(process)?;
        let with_time =
            |(index, timer)| Some((format!("{timer:?}"), due_at(process_index, index)?.0));
        Some(StepEnd {
            line_count: self.line_count,
            at_ns: view.now().0,
            process: process.to_string(),
            state: (self.describe_state)(machine),
            whole_state: self.recorder.wants_whole_states().then(|| format!("{machine:?}")),
            timers: cluster.armed_timers(process_index).filter_map(with_time).collect(),
            clock: Some(view.local_time(process.node)),
            is_paused: view.is_paused(process),
        })
    }

    /// Returns the state of the process that receives an input, if the state differs from the last one shown. Remembers
    /// it as the last one.
    fn update_shown_state(
        &mut self,
        cluster: &Cluster<M>,
        now: TrueTime,
        event: &Event<'_, M>,
    ) -> Option<String> {
        let is_input = matches!(
            event,
            Event::Delivered { .. }
                | Event::Fired { .. }
                | Event::Noticed { .. }
                | Event::Called { .. }
                | Event::DiskDone { .. }
        );
        if !is_input {
            return None;
        }
        let process = event.process()?;
        let state = (self.describe_state)(View::new(cluster, now).machine(process)?);
        let line = self.line_count;
        let is_shown = |(shown, at): &(String, u64)| {
            *shown == state && line - at <= self.recorder.repeats_states_after()
        };
        if self.shown_states.get(&process).is_some_and(is_shown) {
            return None;
        }
        self.shown_states.insert(process, (state.clone(), line));
        Some(state)
    }
}

/// Identifies an event that may cause a later one. For example, the sending of a message causes its delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum OriginKey {
    /// A process sends this message.
    Message(MessageId),
    /// A client makes this call.
    Call(CallId),
    /// A process sends a reply or a notice in this line.
    Line(u64),
    /// An answer reaches this client, which then makes its next call.
    Answer(Client),
}

/// A line that may cause later lines, and its time.
#[derive(Clone, Copy, Debug)]
struct Origin {
    line: u64,
    at: TrueTime,
}

/// The lines that may cause later lines.
#[derive(Debug, Default)]
struct Origins(BTreeMap<OriginKey, Origin>);

impl Origins {
    /// Remembers `line` if it may cause later lines. Returns the earlier line that caused it.
    fn add_line<M: Machine>(
        &mut self,
        line: Origin,
        marked_cause: Option<u64>,
        event: &Event<'_, M>,
    ) -> Option<Origin> {
        let (key, cause) = match *event {
            Event::Sent { id, .. } => (OriginKey::Message(id), None),
            Event::Replied { .. } | Event::Notified { .. } => (OriginKey::Line(line.line), None),
            Event::Asked { client, id, .. } => {
                (OriginKey::Call(id), Some(OriginKey::Answer(client)))
            }
            Event::Answered { client, .. } => {
                (OriginKey::Answer(client), marked_cause.map(OriginKey::Line))
            }
            // The entry stays, because the message may arrive twice.
            Event::Delivered { id, .. } | Event::Dropped { id, .. } => {
                return self.0.get(&OriginKey::Message(id)).copied();
            }
            Event::Called { id, .. } => return self.take(OriginKey::Call(id)),
            Event::Noticed { .. } => return self.take(OriginKey::Line(marked_cause?)),
            _ => return None,
        };
        self.remember(key, line);
        self.take(cause?)
    }

    fn remember(&mut self, key: OriginKey, line: Origin) {
        if self.0.len() >= MAX_ORIGINS {
            self.0.pop_first();
        }
        self.0.insert(key, line);
    }

    fn take(&mut self, key: OriginKey) -> Option<Origin> {
        self.0.remove(&key)
    }
}

/// Returns true for a packet, and for a sector or a fact of a real program. Activities tell what these mean.
fn is_below_programs<M: Machine>(cluster: &Cluster<M>, event: &Event<'_, M>) -> bool {
    match event {
        Event::Sent { message, .. } | Event::Delivered { message, .. } => {
            cluster.operating_system.as_ref().is_some_and(|system| system.is_packet(message))
        }
        Event::Written { process, .. } | Event::Fact { process, .. } => {
            cluster.program_nodes.contains(process.node)
        }
        _ => false,
    }
}

fn process_or_node<M: Machine>(event: &Event<'_, M>) -> Option<String> {
    match event {
        Event::Damaged { node, .. }
        | Event::Replaced { node }
        | Event::ClockChanged { node, .. } => Some(node.to_string()),
        _ => event.process().map(|process| process.to_string()),
    }
}

/// Returns the other process or the client that the event concerns.
fn peer<M: Machine>(event: &Event<'_, M>) -> Option<String> {
    match event {
        Event::Sent { to, .. } => Some(to.to_string()),
        Event::Delivered { from, .. } | Event::Dropped { from, .. } => Some(from.to_string()),
        Event::Notified { from, to, .. } => {
            Some(ProcessId { node: from.node, part: *to }.to_string())
        }
        Event::Noticed { from, to, .. } => {
            Some(ProcessId { node: to.node, part: *from }.to_string())
        }
        Event::Asked { client, .. } | Event::Answered { client, .. } => {
            Some(format!("client-{}", client.0))
        }
        _ => None,
    }
}

fn detail<M: Machine>(event: &Event<'_, M>) -> Option<Detail> {
    Some(match *event {
        Event::Asked { id, .. } | Event::Called { id, .. } => Detail::Call(id),
        Event::Replied { id, .. } | Event::Answered { id, .. } => Detail::Call(id),
        Event::Written { at, .. } | Event::Damaged { at, .. } => Detail::Place {
            name: format!("{at:?}"),
            is_shared: matches!(at.volume, Volume::Shared(_)),
        },
        Event::Booted { incarnation, .. } => Detail::Life(incarnation),
        Event::ToldExit { life, .. } => Detail::Life(life.0),
        Event::Dropped { why, .. } => Detail::Drop(why),
        Event::DiskDone { end, .. } => Detail::Disk(end),
        Event::Crashed { why, .. } => Detail::Stop(why),
        Event::ClockChanged { change: ClockChange::Restarted { .. }, .. } => Detail::ClockRestart,
        _ => return None,
    })
}

fn prefix_of_value(detail: &Detail) -> String {
    match detail {
        Detail::Call(id) => format!("{id} "),
        Detail::Place { name, .. } => format!("{name} "),
        Detail::Drop(why) => format!("{why:?}: "),
        Detail::Disk(end) => format!("{end:?} "),
        _ => String::new(),
    }
}

/// Returns the text of [`TracedEvent::value`].
fn describe_event<M: Machine>(event: &Event<'_, M>) -> String {
    match event {
        Event::Sent { message, .. } | Event::Delivered { message, .. } => format!("{message:?}"),
        Event::Dropped { message, .. } => format!("{message:?}"),
        Event::Fired { timer, .. } => format!("{timer:?}"),
        Event::Notified { notice, .. } | Event::Noticed { notice, .. } => format!("{notice:?}"),
        Event::ToldExit { exited, life, .. } => format!("{exited} ended in life {}", life.0),
        Event::Asked { call, .. } | Event::Called { call, .. } => format!("{call:?}"),
        Event::Replied { reply, .. } | Event::Answered { reply, .. } => {
            format!("{reply:?}")
        }
        Event::Written { record, .. } => format!("{record:?}"),
        Event::Durable { node, at, record, .. } => format!("on {node} {at:?} {record:?}"),
        Event::Erased { node, volume, slots, .. } => {
            format!("on {node} {volume:?} {:?} to before {:?}", slots.start, slots.end)
        }
        Event::Forgotten { node, at, .. } => format!("on {node} {at:?}"),
        Event::Damaged { harm, record, .. } => format!("{harm:?} {record}").trim_end().to_owned(),
        Event::Replaced { .. } => "by a blank disk".to_owned(),
        Event::Misread { at, stale, .. } => {
            format!("{at:?} {}", if *stale { "stale" } else { "unreadable for now" })
        }
        Event::DiskDone { ticket, .. } => format!("{ticket:?}"),
        Event::Fact { fact, .. } => format!("{fact:?}"),
        Event::Probe { name, .. } => (*name).to_owned(),
        Event::Booted { incarnation, .. } => format!("life {incarnation}"),
        Event::Crashed { why, .. } => format!("{why:?}"),
        Event::Halted { reason, .. } => (*reason).to_owned(),
        Event::Paused { .. } | Event::Resumed { .. } => String::new(),
        Event::ClockChanged { change, .. } => format!("{change:?}"),
        Event::FaultBegan { index, kind, nodes } => describe_fault_start(*index, kind, *nodes),
        Event::FaultEnded { index, kind } => format!("fault {index}: {kind}"),
        Event::Calm { healed } => format!("healed nodes {healed}"),
    }
}

/// Describes the beginning of a fault: `fault 3: crash on {n1}`.
pub(crate) fn describe_fault_start(fault_id: u32, kind: &str, nodes: NodeSet) -> String {
    match fault_id {
        CALM_FAULT => format!("calm: {kind} on {nodes}"),
        _ if kind == Members::CHANGE => format!("fault {fault_id}: {kind} of members to {nodes}"),
        _ if nodes.is_empty() => format!("fault {fault_id}: {kind} on clients"),
        _ => format!("fault {fault_id}: {kind} on {nodes}"),
    }
}
