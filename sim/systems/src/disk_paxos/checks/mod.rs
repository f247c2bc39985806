//! The checks of blocks on the disks, of decisions, and of the answers to clients.
//!
//! | module | contents |
//! | --- | --- |
//! | `decisions` | a check of the decisions that processors report: K2, K6 |
//! | `blocks` | a check of the blocks that processors write to the disks: K3, K4, K5 |
//! | `committed_values` | a check that a decision is on a majority of the disks: K8 |
//! | `phases` | a check that phase 2 follows from phase 1: K12 |
//! | `good_copies` | a check that a good copy of each block remains: K10, K11 |
//! | `latest_answers` | a check of answers about the latest decision: K7 |
//! | `recorded_decisions` | a check that processors record their decisions on all disks: K9 |
//! | `calls` | a check that clients get the decisions that they asked for: K6 |
//! | `recent_instances` | the instances that checks remember |

pub(crate) mod blocks;
pub(crate) mod calls;
pub(crate) mod committed_values;
pub(crate) mod decisions;
pub(crate) mod good_copies;
pub(crate) mod latest_answers;
pub(crate) mod phases;
pub(crate) mod recent_instances;
pub(crate) mod recorded_decisions;
