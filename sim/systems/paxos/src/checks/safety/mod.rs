//! The checks of the properties that must hold under all faults.
//!
//! | module | contents |
//! | --- | --- |
//! | `acceptors`, `ballots`, `retention` | checks of promises, ballots and disks: A1, A3, A4, A6 |
//! | `claims`, `states`, `answers` | checks of entries treated as chosen, states and answers: A2, A5, A7, A8, A9 |
//! | `leases` | events translated for the lease check: L1, L2, L3 |
//! | `sequential_map` | the map that clients must not be able to tell the service from: A9 |

pub(crate) mod acceptors;
pub(crate) mod answers;
pub(crate) mod ballots;
pub(crate) mod claims;
pub(crate) mod leases;
pub(crate) mod retention;
pub(crate) mod sequential_map;
pub(crate) mod states;
