//! The messages between nodes, the calls and replies of clients, and timers.
//!
//! Messages contain no clock readings, because a deadline has no meaning on another node's clock. Requests only
//! name the lease terms.

use super::config::Terms;
pub use crate::starts::StartNumber;
use crate::{NodeId, StableHash};
use core::fmt;

/// A ballot number. Ballots are totally ordered. None is used twice, because each names its owner and the
/// number of the owner's start.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Ballot {
    /// The counter, which is compared first; 1 or higher in real ballots.
    pub counter: u32,
    /// The number of the owner's start.
    pub restart: StartNumber,
    /// The owner, the only node that asks for the lease in this ballot.
    pub node: NodeId,
}

impl Ballot {
    /// The value before any ballot, lower than all real ballots.
    pub const NONE: Self = Self { counter: 0, restart: StartNumber(0), node: NodeId(0) };

    /// Returns true if this is [`Ballot::NONE`].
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
        write!(f, "b{}.{}r{}", self.counter, self.node, self.restart.0)
    }
}

debug_as_display!(Ballot);

/// A message between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Message {
    /// Phase 1a: asks for a promise and for any live lease.
    Prepare {
        /// The proposer's ballot.
        ballot: Ballot,
        /// The proposer's lease terms. They are always the same for one ballot.
        #[stable_hash(skip)]
        terms: Terms,
    },
    /// Phase 1b: the sender promises to refuse lower ballots.
    Promise {
        /// The promised ballot.
        ballot: Ballot,
        /// The ballot of a live lease that the sender recorded, if any.
        live: Option<Ballot>,
    },
    /// Refuses a ballot, because the sender promised a higher one.
    Refused {
        /// The refused ballot.
        ballot: Ballot,
        /// The highest ballot that the sender promised.
        promised: Ballot,
    },
    /// Phase 2a: asks to record that the ballot's owner holds the lease.
    Accept {
        /// The proposer's ballot.
        ballot: Ballot,
        /// The proposer's lease terms. They are always the same for one ballot.
        #[stable_hash(skip)]
        terms: Terms,
    },
    /// Phase 2b: the sender recorded the lease.
    Accepted {
        /// The ballot of the recorded lease.
        ballot: Ballot,
    },
    /// Ends the lease of a ballot, because its owner gave it up.
    Release {
        /// The ballot whose lease ends.
        ballot: Ballot,
    },
}

/// A client's call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Call {
    /// Performs an action that only the holder of the lease may perform.
    Act,
    /// Releases the lease.
    Release,
}

/// The answer to a client's call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Reply {
    /// The node holds the lease and performed the action.
    Acted {
        /// The ballot of the lease.
        ballot: Ballot,
    },
    /// The node held the lease and released it.
    Released {
        /// The ballot of the lease.
        ballot: Ballot,
    },
    /// The node does not hold the lease.
    NotHolder {
        /// The probable holder: the owner of the live lease that this node's acceptor recorded last.
        owner: Option<NodeId>,
    },
}

/// The machine's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Timer {
    /// Begins an attempt to obtain or renew the lease.
    Attempt,
    /// Ends the lease that this node holds.
    Expiry,
}

/// Names a sync by the number of the node's start. The sync covers that number, a mark in its place, or new
/// lease terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Started(pub StartNumber);
