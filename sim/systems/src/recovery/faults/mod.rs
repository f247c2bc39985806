//! The targets of faults, and the nodes that the job needs in spite of them.
//!
//! | module | contents |
//! | --- | --- |
//! | `needed_nodes` | the nodes that the job needs in order to go on |
//! | `targets` | the classes of messages and records, and the points at which faults can begin |

pub(crate) mod needed_nodes;
pub(crate) mod targets;
