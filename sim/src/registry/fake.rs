//! A system for tests. It has no cluster, and its outcomes are a function of the seed.

use crate::check::{PlantedBug, Property, PropertyKind};
use crate::outcome::{Observed, Outcome, undeployable_outcome};
use crate::record::trace::Recorder;
use crate::registry::{AnySystem, PreparedScenario, Registry};
use crate::scenario::{Mistake, Scenario, decode_settings};
use crate::system::Description;
use interregnum_core::Fingerprint;
use schemars::{JsonSchema, Schema, schema_for};
use serde::Deserialize;

/// A prepared scenario whose outcome is a function of the seed.
pub(crate) struct FakeScenario(pub(crate) fn(u64) -> Outcome);

impl PreparedScenario for FakeScenario {
    fn run(&self, seed: u64) -> Outcome {
        self.0(seed)
    }

    fn trace(&self, seed: u64, _: &mut dyn Recorder) -> Outcome {
        self.0(seed)
    }
}

/// Returns the outcome of a run without any events.
pub(crate) fn empty_outcome(seed: u64) -> Outcome {
    let observed = Observed::Held;
    let fingerprint = Fingerprint::of(&seed);
    Outcome { observed, fingerprint, ..undeployable_outcome(seed, &[]) }
}

/// Settings with a nested type, so that their schema has definitions.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Settings {
    lease: crate::scenario::Duration,
    batch: Batch,
}

impl Default for Settings {
    fn default() -> Self {
        Self { lease: "2s".parse().unwrap(), batch: Batch { most: 1 } }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Batch {
    most: u32,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Workload {
    clients: u8,
}

pub(crate) struct FakeSystem;

impl AnySystem for FakeSystem {
    fn description(&self) -> Description<'_> {
        Description {
            wrong_argument: |_, _, _| None,
            message_classes: &["promise", "accepted"],
            seams: &["promise-sent"],
            counters: &["leader_changes"],
            ..Description::default()
        }
    }

    fn id(&self) -> &'static str {
        "fake"
    }

    fn about(&self) -> &'static str {
        "Answers for tests"
    }

    fn settings_schema(&self) -> Schema {
        schema_for!(Settings)
    }

    fn workload_schema(&self) -> Schema {
        schema_for!(Workload)
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["leader", "follower", "holder"]
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        const {
            &[PlantedBug {
                id: "fake/forgetful",
                bug: "X1",
                defect: "forgets",
                expected: "X1",
                also: &[],
                scenario: None,
                search: None,
            }]
        }
    }

    fn properties(&self) -> Vec<Property> {
        let property = |id, kind| Property { id, name: "a name", formula: "a formula", kind };
        vec![property("X1", PropertyKind::Invariant), property("XL", PropertyKind::Liveness)]
    }

    fn prepare(&self, scenario: &Scenario) -> Result<Box<dyn PreparedScenario>, Vec<Mistake>> {
        let settings: Settings = decode_settings("settings", &scenario.settings)?;
        let workload: Workload = decode_settings("workload", &scenario.workload)?;
        if settings.batch.most == 0 || workload.clients > 9 {
            return Err(vec![Mistake::new(
                "settings.batch.most",
                "too small, or too many clients",
            )]);
        }
        if scenario.calm.within.is_some_and(|within| within.0 < settings.lease.0) {
            return Err(vec![Mistake::new("calm.within", "shorter than the bound")]);
        }
        Ok(Box::new(FakeScenario(empty_outcome)))
    }
}

pub(crate) fn fake_registry() -> Registry {
    Registry::new().with(Box::new(FakeSystem))
}
