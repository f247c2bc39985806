//! The simulated cluster: nodes, processes, links, volumes and clocks, and the effect of each event on them.
//!
//! Only this module implements delivery, crashes, torn writes and repairs. A `Scheduler` decides when something
//! happens and whether a message is lost, and supplies the random numbers for damage to disks.
//!
//! A **node** is a computer with a disk and clocks. It runs one or more **processes**, which are its parts. A shared
//! disk is a node without processes. Functions of this module take the index of a process in the cluster
//! (`process_index`), because it is faster than its `ProcessId`. Faults are identified by their index in the plan of
//! the run.
//!
//! A message travels as follows: a machine emits an effect (`step`), the cluster asks the scheduler for the delay and
//! stores the message under a **key** (`messages`), and the scheduler returns the key when the message is due. All other
//! things on their way are `PendingAction` values (`arrivals`).
//!
//! The functions on the way of a message, a write and a sync are always inlined. This saves 4 % of the instructions of
//! steady `paxos` in the benchmark.

mod arrivals;
mod bandwidth;
pub mod clock;
mod clock_faults;
mod connections;
mod damage;
mod deployment;
mod disk_content;
mod disks;
pub mod event;
mod host_bug;
mod input_queues;
mod library_assertions;
mod lifecycle;
#[doc(hidden)]
pub mod link_ends;
mod messages;
mod misses;
mod network;
mod node;
mod node_state;
mod old_content;
mod old_replies;
mod operating_system;
mod process;
pub(crate) mod process_names;
mod processor_time;
mod program_files;
#[doc(hidden)]
pub mod property_time;
mod queues;
#[doc(hidden)]
pub mod rare_paths;
mod readiness;
#[doc(hidden)]
pub mod real_programs;
mod recordings;
pub mod rng;
mod scheduler;
mod seams;
mod shared_disks;
mod slab;
mod slot_map;
mod step;
mod step_host;
pub(crate) mod storage;
pub(crate) mod translation;
mod uplinks;

use crate::cluster::clock::Clock;
use crate::cluster::event::{Client, Event, MessageId};
use interregnum_core::{CallId, Input, Machine, NodeId, NodeSet, ProcessId, Span, Volume};
use litemap::LiteMap;
use node::Node;
use process::{KnownTimer, QueuedInput};
pub use scheduler::CrashedStep;
use slab::Slab;
use std::collections::VecDeque;
use std::sync::Arc;
use storage::{Storage, SyncPoint};

pub(crate) use arrivals::ArrivedReply;
pub(crate) use clock_faults::ClockFaultEffect;
pub use connections::ConnectionNews;
pub(crate) use connections::Connections;
pub(crate) use damage::{DamageCause, RecordSelector};
pub(crate) use deployment::PlannedConfig;
pub use deployment::{Deployed, Deployment};
pub(crate) use disk_content::{PowerLossOdds, PowerLossOutcome, SlotDefect};
pub(crate) use disks::DelaySelector;
pub use host_bug::HostBug;
pub(crate) use host_bug::PlantedHostBug;
pub(crate) use input_queues::InputCost;
pub(crate) use link_ends::LinkEnds;
pub(crate) use messages::MessageInFlight;
pub use messages::Sent;
pub(crate) use misses::{FaultEffects, Miss};
#[doc(hidden)]
pub use network::NO_NAME_SERVER;
pub(crate) use network::{Network, single_links};
pub(crate) use node_state::{DiskRequest, NodeState, SEARCH_FAULT, StepResults};
pub(crate) use old_replies::OldRepliesFault;
#[doc(hidden)]
pub use operating_system::{Kernels, OperatingSystem};
pub(crate) use process::{Interruption, PlannedInterruption, Process};
pub use processor_time::ProcessorTime;
#[doc(hidden)]
pub use program_files::ProgramOutputs;
pub(crate) use queues::QueueState;
#[doc(hidden)]
pub use queues::{QueueFiller, QueueKind};
pub use readiness::Readiness;
#[doc(hidden)]
pub use real_programs::{NodeCommand, RealPrograms};
pub(crate) use recordings::RecordedAction;
pub(crate) use scheduler::{
    DiskAccess, DiskDelay, DiskFaultEffect, DiskOperation, Endpoint, Payload, ReachedAssertion,
    Scheduler, SendOutcome, TraceMark,
};
pub(crate) use seams::{DATA_SENT, ReachedSeam, SeamWatch, common_seam};
pub(crate) use step::call_id;
pub(crate) use uplinks::{LinkLimit, Traffic};
#[doc(hidden)]
pub use uplinks::{QueueLoss, WireSize};

/// An action that has been scheduled and has not happened yet. Messages are stored separately. The scheduler identifies an
/// action by its key.
pub(crate) enum PendingAction<M: Machine> {
    /// An input on its way to a process.
    Delivery {
        receiver_index: usize,
        delivery: Delivery<M>,
    },
    /// A reply on its way to a client.
    Reply {
        client: Client,
        id: CallId,
        reply: M::Reply,
        cause: TraceMark,
    },
    /// A sync in progress on a node's own disk.
    EndSync(LocalSync<M>),
    /// A request to a shared disk, or a sync in progress there.
    SharedDisk(shared_disks::SharedDiskRequest<M>),
    /// The start of a process by another process of its node.
    Spawn(usize),
    /// The start of a process once its disk can be read.
    Boot(usize),
    /// The end of a delay on a slow disk, for the action with this key. Has no effect if that action has already
    /// continued.
    EndDelay(u32),
    /// The second of the processes with these indices notices that their connection is broken.
    NoticeBreak([usize; 2]),
    Reconnect([usize; 2]),
    /// A step of the kernel of a process that is down.
    Kernel(operating_system::KernelStep),
    /// The end of the time in which this life of a machine may stop by itself.
    EndGrace(usize, u32),
    /// The end of a busy node's work on an input.
    EndInput(NodeId),
    /// A time at which a message may have left this node to its last byte.
    LookAtLinks(NodeId),
}

/// A sync on a node's own disk, and the process that receives its result in this life.
pub(crate) struct LocalSync<M: Machine> {
    process_index: usize,
    life: u32,
    volume: u8,
    sync_point: SyncPoint,
    ticket: M::Ticket,
}

/// An input that is to be handed to a process.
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
}

/// The cluster under test.
pub struct Cluster<M: Machine> {
    computer_count: u8,
    nodes: Vec<Node<M>>,
    processes: Vec<Process<M>>,
    client_count: u32,
    /// True if replies also go to the clients of a script.
    pub(crate) has_script: bool,
    pub(crate) network: Network,
    pub(crate) connections: Option<Connections<M>>,
    pub(crate) readiness: Option<Readiness<M>>,
    pub(crate) operating_system: Option<Arc<dyn OperatingSystem<M::Message>>>,
    /// The nodes that have not started since a power failure.
    unpowered: NodeSet,
    old_replies: Vec<old_replies::OldReplies<M>>,
    messages: Slab<MessageInFlight<M>>,
    pending_actions: Slab<PendingAction<M>>,
    sent_message_count: u64,
    disk_paths: shared_disks::DiskPaths,
    /// Disk operations that a fault is holding up.
    delayed_actions: Vec<disks::DelayedAction>,
    /// Nodes that lost power in the middle of a step, each with the fault.
    power_failures: Vec<(u32, NodeId)>,
    input_queues: input_queues::InputQueues<M>,
    /// `None` unless some link has had a limited bandwidth.
    uplinks: Option<Box<uplinks::Uplinks>>,
    /// Returns the class of a message. Faults can be limited to one class.
    pub(crate) class_of: fn(&M::Message) -> &'static str,
    /// See [`Machine::message_bytes`].
    pub(crate) message_bytes: fn(&M::Message) -> Option<u64>,
    /// True while observers see a call that the network loses.
    pub(crate) is_call_lost: bool,
    /// The end of the last delay that a slow disk has given to an operation.
    pub(crate) disks_late_until: clock::TrueTime,
    /// The time by which the limits of the calm phase are longer, because timeouts have grown.
    pub(crate) calm_allowance: Span,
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
    pub(crate) program_outputs: ProgramOutputs<M>,
    /// See [`RealPrograms::seams_of_facts`].
    pub(crate) seam_of_fact: fn(&M::Fact) -> Option<String>,
    pub(crate) program_nodes: NodeSet,
    host_bug: Option<PlantedHostBug<M>>,
    /// The name of the planted bug for `Context::has_bug`, and the number of times that a machine has asked for it.
    planted_bug: Option<(&'static str, u64)>,
    /// The bugs of the release that has made the recording which this cluster follows.
    pub(crate) recorded_bugs: &'static [&'static str],
    pub(crate) rare_paths: rare_paths::RarePathLedger,
    /// The assertions of the present step that count only if its process outlives the step.
    held_assertions: Vec<ReachedAssertion>,
    /// The fate of the effects of the present step, if a fault may interrupt it.
    step_progress: seams::StepProgress,
    /// True while an effect is being carried out in the middle of a machine's step. Then a panic is not the machine's.
    is_performing: bool,
}

/// The number of messages and calls that a paused process or a busy node keeps. Later ones are lost, as if the buffers of its
/// connections were full.
const BACKLOG_LIMIT: usize = 4096;

/// Removes and returns the first matching item of a list of current faults. Faults mostly end in the order in which they
/// began, so this is quick even if thousands overlap.
pub(crate) fn remove_first<T>(list: &mut VecDeque<T>, is_match: impl Fn(&T) -> bool) -> Option<T> {
    list.remove(list.iter().position(is_match)?)
}

/// Returns the item at this index. If the list is too short, it is first filled with default values.
#[inline]
pub(crate) fn grow_to<T: Default>(list: &mut Vec<T>, index: usize) -> &mut T {
    if list.len() <= index {
        grow(list, index + 1);
    }
    &mut list[index]
}

#[cold]
fn grow<T: Default>(list: &mut Vec<T>, length: usize) {
    list.resize_with(length, T::default);
}

/// Returns the node that stores the deployed records of a volume.
fn disk_of(volume: Volume, own: NodeId, shared_disks: std::ops::Range<u8>) -> NodeId {
    let Volume::Shared(disk) = volume else { return own };
    let exists = shared_disks.contains(&disk.0) || disk == own;
    assert!(exists, "a record for {disk}, which is not a shared disk");
    disk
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
        let mut nodes: Vec<_> = NodeId::first(node_count)
            .map(|node| {
                let (ppm, clock) = initial_clock(node);
                Node::new(ppm, clock)
            })
            .collect();
        let mut processes = Vec::new();
        let mut deployed = deployment.processes;
        // This method sorts only the keys, so all machines share the code of the sort.
        deployed.sort_by_cached_key(|process| process.id);
        for process in deployed {
            let node = &mut nodes[process.id.node.index()];
            if node.process_count == 0 {
                node.first_process = processes.len();
            }
            node.process_count += 1;
            for (place, record) in process.records {
                let disk = disk_of(place.volume, process.id.node, computer_count..node_count);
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
            has_script: false,
            connections: None,
            readiness: None,
            operating_system: None,
            unpowered: NodeSet::EMPTY,
            old_replies: Vec::new(),
            messages: Slab::new(),
            pending_actions: Slab::new(),
            sent_message_count: 0,
            disk_paths: shared_disks::DiskPaths::default(),
            delayed_actions: Vec::new(),
            power_failures: Vec::new(),
            input_queues: input_queues::InputQueues::new(),
            uplinks: None,
            class_of: |_| "",
            message_bytes: |_| None,
            is_call_lost: false,
            disks_late_until: clock::TrueTime::ZERO,
            calm_allowance: Span::ZERO,
            seam_watches: VecDeque::new(),
            reached_seams: VecDeque::new(),
            fault_effects: vec![FaultEffects::default(); fault_count],
            planned_configs: Vec::new(),
            record_kind: |_| "",
            program_outputs: ProgramOutputs::NONE,
            seam_of_fact: |_| None,
            program_nodes: NodeSet::EMPTY,
            affected_records: LiteMap::new_vec(),
            host_bug: None,
            planted_bug: None,
            recorded_bugs: &[],
            rare_paths: rare_paths::RarePathLedger::default(),
            held_assertions: Vec::new(),
            step_progress: seams::StepProgress::default(),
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

    /// Returns the number of endpoints: processes, shared disks, clients, and one that all calls of a script share.
    pub(crate) fn endpoint_count(&self) -> usize {
        self.processes.len() + self.nodes.len() + self.client_count as usize + 1
    }

    pub(crate) fn in_flight_count(&self) -> usize {
        self.messages.len().wrapping_add(self.pending_actions.len())
    }

    #[inline]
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
        Endpoint {
            number: to_u32(first_client).saturating_add(client.0.min(self.client_count)),
            node: None,
        }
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
        scheduler: &mut impl Scheduler<M>,
    ) {
        let delivery = self.process_index(to).map(|process_index| {
            let from = self.client_endpoint(client);
            let to = self.endpoint(process_index);
            (process_index, scheduler.decide_delivery(self, from, to, Payload::Call))
        });
        self.is_call_lost = matches!(delivery, Some((_, SendOutcome::Lost(_))));
        scheduler.see_frequent(self, &Event::Asked { client, id, to, call: &call });
        self.is_call_lost = false;
        // A call is never delivered twice, because the client's connection prevents it.
        if let Some((process_index, SendOutcome::Arrives { after, .. })) = delivery {
            self.schedule_delivery(
                process_index,
                Delivery::new(Input::Call { id, call }),
                after,
                scheduler,
            );
        }
    }

    /// Hands the operator's `nth` call to the main process of a node, without the network.
    pub(crate) fn call_locally(
        &mut self,
        node: NodeId,
        nth: u32,
        call: M::Call,
        scheduler: &mut impl Scheduler<M>,
    ) {
        if let Some(process_index) = self.process_index(ProcessId::main(node)) {
            let input = Input::Call { id: call_id(Client::OPERATOR, nth), call };
            self.schedule_delivery(process_index, Delivery::new(input), Span::ZERO, scheduler);
        }
    }
}

#[expect(clippy::cast_possible_truncation, reason = "a cluster has far fewer than 2^32 processes")]
const fn to_u32(index: usize) -> u32 {
    index as u32
}
