//! The storage register in the simulator: nodes keep blocks without a master, and clients read, write and swap them.
//!
//! A node that keeps copies of the blocks is a *brick*. The node that a client asks is the *coordinator* of that call.
//!
//! | module | contents |
//! | --- | --- |
//! | `settings`, `clients` | the settings of a scenario, and the requests of its clients |
//! | `disks` | the effects of damaged disks on which bricks can serve |
//! | `stack` | functions for systems that contain the register as a layer |
//! | `checks` | the checks of bricks, timestamps and calls, and the counters of a run |
//! | `story` | the words for the story of a run |
//! | `planted_bugs` | the planted bugs |
//! | `explore` | the calls of clients, and the fingerprint of decisions, for exhaustive searches |
//!
//! Scenarios must meet one condition. For each block, a brick keeps one of its two copies intact, except on a minority
//! of bricks, which may lose everything. All other faults may hit any number of nodes at once.

mod checks;
mod clients;
pub mod disks;
mod explore;
mod planted_bugs;
pub mod properties;
mod settings;
pub mod stack;
mod story;

pub use clients::BlockLoad;
pub use planted_bugs::{Bug, MUTANTS, Planted};
pub use settings::RegisterSettings;

use checks::sequential_blocks::SequentialBlocks;
use checks::{brick_answers, bricks, calls, counts, timestamps};
use interregnum_core::register::{Config, Message, Register, Reply, Ticket, record};
use interregnum_sim::check::StrictLinearizability;
use interregnum_sim::prelude::*;
use interregnum_sim::system::Chunk;
use interregnum_sim::usual_faults_and;
use serde_json::Value;

/// The storage register, with the planted bug that a scenario names, if any.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RegisterSystem;

/// Returns the system with its planted bugs, for the registry.
#[must_use]
pub fn register() -> Box<dyn AnySystem> {
    Registration::of(RegisterSystem).searchable().hosted().done()
}

/// The faults that the register survives. Except for damage to disks, any number of nodes may fail at once. The
/// register uses clocks only to decide when to retry.
const TOLERATED_FAULTS: &[ChaosKind] = usual_faults_and![
    TornWrite, Rot, BadSector, DiskError, SlowDisk, HungDisk, FullDisk, DeadDisk, BlankDisk
];

const MESSAGE_CLASSES: &[&str] = &["read", "order", "write", "answer"];

/// The seams, which are moments at which a fault can begin: a coordinator asks to order a timestamp or to store a
/// value, a copy becomes durable, a client is answered.
const SEAMS: &[&str] = &["order-sent", "write-sent", "copy-durable", "answered"];

impl System for RegisterSystem {
    type Process = Register<u64, Planted>;
    type Settings = RegisterSettings;
    type Load = BlockLoad;

    const ID: &'static str = "register";
    const ABOUT: &'static str =
        "storage register: blocks that any node reads and writes, without a master";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        is_answer: |reply| !matches!(reply, Reply::Aborted | Reply::Unavailable),
        message_class: |message| match message {
            Message::Read { .. } => "read",
            Message::Order { .. } => "order",
            Message::Write { .. } => "write",
            Message::Answer { .. } => "answer",
        },
        record_kind: disks::record_kind,
        seam: |event| match event {
            Event::Sent { message: Message::Order { .. }, .. } => Some("order-sent"),
            Event::Sent { message: Message::Write { .. }, .. } => Some("write-sent"),
            Event::DiskDone { ticket: Ticket::Block(_), .. } => Some("copy-durable"),
            Event::Replied { .. } => Some("answered"),
            _ => None,
        },
        ends_claims: disks::end_of_claims,
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            notation: properties::NOTATION,
            message_classes: MESSAGE_CLASSES,
            seams: SEAMS,
            record_kinds: disks::RECORD_KINDS,
            counters: counts::COUNTERS,
            count_meanings: &[&[
                ("read", "The reads that returned a value."),
                ("values_written", "The writes that succeeded."),
                ("swapped", "The swaps that found the expected value and replaced it."),
                ("swap_refused", "The swaps that found another value."),
                ("aborted", "The calls that a concurrent call has aborted."),
                ("unavailable", "The calls that a node answered with `Unavailable`."),
            ]],
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        use properties::{RI1, RI2, RI3, RI4, RI5, RI6, RI7, RI8, RI9, V5, V12};
        vec![RI1, RI2, RI3, RI4, RI5, RI6, RI7, RI8, RI9, V5, V12]
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Self::Process>, Vec<Mistake>> {
        let rules = Planted::of(setup.mutant);
        let deploy_node = |node: NodeId| -> Result<Deployed<Self::Process>, Vec<Mistake>> {
            setup.settings.check_shared(setup.scenario)?;
            let config = setup.settings.config(rules.clone(), node, setup.scenario)?;
            let records = vec![record::initial_record()];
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
        let clients = setup.load.client_settings(setup.settings, setup.scenario);
        let mut mistakes = clients.mistakes();
        mistakes.extend(setup.load.mistakes());
        if mistakes.is_empty() {
            let requests = clients::BlockRequests::new(setup.load.clone());
            clients.adaptive_workload(requests)
        } else {
            Err(mistakes)
        }
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Self::Process>>> {
        let bricks = setup.settings.brick_count(setup.scenario);
        let budget = CheckerBudget::default();
        let linearizability = Linearizability::new(&properties::RI1, SequentialBlocks, budget);
        // RI2 drops no operation, and fails whenever RI1 does.
        let linearizability = linearizability.remembering(2_048 + 16 * setup.load.clients as usize);
        let strict_linearizability =
            StrictLinearizability::new(&properties::RI2, SequentialBlocks, budget);
        let overlap = setup.load.most_overlapping_calls(setup.settings, setup.scenario);
        // Evidence from disks and messages explains more than that from clients, so those checks come first.
        let mut checks: Vec<Box<dyn Check<Self::Process>>> = vec![
            timestamps::TimestampCheck::new(overlap).into_copyable_check(),
            bricks::BrickCheck::new(bricks).into_copyable_check(),
            Box::new(linearizability),
            Box::new(strict_linearizability),
            calls::CallCheck::new(
                bricks,
                setup.settings.tries,
                setup.settings.give_up_bound(setup.scenario, setup.scenario.clocks.rate_ppm),
                setup.settings.give_up_bound(setup.scenario, self.tolerance(setup).clock_rate_ppm),
            )
            .into_copyable_check(),
            counts::OutcomeCounts::default().into_copyable_check(),
        ];
        if setup.load.clients > 0 {
            let clients_served = ClientsServed::new(&properties::V5, self.calm_bound(setup));
            // If no call is answered, V5 explains more than V12, so it comes first.
            checks.insert(4, Box::new(clients_served.counting(Self::CLASSIFIER.is_answer)));
        }
        // In a search, every history of the disks would be another state.
        if setup.scenario.explore.is_none() {
            checks.push(brick_answers::BrickAnswerCheck::new(bricks).into_check());
        }
        if setup.mutant.is_some() {
            let counter = |config: &Config<Planted>| Some(config.rules.counter());
            checks.push(Box::new(DeviationCounter::new(counter)));
        }
        checks
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        let damaged_copies =
            u32::from(setup.settings.brick_count(setup.scenario).saturating_sub(1)) / 2;
        Tolerance { damaged_copies, ..Tolerance::of(TOLERATED_FAULTS) }
    }

    fn vary(&self, variation: &mut RandomSettings) {
        settings::vary(variation);
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Self::Process>) -> SufficientSets {
        disks::healable_nodes(setup.settings.brick_count(setup.scenario), view)
    }

    fn chunk(&self, _: &Setup<'_, Self>, place: DiskPlace) -> Chunk {
        disks::chunk(place)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        setup.load.service_bound(setup.settings, setup.scenario)
    }

    fn service(&self) -> Option<&'static Property> {
        Some(&properties::V5)
    }

    fn recovers_fully(&self, setup: &Setup<'_, Self>) -> Option<FullRecovery> {
        // Writers of one block can abort the same client again and again.
        let recovery = FullRecovery::within(self.calm_bound(setup), &[]).without_fairness();
        // The clients choose their node, and a slow one cannot make them choose another.
        Some(recovery.working_beside_sick_nodes(&["coordinator"]))
    }

    /// The only role is `coordinator`. It lasts for one call, so it is no target of faults.
    fn resolve(&self, _: &str, _: Option<&Value>, view: View<'_, Self::Process>) -> Vec<ProcessId> {
        let is_coordinating =
            |id: &ProcessId| view.machine(*id).is_some_and(Register::is_coordinating);
        view.processes().filter(is_coordinating).collect()
    }

    fn slow_service(&self, setup: &Setup<'_, Self>, slowness: &Slowness) -> Option<SlowService> {
        // A call has up to three phases, each with two syncs. Twenty calls give the timeouts time to grow, and the clients time
        // to get out of each other's way.
        let within = self.calm_bound(setup) + slowness.round_trip().times(6 * 20);
        let promise = SlowService::within(&properties::V5, within);
        let clients = setup.load.client_settings(setup.settings, setup.scenario);
        Some(promise.needs_capacity(slowness, 3 * u64::from(clients.clients), clients.timeout))
    }

    fn storyteller(&self) -> Option<Box<dyn Storyteller<Self::Process>>> {
        Some(Box::new(story::Majorities::default()))
    }

    fn glance(process: &Self::Process) -> String {
        process.to_string()
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        MUTANTS
    }

    fn exempt(&self) -> &'static [BugExemption] {
        planted_bugs::EXEMPT
    }

    fn probes(&self, _: &Setup<'_, Self>) -> Option<Vec<&'static str>> {
        Some(interregnum_core::register::PROBES.to_vec())
    }
}
