//! Tests of the whole command. They are one program, because each program takes seconds to link.

mod audit;
mod bad_input;
mod baseline;
mod campaign_sequences;
mod changed_files;
mod command;
mod custom_systems;
mod documents;
mod examples;
mod expectations;
mod explanations;
mod explore;
mod exports;
mod file_names;
mod findings;
mod first_scenario;
mod fixtures;
mod fuzz;
mod installed;
mod interrupted;
mod kept_failures;
mod live;
mod measures;
mod memory;
mod new;
mod pipeline;
mod planning;
mod process;
mod programs;
mod questions;
mod report;
mod schema;
mod self_test;
mod service_table;
mod stored_data;
mod stories;
mod support;
#[path = "toy/toy_system.rs"]
mod toy_system;
// The transcripts show the default features. With `wasi`, the help has more options, and there is one more system.
#[cfg(not(feature = "wasi"))]
mod transcripts;
mod true_stories;
mod usage;
mod verdicts;
mod wasi;
