//! The machine that runs a program, and the state that outlasts its lives. Only this module can change that state.
//!
//! | module | holds |
//! | --- | --- |
//! | `machine` | one life of a node, and its steps |
//! | `launch`, `readiness`, `endings` | the beginning of a life, the time until its program is ready, and its end |
//! | `outputs`, `facts`, `file_activities` | what a kernel does, and how the simulator learns of it |
//! | `client` | the requests and replies of a program that serves a workload |
//! | `commands` | the start and the end of the commands of users |
//! | `assertions` | the assertions that a program makes with an SDK of Antithesis |
//! | `mixed` | the programs among nodes of other kinds |
//! | `run` | the state of the whole run |
//! | `support` | the answers to the run loop of the simulator |

pub(crate) mod assertions;
pub(crate) mod client;
mod commands;
mod endings;
pub(crate) mod facts;
mod file_activities;
mod launch;
pub(crate) mod machine;
pub(crate) mod mixed;
mod outputs;
mod readiness;
mod roles;
pub(crate) mod run;
pub(crate) mod support;
