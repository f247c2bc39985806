//! The field `rare_paths` of a scenario.

use crate::Scenario;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// The calls of `rarely` that can be true in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected `true`, `false` or a list with the names of rare paths")]
#[non_exhaustive]
pub enum RarePaths {
    /// If true, each seed turns on some of the names. If false, all are off.
    Drawn(bool),
    /// The names that are on with every seed.
    Listed(Vec<String>),
}

impl JsonSchema for RarePaths {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "RarePaths".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["array", "boolean"], "items": { "type": "string" } })
    }
}

impl Scenario {
    /// Returns the field `rare_paths`, or its default: seeds draw the rare paths if they draw faults.
    #[must_use]
    pub fn rare_paths(&self) -> RarePaths {
        self.rare_paths.clone().unwrap_or(RarePaths::Drawn(self.chaos.is_some()))
    }

    /// Sets the field `rare_paths`. A value that says what the default says is left out, so that it does not change the hash.
    pub fn set_rare_paths(&mut self, paths: RarePaths) {
        let is_empty = paths == RarePaths::Listed(Vec::new());
        let paths = if is_empty { RarePaths::Drawn(false) } else { paths };
        self.rare_paths = (paths != RarePaths::Drawn(self.chaos.is_some())).then_some(paths);
    }
}
