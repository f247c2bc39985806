//! Keeps the entries that follow a snapshot, while that snapshot travels to a node that lags.
//!
//! On a thin link, a snapshot can take longer than the log keeps its entries. Its receiver would then need the next snapshot, and
//! never catch up. These entries are only in memory, so the log and the disk stay as short as ever.
//!
//! Safety does not depend on this file.

use super::log::Log;
use crate::consensus::{App, LogEntry, LogSlot};
use crate::{NodeId, NodeSet};
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// With more entries, the receivers count as gone.
const MAX_ENTRIES: usize = 100_000;

/// Chosen entries that have been cut from the log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct CutEntries<A: App> {
    /// The nodes that were sent a snapshot, and have not reached the log since.
    receivers: NodeSet,
    /// For some of them, the number of entries that they lacked at their first request after that snapshot.
    first_lags: Vec<(NodeId, u64)>,
    first: LogSlot,
    entries: VecDeque<LogEntry<A>>,
}

impl<A: App> CutEntries<A> {
    pub(super) const fn new() -> Self {
        Self {
            receivers: NodeSet::EMPTY,
            first_lags: Vec::new(),
            first: LogSlot::ZERO,
            entries: VecDeque::new(),
        }
    }

    pub(super) fn add_receiver(&mut self, node: NodeId) {
        self.receivers.insert(node);
        self.first_lags.retain(|(known, _)| *known != node);
    }

    /// Notes that a node asks for these entries, and lacks `lag` in all. Returns true if its lag has doubled since its snapshot. It then
    /// fetches more slowly than the log grows, and only a new snapshot keeps its lag short.
    pub(super) fn is_losing_ground(&mut self, node: NodeId, lag: u64) -> bool {
        if let Some((_, first_lag)) = self.first_lags.iter().find(|(known, _)| *known == node) {
            return lag > first_lag.saturating_mul(2);
        }
        self.first_lags.push((node, lag));
        false
    }

    pub(super) fn remove_receiver(&mut self, node: NodeId) {
        if self.receivers.remove(node) && self.receivers.is_empty() {
            *self = Self::new();
        }
    }

    /// Copies the entries below `new_start`, which the log is about to lose, if some node needs them.
    pub(super) fn keep(&mut self, log: &Log<A>, new_start: LogSlot) {
        if self.receivers.is_empty() {
            return;
        }
        if self.first.plus(self.entries.len() as u64) != log.start() {
            self.first = log.start();
            self.entries.clear();
        }
        let cut =
            log.iter_from(log.start()).take_while(|(slot, it)| *slot < new_start && it.is_chosen);
        self.entries.extend(cut.map(|(_, slot_state)| slot_state.entry.clone()));
        if self.entries.len() > MAX_ENTRIES {
            *self = Self::new();
        }
    }

    /// Returns the entries from this slot on, if it is among them.
    pub(super) fn starting_at(&self, slot: LogSlot) -> Option<impl Iterator<Item = &LogEntry<A>>> {
        let index = usize::try_from(slot.0.checked_sub(self.first.0)?).ok()?;
        (index < self.entries.len()).then(|| self.entries.range(index..))
    }
}
