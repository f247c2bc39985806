//! Fault management for a parallel job: after a fault, the programs of all nodes continue from a common earlier
//! state.
//!
//! A working node has a **rank**, the number of its program in the job. The other nodes are spares. A **state** of
//! the job consists of the data of all ranks between two steps. A **checkpoint** is the data of one rank in such a
//! state, saved on disk. A state is **stable** once the checkpoint of each rank is durable on two nodes.
//!
//! Each node runs three or four processes:
//! - **Fault management service** (`manager`): watches the other nodes. After a fault it notifies them, idles
//!   its program and ends its communication proxy. The services use a replicated log to agree on the members of
//!   the next **epoch** ([`Epochs`]). Then they launch new proxies.
//! - **Communication proxy** (`proxy`): stands between the program and the communication library. At launch it reads
//!   the members of the epoch. The proxy of the first rank gets the lists of all checkpoints, and selects the newest state that all
//!   ranks can return to ([`select_state`]).
//! - **Communication library** (`library`): has the connections to the other nodes, with broadcast, all-reduce and
//!   barrier. It is a part of the proxy's process (`linked`), or a process of its own
//!   ([`Config::with_library_process`]). If that process ends, the service launches a new proxy, too.
//! - **Program** (`program`): computes the job ([`RankData`]), which is the training of a small model.
//!
//! Heartbeats go around a ring, and the work goes through a tree (`topology`). So the traffic grows linearly with the job.
//!
//! If a node stays away, a spare takes over its rank, the job waits, or the remaining nodes share its ranks
//! ([`LossPolicy`]). The result does not depend on the number of nodes.
//!
//! A node or a link counts as slow if it makes a normal step half as long again. A link is compared with the mean of
//! `network.delay`. A slow node loses its rank if the job can afford that, and so does one end of a slow link. A node that
//! keeps losing its place waits four times as long each time.
//!
//! A running job changes its nodes if a clearly better choice has existed for the time `Settings::recovery`, or if a worker is
//! asked to stop. It first saves a checkpoint, so no step is lost unless that checkpoint comes too late.
//!
//! The service on the log's leader directs the recovery. Or the services elect a director: a *role* "fault management"
//! decides which of them it is ([`Config::with_roles`]). A change of the director in the middle of a recovery does no
//! harm, because the log accepts only one of two epochs, and
//! no command of a former director after one of its successor.
//!
//! **Example.** In epoch 1, nodes 0, 1 and 2 have ranks 0, 1 and 2, and node 3 is a spare. Node 1 crashes in step 37.
//! The services of nodes 0 and 2 no longer hear it. They idle their programs, end their proxies and accuse node 1 in
//! the log. The service that leads the log forms epoch 2, in which node 3 has rank 1. The last stable state is that of
//! step 30. Node 3 fetches rank 1's checkpoint from node 2, which keeps the second copy. All ranks report that they are
//! ready, and the job continues from step 30.
//!
//! **Sources.** US 11,966,292, "Fault management in a distributed computer system", describes the processes and
//! their reaction to a fault. The remaining design follows systems in use: epochs come from the rendezvous of
//! `torchrun` and the communicators of MPI's ULFM, trees from MPI's collectives, and second copies on a neighbouring node from SCR.
//!
//! **Assumptions.** The set of nodes is fixed. A completed sync makes earlier writes durable. Messages and
//! notices may be lost, duplicated, reordered and delayed for any time. Each process may crash or pause alone.
//! A disk may be unreadable for a while. If the stable state is incomplete because of that, the nodes try
//! again. After ten epochs that failed for this reason, unreadable checkpoints count as lost.
//!
//! The job continues if enough nodes remain: one for each rank (two in all if the job may shrink), a majority of those
//! that keep the log, and for each rank a node that saved its checkpoint of the stable state. The other nodes may stay
//! away, or reach only some of the others.
//!
//! **Guarantees.** Safety does not depend on time:
//! - Only the latest epoch continues. Results never contain work from an abandoned epoch.
//! - All ranks continue from the same state: the newest complete one among the states that the job passed
//!   through.
//! - The ranks return to a state before the last stable one only if both copies of one of its checkpoints are lost.
//!   Until that is certain, the job waits for the nodes that saved them.
//! - A client gets a result only once a stable state contains it. So a later epoch undoes it only if both copies of a
//!   checkpoint are lost. The job then computes the same result again.
//! - If nodes fail one at a time, at most two checkpoint intervals of work are lost.
//!
//! **Safety.** At most one epoch makes progress. Each new epoch must include a node that had a rank in the last epoch
//! that ran (`epochs`). That node's service ends the old proxy before it launches a new one. The earlier epoch then
//! stops, because each of its steps needs the contributions of all ranks.
//!
//! No step is completed before the log knows that its epoch runs, and a total counts only if it has each rank exactly once.
//!
//! All ranks return to the same state, because only the root selects one. Only disks and the log carry data from one epoch to the next.
//!
//! **Not implemented:** a second disk for checkpoints.

pub mod config;
pub mod echo;
mod epochs;
mod id;
mod job;
mod library;
mod linked;
mod manager;
mod message;
mod program;
mod proxy;
mod roster;
pub mod rules;
mod shared;
mod topology;
mod training;

pub use config::{Config, ConfigError, LossPolicy, Settings};
pub use epochs::{Accusation, Command, Epochs, JobResult, RequiredOverlap, Saving};
pub use id::{Epoch, NodeLife, Rank};
pub use job::{Contribution, JobState, RankData, Sum, Total};
pub use message::{
    Call, Heartbeat, Inventories, LibraryNotice, Message, Notice, Record, Release, Reply, Report,
    Selection, StepTimes, Ticket, Timer,
};
pub use roster::{Roster, StableStates, holders};
pub use rules::{
    CorrectRules, Inventory, ManagerRules, ProgramRules, ProxyRules, Rules, select_state,
};
pub use shared::Shared;
pub use topology::TreePlace;
pub use training::{FLOWERS, Gradient, Shard, Weights};

use self::library::Library;
use self::linked::LinkedProxy;
use self::manager::Manager;
use self::program::Program;
use self::proxy::Proxy;
use crate::leadership::{self, LeadershipProcess};
use crate::paxos::{self, Paxos};
use crate::starts::{self, CountsStarts, StartNumber};
use crate::{
    Context, Deadline, DiskImage, DiskPlace, Input, Layered, Layers, LocalTime, Machine, Never,
    NodeId, NodePart, ProcessId, Span, Volume, Window,
};
use alloc::boxed::Box;
use core::fmt;
use core::marker::PhantomData;
use core::ops::Range;

/// The names of the probes with which this protocol marks rare branches. `stale-` marks a rejected input of another
/// epoch or life.
pub const PROBES: &[&str] = &[
    "recovery/deaf-leader-resigns",
    "recovery/log-is-busy",
    "recovery/stale-accusation",
    "recovery/stale-broadcast",
    "recovery/stale-connect",
    "recovery/stale-contribution",
    "recovery/stale-fetch",
    "recovery/stale-hello",
    "recovery/stale-idle",
    "recovery/stale-inventory",
    "recovery/stale-keep",
    "recovery/stale-kept",
    "recovery/stale-launch",
    "recovery/stale-reduce",
    "recovery/stale-reduced",
    "recovery/stale-report",
    "recovery/stale-restore",
    "recovery/stale-roster-sync",
    "recovery/stale-run",
    "recovery/stale-step",
    "recovery/stale-table",
    "recovery/stale-total",
    "recovery/waits-for-nodes",
];

/// The replicated log, which contains the table of epochs.
pub type Log = Paxos<Epochs, paxos::CorrectRules>;

/// The service that elects the director of the recovery, if the recovery follows a role.
pub(crate) type RoleService = LeadershipProcess<leadership::CorrectRules, leadership::RoleName>;

/// The fault management service. On some nodes it also keeps the log.
pub const MANAGER: NodePart = NodePart::MAIN;
/// The communication proxy.
pub const PROXY: NodePart = NodePart(1);
/// The program.
pub const PROGRAM: NodePart = NodePart(2);
/// The communication library, if it is a process of its own ([`Config::with_library_process`]).
pub const LIBRARY: NodePart = NodePart(3);

/// The volume of the fault management service. The volume before it belongs to the log.
const SERVICE_VOLUME: u8 = 1;
/// The volume of the checkpoints.
pub const CHECKPOINTS: Volume = Volume::Local(2);
/// The volumes of the service that elects the director of the recovery.
pub const ROLE_VOLUMES: Range<u8> = 3..5;
/// The first of the two disk slots for rosters, after the slots of the start number.
const FIRST_ROSTER_SLOT: u64 = 3;

/// One process of a node. Its [`NodePart`] determines its role.
#[derive(Debug)]
pub struct Recovery<R> {
    role: Role,
    rules: PhantomData<fn() -> R>,
}

#[derive(Debug)]
enum Role {
    Manager(Box<Manager>),
    Proxy(Box<Proxy>),
    LinkedProxy(Box<LinkedProxy>),
    Program(Program),
    Library(Box<Library>),
}

impl<R: Rules> Machine for Recovery<R> {
    type Config = Config<R>;
    type Message = Layers<paxos::Message<Epochs>, Message>;
    type Timer = Layers<paxos::Timer, Timer>;
    type Record = Layers<paxos::Record<Epochs>, Record>;
    type Ticket = Layers<paxos::Ticket, Ticket>;
    type Call = Layers<paxos::Call<Epochs>, Call>;
    type Reply = Layers<paxos::Reply<Epochs>, Reply>;
    type Notice = Layers<Never, Notice>;
    type Fact = Layers<paxos::Fact, Never>;

    fn boot(
        config: &Config<R>,
        image: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let role = match cx.me().part {
            MANAGER => Role::Manager(Box::new(Manager::start(config, image, cx))),
            PROXY if config.has_library_process() => {
                Role::Proxy(Box::new(Proxy::start(config, image, cx)))
            }
            PROXY => Role::LinkedProxy(Box::new(LinkedProxy::start(config, image, cx))),
            LIBRARY => Role::Library(Box::default()),
            _ => Role::Program(Program::default()),
        };
        Self { role, rules: PhantomData }
    }

    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match &mut self.role {
            Role::Manager(manager) => manager.step(config, input, cx),
            Role::Proxy(proxy) => proxy.step(config, input, cx),
            Role::LinkedProxy(proxy) => proxy.step(config, input, cx),
            Role::Program(program) => program.step(config, input, cx),
            Role::Library(library) => library.step(config, input, cx),
        }
    }

    /// The service ends the other processes of its node when they are no longer needed.
    fn on_stop_request(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if let Role::Manager(manager) = &mut self.role {
            manager.on_stop_request(config, cx);
        }
    }
}

impl<R: Rules> Layered<Log> for Recovery<R> {
    fn layer(&self) -> Option<&Log> {
        self.manager()?.log.as_ref()
    }

    fn layer_config(config: &Config<R>) -> Option<&<Log as Machine>::Config> {
        config.log()
    }
}

impl<R: Rules> CountsStarts for Recovery<R> {
    const VOLUME: Volume = Volume::Local(SERVICE_VOLUME);
    // The start number must survive if one copy decays.
    const TWICE: bool = true;

    fn record(number: StartNumber) -> Self::Record {
        Layers::Upper(Record::Start(number))
    }

    fn count(record: &Self::Record) -> Option<StartNumber> {
        match record {
            Layers::Upper(Record::Start(number)) => Some(*number),
            _ => None,
        }
    }

    fn ticket(number: StartNumber) -> Self::Ticket {
        Layers::Upper(Ticket::Start(number))
    }

    fn knows_start(&self) -> bool {
        self.manager().is_none_or(|manager| manager.starts.known)
    }
}

/// Prints the state of a process in a few words.
impl<R> fmt::Display for Recovery<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.role {
            Role::Manager(manager) => manager.fmt(f),
            Role::Proxy(proxy) => proxy.fmt(f),
            Role::LinkedProxy(proxy) => proxy.fmt(f),
            Role::Program(program) => program.fmt(f),
            Role::Library(library) => library.fmt(f),
        }
    }
}

impl<R: Rules> Recovery<R> {
    fn manager(&self) -> Option<&Manager> {
        match &self.role {
            Role::Manager(manager) => Some(manager),
            Role::Proxy(_) | Role::LinkedProxy(_) | Role::Program(_) | Role::Library(_) => None,
        }
    }

    /// Returns the table of epochs as this node knows it. Only the fault management service has one.
    #[must_use]
    pub fn table(&self) -> Option<&Epochs> {
        Some(&*self.manager()?.table)
    }

    /// Returns the term in which this service directs the recovery when its node's clock shows `now`. Returns `None` if
    /// it does not direct it, or if the recovery follows no role.
    #[must_use]
    pub fn term(&self, now: LocalTime) -> Option<u64> {
        self.manager()?.term(now)
    }

    /// Like [`Self::term`], for one of [`Config::further_roles`].
    #[must_use]
    pub fn term_in(&self, role: leadership::RoleName, now: LocalTime) -> Option<u64> {
        self.manager()?.term_in(role, now)
    }

    /// Returns the time by which this service has lengthened its timeouts for one wait, because the cluster is slow.
    #[must_use]
    pub fn extra_wait(&self, config: &Config<R>) -> Span {
        self.manager().map_or(Span::ZERO, |manager| manager.extra_wait(config))
    }

    /// Returns true if this is the fault management service of `node` and its table contains the node's present start.
    /// The table then also contains every epoch in which the node had a rank before it restarted.
    #[must_use]
    pub fn has_joined(&self, node: NodeId) -> bool {
        self.manager().is_some_and(|manager| manager.has_joined(node))
    }
}

/// Returns the records of the director's election that the deployment writes before a node's first start.
pub fn initial_role_records<R: Rules>(
    config: &leadership::Config<leadership::CorrectRules>,
    node: NodeId,
) -> impl Iterator<Item = (DiskPlace, <Recovery<R> as Machine>::Record)> {
    leadership::initial_records::<_, leadership::RoleName>(config, node).map(|(place, record)| {
        let volume = manager::outer_volume(place.volume);
        (DiskPlace { volume, ..place }, Layers::Upper(Record::Role(Box::new(record))))
    })
}

/// Returns the record that the deployment writes before a node's first start.
#[must_use]
pub fn initial_record<R: Rules>() -> (DiskPlace, <Recovery<R> as Machine>::Record) {
    starts::initial_record::<Recovery<R>>()
}

type Cx<'h, R> = Context<'h, Recovery<R>>;

/// Returns true if two epochs have begun since the one that saved the state from which the job continues. The cluster may then be
/// too slow for the configured timeouts.
const fn is_stalled(current: Epoch, saved_in: Epoch) -> bool {
    current.0 >= saved_in.0.saturating_add(2)
}

/// Sends a message to a process of another node.
fn send<R: Rules>(to: NodeId, part: NodePart, message: Message, cx: &mut Cx<'_, R>) {
    cx.send(ProcessId { node: to, part }, Layers::Upper(message));
}

/// Sends a notice to another process of this node.
fn notify<R: Rules>(part: NodePart, notice: Notice, cx: &mut Cx<'_, R>) {
    cx.notify(part, Layers::Upper(notice));
}

/// A periodic timer. A late timer reveals that the process was paused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct PeriodicTimer {
    overdue_at: Deadline,
}

impl PeriodicTimer {
    /// Arms the timer. It counts as late after twice its period.
    fn arm<R: Rules>(config: &Config<R>, now: LocalTime, cx: &mut Cx<'_, R>) -> Self {
        let period = config.settings().beat;
        cx.arm(Layers::Upper(Timer::Again), Window::exactly(period));
        Self { overdue_at: Deadline::after(now, period.times(2)) }
    }

    /// Returns true if the timer fired so late that the process must have been paused.
    const fn is_overdue(self, now: LocalTime) -> bool {
        self.overdue_at.is_passed(now)
    }
}
