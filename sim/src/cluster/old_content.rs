//! The old content of slots, kept while a fault makes reads stale. A stale read returns the content from the beginning
//! of the fault, so only the first change to each slot matters.

use super::disk_content::DurableContent;
use super::slot_map::SlotMap;
use interregnum_core::{DiskSlot, Fingerprint, SlotContent, StableHash};
use litemap::LiteMap;
use std::ops::Range;

/// The old content of the slots that have changed since the fault began. `None` while no such fault is in effect.
#[derive(Clone)]
pub(super) struct OldContent<R>(Option<LiteMap<DiskSlot, Option<DurableContent<R>>>>);

impl<R: Clone> OldContent<R> {
    pub(super) const fn new() -> Self {
        Self(None)
    }

    /// Starts or stops remembering old content.
    pub(super) fn set_enabled(&mut self, enabled: bool) {
        if enabled {
            self.0.get_or_insert_with(LiteMap::new_vec);
        } else {
            self.0 = None;
        }
    }

    pub(super) const fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Forgets the old content, because the medium was replaced.
    pub(super) fn clear(&mut self) {
        self.0 = self.0.take().map(|_| LiteMap::new_vec());
    }

    /// Remembers the content of a slot that is about to change.
    pub(super) fn before_write(&mut self, slot: DiskSlot, durable: &SlotMap<DurableContent<R>>) {
        if let Some(before) = &mut self.0 {
            before.entry(slot).or_insert_with(|| durable.get(slot).cloned());
        }
    }

    /// Remembers the content of slots that are about to be erased.
    pub(super) fn before_erase(
        &mut self,
        slots: &Range<DiskSlot>,
        durable: &SlotMap<DurableContent<R>>,
    ) {
        if let Some(before) = &mut self.0 {
            for (slot, content) in durable.range(slots) {
                before.entry(*slot).or_insert_with(|| Some(content.clone()));
            }
        }
    }

    /// Returns the old content of a slot, if it differs from the current content.
    pub(super) fn read(&self, slot: DiskSlot, current: &SlotContent<R>) -> Option<SlotContent<R>>
    where
        R: StableHash,
    {
        let before = self.0.as_ref()?.get(&slot)?;
        let before = before.as_ref().map_or(SlotContent::Empty, |content| content.read().0);
        (Fingerprint::of(&before) != Fingerprint::of(current)).then_some(before)
    }

    /// Returns the slots that have changed.
    pub(super) fn slots(&self) -> impl Iterator<Item = DiskSlot> {
        self.0.iter().flat_map(|before| before.keys().copied())
    }
}

#[cfg(test)]
mod tests {
    use super::super::disk_content::{ChangeKind, DiskChange, StoredRecord};
    use super::super::storage::Storage;
    use interregnum_core::{DiskPlace, DiskSlot, NodeId, ProcessId, SlotContent};

    fn apply(storage: &mut Storage<u8>, kind: ChangeKind<u8>) {
        storage.apply_durably(DiskChange::new(ProcessId::main(NodeId(0)), kind));
    }

    fn write(storage: &mut Storage<u8>, record: u8) {
        apply(storage, ChangeKind::Write(StoredRecord { home: DiskPlace::local(0, 1), record }));
    }

    fn stale(storage: &Storage<u8>) -> Option<u8> {
        match storage.read_stale(DiskSlot(1)) {
            Some(SlotContent::Intact { record, .. }) => Some(record),
            Some(other) => panic!("{other:?}"),
            None => None,
        }
    }

    #[test]
    fn a_read_is_stale_only_if_the_slot_has_changed() {
        let mut storage = Storage::default();
        write(&mut storage, 10);
        storage.keep_old_content(true);
        assert_eq!(stale(&storage), None);
        write(&mut storage, 12);
        assert_eq!(stale(&storage), Some(10));
        write(&mut storage, 10);
        assert_eq!(stale(&storage), None);
        apply(&mut storage, ChangeKind::Erase(DiskSlot(0)..DiskSlot(9)));
        assert_eq!((stale(&storage), storage.read(DiskSlot(1)).0), (Some(10), SlotContent::Empty));
        assert!(storage.changed_slots().eq([DiskSlot(1)]));
        storage.replace_medium();
        assert_eq!((stale(&storage), storage.changed_slots().count()), (None, 0));
    }
}
