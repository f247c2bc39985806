//! The log in memory: a window of slots, indexed by their distance from its start.
//!
//! Slots below the start are chosen and part of a snapshot. The leader counts votes elsewhere (`replicate`),
//! and the message handlers write the disk.

use super::message::Ballot;
use super::record::EntryArea;
use crate::StableHash;
use crate::consensus::{App, LogEntry, LogSlot};
use alloc::collections::VecDeque;

/// The state of one log slot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct SlotState<A: App> {
    /// The highest ballot in which this node accepted an entry, or `NONE`.
    pub(super) ballot: Ballot,
    /// The accepted or chosen entry.
    pub(super) entry: LogEntry<A>,
    /// True if this node knows that the entry is chosen.
    pub(super) is_chosen: bool,
    /// The area of the entry's record on the disk.
    pub(super) area: EntryArea,
    /// True if the acceptance is durable.
    pub(super) is_durable: bool,
    /// True if the leader of `ballot` has not been answered yet.
    pub(super) needs_reply: bool,
    /// True if the disk lost an entry that may have been accepted here.
    pub(super) is_faulty: bool,
}

impl<A: App> SlotState<A> {
    const EMPTY: Self = Self {
        ballot: Ballot::NONE,
        entry: LogEntry::Noop,
        is_chosen: false,
        area: EntryArea::Zero,
        is_durable: false,
        needs_reply: false,
        is_faulty: false,
    };

    /// Replaces the entry. Returns the area for its record, which never is the area of the latest durable one.
    pub(super) fn replace(&mut self, ballot: Ballot, entry: LogEntry<A>) -> EntryArea {
        if self.is_durable {
            self.area = self.area.other();
        }
        self.ballot = ballot;
        self.entry = entry;
        self.is_durable = false;
        self.is_faulty = false;
        self.area
    }
}

/// The log window.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Log<A: App> {
    start: LogSlot,
    slots: VecDeque<SlotState<A>>,
}

impl<A: App> Log<A> {
    pub(super) const fn new(start: LogSlot) -> Self {
        Self { start, slots: VecDeque::new() }
    }

    pub(super) const fn start(&self) -> LogSlot {
        self.start
    }

    /// Returns the slot after the last one in the window.
    pub(super) fn end(&self) -> LogSlot {
        self.start.plus(self.slots.len() as u64)
    }

    /// Returns the state of a slot, if it is in the window.
    pub(super) fn get(&self, slot: LogSlot) -> Option<&SlotState<A>> {
        self.slots.get(self.index(slot)?)
    }

    /// Returns the state of a slot for modification, if it is in the window.
    pub(super) fn get_mut(&mut self, slot: LogSlot) -> Option<&mut SlotState<A>> {
        let index = self.index(slot)?;
        self.slots.get_mut(index)
    }

    /// Returns the state of a slot. The window grows if necessary, up to `max_len` slots.
    pub(super) fn get_or_grow(&mut self, slot: LogSlot, max_len: u64) -> Option<&mut SlotState<A>> {
        let index = self.index(slot)?;
        if index as u64 >= max_len {
            return None;
        }
        while self.slots.len() <= index {
            self.slots.push_back(SlotState::EMPTY);
        }
        self.slots.get_mut(index)
    }

    /// Returns true if `slot` follows the last one, and the window has fewer than `max_len` slots.
    pub(super) fn can_append(&self, slot: LogSlot, max_len: u64) -> bool {
        self.index(slot) == Some(self.slots.len()) && (self.slots.len() as u64) < max_len
    }

    /// Appends an accepted entry whose leader waits for a reply. Returns the area for its record.
    #[inline]
    pub(super) fn append(&mut self, ballot: Ballot, entry: LogEntry<A>) -> EntryArea {
        let slot_state = self.slots.push_back_mut(SlotState::EMPTY);
        slot_state.needs_reply = true;
        slot_state.replace(ballot, entry)
    }

    /// Returns true if the slot's entry is known to be chosen.
    pub(super) fn is_chosen(&self, slot: LogSlot) -> bool {
        self.get(slot).is_some_and(|slot_state| slot_state.is_chosen)
    }

    /// Removes all slots below `start`.
    pub(super) fn drop_below(&mut self, start: LogSlot) {
        let removed_count = usize::try_from(start.distance_from(self.start)).unwrap_or(usize::MAX);
        self.slots.drain(..removed_count.min(self.slots.len()));
        self.start = self.start.max(start);
    }

    /// Returns the slots from `first_slot` on, in ascending order.
    pub(super) fn iter_from(
        &self,
        first_slot: LogSlot,
    ) -> impl Iterator<Item = (LogSlot, &SlotState<A>)> {
        let start = first_slot.max(self.start).min(self.end());
        let skipped_count =
            usize::try_from(start.distance_from(self.start)).unwrap_or(self.slots.len());
        (start.0..).map(LogSlot).zip(self.slots.range(skipped_count..))
    }

    fn index(&self, slot: LogSlot) -> Option<usize> {
        usize::try_from(slot.0.checked_sub(self.start.0)?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::Kv;

    #[test]
    fn the_window_moves_and_never_reaches_too_far() {
        let mut log = Log::<Kv>::new(LogSlot(5));
        assert!(log.get_or_grow(LogSlot(4), 10).is_none());
        assert!(log.get_or_grow(LogSlot(15), 10).is_none());
        log.get_or_grow(LogSlot(7), 10).expect("in reach").is_chosen = true;
        assert_eq!((log.start(), log.end()), (LogSlot(5), LogSlot(8)));
        assert!(log.is_chosen(LogSlot(7)) && !log.is_chosen(LogSlot(6)));
        log.drop_below(LogSlot(7));
        assert_eq!(log.iter_from(LogSlot::ZERO).count(), 1);
        log.drop_below(LogSlot(6));
        assert_eq!(log.start(), LogSlot(7), "a cut never restores removed slots");
        log.drop_below(LogSlot(20));
        assert_eq!((log.start(), log.end()), (LogSlot(20), LogSlot(20)));
    }
}
