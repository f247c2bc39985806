//! Tests unchanged tokio programs under faults, in an ordinary `#[test]`.
//!
//! Each node of the test is an `async fn` that uses `tokio::net`, tasks and timers as usual. The test simulates the
//! network and the clocks, crashes the nodes, and checks your properties. The same seed always gives the same run.
//!
//! The crate needs 64-bit Linux with glibc. On other systems it is empty.
//!
//! # Example
//!
//! A server gives each TCP connection the next ticket number, and two clients ask for tickets. No ticket may be given
//! twice, even after a crash or a power failure. Copy the code to a file in the folder `tests`, follow the
//! [setup](#setup), and run `cargo test`.
//!
//! ```
//! # #[cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
//! # {
//! use interregnum_tokio::prelude::*;
//! use std::collections::BTreeSet;
//! use std::{io, time::Duration};
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//! use tokio::net::{TcpListener, TcpStream};
//! use tokio::time::timeout;
//!
//! async fn server(_: Node) -> io::Result<()> {
//!     let listener = TcpListener::bind("0.0.0.0:80").await?;
//!     let mut disk = Disk::<u64>::open().await;
//!     loop {
//!         let (mut stream, _) = listener.accept().await?;
//!         let ticket = disk.value() + 1;
//!         disk.set(ticket);
//!         // Without this sync, a power failure could undo a ticket that a client has got.
//!         disk.sync().await;
//!         // The write fails if the client has given up.
//!         _ = stream.write_u64(ticket).await;
//!     }
//! }
//!
//! async fn take_ticket() -> io::Result<u64> {
//!     let mut stream = TcpStream::connect("server:80").await?;
//!     stream.read_u64().await
//! }
//!
//! // The test calls this node with `()`, and the node replies with a ticket.
//! async fn client(node: Node<(), (), u64>) {
//!     loop {
//!         let ((), caller) = node.next_call().await;
//!         if let Ok(Ok(ticket)) = timeout(Duration::from_millis(300), take_ticket()).await {
//!             caller.reply(ticket);
//!         }
//!     }
//! }
//!
//! # /*
//! #[test]
//! # */
//! fn tickets_are_unique() {
//!     Tokio::of_kind("client", 2, client)
//!         .tokio_kind("server", 1, server)
//!         .local_clients(|_| ())
//!         .reply_invariant("tickets differ", BTreeSet::new(), |seen, _, n| seen.insert(*n))
//!         .serves_within(Span::secs(5))
//!         .assert_holds(0..20);
//! }
//! # tickets_are_unique();
//! # }
//! ```
//!
//! # Setup
//!
//! Add the crate to your `Cargo.toml`. Its prelude exports `tokio` and `tracing`, so a first test needs no other crate.
//!
//! ```toml
//! [dev-dependencies]
//! interregnum-tokio = "0.1"
//! ```
//!
//! The seed can decide the order in `select!` only with tokio's unstable features. Enable them in `.cargo/config.toml`:
//!
//! ```toml
//! [build]
//! rustflags = ["--cfg", "tokio_unstable"]
//! ```
//!
//! # When a test fails
//!
//! A run fails if it violates a property, if a task panics, or if the function of a node returns an error. The test
//! then reduces that run to the faults that the failure needs, and panics. The message shows what each program read,
//! wrote and logged. It also has the path of an HTML report, and a command that reproduces the run, such as
//! `INTERREGNUM_SEED=0x5 cargo test tickets_are_unique`.
//!
//! # Where to go next
//!
//! - [`Tokio::nodes`] and [`Tokio::of_kind`] begin a test. They return a
//!   [`Simulation`](interregnum_testkit::Simulation), which has the methods for properties, clients and faults.
//! - A program talks to the test through its [`Node`]. Files are not simulated, so it keeps durable data on a [`Disk`].
//! - In the repository, `docs/tokio.md` is the guide. It also lists what a program cannot do in a test.
//! - To test a program that needs real files or child processes, use `interregnum-linux`.
//!
//! # For contributors
//!
//! Each life of a node is a runtime on one thread, inside an ordinary machine. The test binary defines the functions of
//! the C library for clocks, random bytes, sockets and threads. During a step of a node, they reach that node's world.
//!
//! | module | holds |
//! | --- | --- |
//! | `simulation`, `node`, `disk`, `store` | what tests and programs call |
//! | `machine`, `notes` | the steps of a runtime, and the notes in the result of a run |
//! | `isolation`, `run`, `cleanup` | the thread of a run, what other threads know of it, and its destructors |
//! | `threads`, `panics`, `logs`, `log_records` | the threads of programs, their panics, their `tracing` events, and the records of `log` |
//! | `spans`, `tasks` | what tokio reports of its tasks, and where they wait in a hang |
//! | `c_library` | the replaced functions, and all unsafe code |
//! | `world`, `packet`, `property_clocks` | what those functions reach; the sockets are those of `interregnum-net` |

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
mod notes;
mod packet;
mod panics;
mod property_clocks;
mod run;
mod simulation;
mod spans;
mod step_timer;
#[cfg(feature = "object_store")]
mod store;
mod tasks;
mod threads;
mod world;

pub use disk::Disk;
pub use interregnum_assertions::{always, has_bug, rarely, sometimes};
pub use machine::{Program, Shown, Tokio};
pub use node::{Mailbox, Node, Responder};
pub use packet::Packet;
pub use simulation::{AsyncMain, TokioKinds};

/// All names that a test of a program needs, in one `use`.
pub mod prelude {
    pub use crate::{
        Disk, Mailbox, Node, Responder, Tokio, TokioKinds, always, has_bug, rarely, sometimes,
    };
    pub use interregnum_testkit::prelude::*;
    pub use {tokio, tracing};
}
