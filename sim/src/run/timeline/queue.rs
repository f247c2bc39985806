//! The event queue. Events are ordered by time, and events of the same time by the order in which they were scheduled.
//!
//! This is a calendar queue, which divides time into ticks. The current tick and the next 2,047 each have a sorted list
//! of their events. So an event is compared only with the few others of its tick. In a single heap, it would be compared
//! with all timers and faults of the run. A heap takes the events that are beyond the calendar, and those whose place
//! in a list would take long to find. The calendar saves 10 % of the instructions of steady `paxos`.
//!
//! The lists are numbered from 0 to 2,047 and are reused: list 5 has the events of tick 5, later those of tick 2,053,
//! and so on. There is no conflict, because the calendar never covers more ticks than there are lists.

use crate::cluster::clock::TrueTime;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// An event that is due at a certain time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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
    /// The operator repeats the change of members with this index among the planned faults.
    ChangeRepeats(u32),
    /// The calm phase begins.
    Calm,
    /// The run ends.
    End,
    /// All random generators are replaced by those of another seed.
    Reseed,
    /// The run looks whether its real programs have become ready.
    AwaitPrograms,
    /// The checks look at a cluster that may take no steps.
    Tick,
    /// A wait of the script may be over.
    Deadline,
}

/// Two `u16` packed into a `u32`. So every event has at most one field, and is passed in two registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

/// An event in the queue. The order of the fields is that of comparisons.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct QueueEntry {
    at: TrueTime,
    /// The event's place in the order of scheduling.
    sequence: u64,
    event: ScheduledEvent,
}

/// The logarithm of a tick's length. A tick is 2^15 ns, about 33 µs.
const TICK_BITS: u32 = 15;
/// The number of ticks on the calendar, including the current one.
const TICK_COUNT: usize = 2048;
/// Marks the end of a list.
const END_OF_LIST: u32 = u32::MAX;
/// Marks a list that was too long for a walk. Further events of its tick go to the heap without one.
const CLOSED: u32 = u32::MAX;
/// The number of words with one bit per list. It is 32, because `occupied_words` has one bit per word.
const WORD_COUNT: usize = TICK_COUNT / 64;
/// The largest number of items that a new event passes on the way to its place in a list.
const MAX_PASSED_ITEMS: usize = 8;

/// The event queue. Its order is total.
#[derive(Debug)]
pub(crate) struct Queue {
    /// The number of events scheduled so far.
    scheduled_count: u64,
    /// The time of the latest event that was returned. The calendar begins with its tick.
    now: TrueTime,
    /// For each tick on the calendar, the first item of its list.
    list_heads: Box<[u32; TICK_COUNT]>,
    /// One bit for each list, set if the list has events.
    occupied: [u64; WORD_COUNT],
    /// One bit for each word of `occupied`, set if the word is not zero.
    occupied_words: u32,
    /// The items of all lists. Removed ones form a list of free places, which begins at `first_free`.
    list_items: Vec<ListItem>,
    first_free: u32,
    /// The events that are in no list.
    heap: BinaryHeap<Reverse<QueueEntry>>,
    /// The time of the earliest event in `heap`, or `NEVER` if there is none.
    first_heap_time: TrueTime,
}

/// An item of a list, with the index of the next one.
#[derive(Clone, Copy, Debug)]
struct ListItem {
    entry: QueueEntry,
    next: u32,
    /// The index of the list's last item. Only the first item keeps it up to date. `CLOSED` if the list takes no more
    /// events.
    last: u32,
}

impl Queue {
    pub(crate) fn new() -> Self {
        Self {
            scheduled_count: 0,
            now: TrueTime::ZERO,
            list_heads: Box::new([END_OF_LIST; TICK_COUNT]),
            occupied: [0; WORD_COUNT],
            occupied_words: 0,
            list_items: Vec::new(),
            first_free: END_OF_LIST,
            heap: BinaryHeap::new(),
            first_heap_time: TrueTime::NEVER,
        }
    }

    /// Returns the time of the latest event that `pop` returned.
    pub(crate) const fn now(&self) -> TrueTime {
        self.now
    }

    /// Adds an event. Its time must not be before `now`.
    #[inline(always)]
    pub(crate) fn push(&mut self, at: TrueTime, event: ScheduledEvent) {
        debug_assert!(at >= self.now, "time runs forward");
        self.scheduled_count = self.scheduled_count.wrapping_add(1);
        let list = list_of(at);
        // Most events are the only ones of their tick.
        if self.is_on_calendar(at)
            && self.occupied[list / 64] & (1 << (list % 64)) == 0
            && let Some(item) = self.list_items.get_mut(self.first_free as usize)
        {
            let item_index = std::mem::replace(&mut self.first_free, item.next);
            self.list_heads[list] = item_index;
            let entry = QueueEntry { at, sequence: self.scheduled_count, event };
            *item = ListItem { entry, next: END_OF_LIST, last: item_index };
            self.mark_occupied(list);
        } else {
            self.push_anywhere(at, event);
        }
    }

    /// Adds the latest event to its list or to the heap.
    #[inline(never)]
    fn push_anywhere(&mut self, at: TrueTime, event: ScheduledEvent) {
        let entry = QueueEntry { at, sequence: self.scheduled_count, event };
        let Some((previous, next)) = self.neighbours_in_list(at) else {
            self.first_heap_time = self.first_heap_time.min(at);
            return self.heap.push(Reverse(entry));
        };
        let list = list_of(at);
        let last = self.list_items.get(next as usize).map_or(END_OF_LIST, |next| next.last);
        let item_index = self.add_item(ListItem { entry, next, last });
        match self.list_items.get_mut(previous as usize) {
            Some(previous) => previous.next = item_index,
            None => self.list_heads[list] = item_index,
        }
        if next == END_OF_LIST {
            self.list_items[self.list_heads[list] as usize].last = item_index;
        }
        self.mark_occupied(list);
    }

    /// Returns the items between which a new event belongs, with `END_OF_LIST` for either end of the list. Returns
    /// `None` if the event belongs in the heap. Closes a list that is too long.
    fn neighbours_in_list(&mut self, at: TrueTime) -> Option<(u32, u32)> {
        if !self.is_on_calendar(at) {
            return None;
        }
        let first_index = self.list_heads[list_of(at)];
        let Some(first) = self.list_items.get(first_index as usize) else {
            return Some((END_OF_LIST, END_OF_LIST));
        };
        if first.last == CLOSED {
            return None;
        }
        // Many events can have the same time, such as the messages of a broadcast that take the longest delay.
        if self.list_items[first.last as usize].entry.at <= at {
            return Some((first.last, END_OF_LIST));
        }
        let mut previous = END_OF_LIST;
        let mut next = first_index;
        for _ in 0..=MAX_PASSED_ITEMS {
            match self.list_items.get(next as usize) {
                Some(item) if item.entry.at <= at => {
                    previous = next;
                    next = item.next;
                }
                _ => return Some((previous, next)),
            }
        }
        self.list_items[first_index as usize].last = CLOSED;
        None
    }

    /// Stores an item and returns its index.
    fn add_item(&mut self, item: ListItem) -> u32 {
        if let Some(free) = self.list_items.get_mut(self.first_free as usize) {
            let next_free = std::mem::replace(free, item).next;
            return std::mem::replace(&mut self.first_free, next_free);
        }
        self.list_items.push(item);
        u32::try_from(self.list_items.len() - 1).unwrap_or(END_OF_LIST)
    }

    /// Removes the earliest event, and moves time to it.
    #[inline(always)]
    pub(crate) fn pop(&mut self) -> Option<ScheduledEvent> {
        let list = self.next_occupied_list();
        let item_index = self.list_heads[list];
        let Some(item) = self.list_items.get_mut(item_index as usize) else {
            return self.pop_heap();
        };
        if item.entry.at >= self.first_heap_time
            && self.heap.peek().is_some_and(|Reverse(first)| *first < item.entry)
        {
            return self.pop_heap();
        }
        let next = std::mem::replace(&mut item.next, self.first_free);
        let event = item.entry.event;
        let last = item.last;
        self.now = item.entry.at;
        self.first_free = item_index;
        self.list_heads[list] = next;
        match self.list_items.get_mut(next as usize) {
            Some(new_first) => new_first.last = last,
            None => self.mark_empty(list),
        }
        Some(event)
    }

    #[inline(never)]
    fn pop_heap(&mut self) -> Option<ScheduledEvent> {
        let Reverse(entry) = self.heap.pop()?;
        self.first_heap_time = self.heap.peek().map_or(TrueTime::NEVER, |first| first.0.at);
        self.now = entry.at;
        Some(entry.event)
    }

    #[inline]
    const fn is_on_calendar(&self, at: TrueTime) -> bool {
        tick_of(at).wrapping_sub(tick_of(self.now)) < TICK_COUNT as u64
    }

    #[inline]
    const fn mark_occupied(&mut self, list: usize) {
        self.occupied[list / 64] |= 1 << (list % 64);
        self.occupied_words |= 1 << (list / 64);
    }

    #[inline]
    const fn mark_empty(&mut self, list: usize) {
        let word = &mut self.occupied[list / 64];
        *word &= !(1 << (list % 64));
        if *word == 0 {
            self.occupied_words &= !(1 << (list / 64));
        }
    }

    /// Returns the list of the earliest tick that has events. If all lists are empty, returns one of them.
    #[inline]
    fn next_occupied_list(&self) -> usize {
        let start = list_of(self.now);
        let bits = self.occupied[start / 64] >> (start % 64);
        if bits != 0 {
            return (start + bits.trailing_zeros() as usize) % TICK_COUNT;
        }
        // Finds the first marked word after this one. The search wraps around and ends with the word of the current
        // tick.
        let next_word = start / 64 + 1;
        let rotated = self.occupied_words.rotate_right(u32::try_from(next_word).unwrap_or(0));
        let word_index = (next_word + rotated.trailing_zeros() as usize) % WORD_COUNT;
        word_index * 64 + self.occupied[word_index].trailing_zeros() as usize % 64
    }
}

const fn tick_of(time: TrueTime) -> u64 {
    time.0 >> TICK_BITS
}

#[inline]
fn list_of(time: TrueTime) -> usize {
    usize::try_from(tick_of(time) % TICK_COUNT as u64).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    const TICK: u64 = 1 << TICK_BITS;
    const CALENDAR: u64 = TICK * TICK_COUNT as u64;
    const EDGE_DELAYS: [u64; 7] =
        [0, 1, TICK, CALENDAR / 2, CALENDAR - TICK, CALENDAR - 1, CALENDAR];

    /// Returns steps of which either most or half push an event. With half, time moves through the calendar.
    fn steps(delay: impl Strategy<Value = u64> + Clone) -> impl Strategy<Value = Vec<Option<u64>>> {
        let with_share =
            |share| prop::collection::vec(prop::option::weighted(share, delay.clone()), 1..400);
        prop_oneof![with_share(0.8), with_share(0.5)]
    }

    #[test]
    fn a_pair_keeps_both_numbers() {
        for (first, second) in [(u16::MAX, 1), (1, u16::MAX)] {
            assert_eq!(PackedPair::new(first, second).split(), (first, second));
        }
    }

    fn pop_with_time(queue: &mut Queue) -> Option<(TrueTime, ScheduledEvent)> {
        queue.pop().map(|event| (queue.now(), event))
    }

    /// Compares the queue with a sorted list. A step pushes an event with this delay, or pops one if it is `None`.
    fn compare_with_sorted_list(steps: &[Option<u64>]) {
        let mut queue = Queue::new();
        let mut list = BTreeSet::new();
        let final_pops = std::iter::repeat_n(&None, steps.len() + 1);
        for (id, step) in (0..).zip(steps.iter().chain(final_pops)) {
            if let Some(delay) = step {
                let at = TrueTime(queue.now().0 + delay);
                queue.push(at, ScheduledEvent::Action(id));
                list.insert((at, id));
            } else {
                let expected = list.pop_first().map(|(at, id)| (at, ScheduledEvent::Action(id)));
                assert_eq!(pop_with_time(&mut queue), expected);
            }
        }
    }

    #[test]
    fn events_of_one_time_are_appended_but_long_walks_end_in_the_heap() {
        let mut queue = Queue::new();
        for id in 0..1000 {
            queue.push(TrueTime(5), ScheduledEvent::Action(id));
        }
        queue.push(TrueTime(6), ScheduledEvent::Action(2000));
        assert!(queue.heap.is_empty());
        for id in 1000..2000 {
            queue.push(TrueTime(5), ScheduledEvent::Action(id));
        }
        assert_eq!(queue.heap.len(), 1000);
        assert!(std::iter::from_fn(|| queue.pop()).eq((0..=2000).map(ScheduledEvent::Action)));
    }

    proptest! {
        #[test]
        fn the_calendar_is_a_sorted_list(
            steps in steps((0..2_u64 << 30, 0..40_u32).prop_map(|(delay, shift)| delay >> shift)),
        ) {
            compare_with_sorted_list(&steps);
        }

        /// Events of the same time are partly in a list and partly in the heap, because their tick is crowded or was
        /// beyond the calendar.
        #[test]
        fn equal_times_keep_the_order_of_scheduling(steps in steps(prop::sample::select(&EDGE_DELAYS))) {
            compare_with_sorted_list(&steps);
        }

        #[test]
        fn times_far_beyond_the_calendar_are_fine(at in any::<u64>()) {
            let mut queue = Queue::new();
            queue.push(TrueTime(at), ScheduledEvent::End);
            queue.push(TrueTime::NEVER, ScheduledEvent::Calm);
            prop_assert_eq!(pop_with_time(&mut queue), Some((TrueTime(at), ScheduledEvent::End)));
            prop_assert_eq!(pop_with_time(&mut queue), Some((TrueTime::NEVER, ScheduledEvent::Calm)));
            prop_assert_eq!(queue.pop(), None);
        }
    }
}
