//! The checks of why a new epoch begins, and of its members.
//!
//! | module | contents |
//! | --- | --- |
//! | `reports` | checks that reports to the log belong to their epoch: FS23 |
//! | `agreed_epochs` | checks the table of epochs with a second implementation: FS27 |
//! | `accusations` | checks that accusations and new epochs have a cause: FS16, FS28 |
//! | `recent_faults`, `lost_messages` | the possible causes: faults, and messages that `network.loss` has hit |
//! | `directors` | checks that only the elected director forms epochs: FS25 |
//! | `assignments` | checks that the ranks of lost nodes go where the settings say: FS26 |
//! | `growth` | checks that a job that has shrunk uses all healed nodes again: FL2 |
//! | `demotions` | the bound of FL2 and FL4 |
//! | `detection` | checks that the crash of a working node is noticed in time: FL3 |
//! | `separation` | checks that the copies of a checkpoint return to different groups: FL4 |

pub(crate) mod accusations;
mod agreed_epochs;
pub(crate) mod assignments;
pub(crate) mod demotions;
pub(crate) mod detection;
pub(crate) mod directors;
pub(crate) mod growth;
mod lost_messages;
mod recent_faults;
pub(crate) mod reports;
pub(crate) mod separation;
