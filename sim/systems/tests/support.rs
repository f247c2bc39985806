//! Shorthands for scenarios that are written as JSON values, and for their runs.

use interregnum_sim::outcome::verdict::{Judgement, Verdict, judge};
use interregnum_sim::outcome::{Observed, Outcome, PropertyOutcome};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::{LoadedScenario, PreparedScenario, load_scenario};
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};
use std::env;
use std::ops::Range;
use std::sync::LazyLock;

/// Returns a scenario of this system with these fields.
pub(crate) fn scenario_of(system: &str, fields: &Value) -> Value {
    merged(json!({ "version": 1, "title": "t", "system": system }), fields)
}

/// Adds fields to a scenario, or replaces them.
pub(crate) fn merged(mut scenario: Value, fields: &Value) -> Value {
    scenario.as_object_mut().expect("fields").extend(fields.as_object().expect("fields").clone());
    scenario
}

/// Returns a copy of a scenario with another value at a path such as `settings.grant`.
pub(crate) fn with(scenario: &Value, path: &str, value: Value) -> Value {
    let mut changed = scenario.clone();
    *path.split('.').fold(&mut changed, |at, field| &mut at[field]) = value;
    changed
}

/// Returns a delay that does not vary.
pub(crate) fn constant(time: &str) -> Value {
    json!({ "min": time, "mean": time, "max": time })
}

pub(crate) fn from_file(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

pub(crate) fn decode(scenario: &Value) -> Scenario {
    Scenario::from_json(scenario.clone()).expect("a scenario")
}

/// Finds the system of a scenario.
pub(crate) fn built_in_system(scenario: &Value) -> &'static dyn AnySystem {
    static SYSTEMS: LazyLock<Registry> = LazyLock::new(interregnum_systems::registry);
    SYSTEMS.find(scenario["system"].as_str().expect("a name")).expect("a built-in system")
}

/// Loads a scenario as if it were a file.
pub(crate) fn load(scenario: &Value) -> LoadedScenario {
    let loaded = load_scenario(scenario.to_string().as_bytes(), &interregnum_systems::registry());
    loaded.unwrap_or_else(|mistakes| panic!("{mistakes:#?}"))
}

pub(crate) fn prepare(scenario: &Value) -> Box<dyn PreparedScenario> {
    prepare_for(built_in_system(scenario), scenario)
}

pub(crate) fn prepare_for(system: &dyn AnySystem, scenario: &Value) -> Box<dyn PreparedScenario> {
    system.prepare(&decode(scenario)).unwrap_or_else(|mistakes| panic!("{mistakes:?}"))
}

/// Returns the paths of the fields with mistakes.
pub(crate) fn mistakes(scenario: &Value) -> Vec<String> {
    let mistakes = built_in_system(scenario).prepare(&decode(scenario)).err().unwrap_or_default();
    mistakes.into_iter().map(|mistake| mistake.path).collect()
}

/// Returns the paths of the fields with warnings.
pub(crate) fn warnings(scenario: &Value) -> Vec<String> {
    prepare(scenario).warnings().into_iter().map(|warning| warning.path).collect()
}

/// Asserts that `scenario` has no mistake, and that each value causes one at its path or below.
#[track_caller]
pub(crate) fn assert_refused(scenario: &Value, values: &[(&str, Value)]) {
    assert_eq!(mistakes(scenario), [""; 0]);
    for (path, value) in values {
        let mistakes = mistakes(&with(scenario, path, value.clone()));
        let is_named = |at: &String| at == path || at.starts_with(&format!("{path}."));
        assert!(mistakes.iter().any(is_named), "{path} {value}: {mistakes:?}");
    }
}

/// Returns the first `count` seeds. The nightly run multiplies their number by `INTERREGNUM_SCALE`.
#[expect(clippy::disallowed_methods, reason = "the variable chooses seeds, and changes no run")]
pub(crate) fn seeds(count: u64) -> Range<u64> {
    let scale = env::var("INTERREGNUM_SCALE").map_or(1, |text| text.parse().expect("a number"));
    0..count * scale
}

pub(crate) fn run(scenario: &Value, seed: u64) -> Outcome {
    prepare(scenario).run(seed)
}

/// Runs a scenario, and asserts that no property fails.
#[track_caller]
pub(crate) fn held(scenario: &Value, seed: u64) -> Outcome {
    let outcome = run(scenario, seed);
    assert_eq!(
        outcome.observed,
        Observed::Held,
        "seed {seed} of {scenario}: {:?}",
        outcome.violation
    );
    outcome
}

/// Runs a scenario, and asserts that its verdict is a pass.
#[track_caller]
pub(crate) fn passed(scenario: &Value, seed: u64) -> Outcome {
    let (outcome, judgement) = judged(scenario, seed);
    assert_eq!(judgement.verdict, Verdict::Passed, "seed {seed}: {judgement:?}");
    outcome
}

pub(crate) fn judged(scenario: &Value, seed: u64) -> (Outcome, Judgement) {
    let outcome = run(scenario, seed);
    let judgement = judge(&decode(scenario), &outcome);
    (outcome, judgement)
}

#[track_caller]
pub(crate) fn property<'o>(outcome: &'o Outcome, id: &str) -> &'o PropertyOutcome {
    outcome.properties.iter().find(|property| property.id == id).expect("a property")
}

/// Returns `system` with one check instead of its own.
pub(crate) fn with_only_check<S: System, C: Check<S::Process> + 'static>(
    system: S,
    check: impl Fn() -> C + Send + Sync + 'static,
) -> Box<dyn AnySystem> {
    register(OneCheck { system, check: Box::new(move || Box::new(check())) })
}

type NewCheck<M> = dyn Fn() -> Box<dyn Check<M>> + Send + Sync;

struct OneCheck<S: System> {
    system: S,
    check: Box<NewCheck<S::Process>>,
}

/// Converts the setup of a system to that of the system inside it.
pub(crate) fn inner<'a, S: System, T>(setup: &Setup<'a, S>) -> Setup<'a, T>
where
    T: System<Settings = S::Settings, Load = S::Load>,
{
    let Setup { scenario, settings, load, mutant } = *setup;
    Setup { scenario, settings, load, mutant }
}

impl<S: System> System for OneCheck<S> {
    type Process = S::Process;
    type Settings = S::Settings;
    type Load = S::Load;

    const ID: &'static str = S::ID;
    const ABOUT: &'static str = S::ABOUT;

    fn properties(&self) -> Vec<Property> {
        self.system.properties()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<S::Process>, Vec<Mistake>> {
        self.system.deploy(&inner(setup))
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<S::Process>>, Vec<Mistake>> {
        self.system.workload(&inner(setup))
    }

    fn checks(&self, _: &Setup<'_, Self>) -> Vec<Box<dyn Check<S::Process>>> {
        vec![(self.check)()]
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        self.system.tolerance(&inner(setup))
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, S::Process>) -> SufficientSets {
        self.system.core(&inner(setup), view)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        self.system.calm_bound(&inner(setup))
    }

    fn resolve(
        &self,
        word: &str,
        argument: Option<&Value>,
        view: View<'_, S::Process>,
    ) -> Vec<ProcessId> {
        self.system.resolve(word, argument, view)
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.system.target_words()
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        self.system.mutants()
    }
}
