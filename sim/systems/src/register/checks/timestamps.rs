//! RI3 and RI4: each timestamp belongs to one value and is used once. Judged by messages and durable records.
//!
//! A coordinator chooses a timestamp, orders it, and then stores a value with it. The check remembers the block and the
//! value of each timestamp. Old ones are dropped, so that the memory use of a long run is bounded.

use super::properties::{RI3, RI4};
use interregnum_core::OpaqueValue;
use interregnum_core::register::{BlockId, Message, Record, Timestamp};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Copy, Debug, StableHash)]
struct TimestampUse<V> {
    block: BlockId,
    /// The value stored with the timestamp, if any.
    value: Option<Option<V>>,
    /// The time of the first evidence of this value, and its node.
    #[stable_hash(skip)]
    first_seen: (TrueTime, NodeId),
    /// The number of timestamps of its node, up to this one.
    #[stable_hash(skip)]
    number: u64,
}

/// The lowest number of timestamps that are kept for each node.
const MIN_USES_KEPT: u64 = 1 << 11;

#[derive(Clone, Debug, StableHash)]
pub(crate) struct TimestampCheck<V> {
    uses: LiteMap<Timestamp, TimestampUse<V>>,
    /// The highest timestamp of each node.
    latest_by_node: LiteMap<NodeId, Timestamp>,
    /// The highest timestamp with which each block was stored.
    #[stable_hash(skip)]
    newest_by_block: LiteMap<BlockId, Timestamp>,
    /// The number of timestamps of each node so far.
    #[stable_hash(skip)]
    use_counts: LiteMap<NodeId, u64>,
    /// The number of latest timestamps that are kept for each node.
    #[stable_hash(skip)]
    kept_count: u64,
}

impl<V: OpaqueValue> TimestampCheck<V> {
    /// Creates a check for coordinators that begin at most `overlap` other calls while they work on one.
    pub(crate) fn new(overlap: u64) -> Self {
        Self {
            uses: LiteMap::new(),
            latest_by_node: LiteMap::new(),
            newest_by_block: LiteMap::new(),
            use_counts: LiteMap::new(),
            kept_count: overlap.max(MIN_USES_KEPT),
        }
    }

    /// Judges a request that a coordinator sends with this timestamp: the same request as before, or a new timestamp
    /// of its own.
    fn on_requested(
        &mut self,
        coordinator: NodeId,
        timestamp: Timestamp,
        block: BlockId,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let now = judge.now();
        if let Some(known_use) =
            self.uses.get(&timestamp).filter(|known_use| known_use.block == block)
        {
            judge.checked(&RI4);
            return (timestamp.node != coordinator).then(|| {
                let (first_seen_at, first_node) = known_use.first_seen;
                let summary =
                    format!("{coordinator} uses {timestamp}, which belongs to another node");
                Failure::new(&RI4, summary)
                    .because(first_seen_at, first_node, format!("uses {timestamp}"))
                    .because(now, coordinator, format!("uses {timestamp}"))
            });
        }
        let previous = self.latest_by_node.insert(coordinator, timestamp);
        let use_count = self.use_counts.entry(timestamp.node).or_default();
        *use_count += 1;
        let number = *use_count;
        let first_seen = (now, coordinator);
        self.uses.insert(timestamp, TimestampUse { block, value: None, first_seen, number });
        if number.is_multiple_of(self.kept_count) {
            self.drop_old_uses();
        }
        judge.exercised_if(&RI4, previous.is_some());
        // A node that lost its memory counts from zero again, but in a later life.
        let life_and_counter = |timestamp: Timestamp| (timestamp.restart, timestamp.counter);
        let is_new = previous
            .is_none_or(|previous| life_and_counter(timestamp) > life_and_counter(previous));
        if is_new && timestamp.node == coordinator {
            return None;
        }
        let summary =
            format!("{coordinator} uses {timestamp}, which is not a new timestamp of its own");
        let mut failure = Failure::new(&RI4, summary);
        if let Some(previous) = previous {
            let used_at = self.uses.get(&previous).map_or(now, |used| used.first_seen.0);
            failure = failure.because(used_at, coordinator, format!("uses {previous}"));
        }
        Some(failure.because(now, coordinator, format!("uses {timestamp} for {block:?}")))
    }

    /// Drops each node's oldest uses, unless the value is the latest of its block. No message or record of a correct
    /// node can refer to them any more.
    fn drop_old_uses(&mut self) {
        self.uses.retain(|timestamp, known_use| {
            let use_count = self.use_counts.get(&timestamp.node).copied().unwrap_or(0);
            use_count - known_use.number < self.kept_count
                || self.newest_by_block.get(&known_use.block) == Some(timestamp)
        });
    }

    /// Judges a value with this timestamp in a message or on a disk.
    fn on_stored(
        &mut self,
        node: NodeId,
        timestamp: Timestamp,
        value: Option<V>,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let now = judge.now();
        let known_use = self.uses.get_mut(&timestamp)?;
        let Some(known_value) = known_use.value else {
            judge.checked(&RI3);
            known_use.value = Some(value);
            known_use.first_seen = (now, node);
            let newest = self.newest_by_block.entry(known_use.block).or_insert(timestamp);
            *newest = timestamp.max(*newest);
            return None;
        };
        judge.exercised(&RI3);
        if known_value == value {
            return None;
        }
        let (first_seen_at, first_node) = known_use.first_seen;
        let failure = Failure::new(&RI3, format!("two values have the timestamp {timestamp}"));
        let failure = failure.because(first_seen_at, first_node, format!("stores {known_value:?}"));
        Some(failure.because(now, node, format!("stores {value:?}")))
    }
}

impl<V, M> CheckRule<M> for TimestampCheck<V>
where
    V: OpaqueValue,
    M: Machine<Message = Message<V>, Record = Record<V>>,
{
    const PROPERTIES: &[Property] = &[RI3, RI4];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Sent, EventKind::Durable]);

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
        let failure = match *event {
            Event::Sent { from, message: &Message::Order { block, timestamp, .. }, .. } => {
                self.on_requested(from.node, timestamp, block, judge)
            }
            Event::Sent {
                from, message: &Message::Write { block, timestamp, value, .. }, ..
            } => {
                let requested = self.on_requested(from.node, timestamp, block, judge);
                requested.or_else(|| self.on_stored(from.node, timestamp, value, judge))
            }
            Event::Sent { from, message: Message::Answer { held, .. }, .. } => {
                self.on_stored(from.node, held.written, held.value, judge)
            }
            Event::Durable { node, record: Record::Block(held), .. } => {
                self.on_stored(node, held.written, held.value, judge)
            }
            _ => None,
        };
        judge.fail_on(failure);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_core::starts::StartNumber;

    const ME: NodeId = NodeId(0);

    fn timestamp(counter: u32) -> Timestamp {
        Timestamp { counter, restart: StartNumber(1), node: ME }
    }

    #[test]
    fn reuse_is_detected_although_old_uses_are_dropped() {
        let mut timestamps = TimestampCheck::new(0);
        let judge = &mut Judge::new(&[RI3, RI4]);
        let mut write = |counter, block, value| {
            let requested = timestamps.on_requested(ME, timestamp(counter), BlockId(block), judge);
            let failure =
                requested.or_else(|| timestamps.on_stored(ME, timestamp(counter), value, judge));
            (failure.map(|failure| failure.property.id), timestamps.uses.len())
        };
        assert_eq!(write(1, 7, Some(1)), (None, 1));
        for counter in 2..20_000 {
            let (failure, known_uses) = write(counter, 0, Some(0));
            assert!(
                failure.is_none() && known_uses as u64 <= 3 * MIN_USES_KEPT,
                "{failure:?}, {known_uses}"
            );
        }
        assert_eq!(write(19_000, 0, Some(0)).0, None, "a repeated request");
        assert_eq!(write(19_000, 0, Some(9)).0, Some("RI3"));
        assert_eq!(write(1, 7, Some(9)).0, Some("RI3"), "block 7 still has this value");
        assert_eq!(write(2, 0, Some(0)).0, Some("RI4"), "used long ago");
    }
}
