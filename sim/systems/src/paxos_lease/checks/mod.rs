//! The checks of leases, ballots and messages, and the counters of a run.
//!
//! | module | contents |
//! | --- | --- |
//! | `leases` | events translated for the lease check: L1, L2, L3 |
//! | `ballots` | a check of the ballots in which nodes ask for the lease: L5 |
//! | `messages` | a check that each message is true when it is sent: L8 |
//! | `first_holder` | a check that a node gets the lease after the faults: a part of V10 |
//! | `pauses` | a check that pauses are short again after slowness: a part of V10 |
//! | `counts` | the counters of a run |

pub(crate) mod ballots;
pub(crate) mod counts;
pub(crate) mod first_holder;
pub(crate) mod leases;
pub(crate) mod messages;
pub(crate) mod pauses;
