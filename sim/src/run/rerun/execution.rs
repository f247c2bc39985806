//! Executes the steps of recorded processes in the simulated cluster.

use super::InjectedFault;
use super::steps::{RecordedStep, TimedStep};
use crate::check::Failure;
use crate::check::common::REPEATABLE;
use crate::cluster::clock::{Clock, ClockChange, TrueTime};
use crate::cluster::event::{Client, CrashCause, Event};
use crate::cluster::{RecordedAction, Scheduler as _};
use crate::measure::Answer;
use crate::run::monitor::Cancelled;
use crate::run::timeline::ScheduledEvent;
use crate::run::{CANCEL_CHECK_INTERVAL, Run};
use crate::scenario::{ChaosKind, Fault};
use crate::system::System;
use crate::system::encoding::{Bytes, Encoding, Encodings, encoding_of};
use interregnum_core::encoded::checksum;
use interregnum_core::recorded::{RecordedInput, Recording};
use interregnum_core::{CallId, Life, LocalTime, NodeId, NodePart, ProcessId};
use litemap::LiteMap;
use std::collections::BTreeMap;
use std::fmt::Debug;

/// Identifies a message by its sender, the sender's life, and its number in that life.
type MessageOrigin = (ProcessId, Life, u64);

/// Returns how many times each message arrived after its first arrival.
pub(super) fn further_arrivals(recordings: &[Recording]) -> BTreeMap<MessageOrigin, u32> {
    let inputs = recordings.iter().flat_map(|recording| &recording.entries);
    let arrivals = inputs.filter_map(|timed| match timed.input {
        RecordedInput::Message { from, life, number, .. } => Some((from, life, number)),
        _ => None,
    });
    let mut arrivals: Vec<_> = arrivals.collect();
    arrivals.sort_unstable();
    let mut further = BTreeMap::new();
    for pair in arrivals.windows(2).filter(|pair| pair[0] == pair[1]) {
        *further.entry(pair[0]).or_default() += 1;
    }
    further
}

/// How many more times a message arrives after its next arrival.
pub(super) enum Arrivals {
    /// The numbers are known. Most messages arrive once and are not listed.
    Known(BTreeMap<MessageOrigin, u32>),
    /// The numbers are not known yet, so a copy of each message is kept.
    Repeated,
}

/// An execution that follows recordings.
///
/// The cluster gives a key to each message and action in flight. A recording identifies them in another way: by their
/// numbers in the life of the process that sent or requested them. The maps translate between the two.
pub(super) struct Rerun<'a, 'r, S: System> {
    pub(super) run: &'a mut Run<'r, S>,
    encodings: &'a Encodings<S::Process>,
    /// The time at which the recording begins.
    start: LocalTime,
    /// The keys of the messages that were sent and have not arrived.
    sent_messages: BTreeMap<MessageOrigin, u32>,
    arrivals: Arrivals,
    /// The latest of the messages that have arrived, for each sender and index of a receiver.
    latest_arrivals: BTreeMap<(ProcessId, u32), MessageOrigin>,
    /// True if the execution goes on after a failure.
    pub(super) goes_on: bool,
    /// The keys of the notices that were sent and have not arrived.
    sent_notices: BTreeMap<MessageOrigin, u32>,
    /// The keys of the calls that were made and have not arrived, by the index of their process.
    sent_calls: BTreeMap<(usize, CallId), u32>,
    /// The process that writes each volume. The recorded processes had files of their own, so no volume has two.
    writers: LiteMap<(NodeId, u8), ProcessId>,
    processes: Vec<RecordedProcess>,
}

/// The state of an execution that concerns one process.
struct RecordedProcess {
    /// The clock that the process reads.
    clock: Clock,
    /// The number of messages sent in the present life.
    sent_message_count: u64,
    /// The number of notices sent in the present life.
    sent_notice_count: u64,
    /// The keys of the disk operations begun in the present life, in that order.
    disk_operations: Vec<u32>,
    /// The number of lost changes of each volume.
    lost_changes: Vec<u64>,
}

impl<'a, 'r, S: System> Rerun<'a, 'r, S> {
    /// Prepares the execution of recordings that begin at `start`. `arrivals` says how many times each message arrives.
    pub(super) fn new(
        run: &'a mut Run<'r, S>,
        encodings: &'a Encodings<S::Process>,
        start: LocalTime,
        arrivals: Arrivals,
    ) -> Self {
        let process_count = run.cluster.processes().count();
        run.timeline.follow_recording(process_count);
        run.cluster.admit_all_clients();
        let new_process = || RecordedProcess {
            clock: Clock::recorded(start),
            sent_message_count: 0,
            sent_notice_count: 0,
            disk_operations: Vec::new(),
            lost_changes: Vec::new(),
        };
        let processes = (0..process_count).map(|_| new_process()).collect();
        let mut rerun = Self {
            run,
            encodings,
            start,
            sent_messages: BTreeMap::new(),
            arrivals,
            latest_arrivals: BTreeMap::new(),
            goes_on: false,
            sent_notices: BTreeMap::new(),
            sent_calls: BTreeMap::new(),
            writers: LiteMap::new_vec(),
            processes,
        };
        for node in rerun.run.cluster.all_nodes().iter() {
            // This cannot fail, because each volume is listed once.
            let _ = rerun.note_writers(node);
        }
        rerun.run.cluster.store_deployed_records(&mut rerun.run.timeline);
        rerun
    }

    /// Executes these steps up to the first failure.
    pub(super) fn execute_steps(&mut self, steps: Vec<TimedStep<'_>>) -> Result<(), Cancelled> {
        for (number, TimedStep { at, process_index, step }) in (0_u64..).zip(steps) {
            if number.is_multiple_of(CANCEL_CHECK_INTERVAL) {
                self.run.check_cancelled()?;
            }
            self.run.timeline.advance_to(TrueTime(at.since(self.start).as_nanos()));
            if let Err(difference) = self.execute_step(process_index, &step) {
                let id = self.run.cluster.process_at(process_index).id;
                let mut failure = Failure::new(&REPEATABLE, format!("{id}: {difference}"));
                failure.nodes.insert(id.node);
                let now = self.run.timeline.time();
                self.run.timeline.observers.failure.get_or_insert((failure, now));
            }
            // A change of the members is complete once it is durable.
            if matches!(step, RecordedStep::Input(RecordedInput::Disk { .. })) {
                self.run.follow_members();
            }
            if self.goes_on {
                self.run.timeline.observers.failure = None;
            } else if self.run.timeline.observers.failure.is_some() {
                break;
            }
        }
        Ok(())
    }

    /// Returns the number of messages that have never arrived, although a later one on the same link has. The last messages of
    /// a link do not count, because they may have been on their way when the run ended.
    pub(super) fn lost_message_count(&self) -> u64 {
        let mut count = 0;
        for (origin, key) in &self.sent_messages {
            if let Some(receiver) = self.run.cluster.receiver_of(*key)
                && let Some(latest) = self.latest_arrivals.get(&(origin.0, receiver))
            {
                count += u64::from(origin < latest);
            }
        }
        count
    }

    /// Executes one step of a process.
    ///
    /// # Errors
    /// Returns the first difference between the recording and this execution.
    fn execute_step(
        &mut self,
        process_index: usize,
        step: &RecordedStep<'_>,
    ) -> Result<(), String> {
        match step {
            RecordedStep::Fault { injected, begins } => {
                self.record_fault(injected, *begins);
                return Ok(());
            }
            RecordedStep::Call(id, call) => return self.send_call(process_index, *id, call),
            RecordedStep::End => self.end_process(process_index),
            RecordedStep::Input(input) => {
                let clock = &self.processes[process_index].clock;
                self.run.cluster.set_clock(process_index, clock);
                self.execute_input(process_index, input)?;
            }
        }
        self.collect_outputs(process_index)
    }

    fn encoding(&self, process_index: usize) -> Result<&'a dyn Encoding<S::Process>, String> {
        let process = self.run.cluster.process_at(process_index);
        encoding_of(self.encodings, process.id, process.config())
    }

    fn execute_input(&mut self, process_index: usize, input: &RecordedInput) -> Result<(), String> {
        let encoding = self.encoding(process_index)?;
        let cluster = &mut self.run.cluster;
        let timeline = &mut self.run.timeline;
        let process = &mut self.processes[process_index];
        match input {
            RecordedInput::Full => {}
            RecordedInput::End => self.end_process(process_index),
            RecordedInput::Wall(wall) => {
                let step = process.clock.set_wall_ahead(*wall);
                self.show_clock_change(process_index, ClockChange::Step(step));
            }
            RecordedInput::Clock(period) => {
                // A process that starts again records the present rate once more.
                if process.clock.begin_period(period, self.start) {
                    let change = ClockChange::Rate(period.rate.ppm());
                    self.show_clock_change(process_index, change);
                }
            }
            RecordedInput::Start { life, picks, wall, durable } => {
                self.settle_disk(process_index, durable)?;
                self.start_process(process_index, *life, *picks, *wall);
            }
            RecordedInput::Message { from, life, number, check } => {
                let key = self.take_received_message(encoding, (*from, *life, *number), *check)?;
                self.run.cluster.receive(key, &mut self.run.timeline);
            }
            RecordedInput::Notice { from, life, number, check } => {
                let node = cluster.process_at(process_index).id.node;
                let from = ProcessId { node, part: *from };
                let key = self.take_received_notice(encoding, (from, *life, *number), *check)?;
                self.run.cluster.carry_out(key, &mut self.run.timeline);
            }
            RecordedInput::Exited { part, life } => {
                self.report_exit(process_index, *part, *life)?;
            }
            RecordedInput::Call { id, .. } => {
                if let Some(key) = self.sent_calls.remove(&(process_index, *id)) {
                    cluster.carry_out(key, timeline);
                }
            }
            RecordedInput::Timer(timer) => {
                let timer = encoding.decode_timer(timer);
                let Some(timer) =
                    timer.and_then(|timer| cluster.armed_timer(process_index, &timer))
                else {
                    return Err("a timer fired that was not armed".to_owned());
                };
                cluster.fire(process_index, timer, timeline);
            }
            RecordedInput::Disk { number } => {
                let number = usize::try_from(*number).unwrap_or(usize::MAX);
                let Some(key) = process.disk_operations.get(number) else {
                    return Err(format!("disk operation {number} completed but never began"));
                };
                cluster.carry_out(*key, timeline);
            }
        }
        Ok(())
    }

    fn start_process(&mut self, process_index: usize, life: Life, picks: u64, wall_ahead_ns: i64) {
        let cluster = &mut self.run.cluster;
        let timeline = &mut self.run.timeline;
        let process = &mut self.processes[process_index];
        process.clock.set_wall_ahead(wall_ahead_ns);
        process.sent_message_count = 0;
        process.sent_notice_count = 0;
        process.disk_operations.clear();
        cluster.set_clock(process_index, &process.clock);
        timeline.set_pick_seed(process_index, picks);
        cluster.start_life(process_index, life, timeline);
    }

    pub(super) fn end_process(&mut self, process_index: usize) {
        self.run.cluster.crash(process_index, CrashCause::Crash, &mut self.run.timeline);
    }

    /// Gives the volumes of a process the content with which the recorded process started again. `durable` has the
    /// number of durable changes of each volume.
    fn settle_disk(&mut self, process_index: usize, durable: &[u64]) -> Result<(), String> {
        let cluster = &mut self.run.cluster;
        let timeline = &mut self.run.timeline;
        let process = cluster.process_at(process_index);
        if process.life == 0 {
            return Ok(());
        }
        let id = process.id;
        let own_volumes = self.writers.iter().filter(|(_, writer)| **writer == id);
        let own_volumes: Vec<_> = own_volumes.map(|((_, volume), _)| *volume).collect();
        let lost = &mut self.processes[process_index].lost_changes;
        cluster.end_life(process_index, &own_volumes, durable, lost, timeline)
    }

    /// Tells a process that another one of its node has ended.
    fn report_exit(
        &mut self,
        receiver_index: usize,
        part: NodePart,
        life: Life,
    ) -> Result<(), String> {
        let node = self.run.cluster.process_at(receiver_index).id.node;
        let ended = ProcessId { node, part };
        let ended_index =
            self.run.cluster.process_index(ended).ok_or("an unknown process ended")?;
        let process = self.run.cluster.process_at(ended_index);
        if process.is_up && process.life == life.0 {
            // The process has not started again, so its recording does not show its end.
            self.end_process(ended_index);
            self.collect_outputs(ended_index)?;
        }
        self.run.cluster.report_exit(receiver_index, part, life, &mut self.run.timeline);
        Ok(())
    }

    /// Records that a fault begins or ends, and which processes it pauses or resumes, so that reports list it.
    fn record_fault(&mut self, injected: &InjectedFault, begins: bool) {
        let planned = &mut self.run.plan.faults[injected.fault as usize];
        planned.file_index = Some(injected.fault as usize);
        // The recording says when the fault ends.
        planned.fault = Fault { lasts: None, ..Fault::clone(&planned.fault) }.into();
        let is_pause = planned.fault.is(ChaosKind::Pause);
        let affected = injected.targets.resolved(&self.run.cluster);
        if begins {
            self.run.record_start(injected.fault, &affected);
        } else {
            self.run.record_end(injected.fault);
        }
        if !is_pause {
            return;
        }
        for process_index in affected.process_indices {
            let process = self.run.cluster.process_at(process_index);
            let is_up = process.is_up;
            let process = process.id;
            let event = if begins { Event::Paused { process } } else { Event::Resumed { process } };
            if is_up {
                self.run.timeline.see(&self.run.cluster, &event);
            }
        }
    }

    /// Shows a change of a process's clock. Each process of a node records the change, but it is one event.
    fn show_clock_change(&mut self, process_index: usize, change: ClockChange) {
        let process = self.run.cluster.process_at(process_index).id;
        if process.part == NodePart::MAIN {
            let event = Event::ClockChanged { node: process.node, change };
            self.run.timeline.see(&self.run.cluster, &event);
        }
    }

    /// Makes a client's call. It stays on its way until the recording says that it arrived.
    fn send_call(&mut self, process_index: usize, id: CallId, call: &[u8]) -> Result<(), String> {
        // A process ignores a call that it cannot decode.
        let Some(call) = self.encoding(process_index)?.decode_call(call) else { return Ok(()) };
        let cluster = &mut self.run.cluster;
        let timeline = &mut self.run.timeline;
        let client = Client::of(id);
        let to = cluster.process_at(process_index).id;
        cluster.send_call(client, id, to, call, timeline);
        if let Some(ScheduledEvent::Action(key)) = timeline.scheduled().pop() {
            self.sent_calls.insert((process_index, id), key);
        }
        Ok(())
    }

    /// Removes a message that a process received from `sent_messages`, and returns its key. If it arrives once more
    /// later, a copy takes its place.
    ///
    /// # Errors
    /// Returns an error if the sender did not send this message in this execution, or sent another one.
    fn take_received_message(
        &mut self,
        encoding: &dyn Encoding<S::Process>,
        origin: MessageOrigin,
        expected_checksum: u32,
    ) -> Result<u32, String> {
        let key = self.sent_messages.remove(&origin);
        let sent = key.and_then(|key| Some((key, self.run.cluster.message(key)?)));
        let encode = |message: &_| encoding.encode_message(message);
        let key = compare_received("message", origin, sent, encode, expected_checksum)?;
        if let Some(receiver) = self.run.cluster.receiver_of(key) {
            let latest = self.latest_arrivals.entry((origin.0, receiver)).or_insert(origin);
            *latest = origin.max(*latest);
        }
        let arrives_again = match &mut self.arrivals {
            Arrivals::Repeated => true,
            Arrivals::Known(further) => {
                let left = further.remove(&origin).and_then(|count| count.checked_sub(1));
                further.extend(left.map(|left| (origin, left)));
                left.is_some()
            }
        };
        if arrives_again {
            let copy = self.run.cluster.duplicate_message(key);
            self.sent_messages.extend(copy.map(|copy| (origin, copy)));
        }
        Ok(key)
    }

    /// Removes a notice that a process received from `sent_notices`, and returns its key.
    ///
    /// # Errors
    /// Returns an error if the sender did not send this notice in this execution, or sent another one.
    fn take_received_notice(
        &mut self,
        encoding: &dyn Encoding<S::Process>,
        origin: MessageOrigin,
        expected_checksum: u32,
    ) -> Result<u32, String> {
        let key = self.sent_notices.remove(&origin);
        let sent = key.and_then(|key| match self.run.cluster.recorded_action(key)? {
            RecordedAction::Notice(notice) => Some((key, notice)),
            _ => None,
        });
        compare_received("notice", origin, sent, |it| encoding.encode_notice(it), expected_checksum)
    }

    /// Numbers the messages, notices and disk operations of the last step as the host does, and delivers the answers to
    /// clients.
    ///
    /// # Errors
    /// Returns an error if the process wrote a volume of another process.
    fn collect_outputs(&mut self, process_index: usize) -> Result<(), String> {
        let id = self.run.cluster.process_at(process_index).id;
        let life = Life(self.run.cluster.process_at(process_index).life);
        for event in std::mem::take(self.run.timeline.scheduled()) {
            let process = &mut self.processes[process_index];
            match event {
                ScheduledEvent::Message(key) => {
                    self.sent_messages.insert((id, life, process.sent_message_count), key);
                    process.sent_message_count += 1;
                }
                ScheduledEvent::Action(key) if self.run.cluster.is_answer(key) => {
                    if let Some(answer) = self.run.cluster.carry_out(key, &mut self.run.timeline) {
                        let is_answer = (S::CLASSIFIER.is_answer)(&answer.reply);
                        self.run.timeline.observers.answer =
                            if is_answer { Answer::Serves } else { Answer::Refuses };
                        self.run.timeline.see(&self.run.cluster, &answer.to_event());
                    }
                }
                ScheduledEvent::Action(key) => match self.run.cluster.recorded_action(key) {
                    Some(RecordedAction::Notice(_)) => {
                        self.sent_notices.insert((id, life, process.sent_notice_count), key);
                        process.sent_notice_count += 1;
                    }
                    // The recording says when a process learns of an end.
                    Some(RecordedAction::Exit) => {}
                    _ => process.disk_operations.push(key),
                },
                _ => {}
            }
        }
        self.note_writers(id.node)
    }

    /// Notes which process writes each volume of a node.
    ///
    /// # Errors
    /// Returns an error if two processes write the same volume.
    fn note_writers(&mut self, node: NodeId) -> Result<(), String> {
        for (volume, writer) in self.run.cluster.changed_volumes(node) {
            let first_writer = self.writers.entry((node, volume)).or_insert(writer);
            if *first_writer != writer {
                return Err(format!(
                    "{writer} writes volume {volume} of {first_writer}, but each process has its own disk"
                ));
            }
        }
        Ok(())
    }
}

/// Compares a message or notice that arrived with the one that its sender sent in this execution. Returns the key of
/// the latter.
///
/// # Errors
/// Returns the difference.
fn compare_received<T: Debug>(
    kind: &str,
    (from, life, number): MessageOrigin,
    sent: Option<(u32, &T)>,
    encode: impl FnOnce(&T) -> Bytes,
    expected_checksum: u32,
) -> Result<u32, String> {
    let name = format_args!("{kind} {number} from life {} of {from}", life.0);
    let Some((key, content)) = sent else {
        return Err(format!("received {name}, which was never sent"));
    };
    if checksum(&encode(content)?) != expected_checksum {
        return Err(format!("received {name} with other content than was sent: {content:?}"));
    }
    Ok(key)
}
