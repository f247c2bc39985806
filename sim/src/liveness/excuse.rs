//! The reasons why a wait beyond its limit is no failure. `docs/full-recovery.md` has the same list.

use crate::system::ServiceObstacle;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Excuse {
    TooFewNodes,
    Script,
    ChangingFaults,
    RandomFault,
    Slowness,
    Queues,
    Obstacle(ServiceObstacle),
    LongerLimit,
    RareCalls,
    RarePath,
    /// A system that recovers fully does not get this excuse.
    OwnExits,
    // Only a promise with further excuses gets the others.
    Start,
    NoFault,
    ClockFault,
    RecoveringNode,
}

impl Excuse {
    /// Returns true if no correct system could have served. Any other excuse is a doubt.
    pub(super) const fn is_proof(self) -> bool {
        matches!(self, Self::TooFewNodes | Self::Script)
    }
}

impl fmt::Display for Excuse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::TooFewNodes => {
                "fewer nodes were healthy than the system needs, so no failover was required"
            }
            Self::Script => "a script drove the run",
            Self::ChangingFaults => "faults began or ended in that time",
            Self::RandomFault => "a fault acted at random, as lost messages or errors of a disk do",
            Self::Slowness => "no limit applies under the slowness of that time",
            Self::Queues => "messages waited in queues for longer than the limit assumes",
            Self::Obstacle(obstacle) => return obstacle.fmt(f),
            Self::LongerLimit => {
                "loss or slowness had lengthened the limit, and the faults ended before it; let them last longer"
            }
            Self::RareCalls => "the clients made no further call in that time",
            Self::RarePath => "a node took a rare path",
            Self::OwnExits => "nodes exited by themselves; `recovers_fully` does not accept that",
            Self::Start => "no client had been served yet",
            Self::NoFault => "no fault acted for a part of that time; `recovers_fully` does not accept that",
            Self::ClockFault => "a fault changed a clock",
            Self::RecoveringNode => "a node was not ready",
        })
    }
}
