//! The checks of one log with fixed members.
//!
//! | module | contents |
//! | --- | --- |
//! | `history` | the history of the log according to durable records, against which nodes are judged |
//! | `safety` | the checks of the properties that must hold under all faults |
//! | `liveness` | the checks that the cluster recovers after the faults |
//! | `missing_facts` | a check for facts that a node should have reported about itself |
//! | `paxos_check`, `property_judge` | the check that combines the judges of all properties |
//! | `uncounted_acceptances` | the acceptances that are on a disk but do not count yet |

mod history;
pub(crate) mod liveness;
pub(crate) mod missing_facts;
pub(crate) mod paxos_check;
pub(crate) mod property_judge;
pub(crate) mod safety;
mod uncounted_acceptances;
