//! Tests a [`Machine`](interregnum_core::Machine) under faults, in an ordinary `#[test]`. Begin with [`Simulation`].
//!
//! `examples/` in the repository has complete protocols, and `docs/your-own-protocol.md` is the guide.
//!
//! | module | holds |
//! | --- | --- |
//! | `simulation`, `kinds`, `faults` | the methods that describe a test |
//! | `requests`, `resolution` | combine those calls, whatever their order |
//! | `date` | the day on which wall clocks begin |
//! | `system`, `clients` | that description as a system of the simulator |
//! | `condition`, `state_checks`, `reply_checks` | the checks of the nodes' states, and of their replies |
//! | `programs` | what differs if nodes run real programs |
//! | [`store`] | an object store as a service |
//! | `verdict` | runs the seeds, and decides if the test has passed |
//! | `coverage`, `failures` | sum up what the runs have tested, and group their failures |
//! | `explanation` | reduces a failure, and writes its page |

#![forbid(unsafe_code)]

mod clients;
mod condition;
mod coverage;
mod date;
mod explanation;
mod failures;
mod faults;
mod interrupts;
mod kinds;
mod programs;
mod reply_checks;
mod requests;
mod resolution;
mod simulation;
mod state_checks;
pub mod store;
mod system;
mod verdict;

pub use condition::Condition;
pub use faults::WallClocks;
pub use programs::{MAX_REDUCTION_RUNS, ProgramSupport};
pub use resolution::DEFAULT_FAULT_KINDS;
pub use simulation::{NodeKinds, Simulation, Turn};
pub use state_checks::Cluster;

/// All names that a protocol and its test need, in one `use`.
pub mod prelude {
    pub use crate::{Cluster, NodeKinds, Simulation, Turn, WallClocks};
    // The macros of the core need the name of its crate.
    pub use interregnum_core::{self, *};
    pub use interregnum_sim::cluster::ConnectionNews;
    pub use interregnum_sim::prelude::{CheckRule, Event, EventKind, EventKinds};
    pub use interregnum_sim::prelude::{Failure, Judge, Property, View};
    pub use interregnum_sim::registry::{Registration, Registry, register};
    pub use interregnum_sim::scenario::{ChaosKind, Fault, MemberChange, SocketFault, Target};
    pub use interregnum_sim::system::ChangeRequest;
}
