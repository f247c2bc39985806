//! The targets of faults, and the effects of damaged disks.
//!
//! | module | contents |
//! | --- | --- |
//! | `damage` | the effects of damaged disks on which nodes may vote |
//! | `targets` | classes of messages, kinds of records, and seams (moments at which a fault can begin) |

pub(crate) mod damage;
pub(crate) mod targets;
