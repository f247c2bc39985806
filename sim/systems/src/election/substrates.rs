//! The substrates below the election, and the choice between them.

use super::process::Process;
use super::settings::{ElectionSettings, Substrate};
use crate::disk_paxos::{disks as shared_disks, stack as disk_stack};
use crate::register::{self as register_system, RegisterSettings, disks};
use interregnum_core::disk_paxos::{self, DiskPaxos};
use interregnum_core::election::{Decree, DecreeService, Periods};
use interregnum_core::paxos::{self, Paxos};
use interregnum_core::register::{self, Register};
use interregnum_paxos::{PaxosSettings, stack};
use interregnum_sim::prelude::*;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::{Chunk, concat_names};
use schemars::Schema;
use serde::Deserialize;
use std::fmt::{Debug, Display};

/// The record kinds of the register and the log. Disk Paxos adds none, because blocks, formats and numbers of starts
/// have the same names there.
pub(super) const RECORD_KINDS: [&str; disks::RECORD_KINDS.len() + stack::RECORD_KINDS.len()] =
    concat_names(disks::RECORD_KINDS, stack::RECORD_KINDS);

type ConfigOf<S> = <<S as SubstrateSystem>::LowerMachine as Machine>::Config;
type RecordOf<S> = <<S as SubstrateSystem>::LowerMachine as Machine>::Record;
type ElectionOver<S> = Process<<S as SubstrateSystem>::LowerMachine>;
type ElectionView<'a, S> = View<'a, ElectionOver<S>>;

/// A scenario, and its settings of the election.
#[derive(Clone, Copy, Debug)]
pub struct SubstrateSetup<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) settings: &'a ElectionSettings,
}

/// A substrate below the election.
pub trait SubstrateSystem: Debug + Default + Send + Sync + 'static {
    /// The machine of the substrate.
    type LowerMachine: DecreeService + Display;

    /// True if the substrate notices lost data and then decides nothing, rather than decide a period a second time.
    /// This must hold for any number of damaged disks, as long as the damage is visible.
    const NOTICES_LOSSES: bool = true;

    /// Returns the configuration of a node.
    fn config(node: NodeId, setup: SubstrateSetup<'_>) -> Result<ConfigOf<Self>, Vec<Mistake>>;

    /// Returns the initial records of a node's disk, and of the shared disks.
    fn initial_records(config: &ConfigOf<Self>, node: NodeId) -> Vec<(DiskPlace, RecordOf<Self>)>;

    /// Returns the checks of the substrate's own properties.
    fn checks(setup: SubstrateSetup<'_>) -> Vec<Box<dyn Check<ElectionOver<Self>>>>;

    /// Returns the sets of nodes that can reach a decision.
    fn healable_nodes(setup: SubstrateSetup<'_>, view: ElectionView<'_, Self>) -> SufficientSets;

    /// Returns the number of nodes on which the same data of the substrate may be damaged. By default none: a node that
    /// has lost its data is never healed, but may still lead without reaching the resource, and then no client is served.
    fn damaged_copies(_: SubstrateSetup<'_>) -> u32 {
        0
    }

    /// Returns the chunk of data that a record belongs to.
    fn chunk(setup: SubstrateSetup<'_>, place: DiskPlace) -> Chunk;

    /// Returns the kind of a record, one of [`RECORD_KINDS`].
    fn record_kind(record: &RecordOf<Self>) -> &'static str;

    /// Returns the longest time after the faults until the substrate has made this number of decisions.
    fn decision_bound_for(setup: SubstrateSetup<'_>, decision_count: u64) -> Span;

    /// Returns the longest time of a decision if no other node proposes, and no fault has an effect any more.
    fn undisturbed_decision_bound(setup: SubstrateSetup<'_>) -> Span;

    /// Returns the number of shared disks.
    fn shared_disks(_: SubstrateSetup<'_>) -> u8 {
        0
    }

    /// Returns the sets of shared disks that are enough to reach a decision.
    fn healable_disks(_: SubstrateSetup<'_>, _: ElectionView<'_, Self>) -> Option<SufficientSets> {
        None
    }

    /// Chooses settings that only this substrate has, at random.
    fn vary(_: &mut RandomSettings) {}
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OnRegister;

impl SubstrateSystem for OnRegister {
    type LowerMachine = Register<Decree, register::CorrectRules>;

    fn config(node: NodeId, setup: SubstrateSetup<'_>) -> Result<ConfigOf<Self>, Vec<Mistake>> {
        // In a search, a single brick is enough to reach agreement.
        let bricks = setup.scenario.explore.is_some().then_some(1);
        let settings = RegisterSettings { bricks, ..RegisterSettings::default() };
        settings.config(register::CorrectRules, node, setup.scenario)
    }

    fn initial_records(_: &ConfigOf<Self>, _: NodeId) -> Vec<(DiskPlace, RecordOf<Self>)> {
        vec![register::record::initial_record()]
    }

    fn checks(setup: SubstrateSetup<'_>) -> Vec<Box<dyn Check<ElectionOver<Self>>>> {
        register_system::stack::checks::<_, Decree, register::CorrectRules>(setup.scenario)
    }

    fn healable_nodes(setup: SubstrateSetup<'_>, view: ElectionView<'_, Self>) -> SufficientSets {
        view.with_layer(|view: View<'_, Self::LowerMachine>| {
            disks::healable_nodes(setup.scenario.cluster.nodes, view)
        })
    }

    fn chunk(_: SubstrateSetup<'_>, place: DiskPlace) -> Chunk {
        <ElectionOver<Self> as Layered<Self::LowerMachine>>::place(place)
            .map_or(Chunk::Identity, disks::chunk)
    }

    fn record_kind(record: &RecordOf<Self>) -> &'static str {
        disks::record_kind(record)
    }

    /// A decision takes one attempt, and one more for each interrupted attempt that may be in the way.
    fn decision_bound_for(setup: SubstrateSetup<'_>, decision_count: u64) -> Span {
        let attempt_count = decision_count * u64::from(setup.scenario.cluster.nodes / 2 + 2);
        RegisterSettings::default().call_bound(setup.scenario).times(attempt_count)
    }

    fn undisturbed_decision_bound(setup: SubstrateSetup<'_>) -> Span {
        RegisterSettings::default().call_bound(setup.scenario)
    }
}

/// The election on a replicated log. The log's leader has no lease.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OnPaxos;

impl OnPaxos {
    /// Only the newest decree counts, so the log is truncated often.
    fn log_settings() -> PaxosSettings {
        PaxosSettings { snapshot_every: 20, retained: 10, ..PaxosSettings::default() }
    }
}

impl SubstrateSystem for OnPaxos {
    type LowerMachine = Paxos<Periods, paxos::CorrectRules>;

    fn config(node: NodeId, setup: SubstrateSetup<'_>) -> Result<ConfigOf<Self>, Vec<Mistake>> {
        Self::log_settings().config(paxos::CorrectRules, node, setup.scenario)
    }

    fn initial_records(config: &ConfigOf<Self>, node: NodeId) -> Vec<(DiskPlace, RecordOf<Self>)> {
        paxos::record::initial_records(config.cluster_id(), node).to_vec()
    }

    fn checks(setup: SubstrateSetup<'_>) -> Vec<Box<dyn Check<ElectionOver<Self>>>> {
        stack::checks::<_, Periods, paxos::CorrectRules>(&Self::log_settings(), setup.scenario)
    }

    fn healable_nodes(setup: SubstrateSetup<'_>, view: ElectionView<'_, Self>) -> SufficientSets {
        stack::healable_nodes::<_, Periods, paxos::CorrectRules>(setup.scenario.cluster.nodes, view)
    }

    fn chunk(_: SubstrateSetup<'_>, place: DiskPlace) -> Chunk {
        stack::chunk::<ElectionOver<Self>, Periods, paxos::CorrectRules>(place)
            .unwrap_or(Chunk::Identity)
    }

    fn record_kind(record: &RecordOf<Self>) -> &'static str {
        stack::record_kind(record)
    }

    /// Once the log has a leader, the time for an entry is negligible.
    fn decision_bound_for(setup: SubstrateSetup<'_>, decision_count: u64) -> Span {
        stack::bounds(&Self::log_settings(), setup.scenario).leader.times(decision_count)
    }

    /// The decree goes to the leader of the log, to a majority and back, and is synced on the way. The next heartbeat
    /// tells its owner, and comes before any node would elect another leader of the log.
    fn undisturbed_decision_bound(setup: SubstrateSetup<'_>) -> Span {
        let leader_bound = stack::bounds(&Self::log_settings(), setup.scenario).leader;
        let delay = &setup.scenario.network.delay;
        let sync = &setup.scenario.disks.sync;
        leader_bound + delay.longest().times(4) + sync.longest().times(2)
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OnDiskPaxos;

impl SubstrateSystem for OnDiskPaxos {
    type LowerMachine = DiskPaxos<Decree, disk_paxos::CorrectRules>;

    const NOTICES_LOSSES: bool = false;

    fn config(node: NodeId, setup: SubstrateSetup<'_>) -> Result<ConfigOf<Self>, Vec<Mistake>> {
        setup.settings.disk_paxos_settings().config(disk_paxos::CorrectRules, node, setup.scenario)
    }

    /// The first node formats the disks.
    fn initial_records(config: &ConfigOf<Self>, node: NodeId) -> Vec<(DiskPlace, RecordOf<Self>)> {
        if node != NodeId(0) {
            return Vec::new();
        }
        config.disks().map(disk_paxos::record::initial_record).collect()
    }

    fn checks(setup: SubstrateSetup<'_>) -> Vec<Box<dyn Check<ElectionOver<Self>>>> {
        let settings = setup.settings.disk_paxos_settings();
        disk_stack::checks::<_, Decree, disk_paxos::CorrectRules>(&settings, setup.scenario)
    }

    fn healable_nodes(setup: SubstrateSetup<'_>, view: ElectionView<'_, Self>) -> SufficientSets {
        disk_stack::healable_nodes(&setup.settings.disk_paxos_settings(), setup.scenario, view)
    }

    /// A minority of the shared disks may be damaged.
    fn damaged_copies(setup: SubstrateSetup<'_>) -> u32 {
        u32::from(Self::shared_disks(setup).saturating_sub(1) / 2)
    }

    fn chunk(setup: SubstrateSetup<'_>, place: DiskPlace) -> Chunk {
        match place.volume {
            Volume::Shared(_) => shared_disks::chunk(place, setup.scenario.cluster.nodes),
            Volume::Local(_) => Chunk::Identity,
        }
    }

    fn record_kind(record: &RecordOf<Self>) -> &'static str {
        shared_disks::record_kind(record)
    }

    /// The bound for one decision allows for many interrupted ballots. Most decisions are not interrupted, so the same
    /// bound covers several.
    fn decision_bound_for(setup: SubstrateSetup<'_>, _: u64) -> Span {
        setup.settings.disk_paxos_settings().decision_bound(setup.scenario)
    }

    /// A ballot has up to three phases, each with four batches of requests and answers, and three syncs.
    fn undisturbed_decision_bound(setup: SubstrateSetup<'_>) -> Span {
        let delay = &setup.scenario.network.delay;
        let sync = &setup.scenario.disks.sync;
        (delay.longest().times(8) + sync.longest().times(3)).times(3)
    }

    fn shared_disks(setup: SubstrateSetup<'_>) -> u8 {
        setup.settings.disk_paxos_settings().disks
    }

    fn vary(variation: &mut RandomSettings) {
        variation.setting("disks", &[1, 3, 3, 5]);
    }

    fn healable_disks(
        setup: SubstrateSetup<'_>,
        view: ElectionView<'_, Self>,
    ) -> Option<SufficientSets> {
        let settings = setup.settings.disk_paxos_settings();
        Some(disk_stack::healable_disks(&settings, setup.scenario, view))
    }
}

/// Returns the substrates' own properties. Each is judged only if the election runs on that substrate.
pub(super) fn properties() -> Vec<Property> {
    use interregnum_paxos::properties::{A1, A2, A3, A4, A5, A6, A7, V1, V7};
    let log = [A1, A2, A3, A4, A5, A6, A7, V1, V7];
    log.into_iter()
        .chain(register_system::stack::PROPERTIES)
        .chain(disk_stack::PROPERTIES)
        .collect()
}

/// The election over all substrates as a single system. The scenario's settings select the substrate.
pub(super) struct AnySubstrate {
    pub(super) register: Box<dyn AnySystem>,
    pub(super) paxos: Box<dyn AnySystem>,
    pub(super) disk_paxos: Box<dyn AnySystem>,
}

impl AnySubstrate {
    fn system_for(&self, scenario: &Scenario) -> &dyn AnySystem {
        match scenario.settings.get("substrate").map(Substrate::deserialize) {
            Some(Ok(Substrate::Paxos)) => &*self.paxos,
            Some(Ok(Substrate::DiskPaxos)) => &*self.disk_paxos,
            _ => &*self.register,
        }
    }
}

impl AnySystem for AnySubstrate {
    fn id(&self) -> &'static str {
        self.register.id()
    }

    fn about(&self) -> &'static str {
        self.register.about()
    }

    fn settings_schema(&self) -> Schema {
        self.register.settings_schema()
    }

    fn workload_schema(&self) -> Schema {
        self.register.workload_schema()
    }

    fn target_words(&self) -> &'static [&'static str] {
        self.register.target_words()
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        self.register.mutants()
    }

    fn exempt(&self) -> &'static [BugExemption] {
        self.register.exempt()
    }

    fn properties(&self) -> Vec<Property> {
        self.register.properties()
    }

    fn lower_properties(&self) -> Vec<Property> {
        self.register.lower_properties()
    }

    fn description(&self) -> Description<'_> {
        self.register.description()
    }

    fn shared_disks(&self, scenario: &Scenario) -> Option<u8> {
        self.system_for(scenario).shared_disks(scenario)
    }

    /// If the substrate's name is unknown, the system over the register reports the mistake, because it reads all
    /// settings.
    fn prepare(&self, scenario: &Scenario) -> Result<Box<dyn PreparedScenario>, Vec<Mistake>> {
        self.system_for(scenario).prepare(scenario)
    }
}
