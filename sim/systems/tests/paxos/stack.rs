//! Paxos inside a stack. Each node runs two processes: a service that orders its own commands through Paxos, which
//! uses the second volume, and a client process that restarts.

use crate::support::{prepare_for, seeds};
use interregnum_core::consensus::Consensus;
use interregnum_core::kv::{Kv, KvCommand};
use interregnum_core::paxos::{self, Config, Paxos, record};
use interregnum_paxos::{MUTANTS, PaxosSettings, Planted, properties, stack};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::prelude::*;
use serde_json::{Value, json};
use std::ops::Range;

type Log = Paxos<Kv, Planted>;

#[derive(Clone, Copy, Debug, PartialEq, StableHash)]
struct Tick;

/// One process of a node.
#[derive(Debug)]
enum Process {
    /// A service that proposes a command each time its timer fires. Only the leader's proposals are taken up.
    Service { log: Box<Log>, ordered: u64 },
    /// A process that does nothing.
    Client,
}

impl Machine for Process {
    type Config = Option<Config<Planted>>;
    type Message = Layers<paxos::Message<Kv>, Never>;
    type Timer = Layers<paxos::Timer, Tick>;
    type Record = Layers<paxos::Record<Kv>, Never>;
    type Ticket = Layers<paxos::Ticket, Never>;
    type Call = Layers<paxos::Call<Kv>, Never>;
    type Reply = Layers<paxos::Reply<Kv>, Never>;
    type Notice = Layers<Never, Never>;
    type Fact = Layers<paxos::Fact, Never>;

    fn boot(
        config: &Self::Config,
        image: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let Some(config) = config else { return Self::Client };
        cx.arm(Layers::Upper(Tick), Window::exactly(Span::millis(20)));
        let log = cx.layer(|cx| Log::boot(config, &Self::image(image), cx));
        Self::Service { log: Box::new(log), ordered: 0 }
    }

    fn step(&mut self, config: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let (Self::Service { log, ordered }, Some(config)) = (self, config) else { return };
        match Self::inward(input) {
            Ok(input) => cx.layer(|cx| log.step(config, input, cx)),
            Err(Input::Timer(_)) => {
                cx.arm(Layers::Upper(Tick), Window::exactly(Span::millis(20)));
                let order = KvCommand::Put { key: cx.me().node.0.into(), value: *ordered };
                let accepted = cx.layer(|cx| log.propose(config, order, cx));
                *ordered += u64::from(accepted.is_ok());
            }
            Err(_) => {}
        }
    }
}

impl Layered<Log> for Process {
    const VOLUMES: Range<u8> = 1..2;

    fn layer(&self) -> Option<&Log> {
        match self {
            Self::Service { log, .. } => Some(log),
            Self::Client => None,
        }
    }

    fn layer_config(config: &Self::Config) -> Option<&Config<Planted>> {
        config.as_ref()
    }
}

/// The stack, with or without a planted bug of Paxos.
struct Stack(Option<&'static str>);

impl System for Stack {
    type Process = Process;
    type Settings = PaxosSettings;
    type Load = NoOptions;
    const ID: &'static str = "stack";
    const ABOUT: &'static str = "Paxos under a service, beside a client";

    fn description(&self) -> Description<'_> {
        Description { parts: &["service", "client"], ..Description::default() }
    }

    fn properties(&self) -> Vec<Property> {
        use properties::{A1, A2, A3, A4, A5, A6, A7, L1, L2, L3, V1, V7};
        vec![A1, A2, A3, A4, A5, A6, A7, L1, L2, L3, V1, V7]
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let bug = self.0.map(|id| MUTANTS.iter().find(|bug| bug.id == id).expect("a bug"));
        let mut processes = Vec::new();
        for node in NodeId::first(setup.scenario.cluster.nodes) {
            let config = setup.settings.config(Planted::of(bug), node, setup.scenario)?;
            let on_volume = |(place, record): (DiskPlace, _)| {
                let volume = Process::outward(place.volume);
                (DiskPlace { volume, ..place }, Layers::Lower(record))
            };
            let records =
                record::initial_records(config.cluster_id(), node).map(on_volume).to_vec();
            let service = ProcessId::main(node);
            let client = ProcessId { node, part: NodePart(1) };
            let running = true;
            processes.push(Deployed { id: service, config: Some(config), records, running });
            processes.push(Deployed { id: client, config: None, records: Vec::new(), running });
        }
        Ok(Deployment { processes, shared_disks: 0 })
    }

    fn workload(&self, _: &Setup<'_, Self>) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        let call = |_, _: &mut ClientContext<'_, Process>| {};
        Ok(Box::new(ClosedLoop { clients: 0, pause: Span::ZERO, patience: Span::ZERO, call }))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        stack::checks::<_, Kv, Planted>(setup.settings, setup.scenario)
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        use ChaosKind::*;
        let kinds = &[Crash, PowerLoss, Pause, Partition, Loss, Delay, TornWrite, ClockRate];
        Tolerance { clock_rate_ppm: setup.settings.clock_rate_bound_ppm, ..Tolerance::of(kinds) }
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Process>) -> SufficientSets {
        stack::healable_nodes::<_, Kv, Planted>(setup.scenario.cluster.nodes, view)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        let bounds = stack::bounds(setup.settings, setup.scenario);
        bounds.leader.max(bounds.catch_up.within)
    }

    fn resolve(&self, _: &str, _: Option<&Value>, view: View<'_, Process>) -> Vec<ProcessId> {
        let leader = stack::leader::<_, Kv, Planted>(view);
        leader.into_iter().map(|leader| ProcessId { part: NodePart(1), ..leader }).collect()
    }

    fn target_words(&self) -> &'static [&'static str] {
        &["client-of-leader"]
    }
}

fn run(bug: Option<&'static str>, scenario: &Value, seed: u64) -> Outcome {
    prepare_for(&*register(Stack(bug)), scenario).run(seed)
}

fn scenario() -> Value {
    json!({
        "version": 1, "title": "A stack", "system": "stack",
        "settings": { "lease": { "grant": "300ms", "guard": "2ms" }, "snapshot_every": 30, "retained": 5 },
        "clocks": { "rate_ppm": 500 },
    })
}

/// The checks must not confuse a restart of the client process with one of the leader. Otherwise, they would report
/// that two lives of the leader use one ballot.
#[test]
fn a_client_restart_does_not_count_as_a_restart_of_the_leader() {
    let mut scenario = scenario();
    let crash = |at: u64| json!({ "at": format!("{at}s"), "for": "100ms", "crash": { "target": "client-of-leader" } });
    scenario["faults"] = (2..8).map(crash).collect();
    for seed in 0..5 {
        let outcome = run(None, &scenario, seed);
        assert_eq!(outcome.observed, Observed::Held, "{seed}: {:?}", outcome.violation);
        assert_eq!(outcome.idle_faults, [0_usize; 0], "{seed}");
        for count in ["snapshots_taken", "leader_changes"] {
            assert!(outcome.counts.get(count).is_some_and(|times| *times > 0), "{seed}: {count}");
        }
    }
}

#[test]
fn planted_bugs_of_a_layer_are_caught_in_the_stack() {
    let mut scenario = scenario();
    scenario["chaos"] = json!({ "for": "10s" });
    for (bug, property) in [
        ("paxos/minority-quorum", "A5"),
        ("paxos/accept-is-no-promise", "A1"),
        ("paxos/lease-before-majority", "L2"),
    ] {
        let is_caught = |seed: &u64| {
            let violation = run(Some(bug), &scenario, *seed).violation;
            violation.is_some_and(|violation| violation.invariant == property)
        };
        let Some(seed) = (0..60).find(is_caught) else {
            panic!("{bug} is not caught by {property}")
        };
        assert_eq!(run(None, &scenario, seed).observed, Observed::Held, "{seed}");
    }
    for seed in seeds(12) {
        let outcome = run(None, &scenario, seed);
        assert_eq!(outcome.observed, Observed::Held, "{seed}: {:?}", outcome.violation);
    }
}
