//! RI5 and RI6: acknowledged writes are on a majority of disks, and no brick returns to older data. Judged by durable
//! records.

use crate::register::properties::{RI5, RI6};
use interregnum_core::OpaqueValue;
use interregnum_core::register::{BlockId, BlockState, Call, Record, Reply, Timestamp, record};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) struct HighestTimestamps {
    pub(crate) ordered: Timestamp,
    pub(crate) written: Timestamp,
}

impl HighestTimestamps {
    pub(crate) const NONE: Self = Self { ordered: Timestamp::NONE, written: Timestamp::NONE };

    pub(crate) const fn of<V>(held: &BlockState<V>) -> Self {
        Self { ordered: held.ordered, written: held.written }
    }

    pub(crate) fn covers(self, other: Self) -> bool {
        self.ordered >= other.ordered && self.written >= other.written
    }
}

impl Default for HighestTimestamps {
    fn default() -> Self {
        Self::NONE
    }
}

impl fmt::Display for HighestTimestamps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ordered, {} written", self.ordered, self.written)
    }
}

/// The durable state of one block on one brick.
#[derive(Clone, Copy, Debug, Default, StableHash)]
pub(crate) struct DurableBlock {
    copies: [HighestTimestamps; 2],
    /// The highest timestamps that were in both copies at some time.
    pub(crate) in_both_copies: HighestTimestamps,
    #[stable_hash(skip)]
    pub(crate) durable_since: TrueTime,
}

impl DurableBlock {
    /// Records the timestamps that became durable in one copy.
    pub(crate) fn store(&mut self, now: TrueTime, copy: u8, timestamps: HighestTimestamps) {
        self.copies[usize::from(copy)] = timestamps;
        let [first, second] = self.copies;
        let now_in_both = HighestTimestamps {
            ordered: first.ordered.min(second.ordered),
            written: first.written.min(second.written),
        };
        if now_in_both != self.in_both_copies && now_in_both.covers(self.in_both_copies) {
            self.in_both_copies = now_in_both;
            self.durable_since = now;
        }
    }
}

/// Judges durable records.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct BrickCheck<V> {
    bricks: u8,
    durable_blocks: BTreeMap<(BlockId, NodeId), DurableBlock>,
    /// The block of each call without an answer, and the process that serves the call.
    open_calls: LiteMap<CallId, (BlockId, ProcessId)>,
    value_type: PhantomData<fn() -> V>,
}

impl<V> BrickCheck<V> {
    pub(crate) const fn new(bricks: u8) -> Self {
        Self {
            bricks,
            durable_blocks: BTreeMap::new(),
            open_calls: LiteMap::new(),
            value_type: PhantomData,
        }
    }

    /// Judges a record of a block that became durable in one of its two copies.
    ///
    /// A brick answers only after both copies are durable. So it may lose the timestamps of a single copy, but never
    /// those that were in both.
    fn on_stored(
        &mut self,
        node: NodeId,
        block: BlockId,
        copy: u8,
        timestamps: HighestTimestamps,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let durable = self.durable_blocks.entry((block, node)).or_default();
        let in_both_copies = durable.in_both_copies;
        let durable_since = durable.durable_since;
        judge.exercised_if(&RI6, in_both_copies != HighestTimestamps::NONE);
        durable.store(now, copy, timestamps);
        if timestamps.covers(in_both_copies) {
            return;
        }
        let failure =
            Failure::new(&RI6, format!("{node} returns to older timestamps of {block:?}"));
        let failure =
            failure.because(durable_since, node, format!("has in both copies: {in_both_copies}"));
        judge.fail(failure.because(now, node, format!("stores: {timestamps}")));
    }

    /// Judges the answer to a client that its value was written.
    fn on_acknowledged(
        &mut self,
        process: ProcessId,
        block: BlockId,
        timestamp: Timestamp,
        judge: &mut Judge,
    ) {
        judge.exercised(&RI5);
        let brick_blocks = (0..self.bricks).map(NodeId).map(|node| {
            (node, self.durable_blocks.get(&(block, node)).copied().unwrap_or_default())
        });
        let holders =
            brick_blocks.filter(|(_, durable)| durable.in_both_copies.written >= timestamp);
        if holders.clone().count() * 2 > usize::from(self.bricks) {
            return;
        }
        let summary = format!("{block:?} is acknowledged with {timestamp}, but on too few disks");
        let mut failure = Failure::new(&RI5, summary);
        for (node, durable) in holders {
            failure =
                failure.because(durable.durable_since, node, format!("has {timestamp} or newer"));
        }
        let fact = "tells the client that the value is written";
        judge.fail(failure.because(judge.now(), process.node, fact));
    }
}

impl<V, M> CheckRule<M> for BrickCheck<V>
where
    V: OpaqueValue,
    M: Machine<Record = Record<V>, Call = Call<V>, Reply = Reply<V>>,
{
    const PROPERTIES: &[Property] = &[RI5, RI6];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Durable, Called, Replied, Crashed, Halted])
    };

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Durable { node, at, record: Record::Block(held), .. } => {
                if let Some((block, copy)) = record::block_at(at.slot.0) {
                    self.on_stored(node, block, copy, HighestTimestamps::of(held), judge);
                }
            }
            Event::Called { process, id, call } => {
                self.open_calls.insert(id, (call.block(), process));
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.open_calls.retain(|_, (_, by)| *by != process);
            }
            Event::Replied { process, id, reply } => {
                if let Some((block, _)) = self.open_calls.remove(&id)
                    && let Reply::Written { timestamp } | Reply::Swapped { timestamp } = reply
                {
                    self.on_acknowledged(process, block, *timestamp, judge);
                }
            }
            _ => {}
        }
    }
}
