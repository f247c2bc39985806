//! Runs a process: passes inputs to its machine one by one, and carries out the machine's effects.
//!
//! Inputs are processed in batches. A batch is recorded before any of its effects leave the process. The clock does not
//! advance during a step, so the recording needs only one time for each step.

use crate::Error;
use crate::clock::{NodeClocks, now};
use crate::control::{NodeControl, NodeHooks};
use crate::counters::ConnectionCounters;
use crate::disk::{Completion, Operation};
use crate::faults::{FaultInjector, NodeFaults};
use crate::folder::DataFolder;
use crate::keys::Keys;
use crate::links::{Control, Hello, Link, Peer, encode_frame};
use crate::listener::{Listener, NodeEvent};
use crate::peers::Peers;
use crate::random::random_number;
use crate::recorder::Recorder;
use crate::secure::Timeouts;
use crate::step::{StepHost, begin_life};
use interregnum_core::encoded::{EncodedMachine, EncodedMachineConfig, ProcessRng, checksum};
use interregnum_core::recorded::{ClockPeriod, RecordedInput};
use interregnum_core::{
    CallId, Context, Effect, Input, Life, LocalTime, Machine as _, NodeId, NodePart, ProcessId,
    Span, Volume, Window,
};
use std::collections::{BTreeMap, VecDeque};
use std::net::{SocketAddr, TcpListener};
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender, sync_channel};
use std::time::Duration;

/// The addresses of a cluster's processes, and the settings that they share.
#[derive(Clone, Debug)]
pub struct ClusterSettings {
    /// The address of each process. If every node has only one, [`ClusterSettings::one_each`] lists them.
    pub processes: BTreeMap<ProcessId, SocketAddr>,
    /// The keys for connections.
    pub keys: Keys,
    /// The size limit of each process's recording in bytes; zero disables it. At the limit, the recording ends and the
    /// node continues.
    pub recording_limit: u64,
}

impl ClusterSettings {
    /// Returns the processes of nodes with one process each. The addresses are those of node 0, 1 and so on.
    pub fn one_each(
        addresses: impl IntoIterator<Item = SocketAddr>,
    ) -> BTreeMap<ProcessId, SocketAddr> {
        (0..=u8::MAX).map(|node| ProcessId::main(NodeId(node))).zip(addresses).collect()
    }
}

/// A process of a node that is ready to run. Most nodes have only one.
#[derive(Debug)]
pub struct Node {
    machine_config: EncodedMachineConfig,
    folder: DataFolder,
    cluster: ClusterSettings,
    /// The address of each process, which may contain a host name.
    addresses: BTreeMap<ProcessId, String>,
    reply_address: Option<String>,
    timeouts: Timeouts,
    listener: TcpListener,
    counters: Arc<ConnectionCounters>,
    faults: FaultInjector,
    event_sender: SyncSender<NodeEvent>,
    events: Receiver<NodeEvent>,
}

/// The most inputs that wait for the machine. Then connections must wait.
const MAX_QUEUED_EVENTS: usize = 1_024;

/// The most inputs in a batch. It limits how long the effects of the first input wait for the others.
const MAX_BATCH: usize = 256;

/// The number of latest calls that can still be answered. Without this limit, calls that the machine never answers
/// would fill the memory.
const MAX_RECENT_CALLS: usize = 4_096;

impl Node {
    /// Prepares a process, and starts to listen at its address.
    ///
    /// # Errors
    /// If the address is in use, or if the cluster has no such node.
    pub fn new(
        machine_config: EncodedMachineConfig,
        folder: DataFolder,
        cluster: ClusterSettings,
    ) -> Result<Self, Error> {
        let own_process = folder.identity().process;
        let Some(address) = cluster.processes.get(&own_process) else {
            let count = cluster.processes.len();
            return Err(Error::new(format!("{own_process} is not among the {count} processes")));
        };
        let listener = TcpListener::bind(address);
        let listener = listener.map_err(|error| Error::new(format!("{address}: {error}")))?;
        let faults = FaultInjector::new(random_number()?);
        let (event_sender, events) = sync_channel(MAX_QUEUED_EVENTS);
        let counters = Arc::default();
        let addresses = cluster.processes.iter().map(|(id, address)| (*id, address.to_string()));
        Ok(Self {
            machine_config,
            folder,
            addresses: addresses.collect(),
            reply_address: None,
            timeouts: Timeouts::default(),
            cluster,
            listener,
            counters,
            faults,
            event_sender,
            events,
        })
    }

    /// Sets the addresses of other processes, such as `a.example.org:7400`. A name is looked up again for each connection; see
    /// [`names`](crate::names).
    #[must_use]
    pub fn with_host_names(mut self, names: impl IntoIterator<Item = (ProcessId, String)>) -> Self {
        self.addresses.extend(names);
        self
    }

    /// Tells each receiver this address, so that it accepts and answers this process without knowing it. Other processes at
    /// the receiver's address then ignore the messages. It is for clusters whose members change; see [`NodeHooks::new_addresses`].
    #[must_use]
    pub fn with_reply_address(self, address: String) -> Self {
        Self { reply_address: Some(address), ..self }
    }

    /// Sets the longest round trip between nodes, from 100 ms to 10 s; the default is 1 s. A connection that takes longer is
    /// replaced, so messages flow again about this long after a cut has healed.
    #[must_use]
    pub fn with_round_trip(self, longest: Duration) -> Self {
        Self { timeouts: Timeouts::for_round_trip(longest), ..self }
    }

    /// Returns the counters of the node's connections.
    #[must_use]
    pub fn connection_counters(&self) -> Arc<ConnectionCounters> {
        Arc::clone(&self.counters)
    }

    /// Returns the control of the process, which can be used while it runs.
    #[must_use]
    pub fn control(&self) -> NodeControl {
        NodeControl { faults: self.faults.clone(), events: self.event_sender.clone() }
    }

    /// Runs the process until its machine stops itself. Returns the machine's reason.
    ///
    /// # Errors
    /// If the disk fails or is outdated, or if the machine requests an effect that this host does not support.
    pub fn run(self) -> Result<&'static str, Error> {
        self.run_with(&mut ())
    }

    /// Runs the process like [`Self::run`], with hooks.
    ///
    /// # Errors
    /// If the disk fails or is outdated, or if the machine requests an effect that this host does not support.
    pub fn run_with(self, hooks: &mut dyn NodeHooks) -> Result<&'static str, Error> {
        let faults = self.faults.clone();
        let result = self.run_to_end(hooks);
        // The disk's thread may wait for the end of a fault. It must release the data folder.
        faults.replace(NodeFaults::default());
        result
    }

    /// Accepts connections, and returns the outgoing ones.
    fn connect(&self) -> Result<Peers, Error> {
        let DataFolder { identity, life, .. } = self.folder;
        let keys = &self.cluster.keys;
        let timeouts = self.timeouts;
        let progress = &self.folder.progress;
        let listener = Listener {
            identity,
            keys: keys.clone(),
            timeouts,
            events: self.event_sender.clone(),
            counters: self.connection_counters(),
            progress: Arc::clone(progress),
            open_connections: 0.into(),
            unauthenticated: Default::default(),
        };
        listener
            .start(self.listener.try_clone().map_err(Error::new)?, self.reply_address.clone())?;
        let events = self.event_sender.clone();
        let on_frame = Arc::new(move |frame: &[u8]| {
            if let Some(Control::Outdated) = Control::from_frame(frame) {
                let _ = events.send(NodeEvent::Outdated);
            }
        });
        let peer = Peer::Process { process: identity.process, life };
        let link = Link {
            keys: keys.clone(),
            hello: Hello { cluster: identity.cluster, peer },
            timeouts,
            counters: self.connection_counters(),
            progress: Some(Arc::clone(progress)),
            on_frame,
            route: None,
        };
        let addresses = self.addresses.clone();
        let reply_address = self.reply_address.clone();
        Ok(Peers::new(identity.process, life, addresses, reply_address, link))
    }

    fn run_to_end(self, hooks: &mut dyn NodeHooks) -> Result<&'static str, Error> {
        let peers = self.connect()?;
        let Self { machine_config, folder, cluster, counters, faults, event_sender, .. } = self;
        let DataFolder { path, identity, life, image, durable_changes, lock: _lock, .. } = folder;
        // Sending fails only after the loop below has ended.
        let on_completion = move |completion| drop(event_sender.send(NodeEvent::Disk(completion)));
        let operations =
            folder.disk.start(folder.journal, faults.clone(), folder.progress, on_completion);
        let clocks = NodeClocks::new(faults.clock_faults());
        let mut recorder = Recorder::create(&path, life, cluster.recording_limit)?;
        let (mut host, clock_period) =
            begin_life(life, &clocks, durable_changes, random_number()?, &mut recorder);
        let cx = &mut Context::new(identity.process, &mut host);
        let machine = EncodedMachine::boot(&machine_config, &image, cx);
        drop(image);
        let running = RunningNode {
            machine_config,
            machine,
            own_process: identity.process,
            folder: path,
            hooks,
            host,
            recorder,
            timers: BTreeMap::new(),
            timer_rng: ProcessRng::new(random_number()?),
            outgoing_effects: Vec::new(),
            halt_reason: None,
            peers,
            sent_message_count: 0,
            sent_notice_count: 0,
            ended_siblings: BTreeMap::new(),
            next_events: VecDeque::new(),
            operations,
            requested_operation_count: 0,
            answer_queues: BTreeMap::new(),
            recent_calls: VecDeque::new(),
            counters,
            faults,
            clocks,
            clock_period,
        };
        running.run(&self.events)
    }
}

/// The state of a running process.
struct RunningNode<'h> {
    machine_config: EncodedMachineConfig,
    machine: EncodedMachine,
    own_process: ProcessId,
    folder: PathBuf,
    hooks: &'h mut dyn NodeHooks,
    host: StepHost,
    recorder: Recorder,
    /// The armed timers by encoded name, with the time on the node's clock at which each fires.
    timers: BTreeMap<Vec<u8>, LocalTime>,
    /// Chooses at random when timers fire within their windows.
    timer_rng: ProcessRng,
    /// The effects of the current batch that leave the process.
    outgoing_effects: Vec<Effect<EncodedMachine>>,
    halt_reason: Option<&'static str>,
    peers: Peers,
    /// The number of messages sent by the machine, including those to itself.
    sent_message_count: u64,
    sent_notice_count: u64,
    /// The last ended life of each other process of this node. Its notices are ignored.
    ended_siblings: BTreeMap<NodePart, Life>,
    /// The number of reads and syncs requested by the machine.
    requested_operation_count: u64,
    /// The events to process before any others: messages of the machine to itself, and an event that did not fit into
    /// the last batch.
    next_events: VecDeque<NodeEvent>,
    operations: Sender<Operation>,
    /// The queues for answers to the latest calls. A call has none if its answer is not needed.
    answer_queues: BTreeMap<CallId, Option<SyncSender<Vec<u8>>>>,
    /// The latest calls, oldest first.
    recent_calls: VecDeque<CallId>,
    counters: Arc<ConnectionCounters>,
    faults: FaultInjector,
    clocks: NodeClocks,
    /// The last recorded period in which the monotonic clock has a rate of its own.
    clock_period: Option<ClockPeriod>,
}

impl RunningNode<'_> {
    /// Runs the machine until it stops itself. Returns its reason.
    fn run(mut self, events: &Receiver<NodeEvent>) -> Result<&'static str, Error> {
        self.handle_local_effects();
        loop {
            self.recorder.flush();
            for (process, address) in self.hooks.new_addresses(&self.machine) {
                self.peers.set_address(process, address);
            }
            self.carry_out_effects()?;
            self.hooks.observe(&self.machine);
            if let Some(reason) = self.halt_reason {
                return Ok(reason);
            }
            self.process_batch(events)?;
        }
    }

    /// Waits for an input or until a timer is due. Processes the input together with all others that have arrived, and
    /// then fires the timers that are due.
    fn process_batch(&mut self, events: &Receiver<NodeEvent>) -> Result<(), Error> {
        self.record_wall_clock_change();
        let mut next = self.next_events.pop_front();
        if next.is_none() {
            next = match self.timers.values().min() {
                None => events.recv().ok(),
                Some(due) => events.recv_timeout(self.clocks.time_until(*due)).ok(),
            };
        }
        for _ in 0..MAX_BATCH {
            let Some(event) = next.take() else { break };
            self.process_event(event)?;
            if self.halt_reason.is_some() {
                return Ok(());
            }
            next = self.next_events.pop_front().or_else(|| events.try_recv().ok());
        }
        // The batch is full. This event comes first in the next one.
        if let Some(event) = next {
            self.next_events.push_front(event);
        }
        self.fire_timers();
        Ok(())
    }

    fn process_event(&mut self, event: NodeEvent) -> Result<(), Error> {
        let (recorded, input) = match event {
            NodeEvent::Connected { from, address } => {
                self.peers.meet(from, address);
                return Ok(());
            }
            NodeEvent::Message { from, .. } if !self.peers.contains(from) => return Ok(()),
            NodeEvent::Message { from, life, number, message } => {
                let checksum = checksum(&message);
                let recorded = RecordedInput::Message { from, life, number, check: checksum };
                (recorded, Input::Message { from, message })
            }
            NodeEvent::Call { id, call, answer_queue } => {
                let is_from_client = answer_queue.is_some();
                self.remember_call(id, answer_queue);
                if is_from_client && let Some(reply) = self.hooks.answer_call(&call) {
                    self.answer(id, &reply);
                    // The queue would keep the connection's memory after its end.
                    self.answer_queues.remove(&id);
                    return Ok(());
                }
                (RecordedInput::Call { id, call: call.clone() }, Input::Call { id, call })
            }
            NodeEvent::Disk(completion) => {
                let Completion { number, ticket, outcome } = completion?;
                (RecordedInput::Disk { number }, Input::Disk { ticket, outcome })
            }
            NodeEvent::Notice { from, life, .. }
                if self.ended_siblings.get(&from).is_some_and(|ended| life <= *ended) =>
            {
                return Ok(());
            }
            NodeEvent::Notice { from, life, number, notice } => {
                let check = checksum(&notice);
                (
                    RecordedInput::Notice { from, life, number, check },
                    Input::Notice { from, notice },
                )
            }
            NodeEvent::Exited { part, life } => {
                self.ended_siblings.insert(part, life);
                (RecordedInput::Exited { part, life }, Input::Exited { part, life })
            }
            NodeEvent::Outdated => {
                self.start_operation(Operation::MarkOutdated(Error::outdated(&self.folder)));
                return Ok(());
            }
            NodeEvent::ClockFault => {
                self.clocks = NodeClocks::new(self.faults.clock_faults());
                self.record_wall_clock_change();
                return Ok(());
            }
        };
        self.record_and_step(&recorded, input);
        Ok(())
    }

    fn remember_call(&mut self, id: CallId, answer_queue: Option<SyncSender<Vec<u8>>>) {
        self.answer_queues.insert(id, answer_queue);
        self.recent_calls.push_back(id);
        if self.recent_calls.len() > MAX_RECENT_CALLS
            && let Some(oldest) = self.recent_calls.pop_front()
        {
            self.answer_queues.remove(&oldest);
        }
    }

    /// Records an input and passes it to the machine. The clock does not advance during the step.
    fn record_and_step(&mut self, recorded: &RecordedInput, input: Input<EncodedMachine>) {
        let now = now();
        if let Some(period) = self.clocks.period(now)
            && self.clock_period != Some(*period)
        {
            self.clock_period = Some(*period);
            self.recorder.add(now, &RecordedInput::Clock(*period));
        }
        self.host.now = self.clocks.reading(now);
        self.recorder.add(now, recorded);
        let cx = &mut Context::new(self.own_process, &mut self.host);
        self.machine.step(&self.machine_config, input, cx);
        self.handle_local_effects();
    }

    /// Sets timers at once, because they may fire in the same batch. All other effects wait until the batch is
    /// recorded.
    fn handle_local_effects(&mut self) {
        let now = self.host.now;
        for effect in self.host.effects.drain(..) {
            match effect {
                Effect::Arm { timer, window: Window { min, max } } => {
                    // The random numbers have 32 bits, which is enough for a window of 71 minutes in microseconds.
                    let micros = u32::try_from((max - min).as_nanos() / 1_000).unwrap_or(u32::MAX);
                    let micros = NonZeroU32::new(micros).unwrap_or(NonZeroU32::MIN);
                    let delay = min + Span::micros(u64::from(self.timer_rng.below(micros)));
                    self.timers.insert(timer, now.after(delay));
                }
                Effect::Cancel(timer) => drop(self.timers.remove(&timer)),
                Effect::Halt(reason) => {
                    self.halt_reason = Some(reason);
                    return;
                }
                Effect::Probe(_) | Effect::Fact(_) => {}
                effect => self.outgoing_effects.push(effect),
            }
        }
    }

    fn fire_timers(&mut self) {
        let now = self.clocks.reading(now());
        let due_timers = self.timers.iter().filter(|(_, due)| **due <= now);
        let due_timers: Vec<_> = due_timers.map(|(timer, _)| timer.clone()).collect();
        for timer in due_timers {
            // A timer that fired before it may have set or cancelled this one.
            if self.halt_reason.is_none() && self.timers.get(&timer).is_some_and(|due| *due <= now)
            {
                self.timers.remove(&timer);
                self.record_and_step(&RecordedInput::Timer(timer.clone()), Input::Timer(timer));
            }
        }
    }

    /// Records a change of the wall clock, unless it is below a millisecond.
    fn record_wall_clock_change(&mut self) {
        let offset = self.clocks.wall_offset();
        if self.host.wall_offset.abs_diff(offset) > 1_000_000 {
            self.host.wall_offset = offset;
            self.recorder.add(now(), &RecordedInput::Wall(offset));
        }
    }

    /// Carries out the effects of the batch.
    fn carry_out_effects(&mut self) -> Result<(), Error> {
        for effect in std::mem::take(&mut self.outgoing_effects) {
            match effect {
                Effect::Send { to, message } => self.send(to, message),
                Effect::Reply { call, reply } => self.answer(call, &reply),
                Effect::Read { at, ticket } => {
                    let number = self.requested_operation_count;
                    self.start_operation(Operation::Read { at, number, ticket });
                    self.requested_operation_count += 1;
                }
                Effect::Sync { volume: _, ticket } => {
                    let number = self.requested_operation_count;
                    self.start_operation(Operation::Sync { number, ticket });
                    self.requested_operation_count += 1;
                }
                Effect::Write { at, records } => {
                    let records = records.into_vec();
                    let intervals = records.iter().map(|record| self.hooks.sync_interval(record));
                    let patience = intervals.min().unwrap_or_default();
                    self.start_operation(Operation::Write { at, records, patience });
                }
                Effect::Erase { volume: Volume::Local(volume), slots } => {
                    self.start_operation(Operation::Erase { volume, slots });
                }
                Effect::Erase { .. } => return Err(unsupported("a shared disk")),
                Effect::Notify { to, notice } => self.notify(to, &notice),
                Effect::Spawn(_) | Effect::Kill(_) => {
                    return Err(unsupported("to start or end processes"));
                }
                Effect::Watchdog(_) => return Err(unsupported("a watchdog")),
                // `handle_local_effects` has already handled these.
                Effect::Arm { .. }
                | Effect::Cancel(_)
                | Effect::Fact(_)
                | Effect::Probe(_)
                | Effect::Halt(_) => {}
            }
        }
        Ok(())
    }

    fn answer(&mut self, call: CallId, reply: &[u8]) {
        let is_dropped = match self.answer_queues.get(&call) {
            Some(Some(queue)) => queue.try_send(encode_frame(call.0, reply)).is_err(),
            Some(None) => false,
            None => true,
        };
        if is_dropped {
            self.counters.add_dropped_frames(1);
        }
    }

    fn start_operation(&self, operation: Operation) {
        // If the disk's thread has ended, its error is in the queue of events.
        let _ = self.operations.send(operation);
    }

    /// Sends a message. The cluster may lack its receiver; then nothing is sent.
    fn send(&mut self, to: ProcessId, message: Vec<u8>) {
        let number = self.sent_message_count;
        if to == self.own_process {
            let from = self.own_process;
            let life = self.host.life;
            self.next_events.push_back(NodeEvent::Message { from, life, number, message });
        } else {
            let Some(queue) = self.peers.message_queue(to) else { return };
            if self.faults.send(to.node, queue, encode_frame(number, &message)).is_err() {
                self.counters.add_dropped_frames(1);
            }
        }
        self.sent_message_count += 1;
    }

    /// Sends a notice to another process of this node. Faults of messages do not affect it.
    fn notify(&mut self, to: NodePart, notice: &[u8]) {
        let number = self.sent_notice_count;
        self.sent_notice_count += 1;
        let Some(queue) = self.peers.notice_queue(to) else {
            return self.hooks.send_notice(to, number, notice);
        };
        if queue.try_send(encode_frame(number, notice)).is_err() {
            self.counters.add_dropped_frames(1);
        }
    }
}

fn unsupported(request: &str) -> Error {
    Error::new(format!("the machine requests {request}; only the simulator supports that"))
}
