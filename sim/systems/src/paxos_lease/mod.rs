//! PaxosLease in the simulator: the nodes agree on the holder of a lease, and clients have work that only the holder
//! may do.
//!
//! | module | contents |
//! | --- | --- |
//! | `settings`, `clients` | the settings of a scenario, and the requests of its clients |
//! | `checks` | the checks of leases, ballots and messages, and the counters of a run |
//! | `story` | the words for the story of a run |
//! | `planted_bugs` | the planted bugs |
//! | `explore` | the calls of clients, and the fingerprint of decisions, for exhaustive searches |
//!
//! Scenarios must meet two conditions: clock rates stay within their bound, and a disk that loses a node's number of
//! starts shows the loss. Everything else may fail at any number of nodes at once.
//!
//! There is no resource that rejects late actions by a fencing token.

mod checks;
mod clients;
mod explore;
mod planted_bugs;
mod properties;
mod settings;
mod story;

pub use crate::pause::Pause;
pub use clients::ActLoad;
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::PaxosLeaseSettings;

/// Items that only the tests of this crate use. They are not part of its interface.
#[doc(hidden)]
pub mod internals {
    pub use crate::paxos_lease::checks::ballots::BallotCheck;
    pub use crate::paxos_lease::checks::leases::lease_check;
}

use checks::{ballots, counts, first_holder, leases, messages};
use interregnum_core::paxos_lease::{Config, Fact, Message, PaxosLease, Record, Reply, record};
use interregnum_sim::check::PropertyKind;
use interregnum_sim::prelude::*;
use interregnum_sim::system::Chunk;
use interregnum_sim::usual_faults_and;
use serde_json::Value;

/// The lease negotiation, with the planted bug that a scenario names, if any.
#[derive(Clone, Copy, Debug, Default)]
pub struct PaxosLeaseSystem;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    Registration::of(PaxosLeaseSystem).searchable().hosted().done()
}

/// The faults that PaxosLease survives at any number of nodes at once. PaxosLease reads no wall clock. It does not
/// survive the loss of the number of starts: a node that lost it never asks for the lease again.
const TOLERATED_FAULTS: &[ChaosKind] = usual_faults_and![TornWrite, DiskError, SlowDisk];

const MESSAGE_CLASSES: &[&str] =
    &["prepare", "promise", "refused", "accept", "accepted", "release"];

impl System for PaxosLeaseSystem {
    type Process = PaxosLease<Planted>;
    type Settings = PaxosLeaseSettings;
    type Load = ActLoad;

    const ID: &'static str = "paxos-lease";
    const ABOUT: &'static str =
        "lease negotiation: one of several nodes holds the lease, and no disk knows which";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        is_answer: |reply| matches!(reply, Reply::Acted { .. } | Reply::Released { .. }),
        message_class: |message| match message {
            Message::Prepare { .. } => "prepare",
            Message::Promise { .. } => "promise",
            Message::Refused { .. } => "refused",
            Message::Accept { .. } => "accept",
            Message::Accepted { .. } => "accepted",
            Message::Release { .. } => "release",
        },
        record_kind: |record| match record {
            Record::Start(_) => "starts",
            Record::Terms(_) => "terms",
        },
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            notation: properties::NOTATION,
            message_classes: MESSAGE_CLASSES,
            record_kinds: &["starts", "terms"],
            beat_settings: &["settings.grant", "settings.attempt"],
            notes_settings: true,
            counters: counts::COUNTERS,
            count_meanings: &[&[
                ("acquired", "The times that a node got the lease while it did not hold it."),
                ("renewed", "The times that the holder extended its lease."),
                ("expired", "The leases that ran out at their holder before a renewal."),
                ("released", "The leases that their holder gave up for a client."),
                (
                    "refused",
                    "The requests that a node refused, because it had promised a higher ballot.",
                ),
                ("acted", "The calls that a node carried out as the holder."),
                ("amnesiac", "The starts at which a node had lost the number of its starts."),
            ]],
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        use properties::{L1, L2, L3, L5, L8, V10};
        vec![L1, L2, L3, L5, L8, V10]
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>> {
        let rules = Planted::of(setup.mutant);
        let deploy_node = |node: NodeId| -> Result<Deployed<Self::Process>, Vec<Mistake>> {
            let config = setup.settings.config(rules.clone(), node, setup.scenario)?;
            let records = vec![record::initial_record(), record::terms_record(*config.terms())];
            Ok(Deployed { id: ProcessId::main(node), config, records, running: true })
        };
        let nodes = NodeId::first(setup.scenario.cluster.nodes.max(1));
        Ok(Deployment {
            processes: nodes.map(deploy_node).collect::<Result<_, _>>()?,
            shared_disks: 0,
        })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Self::Process>>, Vec<Mistake>> {
        setup.load.client_settings(setup.scenario).adaptive_workload(setup.load.clone())
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>> {
        let members = setup.scenario.cluster.nodes;
        let leases = leases::lease_check(members, setup.settings.terms());
        let leases = leases.with_parameters_of(|config: &Config<Planted>| {
            Some(leases::lease_parameters(*config.terms()))
        });
        let ballots = ballots::BallotCheck::new(members);
        let clients_served = ClientsServed::new(&properties::V10, self.calm_bound(setup));
        // Each release costs an attempt. If releases are frequent, no client may get to act within the bound.
        let clients_served = clients_served.counting(if setup.load.releases.as_ppm() > 250_000 {
            Self::CLASSIFIER.is_answer
        } else {
            |reply| matches!(reply, Reply::Acted { .. })
        });
        let mut checks: Vec<Box<dyn Check<Self::Process>>> = vec![
            Box::new(leases),
            Box::new(ballots),
            Box::new(messages::MessageCheck::new(members)),
            Box::new(clients_served),
            counts::LeaseCounts::default().into_copyable_check(),
        ];
        let bound = setup.settings.holder_bound(setup.scenario);
        checks.push(first_holder::FirstHolderCheck::new(bound).into_copyable_check());
        let (longest, within) = setup.settings.pause_limits(setup.scenario);
        checks.push(Box::new(checks::pauses::PauseCheck::new(members, longest, within)));
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let clock_rate_ppm = setup.settings.clock_rate_bound_ppm;
        Tolerance { clock_rate_ppm, ..Tolerance::of(TOLERATED_FAULTS) }
    }

    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        setup.settings.unworkable(setup.scenario)
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
    }

    /// Returns the majorities of nodes that can have a holder once they are healed. All of them must know their terms,
    /// and at least one must know the number of its starts. The others grant the lease but do not ask for it. So a set
    /// has more members than there are nodes that lost this number.
    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets {
        let (terms, _) = record::terms_record(setup.settings.terms());
        let mut healable = SufficientSets::majority(setup.scenario.cluster.nodes);
        for node in healable.among.iter().filter(|node| view.is_unreadable(*node, terms)) {
            healable.among.remove(node);
        }
        let without_starts = healable.among.iter().filter(|node| !view.knows_start(*node));
        let nodes_without_starts = without_starts.collect::<NodeSet>().len();
        if nodes_without_starts == healable.among.len() || healable.among.len() < healable.at_least
        {
            return SufficientSets { among: NodeSet::EMPTY, at_least: 0, hub: false };
        }
        SufficientSets { at_least: healable.at_least.max(nodes_without_starts + 1), ..healable }
    }

    /// The number of starts is written to two places in turn, so a node can lose one of them.
    fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        match place.slot {
            DiskSlot(number @ (0 | 1)) => Chunk::Spare { number: u8::from(number == 1), of: 2 },
            _ => Chunk::Identity,
        }
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.settings.holder_bound(setup.scenario) + setup.load.patience(setup.scenario)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::V10)
    }

    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        let recovery = FullRecovery::within(self.calm_bound(setup), &["holder"])
            .working_beside_sick_nodes(&["holder"]);
        Some(if setup.load.may_starve_a_client() { recovery.without_fairness() } else { recovery })
    }

    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        let promise = SlowService::within(&properties::V10, self.calm_bound(setup));
        Some(setup.settings.slow_service(promise, setup.scenario, slowness))
    }

    fn resolve(
        &self,
        word: &str,
        _: Option<&Value>,
        view: View<'_, Self::Process>,
    ) -> Vec<ProcessId> {
        let live_lease = |process: &ProcessId| {
            let machine = view.machine(*process)?;
            let clock = view.local_time(process.node);
            machine.held_lease().filter(|(_, until)| !until.is_passed(clock))
        };
        let holder = view.processes().find(|process| live_lease(process).is_some());
        match word {
            "holder" => holder.into_iter().collect(),
            "other" => view.processes().filter(|process| Some(*process) != holder).collect(),
            _ => Vec::new(),
        }
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["holder", "other"]
    }

    fn storyteller(&self) -> Option<Box<dyn Storyteller<Self::Process>>> {
        Some(Box::new(story::Holders::default()))
    }

    fn glance(process: &Self::Process) -> String {
        process.to_string()
    }

    /// Returns true for the properties that hold even if these faults exceed what is tolerated.
    ///
    /// L1 and L2 depend on clock rates. The silence of a restarted node (L3) is measured on that node's own clock, and
    /// ballots (L5) depend on no clock. L3 and L5 depend on the number of starts. A disk may lose that number, but
    /// must not return an older one as the latest. A blank disk has lost the terms as well. It is harmless as long as
    /// the deployment restarts the node with the same terms. The node reads no wall clock.
    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        let is_harmless = |kind: &ChaosKind| match kind {
            ChaosKind::ClockStep
            | ChaosKind::HungDisk
            | ChaosKind::FullDisk
            | ChaosKind::DeadDisk
            | ChaosKind::BadSector
            | ChaosKind::BlankDisk => true,
            ChaosKind::ClockRate => ["L3", "L5"].contains(&property.id),
            kind => TOLERATED_FAULTS.contains(kind),
        };
        property.kind == PropertyKind::Invariant && excess.iter().all(is_harmless)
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
        Some(interregnum_core::paxos_lease::PROBES.to_vec())
    }
}
