//! The event queue. Events are ordered by time, and events of the same time by the order in which they were scheduled.
//!
//! This is a calendar queue, which divides time into ticks. Events of the current tick are in a heap. Those of the next
//! 2,047 ticks are in one unordered list per tick, and later ones in another heap. So an event is compared only with
//! the few others of its tick. In a single heap, it would be compared with all timers and faults of the run.
//!
//! The lists are numbered from 0 to 2,047 and are reused: list 5 has the events of tick 5, later those of tick 2,053,
//! and so on. There is no conflict, because the calendar never covers more ticks than there are lists.

use crate::cluster::clock::TrueTime;
use std::cmp::Ordering;
use std::collections::BinaryHeap;

/// An event that is due at a certain time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScheduledEvent {
    /// The message with this key in the cluster arrives.
    Message(u32),
    /// The pending action with this key in the cluster happens. For example, a call arrives or a sync ends.
    Action(u32),
    /// A timer may be due, given by the indices of its process and of the timer. It is not due if it was set later or
    /// disarmed since.
    Timer(PackedPair),
    /// A watchdog goes off, given by the number of its node and its generation.
    Watchdog(PackedPair),
    /// A client's alarm may be due.
    Wake { client: u32 },
    /// The planned fault with this index begins.
    FaultBegins(u32),
    /// The planned fault with this index ends.
    FaultEnds(u32),
    /// The calm phase begins.
    Calm,
    /// The run ends.
    End,
    /// All random generators are replaced by those of another seed.
    Reseed,
}

/// Two `u16` packed into a `u32`. So every event has at most one field, and is passed in two registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PackedPair(u32);

impl PackedPair {
    pub(crate) const fn new(first: u16, second: u16) -> Self {
        Self((first as u32) << 16 | second as u32)
    }

    #[expect(clippy::cast_possible_truncation, reason = "each half has 16 bits")]
    pub(crate) const fn split(self) -> (u16, u16) {
        ((self.0 >> 16) as u16, self.0 as u16)
    }
}

#[derive(Clone, Copy, Debug)]
struct QueueEntry {
    at: TrueTime,
    /// The event's place in the order of scheduling.
    sequence: u64,
    event: ScheduledEvent,
}

impl QueueEntry {
    /// Returns time and sequence as one number, which can be compared without a branch.
    const fn key(&self) -> u128 {
        (self.at.0 as u128) << 64 | self.sequence as u128
    }

    const fn tick(&self) -> u64 {
        self.at.0 >> TICK_BITS
    }
}

impl PartialEq for QueueEntry {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for QueueEntry {}

impl PartialOrd for QueueEntry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for QueueEntry {
    /// The earliest entry is the greatest, because a `BinaryHeap` returns its greatest entry first.
    fn cmp(&self, other: &Self) -> Ordering {
        other.key().cmp(&self.key())
    }
}

/// The logarithm of a tick's length. A tick is 2^15 ns, about 33 µs.
const TICK_BITS: u32 = 15;
/// The number of ticks on the calendar, including the current one.
const TICK_COUNT: usize = 2048;
/// Marks the end of a list.
const END_OF_LIST: u32 = u32::MAX;
/// The number of words with one bit per list. It is 32, because `occupied_words` has one bit per word.
const WORD_COUNT: usize = TICK_COUNT / 64;
/// A tick later than that of any event.
const NO_TICK: u64 = u64::MAX;

/// The event queue. Its order is total.
#[derive(Debug)]
pub(crate) struct Queue {
    /// The number of events scheduled so far.
    scheduled_count: u64,
    /// The tick of the latest event that was returned.
    current_tick: u64,
    /// The events of the current tick.
    current_events: BinaryHeap<QueueEntry>,
    /// For each tick on the calendar, the first item of its list.
    list_heads: Box<[u32; TICK_COUNT]>,
    /// One bit for each list, set if the list has events.
    occupied: [u64; WORD_COUNT],
    /// One bit for each word of `occupied`, set if the word is not zero.
    occupied_words: u32,
    /// The items of all lists. Removed ones form a list of free places, which begins at `first_free`.
    list_items: Vec<ListItem>,
    first_free: u32,
    /// The events beyond the calendar.
    later_events: BinaryHeap<QueueEntry>,
    /// The tick of the earliest event in `later_events`, or `NO_TICK` if there is none.
    first_later_tick: u64,
}

/// An item of a list, with the index of the next one.
#[derive(Clone, Copy, Debug)]
struct ListItem {
    entry: QueueEntry,
    next: u32,
}

impl Queue {
    pub(crate) fn new() -> Self {
        Self {
            scheduled_count: 0,
            current_tick: 0,
            current_events: BinaryHeap::new(),
            list_heads: Box::new([END_OF_LIST; TICK_COUNT]),
            occupied: [0; WORD_COUNT],
            occupied_words: 0,
            list_items: Vec::new(),
            first_free: END_OF_LIST,
            later_events: BinaryHeap::new(),
            first_later_tick: NO_TICK,
        }
    }

    pub(crate) fn push(&mut self, at: TrueTime, event: ScheduledEvent) {
        self.scheduled_count = self.scheduled_count.wrapping_add(1);
        let entry = QueueEntry { at, sequence: self.scheduled_count, event };
        let is_on_calendar =
            (1..TICK_COUNT as u64).contains(&entry.tick().wrapping_sub(self.current_tick));
        if is_on_calendar && (self.first_free as usize) < self.list_items.len() {
            self.add_to_list(entry);
        } else {
            self.push_elsewhere(at, event);
        }
    }

    /// Adds the latest event if it belongs in a heap, or if the lists have no free item.
    #[inline(never)]
    fn push_elsewhere(&mut self, at: TrueTime, event: ScheduledEvent) {
        let entry = QueueEntry { at, sequence: self.scheduled_count, event };
        match entry.tick().saturating_sub(self.current_tick) {
            0 => self.current_events.push(entry),
            ahead if ahead < TICK_COUNT as u64 => {
                self.first_free = u32::try_from(self.list_items.len()).unwrap_or(END_OF_LIST);
                self.list_items.push(ListItem { entry, next: END_OF_LIST });
                self.add_to_list(entry);
            }
            _ => {
                self.first_later_tick = self.first_later_tick.min(entry.tick());
                self.later_events.push(entry);
            }
        }
    }

    #[inline(always)]
    pub(crate) fn pop(&mut self) -> Option<(TrueTime, ScheduledEvent)> {
        let only_entry = if self.current_events.is_empty() { self.advance() } else { None };
        let entry = only_entry.or_else(|| self.current_events.pop())?;
        Some((entry.at, entry.event))
    }

    /// Puts an entry into the list of its tick. There must be a free item.
    #[inline(always)]
    fn add_to_list(&mut self, entry: QueueEntry) {
        let (list, item_index) = (list_of_tick(entry.tick()), self.first_free);
        let item = &mut self.list_items[item_index as usize];
        self.first_free = item.next;
        *item = ListItem { entry, next: self.list_heads[list] };
        self.list_heads[list] = item_index;
        self.occupied[list / 64] |= 1 << (list % 64);
        self.occupied_words |= 1 << (list / 64);
    }

    /// Moves to the next tick that has events, and puts them into `current_events`. If the first one is known without
    /// comparing them, returns that one instead of putting it there.
    #[inline(always)]
    fn advance(&mut self) -> Option<QueueEntry> {
        let listed_tick = self.next_listed_tick();
        if listed_tick < self.first_later_tick {
            self.current_tick = listed_tick;
            let list = list_of_tick(listed_tick);
            if let Some(entry) = self.take_single(list) {
                return Some(entry);
            }
            self.take_list(list);
            return None;
        }
        self.advance_to_later(listed_tick)
    }

    /// Like `advance`, if the next tick with events is beyond the calendar or has events in `later_events`.
    #[cold]
    fn advance_to_later(&mut self, listed_tick: u64) -> Option<QueueEntry> {
        let first = self.later_events.pop()?;
        let next = first.tick();
        self.current_tick = next;
        while let Some(entry) = self.later_events.peek().filter(|entry| entry.tick() == next) {
            self.current_events.push(*entry);
            self.later_events.pop();
        }
        self.first_later_tick = self.later_events.peek().map_or(NO_TICK, QueueEntry::tick);
        if listed_tick != next {
            return Some(first);
        }
        self.take_list(list_of_tick(next));
        self.current_events.push(first);
        None
    }

    /// Removes the entry of a list that has only one. This is the most common case, and it avoids the heap.
    #[inline]
    fn take_single(&mut self, list: usize) -> Option<QueueEntry> {
        let item_index = self.list_heads[list];
        let item =
            self.list_items.get_mut(item_index as usize).filter(|item| item.next == END_OF_LIST)?;
        let entry = item.entry;
        item.next = self.first_free;
        self.first_free = item_index;
        self.list_heads[list] = END_OF_LIST;
        self.mark_empty(list);
        Some(entry)
    }

    /// Moves the entries of a list to the heap of the current tick.
    fn take_list(&mut self, list: usize) {
        self.mark_empty(list);
        let mut item_index = std::mem::replace(&mut self.list_heads[list], END_OF_LIST);
        while let Some(item) = self.list_items.get_mut(item_index as usize) {
            self.current_events.push(item.entry);
            let next = item.next;
            item.next = self.first_free;
            self.first_free = item_index;
            item_index = next;
        }
    }

    /// Marks a list as empty.
    #[inline]
    fn mark_empty(&mut self, list: usize) {
        let word = &mut self.occupied[list / 64];
        *word &= !(1 << (list % 64));
        if *word == 0 {
            self.occupied_words &= !(1 << (list / 64));
        }
    }

    /// Returns the next tick whose list has entries, or `NO_TICK` if there is none.
    #[inline]
    fn next_listed_tick(&self) -> u64 {
        let start = list_of_tick(self.current_tick);
        let bits = self.occupied[start / 64] >> (start % 64);
        if bits != 0 {
            return self.current_tick + u64::from(bits.trailing_zeros());
        }
        // Finds the first marked word after this one. The search wraps around and ends with the word of the current
        // tick.
        let next_word = start / 64 + 1;
        let rotated = self.occupied_words.rotate_right(u32::try_from(next_word).unwrap_or(0));
        if rotated == 0 {
            return NO_TICK;
        }
        let word_index = (next_word + rotated.trailing_zeros() as usize) % WORD_COUNT;
        let list = word_index * 64 + self.occupied[word_index].trailing_zeros() as usize;
        self.current_tick + ((list + TICK_COUNT - start) % TICK_COUNT) as u64
    }
}

#[inline]
fn list_of_tick(tick: u64) -> usize {
    usize::try_from(tick % TICK_COUNT as u64).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_pair_keeps_both_numbers() {
        for (first, second) in [(u16::MAX, 1), (1, u16::MAX)] {
            assert_eq!(PackedPair::new(first, second).split(), (first, second));
        }
    }

    proptest! {
        /// Compares the queue with a sorted list while events are pushed and popped in any order.
        #[test]
        fn the_calendar_is_a_sorted_list(
            steps in prop::collection::vec((0..4_u8, 0..2_u64 << 30, 0..40_u32), 1..400),
        ) {
            let mut queue = Queue::new();
            let mut list: Vec<(u64, u32)> = Vec::new();
            let (mut now, mut next) = (0, 0);
            for (kind, delay, shift) in steps {
                if kind == 0 {
                    let popped = queue.pop();
                    let expected = list.iter().min().copied();
                    list.retain(|entry| Some(*entry) != expected);
                    now = expected.map_or(now, |(at, _)| at);
                    let expected = expected.map(|(at, id)| (TrueTime(at), ScheduledEvent::Action(id)));
                    prop_assert_eq!(popped, expected);
                } else {
                    let at = now + (delay >> shift);
                    queue.push(TrueTime(at), ScheduledEvent::Action(next));
                    list.push((at, next));
                    next += 1;
                }
            }
        }

        #[test]
        fn times_far_beyond_the_calendar_are_fine(at in any::<u64>()) {
            let mut queue = Queue::new();
            queue.push(TrueTime(at), ScheduledEvent::End);
            queue.push(TrueTime::NEVER, ScheduledEvent::Calm);
            prop_assert_eq!(queue.pop(), Some((TrueTime(at), ScheduledEvent::End)));
            prop_assert_eq!(queue.pop(), Some((TrueTime::NEVER, ScheduledEvent::Calm)));
            prop_assert_eq!(queue.pop(), None);
        }
    }
}
