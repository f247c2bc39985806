//! A real program as a node of a test: everything between the kernel and the user.
//!
//! | module | holds |
//! | --- | --- |
//! | `program`, `simulation` | the description of programs, and the `Simulation` that runs them |
//! | `system` | the file of `--programs`, which the command turns into such a `Simulation` |
//! | `template`, `location`, `installation` | turn the description of a program into the start of one life |
//! | `preparation`, `start_order` | what comes before the first start of a program |
//! | `machine` | the steps of a kernel, and the end of its program |
//! | `client` | the requests and replies of a program that serves a workload |
//! | `lines`, `facts` | what a program prints, and what its machine reports |
//! | `line_checks`, `commands` | the checks that users bring without Rust |
//! | `assertions` | the assertions that a program makes with an SDK of Antithesis |
//! | `supervisor` | the check that fails a run after an exit, and passes lines on to logs |
//! | `recovery` | the part of that check that requires healed servers to be ready again |
//! | `operations` | the check that a storage engine keeps what it has acknowledged |
//! | `time_shares` | where the processor time of a run goes |
//! | `run`, `evidence` | what outlasts the lives of a run, and the folder with its logs and files |

mod assertions;
mod client;
mod commands;
mod container;
mod evidence;
mod facts;
mod file_activities;
mod installation;
mod last_lines;
mod line_checks;
mod lines;
mod location;
mod machine;
mod operations;
mod preparation;
mod program;
mod recovery;
mod run;
mod simulation;
mod start_order;
mod supervisor;
mod system;
mod template;
mod time_shares;

pub use lines::Line;
pub use machine::Process;
pub use program::{Program, ProgramOfEachNode};
pub use simulation::{ProgramKinds, ProgramLines};
pub use system::Programs;
