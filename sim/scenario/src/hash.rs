//! The hash that identifies a scenario.

use super::{ChaosLimits, ExpectedResult, Scenario, migration};
use interregnum_core::Fingerprint;
use serde_json::{Value, json};

/// Returns the hash that identifies a scenario. It leaves out `title`, `why`, `expect`, `explore`, `seed` and
/// `$schema`.
///
/// The expected failure is part of the hash if the scenario goes beyond what the system claims to survive. Such a run
/// ends with the expected failure and ignores others, so the expectation influences the run.
///
/// The hash is over canonical JSON: with defaults filled in, quantities in their shortest form, fields sorted by name
/// and no white space.
#[must_use]
pub fn scenario_hash(scenario: &Scenario) -> Fingerprint {
    let mut value = migration::hashed_form(scenario);
    if let Value::Object(fields) = &mut value {
        for name in ["title", "why", "expect", "explore", "seed", "$schema"] {
            fields.remove(name);
        }
        if is_ended_by_expectation(scenario) {
            let expect = &scenario.expect;
            fields.insert("expect".to_owned(), json!([expect.observed, expect.invariant]));
        }
    }
    // Another crate may enable the feature `preserve_order` of `serde_json`.
    value.sort_all_objects();
    Fingerprint::of(value.to_string().as_str())
}

/// Returns the hash by which a replay notices an edited file. It extends [`scenario_hash`], which stored data contains, by
/// the bounds of a schedule, and by the property for which a check may let a run with a planted bug continue.
#[must_use]
pub fn replay_hash(scenario: &Scenario) -> Fingerprint {
    let hash = scenario_hash(scenario);
    let mut further = json!({});
    if scenario.choices.is_some() {
        let explore = scenario.explore.clone().unwrap_or_default();
        further["explore"] = json!([explore.bounds, explore.reductions]);
    }
    if scenario.mutant.is_some() {
        further["expect"] = json!(scenario.expect.invariant);
    }
    if further == json!({}) {
        return hash;
    }
    further.sort_all_objects();
    Fingerprint::of(format!("{hash}{further}").as_str())
}

/// Returns true if the run ends with the expected failure and ignores others.
fn is_ended_by_expectation(scenario: &Scenario) -> bool {
    let chaos = scenario.chaos.as_ref();
    let goes_beyond = !scenario.beyond.is_empty()
        || !scenario.node_settings.is_empty()
        || chaos.is_some_and(|chaos| chaos.limits == ChaosLimits::Beyond);
    goes_beyond && scenario.expect.observed != ExpectedResult::Held
}
