//! Runs unchanged Linux programs as the nodes of a test. `docs/programs.md` is the guide.
//!
//! | module | holds |
//! | --- | --- |
//! | `node` | `Program` for tests, and the machine that stands for one life of a program |
//! | `kernel` | the answers to system calls: threads, signals, clocks, descriptors and files |
//! | `tracer` | the control of real processes, and all unsafe code |
//! | `frames` | what the stack of a waiting thread or tokio task tells |
//! | `net`, `computers`, `message` | TCP, UDP and host names, which tokio nodes use, too, and what outlasts a crash |

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod computers;
pub mod frames;
#[cfg(target_arch = "x86_64")]
mod kernel;
mod limits;
mod message;
mod net;
#[cfg(target_arch = "x86_64")]
mod node;
mod printed_run;
#[cfg(target_arch = "x86_64")]
mod tracer;

pub use computers::Computers;
pub use limits::step_seconds;
pub use message::Message;
pub use net::{
    Error, Hosts, Id, Inbound, Network, OptionName, Outbound, Packet, Protocol, SIMULATED,
    decode_address, earlier, encode_address, hosts,
};
#[cfg(target_arch = "x86_64")]
pub use node::{Line, Process, Program, ProgramKinds, ProgramLines, ProgramOfEachNode, Programs};
pub use printed_run::PrintedRun;

/// All names that a test of real programs needs, in one `use`.
#[cfg(target_arch = "x86_64")]
pub mod prelude {
    pub use crate::{Line, Process, Program, ProgramKinds, ProgramLines};
    pub use interregnum_testkit::prelude::*;
}
