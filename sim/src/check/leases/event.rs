//! The events that matter for leases. A system derives them from its own messages, answers and facts.

use crate::cluster::event::Event;
use interregnum_core::{Deadline, NodeId, StableHash};
use std::fmt::{Debug, Display};

/// The ballots of leases. They are ordered, and no two nodes use the same one.
pub trait Ballot: Copy + Ord + Debug + Display + StableHash + Send + Sync + 'static {}

impl<B: Copy + Ord + Debug + Display + StableHash + Send + Sync + 'static> Ballot for B {}

/// One request for a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub struct LeaseAttempt<B> {
    /// The ballot.
    pub ballot: B,
    /// The node that gets the lease.
    #[stable_hash(skip)]
    pub owner: NodeId,
    /// The number of the request, if the holder sends several in the same ballot.
    pub round: u64,
}

/// An event that matters for leases.
#[derive(Clone, Copy, Debug)]
pub enum LeaseEvent<B> {
    /// The owner requests the lease. It may hold the lease counted from its first request.
    Asked {
        /// The request.
        attempt: LeaseAttempt<B>,
        /// True if the owner asks for grants, and so grants the lease to itself. False if it asks for promises first.
        grants: bool,
    },
    /// A node receives a request that it must not fulfil while it is silent.
    Questioned {
        /// The node that receives the request.
        node: NodeId,
    },
    /// The request of an elected owner reaches a node that may grant the lease later.
    Heard {
        /// The node that receives the request.
        by: NodeId,
        /// The request.
        attempt: LeaseAttempt<B>,
    },
    /// A node promises the owner to take part in no lower ballot.
    Promised {
        /// The node that gives the promise.
        by: NodeId,
        /// The request that it answers.
        attempt: LeaseAttempt<B>,
        /// True if the node reports the lease as free for the owner.
        open: bool,
    },
    /// A node answers that it has promised a higher ballot.
    Refused {
        /// The node that refuses.
        by: NodeId,
    },
    /// A node grants the lease.
    Granted {
        /// The node that grants it.
        by: NodeId,
        /// The request that it answers.
        attempt: LeaseAttempt<B>,
    },
    /// The owner gives up all grants for this ballot.
    Released {
        /// The owner.
        owner: NodeId,
        /// The ballot.
        ballot: B,
    },
    /// A node claims to hold the lease. This is a belief of the node.
    Held {
        /// The node.
        node: NodeId,
        /// The ballot.
        ballot: B,
        /// The end of the claim on the node's own clock.
        until: Deadline,
    },
    /// A node claims that it no longer holds the lease. This is a belief of the node.
    Lost {
        /// The node.
        node: NodeId,
    },
    /// A node answers a call that only the holder may answer. It counts if the answer is given in the step that
    /// received the call.
    Acted {
        /// The node.
        node: NodeId,
    },
}

/// Translates an event of the run into a lease event. Returns `None` if it does not matter for leases.
pub(crate) type LeaseEventDecoder<M, B> = fn(&Event<'_, M>) -> Option<LeaseEvent<B>>;
