//! The messages between nodes, and the requests and replies of clients.

use crate::starts::StartNumber;
use crate::{NodeId, StableHash};
use core::fmt;

/// The number of a block.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct BlockId(pub u32);

print_with_prefix!(BlockId, "block ", Debug);

/// The timestamp of a write. Timestamps are totally ordered. They contain the coordinator and the number of its start,
/// so no timestamp is used twice.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Timestamp {
    /// The part that is compared first. It is at least 1 in a real timestamp.
    pub counter: u32,
    /// The number of the coordinator's start.
    pub restart: StartNumber,
    /// The coordinator.
    pub node: NodeId,
}

impl Timestamp {
    /// A placeholder below every real timestamp.
    pub const NONE: Self = Self { counter: 0, restart: StartNumber(0), node: NodeId(0) };
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::NONE {
            return f.write_str("t-");
        }
        write!(f, "t{}.{}r{}", self.counter, self.node, self.restart.0)
    }
}

debug_as_display!(Timestamp);

/// The state of a block in a brick.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct BlockState<V> {
    /// The highest timestamp that a coordinator has announced with [`Message::Order`]. The brick refuses all lower
    /// ones. If it is above `written`, a write is in progress or was interrupted.
    pub ordered: Timestamp,
    /// The timestamp of the value.
    pub written: Timestamp,
    /// The value, or `None` before the first write.
    pub value: Option<V>,
}

impl<V> BlockState<V> {
    /// The state of a block before its first write.
    pub const NOTHING: Self =
        Self { ordered: Timestamp::NONE, written: Timestamp::NONE, value: None };

    pub(super) fn highest_timestamp(&self) -> Timestamp {
        self.ordered.max(self.written)
    }
}

/// The identifier of a round of requests. Late answers to other rounds do not count for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Round {
    /// The number of the coordinator's start.
    pub restart: StartNumber,
    /// The number of the round in that start.
    pub number: u32,
}

/// A message between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Message<V> {
    /// Asks for the state of a block.
    Read {
        /// The round of requests to which this one belongs. The answer repeats it.
        round: Round,
        /// The block to read.
        block: BlockId,
    },
    /// Asks the brick to refuse all older timestamps from now on, and for its state of the block.
    Order {
        /// The round of requests to which this one belongs. The answer repeats it.
        round: Round,
        /// The block that the coordinator is going to write.
        block: BlockId,
        /// The timestamp to order. The brick refuses it if it knows a higher one.
        timestamp: Timestamp,
    },
    /// Asks the brick to store a value.
    Write {
        /// The round of requests to which this one belongs. The answer repeats it.
        round: Round,
        /// The block to write.
        block: BlockId,
        /// The timestamp of the value, which a majority has ordered before.
        timestamp: Timestamp,
        /// The value to store. It is `None` if a reader confirms that the block was never written.
        value: Option<V>,
    },
    /// The answer of a brick. The reported state is durable.
    Answer {
        /// The round of the request.
        round: Round,
        /// For `Read`, true if the newest ordered timestamp is also written. For `Order` and `Write`, true if the
        /// request was accepted.
        ok: bool,
        /// The brick's state of the block after the request.
        held: BlockState<V>,
    },
}

/// A request of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Call<V> {
    /// Reads a block.
    Read {
        /// The block to read.
        block: BlockId,
    },
    /// Writes a block.
    Write {
        /// The block to write.
        block: BlockId,
        /// The new value.
        value: V,
    },
    /// Writes a block if it still holds the expected value.
    Swap {
        /// The block to compare and write.
        block: BlockId,
        /// The expected value, or `None` for a block that was never written.
        expected: Option<V>,
        /// The new value.
        value: V,
    },
}

impl<V> Call<V> {
    /// Returns the block that the request concerns.
    pub const fn block(&self) -> BlockId {
        match self {
            Self::Read { block } | Self::Write { block, .. } | Self::Swap { block, .. } => *block,
        }
    }
}

/// A reply to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Reply<V> {
    /// The block was read.
    Value {
        /// The value, or `None` if the block was never written.
        value: Option<V>,
    },
    /// The value was written.
    Written {
        /// The timestamp of the write.
        timestamp: Timestamp,
    },
    /// The block held the expected value and now holds the new one.
    Swapped {
        /// The timestamp of the write.
        timestamp: Timestamp,
    },
    /// The block held another value than expected, so nothing was written.
    Refused {
        /// The value that the block held instead, or `None` if it was never written.
        found: Option<V>,
    },
    /// Another coordinator interfered, or too few bricks answered. The write has either taken effect by now or never
    /// will.
    Aborted,
    /// This node cannot serve calls. The request had no effect.
    Unavailable,
}

/// The names of timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Timer {
    /// Repeats the requests that have no answer.
    Again,
}

/// The name of a sync, by the record that it makes durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Ticket {
    /// The number of a start.
    Start(StartNumber),
    /// A copy of a block.
    Block(BlockId),
}
