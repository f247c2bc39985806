//! The two machines that replicate the map, and all that differs between them.
//!
//! Scenarios without `workload.members` run the one without eras. It is faster, and has reductions for searches and an
//! encoding for live runs.

use crate::checks::liveness::slow_leader::SlowLeaderCheck;
use crate::checks::paxos_check::LogChecks;
use crate::eras::{self, ErasCheck};
use crate::layered::adaptation_in;
use crate::{KvLoad, PaxosSettings, Planted, stack};
use interregnum_core::behaviour::Adaptation;
use interregnum_core::consensus::Consensus;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::eras::Stoppable;
use interregnum_core::paxos::{Call, Eras, Paxos, record};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Scenario, Target};
use interregnum_sim::system::concat_names;

type Checks<M> = Vec<Box<dyn Check<M>>>;

/// The items are those of [`System`] with the same name, unless they say otherwise.
pub(super) trait MapLog: Machine {
    const MESSAGE_CLASSES: &[&str] = stack::MESSAGE_CLASSES;
    const RECORD_KINDS: &[&str] = stack::RECORD_KINDS;
    const MEMBERSHIP: Option<&dyn Membership<Self>> = None;

    fn initial_records(config: &Self::Config) -> Vec<(DiskPlace, Self::Record)>;
    fn checks(settings: &PaxosSettings, load: &KvLoad, scenario: &Scenario) -> Checks<Self>;
    fn leader(view: View<'_, Self>) -> Option<ProcessId>;
    fn message_class(message: &Self::Message) -> &'static str;
    fn record_kind(record: &Self::Record) -> &'static str;
    fn decided(&self) -> Fingerprint;

    fn is_member(&self) -> bool {
        true
    }

    /// Returns the call for the first listed change, whose `remove` names nodes by their numbers.
    fn first_change(_: &Scenario) -> Option<Self::Call> {
        None
    }
}

impl MapLog for Paxos<Kv, Planted> {
    fn initial_records(config: &Self::Config) -> Vec<(DiskPlace, Self::Record)> {
        record::initial_records(config.cluster_id(), config.me()).into()
    }

    fn checks(settings: &PaxosSettings, load: &KvLoad, scenario: &Scenario) -> Checks<Self> {
        let mut checks = LogChecks::<Self>::new(settings, Some(load), scenario).into_checks();
        if adaptation_in(scenario) == Adaptation::Full {
            checks.push(SlowLeaderCheck::new(settings, scenario).into_copyable_check());
        }
        checks
    }

    fn leader(view: View<'_, Self>) -> Option<ProcessId> {
        stack::leader_among(view)
    }

    fn message_class(message: &Self::Message) -> &'static str {
        stack::message_class(message)
    }

    fn record_kind(record: &Self::Record) -> &'static str {
        stack::record_kind(record)
    }

    fn decided(&self) -> Fingerprint {
        Fingerprint::of(&self.applied_state())
    }
}

impl MapLog for Eras<Kv, Planted> {
    const MESSAGE_CLASSES: &[&str] = &concat_names::<{ stack::MESSAGE_CLASSES.len() + 3 }>(
        stack::MESSAGE_CLASSES,
        eras::MESSAGE_CLASSES,
    );
    const RECORD_KINDS: &[&str] =
        &concat_names::<{ stack::RECORD_KINDS.len() + 1 }>(stack::RECORD_KINDS, eras::RECORD_KINDS);
    const MEMBERSHIP: Option<&dyn Membership<Self>> = Some(&Stops);

    fn initial_records(config: &Self::Config) -> Vec<(DiskPlace, Self::Record)> {
        eras::initial_records(config)
    }

    fn checks(settings: &PaxosSettings, load: &KvLoad, scenario: &Scenario) -> Checks<Self> {
        vec![Box::new(ErasCheck::new(settings, Some(load), scenario))]
    }

    fn leader(view: View<'_, Self>) -> Option<ProcessId> {
        eras::leader(view)
    }

    fn message_class(message: &Self::Message) -> &'static str {
        eras::message_class(message)
    }

    fn record_kind(record: &Self::Record) -> &'static str {
        eras::record_kind(record)
    }

    fn decided(&self) -> Fingerprint {
        Fingerprint::of(&(self.era(), self.applied(), self.app()))
    }

    fn is_member(&self) -> bool {
        self.log().is_some()
    }

    fn first_change(scenario: &Scenario) -> Option<Self::Call> {
        let founders = scenario.founders();
        let change = scenario.members().changes.into_iter().next()?;
        let spares = NodeSet::first(scenario.cluster.nodes).difference(founders);
        let leaving = match change.remove {
            Some(Target::Node { node, .. }) => vec![node],
            Some(Target::Nodes(nodes)) => nodes,
            _ => Vec::new(),
        };
        let staying = founders.iter().filter(|node| !leaving.contains(&node.0));
        Some(eras::stop_call(0, staying.chain(spares.iter().take(change.add.into())).collect()))
    }
}

/// Changes of members by stop commands.
struct Stops;

impl Membership<Eras<Kv, Planted>> for Stops {
    fn change_call(&self, request: ChangeRequest) -> Option<Call<Stoppable<Kv>>> {
        Some(eras::change_call(request))
    }

    fn members(&self, view: View<'_, Eras<Kv, Planted>>) -> Option<(u64, NodeSet)> {
        let rules = &view.config(ProcessId::main(NodeId(0)))?.rules;
        rules.answer(crate::planted_bugs::Bug::OffWhenChosen, eras::complete_era(view), || {
            let known = view.processes().filter_map(|process| Some(view.machine(process)?.era()));
            known.map(|era| (era.number, era.members)).max_by_key(|(number, _)| *number)
        })
    }

    fn core_of(&self, members: NodeSet, view: View<'_, Eras<Kv, Planted>>) -> SufficientSets {
        eras::healable_nodes(members, view)
    }
}
