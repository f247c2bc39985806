//! The messages with which services measure each other and themselves.

use super::id::Epoch;
use crate::{LocalTime, NodeId, Span, StableHash};

/// A message that measures the lag of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub enum Echo {
    /// Asks a service for a reply.
    Request {
        /// The time on the sender's clock.
        sent_at: LocalTime,
        /// What the sender has measured of itself.
        health: Health,
    },
    /// Answers a request. A program also sends this to its own service, without a request, while its step is overdue.
    Reply {
        /// The `sent_at` of the request.
        sent_at: LocalTime,
        /// The time that the sender's disk and program need at present.
        own_delay: Span,
    },
}

/// What a node has measured of itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, StableHash)]
pub struct Health {
    /// The time that its links and its disk would add to each step. `None` until it has had a reply.
    pub lag: Option<Span>,
    /// The time that it does add in an epoch, if it works.
    pub pace: Option<(Epoch, Pace)>,
    /// True if its requests to the log have had no effect for long.
    pub is_ignored: bool,
}

/// The mean time that a node adds to each step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub struct Pace {
    /// The time of its own work: that of its program, its disk, and the links between its processes.
    pub own: Span,
    /// The other end of the link for which it waits longest, and that time.
    pub link: Option<(NodeId, Span)>,
}
