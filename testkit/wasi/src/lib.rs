//! The system `wasi`: each node is a WebAssembly module that reads and prints Maelstrom's lines of JSON.
//!
//! A module reaches only what this crate gives it, so it is as deterministic as a machine in Rust.
//!
//! | module | holds |
//! | --- | --- |
//! | `module` | reads and checks a module, and runs an instance until it waits |
//! | `os` | the calls of WASI preview 1: clocks, standard streams, limits, and files on the simulated disk |
//! | `node` | the machine: turns inputs into lines, and lines into effects |
//! | `checks` | the properties of modules; those of the lines and workloads are in `interregnum-workloads` |
//! | `system` | settings and faults |

#![cfg(feature = "engine")]

mod checks;
mod module;
mod node;
mod os;
mod system;

pub use module::Module;
pub use system::register;
