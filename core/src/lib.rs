//! Protocols for leader election and fault management, written as pure state machines.
//!
//! This crate is `no_std` and uses no I/O, clocks, threads or random generator of its own. A [`Machine`] receives
//! [`Input`]s, reads clocks and random numbers through its [`Context`], and answers with [`Effect`]s. A host carries
//! out the effects. Hosts are the simulator, the exhaustive search, tests and real computers.
//!
//! There are no sockets, files, async functions or logging here. The feature `serde` adds an encoding for messages and
//! records.
//!
//! | modules | content |
//! | --- | --- |
//! | [`mod@machine`] | the interface of all protocols; begin here |
//! | [`paxos`], [`disk_paxos`], [`register`] | agreement on a log, on single proposals, and on the content of blocks |
//! | [`paxos_lease`], [`election`], [`leadership`] | leases for one resource, for numbered periods, for many roles |
//! | [`recovery`] | a common earlier state for the programs of a parallel job after a fault |
//! | [`consensus`], [`kv`] | replicated applications, and a small one for tests |
//! | [`id`], [`time`] | nodes, processes and client calls; durations, deadlines and clock readings |
//! | [`reply_count`] | counts the replies of distinct nodes, for majorities |
//! | [`fingerprint`] | hashes of states and runs, the same on every computer |
//! | [`storage`] | a durable value and a durable log; most machines need nothing else of their disks |
//! | [`disk`], [`copies`], [`starts`] | records on disks, in two copies, and the number of a node's starts |
//! | [`layers`] | machines inside other machines |
//! | [`explore`], [`networked`] | help for exhaustive searches |
//! | `encoded`, `recorded` | machines on real computers; both need the feature `serde` |

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
// The derive macro refers to this crate by its external name, also inside the crate.
extern crate self as interregnum_core;

mod compat;
pub mod consensus;
pub mod copies;
pub mod disk;
pub mod disk_paxos;
pub mod election;
#[cfg(feature = "serde")]
pub mod encoded;
pub mod explore;
pub mod fingerprint;
pub mod id;
pub mod kv;
pub mod layers;
pub mod leadership;
pub mod machine;
pub mod networked;
pub mod paxos;
pub mod paxos_lease;
#[cfg(feature = "serde")]
pub mod recorded;
pub mod recovery;
pub mod register;
pub mod reply_count;
pub mod starts;
pub mod storage;
pub mod time;

pub use disk::{DiskError, DiskImage, DiskPlace, DiskSlot, RecordRange, SlotContent, Volume};
pub use explore::{Explorable, PendingMessage, PossibleEvents};
pub use fingerprint::{Fingerprint, FingerprintHasher, HashedByDebug, StableHash};
pub use id::{CallId, Life, NodeId, NodeMap, NodePart, NodeSet, ProcessId};
pub use interregnum_derive::{StableHash, machine};
pub use layers::{Contains, LayerHost, Layered, Layers};
pub use machine::{
    Assertion, Context, DiskOutcome, Effect, HaltReason, Host, Input, Machine, MachineData, Never,
    OpaqueValue, Window,
};
pub use networked::{Networked, SharesDisks};
pub use reply_count::ReplyCount;
pub use storage::{Storage, Stored};
pub use time::{ClockRate, Deadline, LocalTime, Ppm, Span, WallTime};

// Deprecated names, so that existing programs still compile.
pub use compat::root::*;
pub use compat::{fold, lens, tally};
