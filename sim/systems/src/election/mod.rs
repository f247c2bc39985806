//! The simulated election by lease periods. Time is divided into numbered periods, and the owner of the current one
//! leads. Every node runs a *candidate*, which asks to own the next period. A *substrate* agrees on the owner: a
//! storage register, a replicated log or shared disks. The leader acts on a *resource*, which refuses acts of earlier
//! periods.
//!
//! | module | contents |
//! | --- | --- |
//! | `substrates` | the three substrates below the election, and the choice between them |
//! | `settings`, `clients` | the settings of a scenario, and its workload |
//! | `process` | the machine that this system simulates |
//! | `checks` | the checks of leaders, of their requests for periods, and of the replies to clients |
//! | `story` | the words for the story of a run |
//! | `planted_bugs` | the planted bugs |
//! | `explore` | the script and the processes of exhaustive searches |
//!
//! Two assumptions limit the scenarios: clock rates stay within the configured bound, and disks behave as the substrate
//! requires.

mod checks;
mod clients;
mod explore;
mod planted_bugs;
mod process;
mod properties;
mod settings;
mod story;
mod substrates;

pub use clients::ActLoad;
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::{ElectionSettings, Substrate};

use crate::register::disks;
use checks::{act_replies, leaders, refusals, requests, steady_leaders};
use interregnum_core::election::{
    Config, ConfigError, ElectionProcess, Fact, Record, Reply, Resource,
};
use interregnum_core::starts::{self, CountsStarts};
use interregnum_sim::check::PropertyKind;
use interregnum_sim::check::outside_parts::OutsideParts;
use interregnum_sim::prelude::*;
use interregnum_sim::registry::register as register_sampled;
use interregnum_sim::system::{Chunk, concat_names};
use interregnum_sim::usual_faults_and;
use serde_json::Value;
use std::marker::PhantomData;
use substrates::{AnySubstrate, OnDiskPaxos, OnPaxos, OnRegister, SubstrateSetup, SubstrateSystem};

/// The election system over one substrate, with or without a planted bug.
#[derive(Clone, Copy, Debug, Default)]
pub struct ElectionSystem<S>(PhantomData<fn() -> S>);

/// Returns the system over all substrates, with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    let register = ElectionSystem::<OnRegister>(PhantomData);
    let register = Registration::of(register).searchable().hosted().done();
    let paxos = Registration::of(ElectionSystem::<OnPaxos>(PhantomData)).hosted().done();
    let disk_paxos = register_sampled(ElectionSystem::<OnDiskPaxos>(PhantomData));
    Box::new(AnySubstrate { register, paxos, disk_paxos })
}

/// Returns what a substrate needs to know about a scenario.
const fn substrate_setup<'a, S: SubstrateSystem>(
    setup: &Setup<'a, ElectionSystem<S>>,
) -> SubstrateSetup<'a> {
    SubstrateSetup { scenario: setup.scenario, settings: setup.settings }
}

/// The result if no set of nodes can serve clients. Then liveness is not judged.
const NO_NODES: SufficientSets = SufficientSets { among: NodeSet::EMPTY, at_least: 0, hub: true };

/// Returns the nodes among which a leader can be elected and act.
fn electable_nodes<S: SubstrateSystem>(
    setup: &Setup<'_, ElectionSystem<S>>,
    view: View<'_, <ElectionSystem<S> as System>::Process>,
) -> SufficientSets {
    let substrate_nodes = S::healable_nodes(substrate_setup(setup), view);
    // A leader needs the resource, which answers nothing if it has lost both copies of its period. A node that has lost
    // its number of starts does not become a candidate.
    let resource = explore::resource(setup.scenario).node;
    let damaged_copies =
        view.damaged_places(resource).filter(|place| Resource::COPIES.contains(place)).count();
    let has_candidate = substrate_nodes.among.iter().any(|node| view.knows_start(node));
    let has_resource =
        substrate_nodes.among.contains(resource) && damaged_copies < Resource::COPIES.len();
    if has_resource && has_candidate { substrate_nodes } else { NO_NODES }
}

/// Returns the time after the faults within which a node must lead.
fn leader_bound<S: SubstrateSystem>(setup: &Setup<'_, ElectionSystem<S>>) -> Span {
    let three_decisions = S::decision_bound_for(substrate_setup(setup), 3);
    setup.settings.leader_bound(setup.scenario, three_decisions)
}

/// Returns the time after the faults within which a client must be served: the bound of V11.
fn service_bound<S: SubstrateSystem>(setup: &Setup<'_, ElectionSystem<S>>) -> Span {
    leader_bound(setup) + setup.load.longest_search(setup.scenario)
}

/// Returns the bound of V19 and V20.
fn steady_leader_bound<S: SubstrateSystem>(setup: &Setup<'_, ElectionSystem<S>>) -> Span {
    leader_bound(setup) + setup.settings.longest_real_grant(setup.scenario)
}

/// Adds nodes to the sets until each set contains one that knows the number of its starts and reaches all others of the
/// set. Only such a node can lead.
fn with_candidate<M: CountsStarts>(nodes: SufficientSets, view: View<'_, M>) -> SufficientSets {
    let unable_count = nodes.among.iter().filter(|node| !view.knows_start(*node)).count();
    let unable_count = u32::try_from(unable_count).unwrap_or(u32::MAX);
    if unable_count == 0 || nodes.at_least == 0 {
        return nodes;
    }
    SufficientSets { at_least: nodes.at_least.max(unable_count + 1), hub: false, ..nodes }
}

/// The faults that any number of nodes may have at once. A blank disk is not among them: the resource would take it for
/// a new one, and accept acts of any period.
const TOLERATED_FAULTS: &[ChaosKind] =
    usual_faults_and![SlowDisk, HungDisk, TornWrite, Rot, BadSector, DiskError, FullDisk, DeadDisk];

/// The record kinds of the substrates, and the highest period that the resource has seen. The number of starts has the
/// same name in all substrates.
const RECORD_KINDS: [&str; substrates::RECORD_KINDS.len() + 2] =
    concat_names(&substrates::RECORD_KINDS, &["decision", "period"]);

impl<S: SubstrateSystem> System for ElectionSystem<S> {
    type Process = ElectionProcess<S::LowerMachine, Planted>;
    type Settings = ElectionSettings;
    type Load = ActLoad;

    const ID: &'static str = "election";
    const ABOUT: &'static str =
        "one leader by lease periods, over a storage register, a replicated log or shared disks";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        is_answer: |reply| matches!(reply, Layers::Upper(Reply::Acted { .. })),
        record_kind: |record| match record {
            Layers::Lower(record) => S::record_kind(record),
            Layers::Upper(Record::Start(_)) => "starts",
            Layers::Upper(Record::Seen(_)) => "period",
        },
        ends_claims: disks::end_of_claims,
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            notation: properties::NOTATION,
            record_kinds: &RECORD_KINDS,
            extra_settings: &[interregnum_paxos::layered::TIMEOUTS],
            beat_settings: &["settings.grant", "settings.check_every"],
            parts: &["candidate", "resource"],
            counters: leaders::COUNTERS,
            count_meanings: &[
                &[
                    ("periods_led", "The periods that a node has won, including each renewal."),
                    ("acts_taken", "The acts of leaders that the resource accepted."),
                    (
                        "acts_refused",
                        "The acts that the resource refused, because it knew a later period.",
                    ),
                ],
                interregnum_paxos::layered::COUNT_MEANINGS,
            ],
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        use properties::{F2, F3, F4, F6, F7, L1, L6, L7, V11, V19, V20, V21};
        let own = [L1, L6, F3, F4, F2, V11, L7, F7, F6, V19, V20, V21];
        own.into_iter().chain(self.lower_properties()).collect()
    }

    fn lower_properties(&self) -> Vec<Property> {
        substrates::properties()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>> {
        let rules = Planted::of(setup.mutant);
        let resource = explore::resource(setup.scenario);
        let config = |node| -> Result<_, Vec<Mistake>> {
            let settings = setup.settings;
            settings.check(setup.scenario)?;
            let below = S::config(node, substrate_setup(setup))?;
            let terms = settings.terms();
            let request_interval = settings.request_interval(terms);
            Config::new(rules.clone(), below, terms, request_interval, resource).map_err(|error| {
                let path = match error {
                    ConfigError::Look if settings.check_every.is_some() => "settings.check_every",
                    ConfigError::Look | ConfigError::Terms => "settings.grant",
                };
                vec![Mistake::new(path, error.to_string())]
            })
        };
        let deploy_candidate = |node: NodeId| -> Result<Deployed<Self::Process>, Vec<Mistake>> {
            let config = config(node)?;
            let substrate_records = S::initial_records(&config.below, node).into_iter();
            let mut records: Vec<_> =
                substrate_records.map(|(place, record)| (place, Layers::Lower(record))).collect();
            records.push(starts::initial_record::<Self::Process>());
            Ok(Deployed { id: ProcessId::main(node), config, records, running: true })
        };
        let nodes = NodeId::first(setup.scenario.cluster.nodes.max(1));
        let mut processes = nodes.map(deploy_candidate).collect::<Result<Vec<_>, _>>()?;
        // The resource uses only the rules of its configuration.
        let config = config(NodeId(0))?;
        processes.push(Deployed { id: resource, config, records: Vec::new(), running: true });
        Ok(Deployment { processes, shared_disks: S::shared_disks(substrate_setup(setup)) })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Self::Process>>, Vec<Mistake>> {
        let clients = setup.load.client_settings(setup.scenario);
        clients.adaptive_workload(clients::ActRequests::<S::LowerMachine>(PhantomData))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>> {
        let settings = setup.settings;
        let scenario = setup.scenario;
        let resource = explore::resource(scenario);
        let mut checks: Vec<Box<dyn Check<Self::Process>>> = vec![
            leaders::LeaderCheck::new(resource, scenario.explore.is_none()).into_copyable_check(),
            act_replies::ActReplyCheck::new(resource).into_copyable_check(),
            Box::new(
                ClientsServed::new(&properties::V11, service_bound(setup))
                    .counting(Self::CLASSIFIER.is_answer),
            ),
        ];
        // These are not needed in searches, which would have to tell more states apart.
        if scenario.explore.is_none() {
            let decision = S::undisturbed_decision_bound(substrate_setup(setup));
            checks.push(requests::RequestCheck::new(scenario).into_check());
            let reply_bound = setup.load.client_settings(scenario).answer;
            checks.push(refusals::RefusalCheck::new(resource, reply_bound).into_check());
            let bound = steady_leader_bound(setup);
            let can_renew = settings.can_renew(scenario, decision);
            let check =
                steady_leaders::SteadyLeaderCheck::new(leader_bound(setup), bound, can_renew);
            checks.push(check.into_check());
            checks.push(Box::new(OutsideParts::<process::Process<S::LowerMachine>> {
                is_request: |message| {
                    matches!(
                        message,
                        Layers::Upper(interregnum_core::election::Message::Act { .. })
                    )
                },
            }));
        }
        checks.extend(S::checks(substrate_setup(setup)));
        if setup.mutant.is_some() {
            let counter = |config: &Config<S::LowerMachine, Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let clock_rate_ppm = setup.settings.clock_rate_bound_ppm;
        let damaged_copies = S::damaged_copies(substrate_setup(setup));
        Tolerance { clock_rate_ppm, damaged_copies, ..Tolerance::of(TOLERATED_FAULTS) }
    }

    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        setup.settings.unworkable(setup.scenario).into_iter().collect()
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
        S::vary(variation);
    }

    /// Returns all nodes. If one of them cannot be healed, no service is required: that node might still win every
    /// period but not reach the resource. Then it would serve no client, and no other node could lead.
    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets {
        let nodes = electable_nodes(setup, view);
        if nodes.among.len() < u32::from(setup.scenario.cluster.nodes) {
            return NO_NODES;
        }
        SufficientSets { at_least: nodes.among.len(), hub: false, ..nodes }
    }

    fn serving(
        &self,
        setup: &Setup<'_, Self>,
        unsteady: NodeSet,
        view: View<'_, Self::Process>,
    ) -> SufficientSets {
        // An unsteady candidate may keep its lease, and still fail to reach the resource.
        if unsteady.iter().any(|node| view.is_up(ProcessId::main(node))) {
            return NO_NODES;
        }
        // A leader that cannot reach the resource serves no client, but prevents other nodes from leading.
        let resource = explore::resource(setup.scenario).node;
        let reaches = |node: NodeId| {
            node == resource
                || view.is_connected(node, resource) && view.is_connected(resource, node)
        };
        let mut running = view.nodes().iter().filter(|node| {
            let candidate = ProcessId::main(*node);
            view.is_up(candidate) && !view.is_stopped(candidate)
        });
        if running.all(reaches) {
            with_candidate(electable_nodes(setup, view), view)
        } else {
            NO_NODES
        }
    }

    fn always_healed(&self, setup: &Setup<'_, Self>) -> NodeSet {
        [explore::resource(setup.scenario).node].into_iter().collect()
    }

    fn core_disks(
        &self,
        setup: &Setup<'_, Self>,
        view: View<'_, Self::Process>,
    ) -> Option<SufficientSets> {
        S::healable_disks(substrate_setup(setup), view)
    }

    fn chunk(&self, setup: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        let number = u8::try_from(place.slot.0).unwrap_or(u8::MAX);
        let is_start_number = place.volume == Self::Process::VOLUME && number < 2;
        if is_start_number || Resource::COPIES.contains(&place) {
            return Chunk::Spare { number, of: 2 };
        }
        S::chunk(substrate_setup(setup), place)
    }

    /// Keeps one candidate and the resource. A single unreadable copy costs a node the number of its starts. And the budget
    /// for damaged shared disks may also name the resource's node, which nothing can replace.
    fn may_decay(&self, setup: &Setup<'_, Self>, node: NodeId, place: DiskPlace) -> bool {
        if node != explore::resource(setup.scenario).node {
            return true;
        }
        place.volume != Self::Process::VOLUME && S::damaged_copies(substrate_setup(setup)) == 0
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        service_bound(setup).max(steady_leader_bound(setup))
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::V11)
    }

    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        let roles = &["leader"];
        Some(FullRecovery::within(self.calm_bound(setup), roles).working_beside_sick_nodes(roles))
    }

    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        let promise = SlowService::within(&properties::V11, self.calm_bound(setup));
        Some(setup.settings.slow_service(promise, setup.scenario, slowness))
    }

    fn resolve(
        &self,
        word: &str,
        _: Option<&Value>,
        view: View<'_, Self::Process>,
    ) -> Vec<ProcessId> {
        let is_leader = |process: &ProcessId| match (view.machine(*process), view.config(*process))
        {
            (Some(ElectionProcess::Candidate(candidate)), Some(config)) => {
                candidate.leads(config, process.node, view.local_time(process.node))
            }
            _ => false,
        };
        let is_candidate = |process: &ProcessId| {
            view.config(*process).is_none_or(|config| config.resource != *process)
        };
        let candidates = view.processes().filter(is_candidate);
        match word {
            "leader" => candidates.filter(is_leader).take(1).collect(),
            "other" => candidates.filter(|process| !is_leader(process)).collect(),
            _ => Vec::new(),
        }
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["leader", "other"]
    }

    fn storyteller(&self) -> Option<Box<dyn Storyteller<Self::Process>>> {
        Some(Box::new(story::Fencing::default()))
    }

    fn glance(process: &Self::Process) -> String {
        process.to_string()
    }

    /// If clocks exceed their bound, two nodes may lead at once, and a node may lose its leadership before its time is
    /// over. The resource still refuses old periods. If disks lose data, there may be no leader any more, and some
    /// substrates forget the owner of a period.
    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        let are_clocks_correct = !excess.contains(&ChaosKind::ClockRate);
        let are_disks_correct = excess.iter().all(|kind| TOLERATED_FAULTS.contains(kind));
        match property.id {
            "F7" | "L6" | "L7" => are_clocks_correct,
            "L1" => are_clocks_correct && (are_disks_correct || S::NOTICES_LOSSES),
            "F3" | "F4" => true,
            _ if property.kind == PropertyKind::Liveness => are_disks_correct,
            _ => are_disks_correct || S::NOTICES_LOSSES,
        }
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        planted_bugs::EXEMPT
    }

    fn forged(fact: &<Self::Process as Machine>::Fact) -> Option<<Self::Process as Machine>::Fact> {
        Some(match fact {
            Layers::Upper(Fact::Leads { period, until }) => {
                Layers::Upper(Fact::Leads { period: period.wrapping_add(1), until: *until })
            }
            fact => fact.clone(),
        })
    }

    fn probes(&self, setup: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        let below = match setup.settings.substrate {
            Substrate::Register => interregnum_core::register::PROBES,
            Substrate::Paxos => interregnum_core::paxos::PROBES,
            Substrate::DiskPaxos => interregnum_core::disk_paxos::PROBES,
        };
        Some([interregnum_core::election::PROBES, below].concat())
    }
}
