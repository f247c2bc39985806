//! Implements the registry's interface for every [`System`]: reads the system's parts of a scenario and runs it.

use crate::check::{BugExemption, PlantedBug, Property};
use crate::cluster::clock::TrueTime;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::explore::cluster::{SearchFunctions, SearchOptions, SearchReport};
use crate::registry::live::{
    FollowedCluster, HostFunctions, LiveClients, LiveProcess, LiveScenario, RecordedCluster,
};
use crate::registry::{AnySystem, PreparedScenario, limits, validation, warnings};
use crate::run::ineffective_faults::WALL_CLOCK_READ;
use crate::run::monitor::{Cancelled, Monitor, NoMonitor};
use crate::run::outcome::Outcome;
use crate::run::plan;
use crate::run::staging::{StagedDeployment, stage};
use crate::run::trace::Recorder;
use crate::run::{run, run_otherwise};
use crate::scenario::{ChaosKind, ChaosSettings, Duration, Mistake, Scenario, decode_settings};
use crate::system::{
    ExplorableSystem, RandomSettings, Recommendation, RunTotals, Setup, System, TimingFigure,
    means_processes,
};
use interregnum_core::encoded::EncodableMachine;
use interregnum_core::{LocalTime, Machine, NodeSet, SharesDisks, Span};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// Prepares a system for the registry.
pub fn register<S: System>(system: S) -> Box<dyn AnySystem> {
    Registration::of(system).done()
}

/// Prepares a system for the registry that also supports exhaustive search.
pub fn register_searchable<S: ExplorableSystem>(system: S) -> Box<dyn AnySystem> {
    Registration::of(system).searchable().done()
}

/// Like [`register_searchable`], for systems with shared disks. In a search, each disk is a process.
pub fn register_searchable_with_shared_disks<S>(system: S) -> Box<dyn AnySystem>
where
    S: ExplorableSystem<Process: SharesDisks> + Clone,
{
    let search_functions = Some(SearchFunctions::with_disks_as_processes());
    Registration { search_functions, ..Registration::of(system) }.done()
}

/// A system that is being registered, with the functions that it supports besides simulation.
pub struct Registration<S: System> {
    system: Arc<S>,
    search_functions: Option<SearchFunctions<S>>,
    host_functions: Option<HostFunctions<S>>,
}

impl<S: System> Registration<S> {
    /// Begins the registration of a system that can be simulated.
    #[must_use]
    pub fn of(system: S) -> Self {
        Self { system: Arc::new(system), search_functions: None, host_functions: None }
    }

    /// Adds support for running the system's processes on real computers.
    #[must_use]
    pub fn hosted(self) -> Self
    where
        S::Process: EncodableMachine,
    {
        Self { host_functions: Some(HostFunctions::new()), ..self }
    }

    /// Adds support for exhaustive search.
    #[must_use]
    pub fn searchable(self) -> Self
    where
        S: ExplorableSystem,
    {
        Self { search_functions: Some(SearchFunctions::new()), ..self }
    }

    /// Completes the registration.
    #[must_use]
    pub fn done(self) -> Box<dyn AnySystem> {
        Box::new(self)
    }
}

impl<S: System> std::fmt::Debug for Registration<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Registration").field(&self.id()).finish()
    }
}

impl<S: System> AnySystem for Registration<S> {
    fn id(&self) -> &'static str {
        self.system.system_id()
    }

    fn about(&self) -> &'static str {
        S::ABOUT
    }

    fn notation(&self) -> &'static [(&'static str, &'static str)] {
        S::NOTATION
    }

    fn settings_schema(&self) -> Schema {
        schema_of::<S::Settings>()
    }

    fn workload_schema(&self) -> Schema {
        schema_of::<S::Load>()
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.system.target_words()
    }

    fn targets_with_argument(&self) -> &'static [&'static str] {
        self.system.targets_with_argument()
    }

    fn process_words(&self) -> Vec<&'static str> {
        let words = self.target_words().iter().copied();
        words.filter(|word| means_processes(&*self.system, word)).collect()
    }

    fn wrong_argument(&self, scenario: &Scenario, word: &str, argument: &Value) -> Option<String> {
        let is_known = self.system.target_words().contains(&word);
        self.system.wrong_argument(scenario, word, argument).filter(|_| is_known)
    }

    fn parts(&self) -> &'static [&'static str] {
        self.system.parts()
    }

    fn message_classes(&self) -> &'static [&'static str] {
        S::MESSAGE_CLASSES
    }

    fn seams(&self) -> &'static [&'static str] {
        S::SEAMS
    }

    fn record_kinds(&self) -> &'static [&'static str] {
        S::RECORD_KINDS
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

    fn counters(&self) -> &'static [&'static str] {
        self.system.counters()
    }

    fn shared_disks(&self, scenario: &Scenario) -> Option<u8> {
        let scenario = &within_limits::<S>(scenario).0;
        // A planted bug does not change the number of disks.
        let settings = decode_settings("settings", &scenario.settings).ok()?;
        let workload = decode_settings("workload", &scenario.workload).ok()?;
        let setup = Setup { scenario, settings: &settings, load: &workload, mutant: None };
        Some(self.system.deploy(&setup).ok()?.shared_disks)
    }

    fn prepare(&self, scenario: &Scenario) -> Result<Box<dyn PreparedScenario>, Vec<Mistake>> {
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
            Ok(prepared) => {
                mistakes.extend(validation::check_against_setup(&*self.system, &prepared.setup()));
                if mistakes.is_empty() {
                    return Ok(Box::new(SystemScenario {
                        host_functions: self.host_functions,
                        ..prepared
                    }));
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

/// A scenario that has been checked, with the settings and the workload of the system.
struct SystemScenario<S: System> {
    system: Arc<S>,
    scenario: Scenario,
    settings: S::Settings,
    workload: S::Load,
    planted_bug: Option<&'static PlantedBug>,
    search_functions: Option<SearchFunctions<S>>,
    host_functions: Option<HostFunctions<S>>,
}

impl<S: System> SystemScenario<S> {
    /// Reads and checks everything that does not depend on the seed.
    fn prepare(
        system: &Arc<S>,
        scenario: &Scenario,
        planted_bug: Option<&'static PlantedBug>,
        search_functions: Option<SearchFunctions<S>>,
    ) -> Result<Self, Vec<Mistake>> {
        let mut mistakes = Vec::new();
        let settings = decode_options("settings", &scenario.settings, &mut mistakes);
        let workload = decode_options("workload", &scenario.workload, &mut mistakes);
        let (Some(settings), Some(workload)) = (settings, workload) else { return Err(mistakes) };
        let prepared = Self {
            system: Arc::clone(system),
            scenario: scenario.clone(),
            settings,
            workload,
            planted_bug,
            search_functions,
            host_functions: None,
        };
        prepared.check_sizes(&mut mistakes);
        if scenario.choices.is_some() && search_functions.is_none() {
            let message = format!("the system `{}` cannot replay choices", system.system_id());
            mistakes.push(Mistake::new("choices", message));
        }
        if let (Some(explore), Some(search_functions)) = (&scenario.explore, search_functions)
            && mistakes.is_empty()
        {
            mistakes = (search_functions.check)(system, prepared.setup(), explore);
        }
        if mistakes.is_empty() {
            prepared.check_times(&mut mistakes);
        }
        if mistakes.is_empty() { Ok(prepared) } else { Err(mistakes) }
    }

    /// Deploys the system and creates its workload, to find mistakes in the settings and too many nodes or clients.
    fn check_sizes(&self, mistakes: &mut Vec<Mistake>) {
        let setup = self.setup();
        match stage(&*self.system, &setup) {
            Err(new_mistakes) => mistakes.extend(new_mistakes),
            Ok(StagedDeployment { deployment, .. }) => {
                let disks = deployment.shared_disks;
                let total = u32::from(self.scenario.cluster.nodes) + u32::from(disks);
                if total > u32::from(NodeSet::CAPACITY) {
                    let max_nodes = NodeSet::CAPACITY - disks.min(NodeSet::CAPACITY);
                    let nodes = self.scenario.cluster.nodes;
                    let message = format!("found `{nodes}`, expected at most {max_nodes} nodes");
                    let help = format!("there are {disks} shared disks besides");
                    mistakes.push(Mistake::new("cluster.nodes", message).with_help(help));
                }
            }
        }
        match self.system.workload(&setup) {
            Err(new_mistakes) => mistakes.extend(new_mistakes),
            Ok(workload) if workload.clients() > MAX_CLIENTS => {
                let clients = workload.clients();
                let message = format!("found `{clients}`, expected at most {MAX_CLIENTS} clients");
                mistakes.push(Mistake::new("workload.clients", message));
            }
            Ok(_) => {}
        }
    }

    /// Returns the scenario with the random settings that `seed` chooses, and a list of them. Returns `None` if the
    /// settings are fixed. Also returns `None` if the system refuses every combination, because it conflicts with
    /// settings in the file. The run then uses the file's settings only.
    fn with_random_settings(&self, seed: u64) -> Option<(Self, Vec<(String, String)>)> {
        let chaos = self.scenario.chaos.as_ref();
        chaos.filter(|chaos| chaos.settings == ChaosSettings::Drawn)?;
        let mut rng = SeededRng::new(seed, RandomSource::Settings);
        for _ in 0..MAX_ATTEMPTS {
            let mut random_settings = RandomSettings::new(&self.scenario, rng);
            self.system.vary(&mut random_settings);
            let prepared = Self::prepare(
                &self.system,
                &random_settings.scenario,
                self.planted_bug,
                self.search_functions,
            );
            if let Ok(prepared) = prepared {
                return Some((prepared, random_settings.chosen));
            }
            rng = random_settings.rng;
        }
        None
    }

    /// Returns the scenario without the field `explore`, if it has one. Some systems deploy a smaller cluster for a
    /// search.
    fn without_explore(&self) -> Option<Self> {
        self.scenario.explore.as_ref()?;
        let without_explore = Scenario { explore: None, ..self.scenario.clone() };
        Self::prepare(&self.system, &without_explore, self.planted_bug, self.search_functions).ok()
    }

    /// Returns false if no process reads its wall clock in a short run without faults. A step of the wall clock can
    /// then have no effect.
    fn reads_wall_clock(&self) -> bool {
        let scenario = Scenario {
            faults: Vec::new(),
            chaos: None,
            explore: None,
            choices: None,
            duration: Some(Duration(TRIAL_DURATION)),
            max_events: MAX_TRIAL_EVENTS,
            ..self.scenario.clone()
        };
        let trial = || {
            let prepared = Self::prepare(&self.system, &scenario, self.planted_bug, None).ok()?;
            Some(prepared.run(1).counts.contains_key(WALL_CLOCK_READ))
        };
        // If a check or the workload panics here, the real run will report it.
        catch_unwind(AssertUnwindSafe(trial)).ok().flatten().unwrap_or(true)
    }

    /// Runs the scenario with the random settings that `seed` chooses.
    fn run_with_random_settings(
        &self,
        seed: u64,
        run: impl FnOnce(&Self) -> Result<Outcome, Cancelled>,
    ) -> Result<Outcome, Cancelled> {
        if let Some(scenario) = self.without_explore() {
            return scenario.run_with_random_settings(seed, run);
        }
        let Some((prepared, chosen_settings)) = self.with_random_settings(seed) else {
            return run(self);
        };
        let mut outcome = run(&prepared)?;
        if chosen_settings.iter().any(|(name, _)| name == RandomSettings::NODE_SETTINGS) {
            // A node reads them only if it restarts, which is random, too.
            outcome.unread_settings.clear();
        }
        outcome.drawn.splice(0..0, chosen_settings);
        Ok(outcome)
    }

    fn setup(&self) -> Setup<'_, S> {
        Setup {
            scenario: &self.scenario,
            settings: &self.settings,
            load: &self.workload,
            mutant: self.planted_bug,
        }
    }

    /// Replays the history in the scenario, if it has one.
    fn replay_choices(&self, seed: u64, recorder: Option<&mut dyn Recorder>) -> Option<Outcome> {
        let (choices, search_functions) = (self.scenario.choices.as_ref()?, self.search_functions?);
        Some((search_functions.replay)(&self.system, &self.setup(), choices, seed, recorder))
    }

    /// Checks that faults begin before the calm phase, which ends them, that this phase is long enough for the system
    /// to recover, and that virtual time does not end.
    fn check_times(&self, mistakes: &mut Vec<Mistake>) {
        let calm_start = plan::time_until_calm(&self.scenario);
        for (index, fault) in self.scenario.faults.iter().enumerate() {
            if fault.at.0 >= calm_start {
                let message = format!(
                    "the fault begins at {}, but the calm phase ends all faults at {calm_start}",
                    fault.at
                );
                let help = "start it earlier, or give a longer `duration`";
                mistakes.push(Mistake::new(format!("faults[{index}].at"), message).with_help(help));
            }
        }
        let bound = self.system.calm_bound(&self.setup());
        if let Some(within) = self.scenario.calm.within
            && within.0 < bound
        {
            let message = format!("found {within}, expected at least the computed bound, {bound}");
            let help = "leave it out, or make it longer";
            mistakes.push(Mistake::new("calm.within", message).with_help(help));
        }
        // After the end of virtual time, nothing that a process waits for could happen.
        let recovery = self.scenario.calm.within.map_or(bound, |within| within.0.max(bound));
        if calm_start
            .as_nanos()
            .checked_add(recovery.as_nanos())
            .is_none_or(|end| end > MAX_RUN_TIME.as_nanos())
        {
            let message = format!(
                "the run would last longer than 400 years: {calm_start} of faults, then up to {recovery} to recover"
            );
            let help = "make `duration`, `calm.within` or the longest delay shorter";
            mistakes.push(Mistake::new("duration", message).with_help(help));
        }
    }
}

/// The virtual time of a trial run, and its largest number of events.
const TRIAL_DURATION: Span = Span::secs(3);
const MAX_TRIAL_EVENTS: u64 = 100_000;

/// The largest number of attempts to find random settings that the system accepts.
const MAX_ATTEMPTS: u32 = 32;

/// The longest run. Virtual time ends after 584 years.
const MAX_RUN_TIME: Span = Span::secs(400 * 366 * 24 * 3600);

/// The largest number of clients. More would be a load test instead of a scenario.
const MAX_CLIENTS: u32 = 1000;

impl<S: System> PreparedScenario for SystemScenario<S>
where
    S::Process: Machine,
{
    fn warnings(&self) -> Vec<Mistake> {
        let mut warnings = self.system.unworkable_settings(&self.setup());
        if self.scenario.explore.is_some() || self.scenario.choices.is_some() {
            // A search does not use the delays of the network either.
            warnings = warnings::unsearched_fields(&self.scenario);
        }
        warnings.extend(warnings::clock_errors(&*self.system, &self.setup()));
        warnings.extend(warnings::shortened_faults(&self.scenario, self.survives()));
        let lists_probes = self.system.probes(&self.setup()).is_some();
        warnings.extend(warnings::idle_limits(&self.scenario, lists_probes));
        warnings.extend(warnings::ineffective_faults(&self.scenario, || self.reads_wall_clock()));
        warnings
    }

    fn probes(&self) -> Vec<&'static str> {
        self.system.probes(&self.setup()).unwrap_or_default()
    }

    fn counts(&self) -> Vec<&'static str> {
        let checks = self.system.checks(&self.setup());
        checks.iter().flat_map(|check| check.counts()).map(|(name, _)| name).collect()
    }

    fn run(&self, seed: u64) -> Outcome {
        self.run_until(seed, &NoMonitor).expect("this monitor never cancels")
    }

    fn trace(&self, seed: u64, recorder: &mut dyn Recorder) -> Outcome {
        self.trace_until(seed, recorder, &NoMonitor).expect("this monitor never cancels")
    }

    fn run_until(&self, seed: u64, monitor: &dyn Monitor) -> Result<Outcome, Cancelled> {
        if let Some(outcome) = self.replay_choices(seed, None) {
            return Ok(outcome);
        }
        self.run_with_random_settings(seed, |prepared| {
            run(&*prepared.system, &prepared.setup(), seed, None, monitor)
        })
    }

    fn trace_until(
        &self,
        seed: u64,
        recorder: &mut dyn Recorder,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        if self.scenario.choices.is_some()
            && let Some(outcome) = self.replay_choices(seed, Some(recorder))
        {
            return Ok(outcome);
        }
        self.run_with_random_settings(seed, |prepared| {
            run(&*prepared.system, &prepared.setup(), seed, Some(recorder), monitor)
        })
    }

    fn explore(&self, options: SearchOptions<'_>) -> Result<SearchReport, String> {
        match &self.search_functions {
            Some(search_functions) => {
                (search_functions.explore)(&self.system, self.setup(), options)
            }
            None => Err(format!(
                "the system `{}` cannot be searched: implement `ExplorableSystem` for it, and register it with \
                 `.searchable()`",
                self.system.system_id()
            )),
        }
    }

    fn run_otherwise(
        &self,
        seed: u64,
        from: TrueTime,
        other_seed: u64,
        monitor: &dyn Monitor,
    ) -> Option<Outcome> {
        if self.scenario.choices.is_some() {
            return None;
        }
        let fork = (from, other_seed);
        self.run_with_random_settings(seed, |prepared| {
            run_otherwise(&*prepared.system, &prepared.setup(), seed, fork, monitor)
        })
        .ok()
    }

    fn figures(&self, totals: RunTotals<'_>) -> Vec<TimingFigure> {
        self.system.figures(&self.setup(), totals)
    }

    fn optimum(&self, setting: &str, totals: RunTotals<'_>) -> Option<Recommendation> {
        self.system.optimum(&self.setup(), setting, totals)
    }

    fn live(&self) -> Option<&dyn LiveScenario> {
        self.host_functions.is_some().then_some(self)
    }

    fn survives(&self) -> &'static [ChaosKind] {
        self.system.tolerance(&self.setup()).kinds
    }

    fn explicit(&self, seed: u64) -> Option<Scenario> {
        // A replayed history has no faults to leave out.
        if self.scenario.choices.is_some() {
            return None;
        }
        if let Some(scenario) = self.without_explore() {
            return scenario.explicit(seed);
        }
        let with_random_settings = self.with_random_settings(seed);
        let prepared = with_random_settings.as_ref().map_or(self, |(prepared, _)| prepared);
        let deployment = prepared.system.deploy(&prepared.setup()).ok()?;
        let nodes = prepared.scenario.cluster.nodes.saturating_add(deployment.shared_disks);
        let clients = prepared.system.workload(&prepared.setup()).ok()?.clients();
        let plan = plan::Plan::draw(&*prepared.system, &prepared.setup(), (nodes, clients), seed);
        Some(plan.explicit(&prepared.scenario))
    }
}

fn decode_options<T: DeserializeOwned>(
    field: &str,
    value: &Map<String, Value>,
    mistakes: &mut Vec<Mistake>,
) -> Option<T> {
    decode_settings(field, value).map_err(|new_mistakes| mistakes.extend(new_mistakes)).ok()
}

impl<S: System> LiveScenario for SystemScenario<S> {
    fn processes(&self) -> Result<Vec<LiveProcess>, String> {
        let host_functions =
            self.host_functions.as_ref().ok_or("the messages of this system have no encoding")?;
        (host_functions.processes)(&self.system, &self.setup())
    }

    fn clients(&self, seed: u64) -> Result<Box<dyn LiveClients>, String> {
        let host_functions =
            self.host_functions.as_ref().ok_or("the messages of this system have no encoding")?;
        (host_functions.clients)(&self.system, &self.setup(), seed)
    }

    fn follow(
        &self,
        start: LocalTime,
        seed: u64,
        act: &mut dyn FnMut(&mut dyn FollowedCluster),
    ) -> Result<(), String> {
        let host_functions =
            self.host_functions.as_ref().ok_or("the messages of this system have no encoding")?;
        (host_functions.follow)(&self.system, &self.setup(), start, seed, act)
    }

    fn judge(
        &self,
        recorded: RecordedCluster<'_>,
        recorder: Option<&mut dyn Recorder>,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        let host_functions =
            self.host_functions.as_ref().expect("`live` returns only systems with an encoding");
        (host_functions.judge)(&self.system, &self.setup(), recorded, recorder, monitor)
    }
}
