//! The system `paxos` for scenarios with `workload.members`.

use super::check::ErasCheck;
use super::clients::{StoppableRequests, stoppable_call};
use super::{AnyEra, change_bound};
use crate::clients::KvRequests;
use crate::properties::{A9, A10, A11, V1, V24};
use crate::sequential_map::SequentialMap;
use crate::{KvLoad, PaxosSettings, PaxosSystem, Planted, damage, explore, fault_targets};
use interregnum_core::consensus::Consensus;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::eras::{Message, Record, Stoppable, Ticket};
use interregnum_core::paxos::{Call, Config, Eras, Fact, Reply};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Target;
use interregnum_sim::system::{Chunk, EndOfClaims, ExplorableSystem, concat_names};
use serde_json::Value;

type Process = Eras<Kv, Planted>;

const MESSAGE_CLASSES: [&str; PaxosSystem::MESSAGE_CLASSES.len() + 3] =
    concat_names(PaxosSystem::MESSAGE_CLASSES, super::MESSAGE_CLASSES);
const RECORD_KINDS: [&str; PaxosSystem::RECORD_KINDS.len() + 1] =
    concat_names(PaxosSystem::RECORD_KINDS, super::RECORD_KINDS);

#[derive(Debug)]
pub(crate) struct ChangingPaxos;

const fn fixed<'a>(setup: &Setup<'a, ChangingPaxos>) -> Setup<'a, PaxosSystem> {
    let Setup { scenario, settings, load, mutant } = *setup;
    Setup { scenario, settings, load, mutant }
}

impl System for ChangingPaxos {
    type Process = Process;
    type Settings = PaxosSettings;
    type Load = KvLoad;

    const ID: &'static str = PaxosSystem::ID;
    const ABOUT: &'static str = PaxosSystem::ABOUT;
    const NOTATION: &'static [(&'static str, &'static str)] = PaxosSystem::NOTATION;
    const MESSAGE_CLASSES: &'static [&'static str] = &MESSAGE_CLASSES;
    const SEAMS: &'static [&'static str] = PaxosSystem::SEAMS;
    const RECORD_KINDS: &'static [&'static str] = &RECORD_KINDS;

    fn properties(&self) -> Vec<Property> {
        [PaxosSystem.properties(), vec![A10, A11, V24]].concat()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let deploy = |Deployed { id, config, running, .. }| Deployed {
            id,
            records: super::initial_records(&config),
            config,
            running,
        };
        let processes = PaxosSystem.deploy(&fixed(setup))?.processes;
        Ok(Deployment { processes: processes.into_iter().map(deploy).collect(), shared_disks: 0 })
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        PaxosSystem.workload(&fixed(setup))?;
        let requests =
            StoppableRequests(KvRequests::new(setup.load, setup.settings.lease.is_some()));
        Ok(Box::new(RetryingClients::new(setup.load.client_settings(setup.scenario), requests)))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        let mut checks: Vec<Box<dyn Check<Process>>> = vec![
            Box::new(ErasCheck::new(setup.settings, setup.scenario)),
            Box::new(Linearizability::new(&A9, SequentialMap, CheckerBudget::default())),
        ];
        if setup.load.client_settings(setup.scenario).roaming_count() > 0 {
            checks.push(Box::new(ClientsServed::new(&V1, self.calm_bound(setup))));
        }
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        PaxosSystem.tolerance(&fixed(setup))
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Process>) -> SufficientSets {
        self.core_of(setup.scenario.founders(), view)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        PaxosSystem.calm_bound(&fixed(setup)) + change_bound(setup.settings, setup.scenario)
    }

    fn membership(&self) -> Option<&dyn Membership<Process>> {
        Some(self)
    }

    fn vary(&self, variation: &mut RandomSettings) {
        PaxosSystem.vary(variation);
    }

    fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        super::chunk(place)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&V1)
    }

    fn is_answer(reply: &Reply<Stoppable<Kv>>) -> bool {
        matches!(reply, Reply::Applied { .. } | Reply::Read { .. })
    }

    fn target_words(&self) -> &'static [&'static str] {
        PaxosSystem.target_words()
    }

    fn resolve(&self, word: &str, _: Option<&Value>, view: View<'_, Process>) -> Vec<ProcessId> {
        let leader = super::leader(view);
        let has_role = |process: &ProcessId| {
            let is_member = view.machine(*process).is_some_and(|node| node.log().is_some());
            is_member && (Some(*process) == leader) == (word == "leader")
        };
        view.processes().filter(has_role).collect()
    }

    fn message_class(message: &Message<Kv>) -> &'static str {
        super::message_class(message)
    }

    fn record_kind(record: &Record<Kv>) -> &'static str {
        super::record_kind(record)
    }

    fn seam(event: &Event<'_, Process>) -> Option<&'static str> {
        fault_targets::seam::<_, AnyEra>(event, |ticket| match ticket {
            Ticket::Log { ticket, .. } => Some(ticket),
            _ => None,
        })
    }

    fn glance(process: &Process) -> String {
        process.to_string()
    }

    fn ends_claims(event: &Event<'_, Process>) -> Option<EndOfClaims> {
        damage::end_of_claims(event)
    }

    fn holds_beyond(&self, property: &Property, excess: &[ChaosKind]) -> bool {
        PaxosSystem.holds_beyond(property, excess)
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        PaxosSystem.mutants()
    }

    fn exempt(&self) -> &'static [BugExemption] {
        PaxosSystem.exempt()
    }

    fn forged(fact: &Fact) -> Option<Fact> {
        PaxosSystem::forged(fact)
    }

    fn probes(&self, setup: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        PaxosSystem.probes(&fixed(setup))
    }

    fn counters(&self) -> &'static [&'static str] {
        PaxosSystem.counters()
    }
}

impl Membership<Process> for ChangingPaxos {
    fn change_call(&self, request: ChangeRequest) -> Option<Call<Stoppable<Kv>>> {
        Some(super::change_call(request))
    }

    fn members(&self, view: View<'_, Process>) -> Option<(u64, NodeSet)> {
        let rules = &view.config(ProcessId::main(NodeId(0)))?.rules;
        rules.answer_added("M20", super::complete_era(view), || {
            let known = view.processes().filter_map(|process| Some(view.machine(process)?.era()));
            known.map(|era| (era.number, era.members)).max_by_key(|(number, _)| *number)
        })
    }

    fn core_of(&self, members: NodeSet, view: View<'_, Process>) -> SufficientSets {
        super::healable_nodes(members, view)
    }
}

impl ExplorableSystem for ChangingPaxos {
    /// The first client makes the first listed change, at any time. Its `remove` must name one node by its number. The other
    /// clients make the usual calls.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<Call<Stoppable<Kv>>>> {
        let (founders, changes) = (setup.scenario.founders(), setup.scenario.members().changes);
        let change = changes.first().map(|change| {
            let spares = NodeSet::first(setup.scenario.cluster.nodes).difference(founders);
            let mut members = founders.union(spares.iter().take(change.add.into()).collect());
            if let Some(Target::Node { node, .. }) = change.remove {
                members.remove(NodeId(node));
            }
            vec![super::stop_call(0, members)]
        });
        let calls = |client| {
            (1..=explore::CALLS_PER_CLIENT)
                .map(|nth| stoppable_call(&explore::call(client, nth)))
                .collect()
        };
        change.into_iter().chain((1..=setup.load.clients).map(calls)).collect()
    }

    fn is_refusal(reply: &Reply<Stoppable<Kv>>) -> bool {
        matches!(reply, Reply::NotLeader { .. } | Reply::Overloaded)
    }

    fn decided(&self, process: &Process) -> Fingerprint {
        Fingerprint::of(&(process.era(), process.applied(), process.app()))
    }
}
