//! RI7 and RI8: bricks keep what they promise in their answers, and clients read only what a majority of the bricks
//! has. Judged by messages and durable records.
//!
//! A violation shows that data can be lost, long before a client notices. The check reports it only when the run ends,
//! because the failure that follows from it explains more. The check also passes the events of disks to
//! `good_copies` (RI9).

use super::bricks::{DurableBlock, HighestTimestamps};
use super::good_copies::{CopyId, GoodCopies};
use crate::register::properties::{RI7, RI8, RI9};
use interregnum_core::OpaqueValue;
use interregnum_core::register::{
    BlockId, BlockState, Message, Record, Reply, Round, Timestamp, record,
};
use interregnum_sim::prelude::*;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// A coordinator's request to the bricks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Request {
    Read(BlockId),
    Order(BlockId, Timestamp),
    Write(BlockId, Timestamp),
}

impl Request {
    const fn block(self) -> BlockId {
        match self {
            Self::Read(block) | Self::Order(block, _) | Self::Write(block, _) => block,
        }
    }

    /// Returns true if a brick with this state may give the answer `ok`.
    fn allows<V>(self, ok: bool, state: &BlockState<V>) -> bool {
        match self {
            Self::Read(_) => ok == (state.written >= state.ordered),
            Self::Order(_, timestamp) if ok => state.ordered == timestamp,
            Self::Write(_, timestamp) if ok => state.written == timestamp,
            Self::Order(_, timestamp) => state.ordered > timestamp || state.written >= timestamp,
            Self::Write(_, timestamp) => state.ordered > timestamp || state.written > timestamp,
        }
    }
}

/// The number of latest requests that are always remembered. Answers to older ones may not be judged.
const MIN_REQUESTS: usize = 1 << 12;

/// The number of latest values that are always remembered.
const MIN_VALUES: u64 = 1 << 12;

/// The first durable record with a value.
#[derive(Clone, Copy, Debug)]
struct FirstWrite {
    block: BlockId,
    timestamp: Timestamp,
    /// The number of values that were stored before this one.
    number: u64,
}

#[derive(Debug, Default)]
pub(crate) struct BrickAnswerCheck {
    bricks: u8,
    /// The first write of each value. Clients write no value twice.
    first_writes: BTreeMap<u64, FirstWrite>,
    value_count: u64,
    /// The value in each copy of a block on each brick.
    stored_values: BTreeMap<(BlockId, NodeId, u8), u64>,
    durable_blocks: BTreeMap<(BlockId, NodeId), DurableBlock>,
    /// The timestamps in the latest answer of each brick, with its time.
    answered: BTreeMap<(BlockId, NodeId), (HighestTimestamps, TrueTime)>,
    good_copies: GoodCopies,
    /// The latest requests, and those before them. A round has `None` if a coordinator has used it for two requests, because an
    /// answer does not show to which of them it belongs.
    requests: [BTreeMap<(NodeId, Round), Option<Request>>; 2],
}

impl BrickAnswerCheck {
    pub(crate) fn new(bricks: u8) -> Self {
        Self { bricks, ..Self::default() }
    }

    fn on_request(&mut self, coordinator: NodeId, round: Round, request: Request) {
        let [latest, earlier] = &mut self.requests;
        if latest.len() == MIN_REQUESTS {
            *earlier = std::mem::take(latest);
        }
        let key = (coordinator, round);
        let known =
            latest.entry(key).or_insert_with(|| *earlier.get(&key).unwrap_or(&Some(request)));
        if *known != Some(request) {
            *known = None;
        }
    }

    /// Judges a request to store a value. Its receiver relies on a majority having ordered the timestamp.
    fn on_write_request(
        &mut self,
        coordinator: NodeId,
        block: BlockId,
        timestamp: Timestamp,
        judge: &mut Judge,
    ) {
        let has_ordered = |brick: &NodeId| {
            let durable = self.durable_blocks.get(&(block, *brick));
            durable.is_some_and(|durable| durable.in_both_copies.ordered >= timestamp)
        };
        let count = NodeId::first(self.bricks).filter(has_ordered).count();
        if count * 2 <= usize::from(self.bricks) {
            let summary = format!(
                "{coordinator} writes {block:?} with {timestamp}, which only {count} of {} bricks have ordered",
                self.bricks
            );
            let failure = Failure::new(&RI7, summary);
            judge.hold_back(failure.because(judge.now(), coordinator, "asks to store the value"));
        }
    }

    /// Judges that an answer is not stale: the brick reports at least the timestamps of its previous answer.
    fn on_reported(
        &mut self,
        brick: NodeId,
        block: BlockId,
        reported: HighestTimestamps,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let previous = self.answered.insert((block, brick), (reported, now));
        if let Some((previous, at)) = previous.filter(|(previous, _)| !reported.covers(*previous)) {
            let summary = format!("{brick} reports older timestamps of {block:?} than before");
            let failure =
                Failure::new(&RI7, summary).because(at, brick, format!("answers: {previous}"));
            judge.hold_back(failure.because(now, brick, format!("answers: {reported}")));
        }
        if reported != HighestTimestamps::NONE {
            self.good_copies.on_answer(brick, block, judge);
        }
    }

    fn on_value_stored(
        &mut self,
        brick: NodeId,
        block: BlockId,
        copy: u8,
        timestamp: Timestamp,
        value: u64,
    ) {
        self.stored_values.insert((block, brick, copy), value);
        let Entry::Vacant(entry) = self.first_writes.entry(value) else { return };
        entry.insert(FirstWrite { block, timestamp, number: self.value_count });
        self.value_count += 1;
        if self.value_count.is_multiple_of(MIN_VALUES) {
            self.drop_old_values();
        }
    }

    /// Drops the old values that no read can violate RI8 with, because a majority has them or newer ones. A value that
    /// a brick still has is kept, since a reader may store it again, and this must not count as its first write.
    fn drop_old_values(&mut self) {
        let stored: BTreeSet<u64> = self.stored_values.values().copied().collect();
        let mut first_writes = std::mem::take(&mut self.first_writes);
        first_writes.retain(|value, write| {
            write.number + MIN_VALUES >= self.value_count
                || stored.contains(value)
                || self.holders(*write).len() * 2 <= usize::from(self.bricks)
        });
        self.first_writes = first_writes;
    }

    /// Returns the bricks that have had this write, or a newer one, in both copies.
    fn holders(&self, write: FirstWrite) -> Vec<NodeId> {
        let has_value = |brick: &NodeId| {
            let durable = self.durable_blocks.get(&(write.block, *brick));
            durable.is_some_and(|durable| durable.in_both_copies.written >= write.timestamp)
        };
        NodeId::first(self.bricks).filter(has_value).collect()
    }

    /// Judges a value that a client reads: a majority of the bricks has it, or a newer one.
    fn on_read(&mut self, coordinator: NodeId, value: u64, judge: &mut Judge) {
        let Some(write) = self.first_writes.get(&value).copied() else { return };
        judge.exercised(&RI8);
        let block = write.block;
        let holders = self.holders(write);
        if holders.len() * 2 > usize::from(self.bricks) {
            return;
        }
        let summary = format!("a client reads {value} in {block:?}, but too few disks have it");
        let mut failure = Failure::new(&RI8, summary);
        for brick in holders {
            let durable = self.durable_blocks.get(&(block, brick)).copied().unwrap_or_default();
            failure = failure.because(durable.durable_since, brick, "has the value or a newer one");
        }
        judge.hold_back(failure.because(judge.now(), coordinator, "returns the value"));
    }

    /// Judges an answer: the reported state must be in both copies, and fit the request.
    fn on_answer<V: OpaqueValue>(
        &mut self,
        brick: NodeId,
        coordinator: NodeId,
        round: Round,
        ok: bool,
        state: &BlockState<V>,
        judge: &mut Judge,
    ) {
        let request = self.requests.iter().find_map(|known| known.get(&(coordinator, round)));
        let Some(&Some(request)) = request else { return };
        judge.exercised(&RI7);
        let block = request.block();
        self.on_reported(brick, block, HighestTimestamps::of(state), judge);
        let durable = self.durable_blocks.get(&(block, brick)).copied().unwrap_or_default();
        let summary = if !durable.in_both_copies.covers(HighestTimestamps::of(state)) {
            format!("{brick} reports a state of {block:?} that is not in both copies")
        } else if !request.allows(ok, state) {
            let answer = if ok { "accepts" } else { "refuses" };
            format!("{brick} {answer} a request for {block:?}, but its state shows the opposite")
        } else {
            return;
        };
        let failure = Failure::new(&RI7, summary);
        let failure = failure.because(
            durable.durable_since,
            brick,
            format!("has in both copies: {}", durable.in_both_copies),
        );
        let fact = format!("answers {request:?}: {ok}, {state:?}");
        judge.hold_back(failure.because(judge.now(), brick, fact));
    }

    /// Judges a record that became durable: a brick that has ordered a timestamp stores no value with a lower one.
    fn on_stored(
        &mut self,
        brick: NodeId,
        block: BlockId,
        copy: u8,
        timestamps: HighestTimestamps,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let durable = self.durable_blocks.entry((block, brick)).or_default();
        let HighestTimestamps { ordered, written } = durable.in_both_copies;
        let since = durable.durable_since;
        durable.store(now, copy, timestamps);
        if timestamps.written > written && timestamps.written < ordered {
            let summary = format!("{brick} stores {block:?} although it must refuse the write");
            let failure = Failure::new(&RI7, summary);
            let failure = failure.because(since, brick, format!("has ordered {ordered}"));
            judge.hold_back(failure.because(now, brick, format!("stores {}", timestamps.written)));
        }
    }
}

fn copy_at(brick: NodeId, at: DiskPlace) -> Option<CopyId> {
    record::block_at(at.slot.0).map(|(block, copy)| (brick, block, copy))
}

impl<M> CheckRule<M> for BrickAnswerCheck
where
    M: Machine<Message = Message<u64>, Record = Record<u64>, Reply = Reply<u64>>,
{
    const PROPERTIES: &[Property] = &[RI7, RI8, RI9];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Sent, Durable, Replied, Written, Damaged, Booted])
    };

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let now = view.now();
        match event {
            Event::Sent { from, to, message, .. } => match **message {
                Message::Read { round, block } => {
                    self.on_request(from.node, round, Request::Read(block));
                }
                Message::Order { round, block, timestamp } => {
                    self.on_request(from.node, round, Request::Order(block, timestamp));
                }
                Message::Write { round, block, timestamp, .. } => {
                    self.on_request(from.node, round, Request::Write(block, timestamp));
                    self.on_write_request(from.node, block, timestamp, judge);
                }
                Message::Answer { round, ok, ref held } => {
                    self.on_answer(from.node, to.node, round, ok, held, judge);
                }
            },
            Event::Durable { node, at, record: Record::Block(state), .. } => {
                if let Some((block, copy)) = record::block_at(at.slot.0) {
                    self.good_copies.on_durable((*node, block, copy));
                    self.on_stored(*node, block, copy, HighestTimestamps::of(state), judge);
                    if let Some(value) = state.value {
                        self.on_value_stored(*node, block, copy, state.written, value);
                    }
                }
            }
            Event::Replied {
                process,
                reply: Reply::Value { value: Some(value) } | Reply::Refused { found: Some(value) },
                ..
            } => self.on_read(process.node, *value, judge),
            Event::Written { process, at, .. } if let Some(copy) = copy_at(process.node, *at) => {
                self.good_copies.on_written(copy, judge);
            }
            Event::Damaged { node, at, .. } if let Some(copy) = copy_at(*node, *at) => {
                self.good_copies.on_damaged(now, copy)
            }
            Event::Booted { process, .. } => self.good_copies.on_started(process.node),
            _ => {}
        }
    }
}
