//! Paxos in the simulator: the consensus service of the core, which here replicates a small map.
//!
//! | module | contents |
//! | --- | --- |
//! | `system`, `map_log` | the system, and its two machines: with eras, and without them |
//! | `settings`, `workload`, `clients` | the settings of a scenario, and the requests of its clients |
//! | `evidence` | the events of Paxos, also for Paxos inside a stack |
//! | `eras` | the checks of each era, and those of changes of members: A10, A11, V24 |
//! | `stack` | functions for systems that contain Paxos as a layer |
//! | `bounds` | the bounds that the checks of liveness enforce |
//! | `disk_part` | the parts of a disk that a fault can destroy |
//! | `checks` | the checks of one log with fixed members |
//! | `faults` | the targets of faults, and the effects of damaged disks |
//! | `planted_bugs` | the planted bugs |
//!
//! Scenarios must meet two conditions: checksums reveal all damage to disks, and, if leases are on, clock rates stay
//! within their bound. Everything else may fail at any number of nodes at once. Safety must hold under all
//! such faults, and liveness as long as a majority keeps its promises.
//!
//! There are no wall clocks.

mod bounds;
mod checks;
mod clients;
mod disk_part;
pub mod eras;
pub mod evidence;
mod faults;
pub mod layered;
mod map_log;
mod planted_bugs;
pub mod properties;
mod settings;
pub mod stack;
mod story;
mod system;
mod workload;

pub use bounds::{CatchUpBounds, LivenessBounds};
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::{Heartbeat, LeaseSettings, PaxosSettings};
pub use system::{PaxosSystem, register};
pub use workload::KvLoad;

/// Items that only the tests of this crate use. They are not part of its interface.
#[doc(hidden)]
pub mod internals {
    pub use crate::checks::missing_facts::MissingFactsCheck;
    pub use crate::checks::property_judge::PropertyJudge;
    pub use crate::checks::safety::answers::{AnswerJudge, MAX_CALLS_PER_CLIENT};
    pub use crate::checks::safety::leases::lease_check;
    pub use crate::checks::safety::sequential_map::SequentialMap;
    pub use crate::disk_part::DiskPart;
    pub use crate::faults::targets::{MESSAGE_CLASSES, message_class};
    pub use crate::planted_bugs::EXEMPT;
}
