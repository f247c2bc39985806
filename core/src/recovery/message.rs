//! Messages between nodes, notices between the processes of a node, disk records, and the calls and replies of
//! clients.
//!
//! Everything that belongs to an epoch contains its number.

use super::RoleService;
use super::echo::{Echo, Pace};
use super::epochs::{Accusation, Command, Epochs, JobResult};
use super::id::{Epoch, Rank};
use super::job::{Contribution, JobState, RankData, Sum, Total};
use super::roster::Roster;
use super::rules::Inventory;
use super::shared::Shared;
use super::topology::TreePlace;
use super::training::Weights;
use crate::starts::StartNumber;
use crate::{DiskSlot, Life, Machine, NodeId, NodeSet, Span, StableHash};
use alloc::boxed::Box;
use litemap::LiteMap;

/// A message between two nodes. The first four kinds are for fault management services. The communication libraries
/// exchange the others. They pass on those that are meant for a proxy.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum Message {
    /// A heartbeat.
    Beat(Heartbeat),
    /// Measures the lag of a node.
    Echo(Echo),
    /// Asks the receiver to add a command to the log. An accusation also informs the receiver of the fault.
    Order {
        /// The command.
        command: Command,
        /// True if the receiver must not forward the command again.
        passed_on: bool,
    },
    /// The table of epochs, for a node with an older one.
    Table {
        /// The table.
        table: Shared<Epochs>,
        /// True if the sender leads the log.
        leads: bool,
    },
    /// To the parent: the checkpoints of the sender's subtree.
    Inventory {
        /// The epoch for which the lists were made.
        epoch: Epoch,
        /// `None` while the sender waits for a child.
        inventories: Option<Inventories>,
    },
    /// To a child: the choice of the root.
    Selected {
        /// The epoch.
        epoch: Epoch,
        /// `None` while the sender waits for it.
        selection: Option<Shared<Selection>>,
    },
    /// Asks for a checkpoint.
    Fetch {
        /// The epoch.
        epoch: Epoch,
        /// The rank whose checkpoint is needed.
        rank: Rank,
        /// The state to which the checkpoint belongs.
        state: JobState,
    },
    /// Answers a fetch with the checkpoint.
    Part {
        /// The epoch.
        epoch: Epoch,
        /// The rank to which the checkpoint belongs.
        rank: Rank,
        /// The data of the checkpoint.
        work: RankData,
    },
    /// Asks the receiver to save a second copy of a checkpoint.
    Keep {
        /// The epoch.
        epoch: Epoch,
        /// The rank to which the checkpoint belongs.
        rank: Rank,
        /// The data of the checkpoint.
        work: RankData,
    },
    /// The second copy of the receiver's checkpoint is durable on the sender's disk. If the sender keeps the
    /// checkpoints of several ranks of the receiver, all of them are.
    Kept {
        /// The epoch.
        epoch: Epoch,
        /// The state to which the checkpoint belongs.
        state: JobState,
    },
    /// To the parent: the contributions of the sender's subtree.
    Contribute {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one, and the sum. `None` while the sender waits for a part of it.
        sum: Option<(u64, Sum)>,
    },
    /// To a child: the total of a step.
    Total {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one, and the total. `None` while the sender waits for it.
        total: Option<(u64, Total)>,
        /// The time for which the sender had the child's sum before it knew the total.
        held: Span,
    },
    /// The weights with which training begins, from the parent. `None` asks the parent for them.
    Broadcast {
        /// The epoch.
        epoch: Epoch,
        /// The weights.
        weights: Option<Weights>,
    },
    /// A message between the services that elect the director of the recovery.
    Role(Box<<RoleService as Machine>::Message>),
}

/// The checkpoints of some members.
#[derive(Clone, Default, PartialEq, Eq, StableHash)]
pub struct Inventories {
    /// The list of each of them.
    pub held: LiteMap<NodeId, Inventory>,
    /// Those that could not read their whole disk, and may therefore have more checkpoints.
    pub unreadable_nodes: NodeSet,
}

impl core::fmt::Debug for Inventories {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let held = core::fmt::from_fn(|f| f.debug_map().entries(self.held.iter()).finish());
        f.debug_struct("Inventories")
            .field("held", &held)
            .field("unreadable_nodes", &self.unreadable_nodes)
            .finish()
    }
}

/// The choice of the state to which an epoch returns.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub struct Selection {
    /// The state, or the nodes of which at least one must return first.
    pub state: Result<JobState, NodeSet>,
    /// The checkpoints of all members.
    pub inventories: Inventories,
}

/// A heartbeat of a fault management service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub struct Heartbeat {
    /// The number of the node's start.
    pub start: StartNumber,
    /// The number of changes to the table of epochs that the sender knows.
    pub changes: u64,
    /// True if the sender leads the log.
    pub leads: bool,
    /// True if the sender was asked to stop.
    pub is_leaving: bool,
    /// The nodes that the sender hears, of those that it watches.
    pub hears: NodeSet,
}

/// A notice between the processes of a node.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum Notice {
    /// From proxy to service: the proxy has started. Contains its life.
    Hello(Life),
    /// From service to proxy: begin to work in this epoch.
    Launch {
        /// The life of the proxy that is meant.
        life: Life,
        /// The epoch in which the proxy works.
        epoch: Epoch,
    },
    /// From proxy to service: the proxy's progress, sent periodically.
    Report(Report),
    /// From service to proxy: the epoch runs.
    Run {
        /// The epoch that runs.
        epoch: Epoch,
        /// The first step whose checkpoints are still needed.
        needed_from: u64,
        /// True if the job must save its state and stop, for a planned change.
        must_save: bool,
    },
    /// From service to program: this epoch and all earlier ones have ended.
    Idle(Epoch),
    /// From proxy to program: continue from this state. The program gets one such notice for each of its ranks.
    Restore {
        /// The epoch in which the program continues.
        epoch: Epoch,
        /// The rank's data in this state.
        work: RankData,
    },
    /// From program to proxy: the contribution of one rank to a step.
    Step {
        /// The epoch in which the program was restored.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The program's contribution.
        own: Contribution,
        /// The rank's data before the step, if a checkpoint is due.
        checkpoint: Option<RankData>,
        /// The result of the task that ended with the previous step, if any.
        digest: Option<JobResult>,
    },
    /// From proxy to program: the total of all contributions to a step.
    Total {
        /// The epoch in which the step was completed.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The sum of all contributions, with the new history.
        total: Total,
    },
    /// Between the proxy and the communication library.
    Library(LibraryNotice),
}

/// A notice between a proxy and the communication library of its node. The proxy repeats each request until it is
/// answered.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum LibraryNotice {
    /// From the proxy: connect to the other members of this epoch. The proxy repeats this in every beat, to learn if
    /// the library still works.
    Connect {
        /// The life of the library that is meant, once the proxy knows it.
        life: Option<Life>,
        /// The epoch.
        epoch: Epoch,
        /// This node's place among the working nodes.
        place: TreePlace,
        /// True once this node knows the state in which its ranks take part in the steps.
        takes_part: bool,
    },
    /// Answers a `Connect` that does not name this life of the library.
    Hello(Life),
    /// Answers `Connect`.
    Connected {
        /// The epoch.
        epoch: Epoch,
        /// The nodes that the step waits for, and that have not been heard since the previous `Connect`.
        silent: NodeSet,
    },
    /// From the proxy: send this message to the proxy of another node.
    Send {
        /// The other node.
        to: NodeId,
        /// The message.
        message: Box<Message>,
    },
    /// From the library: the proxy of another node has sent this message.
    Received {
        /// The other node.
        from: NodeId,
        /// The message.
        message: Box<Message>,
    },
    /// From the proxy: give all ranks the weights of the first rank, which are `None` at the others. From the library:
    /// these are the weights.
    Broadcast {
        /// The epoch.
        epoch: Epoch,
        /// The weights.
        weights: Option<Weights>,
    },
    /// From the proxy: add these contributions to those of the other ranks.
    Reduce {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The contributions of this node's ranks.
        own: Sum,
        /// What the root does with the sum of all ranks.
        release: Release,
    },
    /// Answers `Reduce` once the step is complete.
    Reduced {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The sum of all contributions, with the new history.
        total: Total,
        /// At the root, the state that all ranks have last saved, if that is the same one.
        saved: Option<JobState>,
        /// `None` for the first step of an epoch.
        times: Option<StepTimes>,
    },
    /// Answers `Reduce` at the root, if all ranks have contributed to a step whose total is held back.
    Gathered {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The state that all ranks have last saved, if that is the same one.
        saved: Option<JobState>,
    },
}

/// What the root does with the sum of all ranks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub enum Release {
    /// It sends no total.
    Hold,
    /// It sends the total.
    Go,
    /// It sends the total, as the last one of the epoch.
    Last,
}

/// The time that one node has added to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub struct StepTimes {
    /// The time from the previous total to the node's own contributions.
    pub own: Span,
    /// The time that the sum and the total were on their ways to and from the parent, including repetitions.
    pub link: Span,
}

/// A proxy's progress in an epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, StableHash)]
pub struct Report {
    /// The epoch in which the proxy works.
    pub epoch: Epoch,
    /// The state from which the rank is ready to continue, if it is.
    pub ready: Option<JobState>,
    /// True at the root, once all ranks are ready to continue from that state.
    pub are_all_ready: bool,
    /// At the root, the newest stable state.
    pub stable: Option<JobState>,
    /// True if the job has stopped in that state.
    pub is_last: bool,
    /// The time that this node adds to each step, once it is measured.
    pub pace: Option<Pace>,
    /// The newest result that a stable state contains. Only the proxy of the first rank reports it.
    pub digest: Option<JobResult>,
    /// No state can be selected until at least one of these nodes returns.
    pub lacks: NodeSet,
    /// The accusation of the nodes for which the proxy has waited too long, if any.
    pub blame: Option<Accusation>,
}

/// A record on a node's disk.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum Record {
    /// The number of the node's start.
    Start(StartNumber),
    /// The members of an epoch, written by the service and read by the proxy.
    Roster(Roster),
    /// The data of one rank in some state.
    Checkpoint {
        /// The rank to which the data belongs.
        rank: Rank,
        /// The rank's data.
        work: RankData,
    },
    /// A record of the service that elects the director of the recovery.
    Role(Box<<RoleService as Machine>::Record>),
}

/// The purpose of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub enum Ticket {
    /// Makes the number of the node's start durable.
    Start(StartNumber),
    /// Makes the roster of this epoch durable.
    Roster(Epoch),
    /// Makes the records that the proxy found at its start durable.
    Found,
    /// Measures the time that the service's disk takes.
    DiskTest,
    /// Makes a checkpoint durable.
    Checkpoint {
        /// The rank to which the checkpoint belongs.
        rank: Rank,
        /// The state to which the checkpoint belongs.
        state: JobState,
        /// The disk slot of the checkpoint.
        slot: DiskSlot,
    },
    /// A sync of the service that elects the director of the recovery.
    Role(<RoleService as Machine>::Ticket),
}

/// The timers of the processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub enum Timer {
    /// Sends heartbeats and repeats unanswered messages.
    Again,
    /// Completes the computation of a step.
    Work,
    /// Completes the start of the processes of an epoch.
    Start,
    /// A timer of the service that elects the director of the recovery.
    Role(<RoleService as Machine>::Timer),
}

/// A client's call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub enum Call {
    /// Asks for a result later than the given task.
    Digest {
        /// The last task whose result the client knows.
        after: u64,
    },
}

/// The answer to a client's call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub enum Reply {
    /// The newest result.
    Digest(JobResult),
    /// There is no later result yet.
    NotYet,
}
