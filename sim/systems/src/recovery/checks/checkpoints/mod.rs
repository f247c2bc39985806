//! The checks of the states that nodes save, keep and go back to.
//!
//! | module | contents |
//! | --- | --- |
//! | `rollback` | checks the state to which the job goes back: FS5, FS6, FS12, FS19, FS22 |
//! | `abandoned_work` | checks that the job never returns to abandoned work: FS21 |
//! | `saved_states` | checks that saved states are durable on two nodes: FS13 |
//! | `kept_states` | checks that nodes keep the checkpoints of two stable states: FS24 |

pub(crate) mod abandoned_work;
pub(crate) mod kept_states;
pub(crate) mod rollback;
pub(crate) mod saved_states;
