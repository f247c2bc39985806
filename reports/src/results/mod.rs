//! The results of commands, as plain data that is stored as JSON.

pub mod audit;
pub mod caveats;
pub(crate) mod distribution;
pub mod doubts;
pub mod fuzz;
pub mod json;
pub(crate) mod run_record;
pub mod schema;
pub mod stored;
pub(crate) mod summary;
