//! A distributed storage register: blocks that every node can read and write, stored by a majority of bricks.
//!
//! **Protocol.** Every node contains a coordinator, which serves clients, and may contain a brick, which stores all
//! blocks. There is no master. A coordinator writes in two phases. First a majority of the bricks *orders* its
//! timestamp (`Order`), then a majority stores the value (`Write`). To read, a coordinator asks all bricks. If a
//! majority returns the same value, and none of these bricks has ordered a newer timestamp, the read is complete.
//! Otherwise a write is in progress or was interrupted. The reader then *recovers* the block: it writes the newest
//! value that it finds, with its own timestamp.
//!
//! **Source.** S. Frolund, A. Merchant, Y. Saito, S. Spence, A. Veitch, "A Decentralized Algorithm for Erasure-Coded
//! Virtual Disks" (DSN 2004), in its replicated form; M. Aguilera, S. Frolund, "Strict Linearizability and the Power of
//! Aborting" (2003).
//!
//! **Assumptions.**
//! - The set of nodes is fixed.
//! - Messages may be lost, duplicated, reordered and delayed without limit. Processes may pause, crash and restart.
//! - Synced records are not lost, except for one of the two copies of a block. A brick detects the loss of both copies
//!   or of its whole disk.
//! - Safety does not depend on clocks.
//!
//! **Guarantees.** The register is strictly linearizable: each operation takes effect at one moment between its call
//! and its reply. An interrupted operation has either taken effect by the time of the interruption or never will. A
//! client that alone uses a block succeeds after a few tries, if a majority of the bricks is reachable.
//!
//! **Why it is safe.** A brick stores a value only after a majority has ordered its timestamp. If the writer crashes,
//! every later read therefore reaches a brick that has ordered this timestamp, with or without the value. The reader
//! then orders a higher timestamp, after which no brick of that majority accepts the old write. If the reader found the
//! old value, it writes it again with the new timestamp. If not, the value is gone for good. A write with a single
//! phase, as in the register of Attiya, Bar-Noy and Dolev, leaves no such trace. Its value may be on one brick only,
//! and appear at any later time.
//!
//! **Unique timestamps.** No timestamp may be used for two values. A coordinator counts up from the highest timestamp
//! that it knows. After a restart it has forgotten this timestamp, so each timestamp also contains the number of the
//! coordinator's start.
//!
//! **Limits.** There is no erasure coding, no change of membership, and no transaction over several blocks. A brick
//! keeps all blocks in memory and reads its disk only when it starts. If two coordinators write a block at the same
//! time, an operation may abort instead of waiting.

mod brick;
mod config;
mod coordinator;
mod display;
mod explore;
mod message;
pub mod record;
pub mod rules;
mod timeouts;

pub use config::{Config, ConfigError, Settings};
pub use coordinator::Conflict;
pub use message::{BlockId, BlockState, Call, Message, Reply, Round, Ticket, Timer, Timestamp};
pub use record::Record;
pub use rules::{CorrectRules, Rules};

use self::brick::StoredBlock;
use self::coordinator::Operation;
use self::timeouts::Timeouts;
use crate::starts::StartCounter;
use crate::{
    CallId, Context, DiskError, DiskImage, DiskOutcome, Input, Machine, Never, NodeId, OpaqueValue,
    ProcessId, StableHash,
};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::marker::PhantomData;

/// The names of the probes with which this protocol marks rare branches.
pub const PROBES: &[&str] = &[
    "register/foreign-message",
    "register/stale-answer-to-earlier-life",
    "register/stale-answer-with-reused-number",
    "register/stale-order",
    "register/stale-write",
];

/// The identifier for calls of a layer above. Clients never use it.
const UPPER_CALL: CallId = CallId(u64::MAX);

/// A node with its coordinator and brick.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub struct Register<V, R> {
    /// The number of this start. If the last one is missing, the disk was replaced, and the node neither stores blocks
    /// nor serves clients.
    starts: StartCounter,
    blocks: BTreeMap<BlockId, StoredBlock<V>>,
    /// The number of answers in `blocks` that wait for the disk.
    #[stable_hash(skip)]
    pending_answer_count: u32,
    /// The calls in progress, oldest first.
    operations: Vec<Operation<V>>,
    /// The highest timestamp counter that this node has used or received since it started.
    highest_counter: u32,
    last_round: u32,
    /// The value of the block after the last call of a layer above that was not aborted.
    upper_value: Option<V>,
    /// The conflict that has ended the last call of a layer above.
    #[stable_hash(skip)]
    pub(crate) upper_conflict: Option<Conflict>,
    /// The number of such conflicts in a row.
    #[stable_hash(skip)]
    outrun_count: u8,
    /// The factor for the tries of a call. It only postpones the end of a call, which a search may do anyway.
    #[stable_hash(skip)]
    timeouts: Timeouts,
    #[stable_hash(skip)]
    rules: PhantomData<fn() -> R>,
}

impl<V: OpaqueValue, R: Rules> Machine for Register<V, R> {
    type Config = Config<R>;
    type Message = Message<V>;
    type Timer = Timer;
    type Record = Record<V>;
    type Ticket = Ticket;
    type Call = Call<V>;
    type Reply = Reply<V>;
    type Notice = Never;
    type Fact = Never;

    /// The blocks read here may be used only after the first sync. After a process crash the disk may still hold writes
    /// that were never synced.
    fn boot(config: &Config<R>, image: &DiskImage<Record<V>>, cx: &mut Context<'_, Self>) -> Self {
        let starts = StartCounter::from_image::<Self>(image);
        starts.make_durable(image, cx);
        Self {
            starts,
            blocks: brick::read_blocks(&config.rules, image),
            pending_answer_count: 0,
            operations: Vec::new(),
            highest_counter: 0,
            last_round: 0,
            upper_value: None,
            upper_conflict: None,
            outrun_count: 0,
            timeouts: Timeouts::new(),
            rules: PhantomData,
        }
    }

    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Message { from, message } if config.is_peer(from) => {
                self.on_message(config, from.node, message, cx);
            }
            Input::Message { .. } => cx.probe("register/foreign-message"),
            Input::Timer(Timer::Again) => self.on_retry_timer(config, cx),
            Input::Call { id, call } => self.on_call(config, id, call, cx),
            Input::Disk { ticket, outcome: DiskOutcome::Synced } => {
                self.on_synced(config, ticket, cx)
            }
            // After a failed sync the covered writes may or may not be durable. A restart reads the actual content of
            // the disk.
            Input::Disk { outcome: DiskOutcome::Failed(error), .. } => cx.halt(match error {
                DiskError::Io => "a sync failed",
                DiskError::Full => "the disk is full",
            }),
            // The machine reads its disk only at the start, and there is no other process on its node.
            Input::Disk { outcome: DiskOutcome::Read(_), .. }
            | Input::Notice { .. }
            | Input::Exited { .. } => {}
        }
    }
}

impl<V: OpaqueValue, R: Rules> Register<V, R> {
    fn on_message(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        message: Message<V>,
        cx: &mut Context<'_, Self>,
    ) {
        match message {
            Message::Answer { round, ok, held: state } => {
                self.on_answer(config, from, round, ok, state, cx);
            }
            request => self.on_request(config, from, request, cx),
        }
    }

    /// Sends a message to a node. A message to this node is handled immediately.
    fn send(
        &mut self,
        config: &Config<R>,
        to: NodeId,
        message: Message<V>,
        cx: &mut Context<'_, Self>,
    ) {
        if to == config.me() {
            self.on_message(config, to, message, cx);
        } else {
            cx.send(ProcessId::main(to), message);
        }
    }

    fn on_synced(&mut self, config: &Config<R>, ticket: Ticket, cx: &mut Context<'_, Self>) {
        match ticket {
            Ticket::Start(number) => {
                self.starts.on_synced(number, cx);
                if self.starts.durable {
                    self.repair_copies(config, cx);
                }
            }
            Ticket::Block(block) => self.on_block_synced(config, block, cx),
        }
    }

    /// Returns true if this node takes part. It does so once the number of its start is durable, unless its disk was
    /// replaced.
    #[must_use]
    pub(crate) fn takes_part(&self, config: &Config<R>) -> bool {
        config.rules.may_vote(self.starts)
    }

    /// Returns true while this node works on a call.
    #[must_use]
    pub const fn is_coordinating(&self) -> bool {
        !self.operations.is_empty()
    }

    /// Returns this brick's state of a block, durable or not. Returns `None` if the state was lost.
    #[must_use]
    pub fn block_state(&self, block: BlockId) -> Option<BlockState<V>> {
        match self.blocks.get(&block) {
            None => Some(BlockState::NOTHING),
            Some(stored) => stored.latest,
        }
    }

    /// Starts a call for a layer above, in place of its previous call. The layer finds the resulting value with
    /// [`Register::upper_value`].
    pub(crate) fn start_upper_call(
        &mut self,
        config: &Config<R>,
        call: Call<V>,
        cx: &mut Context<'_, Self>,
    ) {
        self.operations.retain(|operation| operation.id != UPPER_CALL);
        self.upper_conflict = None;
        self.on_call(config, UPPER_CALL, call, cx);
    }

    /// Returns the value of the block after the last call of a layer above that was not aborted.
    #[must_use]
    pub(crate) const fn upper_value(&self) -> Option<V> {
        self.upper_value
    }

    /// Returns the call of a layer above that is in progress.
    #[must_use]
    pub(crate) fn upper_call(&self) -> Option<Call<V>> {
        let mut operations = self.operations.iter();
        operations.find(|operation| operation.id == UPPER_CALL).map(|operation| operation.call)
    }

    /// Returns the factor by which this coordinator multiplies its tries, because answers have come after it gave up.
    #[must_use]
    pub const fn slowdown(&self) -> u32 {
        self.timeouts.factor
    }
}
