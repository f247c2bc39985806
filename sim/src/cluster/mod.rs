//! The simulated cluster: nodes, processes, links, volumes and clocks, and the effect of each event on them.
//!
//! Only this module implements delivery, crashes, torn writes and repairs. It makes no random choices. A `Driver`
//! decides when something happens and whether a message is lost.
//!
//! A **node** is a computer with a disk and clocks. It runs one or more **processes**, which are its parts. A shared
//! disk is a node without processes. Functions of this module take the index of a process in the cluster
//! (`process_index`), because it is faster than its `ProcessId`. Faults are identified by their index in the plan of
//! the run.
//!
//! A message travels as follows: a machine emits an effect (`step`), the cluster asks the driver for the delay and
//! stores the message under a **key** (`messages`), and the driver returns the key when the message is due. All other
//! things on their way are `PendingAction` values (`arrivals`).

mod arrivals;
pub mod clock;
mod clock_faults;
mod damage;
mod deployment;
mod disk_content;
mod disks;
mod driver;
mod host_bug;
mod lifecycle;
mod load;
mod messages;
mod misses;
mod network;
mod node;
mod node_state;
mod old_content;
mod recordings;
pub mod rng;
mod seams;
pub mod seen;
mod shared_disks;
mod slab;
mod slot_map;
mod step;
pub(crate) mod storage;

use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::seen::{Client, Event, MessageId};
use clock_faults::NodeClocks;
use driver::StepHost;
use interregnum_core::{CallId, Effect, Input, Machine, NodeId, NodeSet, ProcessId, Span, Volume};
use litemap::LiteMap;
use messages::MessageInFlight;
use network::Network;
use slab::{Slab, fill};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use step::EffectHandling;
use storage::Storage;

pub(crate) use arrivals::ArrivedReply;
pub(crate) use clock_faults::ClockFaultEffect;
pub(crate) use damage::{DamageCause, RecordSelector};
pub(crate) use deployment::PlannedConfig;
pub use deployment::{Deployed, Deployment};
pub(crate) use disk_content::{PowerLossOdds, PowerLossOutcome, SlotDefect};
pub(crate) use disks::DelaySelector;
pub(crate) use driver::{
    DiskDelay, DiskFaultEffect, DiskOperation, Driver, Endpoint, Payload, ReachedAssertion,
    SendOutcome, TraceMark,
};
pub use host_bug::HostBug;
pub(crate) use host_bug::PlantedHostBug;
pub(crate) use lifecycle::{Interruption, PlannedInterruption};
pub(crate) use misses::{FaultEffects, Miss};
pub(crate) use network::single_links;
pub(crate) use node_state::{DiskRequest, NodeState, SEARCH_FAULT, StepResults};
pub(crate) use recordings::RecordedAction;
pub(crate) use seams::{ANY_WRITE, ReachedSeam, SeamWatch};
pub(crate) use step::{call_id, client_of};

/// An action that has been scheduled and has not happened yet. Messages are stored separately. The driver identifies an
/// action by its key.
#[derive(Debug)]
pub(crate) enum PendingAction<M: Machine> {
    /// An input on its way to a process.
    Delivery { receiver_index: u32, delivery: Delivery<M> },
    /// A reply on its way to a client.
    Reply { client: Client, id: CallId, reply: M::Reply, cause: TraceMark },
    /// A sync in progress on a node's own disk.
    EndSync {
        process_index: usize,
        life: u32,
        volume: u8,
        sync_point: storage::SyncPoint,
        ticket: M::Ticket,
    },
    /// A request to a shared disk, or a sync in progress there.
    SharedDisk(shared_disks::SharedDiskRequest<M>),
    /// The start of a process by another process of its node.
    Spawn(usize),
    /// The start of a process once its disk can be read.
    Boot(usize),
    /// The end of a delay on a slow disk, for the action with this key. Has no effect if that action has already
    /// continued.
    EndDelay(u32),
}

/// An input that is to be handed to a process.
#[derive(Debug)]
pub(crate) struct Delivery<M: Machine> {
    input: Input<M>,
    /// The number of the message, if the input is one.
    id: MessageId,
    /// The only life of the process that may receive the input. `None` if any life may.
    life: Option<u32>,
    /// True if the input has waited because its node was busy.
    has_waited: bool,
    /// The sending of a notice, or the last change that a sync completed.
    cause: TraceMark,
}

impl<M: Machine> Delivery<M> {
    /// Creates a delivery to whichever life of the process is running when it arrives.
    const fn new(input: Input<M>) -> Self {
        Self { input, id: MessageId(0), life: None, has_waited: false, cause: TraceMark(None) }
    }

    /// Creates a delivery to only one life of the process.
    const fn for_life(life: u32, input: Input<M>, cause: TraceMark) -> Self {
        Self { input, id: MessageId(0), life: Some(life), has_waited: false, cause }
    }

    const fn message(id: MessageId, from: ProcessId, message: M::Message) -> Self {
        let input = Input::Message { from, message };
        Self { input, id, life: None, has_waited: false, cause: TraceMark(None) }
    }
}

/// An input that waits for a paused process.
#[derive(Debug)]
enum QueuedInput<M: Machine> {
    Delivery(Delivery<M>),
    /// A timer that was due during the pause. The rest of the interrupted step may still cancel it.
    Timer(usize),
}

/// A process with its machine.
#[derive(Debug)]
pub(crate) struct Process<M: Machine> {
    pub(crate) id: ProcessId,
    config: Arc<M::Config>,
    /// A second pointer to `config`, which each step borrows. Cloning one for each step needs two atomic operations.
    spare_config: Option<Arc<M::Config>>,
    /// True while the process is running.
    pub(crate) is_up: bool,
    /// The state of the machine. `None` if the process is down or in the middle of a step.
    pub(crate) machine: Option<Box<M>>,
    effect_handling: EffectHandling,
    pub(crate) life: u32,
    /// True if the process runs without having been spawned.
    runs_from_start: bool,
    /// True if the process runs whenever no fault prevents it. False if it must be spawned first, or was killed.
    should_run: bool,
    /// The faults that keep the process down, and those that keep it paused.
    faults_keeping_down: BTreeSet<u32>,
    faults_keeping_paused: VecDeque<u32>,
    /// The remaining effects of the step in which the process was paused. They are carried out when it resumes.
    remaining_effects: VecDeque<Effect<M>>,
    /// The inputs that arrived during the pause.
    backlog: VecDeque<QueuedInput<M>>,
    timers: Vec<KnownTimer<M::Timer>>,
    /// The interruptions planned for coming steps.
    planned_interruptions: VecDeque<PlannedInterruption>,
    /// The arrival time of the latest notice to other processes of the node. They are notified of this process's end
    /// only after that.
    last_notice_arrival: TrueTime,
    /// True if temporary faults prevented the process from reading its disk correctly when it started.
    has_misread_disk: bool,
}

impl<M: Machine> Process<M> {
    pub(crate) fn config(&self) -> &M::Config {
        &self.config
    }

    pub(crate) fn is_paused(&self) -> bool {
        !self.faults_keeping_paused.is_empty()
    }

    /// Returns true if a fault keeps the process down or paused.
    pub(crate) fn is_stopped(&self) -> bool {
        self.is_paused() || !self.faults_keeping_down.is_empty()
    }
}

/// A timer that a process has used. Its place in the list is reused when it is no longer armed.
#[derive(Debug)]
struct KnownTimer<T> {
    timer: T,
    is_armed: bool,
}

#[derive(Debug)]
struct Node<M: Machine> {
    clocks: NodeClocks,
    /// The volumes of the node's disk. A shared disk has one.
    volumes: Vec<Storage<M::Record>>,
    /// The faults that keep a shared disk off the network. Always empty for other nodes.
    faults_keeping_disk_down: BTreeSet<u32>,
    /// The number of power failures.
    power_failure_count: u32,
    /// True if the disk was ever replaced by a blank one.
    has_replaced_disk: bool,
    /// Changes whenever the watchdog is set or disabled, so that an earlier expiry has no effect.
    watchdog_generation: u16,
    /// The true time at which the watchdog goes off.
    watchdog_due: Option<TrueTime>,
    /// The time left on the watchdog while the node's clock stands still.
    watchdog_time_left: Option<Span>,
    first_process: usize,
    process_count: usize,
}

/// The cluster under test.
#[derive(Debug)]
pub struct Cluster<M: Machine> {
    computer_count: u8,
    nodes: Vec<Node<M>>,
    processes: Vec<Process<M>>,
    client_count: u32,
    pub(crate) network: Network,
    messages: Slab<MessageInFlight<M>>,
    pending_actions: Slab<PendingAction<M>>,
    sent_message_count: u64,
    disk_paths: shared_disks::DiskPaths,
    /// Disk operations that a fault is holding up.
    delayed_actions: Vec<disks::DelayedAction>,
    /// Nodes that lost power in the middle of a step, each with the fault.
    power_failures: Vec<(u32, NodeId)>,
    /// Nodes that need time for each message. Usually empty.
    loaded_nodes: Vec<load::LoadedNode>,
    /// True while observers see a call that the network loses.
    pub(crate) is_call_lost: bool,
    /// Faults that wait for a seam, and those that have reached one.
    seam_watches: VecDeque<SeamWatch>,
    reached_seams: VecDeque<ReachedSeam>,
    fault_effects: Vec<FaultEffects>,
    /// New configurations that processes read when they start later on.
    planned_configs: Vec<PlannedConfig<M>>,
    /// Returns the kind of a record. `affected_records` counts the records of each kind that each fault of the plan has
    /// damaged, lost or hidden from a reader.
    record_kind: fn(&M::Record) -> &'static str,
    affected_records: LiteMap<(u32, &'static str), u64>,
    /// The planted bug of the host, if there is one.
    host_bug: Option<PlantedHostBug<M>>,
    /// The name of the planted bug for `Context::has_bug`, and the number of times that a machine has asked for it.
    planted_bug: Option<(&'static str, u64)>,
    /// The assertions of the present step that count only if its process outlives the step.
    held_assertions: Vec<ReachedAssertion>,
    /// True while an effect is being carried out in the middle of a machine's step. Then a panic is not the machine's.
    is_performing: bool,
}

/// The number of messages and calls that a paused process keeps. Later ones are lost, as if the buffers of its
/// connections were full.
const BACKLOG_LIMIT: usize = 4096;

impl<M: Machine> Node<M> {
    fn new((ppm, clock): (i32, Clock)) -> Self {
        Self {
            clocks: NodeClocks::new(ppm, clock),
            volumes: Vec::new(),
            faults_keeping_disk_down: BTreeSet::new(),
            power_failure_count: 0,
            has_replaced_disk: false,
            watchdog_generation: 0,
            watchdog_due: None,
            watchdog_time_left: None,
            first_process: 0,
            process_count: 0,
        }
    }
}

/// Removes and returns the first matching item of a list of current faults. Faults mostly end in the order in which they
/// began, so this is quick even if thousands overlap.
pub(crate) fn remove_first<T>(list: &mut VecDeque<T>, is_match: impl Fn(&T) -> bool) -> Option<T> {
    list.remove(list.iter().position(is_match)?)
}

/// Sorts a short or nearly sorted list by insertion. The standard library's sort is much more code, which would be
/// compiled for every type.
pub(crate) fn insertion_sort_by_key<T, K: Ord>(list: &mut [T], key: impl Fn(&T) -> K) {
    for end in 1..list.len() {
        let mut index = end;
        while index > 0 && key(&list[index]) < key(&list[index - 1]) {
            list.swap(index, index - 1);
            index -= 1;
        }
    }
}

impl<M: Machine> Cluster<M> {
    /// Creates a cluster in which no process has started yet.
    pub(crate) fn new(
        deployment: Deployment<M>,
        computer_count: u8,
        client_count: u32,
        fault_count: usize,
        initial_clock: &dyn Fn(NodeId) -> (i32, Clock),
    ) -> Self {
        let node_count =
            computer_count.saturating_add(deployment.shared_disks).min(NodeSet::CAPACITY);
        let mut nodes: Vec<_> =
            NodeId::first(node_count).map(|node| Node::new(initial_clock(node))).collect();
        let mut processes = Vec::new();
        let mut deployed = deployment.processes;
        insertion_sort_by_key(&mut deployed, |process| process.id);
        for process in deployed {
            let node = &mut nodes[process.id.node.index()];
            if node.process_count == 0 {
                node.first_process = processes.len();
            }
            node.process_count += 1;
            for (place, record) in process.records {
                let disk = match place.volume {
                    Volume::Local(_) => process.id.node,
                    Volume::Shared(disk) => disk,
                };
                let is_shared = disk.0 >= computer_count && disk.0 < node_count;
                let is_own = disk == process.id.node;
                assert!(is_shared || is_own, "a record for {disk}, which is not a shared disk");
                nodes[disk.index()].preload(process.id, place, record);
            }
            processes.push(Process::new(process.id, process.config, process.running));
        }
        Self {
            computer_count,
            network: Network::new(nodes.len()),
            nodes,
            processes,
            client_count,
            messages: Slab::new(),
            pending_actions: Slab::new(),
            sent_message_count: 0,
            disk_paths: shared_disks::DiskPaths::default(),
            delayed_actions: Vec::new(),
            power_failures: Vec::new(),
            loaded_nodes: Vec::new(),
            is_call_lost: false,
            seam_watches: VecDeque::new(),
            reached_seams: VecDeque::new(),
            fault_effects: vec![FaultEffects::default(); fault_count],
            planned_configs: Vec::new(),
            record_kind: |_| "",
            affected_records: LiteMap::new_vec(),
            host_bug: None,
            planted_bug: None,
            held_assertions: Vec::new(),
            is_performing: false,
        }
    }

    /// Returns the nodes that run processes. The others are shared disks.
    pub(crate) const fn computers(&self) -> NodeSet {
        NodeSet::first(self.computer_count)
    }

    /// Returns all nodes: those that run processes, and shared disks.
    pub(crate) fn all_nodes(&self) -> NodeSet {
        NodeSet::first(u8::try_from(self.nodes.len()).unwrap_or(NodeSet::CAPACITY))
    }

    pub(crate) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) fn processes(&self) -> impl Iterator<Item = &Process<M>> {
        self.processes.iter()
    }

    pub(crate) fn process(&self, id: ProcessId) -> Option<&Process<M>> {
        self.processes.get(self.process_index(id)?)
    }

    pub(crate) fn process_at(&self, index: usize) -> &Process<M> {
        &self.processes[index]
    }

    /// Returns the index of a process in the cluster.
    #[inline]
    pub(crate) fn process_index(&self, id: ProcessId) -> Option<usize> {
        let node = self.nodes.get(id.node.index())?;
        let part = usize::from(id.part.0);
        (part < node.process_count).then_some(node.first_process + part)
    }

    /// Returns the indices of a node's processes.
    pub(crate) fn processes_of(&self, node: NodeId) -> std::ops::Range<usize> {
        self.nodes
            .get(node.index())
            .map_or(0..0, |node| node.first_process..node.first_process + node.process_count)
    }

    pub(crate) fn clock(&self, node: NodeId) -> &Clock {
        &self.nodes[node.index()].clocks.clock
    }

    fn clock_of(&self, process_index: usize) -> &Clock {
        self.clock(self.processes[process_index].id.node)
    }

    /// Returns the number of endpoints: processes, shared disks and clients.
    pub(crate) fn endpoint_count(&self) -> usize {
        self.processes.len() + self.nodes.len() + self.client_count as usize
    }

    pub(crate) fn in_flight_count(&self) -> usize {
        self.messages.len().wrapping_add(self.pending_actions.len())
    }

    #[inline(always)]
    fn volume(&mut self, node: NodeId, volume: u8) -> &mut Storage<M::Record> {
        self.nodes[node.index()].volume(volume)
    }

    fn endpoint(&self, process_index: usize) -> Endpoint {
        Endpoint {
            number: to_u32(process_index),
            node: Some(self.processes[process_index].id.node),
        }
    }

    fn disk_endpoint(&self, disk: NodeId) -> Endpoint {
        Endpoint { number: to_u32(self.processes.len() + disk.index()), node: Some(disk) }
    }

    pub(crate) fn client_endpoint(&self, client: Client) -> Endpoint {
        let first_client = self.processes.len() + self.nodes.len();
        Endpoint { number: to_u32(first_client).saturating_add(client.0), node: None }
    }

    /// Returns true if this link is cut, so that a message is lost on it. Records this as an effect of the fault.
    #[inline]
    fn record_loss_if_cut(&mut self, from: NodeId, to: NodeId) -> bool {
        let is_cut = self.network.is_cut(from, to);
        if is_cut && let Some(fault) = self.network.cutting_fault(from, to) {
            self.record_fault_effect(fault);
        }
        is_cut
    }

    /// Sends a call from a client to a process. The call can be delayed or lost like a message.
    pub(crate) fn send_call(
        &mut self,
        client: Client,
        id: CallId,
        to: ProcessId,
        call: M::Call,
        driver: &mut impl Driver<M>,
    ) {
        let delivery = self.process_index(to).map(|process_index| {
            let (from, to) = (self.client_endpoint(client), self.endpoint(process_index));
            (process_index, driver.decide_delivery(self, from, to, Payload::Call))
        });
        self.is_call_lost = matches!(delivery, Some((_, SendOutcome::Lost(_))));
        driver.see_frequent(self, &Event::Asked { client, id, to, call: &call });
        self.is_call_lost = false;
        // A call is never delivered twice, because the client's connection prevents it.
        if let Some((process_index, SendOutcome::Arrives { after, .. })) = delivery {
            let (key, place) = self.pending_actions.vacant_place();
            let delivery = Delivery::new(Input::Call { id, call });
            fill(
                place,
                PendingAction::Delivery { receiver_index: to_u32(process_index), delivery },
            );
            driver.schedule_action(key, after);
        }
    }
}

fn to_u32(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}

#[expect(deprecated, reason = "programs may still use the former names")]
pub use crate::compat::cluster::{Misdeed, dice};
