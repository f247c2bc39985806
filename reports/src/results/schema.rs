//! Generates the JSON Schemas of the documents that `run`, `audit` and `fuzz` write.
//!
//! Objects may contain further fields, because later versions add fields but never rename them.

use super::{audit, fuzz, json, run_record};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema};

/// The results of `interregnum run`.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "the document is written run by run and never held")]
struct Results<'a> {
    /// The version of the document format.
    version: u32,
    /// The name of the command, `run`.
    command: &'a str,
    /// The version of the program that wrote the document.
    of: &'a str,
    /// The runs, ordered by scenario and seed.
    runs: Vec<run_record::JsonRun<'a>>,
    /// The scenarios, with sums of their runs.
    scenarios: Vec<json::ScenarioEntry<'a>>,
    /// True if the command was stopped early, so that runs may be missing.
    interrupted: bool,
    /// An error of the simulator itself.
    error: Option<&'a str>,
    /// The verdict on all scenarios.
    verdict: json::CommandVerdict,
}

/// Returns the schema of the results of `run`.
#[must_use]
pub fn results() -> Schema {
    schema_of::<Results<'_>>()
}

/// Returns the schema of the results of `audit`.
#[must_use]
pub fn audit() -> Schema {
    schema_of::<audit::AuditDocument>()
}

/// Returns the schema of the results of `fuzz`.
#[must_use]
pub fn fuzz() -> Schema {
    schema_of::<fuzz::CampaignDocument<'_>>()
}

fn schema_of<T: JsonSchema>() -> Schema {
    SchemaSettings::draft2020_12().for_serialize().into_generator().into_root_schema_for::<T>()
}
