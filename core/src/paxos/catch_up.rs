//! Keeps the entries that follow a snapshot, while that snapshot travels to a node that lags.
//!
//! On a thin link, a snapshot can take longer than the log keeps its entries. Its receiver would then need the next snapshot, and
//! never catch up. These entries are only in memory, so the log and the disk stay as short as ever.
//!
//! Safety does not depend on this file.

use super::log::Log;
use crate::NodeId;
use crate::consensus::{App, LogEntry, LogSlot};
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// With more entries, the receivers count as gone.
const MAX_ENTRIES: usize = 100_000;

/// After so many ticks without a message, a receiver counts as gone. A running node asks at least once in three ticks, so several
/// questions may be lost. A node that returns later may lack very many entries, and a new snapshot then brings it back sooner.
const MAX_SILENT_TICKS: u32 = 16;

/// Chosen entries that have been cut from the log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct CutEntries<A: App> {
    receivers: Vec<Receiver>,
    first: LogSlot,
    entries: VecDeque<LogEntry<A>>,
}

/// A node that was sent a snapshot, and has not reached the log since.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Receiver {
    node: NodeId,
    /// The number of entries that it lacked at its first request after that snapshot.
    first_lag: Option<u64>,
    silent_ticks: u32,
}

impl<A: App> CutEntries<A> {
    pub(super) const fn new() -> Self {
        Self { receivers: Vec::new(), first: LogSlot::ZERO, entries: VecDeque::new() }
    }

    pub(super) fn add_receiver(&mut self, node: NodeId) {
        self.receivers.retain(|receiver| receiver.node != node);
        self.receivers.push(Receiver { node, first_lag: None, silent_ticks: 0 });
    }

    fn receiver(&mut self, node: NodeId) -> Option<&mut Receiver> {
        self.receivers.iter_mut().find(|receiver| receiver.node == node)
    }

    /// Returns true if a node that lacks `lag` entries should fetch those that were cut. Once its lag has doubled since its
    /// snapshot, it fetches more slowly than the log grows, and only a new snapshot keeps its lag short.
    pub(super) fn may_fetch(&mut self, node: NodeId, lag: u64) -> bool {
        let Some(receiver) = self.receiver(node) else { return false };
        lag <= receiver.first_lag.get_or_insert(lag).saturating_mul(2)
    }

    pub(super) fn on_message(&mut self, from: NodeId) {
        if let Some(receiver) = self.receiver(from) {
            receiver.silent_ticks = 0;
        }
    }

    pub(super) fn end_tick(&mut self) {
        for receiver in &mut self.receivers {
            receiver.silent_ticks += 1;
        }
        self.remove_receivers(|receiver| receiver.silent_ticks > MAX_SILENT_TICKS);
    }

    pub(super) fn remove_receiver(&mut self, node: NodeId) {
        self.remove_receivers(|receiver| receiver.node == node);
    }

    fn remove_receivers(&mut self, is_done: impl Fn(&Receiver) -> bool) {
        self.receivers.retain(|receiver| !is_done(receiver));
        if self.receivers.is_empty() {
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
