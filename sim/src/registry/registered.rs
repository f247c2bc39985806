//! Implements the registry's interface for every [`System`].

use crate::check::{BugExemption, PlantedBug, Property};
use crate::cluster::ProcessorTime;
use crate::explore::cluster::SearchFunctions;
use crate::registry::registration::Parts;
use crate::registry::system_scenario::{
    AsLive, SharedSurvey, SystemScenario, decode_own_settings, decode_workload,
};
use crate::registry::{AnySystem, PreparedScenario, limits, validation};
use crate::run::programs::programs_of;
use crate::scenario::{Members, Mistake, Rate, Scenario, SeamTrigger, scenario_hash};
use crate::system::classes::all_classes;
use crate::system::configured::WithSetup;
use crate::system::encoding::Encoding;
use crate::system::profile::Profile;
use crate::system::{Description, Measure, RunTotals, Setup, System, id_of};
use interregnum_core::Fingerprint;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// A system with the functions that it supports besides simulation.
pub(super) struct Registered<S: System> {
    system: Arc<S>,
    search_functions: Option<SearchFunctions<S>>,
    as_live: Option<AsLive<S>>,
    encodings: Vec<Arc<dyn Encoding<S::Process>>>,
    /// The system for scenarios without `workload.members`, if that is another one.
    with_fixed_members: Option<Box<dyn AnySystem>>,
    /// The system's own names, and those of changes of members if it has them.
    target_words: &'static [&'static str],
    seams: &'static [&'static str],
    counters: &'static [&'static str],
    classes: &'static [&'static str],
    /// By the hashes of the scenarios with random faults.
    surveys: Mutex<BTreeMap<Fingerprint, SharedSurvey>>,
}

impl<S: System> Registered<S> {
    pub(super) fn new(parts: Parts<S>) -> Self {
        let Parts { system, search_functions, as_live, encodings, with_fixed_members } = parts;
        let names =
            |own: &'static [&'static str], of_changes: &[&'static str]| match system.membership() {
                Some(_) => &*[own, of_changes].concat().leak(),
                None => own,
            };
        let mut seams = system.description().seams;
        if system.hosting().profile.has_output_seams {
            let mut all = [seams, &SeamTrigger::RARE_CHANGES, &[SeamTrigger::PRINT]].concat();
            let is_role = |word: &&&str| {
                system.description().node_kinds.iter().all(|kind| kind.name != **word)
            };
            for role in system.target_words().iter().filter(is_role) {
                all.push(SeamTrigger::role_begins(role).leak());
                all.push(SeamTrigger::role_ends(role).leak());
            }
            seams = all.leak();
        }
        Self {
            target_words: names(system.target_words(), &Members::TARGET_WORDS),
            seams: names(seams, &[Members::CHANGE]),
            counters: names(system.description().counters, &[Members::COUNT]),
            classes: all_classes(&system).leak(),
            system: Arc::new(system),
            search_functions,
            as_live,
            encodings,
            surveys: Mutex::default(),
            with_fixed_members,
        }
    }
}

impl<S: System> AnySystem for Registered<S> {
    fn id(&self) -> &'static str {
        id_of(&*self.system)
    }

    fn about(&self) -> &'static str {
        self.system.description().about.unwrap_or(S::ABOUT)
    }

    fn description(&self) -> Description<'_> {
        Description {
            message_classes: self.classes,
            seams: self.seams,
            counters: self.counters,
            ..self.system.description()
        }
    }

    fn settings_schema(&self) -> Schema {
        let mut schema = schema_of::<S::Settings>();
        for extra in self.system.description().extra_settings {
            let fields = schema.ensure_object().entry("properties").or_insert(Value::Null);
            fields[extra.name] = extra.schema();
        }
        schema
    }

    fn workload_schema(&self) -> Schema {
        let mut generator = SchemaGenerator::default();
        let members = self.changes_members().then(|| generator.subschema_for::<Members>());
        let mut schema = generator.into_root_schema_for::<S::Load>();
        let fields = schema.ensure_object().entry("properties").or_insert(Value::Null);
        if fields.get(Rate::FIELD).is_none() {
            fields[Rate::FIELD] = Rate::schema();
        }
        if let Some(members) = members {
            fields[Members::FIELD] = members.to_value();
            fields[Members::FIELD]["description"] = "Spare nodes, and changes of members.".into();
        }
        schema
    }

    fn changes_members(&self) -> bool {
        self.system.membership().is_some()
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.target_words
    }

    fn take_processor_time(&self) -> Option<ProcessorTime> {
        let time = programs_of(&*self.system).take_processor_time();
        (time.runs > 0).then_some(time)
    }

    fn take_rest_places(&self) -> BTreeMap<String, u64> {
        programs_of(&*self.system).take_rest_places()
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        self.system.mutants()
    }

    fn exempt(&self) -> &'static [BugExemption] {
        self.system.exempt()
    }

    fn properties(&self) -> Vec<Property> {
        self.system.properties()
    }

    fn lower_properties(&self) -> Vec<Property> {
        self.system.lower_properties()
    }

    fn measures(&self, run: RunTotals<'_>) -> Vec<Measure> {
        self.system.measures(run)
    }

    fn profile(&self) -> &'static Profile {
        self.system.hosting().profile
    }

    fn shared_disks(&self, scenario: &Scenario) -> Option<u8> {
        let scenario = &within_limits::<S>(scenario).0;
        // A planted bug does not change the number of disks.
        let settings = decode_own_settings(&*self.system, scenario).ok()?;
        let workload = decode_workload(&*self.system, scenario).ok()?;
        let setup = Setup { scenario, settings: &settings, load: &workload, mutant: None };
        Some(self.system.deploy(&setup).ok()?.shared_disks)
    }

    fn prepare(&self, scenario: &Scenario) -> Result<Box<dyn PreparedScenario>, Vec<Mistake>> {
        if let Some(system) = &self.with_fixed_members
            && !scenario.workload.contains_key(Members::FIELD)
        {
            return system.prepare(scenario);
        }
        let planted_bug = match &scenario.mutant {
            None => None,
            Some(wanted) => {
                let planted_bug = self.mutants().iter().find(|bug| bug.id == wanted);
                let message = || format!("`{}` has no planted bug `{wanted}`", self.id());
                Some(planted_bug.ok_or_else(|| vec![Mistake::new("mutant", message())])?)
            }
        };
        let (scenario, mut mistakes) = within_limits::<S>(scenario);
        match SystemScenario::prepare(&self.system, &scenario, planted_bug, self.search_functions) {
            Ok(mut prepared) => {
                prepared.as_live = self.as_live;
                prepared.encodings.clone_from(&self.encodings);
                if scenario.chaos.is_some() && self.profile().plan.paces_by_failover {
                    let mut surveys = self.surveys.lock().unwrap_or_else(PoisonError::into_inner);
                    prepared.survey =
                        Arc::clone(surveys.entry(scenario_hash(&scenario)).or_default());
                }
                let setup = prepared.setup();
                let system = WithSetup::new(&*self.system, &setup);
                mistakes.extend(validation::check_against_setup(&system));
                if mistakes.is_empty() {
                    return Ok(Box::new(prepared));
                }
            }
            Err(mut further) => {
                // These would quote the lowered number.
                further.retain(|new| mistakes.iter().all(|known| known.path != new.path));
                mistakes.append(&mut further);
            }
        }
        Err(mistakes)
    }
}

/// Returns the scenario with every number within its limit, and a mistake for each that was not.
fn within_limits<S: System>(scenario: &Scenario) -> (Scenario, Vec<Mistake>) {
    let mut scenario = scenario.clone();
    let mistakes =
        limits::enforce_limits(&mut scenario, schema_of::<S::Settings>, schema_of::<S::Load>);
    (scenario, mistakes)
}

fn schema_of<T: JsonSchema>() -> Schema {
    SchemaGenerator::default().into_root_schema_for::<T>()
}
