//! Deterministic simulation of clusters of [`interregnum_core::Machine`]s.
//!
//! To test a protocol, begin with the crate `interregnum-testkit`. For more than it offers, implement
//! [`System`](system::System); `interregnum new --template leader` writes an example.
//!
//! Each module imports only from those above it in this list:
//!
//! | module | content |
//! | --- | --- |
//! | [`scenario`] | the format of scenario files |
//! | `files` | the file system of real programs and modules, and its losses in a power failure |
//! | [`cluster`] | nodes, links, disks and clocks, and the events that happen to them |
//! | [`check`] | properties, and shared checks |
//! | [`system`] | the trait [`System`](system::System), which each protocol implements |
//! | `measure` | the numbers of a run that users read and limit |
//! | `liveness` | the judge of service |
//! | `plan` | the faults and options that a seed chooses before its run |
//! | [`record`] | what has happened in a run, for traces and stories |
//! | [`outcome`] | the result of a run as plain data, and its verdict |
//! | [`run`] | the loop of one run: virtual time, faults, the calm phase |
//! | [`explore`] | every order of events within bounds |
//! | [`registry`] | systems behind one interface, and the loading of scenario files |
//! | [`campaign`] | many runs: planted bugs, fuzzing, the reduction of failures |

#![forbid(unsafe_code)]

pub mod campaign;
pub mod check;
pub mod cluster;
pub mod explore;
#[doc(hidden)]
pub mod files;
mod liveness;
#[doc(hidden)]
pub mod measure;
pub mod outcome;
mod plan;
pub mod prelude;
#[doc(hidden)]
pub mod record;
pub mod registry;
#[doc(hidden)]
pub mod run;
pub mod system;

pub use interregnum_scenario as scenario;
