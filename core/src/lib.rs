//! The interface for protocols that are pure state machines, and seven such protocols.
//!
//! A [`Machine`] receives [`Input`]s, reads clocks and random numbers through its [`Context`], and answers with
//! [`Effect`]s. A host carries out the effects. Hosts are the simulator, the exhaustive search, tests and real computers.
//! This crate is `no_std`: it has no sockets, files, clocks, threads, async functions, logging or randomness of its own.
//!
//! **Example.** This machine adds up the numbers that clients send. It answers only when the sum is durable, so no
//! acknowledged number is lost.
//!
//! ```
//! use interregnum_core::*;
//!
//! /// The sum of all numbers.
//! #[derive(Debug)]
//! struct Sum(u64);
//!
//! const PLACE: DiskPlace = DiskPlace::local(0, 0);
//!
//! #[machine]
//! impl Machine for Sum {
//!     type Record = u64;
//!     /// The call to answer after the sync, and the answer.
//!     type Ticket = (CallId, u64);
//!     type Call = u64;
//!     type Reply = u64;
//!
//!     fn boot(_: &(), image: &DiskImage<u64>, _: &mut Context<'_, Self>) -> Self {
//!         Self(image.record(PLACE).copied().unwrap_or(0))
//!     }
//!
//!     fn step(&mut self, _: &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
//!         match input {
//!             Input::Call { id, call } => {
//!                 self.0 += call;
//!                 cx.write(PLACE, self.0);
//!                 cx.sync(PLACE.volume, (id, self.0));
//!             }
//!             Input::Disk { ticket: (id, sum), outcome: DiskOutcome::Synced } => cx.reply(id, sum),
//!             Input::Disk { outcome: DiskOutcome::Failed(_), .. } => cx.halt("a sync failed"),
//!             _ => {}
//!         }
//!     }
//! }
//! ```
//!
//! # The interface
//!
//! | modules | content |
//! | --- | --- |
//! | [`mod@machine`] | the trait, its inputs and its effects; begin here |
//! | [`id`], [`time`] | nodes, processes and client calls; durations, deadlines and clock readings |
//! | [`disk`] | records on disks, and when they are durable |
//! | [`fingerprint`] | hashes of states and runs, the same on every computer |
//! | [`explore`], [`networked`] | help for exhaustive searches |
//! | `encoded`, `recorded` | machines on real computers; both need the feature `serde` |
//!
//! # Building blocks
//!
//! | modules | content |
//! | --- | --- |
//! | [`storage`] | a durable value and a durable log; most machines need nothing else of their disks |
//! | [`store`] | the messages of an object store |
//! | [`copies`], [`starts`] | a record in two copies; the number of a node's starts |
//! | [`reply_count`] | counts the replies of distinct nodes, for majorities |
//! | [`layers`], [`mixed`] | machines inside other machines; a different machine on each node |
//! | [`consensus`], [`kv`] | replicated applications, and a small one for tests |
//!
//! # Protocols
//!
//! Each has a feature of its name, such as `disk-paxos`, which is on by default. With `default-features = false`, a
//! protocol of your own compiles none of them.
//!
//! | modules | content |
//! | --- | --- |
//! | `paxos`, `disk_paxos`, `register` | agreement on a log, on single proposals, and on the content of blocks |
//! | `paxos_lease`, `election`, `leadership` | leases for one resource, for numbered periods, for many roles |
//! | `recovery` | a common earlier state for the programs of a parallel job after a fault |

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
// The derive macro refers to this crate by its external name, also inside the crate.
extern crate self as interregnum_core;

#[macro_use]
mod format;
#[cfg(any(feature = "election", feature = "paxos"))]
mod giving_way;
mod hex_dump;
#[cfg(any(feature = "disk-paxos", feature = "paxos"))]
mod recent_peak;

// The interface.
pub mod activity;
#[doc(hidden)]
pub mod behaviour;
pub mod disk;
#[cfg(feature = "serde")]
pub mod encoded;
pub mod explore;
pub mod fingerprint;
pub mod id;
pub mod machine;
pub mod networked;
#[cfg(feature = "serde")]
pub mod recorded;
pub mod time;

// Building blocks.
pub mod consensus;
pub mod copies;
pub mod kv;
pub mod layers;
pub mod mixed;
pub mod reply_count;
pub mod starts;
pub mod storage;
pub mod store;

// Protocols.
#[cfg(feature = "disk-paxos")]
#[doc(hidden)]
pub mod disk_paxos;
#[cfg(feature = "election")]
#[doc(hidden)]
pub mod election;
#[cfg(feature = "leadership")]
#[doc(hidden)]
pub mod leadership;
#[cfg(feature = "paxos")]
#[doc(hidden)]
pub mod paxos;
#[cfg(feature = "paxos-lease")]
#[doc(hidden)]
pub mod paxos_lease;
#[cfg(feature = "recovery")]
#[doc(hidden)]
pub mod recovery;
#[cfg(feature = "register")]
#[doc(hidden)]
pub mod register;

pub use activity::{Activity, Awaited, FileActivity, Link, LogLevel, WaitingTask};
pub use disk::{
    DiskError, DiskImage, DiskPlace, DiskSlot, FileOperation, RecordRange, SlotContent, Volume,
};
pub use explore::{Explorable, PendingMessage, PossibleEvents};
pub use fingerprint::{Fingerprint, FingerprintHasher, HashedByDebug, StableHash};
pub use hex_dump::{HexDump, ShortBytes};
pub use id::{CallId, Life, NodeId, NodeMap, NodePart, NodeSet, ProcessId};
pub use interregnum_derive::{StableHash, machine};
pub use layers::{Contains, LayerHost, Layered, Layers};
pub use machine::{
    AddressChanges, Assertion, Context, DiskOutcome, Effect, HaltReason, Host, Input, Machine,
    MachineData, Never, OpaqueValue, Preview, ThreadRests, Window,
};
pub use mixed::Mixed;
pub use networked::{Networked, SharesDisks};
pub use reply_count::ReplyCount;
pub use storage::{Storage, Stored};
pub use time::{ClockRate, Deadline, LocalTime, Ppm, Span, WallTime};

/// The names that the author of a machine needs.
pub mod prelude {
    pub use crate::{CallId, Life, NodeId, NodeMap, NodePart, NodeSet, ProcessId};
    pub use crate::{ClockRate, Deadline, LocalTime, Ppm, Span, WallTime};
    pub use crate::{Contains, Layered, Layers, Mixed, ReplyCount, Storage, Stored};
    pub use crate::{Context, HaltReason, Input, Machine, MachineData, Never, Window, machine};
    pub use crate::{
        DiskError, DiskImage, DiskOutcome, DiskPlace, DiskSlot, RecordRange, SlotContent, Volume,
    };
    pub use crate::{Explorable, PendingMessage, PossibleEvents};
    pub use crate::{Fingerprint, FingerprintHasher, HashedByDebug, StableHash};
}
