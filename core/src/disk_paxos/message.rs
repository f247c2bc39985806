//! Instances, ballots and proposals, and the requests and replies of clients.
//!
//! There are no messages between processors, because they communicate only through the disks.

use crate::{NodeId, StableHash};
use core::fmt;

/// The number of an instance. Each instance decides one proposal.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct InstanceNumber(pub u32);

print_with_prefix!(InstanceNumber, "i", Debug, Display);

/// A value proposed by a client. The protocol does not interpret it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Proposal(pub u64);

print_with_prefix!(Proposal, "v", Debug, Display);

/// A ballot. Ballots are totally ordered, and each belongs to one processor.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Ballot {
    /// The part that is compared first. It is at least 1 in a real ballot.
    pub counter: u32,
    /// The processor that owns the ballot.
    pub node: NodeId,
}

impl Ballot {
    /// A placeholder below every real ballot.
    pub const NONE: Self = Self { counter: 0, node: NodeId(0) };

    /// Returns true if this is the placeholder and not a real ballot.
    #[must_use]
    pub const fn is_none(self) -> bool {
        self.counter == 0
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_none() {
            return f.write_str("b-");
        }
        write!(f, "b{}.{}", self.counter, self.node)
    }
}

debug_as_display!(Ballot);

/// The decision of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Decision<V> {
    /// The instance that has decided.
    pub number: InstanceNumber,
    /// The decided value.
    pub proposal: V,
}

/// A request of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Call<V> {
    /// Proposes a value for an instance. The reply contains the decision, which may be another value. If the instance is
    /// retired ([`SlotReuse`](super::SlotReuse)), the reply is [`Reply::Latest`].
    Propose {
        /// The instance for which the value is proposed.
        number: InstanceNumber,
        /// The proposed value.
        proposal: V,
    },
    /// Asks for the latest decision on the disks.
    Latest,
}

/// A reply to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Reply<V> {
    /// The instance has decided.
    Decided(Decision<V>),
    /// The latest decision found on a majority of the disks, all read after the client asked. A later decision may
    /// exist, because decisions reach the disks some time after they are made.
    Latest(Option<Decision<V>>),
}

/// The names of timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Timer {
    /// Continues an instance: starts the next ballot, or asks the disks again that have not answered.
    Try(InstanceNumber),
    /// Asks the disks again for their latest decisions, because too few have answered.
    Look,
}

/// The name of a disk operation. Its `turn` distinguishes the answers to current requests from those to earlier ones,
/// which complete nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Ticket {
    /// An operation of an exchange.
    Exchange {
        /// The instance.
        number: InstanceNumber,
        /// The disk of the exchange.
        disk: NodeId,
        /// The number of the *batch* of requests to this disk. It is never reused during a life of the process.
        turn: u32,
        /// The requested operation.
        what: DiskOperation,
    },
    /// A read of a processor's latest decision.
    Look {
        /// The disk that is read.
        disk: NodeId,
        /// The number of the *query* for the latest decisions. A query reads all disks under the same number.
        turn: u32,
    },
}

/// An operation of an exchange with a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum DiskOperation {
    /// Makes all earlier writes durable.
    Sync,
    /// Reads a copy of a processor's block.
    Copy {
        /// The processor that owns the block.
        of: NodeId,
        /// The number of the copy, 0 or 1.
        copy: u8,
    },
    /// Reads the format record, which is missing if the disk was replaced.
    Format,
}
