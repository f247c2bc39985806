//! The counters, tables and curves for reports, and formulas to compare them with.
//!
//! | module | contents |
//! | --- | --- |
//! | `job_progress` | the facts from which the simulator computes the measures of the job |
//! | `recovery_counts`, `recoveries` | the counters, and a table of all recoveries for reports |
//! | `waits` | the nodes for which the job had to wait, and why |
//! | `slowest_rank` | the rank that holds up the others |
//! | `roles` | the leaders of the director's role and of further roles |
//! | `training` | the curve of the trained model's error |
//! | `checkpoint_interval`, `formulas` | formulas for planning a job, and measured values to compare with them |

mod checkpoint_interval;
pub(crate) mod formulas;
mod job_progress;
mod recoveries;
pub(crate) mod recovery_counts;
pub(crate) mod roles;
pub(crate) mod slowest_rank;
pub(crate) mod training;
pub(crate) mod waits;
