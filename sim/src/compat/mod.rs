//! Deprecated names of public items, one module per module that they belong to.
//!
//! Each module of the crate exports its own former names from here, so that every old path goes on working.

pub(crate) mod campaign;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod explore;
pub(crate) mod registry;
pub(crate) mod run;
pub(crate) mod system;
