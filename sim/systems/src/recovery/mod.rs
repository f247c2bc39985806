//! The simulated fault management. Nodes work together on one job, faults interrupt them, and clients wait for results.
//!
//! An *epoch* is a period in which the same nodes work. Each of them has a *rank*, and the others are spares. Every
//! rank has one part of the job's state and saves it on two nodes, as a *checkpoint*. After a fault, a new epoch goes
//! on from the newest state of which all parts still exist.
//!
//! | term | meaning |
//! | --- | --- |
//! | manager, service | a process on each node: it watches the other nodes and starts the three others |
//! | proxy | a process on each node: it stands between the program and the library, and keeps the checkpoints |
//! | library | a process on each node: it has the connections to the other nodes |
//! | program | a process on each node: it computes the steps of the job |
//! | roster | the members of an epoch, with their ranks |
//! | contribution | what one rank adds to a step; a step is complete with the contributions of all ranks |
//! | inventory | the list of a node's checkpoints, which goes to the root when an epoch begins |
//! | stable | a state of which each part is durable on two nodes |
//! | keeper | a node that keeps the replicated log, in which nodes agree on epochs |
//!
//! | module | contents |
//! | --- | --- |
//! | `settings`, `clients` | the settings of a scenario, and its workload |
//! | `process` | the machine that this system simulates |
//! | `checks` | the checks of epochs, of checkpoints, and of the work of the job |
//! | `faults` | the targets of faults, and the nodes that the job needs in spite of them |
//! | `story` | the words for the story of a run |
//! | `planted_bugs` | the planted bugs |
//!
//! The checks of Paxos judge the replicated log.
//!
//! Random faults destroy the data of one node at most. All other faults may affect any number of nodes at once.

mod checks;
mod clients;
mod faults;
mod planted_bugs;
mod process;
mod properties;
mod settings;
mod story;

pub use clients::ResultLoad;
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::{OnLoss, RecoverySettings};

use checks::checkpoints::{abandoned_work, kept_states, rollback, saved_states};
use checks::epochs::{
    accusations, assignments, demotions, detection, directors, growth, reports, separation,
};
use checks::evidence;
use checks::job::{idle_programs, lockstep, progress, results};
use checks::measurements::{formulas, recovery_counts, roles, slowest_rank, training, waits};
use faults::{needed_nodes, targets};
use interregnum_core::paxos::{self, CorrectRules, record};
use interregnum_core::recovery::{
    self, CHECKPOINTS, Config, Epochs, LIBRARY, Log, MANAGER, PROGRAM, PROXY, ROLE_VOLUMES, Reply,
};
use interregnum_paxos::stack;
use interregnum_sim::check::PropertyKind;
use interregnum_sim::prelude::*;
use interregnum_sim::system::{Chunk, RunTotals, Tuning};
use interregnum_sim::usual_faults_and;
use process::Process;
use serde_json::Value;

/// The fault management system, with or without a planted bug.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecoverySystem;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    interregnum_sim::registry::register(RecoverySystem)
}

/// The faults that any number of nodes may have at once.
const TOLERATED_FAULTS: &[ChaosKind] =
    usual_faults_and![TornWrite, Rot, DiskError, FullDisk, SlowDisk, HungDisk];

impl System for RecoverySystem {
    type Process = Process;
    type Settings = RecoverySettings;
    type Load = ResultLoad;

    const ID: &'static str = "recovery";
    const ABOUT: &'static str = "fault management: after a fault, a job on several nodes goes on from their newest common state";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        is_work: |timer| matches!(timer, Layers::Upper(recovery::Timer::Work)),
        is_answer: |reply| matches!(reply, Layers::Upper(Reply::Digest(_))),
        message_class: targets::message_class,
        record_kind: targets::record_kind,
        seam: targets::seam,
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            notation: properties::NOTATION,
            message_classes: targets::MESSAGE_CLASSES,
            record_kinds: &targets::RECORD_KINDS,
            seams: targets::SEAMS,
            extra_settings: &[settings::STEP_SPREAD],
            beat_settings: &["settings.beat", "settings.step"],
            parts: &["manager", "proxy", "program", "library"],
            counters: recovery_counts::COUNTERS,
            count_meanings: &[
                &[
                    ("epochs", "The epochs that began to compute, including the first one."),
                    (
                        "replaced",
                        "The times that a node got a rank which it had not had in the epoch before.",
                    ),
                    ("shrunk", "The epochs with fewer working nodes than the one before."),
                    ("grown", "The epochs with more working nodes than the one before."),
                    (
                        "steps",
                        "The steps that the job computed, including lost ones, but not the first of each epoch.",
                    ),
                    (
                        "checkpoints",
                        "The copies of checkpoints that became durable; each rank saves its part on two nodes.",
                    ),
                    (
                        "fetched",
                        "The parts of checkpoints that nodes sent to each other in recoveries.",
                    ),
                    ("results", "The results of the job that reached a client."),
                    (
                        "accused",
                        "The crashes and pauses of working nodes that led to an accusation.",
                    ),
                    (
                        "until_accused_us",
                        "The microseconds from each such fault to its accusation, or to the end of the run, summed up.",
                    ),
                    (
                        "unnoticed",
                        "1 if no node had noticed the fault that stopped the job at the end of the run.",
                    ),
                    (
                        "separate_leaders",
                        "The times that the director and the leader of a further role came to be different nodes.",
                    ),
                    ("kept_steps", "The steps of the measured time that were not lost."),
                    (
                        "kept_steps_us",
                        "The microseconds that those steps would take without faults and checkpoints.",
                    ),
                    (
                        "rollbacks",
                        "The times that the job returned to a checkpoint in the measured time.",
                    ),
                    ("measured_us", "The measured time, in microseconds."),
                ],
                interregnum_paxos::layered::COUNT_MEANINGS,
            ],
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        use properties::{FL1, FS4, FS5, FS6, FS11, FS12, FS13, FS14, FS16, FS19, FS20, FS21};
        use properties::{FL2, FL3, FL4, FS22, FS23, FS24, FS25, FS26, FS27, FS28};
        [
            FS4, FS5, FS6, FS11, FS12, FS13, FS14, FS16, FS19, FS20, FS21, FS22, FS23, FS24, FS25,
            FS26, FS27, FS28, FL1, FL2, FL3, FL4,
        ]
        .into_iter()
        .chain(self.lower_properties())
        .collect()
    }

    fn lower_properties(&self) -> Vec<Property> {
        use interregnum_paxos::properties::{A1, A2, A3, A4, A5, A6, A7, V1, V7};
        vec![A1, A2, A3, A4, A5, A6, A7, V1, V7]
    }

    fn storyteller(&self) -> Option<Box<dyn Storyteller<Process>>> {
        Some(Box::new(story::RecoveryStages::default()))
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let rules = Planted::of(setup.mutant);
        let further_roles = setup.load.further_roles(setup.settings)?;
        let mut processes = Vec::new();
        for node in NodeId::first(setup.scenario.cluster.nodes.max(1)) {
            let config = setup.settings.config(rules.clone(), node, setup.scenario)?;
            let config = config.with_further_roles(further_roles.clone());
            for part in [MANAGER, PROXY, PROGRAM, LIBRARY] {
                let config = config.clone();
                let is_manager = part == MANAGER;
                let records = if is_manager { initial_records(&config, node) } else { Vec::new() };
                let id = ProcessId { node, part };
                processes.push(Deployed { id, config, records, running: is_manager });
            }
        }
        Ok(Deployment { processes, shared_disks: 0 })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        setup.load.client_settings(setup.scenario).adaptive_workload(setup.load.clone())
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        let settings = setup.settings;
        let scenario = setup.scenario;
        let nodes = scenario.cluster.nodes;
        let task = settings.task;
        let expects_lost_steps =
            setup.mutant.is_some() && scenario.expect.invariant.as_deref() == Some("FS12");
        let mut checks: Vec<Box<dyn Check<Process>>> = vec![
            lockstep::LockstepCheck::default().into_check(),
            rollback::RollbackCheck::new(settings.checkpoint_every, task).into_check(),
            reports::ReportCheck::new(nodes, task).into_check(),
            abandoned_work::AbandonedWorkCheck::new(settings.checkpoint_every).into_check(),
            // If both hold a failure back, the first one is reported, and FS24 is the cause.
            kept_states::KeptStateCheck::new(expects_lost_steps).into_check(),
            saved_states::SavedStateCheck::new(expects_lost_steps).into_check(),
            results::ResultCheck::new(settings.rank_count(scenario), task).into_check(),
            idle_programs::IdleProgramCheck::new(nodes).into_check(),
            accusations::AccusationCheck::new(settings, scenario).into_check(),
            assignments::AssignmentCheck::new(settings.on_loss).into_check(),
            Box::new(recovery_counts::RecoveryCounts::new(settings, scenario)),
            Box::new(waits::WaitsForNodes::new(settings, scenario)),
            Box::new(slowest_rank::SlowestRank::default()),
            Box::new(training::TrainingCurve::new()),
        ];
        let calm_bound = self.calm_bound(setup);
        if setup.load.clients > 0 {
            let task_bound = setup.settings.result_bound(setup.scenario);
            checks.push(progress::ProgressCheck::new(task, task_bound, calm_bound).into_check());
        }
        checks.extend(stack::checks::<_, Epochs, CorrectRules>(
            &settings.log_settings(scenario),
            &settings.log_scenario(scenario),
        ));
        let (pause, forming_time) = settings.growth_times(scenario);
        let demotions = demotions::Demotions::new(pause, forming_time);
        if settings.on_loss == OnLoss::Shrink {
            let calm_length = scenario.calm.within.map_or(calm_bound, |at| at.0.max(calm_bound));
            checks.push(growth::GrowthCheck::new(demotions.clone(), calm_length).into_check());
        }
        let memory = settings.memory_of_delays(scenario);
        checks.push(
            detection::DetectionCheck::new(
                settings.core_settings(scenario),
                settings.detection_bound(scenario),
                memory,
            )
            .into_check(),
        );
        let groups = separation::groups_of(scenario);
        let rank_count = settings.rank_count(scenario).into();
        if settings.on_loss != OnLoss::Wait
            && separation::is_possible(&groups, nodes.into(), rank_count)
        {
            checks.push(separation::SeparationCheck::new(groups, demotions).into_check());
        }
        let further_roles = setup.load.further_roles(settings).unwrap_or_default();
        if settings.elects_director {
            checks.push(directors::DirectorCheck::default().into_check());
            checks.push(Box::new(roles::RoleClaims::new(&further_roles)));
        }
        if !further_roles.is_empty() {
            checks.push(roles::RoleLeaders::new(&further_roles).into_check());
        }
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    /// The log survives damage on a minority of its keepers. Checkpoints decay on one node only: if both copies were
    /// lost, the job would repeat all its work, and liveness has no bound for that. A job that waits for each node goes
    /// on only if no disk is lost.
    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let has_other_keepers = setup.settings.keeper_count(setup.scenario) > 2;
        let waits = setup.settings.on_loss == OnLoss::Wait;
        let damaged_copies = u32::from(has_other_keepers && !waits);
        let mut tolerance = Tolerance { damaged_copies, ..Tolerance::of(TOLERATED_FAULTS) };
        if setup.settings.log.lease.is_some() {
            tolerance.clock_rate_ppm = setup.settings.log.clock_rate_bound_ppm;
        }
        tolerance
    }

    /// All checkpoints are one chunk, so that only one node loses any.
    fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        if place.volume == CHECKPOINTS {
            return Chunk::Replicated(0);
        }
        // The other services can elect a director without this one.
        if matches!(place.volume, Volume::Local(volume) if ROLE_VOLUMES.contains(&volume)) {
            return Chunk::Replicated(0);
        }
        stack::chunk::<Process, Epochs, CorrectRules>(place).unwrap_or(Chunk::Identity)
    }

    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        let Setup { settings, scenario, .. } = *setup;
        settings.endless_waits(scenario).collect()
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Process>) -> SufficientSets {
        needed_nodes::healable_nodes(setup.settings, setup.scenario, view)
    }

    fn serving(
        &self,
        setup: &Setup<'_, Self>,
        unsteady: NodeSet,
        view: View<'_, Process>,
    ) -> SufficientSets {
        needed_nodes::serving_nodes(setup.settings, setup.scenario, unsteady, view)
    }

    fn always_healed(&self, setup: &Setup<'_, Self>) -> NodeSet {
        needed_nodes::always_needed(setup.settings, setup.scenario)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.settings.result_bound(setup.scenario) + setup.load.result_delay(setup.scenario)
    }

    fn quiet_job(&self, setup: &Setup<'_, Self>) -> Option<(RecoverySettings, Span)> {
        let step = setup.settings.step.0.max(Span::millis(1));
        Some((setup.settings.without_checkpoints(setup.scenario), step))
    }

    /// Steps that take up to one and a half times as long as they may are no standstills.
    fn answers_within(&self, setup: &Setup<'_, Self>) -> Span {
        setup.settings.longest_task(setup.scenario).mul_div_ceil(3, 2)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::FL1)
    }

    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        let Setup { settings, scenario, .. } = *setup;
        let mut within = self.calm_bound(setup).max(settings.memory_of_delays(scenario));
        if settings.on_loss == OnLoss::Shrink {
            // FL2 judges the growth of the job, with the pause that its failed attempts allow.
            within =
                within + settings.growth_times(scenario).0.times(1 << demotions::MAX_DOUBLINGS);
        }
        let recovery = FullRecovery::within(within, &["worker", "leader"]);
        // A job that waits for its nodes never replaces a sick one.
        let waits = settings.on_loss == OnLoss::Wait;
        Some(if waits { recovery } else { recovery.working_beside_sick_nodes(&[]) })
    }

    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        let promise = SlowService::within(&properties::FL1, self.calm_bound(setup));
        Some(setup.settings.slow_service(promise, setup.scenario, slowness))
    }

    fn calm_allowance(process: &Process, config: &Config<Planted>) -> Span {
        process.extra_wait(config)
    }

    /// A wait grows by three times the lag of a node. That lag consists of two messages, a sync and a step. Pauses cause no lag.
    fn longest_allowance(&self, _: &Setup<'_, Self>, delays: &TrueDelays) -> Span {
        delays.longest.times(3 * 4)
    }

    fn resolve(&self, word: &str, _: Option<&Value>, view: View<'_, Process>) -> Vec<ProcessId> {
        let ranks = evidence::newest_table(view).into_iter().flat_map(|table| &table.roster.ranks);
        let working_nodes: Vec<_> = ranks.map(|member| member.node).collect();
        let processes_of =
            |part: NodePart| working_nodes.iter().map(move |node| ProcessId { node: *node, part });
        match word {
            "leader" => stack::leader::<_, Epochs, CorrectRules>(view).into_iter().collect(),
            "worker" => processes_of(MANAGER).collect(),
            "proxy" => processes_of(PROXY).collect(),
            "program" => processes_of(PROGRAM).collect(),
            "library" => processes_of(LIBRARY).collect(),
            "director" => {
                let directs = |process: &ProcessId| {
                    let machine = view.machine(*process);
                    machine.is_some_and(|m| m.term(view.local_time(process.node)).is_some())
                };
                view.processes().filter(directs).collect()
            }
            "spare" => {
                let managers = view.processes().filter(|process| process.part == MANAGER);
                managers.filter(|process| !working_nodes.contains(&process.node)).collect()
            }
            _ => Vec::new(),
        }
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["leader", "director", "worker", "proxy", "program", "library", "spare"]
    }

    fn glance(process: &Process) -> String {
        process.to_string()
    }

    /// The invariants fail only if disks lose data that they have synced. Then the job may go back too far, or mix
    /// states.
    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        let is_harmless =
            |kind: &ChaosKind| *kind == ChaosKind::ClockStep || TOLERATED_FAULTS.contains(kind);
        property.kind == PropertyKind::Invariant && excess.iter().all(is_harmless)
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        planted_bugs::EXEMPT
    }

    fn probes(&self, _: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        Some([recovery::PROBES, paxos::PROBES].concat())
    }

    fn tuning(&self, setup: &Setup<'_, Self>, counted: RunTotals<'_>) -> Tuning {
        let optimum = formulas::optimum(setup.settings, counted);
        Tuning {
            figures: formulas::figures(setup.settings, setup.scenario, counted),
            optimum: optimum.map(|values| ("settings.checkpoint_every", values)),
        }
    }
}

/// Returns the records on a node's disk before its first start.
fn initial_records(
    config: &Config<Planted>,
    node: NodeId,
) -> Vec<(DiskPlace, <Process as Machine>::Record)> {
    let log = config.log().map(|log: &<Log as Machine>::Config| {
        let records: [(_, paxos::Record<Epochs>); 4] =
            record::initial_records(log.cluster_id(), config.me());
        records.map(|(place, record)| (place, Layers::Lower(record)))
    });
    let roles = config.roles().into_iter();
    let roles = roles.flat_map(|roles| recovery::initial_role_records::<Planted>(roles, node));
    let start = recovery::initial_record::<Planted>();
    log.into_iter().flatten().chain(roles).chain([start]).collect()
}
