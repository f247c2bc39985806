//! A map from slots to records, for disks. Long runs use many consecutive slots, so the map stores them in pages.
//!
//! Appending to a tree keyed by slot would cost a search and a rebalancing for each record. Here, the list contains
//! pages, and changes only when a new page is needed. A page stores only the slots in use, because some layouts leave
//! gaps.

use interregnum_core::DiskSlot;
use std::ops::Range;

const SLOTS_PER_PAGE: u64 = 256;
/// The smallest initial capacity of a page, in records.
const INITIAL_CAPACITY: usize = 16;

/// A sparse array of records.
#[derive(Clone)]
pub(super) struct SlotMap<T> {
    /// The pages, by number. None is empty.
    pages: Vec<Page<T>>,
    /// The index of the page that was written last. The next write most often goes there too.
    last_written: usize,
}

/// The records of one page, by slot.
#[derive(Clone)]
struct Page<T> {
    number: u64,
    records: Vec<(DiskSlot, T)>,
}

impl<T> SlotMap<T> {
    pub(super) const fn new() -> Self {
        Self { pages: Vec::new(), last_written: 0 }
    }

    pub(super) fn get(&self, slot: DiskSlot) -> Option<&T> {
        let page = self.pages.get(self.find_page(slot.0 / SLOTS_PER_PAGE).ok()?)?;
        let index = page.records.binary_search_by_key(&slot, |(slot, _)| *slot).ok()?;
        page.records.get(index).map(|(_, value)| value)
    }

    /// Returns the index of a page, or the index at which it would be inserted.
    #[inline]
    fn find_page(&self, page_number: u64) -> Result<usize, usize> {
        if self.pages.get(self.last_written).is_some_and(|page| page.number == page_number) {
            return Ok(self.last_written);
        }
        self.pages.binary_search_by_key(&page_number, |page| page.number)
    }

    #[inline(always)]
    pub(super) fn insert(&mut self, slot: DiskSlot, value: T) {
        // A log appends to the page that it wrote last.
        match self.pages.get_mut(self.last_written) {
            Some(Page { number, records })
                if *number == slot.0 / SLOTS_PER_PAGE
                    && records.last().is_some_and(|(last, _)| *last < slot) =>
            {
                // Unlike `push`, this is inlined, which saves a copy of the record.
                records.extend([(slot, value)]);
            }
            _ => self.insert_anywhere(slot, value),
        }
    }

    #[inline(never)]
    fn insert_anywhere(&mut self, slot: DiskSlot, value: T) {
        let page_number = slot.0 / SLOTS_PER_PAGE;
        self.last_written = self.find_page(page_number).unwrap_or_else(|index| {
            // A log fills its pages evenly, so the previous page shows how much room this one needs.
            let previous = index.checked_sub(1).map_or(0, |index| self.pages[index].records.len());
            let records = Vec::with_capacity(INITIAL_CAPACITY.max(previous + 1));
            self.pages.insert(index, Page { number: page_number, records });
            index
        });
        let records = &mut self.pages[self.last_written].records;
        match records.binary_search_by_key(&slot, |(slot, _)| *slot) {
            Ok(index) => records[index].1 = value,
            Err(index) => records.insert(index, (slot, value)),
        }
    }

    /// Erases the slots in `range`. The cost depends on the number of pages in the range, not on its length.
    pub(super) fn erase(&mut self, range: &Range<DiskSlot>) {
        let pages = self.pages_within(range);
        let emptied = self.pages.extract_if(pages, |page| {
            let first_slot = page.number * SLOTS_PER_PAGE;
            let ends = [first_slot, first_slot + (SLOTS_PER_PAGE - 1)];
            ends.iter().all(|end| range.contains(&DiskSlot(*end))) || {
                page.records.retain(|(slot, _)| !range.contains(slot));
                page.records.is_empty()
            }
        });
        // The iterator erases only as far as it is consumed.
        for page in emptied {
            drop(page);
        }
    }

    /// Returns the indexes of the pages that have slots in `range`.
    fn pages_within(&self, range: &Range<DiskSlot>) -> Range<usize> {
        if range.start >= range.end {
            return 0..0;
        }
        let first = range.start.0 / SLOTS_PER_PAGE;
        let last = (range.end.0 - 1) / SLOTS_PER_PAGE;
        let from = self.pages.partition_point(|page| page.number < first);
        let to = self.pages.partition_point(|page| page.number <= last);
        from..to
    }

    /// Returns every slot in use, in ascending order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (DiskSlot, &T)> {
        self.pages.iter().flat_map(|page| &page.records).map(|(slot, value)| (*slot, value))
    }

    /// Returns every slot in use within `range`, in ascending order.
    pub(super) fn range(&self, range: &Range<DiskSlot>) -> impl Iterator<Item = &(DiskSlot, T)> {
        let pages = self.pages[self.pages_within(range)].iter();
        pages.flat_map(|page| &page.records).filter(|(slot, _)| range.contains(slot))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    #[derive(Clone, Debug)]
    enum Op {
        Insert(u64, u8),
        Erase(u64, u64),
    }

    fn op() -> impl Strategy<Value = Op> {
        let page_edge =
            (1..7_u64, 0..4_u64).prop_map(|(page, nth)| page * SLOTS_PER_PAGE - 2 + nth);
        let slot =
            prop_oneof![0..6 * SLOTS_PER_PAGE, page_edge, u64::MAX - 3 * SLOTS_PER_PAGE..=u64::MAX];
        prop_oneof![
            (slot.clone(), any::<u8>()).prop_map(|(slot, value)| Op::Insert(slot, value)),
            (slot.clone(), slot).prop_map(|(start, end)| Op::Erase(start, end)),
        ]
    }

    proptest! {
        #[test]
        fn pages_behave_like_a_tree(ops in prop::collection::vec(op(), 0..200)) {
            let mut pages = SlotMap::new();
            let mut tree = BTreeMap::new();
            for op in ops {
                match op {
                    Op::Insert(slot, value) => {
                        pages.insert(DiskSlot(slot), value);
                        tree.insert(DiskSlot(slot), value);
                    }
                    Op::Erase(start, end) => {
                        pages.erase(&(DiskSlot(start)..DiskSlot(end)));
                        tree.retain(|slot, _| !(DiskSlot(start)..DiskSlot(end)).contains(slot));
                    }
                }
                let slot = DiskSlot(3 * SLOTS_PER_PAGE);
                prop_assert_eq!(pages.get(slot), tree.get(&slot));
                prop_assert!(pages.iter().eq(tree.iter().map(|(slot, value)| (*slot, value))));
                let few = DiskSlot(2 * SLOTS_PER_PAGE + 20)..DiskSlot(4 * SLOTS_PER_PAGE + 40);
                let in_tree = tree.range(few.clone()).map(|(slot, value)| (*slot, *value));
                prop_assert!(pages.range(&few).copied().eq(in_tree));
            }
            prop_assert!(pages.pages.iter().all(|page| !page.records.is_empty()));
        }
    }
}
