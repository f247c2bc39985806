//! A real program as a node of a test: everything between the kernel and the user.
//!
//! | module | holds |
//! | --- | --- |
//! | `description` | what a user says about a program, and how that becomes the start of one life |
//! | `life` | the machine that runs a program, and the state that outlasts its lives |
//! | `logs` | what programs print, and the folder with the logs and files of a failed run |
//! | `checks` | the properties of programs; they can read the state of a run, but cannot change it |
//! | `simulation` | the `Simulation` that runs programs in a Rust test |
//! | `system` | the file of `--programs`, which the command turns into such a `Simulation` |

mod checks;
mod description;
mod life;
mod logs;
mod simulation;
mod system;

pub use description::program::{Program, ProgramOfEachNode};
pub use life::machine::Process;
pub use logs::lines::Line;
pub use simulation::{ProgramKinds, ProgramLines};
pub use system::{FileWatch, Programs};
