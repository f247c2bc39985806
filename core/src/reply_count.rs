//! The replies to a request, counted once for each node.

use crate::{NodeId, NodeSet, StableHash};

/// The replies to one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct ReplyCount {
    /// The nodes that replied.
    pub voters: NodeSet,
    /// The number of replies, including duplicates. No decision may depend on it.
    pub replies: u32,
}

impl ReplyCount {
    /// No replies.
    pub const NONE: Self = Self { voters: NodeSet::EMPTY, replies: 0 };

    /// Many replies, but from no node. Only a planted bug, which counts duplicates, considers this a majority.
    #[cfg(any(feature = "paxos", feature = "paxos-lease"))]
    pub(crate) const ONLY_DUPLICATES: Self =
        Self { voters: NodeSet::EMPTY, replies: u8::MAX as u32 };

    /// Counts a reply. Returns true if it is the first one from this node.
    pub const fn add(&mut self, from: NodeId) -> bool {
        self.replies = self.replies.saturating_add(1);
        self.voters.insert(from)
    }

    /// Returns true if more than half of `members` nodes replied.
    #[must_use]
    pub const fn is_majority(self, members: u8) -> bool {
        self.voters.len() * 2 > members as u32
    }
}
