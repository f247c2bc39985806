//! Paxos in the simulator: the consensus service of the core, which here replicates a small map.
//!
//! | module | contents |
//! | --- | --- |
//! | `system`, `map_log` | the system, and its two machines: with eras, and without them |
//! | `settings`, `workload`, `clients` | the settings of a scenario, and the requests of its clients |
//! | `evidence` | the events of Paxos, also for Paxos inside a stack |
//! | `ledger`, `slot_evidence` | the chosen entries, derived from durable records alone |
//! | `reference` | the state that results from the chosen entries |
//! | `acceptors`, `ballots`, `retention` | checks of promises, ballots and disks: A1, A3, A4, A6 |
//! | `claims`, `states`, `answers` | checks of entries treated as chosen, states and answers: A2, A5, A7, A8, A9 |
//! | `leases` | events translated for the lease check: L1, L2, L3 |
//! | `progress`, `catch_up` | checks of recovery after the faults: V1, V7 |
//! | `missing_facts` | a check for facts that a node should have reported about itself |
//! | `paxos_check`, `property_judge` | the check that combines all of the above |
//! | `sequential_map` | the map that clients must not be able to tell the service from: A9 |
//! | `uncounted_acceptances`, `losses` | the effects of damaged disks on the evidence |
//! | `damage` | the effects of damaged disks on which nodes may vote |
//! | `fault_targets` | classes of messages, kinds of records, and seams (moments at which a fault can begin) |
//! | `eras` | the checks of each era, and those of changes of members: A10, A11, V24 |
//! | `stack` | functions for systems that contain Paxos as a layer |
//! | `planted_bugs` | the planted bugs |
//! | `compat` | the former names of public items |
//!
//! Scenarios must meet two conditions: checksums reveal all damage to disks, and, if leases are on, clock rates stay
//! within their bound. Everything else may fail at any number of nodes at once. Safety must hold under all
//! such faults, and liveness as long as a majority keeps its promises.
//!
//! There are no wall clocks.

mod acceptors;
mod answers;
mod ballots;
mod catch_up;
mod claims;
mod clients;
mod compat;
mod damage;
pub mod eras;
pub mod evidence;
mod fault_targets;
mod leases;
mod ledger;
mod losses;
mod map_log;
mod missing_facts;
mod paxos_check;
mod planted_bugs;
mod progress;
pub mod properties;
mod property_judge;
mod reference;
mod retention;
mod sequential_map;
mod settings;
mod slot_evidence;
pub mod stack;
mod states;
mod system;
mod uncounted_acceptances;
mod workload;

pub use catch_up::CatchUpBounds;
pub use damage::DiskReliability;
pub use paxos_check::{COUNTERS, PaxosCheck};
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use progress::LivenessBounds;
pub use settings::{Heartbeat, LeaseSettings, PaxosSettings};
pub use system::{PaxosSystem, register};
pub use workload::KvLoad;

pub use compat::root::*;

/// Items that only the tests of this crate use. They are not part of its interface.
#[doc(hidden)]
pub mod internals {
    pub use crate::answers::{AnswerJudge, MAX_CALLS_PER_CLIENT};
    pub use crate::fault_targets::{MESSAGE_CLASSES, message_class};
    pub use crate::leases::lease_check;
    pub use crate::losses::DiskPart;
    pub use crate::missing_facts::ReportedFacts;
    pub use crate::planted_bugs::EXEMPT;
    pub use crate::property_judge::PropertyJudge;
    pub use crate::sequential_map::SequentialMap;
}
