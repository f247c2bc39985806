//! Paxos in the simulator: the consensus service of the core, which here replicates a small map.
//!
//! | module | contents |
//! | --- | --- |
//! | `settings`, `workload`, `clients` | the settings of a scenario, and the requests of its clients |
//! | `evidence` | the events of Paxos, also for Paxos inside a stack |
//! | `ledger`, `slot_evidence` | the chosen entries, derived from durable records alone |
//! | `reference` | the state that results from the chosen entries |
//! | `acceptors`, `ballots`, `retention` | checks of promises, ballots and disks: A1, A3, A4, A6 |
//! | `claims`, `states`, `answers` | checks of entries treated as chosen, states and answers: A2, A5, A7, A8, A9 |
//! | `leases` | events translated for the lease check: L1, L2, L3 |
//! | `progress`, `catch_up` | checks of recovery after the faults: V1, V7 |
//! | `missing_facts` | a check for facts that a node should have reported about itself |
//! | `paxos_check`, `property_judge` | the check that combines all of the above |
//! | `sequential_map` | the map that clients must not be able to tell the service from: A9 |
//! | `uncounted_acceptances`, `losses` | the effects of damaged disks on the evidence |
//! | `damage` | the effects of damaged disks on which nodes may vote |
//! | `fault_targets` | classes of messages, kinds of records, and seams (moments at which a fault can begin) |
//! | `eras` | the system and the checks for scenarios in which the members change: A10, A11, V24 |
//! | `stack` | functions for systems that contain Paxos as a layer |
//! | `planted_bugs` | the planted bugs |
//! | `compat` | the former names of public items |
//!
//! Scenarios must meet two conditions: checksums reveal all damage to disks, and, if leases are on, clock rates stay
//! within their bound. Everything else may fail at any number of nodes at once. Safety must hold under all
//! such faults, and liveness as long as a majority keeps its promises.
//!
//! There are no wall clocks.

mod acceptors;
mod answers;
mod ballots;
mod catch_up;
mod claims;
mod clients;
mod compat;
mod damage;
pub mod eras;
pub mod evidence;
mod explore;
mod fault_targets;
mod leases;
mod ledger;
mod losses;
mod missing_facts;
mod paxos_check;
mod planted_bugs;
mod progress;
pub mod properties;
mod property_judge;
mod reference;
mod retention;
mod sequential_map;
mod settings;
mod slot_evidence;
pub mod stack;
mod states;
mod uncounted_acceptances;
mod workload;

pub use catch_up::CatchUpBounds;
pub use damage::DiskReliability;
pub use paxos_check::{COUNTERS, PaxosCheck};
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use progress::LivenessBounds;
pub use settings::{Heartbeat, LeaseSettings, PaxosSettings};
pub use workload::KvLoad;

pub use compat::root::*;

/// Items that only the tests of this crate use. They are not part of its interface.
#[doc(hidden)]
pub mod internals {
    pub use crate::answers::{AnswerJudge, MAX_CALLS_PER_CLIENT};
    pub use crate::fault_targets::{MESSAGE_CLASSES, message_class};
    pub use crate::leases::lease_check;
    pub use crate::losses::DiskPart;
    pub use crate::missing_facts::ReportedFacts;
    pub use crate::planted_bugs::EXEMPT;
    pub use crate::property_judge::PropertyJudge;
    pub use crate::sequential_map::SequentialMap;
}

use evidence::PaxosAlone;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::{Config, Fact, Message, Paxos, Reply, record};
use interregnum_core::{DiskPlace, NodeId, ProcessId, Span};
use interregnum_sim::check::Property;
use interregnum_sim::check::linear::CheckerBudget;
use interregnum_sim::check::planted_bugs::DeviationCounter;
use interregnum_sim::check::{BugExemption, PlantedBug};
use interregnum_sim::check::{Check, Linearizability, View};
use interregnum_sim::cluster::event::Event;
use interregnum_sim::cluster::{Deployed, Deployment};
use interregnum_sim::registry::AnySystem;
use interregnum_sim::registry::Registration;
use interregnum_sim::scenario::ChaosKind;
use interregnum_sim::scenario::Mistake;
use interregnum_sim::system::{
    Chunk, EndOfClaims, RandomSettings, Setup, SufficientSets, System, Tolerance,
};
use interregnum_sim::system::{RetryingClients, Workload};
use sequential_map::SequentialMap;
use serde_json::Value;

/// The consensus service, with the planted bug that a scenario names, if any.
#[derive(Clone, Copy, Debug, Default)]
pub struct PaxosSystem;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    let fixed = Registration::of(PaxosSystem).searchable().hosted().done();
    Registration::of(eras::ChangingPaxos).searchable().with_fixed_members(fixed).done()
}

/// The faults that Paxos survives at any number of nodes at once.
///
/// Paxos reads no wall clock, so steps of that clock are not listed. Paxos does not survive disk errors that it cannot
/// detect: a lost or misdirected write, or a stale read, destroys data that other nodes rely on.
const TOLERATED_FAULTS: &[ChaosKind] = &[
    ChaosKind::Crash,
    ChaosKind::PowerLoss,
    ChaosKind::Pause,
    ChaosKind::Partition,
    ChaosKind::Loss,
    ChaosKind::Duplication,
    ChaosKind::Delay,
    ChaosKind::Hold,
    ChaosKind::Clog,
    ChaosKind::Slow,
    ChaosKind::ClockRate,
    ChaosKind::TornWrite,
    ChaosKind::Rot,
    ChaosKind::BadSector,
    ChaosKind::DiskError,
    ChaosKind::FullDisk,
    ChaosKind::SlowDisk,
    ChaosKind::HungDisk,
    ChaosKind::DeadDisk,
    ChaosKind::BlankDisk,
];

impl System for PaxosSystem {
    type Process = Paxos<Kv, Planted>;
    type Settings = PaxosSettings;
    type Load = KvLoad;

    const ID: &'static str = "paxos";
    const ABOUT: &'static str =
        "consensus service: a replicated log under one stable leader, with snapshots and leases";
    const NOTATION: &'static [(&'static str, &'static str)] = properties::NOTATION;
    const MESSAGE_CLASSES: &'static [&'static str] = fault_targets::MESSAGE_CLASSES;
    const SEAMS: &'static [&'static str] = fault_targets::SEAMS;
    const RECORD_KINDS: &'static [&'static str] = fault_targets::RECORD_KINDS;

    fn properties(&self) -> Vec<Property> {
        use properties::{A1, A2, A3, A4, A5, A6, A7, A8, A9, L1, L2, L3, V1, V7};
        vec![A1, A2, A3, A4, A5, A6, A7, A8, A9, L1, L2, L3, V1, V7]
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>> {
        let rules = Planted::of(setup.mutant);
        let deploy_node = |node: NodeId| -> Result<Deployed<Self::Process>, Vec<Mistake>> {
            let config = setup.settings.config(rules.clone(), node, setup.scenario)?;
            let records = record::initial_records(config.cluster_id(), node).to_vec();
            Ok(Deployed { id: ProcessId::main(node), config, records, running: true })
        };
        let nodes = NodeId::first(setup.scenario.cluster.nodes.max(1));
        let processes = nodes.map(deploy_node).collect::<Result<_, _>>()?;
        Ok(Deployment { processes, shared_disks: 0 })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Self::Process>>, Vec<Mistake>> {
        let mistakes = setup.load.mistakes(setup.scenario);
        if mistakes.is_empty() {
            let has_leases = setup.settings.lease.is_some();
            let requests = clients::KvRequests::new(setup.load, has_leases);
            Ok(Box::new(RetryingClients::new(setup.load.client_settings(setup.scenario), requests)))
        } else {
            Err(mistakes)
        }
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>> {
        let bounds = setup.settings.bounds(setup.load, setup.scenario);
        let linearizability =
            Linearizability::new(&properties::A9, SequentialMap, CheckerBudget::default());
        let may_overload = setup.settings.may_overload(setup.load, setup.scenario);
        let mut checks = stack::layer_checks(setup.settings, setup.scenario, bounds, may_overload);
        checks.insert(1, Box::new(linearizability));
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    /// Returns the faults that Paxos tolerates with these settings. Without leases, safety does not depend on clocks.
    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let damaged_copies = setup.scenario.founders().len().saturating_sub(1) / 2;
        let tolerance = Tolerance { damaged_copies, ..Tolerance::of(TOLERATED_FAULTS) };
        match setup.settings.lease {
            Some(_) => {
                Tolerance { clock_rate_ppm: setup.settings.clock_rate_bound_ppm, ..tolerance }
            }
            None => tolerance,
        }
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets {
        damage::healable_nodes(setup.scenario.founders(), damage::chunk, view)
    }

    fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        damage::chunk(place)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        let bounds = setup.settings.bounds(setup.load, setup.scenario);
        (bounds.leader + bounds.patience).max(bounds.catch_up.within)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::V1)
    }

    fn is_answer(reply: &Reply<Kv>) -> bool {
        matches!(reply, Reply::Applied { .. } | Reply::Read { .. })
    }

    fn resolve(
        &self,
        word: &str,
        _: Option<&Value>,
        view: View<'_, Self::Process>,
    ) -> Vec<ProcessId> {
        let leader = stack::leader_among(view);
        match word {
            "leader" => leader.into_iter().collect(),
            "follower" => view
                .processes()
                .filter(|process| view.is_up(*process) && Some(*process) != leader)
                .collect(),
            _ => Vec::new(),
        }
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["leader", "follower"]
    }

    fn message_class(message: &Message<Kv>) -> &'static str {
        fault_targets::message_class(&message.body)
    }

    fn record_kind(record: &record::Record<Kv>) -> &'static str {
        fault_targets::record_kind(record)
    }

    fn seam(event: &Event<'_, Self::Process>) -> Option<&'static str> {
        fault_targets::seam::<_, PaxosAlone<Kv>>(event, |ticket| Some(ticket))
    }

    fn glance(process: &Self::Process) -> String {
        process.to_string()
    }

    fn ends_claims(event: &Event<'_, Self::Process>) -> Option<EndOfClaims> {
        damage::end_of_claims(event)
    }

    /// Returns false for the properties that depend on clocks, if clock rates exceed their bound. A read under the
    /// leader's lease may then be stale, and two nodes may hold the lease. Nothing else depends on clocks. Detected
    /// damage to disks can stop progress if too many copies are lost, but never breaks safety.
    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        let clocks_exceed_bound = excess.contains(&ChaosKind::ClockRate);
        !(clocks_exceed_bound && matches!(property.id, "A9" | "L1" | "L2" | "L3"))
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        planted_bugs::EXEMPT
    }

    fn forged(fact: &Fact) -> Option<Fact> {
        Some(planted_bugs::forged_fact(fact))
    }

    fn probes(&self, _: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        Some(interregnum_core::paxos::PROBES.to_vec())
    }

    fn counters(&self) -> &'static [&'static str] {
        COUNTERS
    }
}
