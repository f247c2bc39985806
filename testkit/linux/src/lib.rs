//! Tests unchanged Linux programs under faults, in an ordinary `#[test]`.
//!
//! Each node of the test is a real process, such as etcd, Redis or your own server in any language. The test traces the
//! process and answers its system calls, so its clocks, threads, sockets and files are simulated. The test can crash a
//! node or cut its power at any moment, and the same seed always gives the same run.
//!
//! The tests need Linux on x86-64 with glibc. They do not need root.
//!
//! # Example
//!
//! A shell script counts tickets in a file, and prints the number of a new ticket each second. No number may be printed
//! twice, even after a power failure. Copy the code to a file in the folder `tests`, and run `cargo test`.
//!
//! ```
//! # #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
//! # {
//! use interregnum_linux::prelude::*;
//! use std::collections::BTreeSet;
//!
//! // Without `sync`, a power failure could undo tickets that the script has printed.
//! const SCRIPT: &str = "
//!     while true; do
//!         echo ticket >> tickets
//!         sync tickets
//!         wc -l < tickets
//!         sleep 1
//!     done
//! ";
//!
//! # /*
//! #[test]
//! # */
//! fn tickets_are_unique() {
//!     let program = Program::new("/bin/sh").args(["-c", SCRIPT]).file("tickets", "");
//!     let power_loss = Fault::power_loss(Target::All).at(Span::millis(1500));
//!
//!     Process::nodes(1, program)
//!         .faults([power_loss.lasting(Span::millis(100))])
//!         .lasting(Span::secs(2))
//!         .line_invariant("tickets differ", BTreeSet::new(), |seen, line| {
//!             seen.insert(line.text().to_owned())
//!         })
//!         .assert_holds(0..2);
//! }
//! # tickets_are_unique();
//! # }
//! ```
//!
//! This test lists its only fault. Without the call of `faults`, each seed chooses random faults.
//!
//! # Setup
//!
//! Add the crate to your `Cargo.toml`:
//!
//! ```toml
//! [dev-dependencies]
//! interregnum-linux = "0.1"
//! ```
//!
//! To test a binary of your own crate, pass its path to [`Program::new`], such as `env!("CARGO_BIN_EXE_server")`. To
//! write the clients of a server in Rust, also add `interregnum-tokio`.
//!
//! # When a test fails
//!
//! A run fails if it violates a property, or if a program ends unexpectedly. The test then reduces that run to the
//! faults that the failure needs, and panics. The message shows what each program read, wrote and printed. It also has
//! the path of an HTML report, the path of a folder with the logs and files of the nodes, and a command that reproduces
//! the run, such as `INTERREGNUM_SEED=0x1 cargo test tickets_are_unique`.
//!
//! # Where to go next
//!
//! - [`Program`] describes the arguments, environment and files of a program.
//! - [`Process::nodes`] and [`Process::of_kind`] begin a test. They return a
//!   [`Simulation`](interregnum_testkit::Simulation), which has the methods for properties, clients and faults.
//! - [`ProgramLines`] adds properties of the lines that programs print.
//! - In the repository, `docs/programs.md` is the guide, and `docs/storage.md` shows how to test a storage engine.
//!
//! # For contributors
//!
//! | module | holds |
//! | --- | --- |
//! | `node` | `Program` for tests, and the machine that stands for one life of a program |
//! | `kernel` | the answers to system calls: threads, signals, clocks, descriptors and files |
//! | `tracer` | the control of real processes, and all unsafe code |
//!
//! TCP, UDP and host names are in the crate `interregnum-net`, which tokio nodes use, too.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

#[cfg(target_arch = "x86_64")]
mod kernel;
#[cfg(target_arch = "x86_64")]
mod node;
#[cfg(target_arch = "x86_64")]
mod tracer;

#[cfg(target_arch = "x86_64")]
pub use node::{Line, Process, Program, ProgramKinds, ProgramLines, ProgramOfEachNode, Programs};

#[cfg(target_arch = "x86_64")]
#[doc(hidden)]
pub use {kernel::files::RealPath, node::FileWatch};

/// All names that a test of real programs needs, in one `use`.
#[cfg(target_arch = "x86_64")]
pub mod prelude {
    pub use crate::{Line, Process, Program, ProgramKinds, ProgramLines};
    pub use interregnum_testkit::prelude::*;
}
