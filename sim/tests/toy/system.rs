//! A toy system that uses the whole interface of the simulator: two kinds of processes that crash separately, notices
//! between them, a watchdog, spawning and killing, a shared disk and crashes within a step. Its machine is neither
//! `Clone` nor `Hash`.
//!
//! An agent receives a number from a client and makes it durable on the shared disk. Then its worker makes it durable
//! on the local disk, and the agent answers.

use super::agreement::{SAME, show_by_number, show_under_one_key};
use interregnum_sim::prelude::*;
use serde_json::Value;
use std::collections::BTreeSet;

const AGENT: NodePart = NodePart(0);
const WORKER: NodePart = NodePart(1);
const DISK: Volume = Volume::Shared(NodeId(3));
const LOCAL: DiskPlace = DiskPlace::local(0, 0);

#[derive(Debug)]
pub(crate) enum Toy {
    Agent { job: Option<(CallId, u64)> },
    Worker { job: Option<u64>, last_wall_time: WallTime },
}

#[derive(Clone, Debug, StableHash)]
pub(crate) enum Notice {
    Store(u64),
    Stored(u64),
}

#[machine]
impl Machine for Toy {
    /// The planted bug: if true, the agent answers before the worker has stored the number.
    type Config = bool;
    type Message = u64;
    type Timer = &'static str;
    type Record = u64;
    type Ticket = u64;
    type Call = u64;
    type Reply = u64;
    type Notice = Notice;

    fn boot(_: &bool, image: &DiskImage<u64>, cx: &mut Context<'_, Self>) -> Self {
        if cx.me().part == AGENT {
            cx.spawn(WORKER);
            return Self::Agent { job: None };
        }
        if image.record(LOCAL).is_some() {
            cx.probe("toy/worker-remembers");
        }
        reset_watchdog(cx);
        Self::Worker { job: None, last_wall_time: cx.wall() }
    }

    fn step(&mut self, answers_early: &bool, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match (self, input) {
            (Self::Agent { job }, Input::Call { id, call }) => {
                *job = Some((id, call));
                cx.send(ProcessId::main(NodeId((cx.me().node.0 + 1) % 3)), call);
                write_shared(call, cx);
            }
            (Self::Agent { job: Some((id, number)) }, Input::Disk { ticket, outcome })
                if ticket == *number && outcome == DiskOutcome::Synced =>
            {
                cx.notify(WORKER, Notice::Store(*number));
                if *answers_early {
                    cx.reply(*id, *number);
                }
            }
            (Self::Agent { job: Some((_, number)) }, Input::Timer("retry")) => {
                write_shared(*number, cx);
            }
            (Self::Agent { job }, Input::Notice { notice: Notice::Stored(number), .. }) => {
                if let Some((id, _)) = job.take_if(|(_, requested)| *requested == number) {
                    cx.cancel("retry");
                    cx.reply(id, number);
                }
            }
            (Self::Agent { .. }, Input::Exited { part, .. }) => cx.spawn(part),
            (Self::Worker { job, .. }, Input::Notice { notice: Notice::Store(number), .. }) => {
                *job = Some(number);
                cx.write(LOCAL, number);
                cx.sync(LOCAL.volume, number);
            }
            (Self::Worker { job, .. }, Input::Disk { ticket, outcome })
                if *job == Some(ticket) && outcome == DiskOutcome::Synced =>
            {
                cx.notify(AGENT, Notice::Stored(ticket));
            }
            (Self::Worker { last_wall_time, .. }, Input::Timer("reset-watchdog")) => {
                let now = cx.wall();
                if now < *last_wall_time {
                    cx.probe("toy/wall-went-back");
                }
                *last_wall_time = now;
                reset_watchdog(cx);
            }
            _ => {}
        }
    }
}

fn write_shared(number: u64, cx: &mut Context<'_, Toy>) {
    let own = DiskPlace { volume: DISK, slot: DiskSlot(u64::from(cx.me().node.0)) };
    // The value does not matter. The read only exists so that faults can affect it.
    cx.read(own, number);
    cx.write(own, number);
    cx.sync(DISK, number);
    cx.arm("retry", Window::exactly(Span::millis(200)));
}

fn reset_watchdog(cx: &mut Context<'_, Toy>) {
    cx.watchdog(Some(Span::millis(500)));
    cx.arm("reset-watchdog", Window::between(Span::millis(80), Span::millis(120)));
}

static DURABLE: Property = Property::invariant(
    "T1",
    "durable before answered",
    "a number that was answered is durable on the shared disk and on the node's own",
);
static ANSWERED: Property = Property::liveness(
    "T2",
    "clients are answered",
    "some call made in the calm phase is answered",
);

struct DurabilityCheck {
    /// The durable numbers, each with true if it is on the shared disk.
    durable: BTreeSet<(bool, u64)>,
    counts: PropertyCounts,
}

impl Check<Toy> for DurabilityCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Durable, EventKind::Replied])
    }

    fn observe(&mut self, event: &Event<'_, Toy>, view: View<'_, Toy>, report: &mut Report) {
        match event {
            Event::Durable { node, record, .. } => {
                self.durable.insert((*node == NodeId(3), **record));
            }
            Event::Replied { process, reply, .. } => {
                self.counts.exercised(view.now());
                for (shared, disk) in [(true, "the shared disk"), (false, "the node's own")] {
                    if self.durable.contains(&(shared, **reply)) {
                        continue;
                    }
                    let what = format!("{reply} was answered before it was durable on {disk}");
                    let failure = Failure::new(&DURABLE, what);
                    report.fail(failure.because(view.now(), process.node, "it answered"));
                }
            }
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

pub(crate) struct ToySystem {
    pub(crate) answers_early: bool,
    /// True if the check of agreement uses the same key for all numbers, so that it fails.
    pub(crate) has_one_key: bool,
}

impl System for ToySystem {
    type Process = Toy;
    type Settings = NoOptions;
    type Load = NoOptions;
    const ID: &'static str = "toy";
    const ABOUT: &'static str = "agents and workers over a shared disk";

    const CLASSIFIER: Classifier<Self::Process> = Classifier {
        message_class: |message| {
            if message.is_multiple_of(2) { "even" } else { "odd" }
        },
        seam: |event| {
            let stored = matches!(event, Event::Notified { notice: Notice::Stored(_), .. });
            stored.then_some("stored")
        },
        ..Classifier::DEFAULT
    };

    fn description(&self) -> Description<'_> {
        Description {
            message_classes: &["even", "odd"],
            seams: &["stored"],
            parts: &["agent", "worker"],
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        vec![DURABLE, ANSWERED, SAME]
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Toy>, Vec<Mistake>> {
        if setup.scenario.cluster.nodes != 3 {
            return Err(vec![Mistake::new("cluster.nodes", "expected 3")]);
        }
        let ids =
            NodeId::first(3).flat_map(|node| [AGENT, WORKER].map(|part| ProcessId { node, part }));
        let processes = ids.map(|id| Deployed {
            id,
            config: self.answers_early,
            records: Vec::new(),
            running: id.part == AGENT,
        });
        Ok(Deployment { processes: processes.collect(), shared_disks: 1 })
    }

    fn workload(&self, _: &Setup<'_, Self>) -> Result<Box<dyn Workload<Toy>>, Vec<Mistake>> {
        let mut number = 0;
        let call = move |client: Client, clients: &mut ClientContext<'_, Toy>| {
            number += 1;
            clients.call(client, ProcessId::main(NodeId(u8::try_from(client.0).unwrap())), number);
        };
        let pause = Span::millis(5);
        let patience = Span::millis(300);
        Ok(Box::new(ClosedLoop { clients: 3, pause, patience, call }))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Toy>>> {
        let durability =
            DurabilityCheck { durable: BTreeSet::new(), counts: PropertyCounts::new(&DURABLE) };
        let clients_served = ClientsServed::new(&ANSWERED, self.calm_bound(setup));
        let show = if self.has_one_key { show_under_one_key } else { show_by_number };
        vec![Box::new(durability), Box::new(clients_served), Box::new(Agreement::new(&SAME, show))]
    }

    fn tolerance(&self, _: &Setup<'_, Self>) -> Tolerance {
        use ChaosKind::*;
        Tolerance::of(&[Crash, PowerLoss, Pause, Partition, Loss, Delay])
    }

    fn core(&self, _: &Setup<'_, Self>, _: View<'_, Toy>) -> SufficientSets {
        SufficientSets { among: NodeSet::first(3), at_least: 1, hub: false }
    }

    fn calm_bound(&self, _: &Setup<'_, Self>) -> Span {
        Span::secs(3)
    }

    fn resolve(&self, _: &str, _: Option<&Value>, view: View<'_, Toy>) -> Vec<ProcessId> {
        view.processes().filter(|id| id.part == WORKER && view.is_up(*id)).collect()
    }

    fn mutants(&self) -> &'static [PlantedBug] {
        super::host_bugs::PLANTED_BUGS
    }
}
