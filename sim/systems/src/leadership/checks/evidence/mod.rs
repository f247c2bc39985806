//! The evidence on which checks rely: members, healthy nodes and proposed changes.
//!
//! | module | contents |
//! | --- | --- |
//! | `proposals` | the changes that services propose, as evidence |
//! | `members` | the members, as the disks show them |
//! | `healthy_nodes` | the nodes whose clients must be served while faults last |
//! | `service_restarts` | the services that restart while nothing else is disturbed |

pub(crate) mod healthy_nodes;
pub(crate) mod members;
pub(crate) mod proposals;
pub(crate) mod service_restarts;
