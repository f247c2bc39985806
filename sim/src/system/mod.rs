//! The interface that a protocol implements to be simulated. The protocol can be in any crate.
//!
//! Some words have a special meaning here:
//!
//! - A **part** is one of the processes of a node. Most systems have one, `main`.
//! - A **seam** (failpoint) is a named point of the protocol at which a fault can begin, such as just after a vote.
//! - A **role** is a word for processes in a certain state, such as `leader`. Faults can target it.
//! - The **calm phase** is the time after the faults. Enough nodes are healed, and the system must serve its clients.

pub(crate) mod arrivals;
mod call_timeout;
#[doc(hidden)]
pub mod classes;
mod classifier;
mod concat_names;
pub(crate) mod configured;
mod description;
mod disks_as_processes;
#[doc(hidden)]
pub mod encoding;
#[doc(hidden)]
pub mod erased;
#[doc(hidden)]
pub mod extra_setting;
mod full_recovery;
mod hosting;
mod membership;
mod node_kind;
#[doc(hidden)]
pub mod plan_odds;
#[doc(hidden)]
pub mod profile;
mod random_settings;
mod retrying_clients;
#[doc(hidden)]
pub mod script;
mod slowness;
pub(crate) mod staging;
mod storyteller;
mod tuning;
pub(crate) mod workload;

pub use crate::check::SufficientSets;
use crate::check::{BugExemption, Check, Failure, PlantedBug, Property, PropertyKind, View};
use crate::cluster::{Deployment, Readiness};
use crate::scenario::{ChaosKind, Mistake, Scenario};
pub use classifier::{Classifier, EndOfClaims, SeamFinder};
pub use concat_names::concat_names;
pub use description::{Description, Meanings};
pub(crate) use disks_as_processes::DisksAsProcesses;
pub use full_recovery::{FullRecovery, TrueDelays};
pub use hosting::{Hosting, NewsMessage, ProgramPlan};
use interregnum_core::{
    DiskPlace, Explorable, Fingerprint, Machine, NodeId, NodeSet, ProcessId, Span,
};
pub use membership::{ChangeRequest, Membership};
pub use node_kind::NodeKind;
pub use random_settings::RandomSettings;
pub use retrying_clients::*;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;
pub(crate) use slowness::ServiceObstacle;
pub use slowness::{SlowService, Slowness};
use std::fmt::Debug;
pub use storyteller::{Moments, Storyteller, Wording};
pub use tuning::{Measure, MeasureUnit, Recommendation, RunTotals, TimingFigure, Tuning};
pub use workload::*;

/// The refusal of a call that a client program has never seen.
#[doc(hidden)]
pub const BUSY_CLIENT: &str = "the client is still busy";

/// A system under test: its machines, their deployment, the clients, and the properties to check.
///
/// A system needs the three types, `ID`, `ABOUT` and the seven required methods. Everything else has a default.
#[expect(unused_variables, reason = "default methods name their parameters")]
#[doc(alias = "test harness")]
pub trait System: Send + Sync + 'static {
    /// The machine. If a node runs several kinds of process, this is an enum of machines.
    type Process: Machine;
    /// The type of `settings` in a scenario. A number above its `#[schemars(range(max = ...))]` is refused, here and in
    /// the workload.
    type Settings: DeserializeOwned + JsonSchema + Default + Debug + Send + Sync;
    /// The type of `workload` in a scenario.
    type Load: DeserializeOwned + JsonSchema + Default + Debug + Send + Sync;

    /// The name that users type, in kebab-case.
    const ID: &'static str;
    /// A description in one line.
    const ABOUT: &'static str;
    /// The functions that tell the messages, records and replies of the machine apart.
    const CLASSIFIER: Classifier<Self::Process> = Classifier::DEFAULT;

    // Required

    /// Returns every property that the system can check, under any settings.
    fn properties(&self) -> Vec<Property>;

    /// Returns the processes, their configurations, and the records on their disks before the first start.
    ///
    /// # Errors
    ///
    /// Every mistake in the settings, with the JSON path of the field.
    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>>;

    /// Returns the clients.
    ///
    /// # Errors
    ///
    /// Every mistake in the workload, with the JSON path of the field.
    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Self::Process>>, Vec<Mistake>>;

    /// Returns the checks that apply under these settings.
    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>>;

    /// Returns the faults that the system claims to survive.
    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance;

    /// Returns the sets of nodes that the calm phase may heal. Each set must be able to serve without the other nodes.
    /// For most protocols, these are the majorities of the nodes that have not lost their data.
    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets;

    /// Returns the time after the faults within which every liveness property must have been met. This is the largest
    /// of the properties' computed bounds.
    #[doc(alias = "stabilization", alias = "GST")]
    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span;

    // Plain facts

    /// Returns the names that scenarios and reports use for the system.
    fn description(&self) -> Description<'_> {
        Description::default()
    }

    /// Returns the links and the other surroundings of the machines.
    fn hosting(&self) -> Hosting<'_, Self::Process> {
        Hosting::default()
    }

    // Clients

    /// If the system runs a job, returns settings with which it makes the same steps without checkpoints, and about the time of
    /// one step.
    #[doc(hidden)]
    fn quiet_job(&self, _: &Setup<'_, Self>) -> Option<(Self::Settings, Span)> {
        None
    }

    /// Returns the longest time that an answer may take without any fault, apart from a few messages and writes. Only a
    /// longer wait counts as an outage.
    fn answers_within(&self, setup: &Setup<'_, Self>) -> Span {
        Span::ZERO
    }

    /// Returns the property which says that clients are served. The system's checks judge it after the faults. In
    /// addition, every run judges it whenever the faults have not changed for longer than `calm_bound`.
    fn service(&self) -> Option<&'static Property> {
        None
    }

    /// Returns false if a correct system may leave this call unanswered for a long time, such as a request for a lock that is
    /// held. Such a call begins no outage.
    fn awaits_service(
        call: &<Self::Process as Machine>::Call,
        view: View<'_, Self::Process>,
    ) -> bool {
        true
    }

    /// Returns the service that the system promises while this slowness lasts. With a promise, runs are judged under constant
    /// faults of the kinds `slow`, `slow_disk` and `delay`, and some seeds of a swarm get a long period with such faults.
    #[doc(alias = "partial synchrony")]
    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        None
    }

    /// Returns the promise to keep the stricter rules of [`FullRecovery`] for the property of [`Self::service`]. Some seeds of a
    /// swarm then aim faults at a period of slowness, and some end with a quiet period and one further failover.
    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        None
    }

    /// Returns true if the user knows this failure already. A run then reports another one instead, if it has seen one.
    #[doc(hidden)]
    fn is_known_failure(&self, failure: &Failure) -> bool {
        false
    }

    /// Returns the real programs of this scenario.
    #[doc(hidden)]
    fn programs(&self, setup: &Setup<'_, Self>) -> ProgramPlan {
        ProgramPlan::default()
    }

    // The calm phase

    /// Returns the time that this process may lose after the faults because slowness has lengthened its timeouts. The highest
    /// value at the beginning of the calm phase extends that phase, and the limits of `ClientsServed` and `CallsAnswered`.
    /// The value after each change of the faults extends the limit of [`Self::service`].
    fn calm_allowance(
        process: &Self::Process,
        config: &<Self::Process as Machine>::Config,
    ) -> Span {
        Span::ZERO
    }

    /// Returns the most that [`Self::calm_allowance`] may add to a limit after these delays. So a bug that inflates a timeout
    /// cannot excuse itself. The default is zero for a system that recovers fully, and no limit for any other system.
    fn longest_allowance(&self, setup: &Setup<'_, Self>, delays: &TrueDelays) -> Span {
        if self.recovers_fully(setup).is_some() { Span::ZERO } else { Span::MAX }
    }

    /// Tells which nodes are still recovering. The calm phase heals enough others, or else all nodes.
    fn readiness(&self, setup: &Setup<'_, Self>) -> Option<Readiness<Self::Process>> {
        None
    }

    /// Returns the sets of shared disks that the calm phase may heal. A node can serve if it reaches all disks of one
    /// set. `None` means that all disks are healed.
    fn core_disks(
        &self,
        setup: &Setup<'_, Self>,
        view: View<'_, Self::Process>,
    ) -> Option<SufficientSets> {
        None
    }

    /// Returns the sets of nodes that can serve together while the `unsteady` nodes keep failing. The caller leaves those nodes out
    /// itself. By default these are the sets from `core`. Override this if the calm phase heals more nodes than the system needs, or
    /// if an unsteady node can block the others.
    fn serving(
        &self,
        setup: &Setup<'_, Self>,
        unsteady: NodeSet,
        view: View<'_, Self::Process>,
    ) -> SufficientSets {
        self.core(setup, view)
    }

    /// Returns the nodes that the calm phase always heals, in addition to the set from `core`. These are nodes that
    /// other nodes depend on and that no other node can replace.
    fn always_healed(&self, setup: &Setup<'_, Self>) -> NodeSet {
        NodeSet::EMPTY
    }

    // Changes of members

    /// Returns the way in which the members change. With `None`, scenarios may not have `workload.members`.
    fn membership(&self) -> Option<&dyn Membership<Self::Process>> {
        None
    }

    // Roles and processes as targets

    /// Returns the roles that `resolve` knows, such as `leader`. A fault that targets a role affects the nodes of the
    /// resolved processes, including all other processes of these nodes.
    fn target_words(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the processes that have this role at this moment. The scenario may give an argument. Returns an empty
    /// list if no process has the role. A system without `target_words` does not need this method.
    fn resolve(
        &self,
        role: &str,
        argument: Option<&Value>,
        view: View<'_, Self::Process>,
    ) -> Vec<ProcessId> {
        Vec::new()
    }

    // The limits of claims

    /// Returns the chunk of data that the record at this place of a node's disk belongs to.
    fn chunk(&self, setup: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        Chunk::Identity
    }

    /// Returns false if the whole cluster depends on the record at this place of this node's disk. Random faults within the
    /// limits then give it no rot and no bad sector, whatever its chunk. A power failure may still tear its write.
    fn may_decay(&self, setup: &Setup<'_, Self>, node: NodeId, place: DiskPlace) -> bool {
        true
    }

    /// Returns true if `property` must hold even though faults of the kinds `untolerated` went beyond what the system
    /// claims to survive.
    fn holds_beyond(&self, property: &Property, untolerated: &[ChaosKind]) -> bool {
        property.kind == PropertyKind::Invariant
    }

    // Planted bugs

    /// Returns the system's planted bugs.
    #[doc(alias = "planted bug")]
    fn mutants(&self) -> &'static [PlantedBug] {
        &[]
    }

    /// Returns the known bugs that this system cannot have.
    fn exempt(&self) -> &'static [BugExemption] {
        &[]
    }

    /// Returns the false fact that a host with the planted bug "forges facts" reports instead of `fact`. `None` means
    /// that the host reports no fact.
    fn forged(fact: &<Self::Process as Machine>::Fact) -> Option<<Self::Process as Machine>::Fact> {
        None
    }

    // Settings

    /// Chooses the settings that a scenario with `"settings": "drawn"` leaves open. Choose only values with which the
    /// system is meant to be tested. If the system rejects a combination, another one is chosen.
    fn vary(&self, random_settings: &mut RandomSettings) {}

    /// Returns the settings with which the system cannot make progress on the scenario's network and disks, such as a
    /// lease that is shorter than the messages that renew it. Each has the JSON path of the setting. The scenario still
    /// runs, and `scenario check` warns. If a liveness property then fails, the failure names these settings.
    fn unworkable_settings(&self, setup: &Setup<'_, Self>) -> Vec<Mistake> {
        Vec::new()
    }

    /// Returns the figures that help users to choose settings, from the counts of earlier runs.
    fn tuning(&self, setup: &Setup<'_, Self>, totals: RunTotals<'_>) -> Tuning {
        Tuning::default()
    }

    /// Returns the reason why this scenario cannot run with real processes, although the system supports them.
    fn only_simulated(&self, setup: &Setup<'_, Self>) -> Option<String> {
        None
    }

    // Names in scenarios and reports

    /// Returns the names of all probes that the machines can report under these settings. `expect.at_most` then refuses
    /// other probes, because a misspelt one would satisfy any limit. `None` if the system does not list them.
    fn probes(&self, setup: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        None
    }

    /// Returns the state of a process in a few words, for readers of a trace.
    fn glance(process: &Self::Process) -> String {
        format!("{process:?}")
    }

    // Stories and distributions

    /// Returns the system's own words for the story of a run. Without them, the story shows the facts that processes report.
    fn storyteller(&self) -> Option<Box<dyn Storyteller<Self::Process>>> {
        None
    }

    /// Returns the properties of the layers on which the system is built. Reports list them last.
    fn lower_properties(&self) -> Vec<Property> {
        Vec::new()
    }

    /// Returns further measures of one run, which follow from its counts. In `expect`, the name of each is its title in snake
    /// case, such as `lost_orders` for `Lost orders`.
    fn measures(&self, run: RunTotals<'_>) -> Vec<Measure> {
        Vec::new()
    }
}

/// Returns the name that users type for a system.
pub(crate) fn id_of<S: System>(system: &S) -> &'static str {
    system.description().id.unwrap_or(S::ID)
}

/// The additional methods that a system implements to be searched exhaustively.
#[expect(unused_variables, reason = "default methods name their parameters")]
pub trait ExplorableSystem: System<Process: Explorable> {
    /// Returns the calls of each client, in order. A client waits for an answer before its next call.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Self::Process as Machine>::Call>>;

    /// Returns true if this reply informs the client that its call had no effect and never will.
    fn is_refusal(reply: &<Self::Process as Machine>::Reply) -> bool {
        false
    }

    /// Returns the number of nodes that are computers. The nodes after them stand for something else, such as shared
    /// disks: clients do not call them, and they do not crash. `None` means that all nodes are computers.
    fn computers(&self, setup: &Setup<'_, Self>) -> Option<u8> {
        None
    }

    /// Returns false if a search should not continue from states that contain this process. This is the system's own
    /// bound on the search.
    fn within(&self, process: &Self::Process) -> bool {
        true
    }

    /// Returns a fingerprint of the process's decisions only. Tests use it to show that searches with and without
    /// reductions reach the same decisions.
    fn decided(&self, process: &Self::Process) -> Fingerprint;
}

/// A scenario, with the system's own parts already parsed.
#[derive(Debug)]
pub struct Setup<'a, S: System + ?Sized> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The parsed `settings`.
    pub settings: &'a S::Settings,
    /// The parsed `workload`.
    pub load: &'a S::Load,
    /// The planted bug to run with, if any.
    pub mutant: Option<&'static PlantedBug>,
}

impl<'a, S: System> Setup<'a, S> {
    /// Returns the same setup for a system with the same types of settings and workload.
    pub(crate) const fn for_system<T>(&self) -> Setup<'a, T>
    where
        T: System<Settings = S::Settings, Load = S::Load>,
    {
        let Self { scenario, settings, load, mutant } = *self;
        Setup { scenario, settings, load, mutant }
    }
}

/// Lists the faults of processes, links and monotonic clocks, and then these kinds. The order is part of each random plan.
#[doc(hidden)]
#[macro_export]
macro_rules! usual_faults_and {
    ($($kind:ident),*) => {{
        use $crate::scenario::ChaosKind::*;
        &[Crash, PowerLoss, Pause, Partition, Loss, Duplication, Delay, Hold, Clog, Slow, ClockRate, $($kind),*]
    }};
}

/// The faults that a system claims to survive. Random faults stay within these limits unless the scenario says
/// otherwise.
#[derive(Clone, Debug)]
pub struct Tolerance {
    /// The kinds of random faults that the system survives at all.
    pub kinds: &'static [ChaosKind],
    /// The number of nodes that faults may stop or restart at the same moment. `None` means any number.
    pub nodes_at_once: Option<u32>,
    /// The largest error of a clock's rate, in parts per million.
    pub clock_rate_ppm: u32,
    /// The number of nodes on which the same chunk of data may be damaged during the whole run. Nodes that lose their
    /// disk for good count too, even if a change of members replaces them.
    pub damaged_copies: u32,
}

impl Tolerance {
    /// Tolerates faults of these kinds on any number of nodes at once and with any clock error, but no damaged data.
    /// Simulated clocks are at most 500,000 ppm fast or slow.
    #[must_use]
    pub const fn of(kinds: &'static [ChaosKind]) -> Self {
        Self { kinds, nodes_at_once: None, clock_rate_ppm: 500_000, damaged_copies: 0 }
    }

    /// Returns true if the system survives this kind. A low bandwidth only delays messages, or loses some.
    pub(crate) fn covers(&self, kind: ChaosKind) -> bool {
        self.kinds.contains(&kind)
            || kind == ChaosKind::Throttle
                && [ChaosKind::Delay, ChaosKind::Loss].iter().all(|it| self.kinds.contains(it))
    }
}

/// A group of records that are lost together when disks are damaged. Random faults respect it, so that they never
/// destroy more copies than the system tolerates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Chunk {
    /// Data without which a node is lost for good, just as if it had lost its disk.
    Identity,
    /// One of several copies that the node itself keeps. The node can lose one copy, but not two.
    Spare {
        /// The number of this copy, from 0.
        number: u8,
        /// The number of copies.
        of: u8,
    },
    /// One of the copies that several nodes keep of the same data. The value identifies the data.
    Replicated(u64),
}

/// The settings or workload of a system that has no options: an empty object.
#[derive(Clone, Copy, Debug, Default, serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NoOptions {}
