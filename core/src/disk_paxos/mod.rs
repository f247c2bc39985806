//! Disk Paxos: processors that communicate only through shared disks agree on one proposal for each instance.
//!
//! **Protocol.** Each processor has its own block on each disk, in two copies. It alone writes this block, and all
//! processors read it. In an *exchange* with a disk, a processor writes its block there and then reads the other blocks
//! (`exchange`). Each phase needs an exchange with each disk of a majority.
//!
//! In phase 1 a processor writes its ballot. If it finds a higher ballot in another block, it gives way. Otherwise it
//! adopts the value of the block with the highest phase-2 ballot (`bal`), or its client's proposal if no processor has
//! started phase 2. In phase 2 it writes this value. If it again finds no higher ballot, the value is decided
//! (`instance`). A single processor and a majority of the disks are enough to decide.
//!
//! **Source.** E. Gafni, L. Lamport, "Disk Paxos" (2003).
//!
//! **Assumptions.**
//! - The set of processors and disks is fixed.
//! - The requests of a processor to a disk take effect in order, including those from before a restart.
//! - A successful sync covers all earlier writes, except those whose failure was already reported, possibly to another
//!   sync.
//! - On each disk at most one of the two copies of a block is lost. The exception is the permanent loss of whole disks,
//!   but only of a minority.
//! - Damaged records are detected. A replaced disk is blank.
//!
//! **Guarantees.** All processors decide the same value in an instance, and a client proposed this value. A processor
//! without competitors decides if it reaches a majority of the disks. Competing processors wait for random times.
//!
//! **Why it is safe.** Suppose that processor `p` completed phase 2 in ballot `b`, and `q` completed phase 1 in a
//! higher ballot `c`. Two majorities share a disk, so both completed their exchange with some disk. Each processor
//! writes there before it reads, so at least one of them read the other's new block. It was not `p`, because `p` would
//! have given way to the higher ballot. So `q` read the block that `p` wrote in phase 2, or a later block of `p` with
//! the same value. By induction, all blocks that `q` read with ballots between `b` and `c` contain this value as well.
//!
//! **Differences from the paper.**
//! - Each block has two copies, because a torn write destroys the previous content of its slot.
//! - After an exchange the processor checks that the disk was not replaced (`exchange`). If the disk was replaced after
//!   `p` wrote its block, `q` would find it blank.
//! - A restarted processor does not know in which instances it took part. So every instance begins with phase 0, in
//!   which the processor reads its own blocks.
//! - Later instances may reuse the slots of earlier ones, whose decisions are then forgotten ([`SlotReuse`]).
//!
//! **Limits.** There is no log, and instances are independent of each other. The protocol uses no leases and does not
//! depend on time. Membership cannot change. If a restarted processor decides an earlier instance than before, its
//! record of the latest decision goes back, and `Latest` may report the earlier one. A processor that reaches no
//! majority of the disks keeps every call that it receives.

mod config;
mod display;
mod exchange;
mod explore;
mod instance;
mod latest;
mod message;
pub mod record;
mod reuse;
pub mod rules;
mod timeouts;

pub use config::{Config, ConfigError, Settings};
pub use message::{
    Ballot, Call, Decision, DiskOperation, InstanceNumber, Proposal, Reply, Ticket, Timer,
};
pub use record::{Block, Record};
pub use reuse::SlotReuse;
pub use rules::{CorrectRules, Phase, Rules};

use self::instance::Instance;
use self::latest::LatestQuery;
use self::timeouts::Timeouts;
use crate::{Context, DiskImage, Input, Machine, Never, NodeId, OpaqueValue, Span, StableHash};
use core::marker::PhantomData;
use litemap::LiteMap;

/// The names of the probes with which this protocol marks rare branches.
pub const PROBES: &[&str] = &[
    "disk-paxos/asked-again",
    "disk-paxos/gave-way",
    "disk-paxos/learned",
    "disk-paxos/recovered",
    "disk-paxos/retired",
    "disk-paxos/stale-answer-after-retry",
    "disk-paxos/stale-decision",
    "disk-paxos/stale-instance",
    "disk-paxos/stale-latest-after-retry",
    "disk-paxos/stale-proposal",
];

/// A processor. It uses no local disk.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub struct DiskPaxos<V, R> {
    /// The instances without a known decision in which this processor takes part.
    undecided: LiteMap<InstanceNumber, Instance<V>>,
    /// The known decisions. The processor takes no further part in these instances, and answers proposals for them with
    /// the decision.
    decided: LiteMap<InstanceNumber, V>,
    /// The highest instance that is known to have begun.
    newest_instance: InstanceNumber,
    /// The query for the latest decisions that is in progress.
    latest_query: Option<LatestQuery>,
    /// True once this processor has read the latest decisions since it started.
    has_read_latest: bool,
    /// The proposal of a layer above that waits for this first read.
    deferred_proposal: Option<(InstanceNumber, V)>,
    /// The number of the last batch of requests to each disk. Each disk has its own numbers, so that the requests to
    /// one do not affect the state of the others.
    last_batches: LiteMap<NodeId, u32>,
    /// The number of the last query for the latest decisions.
    last_query: u32,
    /// The timeouts for slow disks. They only set timers, which a search fires at any time.
    #[stable_hash(skip)]
    timeouts: Timeouts,
    /// The number and the timeout of the first query that has timed out, since a disk last answered one.
    #[stable_hash(skip)]
    timed_out_query: Option<(u32, Span)>,
    #[stable_hash(skip)]
    rules: PhantomData<fn() -> R>,
}

impl<V: OpaqueValue, R: Rules> Machine for DiskPaxos<V, R> {
    type Config = Config<R>;
    type Message = Never;
    type Timer = Timer;
    type Record = Record<V>;
    type Ticket = Ticket;
    type Call = Call<V>;
    type Reply = Reply<V>;
    type Notice = Never;
    type Fact = Never;

    fn boot(_: &Config<R>, _: &DiskImage<Record<V>>, _: &mut Context<'_, Self>) -> Self {
        Self {
            undecided: LiteMap::new(),
            decided: LiteMap::new(),
            newest_instance: InstanceNumber::default(),
            latest_query: None,
            has_read_latest: false,
            deferred_proposal: None,
            last_batches: LiteMap::new(),
            last_query: 0,
            timeouts: Timeouts::default(),
            timed_out_query: None,
            rules: PhantomData,
        }
    }

    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, call: Call::Propose { number, proposal } } => {
                self.on_propose(config, id, number, proposal, cx);
            }
            Input::Call { id, call: Call::Latest } => self.on_latest_call(config, id, cx),
            Input::Timer(Timer::Try(number)) => self.on_instance_timer(config, number, cx),
            Input::Timer(Timer::Look) => self.on_latest_timer(config, cx),
            Input::Disk { ticket: ticket @ Ticket::Exchange { .. }, outcome } => {
                self.on_exchange_answer(config, ticket, &outcome, cx);
            }
            Input::Disk { ticket: Ticket::Look { disk, turn: query_number }, outcome } => {
                self.on_latest_answer(config, disk, query_number, &outcome, cx);
            }
            // The protocol uses neither messages nor notices, and each node has only one process.
            Input::Message { .. } | Input::Notice { .. } | Input::Exited { .. } => {}
        }
        self.retire_instances(config, cx);
    }
}

impl<V: OpaqueValue, R: Rules> DiskPaxos<V, R> {
    /// Returns the known decision with the highest number.
    #[must_use]
    pub fn latest_decision(&self) -> Option<Decision<V>> {
        let (number, proposal) = self.decided.last()?;
        Some(Decision { number: *number, proposal: *proposal })
    }

    /// Returns the undecided instances at this processor with their phases and ballots.
    pub fn ballots(&self) -> impl Iterator<Item = (InstanceNumber, Phase, Ballot)> {
        self.undecided
            .iter()
            .map(|(number, instance)| (*number, instance.phase, instance.block.mbal))
    }

    /// Returns the number for a new batch of requests to a disk. A number is not reused during a life of the process,
    /// and answers to the requests of one life do not arrive in a later one.
    fn next_batch(&mut self, disk: NodeId) -> u32 {
        let batch = self.last_batches.entry(disk).or_default();
        *batch += 1;
        *batch
    }
}
