//! The ready-made safety check: all nodes show the same value for the same key.

use crate::check::{Check, Property, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{DiskResult, Event, EventKind, EventKinds};
use interregnum_core::{DiskPlace, Machine, NodeId, ProcessId};
use std::collections::btree_map::{BTreeMap, Entry};
use std::fmt::Debug;

/// Extracts values from a durable record or a reply. Calls the closure with a node, a key, and the value that the node
/// shows for the key.
pub(crate) type ValueExtractor<M, K, V> = fn(&Event<'_, M>, &mut dyn FnMut(NodeId, K, V));

#[derive(Debug)]
struct ShownValue<K, V> {
    node: NodeId,
    key: K,
    value: V,
}

/// A value in a durable record whose writer has not been notified yet.
#[derive(Debug)]
struct UnacknowledgedValue<K, V> {
    writer: ProcessId,
    /// The node with the disk, and the place of the record there.
    written_to: (NodeId, DiskPlace),
    shown: ShownValue<K, V>,
}

/// Checks that no two nodes show different values for a key. Both durable records and replies to clients count.
///
/// A record counts once its writer knows that it is durable. Until then the writer may crash and write a different
/// record in its place, and no process has relied on the first one.
#[derive(Debug)]
pub struct Agreement<M: Machine, K, V> {
    counts: PropertyCounts,
    extract: ValueExtractor<M, K, V>,
    /// The first value that was shown for each key, with the node and the time.
    first_shown: BTreeMap<K, (V, NodeId, TrueTime)>,
    unacknowledged: Vec<UnacknowledgedValue<K, V>>,
}

impl<M: Machine, K, V> Agreement<M, K, V> {
    /// Judges `property` by the values that `extract` finds.
    #[must_use]
    pub const fn new(property: &'static Property, extract: ValueExtractor<M, K, V>) -> Self {
        Self {
            counts: PropertyCounts::new(property),
            extract,
            first_shown: BTreeMap::new(),
            unacknowledged: Vec::new(),
        }
    }
}

impl<M: Machine, K: Ord + Copy + Debug, V: PartialEq + Debug> Agreement<M, K, V> {
    /// Compares the value with the first one that was shown for its key.
    fn judge(&mut self, now: TrueTime, shown: ShownValue<K, V>, report: &mut Report) {
        let ShownValue { node, key, value } = shown;
        match self.first_shown.entry(key) {
            Entry::Vacant(entry) => {
                self.counts.checked();
                entry.insert((value, node, now));
            }
            Entry::Occupied(entry) => {
                self.counts.exercised(now);
                let (first_value, first_node, since) = entry.get();
                if *first_value != value {
                    let description = format!("two nodes differ about {key:?}");
                    let failure = self
                        .counts
                        .violation(description)
                        .because(*since, *first_node, format!("shows {first_value:?}"))
                        .because(now, node, format!("shows {value:?}"));
                    report.fail(failure);
                }
            }
        }
    }
}

impl<M, K, V> Check<M> for Agreement<M, K, V>
where
    M: Machine,
    K: Ord + Copy + Debug + Send,
    V: PartialEq + Debug + Send,
{
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Durable,
            EventKind::Replied,
            EventKind::DiskDone,
            EventKind::Crashed,
            EventKind::Halted,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        match *event {
            Event::Durable { node, at, by, .. } => {
                let written_to = (node, at);
                self.unacknowledged.retain(|replaced| replaced.written_to != written_to);
                let unacknowledged = &mut self.unacknowledged;
                (self.extract)(event, &mut |node, key, value| {
                    let shown = ShownValue { node, key, value };
                    unacknowledged.push(UnacknowledgedValue { writer: by, written_to, shown });
                });
            }
            Event::DiskDone { process, end: DiskResult::Synced, .. } => {
                let acknowledged: Vec<_> =
                    self.unacknowledged.extract_if(.., |value| value.writer == process).collect();
                for value in acknowledged {
                    self.judge(now, value.shown, report);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.unacknowledged.retain(|value| value.writer != process);
            }
            _ => {
                let mut values = Vec::new();
                (self.extract)(event, &mut |node, key, value| {
                    values.push(ShownValue { node, key, value });
                });
                for shown in values {
                    self.judge(now, shown, report);
                }
            }
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
