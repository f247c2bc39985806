//! Messages between nodes, notices between the processes of a node, disk records, and the calls and replies of
//! clients.
//!
//! Everything that belongs to an epoch contains its number.

use super::RoleService;
use super::epochs::{Accusation, Command, Epochs, JobResult};
use super::id::{Epoch, Rank};
use super::job::{Contribution, JobState, RankData, Total};
use super::roster::Roster;
use super::rules::Inventory;
use super::training::Weights;
use crate::starts::StartNumber;
use crate::{DiskSlot, Life, Machine, NodeId, NodeSet, StableHash};
use alloc::boxed::Box;
use alloc::vec::Vec;

/// A message between two nodes. The first three kinds are for fault management services. The communication libraries
/// exchange the others. They pass on those that are meant for a proxy.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum Message {
    /// A heartbeat.
    Beat(Heartbeat),
    /// Asks the receiver to add a command to the log. An accusation also informs the receiver of the fault.
    Order {
        /// The command.
        command: Command,
        /// True if the receiver must not forward the command again.
        passed_on: bool,
    },
    /// The table of epochs, for a node with an older one.
    Table(Box<Epochs>),
    /// The sender's checkpoints. This list never changes within an epoch.
    Inventory {
        /// The epoch for which the list was made.
        epoch: Epoch,
        /// The checkpoints.
        held: Inventory,
        /// True if the sender's disk holds more that it cannot read.
        misread: bool,
        /// True if the sender needs the receiver's list.
        asks: bool,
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
    /// A rank's contribution to a step.
    Contribute {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The sender's contribution.
        own: Contribution,
        /// The state of the sender's newest checkpoint that is durable on two nodes.
        saved: JobState,
        /// True if the sender has not received the receiver's contribution to this step.
        asks: bool,
    },
    /// The weights with which training begins, from the first rank. `None` asks the first rank for them.
    Broadcast {
        /// The epoch.
        epoch: Epoch,
        /// The weights.
        weights: Option<Weights>,
    },
    /// A message between the services that elect the director of the recovery.
    Role(Box<<RoleService as Machine>::Message>),
}

/// A heartbeat of a fault management service.
#[derive(Clone, Copy, PartialEq, Eq, StableHash)]
pub struct Heartbeat {
    /// The number of the node's start.
    pub start: StartNumber,
    /// The number of changes to the table of epochs that the sender knows.
    pub changes: u64,
    /// True if the sender leads the log.
    pub leads: bool,
    /// The nodes that the sender hears.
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
        /// The node of each rank.
        nodes: Vec<NodeId>,
    },
    /// Answers a `Connect` that does not name this life of the library.
    Hello(Life),
    /// Answers `Connect`.
    Connected(Epoch),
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
    /// From the proxy: add this contribution to those of the other ranks. The proxy also enters the barrier of the
    /// state `saved`.
    Reduce {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The rank's contribution.
        own: Contribution,
        /// The state of the newest checkpoints of this node that are durable on two nodes.
        saved: JobState,
    },
    /// Answers `Reduce` once all ranks have contributed.
    Reduced {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The sum of all contributions, with the new history.
        total: Total,
        /// The last state whose barrier all ranks have entered.
        saved: JobState,
    },
    /// Answers a repeated `Reduce` for a step that is not complete. The first `Reduce` gets no such answer.
    Awaits {
        /// The epoch.
        epoch: Epoch,
        /// The number of steps completed before this one.
        step: u64,
        /// The nodes whose contributions are missing.
        nodes: NodeSet,
    },
}

/// A proxy's progress in an epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, StableHash)]
pub struct Report {
    /// The epoch in which the proxy works.
    pub epoch: Epoch,
    /// The state from which the rank is ready to continue, if it is.
    pub ready: Option<JobState>,
    /// The newest stable state that the proxy knows.
    pub stable: Option<JobState>,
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
