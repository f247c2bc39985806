//! The facts that a node reports about itself. Checks compare them with other evidence. No machine reads them.

use super::message::Ballot;
use crate::consensus::LogSlot;
use crate::{Fingerprint, LocalTime, StableHash};

/// A fact about the reporting node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Fact {
    /// A majority promised this ballot, and the node now proposes in it.
    Led {
        /// The ballot in which the node leads.
        ballot: Ballot,
    },
    /// The node stopped proposing and answering reads in this ballot.
    SteppedDown {
        /// The abandoned ballot.
        ballot: Ballot,
        /// The reason for giving it up.
        why: StepDownReason,
    },
    /// The node holds the lease until its own clock shows `until`.
    LeaseHeld {
        /// The ballot of the lease.
        ballot: Ballot,
        /// The first clock reading at which the lease has expired.
        until: LocalTime,
    },
    /// The node gave up a lease that may not have expired yet.
    LeaseLost {
        /// The ballot of the lease.
        ballot: Ballot,
    },
    /// The state after a slot, reported when a snapshot is taken or installed.
    State {
        /// The last slot applied to the state.
        applied: LogSlot,
        /// The fingerprint of the application and the client sessions.
        state: Fingerprint,
    },
    /// The node's disk lost data that is needed for voting, so the node only learns.
    Quarantined {
        /// The lost data.
        damage: Damage,
    },
}

/// The reason for giving up a ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum StepDownReason {
    /// This node's acceptor promised a higher ballot.
    Superseded,
    /// Other nodes know a chosen entry where this ballot proposed a possibly different one.
    Overtaken,
    /// Too many acceptors refuse the ballot, or its owner waited too long for missing data.
    Refused,
    /// No majority answered its heartbeats or its entries in time, or the node's disk hangs.
    Unheard,
    /// The election found a higher ballot, or this node is no longer happy with its own.
    Unelected,
    /// The node was asked to stop, and names a successor.
    HandsOver,
}

/// The data that a node found lost on its disk at boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Damage {
    /// The format record is missing or belongs to another node, so the disk may have been replaced.
    Format,
    /// Both copies of the promise are unreadable.
    Promise,
    /// The snapshot below the log, or the pointer to it, is lost.
    Snapshot,
}
