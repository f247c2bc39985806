//! The history of the log according to durable records, against which nodes are judged.
//!
//! | module | contents |
//! | --- | --- |
//! | `ledger`, `slot_evidence` | the chosen entries, derived from durable records alone |
//! | `reference` | the state that results from the chosen entries |
//! | `losses` | the records that faults destroyed |

pub(crate) mod ledger;
pub(crate) mod losses;
pub(crate) mod reference;
pub(crate) mod slot_evidence;
