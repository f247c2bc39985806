//! The checks of bricks, timestamps and calls, and the counters of a run.
//!
//! | module | contents |
//! | --- | --- |
//! | `sequential_blocks` | the sequential object that clients must not be able to tell the blocks from: RI1, RI2 |
//! | `timestamps` | a check that each timestamp belongs to one value: RI3, RI4 |
//! | `bricks` | a check of the durable records on bricks: RI5, RI6 |
//! | `brick_answers` | a check of the answers of bricks, and of the values that clients read: RI7, RI8 |
//! | `good_copies` | a check that a good copy of each block remains: RI9 |
//! | `calls` | a check that every call is answered in time: V12 |
//! | `counts` | the counters of a run |

pub(crate) mod brick_answers;
pub(crate) mod bricks;
pub(crate) mod calls;
pub(crate) mod counts;
mod good_copies;
pub(crate) mod sequential_blocks;
pub(crate) mod timestamps;

// The tests compile `timestamps` in another crate, so it takes the properties from its parent module.
use crate::register::properties;
