//! The messages between nodes, the calls and replies of clients, timers and sync tickets.
//!
//! Large contents (promises, batches, snapshots) are boxed or shared, to keep the frequent messages small.

use crate::consensus::{App, ClientId, LogEntry, LogSlot, Replica, RequestId};
use crate::{NodeId, StableHash};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

/// A ballot number. Ballots are totally ordered, and each belongs to one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Ballot {
    /// The round, which is compared first; 1 or higher in real ballots.
    pub round: u64,
    /// The owner, the only node that may lead in this ballot.
    pub node: NodeId,
}

impl Ballot {
    /// The value before any ballot, lower than all real ballots.
    pub const NONE: Self = Self { round: 0, node: NodeId(0) };

    /// Returns true if this is [`Ballot::NONE`].
    #[must_use]
    pub const fn is_none(self) -> bool {
        self.round == 0
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_none() { f.write_str("b-") } else { write!(f, "b{}.{}", self.round, self.node) }
    }
}

debug_as_display!(Ballot);

/// A hash that identifies a cluster. In messages it also covers the lease terms. Nodes ignore messages with a
/// different value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ClusterId(pub u64);

impl fmt::Debug for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0 >> 32)
    }
}

/// A message between the consensus processes of two nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub struct Message<A: App> {
    /// The sender's cluster and lease terms.
    pub cluster: ClusterId,
    /// The content.
    pub body: Body<A>,
}

/// Prints only the content, because the cluster is the same throughout a trace.
impl<A: App> fmt::Debug for Message<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.body {
            Body::Promise(promise) => promise.fmt(f),
            Body::Chosen(batch) => batch.fmt(f),
            Body::Snapshot(snapshot) => snapshot.fmt(f),
            body => body.fmt(f),
        }
    }
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum Body<A: App> {
    /// Phase 1a: asks for a promise that covers all slots from `first` on.
    Prepare {
        /// The proposer's ballot.
        ballot: Ballot,
        /// The first slot that the proposer did not know to be chosen when it began this ballot.
        first: LogSlot,
    },
    /// Phase 1b: the answer to a prepare.
    Promise(Box<Promise<A>>),
    /// Phase 2a: asks acceptors to accept an entry.
    Accept {
        /// The proposer's ballot.
        ballot: Ballot,
        /// The slot of the entry.
        slot: LogSlot,
        /// The entry. A ballot proposes only one entry per slot.
        entry: LogEntry<A>,
        /// Every slot up to this one is chosen.
        chosen_upto: LogSlot,
    },
    /// Phase 2b: the sender's acceptance is durable.
    Accepted {
        /// The ballot in which the entry was accepted.
        ballot: Ballot,
        /// The slot of the entry.
        slot: LogSlot,
    },
    /// Answers an accept for a slot that the sender has already compacted into a snapshot.
    AlreadyChosen {
        /// The ballot of the accept.
        ballot: Ballot,
        /// The first slot in the sender's log.
        log_start: LogSlot,
    },
    /// Refuses a ballot, because the sender promised a higher one.
    Nack {
        /// The refused ballot.
        ballot: Ballot,
        /// The highest ballot that the sender promised.
        promised: Ballot,
    },
    /// Shows that the leader of `ballot` is alive. If leases are used, it also asks for a grant.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// The number of the heartbeat within the ballot.
        sequence: u64,
        /// Every slot up to this one is chosen.
        chosen_upto: LogSlot,
    },
    /// Answers a heartbeat. The sender's durable promise is at least `ballot`. If leases are used, the sender
    /// promises only ballots of the same owner for the configured span.
    Grant {
        /// The ballot of the heartbeat.
        ballot: Ballot,
        /// The number of the heartbeat within the ballot.
        sequence: u64,
    },
    /// Ends all grants for a ballot, because its owner will never act in it again.
    Release {
        /// The abandoned ballot.
        ballot: Ballot,
    },
    /// Election: asks for the receiver's view of the leadership.
    Ask {
        /// The sender's heartbeat round.
        round: u64,
    },
    /// Election: answers with the sender's view.
    Tell {
        /// The round of the question.
        round: u64,
        /// The ballot in which the sender leads or intends to lead.
        candidacy: Ballot,
        /// The ballot that the sender considers elected.
        elected: Ballot,
        /// True if the sender is happy with the elected ballot, see `election.rs`.
        happy: bool,
        /// The last slot applied at the sender.
        chosen_upto: LogSlot,
    },
    /// Catch-up: asks for the chosen entries from `from` on.
    Fetch {
        /// The first slot that the sender has not applied.
        from: LogSlot,
    },
    /// Catch-up: consecutive chosen entries.
    Chosen(Arc<Batch<A>>),
    /// Catch-up: a snapshot, if the log no longer contains the requested slot.
    Snapshot(Arc<Snapshot<A>>),
    /// The leader has given up its ballot because it must stop, and asks the receiver to run.
    TakeOver {
        /// That ballot.
        ballot: Ballot,
    },
}

/// Phase 1b: a promise, with all entries that the acceptor holds from `first` on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub struct Promise<A: App> {
    /// The promised ballot.
    pub ballot: Ballot,
    /// The first slot that the promise covers, copied from the prepare.
    pub first: LogSlot,
    /// The first slot in the sender's log. All earlier slots are chosen and part of its snapshot.
    pub log_start: LogSlot,
    /// The last slot applied at the sender.
    pub chosen_upto: LogSlot,
    /// The slots with an accepted, chosen or lost entry, in ascending order.
    pub reports: Vec<SlotReport<A>>,
}

/// An acceptor's report for one slot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub struct SlotReport<A: App> {
    /// The slot that the report describes.
    pub slot: LogSlot,
    /// The entry, if the acceptor still has it.
    pub held: ReportedEntry<A>,
}

/// An acceptor's knowledge of one slot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum ReportedEntry<A: App> {
    /// The acceptor accepted this entry.
    Accepted {
        /// The highest ballot in which it accepted an entry for the slot.
        ballot: Ballot,
        /// The entry accepted in that ballot.
        entry: LogEntry<A>,
    },
    /// The acceptor knows that this entry is chosen, which outranks any ballot.
    Chosen {
        /// The chosen entry.
        entry: LogEntry<A>,
    },
    /// The disk may have lost an accepted entry, so the promise does not count for this slot.
    Faulty,
}

/// Consecutive chosen entries.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub struct Batch<A: App> {
    /// The slot of the first entry.
    pub first: LogSlot,
    /// The entries, for this slot and the following ones.
    pub entries: Vec<LogEntry<A>>,
    /// The last slot applied at the sender.
    pub chosen_upto: LogSlot,
}

/// The state after a slot: the application and the client sessions.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub struct Snapshot<A: App> {
    /// The last slot applied.
    pub applied: LogSlot,
    /// The application and the client sessions.
    pub replica: Replica<A>,
}

/// The machine's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Timer {
    /// Ends a heartbeat round.
    Round,
}

/// The purpose of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Ticket {
    /// Makes the records found at boot durable. Later syncs with this ticket only measure a slow disk.
    Booted,
    /// Makes one copy of the promise durable.
    Promised {
        /// The number of the copy, 0 or 1.
        copy: u8,
        /// The promised ballot.
        ballot: Ballot,
    },
    /// Makes an acceptance durable.
    Accepted {
        /// The ballot in which the entry was accepted.
        ballot: Ballot,
        /// The slot of the entry.
        slot: LogSlot,
    },
    /// Makes a snapshot durable. The pointer does not name it yet.
    Snapshot {
        /// The last slot in the snapshot.
        applied: LogSlot,
    },
    /// Makes the pointer to a snapshot durable.
    Pointer {
        /// The last slot in the snapshot.
        applied: LogSlot,
    },
}

/// The way to answer a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum ReadMode {
    /// As a log entry.
    Log,
    /// From the leader's state while it holds the lease, otherwise as a log entry.
    Lease,
}

/// A client's call.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum Call<A: App> {
    /// Applies a command.
    Submit {
        /// The client that sends the request.
        client: ClientId,
        /// The request's number, which is the same in a retry.
        request: RequestId,
        /// The command to apply.
        command: A::Command,
    },
    /// Reads from the application.
    Read {
        /// The client that sends the request.
        client: ClientId,
        /// The request's number, which is the same in a retry.
        request: RequestId,
        /// The query to answer.
        query: A::Query,
        /// The way to answer the read.
        mode: ReadMode,
    },
}

/// The answer to a client's call.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum Reply<A: App> {
    /// The command took effect exactly once.
    Applied {
        /// The slot of the command.
        slot: LogSlot,
        /// The application's output.
        output: A::Output,
    },
    /// The result of a read.
    Read {
        /// The last slot applied to the state that was read. For a read through the log, this is the slot of
        /// the read.
        as_of: LogSlot,
        /// The application's output.
        output: A::Output,
    },
    /// The node does not lead and ignored the call.
    NotLeader {
        /// The probable leader.
        hint: Option<NodeId>,
    },
    /// The node ignored the call, because too many requests are in flight.
    Overloaded,
    /// The client has since sent later requests, and the outcome of this one was discarded.
    Forgotten,
    /// The node lost the leadership while the request was in flight. The request may or may not take effect.
    Unknown {
        /// The probable new leader.
        hint: Option<NodeId>,
    },
}
