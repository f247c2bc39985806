//! The checks that the cluster recovers after the faults.
//!
//! | module | contents |
//! | --- | --- |
//! | `progress`, `catch_up` | checks of recovery after the faults: V1, V7 |
//! | `slow_leader` | a check that a slow leader is replaced: a part of V1 |

pub(crate) mod catch_up;
pub(crate) mod progress;
pub(crate) mod slow_leader;
