//! The checks of the steps and results of the job.
//!
//! | module | contents |
//! | --- | --- |
//! | `lockstep` | checks that only one epoch goes on, with one history: FS4, FS5, FS20 |
//! | `results`, `plain_training` | compares the results with those of a plain loop: FS11 |
//! | `idle_programs` | checks that programs are idle during a recovery: FS14 |
//! | `progress` | checks that the job goes on after the faults: FL1 |

pub(crate) mod idle_programs;
pub(crate) mod lockstep;
mod plain_training;
pub(crate) mod progress;
pub(crate) mod results;
