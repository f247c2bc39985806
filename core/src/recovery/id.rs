//! The identifiers of epochs, of the lives of nodes, and of ranks.

use crate::starts::StartNumber;
use crate::{NodeId, StableHash};
use core::fmt;

/// The number of an epoch. The first is 1; 0 means that there is none yet.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Epoch(pub u64);

impl Epoch {
    /// Returns the epoch after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

print_with_prefix!(Epoch, "e", Debug, Display);

/// One life of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct NodeLife {
    /// The node.
    pub node: NodeId,
    /// The number of the node's start.
    pub start: StartNumber,
}

impl fmt::Debug for NodeLife {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}r{}", self.node, self.start.0)
    }
}

/// The number of a program that works on the job.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Rank(pub u8);

impl Rank {
    /// Returns the rank as an array index.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// Returns all ranks of a job with `rank_count` ranks.
    pub fn all(rank_count: usize) -> impl DoubleEndedIterator<Item = Self> + Clone {
        (0..u8::try_from(rank_count).unwrap_or(u8::MAX)).map(Self)
    }

    /// Returns the next rank. The first rank follows the last.
    #[must_use]
    pub fn next(self, rank_count: usize) -> Self {
        if self.index() + 1 < rank_count { Self(self.0 + 1) } else { Self(0) }
    }
}

print_with_prefix!(Rank, "rank-", Debug);
