//! The system `paxos`: its deployment, clients, checks and searches, for either machine of `map_log`.

use crate::checks::property_judge::COUNTERS;
use crate::checks::safety::sequential_map::SequentialMap;
use crate::clients::{self, KvRequests};
use crate::faults::{damage, targets};
use crate::map_log::MapLog;
use crate::{KvLoad, MUTANTS, PaxosSettings, Planted};
use crate::{eras, planted_bugs, properties, settings};
use interregnum_core::kv::Kv;
use interregnum_core::paxos::{Config, Eras, Fact, Paxos, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::system::{Chunk, ExplorableSystem};
use interregnum_sim::usual_faults_and;
use serde_json::Value;

/// The consensus service, with the planted bug that a scenario names, if any.
#[derive(Clone, Copy, Debug, Default)]
pub struct PaxosSystem;

/// The same system for scenarios with `workload.members`.
#[derive(Debug)]
struct WithEras;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    let fixed = Registration::of(PaxosSystem).searchable().hosted().done();
    Registration::of(WithEras).searchable().with_fixed_members(fixed).done()
}

/// The faults that Paxos survives at any number of nodes at once.
///
/// Paxos reads no wall clock, so steps of that clock are not listed. Paxos does not survive disk errors that it cannot
/// detect: a lost or misdirected write, or a stale read, destroys data that other nodes rely on.
const TOLERATED_FAULTS: &[ChaosKind] = usual_faults_and![
    TornWrite, Rot, BadSector, DiskError, FullDisk, SlowDisk, HungDisk, DeadDisk, BlankDisk
];

/// A type parameter would do this, but programs write `PaxosSystem` without one.
macro_rules! implement_system {
    ($system:ty, $log:ty) => {
        impl System for $system {
            type Process = $log;
            type Settings = PaxosSettings;
            type Load = KvLoad;

            const ID: &'static str = "paxos";
            const ABOUT: &'static str =
                "consensus service: a replicated log under one stable leader, with snapshots and leases";

            const CLASSIFIER: Classifier<Self::Process> = Classifier {
                is_answer: |reply| {
                    matches!(reply, Reply::Applied { .. } | Reply::Read { .. })
                },
                message_class: <$log>::message_class,
                record_kind: <$log>::record_kind,
                seam: targets::seam,
                ends_claims: damage::end_of_claims,
                ..Classifier::DEFAULT
            };

            fn description(&self) -> Description<'_> {
                Description {
                    notation: properties::NOTATION,
                    message_classes: <$log>::MESSAGE_CLASSES,
                    seams: targets::SEAMS,
                    record_kinds: <$log>::RECORD_KINDS,
                    extra_settings: &[crate::layered::TIMEOUTS],
                    beat_settings: &["settings.heartbeat"],
                    counters: COUNTERS,
                    count_meanings: &[crate::layered::COUNT_MEANINGS],
                    ..Description::default()
                }
            }

            fn properties(&self) -> Vec<Property> {
                use properties::{A1, A2, A3, A4, A5, A6, A7, A8, A9, L1, L2, L3, V1, V7, A10, A11, V24};
                vec![A1, A2, A3, A4, A5, A6, A7, A8, A9, L1, L2, L3, V1, V7, A10, A11, V24]
            }

            fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<$log>, Vec<Mistake>> {
                let rules = Planted::of(setup.mutant);
                let deploy_node = |node: NodeId| -> Result<Deployed<$log>, Vec<Mistake>> {
                    let config = setup.settings.config(rules.clone(), node, setup.scenario)?;
                    let records = <$log>::initial_records(&config);
                    Ok(Deployed { id: ProcessId::main(node), config, records, running: true })
                };
                let nodes = NodeId::first(setup.scenario.cluster.nodes.max(1));
                let processes = nodes.map(deploy_node).collect::<Result<_, _>>()?;
                Ok(Deployment { processes, shared_disks: 0 })
            }

            fn workload(
                &self,
                setup: &Setup<'_, Self>,
            ) -> Result<Box<dyn Workload<$log>>, Vec<Mistake>> {
                let mistakes = setup.load.mistakes(setup.scenario);
                if mistakes.is_empty() {
                    let has_leases = setup.settings.lease.is_some();
                    let requests = KvRequests::new(setup.load, has_leases);
                    setup.load.client_settings(setup.scenario).adaptive_workload(requests)
                } else {
                    Err(mistakes)
                }
            }

            fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<$log>>> {
                let mut checks = <$log>::checks(setup.settings, setup.load, setup.scenario);
                let linearizability =
                    Linearizability::new(&properties::A9, SequentialMap, CheckerBudget::default());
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

            fn core(&self, setup: &Setup<'_, Self>, view: View<'_, $log>) -> SufficientSets {
                damage::healable_nodes(setup.scenario.founders(), eras::chunk, view)
            }

            fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
                eras::chunk(place)
            }

            fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
                let bounds = setup.settings.bounds(setup.load, setup.scenario);
                (bounds.leader + bounds.patience).max(bounds.catch_up.within) + eras::change_bound(setup.settings, setup.scenario)
            }

            fn membership(&self) -> Option<&dyn Membership<$log>> {
                <$log>::MEMBERSHIP
            }

            fn service(&self) -> Option<&'static Property> {
                Some(&properties::V1)
            }

            fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
                // V1 itself requires an answer for each client, and knows when an overloaded leader may refuse one.
                let recovery = FullRecovery::within(self.calm_bound(setup), &["leader"]).without_fairness();
                Some(recovery.working_beside_sick_nodes(&["leader"]))
            }

            fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
                // A client may try each node with a timeout that has grown to two answers.
                let search = slowness.round_trip().times(4 * u64::from(setup.scenario.cluster.nodes));
                let promise = SlowService::within(&properties::V1, self.calm_bound(setup) + search);
                Some(crate::layered::with_slow_log(promise, setup.settings, setup.scenario, slowness))
            }

            fn resolve(
                &self,
                word: &str,
                _: Option<&Value>,
                view: View<'_, $log>,
            ) -> Vec<ProcessId> {
                let leader = <$log>::leader(view);
                match word {
                    "leader" => leader.into_iter().collect(),
                    "follower" => view
                        .processes()
                        .filter(|process| view.is_up(*process) && Some(*process) != leader)
        .filter(|process| view.machine(*process).is_none_or(MapLog::is_member))
                        .collect(),
                    _ => Vec::new(),
                }
            }

            fn target_words(&self) -> &'static [&'static str] {
                &["leader", "follower"]
            }

            fn glance(process: &$log) -> String {
                process.to_string()
            }

            fn storyteller(&self) -> Option<Box<dyn Storyteller<$log>>> {
                Some(Box::new(crate::story::LogStory))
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
        }

        /// Settings with leases cannot be searched, because a lease depends on clock readings.
        impl ExplorableSystem for $system {
            /// If the scenario lists a change of members, the first client makes it, at any time.
            fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<$log as Machine>::Call>> {
                let change = <$log>::first_change(setup.scenario).map(|call| vec![call]);
                let numbers = (u32::from(change.is_some())..).take(setup.load.clients as usize);
                change.into_iter().chain(numbers.map(clients::script)).collect()
            }

            fn is_refusal(reply: &<$log as Machine>::Reply) -> bool {
                matches!(reply, Reply::NotLeader { .. } | Reply::Overloaded)
            }

            fn decided(&self, process: &$log) -> Fingerprint {
                process.decided()
            }
        }
    };
}

implement_system!(PaxosSystem, Paxos<Kv, Planted>);
implement_system!(WithEras, Eras<Kv, Planted>);
