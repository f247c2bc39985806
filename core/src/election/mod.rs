//! Leader election with leases for numbered periods, on top of any service that can agree on the owner of each period.
//!
//! **Protocol.** Time is divided into numbered periods. An *agreement service* decides one owner for each: a replicated
//! log, a storage register, or shared disks. This service does not depend on time; only the election does. Every node
//! is a *candidate* (`candidate`). The *resource* stands for the system on which the leader acts (`resource`). It uses
//! the period number as a fencing token and refuses a number below the highest one it has seen.
//!
//! **Source.** The efficient election of the patent family of US 9,596,301, with the timing condition of leases.
//!
//! **Assumptions.** The rate of every clock is within the configured bound. The agreement service never decides two
//! owners for one period.
//!
//! **Guarantees.** Two nodes never lead at the same instant of real time. If a clock exceeds the bound, two nodes may
//! lead. Even then the resource refuses acts of the earlier leader after it has seen the later one.
//!
//! **Why it is safe.** The service's decision about a period is a *decree*. It names the owner and the *grant*, the
//! time for which every other node waits after it *learned* of the period. The owner may lead for a shorter time, and
//! counts it from the moment at which it *first asked* for the period. The grant is longer by the largest possible
//! difference between two clocks.
//!
//! Example: the grant is 10 seconds, and clocks deviate by up to 1 %. Node 1 asks for period 5 at second 100 and may
//! lead for 9.8 seconds by its clock, which is at most until second 109.9. Node 2 learns of the period at second 101.
//! It waits for 10 seconds by its own clock, which is at least until second 110.9. If it restarts in the meantime and
//! finds the decree on its disk, it waits for the whole grant again.
//!
//! Each attempt to own a period has a unique identifier, so a candidate knows which of its requests was decided. If it
//! repeated a request, its time counts from the first one.
//!
//! A leader that has twice failed to renew in time stands aside for a while (`lapses`).
//!
//! **Limits.** A leader cannot resign. There is only one role, and all candidates have the same priority.

mod backoff;
mod candidate;
mod config;
mod decree_service;
mod explore;
mod lapses;
mod message;
mod resource;
pub mod rules;

pub use candidate::Candidate;
pub use config::{Config, ConfigError, Terms};
pub use decree_service::{DecreeService, Periods};
pub use message::{Attempt, Call, Decree, Fact, Message, Record, Reply, Ticket, Timer};
pub use resource::Resource;
pub use rules::{CorrectRules, Rules};

use crate::starts::{CountsStarts, StartNumber};
use crate::{
    Context, DiskImage, Input, Layered, Layers, Machine, Never, NodePart, ProcessId, StableHash,
    Volume,
};
use alloc::boxed::Box;
use core::fmt;

/// The names of the probes with which this protocol marks rare branches.
pub const PROBES: &[&str] = &[
    "election/answer-without-call",
    "election/foreign-message",
    "election/period-learned-too-late",
    "election/period-of-earlier-life",
];

/// The process that is the resource by default, on node 0.
pub const RESOURCE: ProcessId = ProcessId { node: crate::NodeId(0), part: NodePart(1) };

type Cx<'h, D, R> = Context<'h, ElectionProcess<D, R>>;

/// A process of a node.
#[derive(Clone, Debug)]
pub enum ElectionProcess<D: DecreeService, R: Rules> {
    /// A candidate for leadership.
    Candidate(Box<Candidate<D, R>>),
    /// The resource on which the leader acts.
    Resource(Resource),
}

impl<D: DecreeService, R: Rules> Machine for ElectionProcess<D, R> {
    type Config = Config<D, R>;
    type Message = Layers<D::Message, Message>;
    type Timer = Layers<D::Timer, Timer>;
    type Record = Layers<D::Record, Record>;
    type Ticket = Layers<D::Ticket, Ticket>;
    type Call = Layers<D::Call, Call>;
    type Reply = Layers<D::Reply, Reply>;
    type Notice = Layers<D::Notice, Never>;
    type Fact = Layers<D::Fact, Fact>;

    fn boot(
        config: &Self::Config,
        image: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        if cx.me() == config.resource {
            Self::Resource(Resource::boot(&config.rules, image, cx))
        } else {
            Self::Candidate(Box::new(Candidate::boot(config, image, cx)))
        }
    }

    fn step(&mut self, config: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match self {
            Self::Candidate(candidate) => candidate.step(config, input, cx),
            Self::Resource(resource) => resource.step(&config.rules, input, cx),
        }
    }
}

impl<D: DecreeService, R: Rules> Layered<D> for ElectionProcess<D, R> {
    fn layer(&self) -> Option<&D> {
        match self {
            Self::Candidate(candidate) => Some(candidate.below()),
            Self::Resource(_) => None,
        }
    }

    fn layer_config(config: &Self::Config) -> Option<&D::Config> {
        Some(&config.below)
    }
}

impl<D: DecreeService, R: Rules> CountsStarts for ElectionProcess<D, R> {
    const VOLUME: Volume = Volume::Local(1);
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
        match self {
            Self::Candidate(candidate) => candidate.knows_start(),
            Self::Resource(_) => true,
        }
    }
}

impl<D: DecreeService + fmt::Display, R: Rules> fmt::Display for ElectionProcess<D, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Candidate(candidate) => candidate.fmt(f),
            Self::Resource(resource) => write!(f, "has seen period {}", resource.highest_period()),
        }
    }
}

/// The hash includes the agreement service, so processes that differ only there have different fingerprints.
impl<D: DecreeService + StableHash, R: Rules> StableHash for ElectionProcess<D, R> {
    fn fold(&self, into: &mut crate::FingerprintHasher) {
        match self {
            Self::Candidate(candidate) => candidate.fold(into),
            Self::Resource(resource) => resource.fold(into),
        }
    }
}
