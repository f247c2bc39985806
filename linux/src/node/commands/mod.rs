//! The executables that a user brings as checks, as load, and as the tasks of an operator.
//!
//! | module | holds |
//! | --- | --- |
//! | `folder` | finds them, and describes them for a `Program` |
//! | `agenda` | the stages of a run, and the commands that may run beside each other |
//! | `runner` | starts and ends them in one life of a node |
//! | `check` | judges their statuses |
//!
//! The simulator chooses the times of drivers and of `anytime_` commands, because it plans and reduces them like faults.

mod agenda;
mod check;
mod folder;
mod runner;

pub(super) use agenda::Agenda;
pub(super) use check::CommandCheck;
pub(super) use folder::{COMMANDS_KIND, Commands};
pub(super) use runner::Runner;
