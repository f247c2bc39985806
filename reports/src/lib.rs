//! Turns the results of runs into reports.
//!
//! | folder | content; each imports only from those above it |
//! | --- | --- |
//! | `story` | the moments of one run, and the words for values, nodes and faults |
//! | `steps` | the steps in a trace, and the words for them |
//! | `failure` | explains one failed run |
//! | `inspection` | answers a question about one run |
//! | `results` | the sums of many runs, as plain data that is stored as JSON |
//! | `tables` | the tables and sentences that the formats share |
//! | `formats` | lays all that out: terminal, pages, JUnit, GitHub, traces |
//!
//! This crate knows no protocol, makes no run, decides no verdict, and uses no files and no terminal. Without the feature `command`, it
//! has only what a failed test needs.

#![forbid(unsafe_code)]

pub mod failure;
mod formats;
mod formatting;
pub mod inspection;
mod migration;
mod results;
mod steps;
mod story;
mod tables;
#[cfg(test)]
mod test_data;

pub use failure::explanation;
pub use failure::kept_run::{KeptRun, ReducedScenario};
#[cfg(feature = "command")]
pub use formats::{compare, diagnostic, explore, junit, listing, vocabulary};
pub use formats::{documents, export, github, html, terminal};
pub use formatting::{format_count, format_number, format_time, printable, shell_quoted};
pub use results::distribution::{Distributions, Sample};
pub use results::run_record::{RunRecord, ScenarioInfo};
pub use results::summary::{FaultSum, PropertySum, RunLine, ScenarioSummary};
pub use results::{audit, caveats, doubts, fuzz, json, schema, stored};
pub use tables::baseline::Baseline;
