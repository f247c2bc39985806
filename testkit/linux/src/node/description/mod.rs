//! What a user says about a program, and how that becomes the start of one life.
//!
//! | module | holds |
//! | --- | --- |
//! | `program` | `Program`, and its basic methods |
//! | `container` | the root folder, the user and the working folder |
//! | `commands` | the folder of commands |
//! | `line_rules` | the forbidden lines, and the roles that are unique or required |
//! | `preparation`, `start_order` | what comes before the first start |
//! | `template`, `location`, `installation` | the placeholders, the binary, and the result that each life begins with |

pub(crate) mod commands;
pub(crate) mod container;
pub(crate) mod exemptions;
pub(crate) mod installation;
mod line_rules;
pub(crate) mod location;
pub(crate) mod pattern;
mod preparation;
pub(crate) mod program;
mod start_order;
pub(crate) mod template;
