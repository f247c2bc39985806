//! The checks of roles, of stores, and of the answers to users.
//!
//! | module | contents |
//! | --- | --- |
//! | `roles` | the checks of which client leads a role, and when |
//! | `users` | the checks that client processes follow the calls of users and watchers, and answer them |
//! | `evidence` | the evidence on which checks rely: members, healthy nodes and proposed changes |
//! | `forgetting` | limits the memory of checks in long runs |
//! | `stores` | checks that stores refuse former leaders: F1 |
//! | `store_disks` | checks that stores remember epochs, refuse with reason and answer: F5, F1, V18 |

pub(crate) mod evidence;
mod forgetting;
pub(crate) mod roles;
pub(crate) mod store_disks;
pub(crate) mod stores;
pub(crate) mod users;
