//! Checks a scenario against its [`System`], and runs it.

use crate::check::PlantedBug;
use crate::cluster::clock::TrueTime;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::explore::cluster::{SearchFunctions, SearchOptions, SearchReport};
use crate::outcome::{Focus, Outcome, SingleFault};
use crate::plan;
use crate::plan::survey::Survey;
use crate::record::trace::Recorder;
use crate::registry::live::{
    self, FollowedCluster, LiveClients, LiveProcess, LiveScenario, RecordedCluster,
};
use crate::registry::{PreparedScenario, warnings};
use crate::run::monitor::{Cancelled, CancelledWith, Monitor, NoMonitor};
use crate::run::programs::programs_of;
use crate::run::trials::{self, Fork};
use crate::run::{load_seeds, rerun, run};
use crate::scenario::migration;
use crate::scenario::{
    ChaosKind, ChaosSettings, Members, Mistake, Rate, Scenario, decode_settings, suggest_name,
};
use crate::system::arrivals::rate_of;
use crate::system::configured::{ConfiguredSystem as _, WithSetup};
use crate::system::encoding::Encoding;
use crate::system::extra_setting::ExtraSetting;
use crate::system::plan_odds::is_extreme_seed;
use crate::system::staging::{StagedDeployment, stage};
use crate::system::workload::{ClientAction, RunningWorkload, Workload};
use crate::system::{RandomSettings, RunTotals, Setup, System, Tolerance, Tuning, id_of};
use interregnum_core::{LocalTime, NodeSet, Span};
use schemars::{Schema, schema_for};
use std::cell::Cell;
use std::sync::{Arc, OnceLock};

/// The largest number of attempts to find random settings that the system accepts.
const MAX_ATTEMPTS: u32 = 32;

/// The longest run. Virtual time ends after 584 years.
const MAX_RUN_TIME: Span = Span::secs(400 * 366 * 24 * 3600);

/// The largest number of clients. More would be a load test instead of a scenario.
const MAX_CLIENTS: u32 = 1000;

/// Returns a scenario in its form for real computers. Only a hosted system has this function, so no other compiles that form.
pub(super) type AsLive<S> = fn(&SystemScenario<S>) -> &dyn LiveScenario;

/// Decodes the system's own part of the workload, and checks the form of the changes of members.
pub(super) fn decode_workload<S: System>(
    system: &S,
    scenario: &Scenario,
) -> Result<S::Load, Vec<Mistake>> {
    let mut own = scenario.workload.clone();
    if system.membership().is_some() && own.remove(Members::FIELD).is_some() {
        Members::decode(scenario)?;
    }
    if rate_of::<S>(scenario).map_err(|mistake| vec![mistake])?.is_some() {
        own.remove(Rate::FIELD);
    }
    decode_settings("workload", &own)
}

/// Decodes the system's type of settings, and checks the settings beside it.
pub(super) fn decode_own_settings<S: System>(
    system: &S,
    scenario: &Scenario,
) -> Result<S::Settings, Vec<Mistake>> {
    let extras = system.description().extra_settings;
    let mistakes = Vec::from_iter(extras.iter().filter_map(|extra| extra.check(scenario)));
    if !mistakes.is_empty() {
        return Err(mistakes);
    }
    decode_settings("settings", &ExtraSetting::others(extras, scenario))
        .map_err(|mistakes| with_extra_names(mistakes, extras, &schema_for!(S::Settings)))
}

/// Gives each unknown setting a help that also knows the settings beside the system's type.
fn with_extra_names(
    mut mistakes: Vec<Mistake>,
    extras: &[ExtraSetting],
    schema: &Schema,
) -> Vec<Mistake> {
    if extras.is_empty() {
        return mistakes;
    }
    let fields = schema.as_value()["properties"].as_object();
    let mut names = Vec::from_iter(fields.into_iter().flatten().map(|(name, _)| name.as_str()));
    names.extend(extras.iter().map(|extra| extra.name));
    for mistake in &mut mistakes {
        if let Some(name) = mistake.path.strip_prefix("settings.")
            && !name.contains(['.', '['])
            && !names.contains(&name)
        {
            mistake.help = suggest_name(name, "the settings", names.iter().copied());
        }
    }
    mistakes
}

/// Tells the right place of each field of the workload that stands in the settings, and the other way round.
fn name_right_places(mistakes: &mut [Mistake], settings: &Schema, workload: &Schema) {
    let has = |schema: &Schema, field: &str| schema.as_value()["properties"].get(field).is_some();
    for mistake in mistakes {
        let (right_place, field) = match mistake.path.split_once('.') {
            Some(("settings", field)) if has(workload, field) && !has(settings, field) => {
                ("workload", field)
            }
            Some(("workload", field)) if has(settings, field) && !has(workload, field) => {
                ("settings", field)
            }
            _ => continue,
        };
        mistake.help = Some(format!("`{field}` belongs in `{right_place}`"));
    }
}

/// A scenario that has been checked, with the settings and the workload of the system.
pub(super) struct SystemScenario<S: System> {
    system: Arc<S>,
    scenario: Scenario,
    settings: S::Settings,
    workload: S::Load,
    planted_bug: Option<&'static PlantedBug>,
    search_functions: Option<SearchFunctions<S>>,
    pub(super) as_live: Option<AsLive<S>>,
    pub(super) encodings: Vec<Arc<dyn Encoding<S::Process>>>,
    pub(super) survey: SharedSurvey,
}

/// A scenario with the settings that one seed has chosen.
struct DrawnScenario<S: System> {
    prepared: SystemScenario<S>,
    /// The names and the values of these settings, for people.
    chosen: Vec<(String, String)>,
    focus: Option<Focus>,
}

/// All preparations of one scenario share their survey, because it costs most of a run.
pub(super) type SharedSurvey = Arc<OnceLock<Survey>>;

impl<S: System> SystemScenario<S> {
    /// Reads and checks everything that does not depend on the seed.
    pub(super) fn prepare(
        system: &Arc<S>,
        scenario: &Scenario,
        planted_bug: Option<&'static PlantedBug>,
        search_functions: Option<SearchFunctions<S>>,
    ) -> Result<Self, Vec<Mistake>> {
        let settings = decode_own_settings(&**system, scenario);
        let (settings, workload) = match (settings, decode_workload(&**system, scenario)) {
            (Ok(settings), Ok(workload)) => (settings, workload),
            (settings, workload) => {
                let mut mistakes: Vec<_> =
                    settings.err().into_iter().chain(workload.err()).flatten().collect();
                name_right_places(&mut mistakes, &schema_for!(S::Settings), &schema_for!(S::Load));
                return Err(mistakes);
            }
        };
        let mut mistakes = Vec::new();
        let mut prepared = Self {
            system: Arc::clone(system),
            scenario: scenario.clone(),
            settings,
            workload,
            planted_bug,
            search_functions,
            as_live: None,
            encodings: Vec::new(),
            survey: SharedSurvey::default(),
        };
        let service_faults = system.description().service_faults;
        migration::restore_losses_of_own_messages(&mut prepared.scenario, service_faults);
        prepared.check_sizes(&mut mistakes);
        mistakes.extend(prepared.mistake_in_script());
        if scenario.choices.is_some() && search_functions.is_none() {
            let message = format!("the system `{}` cannot replay choices", id_of(&**system));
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

    /// Prepares another scenario for the same system and planted bug.
    fn prepare_other(&self, scenario: &Scenario) -> Option<Self> {
        Self::prepare(&self.system, scenario, self.planted_bug, self.search_functions).ok()
    }

    fn mistake_in_script(&self) -> Option<Mistake> {
        let wanted = self.scenario.script.as_deref()?;
        let hosting = self.system.hosting();
        if hosting.profile.waits_until_ready {
            return Some(Mistake::new("script", "a script cannot drive real programs"));
        }
        let help = match hosting.script {
            Some(script) if script.name == wanted => return None,
            Some(script) => format!("its script is `{}`", script.name),
            None => "`Simulation::script` adds one".to_owned(),
        };
        let message =
            format!("`{}` has no script `{}`", id_of(&*self.system), wanted.escape_debug());
        Some(Mistake::new("script", message).with_help(help))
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
            Ok(workload) => mistakes.extend(self.mistake_in_rate(workload)),
        }
    }

    fn mistake_in_rate(&self, workload: Box<dyn Workload<S::Process>>) -> Option<Mistake> {
        let rate = rate_of::<S>(&self.scenario).ok()??;
        let mut clients = RunningWorkload::new(workload, 0);
        clients.handle(TrueTime::ZERO, |workload, context| workload.begin(context));
        if !clients.actions.iter().any(|action| matches!(action, ClientAction::Pause { .. })) {
            let help = "add clients; a `Workload` of your own must call `ClientContext::pause`";
            let message = "no client can take the requests that arrive";
            return Some(Mistake::new("workload.rate", message).with_help(help));
        }
        let count = plan::time_until_calm(&self.scenario).as_nanos() / rate.mean_gap.as_nanos();
        let is_default = self.scenario.has_default_budget();
        let budget = if is_default {
            crate::run::budget::MAX_UNASKED_EVENTS
        } else {
            self.scenario.max_events
        };
        (count > budget).then(|| {
            let message = format!("about {count} requests arrive, but a run has {budget} events");
            let help = "lower the rate, shorten the run, or raise `max_events`";
            Mistake::new("workload.rate", message).with_help(help)
        })
    }

    /// Returns the scenario with the random settings that `seed` chooses, and a list of them. Returns `None` if the
    /// settings are fixed. Also returns `None` if the system refuses every combination, because it conflicts with
    /// settings in the file. The run then uses the file's settings only.
    fn with_random_settings(&self, seed: u64) -> Option<DrawnScenario<S>> {
        let chaos = self.scenario.chaos.as_ref();
        chaos.filter(|chaos| chaos.settings == ChaosSettings::Drawn)?;
        let tests_load = load_seeds::is_load_seed(&*self.system, &self.setup(), seed);
        tests_load.then(|| self.under_load(seed)).flatten().or_else(|| self.draw(seed, None))
    }

    fn draw(&self, seed: u64, focus: Option<Focus>) -> Option<DrawnScenario<S>> {
        let mut rng = SeededRng::new(seed, RandomSource::Settings);
        for _ in 0..MAX_ATTEMPTS {
            let mut random_settings = RandomSettings::new(&self.scenario, rng);
            random_settings.tests_load = focus == Some(Focus::Load);
            if focus.is_none() && is_extreme_seed(seed) {
                random_settings.take_extremes();
            }
            self.system.vary(&mut random_settings);
            if let Some(prepared) = self.prepare_other(&random_settings.scenario) {
                return Some(DrawnScenario { prepared, chosen: random_settings.chosen, focus });
            }
            rng = random_settings.rng;
        }
        None
    }

    fn under_load(&self, seed: u64) -> Option<DrawnScenario<S>> {
        let DrawnScenario { prepared, mut chosen, focus } = self.draw(seed, Some(Focus::Load))?;
        let scenario = load_seeds::under_load(&*self.system, &prepared.setup(), seed)?;
        chosen.push(("cluster.per_message".to_owned(), scenario.cluster.per_message?.to_string()));
        Some(DrawnScenario { prepared: self.prepare_other(&scenario)?, chosen, focus })
    }

    /// Returns the scenario without the field `explore`, if it has one. Some systems deploy a smaller cluster for a
    /// search.
    fn without_explore(&self) -> Option<Self> {
        self.scenario.explore.as_ref()?;
        self.prepare_other(&Scenario { explore: None, ..self.scenario.clone() })
    }

    /// Runs another scenario for the same system and planted bug, in the present thread.
    fn run_variant(
        &self,
        scenario: &Scenario,
        seed: u64,
        recorder: Option<&mut dyn Recorder>,
    ) -> Option<Outcome> {
        self.prepare_other(scenario)?.run_here(seed, None, recorder, &NoMonitor).ok()
    }

    fn survey(&self) -> &Survey {
        self.survey.get_or_init(|| {
            let setup = self.setup();
            let system = WithSetup::new(&*self.system, &setup);
            Survey::of(&system, &|scenario, seed, recorder| {
                let outcome = self.run_variant(scenario, seed, recorder);
                // The cost of a run must not include that of its trial.
                programs_of(&*self.system).take_processor_time();
                outcome
            })
        })
    }

    fn run_seed(
        &self,
        seed: u64,
        fork: Fork,
        recorder: Option<&mut dyn Recorder>,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        let Some(system) = self.system.hosting().operating_system else {
            return self.run_here(seed, fork, recorder, monitor);
        };
        let profile = self.system.hosting().profile;
        let run_here: &trials::RunHere<'_> =
            &|seed, fork, recorder| self.run_here(seed, fork, recorder, monitor);
        let cancellation = Cell::new(None);
        let run_fresh = |scenario: &Scenario, seed, fork| {
            let result =
                self.prepare_other(scenario)?.run_seed(seed, fork, None, &CancelledWith(monitor));
            result.inspect_err(|cancelled| cancellation.set(Some(*cancelled))).ok()
        };
        let outcome =
            trials::isolated(&**system, profile, seed, fork, recorder, run_here, &run_fresh)?;
        // Without its comparison, the run has no verdict.
        cancellation.get().map_or(Ok(outcome), Err)
    }

    /// Runs the scenario with the random settings that `seed` chooses, or replays its history if it has one.
    fn run_here(
        &self,
        seed: u64,
        fork: Fork,
        recorder: Option<&mut dyn Recorder>,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        if let (Some(choices), Some(search)) = (&self.scenario.choices, self.search_functions) {
            return Ok((search.replay)(&self.system, &self.setup(), choices, seed, recorder));
        }
        if let Some(scenario) = self.without_explore() {
            return scenario.run_here(seed, fork, recorder, monitor);
        }
        let drawn = self.with_random_settings(seed);
        let setup = drawn.as_ref().map_or(self, |drawn| &drawn.prepared).setup();
        let recorder = recorder.map(|recorder| recorder as &mut dyn Recorder);
        let mut outcome = run(&*self.system, &setup, self.survey(), seed, fork, recorder, monitor)?;
        if let Some(DrawnScenario { chosen, focus, .. }) = drawn {
            if chosen.iter().any(|(name, _)| name == RandomSettings::NODE_SETTINGS) {
                // A node reads them only if it restarts, which is random, too.
                outcome.unread_settings.clear();
            }
            outcome.drawn.splice(0..0, chosen);
            outcome.focus = outcome.focus.or(focus);
        }
        Ok(outcome)
    }

    pub(super) fn setup(&self) -> Setup<'_, S> {
        Setup {
            scenario: &self.scenario,
            settings: &self.settings,
            load: &self.workload,
            mutant: self.planted_bug,
        }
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
        if calm_start.as_nanos().saturating_add(recovery.as_nanos()) > MAX_RUN_TIME.as_nanos() {
            let message = format!(
                "the run would last longer than 400 years: {calm_start} of faults, then up to {recovery} to recover"
            );
            let help = "make `duration`, `calm.within` or the longest delay shorter";
            mistakes.push(Mistake::new("duration", message).with_help(help));
        }
    }
}

impl<S: System> PreparedScenario for SystemScenario<S> {
    fn warnings(&self) -> Vec<Mistake> {
        let mut warnings = self.system.unworkable_settings(&self.setup());
        if self.scenario.explore.is_some() || self.scenario.choices.is_some() {
            // A search does not use the delays of the network either.
            warnings = warnings::unsearched_fields(&self.scenario);
        }
        let setup = self.setup();
        let system = WithSetup::new(&*self.system, &setup);
        warnings.extend(warnings::clock_errors(&system));
        warnings.extend(warnings::shortened_faults(&self.scenario));
        warnings.extend(warnings::repairs_without_overlap(&self.scenario));
        warnings.extend(warnings::forgotten_links(&self.scenario));
        warnings.extend(warnings::idle_sizes(&self.scenario));
        warnings.extend(plan::unusable_kinds(&system));
        let has_client_nodes = self.system.hosting().profile.has_client_nodes;
        if has_client_nodes && self.scenario.workload.contains_key("clients") {
            let mistake = Mistake::new("workload.clients", "this field has no effect on programs");
            warnings.push(mistake.with_help("set `client.count` in the file of `--programs`"));
        }
        if self.scenario.workload.contains_key("name") {
            let schema = schemars::schema_for!(S::Load).to_value();
            warnings.extend(warnings::foreign_fields(&self.scenario, &schema));
        }
        let lists_probes = self.system.probes(&self.setup()).is_some();
        warnings.extend(warnings::idle_limits(&self.scenario, lists_probes));
        let roles = self.system.target_words();
        warnings.extend(warnings::overlapping_targets(&self.scenario, roles));
        warnings.extend(warnings::ineffective_faults(&self.scenario, roles, &|| {
            trials::reads_wall_clock(&system, &|scenario, seed, recorder| {
                self.run_variant(scenario, seed, recorder)
            })
        }));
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
        self.run_seed(seed, None, None, monitor)
    }

    fn trace_until(
        &self,
        seed: u64,
        recorder: &mut dyn Recorder,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        self.run_seed(seed, None, Some(recorder), monitor)
    }

    fn explore(&self, options: SearchOptions<'_>) -> Result<SearchReport, String> {
        match &self.search_functions {
            Some(search_functions) => {
                (search_functions.explore)(&self.system, self.setup(), options)
            }
            None => Err(format!(
                "the system `{}` has no search, or none for a scenario like this one; if the system is your \
                 own, implement `ExplorableSystem` for it, and register it with `.searchable()`",
                id_of(&*self.system)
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
        self.run_seed(seed, Some((from, other_seed)), None, monitor).ok()
    }

    fn tuning(&self, totals: RunTotals<'_>) -> Tuning {
        self.system.tuning(&self.setup(), totals)
    }

    fn live(&self) -> Option<&dyn LiveScenario> {
        self.as_live.map(|as_live| as_live(self))
    }

    fn survives(&self) -> &'static [ChaosKind] {
        self.system.tolerance(&self.setup()).kinds
    }

    fn tolerance(&self) -> Option<Tolerance> {
        Some(WithSetup::new(&*self.system, &self.setup()).common_tolerance())
    }

    fn single_faults(&self) -> Vec<SingleFault> {
        plan::single_faults(&WithSetup::new(&*self.system, &self.setup()))
    }

    fn imitate_real_servers(&mut self) -> bool {
        let setup = self.setup();
        let survey = Survey::of_imitated_servers(
            &WithSetup::new(&*self.system, &setup),
            &|scenario, seed, recorder| self.run_variant(scenario, seed, recorder),
        );
        let Some(survey) = survey else { return false };
        self.survey = Arc::new(OnceLock::from(survey));
        true
    }

    fn explicit(&self, seed: u64) -> Option<Scenario> {
        // A replayed history has no faults to leave out, and no file can ask for an imitation of servers.
        let is_imitation = self.survey.get().is_some_and(|survey| survey.imitates_servers);
        if self.scenario.choices.is_some() || is_imitation {
            return None;
        }
        if let Some(scenario) = self.without_explore() {
            return scenario.explicit(seed);
        }
        let with_random_settings = self.with_random_settings(seed);
        let prepared = with_random_settings.as_ref().map_or(self, |drawn| &drawn.prepared);
        let deployment = prepared.system.deploy(&prepared.setup()).ok()?;
        let nodes = prepared.scenario.cluster.nodes.saturating_add(deployment.shared_disks);
        let clients = prepared.system.workload(&prepared.setup()).ok()?.clients();
        let setup = prepared.setup();
        let system = WithSetup::new(&*prepared.system, &setup);
        let plan = plan::Plan::draw(&system, nodes, clients, self.survey(), seed);
        Some(plan.explicit(&prepared.scenario))
    }
}

impl<S: System> LiveScenario for SystemScenario<S> {
    fn processes(&self) -> Result<Vec<LiveProcess>, String> {
        live::list_processes(&*self.system, &self.setup(), &self.encodings)
    }

    fn clients(&self, seed: u64) -> Result<Box<dyn LiveClients>, String> {
        live::create_clients(&*self.system, &self.setup(), &self.encodings, seed)
    }

    fn follow(
        &self,
        start: LocalTime,
        seed: u64,
        act: &mut dyn FnMut(&mut dyn FollowedCluster),
    ) -> Result<(), String> {
        rerun::follow(&*self.system, &self.setup(), &self.encodings, start, seed, act)
    }

    fn judge(
        &self,
        recorded: RecordedCluster<'_>,
        recorder: Option<&mut dyn Recorder>,
        monitor: &dyn Monitor,
    ) -> Result<Outcome, Cancelled> {
        let recorder = recorder.map(|recorder| recorder as &mut dyn Recorder);
        rerun::rerun(&*self.system, &self.setup(), &self.encodings, recorded, recorder, monitor)
    }
}
