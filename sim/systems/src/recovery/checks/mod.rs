//! The checks of epochs, of checkpoints, and of the work of the job.
//!
//! | module | contents |
//! | --- | --- |
//! | `epochs` | the checks of why a new epoch begins, and of its members |
//! | `checkpoints` | the checks of the states that nodes save, keep and go back to |
//! | `job` | the checks of the steps and results of the job |
//! | `measurements` | the counters, tables and curves for reports, and formulas to compare them with |
//! | `evidence` | the members of each epoch according to durable records, used by most checks |

pub(crate) mod checkpoints;
pub(crate) mod epochs;
pub(crate) mod evidence;
pub(crate) mod job;
pub(crate) mod measurements;
