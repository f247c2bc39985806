//! A leader-election service: many roles in one cluster, each led by one client process at a time.
//!
//! **Protocol.** Every node runs a *service* on top of the consensus service, and *clients*, which are programs that
//! want to lead roles. The services agree on one table of roles through a replicated log (`roles`). Each node has one
//! session for all its clients and renews it through the log (`service`). An elected client receives the role's *epoch*
//! and a deadline. It compares the deadline with its node's clock in the same step in which it acts (`client`). A
//! *store* stands for a system on which leaders act. It refuses an epoch below the highest one that it has seen
//! (`store`).
//!
//! **Source.** The leader-election patent family of US 9,596,301, with corrections that were found by running it.
//!
//! **Assumptions.** The rate of every clock is within the configured bound. Notices between processes of a node may be
//! delayed, lost or reordered.
//!
//! **Guarantees.** Two clients never lead a role at the same time. The epochs of a role only grow. If the leader of a
//! role ends, another client that wants the role is elected: immediately if only the client ended, and after the
//! session has expired if its node failed. The client with the highest priority is elected. Among equals, it is the one
//! that has waited longest.
//!
//! **Why it is safe.**
//! - A service may rely on its session for a fixed time after it *sent* a renewal that was applied. Every other node
//!   waits longer, by the largest possible difference between two clocks, and starts to wait when it sees the renewal
//!   applied. Only then may it ask the log to expire the session.
//! - The request to expire a session contains the number of the last renewal seen. A later renewal makes it void.
//! - The duration of a session is stored in the table. So nodes may have different settings, for example during a
//!   rolling change.
//! - If a service restarts, its new session continues the old one, and the clients keep their roles. Any other new session
//!   waits until the old one has expired, because clients may still rely on it.
//! - Each notice names the life of the client for which it is meant. A client ignores every epoch that it has left.
//!
//! **Moving roles.** When a role moves to another node, its leader is first asked to stop. Then the table elects a
//! client of the other node. If roles have homes, the home's service takes its roles back after its session has lasted
//! for a configured time. So a node that fails repeatedly does not move its roles each time.
//!
//! **Watching roles.** The table numbers the changes of each role's leader and stores the last ones. A watcher names
//! the change that it knows and receives the next one. If that one is no longer stored, the watcher is told so.
//!
//! **Two forms.** Services and clients can be separate processes, which crash independently. Or a program contains the
//! service as a library (`library`). Then both end together, and each program renews a session of its own.
//!
//! **Changing members.** With [`ChangingLog`], the table and the state of each service outlast a change. A removed node's
//! session expires as if the node had failed. Homes and stores stay on the founders.
//!
//! Roles need not be defined before use.

mod client;
mod client_state;
mod config;
mod display;
mod explore;
mod library;
mod log;
mod message;
mod roles;
mod rules;
pub mod service;
mod store;

pub use client::Client;
pub use config::{Config, ProcessLayout, Terms};
pub use library::Library;
pub(crate) use log::RoleLog;
pub use log::{ChangingLog, Log};
pub use message::{
    Call, Change, Command, Epoch, Fact, LastKnownChange, LeaderChange, Message, News, Notice,
    Priority, Record, Reply, RoleId, RoleKey, RoleName, SessionId, Status, Ticket, Timer, Wish,
    WishNumber,
};
pub use roles::{Holder, MIN_RENEWALS, Role, Roles, Session};
pub use rules::{CorrectRules, Rules};
pub use service::Service;
pub use store::Store;

use crate::machine::STOPS_ON_REQUEST;
use crate::paxos;
use crate::starts::{self, CountsStarts, StartNumber};
use crate::{
    Context, DiskImage, DiskPlace, Input, Layered, Layers, Machine, Never, NodeId, NodePart,
    StableHash,
};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::ops::Range;

/// The names of the probes with which this protocol marks rare branches.
pub const PROBES: &[&str] = &[
    "leadership/elected-after-deadline",
    "leadership/elected-in-earlier-epoch",
    "leadership/elected-in-left-epoch",
    "leadership/notice-for-earlier-life",
    "leadership/stale-status",
    "leadership/status-of-earlier-life",
    "leadership/yield-of-other-epoch",
];

/// The process of a node that runs the service.
pub const SERVICE: NodePart = NodePart::MAIN;
/// The process of a node that runs the store. All later processes are clients.
pub const STORE: NodePart = NodePart(1);

type Cx<'h, R, N, L> = Context<'h, LeadershipProcess<R, N, L>>;

/// A process of a node.
#[derive(Clone, Debug, StableHash)]
pub enum LeadershipProcess<R: Rules, N: RoleKey = RoleId, L = Log<R, N>> {
    /// The local service.
    Service(Box<Service<R, N, L>>),
    /// A store on which leaders act.
    Store(Store<N>),
    /// A program that wants to lead roles.
    Client(Client<N>),
    /// A program that wants to lead roles and contains the service.
    Library(Box<Library<R, N, L>>),
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> Machine for LeadershipProcess<R, N, L> {
    type Config = Config<R>;
    type Message = Layers<L::Message, Message<R, N>>;
    type Timer = Layers<paxos::Timer, Timer>;
    type Record = Layers<L::Record, Record<N>>;
    type Ticket = Layers<L::Ticket, Ticket<N>>;
    type Call = Layers<L::Call, Call<N>>;
    type Reply = Layers<L::Reply, Reply>;
    type Notice = Layers<Never, Notice<N>>;
    type Fact = Layers<paxos::Fact, Fact<N>>;

    fn boot(
        config: &Config<R>,
        image: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        if config.form == ProcessLayout::Library {
            return if cx.me() == config.only_store() {
                Self::Store(Store::boot(config, image, cx))
            } else {
                Self::Library(Box::new(Library::boot(config, image, cx)))
            };
        }
        match cx.me().part {
            SERVICE if config.form == ProcessLayout::LibraryAndStore => {
                Self::Library(Box::new(Library::boot(config, image, cx)))
            }
            SERVICE => Self::Service(Box::new(Service::boot(config, image, cx))),
            STORE => Self::Store(Store::boot(config, image, cx)),
            _ => Self::Client(Client::boot(config, cx)),
        }
    }

    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match self {
            Self::Service(service) => service.step(config, input, cx),
            Self::Store(store) => store.step(config, input, cx),
            Self::Client(client) => client.step(config, input, cx),
            Self::Library(library) => library.step(config, input, cx),
        }
    }

    /// A client leaves its roles and ends. A service stays until the log knows that, so no role waits for the end of a session.
    fn on_stop_request(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        match self {
            Self::Service(service) => service.begin_to_stop(config, cx),
            Self::Library(library) => library.begin_to_stop(config, cx),
            Self::Client(client) => {
                client.leave_for_good(cx);
                cx.halt(STOPS_ON_REQUEST);
            }
            Self::Store(_) => cx.halt(STOPS_ON_REQUEST),
        }
    }
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> Layered<L> for LeadershipProcess<R, N, L> {
    const VOLUMES: Range<u8> = 1..1 + L::VOLUME_COUNT;

    fn layer(&self) -> Option<&L> {
        match self {
            Self::Service(service) => Some(service.log()),
            Self::Library(library) => Some(library.service().log()),
            Self::Store(_) | Self::Client(_) => None,
        }
    }

    fn layer_config(config: &Config<R>) -> Option<&paxos::Config<paxos::CorrectRules>> {
        Some(&config.log)
    }
}

/// Returns the records that the deployment writes before a node's first start: those of the log, and the number of starts.
pub fn initial_records<R: Rules, N: RoleKey>(
    config: &Config<R>,
    node: NodeId,
) -> impl Iterator<Item = (DiskPlace, <LeadershipProcess<R, N> as Machine>::Record)> {
    with_first_start::<R, N, Log<R, N>>(
        paxos::record::initial_records(config.log.cluster_id(), node).to_vec(),
    )
}

/// Like [`initial_records`], with the first records of any log.
pub fn with_first_start<R: Rules, N: RoleKey, L: RoleLog<R, N>>(
    log_records: Vec<(DiskPlace, L::Record)>,
) -> impl Iterator<Item = (DiskPlace, <LeadershipProcess<R, N, L> as Machine>::Record)> {
    let to_log_volume = |(place, record): (DiskPlace, _)| {
        let volume = LeadershipProcess::<R, N, L>::outward(place.volume);
        (DiskPlace { volume, ..place }, Layers::Lower(record))
    };
    let first_start = starts::initial_record::<LeadershipProcess<R, N, L>>();
    log_records.into_iter().map(to_log_volume).chain([first_start])
}

impl<R: Rules, N: RoleKey, L: RoleLog<R, N>> CountsStarts for LeadershipProcess<R, N, L> {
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
}
