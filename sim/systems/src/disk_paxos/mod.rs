//! Disk Paxos in the simulator: the processors share only disks, and clients propose values for them to decide.
//!
//! | module | contents |
//! | --- | --- |
//! | `settings`, `clients` | the settings of a scenario, and the requests of its clients |
//! | `disks` | the effects of damaged disks |
//! | `stack` | functions for systems that contain Disk Paxos as a layer |
//! | `checks` | the checks of blocks on the disks, of decisions, and of the answers to clients |
//! | `story` | the words for the story of a run |
//! | `planted_bugs` | the planted bugs |
//! | `explore` | the calls of clients, and the fingerprint of decisions, for exhaustive searches |
//!
//! The shared disks are numbered as nodes after those of the cluster. Processors send no messages to each other, so
//! partitions between them have no effect.

mod checks;
mod clients;
pub mod disks;
mod explore;
mod planted_bugs;
mod properties;
mod settings;
pub mod stack;
mod story;

pub use crate::pause::Pause;
pub use clients::ProposeLoad;
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::DiskPaxosSettings;

use checks::{
    blocks, calls, committed_values, decisions, good_copies, latest_answers, phases,
    recorded_decisions,
};
use interregnum_core::disk_paxos::{Config, DiskPaxos, Phase, Proposal, Record, Reply, record};
use interregnum_sim::check::{CallsAnswered, PropertyKind};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::register_searchable_with_shared_disks;
use interregnum_sim::system::Chunk;
use serde_json::Value;

/// Disk Paxos, with the planted bug that a scenario names, if any.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskPaxosSystem;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    register_searchable_with_shared_disks(DiskPaxosSystem)
}

/// The faults that Disk Paxos survives at any number of nodes at once. It uses clocks only for its timers.
const TOLERATED_FAULTS: &[ChaosKind] = &[
    ChaosKind::Crash,
    ChaosKind::PowerLoss,
    ChaosKind::Pause,
    ChaosKind::Partition,
    ChaosKind::Loss,
    ChaosKind::Delay,
    ChaosKind::Hold,
    ChaosKind::Clog,
    ChaosKind::Slow,
    ChaosKind::ClockRate,
    ChaosKind::ClockStep,
    ChaosKind::DiskError,
    ChaosKind::FullDisk,
    ChaosKind::SlowDisk,
    ChaosKind::HungDisk,
    ChaosKind::DeadDisk,
    ChaosKind::TornWrite,
    ChaosKind::Rot,
    ChaosKind::BadSector,
    ChaosKind::BlankDisk,
];

/// The survived faults that destroy durable records. Disk Paxos survives them as long as enough copies are left.
const DESTRUCTIVE: &[ChaosKind] =
    &[ChaosKind::TornWrite, ChaosKind::Rot, ChaosKind::BadSector, ChaosKind::BlankDisk];

impl System for DiskPaxosSystem {
    type Process = DiskPaxos<Proposal, Planted>;
    type Settings = DiskPaxosSettings;
    type Load = ProposeLoad;

    const ID: &'static str = "disk-paxos";
    const ABOUT: &'static str =
        "consensus through shared disks: processors agree without sending messages to each other";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        record_kind: disks::record_kind,
        is_answer: |reply| matches!(reply, Reply::Decided(_)),
        // The seam `prepares` is a block written in phase 1. `commits` is a block written in phase 2, in which `bal`
        // equals `mbal`.
        seam: |event| match event {
            Event::Written { record: Record::Block(block), .. } if block.bal == block.mbal => {
                Some("commits")
            }
            Event::Written { record: Record::Block(_), .. } => Some("prepares"),
            _ => None,
        },
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            notation: properties::NOTATION,
            seams: &["prepares", "commits"],
            record_kinds: disks::RECORD_KINDS,
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        use properties::{K2, K3, K4, K5, K6, K7, K8, K9, K10, K11, K12, V6, V13};
        vec![K2, K3, K4, K5, K6, K7, K8, K9, K10, K11, K12, V6, V13]
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>> {
        setup.settings.check_shared(setup.scenario)?;
        let rules = Planted::of(setup.mutant);
        let deploy_node = |node: NodeId| -> Result<Deployed<Self::Process>, Vec<Mistake>> {
            let config = setup.settings.config(rules.clone(), node, setup.scenario)?;
            // The disks are shared, so their initial records are listed only once, with the first node.
            let records = if node == NodeId(0) {
                config.disks().map(record::initial_record).collect()
            } else {
                Vec::new()
            };
            Ok(Deployed { id: ProcessId::main(node), config, records, running: true })
        };
        let nodes = NodeId::first(setup.scenario.cluster.nodes.max(1));
        Ok(Deployment {
            processes: nodes.map(deploy_node).collect::<Result<_, _>>()?,
            shared_disks: setup.settings.disks,
        })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Self::Process>>, Vec<Mistake>> {
        let requests = clients::ProposalRequests::new(setup.load, setup.settings.kept_instances);
        setup.load.client_settings(setup.scenario).adaptive_workload(requests)
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>> {
        let processors = setup.scenario.cluster.nodes;
        let disks = setup.settings.disks;
        let reuse = setup.settings.slot_reuse();
        let decision_bound = setup.settings.decision_bound(setup.scenario);
        let mut checks: Vec<Box<dyn Check<Self::Process>>> = vec![
            decisions::DecisionCheck::new(processors, reuse).into_copyable_check(),
            blocks::BlockCheck::new(processors, disks, reuse).into_copyable_check(),
            latest_answers::LatestAnswerCheck::new(processors, disks).into_copyable_check(),
            Box::new(
                CallsAnswered::new(&properties::V13, decision_bound)
                    .with_earlier_calls()
                    .watched_for(self.calm_bound(setup)),
            ),
            calls::CallCheck::new(reuse).into_copyable_check(),
        ];
        if setup.load.has_proposals() {
            let clients_served = ClientsServed::new(&properties::V6, self.calm_bound(setup));
            // If no call is answered, V6 explains more than V13, so it comes first.
            checks.insert(3, Box::new(clients_served.counting(Self::CLASSIFIER.is_answer)));
        }
        // In a search, every history of the disks would be another state.
        if setup.scenario.explore.is_none() {
            let committed_values =
                committed_values::CommittedValueCheck::new(processors, disks, reuse);
            checks.push(committed_values.into_check());
            checks.push(phases::PhaseCheck::new(processors, disks, reuse).into_check());
            let recorded = recorded_decisions::RecordedDecisionCheck::new(processors, disks);
            checks.push(recorded.into_check());
            // This check notices dangerous writes at once. The planted bugs of other properties must show that those notice
            // the consequences.
            let may_judge = |bug: &PlantedBug| ["K10", "K11"].contains(&bug.expected);
            if setup.mutant.is_none_or(may_judge) {
                checks.push(good_copies::GoodCopyCheck::new(processors, reuse).into_check());
            }
        }
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        // A minority of the disks may be damaged.
        let damaged_copies = u32::from(setup.settings.disks.saturating_sub(1) / 2);
        Tolerance { damaged_copies, ..Tolerance::of(TOLERATED_FAULTS) }
    }

    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        let mistake = setup.settings.too_short_backoff(setup.scenario);
        match mistake {
            Some(mistake) if setup.load.has_proposals() => vec![mistake],
            _ => Vec::new(),
        }
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
    }

    fn chunk(&self, setup: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        disks::chunk(place, setup.scenario.cluster.nodes)
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets {
        stack::healable_nodes(setup.settings, setup.scenario, view)
    }

    fn core_disks(
        &self,
        setup: &Setup<'_, Self>,
        view: View<'_, Self::Process>,
    ) -> Option<SufficientSets> {
        Some(stack::healable_disks(setup.settings, setup.scenario, view))
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.settings.decision_bound(setup.scenario) + setup.load.patience(setup.scenario)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::V6)
    }

    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        // The clients choose their processor, and a slow one cannot make them choose another. So only sick disks are judged.
        Some(
            FullRecovery::within(self.calm_bound(setup), &[])
                .working_beside_sick_nodes(&["processor"]),
        )
    }

    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        // A ballot takes eight round trips. The processors may disturb each other four times each while their pauses grow.
        let round_trips = 8 * 4 * u64::from(setup.scenario.cluster.nodes.max(2));
        let within = self.calm_bound(setup) + slowness.round_trip().times(round_trips);
        setup.load.has_proposals().then(|| SlowService::within(&properties::V6, within))
    }

    fn calm_allowance(process: &Self::Process, config: &Config<Planted>) -> Span {
        process.extra_wait(config)
    }

    /// A timeout is at most twice as long as a late answer took, which a fast clock may count double. Each processor needs room for
    /// one timeout in its backoff, and eight backoffs pass until that has shrunk.
    fn longest_allowance(&self, setup: &Setup<'_, Self>, delays: &TrueDelays) -> Span {
        let Setup { scenario, .. } = *setup;
        let normal = scenario.network.delay.longest().times(2) + scenario.disks.sync.longest();
        let longest_answer = normal + delays.longest.times(3) + delays.longest_pause;
        longest_answer.times(4 * 8 * u64::from(scenario.cluster.nodes))
    }

    /// Only a proposal needs a decision.
    fn awaits_service(call: &<Self::Process as Machine>::Call, _: View<'_, Self::Process>) -> bool {
        !matches!(call, interregnum_core::disk_paxos::Call::Latest)
    }

    /// A ballot takes 18 delays and 5 syncs. Competing processors spoil some ballots, and a ballot waits for its slowest messages.
    fn answers_within(&self, setup: &Setup<'_, Self>) -> Span {
        let delay = &setup.scenario.network.delay;
        let mean_ballot = delay.mean.0.times(18) + setup.scenario.disks.sync.mean.0.times(5);
        mean_ballot.times(3) + (delay.longest() - delay.mean.0).times(8)
    }

    fn resolve(
        &self,
        word: &str,
        _: Option<&Value>,
        view: View<'_, Self::Process>,
    ) -> Vec<ProcessId> {
        let is_committing = |process: &ProcessId| {
            let machine = view.machine(*process);
            machine.is_some_and(|m| m.ballots().any(|(_, phase, _)| phase == Phase::Commit))
        };
        match word {
            "committing" => view.processes().filter(is_committing).collect(),
            "processor" => view.processes().filter(|it| view.machine(*it).is_some()).collect(),
            _ => Vec::new(),
        }
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["committing"]
    }

    fn storyteller(&self) -> Option<Box<dyn Storyteller<Self::Process>>> {
        Some(Box::new(story::Decisions::default()))
    }

    fn glance(process: &Self::Process) -> String {
        process.to_string()
    }

    /// Returns true for the properties that hold even if these faults exceed what is tolerated. K5, K6 and K7 always
    /// hold. All others need a majority of disks that keep their records.
    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        let keeps_records =
            |kind: &ChaosKind| TOLERATED_FAULTS.contains(kind) && !DESTRUCTIVE.contains(kind);
        let holds_always =
            ["K5", "K6", "K7"].contains(&property.id) || excess.iter().all(keeps_records);
        property.kind == PropertyKind::Invariant && holds_always
    }

    fn probes(&self, _: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        Some(interregnum_core::disk_paxos::PROBES.to_vec())
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        planted_bugs::EXEMPT
    }
}
