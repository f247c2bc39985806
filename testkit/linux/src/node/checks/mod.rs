//! The properties of programs. A check gets the state of a run from `read_run`, and so cannot change it.
//!
//! | module | holds |
//! | --- | --- |
//! | `supervisor` | fails a run after an exit, and passes lines on to the logs |
//! | `recovery` | the part of that check that requires healed servers to be ready again |
//! | `lines`, `unique_role`, `required_role`, `commands` | the checks that users bring without Rust |
//! | `operations` | the check that a storage engine keeps what it has acknowledged |
//! | `coverage` | whether anything has checked the servers |

pub(crate) mod commands;
pub(crate) mod coverage;
pub(crate) mod lines;
pub(crate) mod operations;
mod recovery;
pub(crate) mod required_role;
pub(crate) mod supervisor;
pub(crate) mod unique_role;
