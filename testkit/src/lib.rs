//! Tests a distributed protocol under faults, in an ordinary `#[test]`.
//!
//! You write the protocol as a [`Machine`](interregnum_core::Machine), which handles one message, timer or call at a
//! time and does no I/O itself. A [`Simulation`] runs a cluster of these machines, crashes its nodes, disturbs its
//! network, and checks your properties. Time is simulated, and the same seed always gives the same run.
//!
//! # Example
//!
//! One node hands out unique numbers to two clients. With each seed, the node crashes, pauses and loses power at
//! different times. Copy the code to a file in the folder `tests`, and run `cargo test`.
//!
//! ```
//! use interregnum_testkit::prelude::*;
//! use std::collections::BTreeSet;
//!
//! #[derive(Debug)]
//! struct Counter {
//!     storage: Storage<Self>,
//! }
//!
//! #[machine]
//! impl Machine for Counter {
//!     type Record = Stored<u64>;
//!     type Reply = u64;
//!
//!     fn boot(_: &(), disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
//!         Self { storage: Storage::open(disk, cx) }
//!     }
//!
//!     fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
//!         let Some(Input::Call { id, .. }) = self.storage.step(input, cx) else { return };
//!         let number = self.storage.value() + 1;
//!         self.storage.set(number, cx);
//!         // The storage holds the reply back until the number is durable.
//!         self.storage.reply(id, number, cx);
//!     }
//! }
//!
//! # /*
//! #[test]
//! # */
//! fn numbers_are_unique() {
//!     Simulation::<Counter>::new(1, |_, _| ())
//!         .clients(2, |_| ())
//!         .reply_invariant("numbers are unique", BTreeSet::new(), |seen, _, n| seen.insert(*n))
//!         .assert_holds(0..50);
//! }
//! # numbers_are_unique();
//! ```
//!
//! # Setup
//!
//! Add the crate to your `Cargo.toml`:
//!
//! ```toml
//! [dev-dependencies]
//! interregnum-testkit = "0.1"
//! ```
//!
//! # When a test fails
//!
//! If a run violates a property, the test reduces that run to the faults that the failure needs, and panics. The
//! message lists the steps that led to the failure. It also has the path of an HTML report, and a command that
//! reproduces the run, such as `INTERREGNUM_SEED=0x5 cargo test numbers_are_unique`.
//!
//! A test also fails if it has shown too little, for example if no run has exercised one of its properties.
//! [`Simulation::assert_holds`] lists all reasons.
//!
//! # Where to go next
//!
//! - [`Simulation`] has the methods for nodes, properties, clients and faults. [`Simulation::new`] shows a protocol
//!   with messages and timers.
//! - In the repository, `docs/your-own-protocol.md` is the guide, and `examples/` has complete protocols, such as Raft.
//! - To test code that is not a `Machine`, use `interregnum-tokio` for tokio programs, or `interregnum-linux` for any
//!   Linux program.
//!
//! # For contributors
//!
//! The examples of the methods share the machine in `src/docs/gossip.rs`.
//!
//! | module | holds |
//! | --- | --- |
//! | `simulation`, `kinds`, `members`, `faults`, `script`, `settings` | the methods that describe a test |
//! | `requests`, `resolution` | combine those calls, whatever their order |
//! | `date` | the day on which wall clocks begin |
//! | `system`, `clients` | that description as a system of the simulator |
//! | `condition`, `state_checks`, `reply_checks` | the checks of the nodes' states, and of their replies |
//! | `programs` | what differs if nodes run real programs |
//! | `frontend` | the differences between a Rust test and `interregnum --programs` |
//! | [`store`] | an object store as a service |
//! | `verdict` | runs the seeds, and decides if the test has passed |
//! | `coverage`, `failures` | sum up what the runs have tested, and group their failures |
//! | `explanation` | reduces a failure, and writes its HTML report |

#![forbid(unsafe_code)]

mod blame;
mod clients;
mod condition;
mod coverage;
mod date;
mod explanation;
mod failures;
mod faults;
mod frontend;
mod interrupts;
mod kinds;
mod members;
mod programs;
mod questions;
mod reply_checks;
mod requests;
mod resolution;
mod script;
mod settings;
mod simulation;
mod state_checks;
pub mod store;
mod system;
mod verdict;

// The machine of the examples imports this crate by its name.
extern crate self as interregnum_testkit;

/// The machine that the examples of the methods share.
#[doc(hidden)]
pub mod gossip {
    include!("docs/gossip.rs");
}

pub use condition::Condition;
pub use faults::WallClocks;
pub use interregnum_sim::check::transactions::{IsolationModel, Step};
// Only `interregnum-linux` names these items.
#[doc(hidden)]
pub use explanation::build_folder;
#[doc(hidden)]
pub use frontend::{Conventions, Frontend, RustTest, SetupOf};
pub use interregnum_sim::cluster::Sent;
pub use interregnum_sim::system::script::{BegunFault, Hold};
#[doc(hidden)]
pub use programs::{ENDS_AT_START, ProgramSupport};
pub use resolution::DEFAULT_FAULT_KINDS;
pub use script::{Awaited, ScriptResult, ScriptedRun};
pub use settings::SettingValue;
pub use simulation::{NodeKinds, Simulation, Turn};
pub use state_checks::Cluster;

/// All names that a protocol and its test need, in one `use`.
pub mod prelude {
    pub use crate::{
        Cluster, NodeKinds, ScriptResult, ScriptedRun, Sent, Simulation, Turn, WallClocks,
    };
    // The macros of the core need the name of its crate.
    pub use interregnum_core::{self, prelude::*};
    pub use interregnum_sim::cluster::ConnectionNews;
    pub use interregnum_sim::prelude::{CheckRule, Event, EventKind, EventKinds};
    pub use interregnum_sim::prelude::{Failure, Judge, Property, View};
    pub use interregnum_sim::registry::{Registration, Registry, register};
    pub use interregnum_sim::scenario::{ChaosKind, Fault, MemberChange, SocketFault, Target};
    pub use interregnum_sim::system::ChangeRequest;
}
