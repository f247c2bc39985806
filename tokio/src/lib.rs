//! Runs unchanged tokio programs as the nodes of a test, on Linux with glibc. Begin with `Tokio::nodes`; `docs/tokio.md` is
//! the guide.
//!
//! Each life of a node is a runtime on one thread, inside an ordinary machine. The test binary defines the functions of the C
//! library for clocks, random bytes, sockets and threads. During a step of a node, they reach that node's world.
//!
//! | module | holds |
//! | --- | --- |
//! | `simulation`, `node`, `disk`, `store` | what tests and programs call |
//! | `machine` | the steps of a runtime |
//! | `isolation`, `run`, `cleanup` | the thread of a run, what other threads know of it, and its destructors |
//! | `threads`, `panics`, `logs`, `log_records` | the threads of programs, their panics, their `tracing` events, and the records of `log` |
//! | `spans`, `tasks` | what tokio reports of its tasks, and where they wait in a hang |
//! | `c_library` | the replaced functions, and all unsafe code |
//! | `world`, `packet` | what those functions reach; the sockets are those of `interregnum-linux` |

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod c_library;
mod cleanup;
mod disk;
mod isolation;
mod lasting;
mod log_records;
mod logs;
mod machine;
mod node;
mod packet;
mod panics;
mod run;
mod simulation;
mod spans;
#[cfg(feature = "object_store")]
mod store;
mod tasks;
mod threads;
mod world;

pub use disk::Disk;
pub use interregnum_assertions::{always, has_bug, sometimes};
pub use machine::{Program, Shown, Tokio};
pub use node::{Mailbox, Node, Responder};
pub use packet::Packet;
pub use simulation::{AsyncMain, TokioKinds};

/// All names that a test of a program needs, in one `use`.
pub mod prelude {
    pub use crate::{
        Disk, Mailbox, Node, Responder, Tokio, TokioKinds, always, has_bug, sometimes,
    };
    pub use interregnum_testkit::prelude::*;
    pub use {tokio, tracing};
}
