//! Runs a machine of `interregnum-core` as a process on a real computer.
//!
//! The machines also run in the simulator. Here, messages travel over encrypted connections, records are stored in a
//! database file, and time comes from the computer's monotonic clock.
//!
//! | module | holds |
//! | --- | --- |
//! | `folder` | the data folder of a node: identity, lock, number of starts |
//! | `disk`, `journal` | store records; they are durable after a sync |
//! | `progress`, `high_water` | find nodes and files that have gone back in time |
//! | `keys`, `secure` | the secret keys of a cluster, and encrypted connections |
//! | `links`, `peers`, `names`, `listener`, `counters` | outgoing and incoming connections |
//! | `node` | the main loop: passes inputs to the machine and carries out its effects |
//! | `control` | lets the program around a node give it inputs and follow its steps |
//! | `local` | a process without disk and connections, whose owner passes its notices on |
//! | `step` | the clock, random numbers and effects of one step |
//! | `random` | random numbers from the operating system |
//! | `recorder`, `replay` | record the inputs of the machine, for `interregnum judge`, and execute them again |
//! | `client` | lets other programs call a node |
//! | `faults` | injects faults into a node, for tests |
//!
//! A node can have several processes. Each has a data folder and an address of its own. If a machine starts or ends other
//! processes or sets a watchdog, it is stopped with an error.

#![forbid(unsafe_code)]

mod client;
mod clock;
mod control;
mod counters;
mod disk;
mod error;
mod faults;
mod folder;
mod high_water;
mod journal;
mod keys;
mod links;
mod listener;
mod local;
pub mod names;
mod node;
mod peers;
mod progress;
mod random;
mod recorder;
mod replay;
mod secure;
mod step;

pub use client::Client;
pub use clock::now;
pub use control::{NodeControl, NodeHooks};
pub use counters::ConnectionCounters;
pub use error::Error;
pub use faults::{ClockFaults, DiskFault, DiskOperation, LinkEffect, LinkFault, NodeFaults};
pub use folder::{DataFolder, Identity};
pub use high_water::HighWaterMark;
pub use keys::{Key, Keys};
pub use listener::answer_calls;
pub use local::LocalProcess;
pub use node::{ClusterSettings, Node};
pub use random::random_number;
pub use recorder::{RunningRecording, has_recording, read_recording, write_recording};
pub use replay::{ReplayedProcess, replay};

#[doc(hidden)]
pub use folder::fill_empty_slots;
