//! Turns the results of runs into reports.
//!
//! ```text
//! Outcome + Judgement -> RunRecord -> json::RunDocument          every run, streamed, nothing kept
//!                             \---> ScenarioSummary -> terminal  tables for people
//!                                                 |--> html      pages that explain the runs
//!                                                 |--> junit     test cases for pipelines
//!                                                 \--> github    a step summary and annotations
//! ```
//! `model` has the tables and sentences that the terminal, pages and GitHub share. Summaries and audits are plain data and are stored as JSON. [`documents`] makes all other files of a report from
//! them. This crate knows no protocol and decides nothing: verdicts come from `interregnum_sim`.
//!
//! This crate uses no files, no terminal and no clock. Every function returns text or writes to a given writer.

#![forbid(unsafe_code)]

pub mod audit;
mod bars;
pub mod compare;
mod compat;
pub mod diagnostic;
pub mod documents;
pub mod doubts;
pub mod explanation;
pub mod explore;
pub mod export;
mod formatting;
pub mod fuzz;
pub mod github;
pub mod html;
pub mod json;
pub mod junit;
mod kept_run;
pub mod listing;
mod model;
mod reasons;
mod report_file;
mod run_record;
pub mod schema;
mod size_limits;
pub mod stored;
mod summary;
pub mod terminal;
#[cfg(test)]
mod test_data;
mod trace_names;
pub mod vocabulary;

pub use formatting::{format_count, format_number, format_time, printable, shell_quoted};
pub use kept_run::{KeptRun, ShrunkScenario};
pub use run_record::{RunRecord, ScenarioInfo};
pub use summary::{CaveatSum, FaultSum, PropertySum, RunLine, ScenarioSummary};

pub use compat::root::*;
