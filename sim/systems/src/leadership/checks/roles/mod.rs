//! The checks of which client leads a role, and when.
//!
//! | module | contents |
//! | --- | --- |
//! | `leaders` | checks that a role has one leader at a time: SI1, SI2, SI3 |
//! | `role_liveness` | checks that a role gets a leader after faults: V2 |
//! | `role_table` | checks that the log decides who leads, and that healthy nodes take part: SI8, V15, V16, V17, V22, V23 |
//! | `waits` | the waits of a liveness property, and those that have put it to the test |
//! | `expected_roles` | the table of roles that follows from the agreed changes |
//! | `home_moves` | checks when roles move back to their home nodes: V4 |
//! | `release` | checks that ended and unwilling leaders free their roles: SI4 |
//! | `priorities` | checks that the client with the highest priority is elected: V14 |
//! | `leader_notices` | checks what services tell leaders, and which sessions they ask for: SI10, SI11, SI12, SI13 |
//! | `leader_terms` | the terms of all leaders, for reports |
//! | `role_demand` | the roles that users want, for the measures |

mod expected_roles;
pub(crate) mod home_moves;
pub(crate) mod leader_notices;
mod leader_terms;
pub(crate) mod leaders;
pub(crate) mod priorities;
pub(crate) mod release;
pub(crate) mod role_demand;
mod role_liveness;
pub(crate) mod role_table;
mod waits;

use interregnum_core::Deadline;
use interregnum_core::leadership::{Epoch, RoleId};

/// The right to lead a role in an epoch, until a deadline.
#[derive(Clone, Copy)]
struct Grant {
    role: RoleId,
    epoch: Epoch,
    deadline: Deadline,
}
