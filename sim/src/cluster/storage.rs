//! One volume: its durable content, and newer changes that may still be lost.
//!
//! Changes wait in a list (`unsynced`) until a sync makes them durable, oldest first. A sync covers the changes that
//! were issued before it, so it stores their number as its sync point. For example, 3 changes were removed from the
//! list before and 2 wait in it. Then a sync that is issued now covers all changes up to number 5, and no later ones.
//! A sync of only some changes first moves the others behind them.

use super::disk_content::{ChangeKind, DiskChange, DurableContent, intact_content};
use super::old_content::OldContent;
use super::slot_map::SlotMap;
use interregnum_core::{DiskError, DiskSlot, ProcessId, SlotContent, StableHash};
use litemap::LiteMap;
use std::collections::VecDeque;

/// One volume of a node.
#[derive(Clone)]
pub(crate) struct Storage<R> {
    pub(super) durable: SlotMap<DurableContent<R>>,
    /// The slots that are unreadable or hold a record that belongs elsewhere.
    defective_slots: LiteMap<DiskSlot, ()>,
    pub(super) unsynced: VecDeque<DiskChange<R>>,
    /// The number of changes that have left `unsynced` for any reason. Sync points count from the beginning.
    pub(super) removed_count: u64,
    /// The change count of the latest partial sync point.
    claimed_count: u64,
    /// True if anything ever failed here. Until then no process has an error to receive.
    has_failed: bool,
    /// The number of failed syncs. A failed sync also fails the syncs that are in progress.
    pub(super) failed_sync_count: u32,
    /// The processes that lost writes and do not know it yet. The next sync of each fails.
    pub(super) pending_errors: LiteMap<ProcessId, DiskError>,
    old_content: OldContent<R>,
}

/// The changes that a sync covers, as known when it was issued.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SyncPoint {
    /// The number of changes since the beginning, up to the last one that the sync covers.
    pub(super) change_count: u64,
    /// The number of syncs that had failed. If another one fails, this one fails with it.
    pub(super) failed_sync_count: u32,
}

impl<R: Clone> Default for Storage<R> {
    fn default() -> Self {
        Self {
            durable: SlotMap::new(),
            defective_slots: LiteMap::new_vec(),
            unsynced: VecDeque::new(),
            removed_count: 0,
            claimed_count: 0,
            has_failed: false,
            failed_sync_count: 0,
            pending_errors: LiteMap::new_vec(),
            old_content: OldContent::new(),
        }
    }
}

impl<R: Clone> Storage<R> {
    /// Adds a change. A write has no completion of its own, so there is no result.
    #[inline]
    pub(crate) fn add_change(&mut self, change: DiskChange<R>) {
        self.has_failed |= matches!(change.kind, ChangeKind::Failed(_));
        self.unsynced.push_back(change);
    }

    /// Returns the sync point of a sync that is issued now. It covers all earlier writes of all processes, just as
    /// flushing a disk's cache does.
    pub(crate) fn sync_point(&self) -> SyncPoint {
        SyncPoint {
            change_count: self.removed_count + self.unsynced.len() as u64,
            failed_sync_count: self.failed_sync_count,
        }
    }

    /// Like [`Self::sync_point`], for a sync that leaves out some records. It moves them behind its own, so that each sync
    /// still covers the oldest changes. All syncs of the volume must begin here.
    #[cold]
    pub(super) fn partial_sync_point(&mut self, is_covered: &dyn Fn(&R) -> bool) -> SyncPoint {
        let claimed = self.claimed_count.saturating_sub(self.removed_count);
        let mut sync_point = self.sync_point();
        let first_free = usize::try_from(claimed).map_or(0, |count| count.min(self.unsynced.len()));
        let coverage = |change: &DiskChange<R>| change.stored().map(|it| is_covered(&it.record));
        if self.unsynced.range(first_free..).any(|change| coverage(change) == Some(false)) {
            // An erasure stays behind, too, because it must follow the writes that it removes.
            let free = self.unsynced.split_off(first_free).into_iter();
            let (own, others): (Vec<_>, Vec<_>) = free.partition(|it| coverage(it) == Some(true));
            self.unsynced.extend(own);
            sync_point = self.sync_point();
            self.unsynced.extend(others);
        }
        self.claimed_count = sync_point.change_count;
        sync_point
    }

    /// Returns a sync point that covers all changes.
    pub(crate) const fn full_sync_point(&self) -> SyncPoint {
        SyncPoint { change_count: u64::MAX, failed_sync_count: self.failed_sync_count }
    }

    /// Returns the error of a sync of `process` that would otherwise succeed, and marks it as reported.
    ///
    /// There are three reasons to fail: a covered write of the process has failed, an earlier loss was not reported to
    /// the process yet, or another sync has failed since this one was issued. Each loss fails only one sync. As with
    /// `fsync` on Linux, a second attempt succeeds although the data is gone.
    pub(crate) fn take_error(
        &mut self,
        process: ProcessId,
        sync_point: SyncPoint,
    ) -> Option<DiskError> {
        if self.has_failed { self.find_error(process, sync_point) } else { None }
    }

    #[cold]
    fn find_error(&mut self, process: ProcessId, sync_point: SyncPoint) -> Option<DiskError> {
        let write_error = self.take_write_error(process, sync_point);
        let earlier_error = self.pending_errors.remove(&process);
        let other_sync_error = self.will_fail(sync_point).then_some(DiskError::Io);
        write_error.or(earlier_error).or(other_sync_error)
    }

    /// Like `take_error`, but only for the writes that the sync covers.
    pub(super) fn take_write_error(
        &mut self,
        process: ProcessId,
        sync_point: SyncPoint,
    ) -> Option<DiskError> {
        let covered_count = self.covered_count(sync_point);
        let mut write_error = None;
        for change in
            self.unsynced.iter_mut().take(covered_count).filter(|change| change.by == process)
        {
            if let ChangeKind::Failed(error) = change.kind {
                write_error = Some(error);
                change.kind = ChangeKind::Ignored;
            }
        }
        write_error
    }

    /// Makes the next sync of `process` fail, because the process lost writes.
    pub(crate) fn add_pending_error(&mut self, process: ProcessId, error: DiskError) {
        self.has_failed = true;
        self.pending_errors.insert(process, error);
    }

    /// Returns true if the next sync of `process` will fail because of a failed write.
    pub(crate) fn has_pending_error(&self, process: ProcessId) -> bool {
        let has_failed = |change: &DiskChange<R>| matches!(change.kind, ChangeKind::Failed(_));
        self.pending_errors.contains_key(&process)
            || self.unsynced.iter().any(|change| change.by == process && has_failed(change))
    }

    /// Returns true if a sync with this sync point will fail because another one did.
    pub(crate) const fn will_fail(&self, sync_point: SyncPoint) -> bool {
        sync_point.failed_sync_count != self.failed_sync_count
    }

    /// Clears the errors of a process that restarts. It reads the current content, so it needs no report of lost
    /// writes.
    pub(crate) fn clear_errors(&mut self, process: ProcessId) {
        self.pending_errors.remove(&process);
        // Otherwise its next partial sync would cover the changes of an earlier one, and could lose them without a report.
        self.claimed_count = 0;
        let own_changes = self.unsynced.iter_mut().filter(|change| change.by == process);
        for change in own_changes.filter(|change| matches!(change.kind, ChangeKind::Failed(_))) {
            change.kind = ChangeKind::Ignored;
        }
    }

    /// Records a failed sync. The syncs in progress fail with it.
    pub(crate) const fn record_failed_sync(&mut self) {
        self.has_failed = true;
        self.failed_sync_count = self.failed_sync_count.wrapping_add(1);
    }

    /// Returns the number of waiting changes that a sync with this sync point covers.
    pub(super) fn covered_count(&self, sync_point: SyncPoint) -> usize {
        let count = sync_point.change_count.saturating_sub(self.removed_count);
        usize::try_from(count).unwrap_or(usize::MAX).min(self.unsynced.len())
    }

    /// Returns true if all writes are durable.
    pub(crate) fn is_synced(&self) -> bool {
        self.unsynced.is_empty()
    }

    /// Returns the next change that a sync with this sync point covers. `make_durable` then makes it durable.
    pub(crate) fn next_covered(&self, sync_point: SyncPoint) -> Option<&DiskChange<R>> {
        if self.removed_count < sync_point.change_count { self.unsynced.front() } else { None }
    }

    /// Removes and returns the oldest change without making it durable.
    pub(crate) fn remove_next(&mut self) -> Option<DiskChange<R>> {
        let change = self.unsynced.pop_front()?;
        self.removed_count += 1;
        Some(change)
    }

    /// Returns true if the oldest change has failed.
    pub(crate) fn is_next_failed(&self) -> bool {
        matches!(self.unsynced.front(), Some(DiskChange { kind: ChangeKind::Failed(_), .. }))
    }

    /// Makes the oldest change durable.
    #[inline(always)]
    pub(crate) fn make_durable(&mut self) {
        match self.remove_next() {
            // Nearly all changes are writes to a volume without faults. They are moved only once.
            Some(DiskChange { kind: ChangeKind::Write(stored), .. })
                if self.defective_slots.is_empty() && !self.old_content.is_enabled() =>
            {
                self.durable.insert(stored.home.slot, DurableContent::Record(stored));
            }
            Some(change) => self.apply_durably(change),
            None => {}
        }
    }

    #[inline(never)]
    pub(super) fn apply_durably(&mut self, change: DiskChange<R>) {
        match change.kind {
            ChangeKind::Write(stored) => {
                self.set_content(stored.home.slot, DurableContent::Record(stored))
            }
            ChangeKind::Erase(slots) => {
                self.old_content.before_erase(&slots, &self.durable);
                self.durable.erase(&slots);
                self.defective_slots.retain(|slot, ()| !slots.contains(slot));
            }
            ChangeKind::Misdirected { stored, target: Some(slot), .. } => {
                self.set_content(slot, DurableContent::Record(stored))
            }
            ChangeKind::Misdirected { target: None, .. } | ChangeKind::Ignored => {}
            ChangeKind::Failed(error) => self.add_pending_error(change.by, error),
        }
    }

    pub(crate) fn set_content(&mut self, slot: DiskSlot, content: DurableContent<R>) {
        self.old_content.before_write(slot, &self.durable);
        if content.is_valid_at(slot) {
            self.defective_slots.remove(&slot);
        } else {
            self.defective_slots.insert(slot, ());
        }
        self.durable.insert(slot, content);
    }

    /// Replaces the medium by a blank one.
    pub(crate) fn replace_medium(&mut self) {
        self.removed_count += self.unsynced.len() as u64;
        self.unsynced.clear();
        self.durable = SlotMap::new();
        self.defective_slots.clear();
        self.old_content.clear();
    }

    /// Starts or stops remembering old content for stale reads.
    pub(crate) fn keep_old_content(&mut self, enabled: bool) {
        self.old_content.set_enabled(enabled);
    }

    /// Returns true if the volume is empty and no changes are under way.
    pub(crate) fn is_blank(&self) -> bool {
        self.unsynced.is_empty() && self.durable.iter().next().is_none()
    }

    /// Returns the durable content of a slot.
    pub(crate) fn content(&self, slot: DiskSlot) -> Option<&DurableContent<R>> {
        self.durable.get(slot)
    }

    /// Returns the durable content of all slots, by slot.
    pub(crate) fn contents(&self) -> impl Iterator<Item = (DiskSlot, &DurableContent<R>)> {
        self.durable.iter()
    }

    /// Returns the slots that are unreadable or hold a record that belongs elsewhere, in ascending order.
    pub(crate) fn defective_slots(&self) -> impl Iterator<Item = DiskSlot> {
        self.defective_slots.keys().copied()
    }

    /// Returns the result of a read: the newest change to the slot, durable or not. If the content is unreadable, also
    /// returns the fault that caused it.
    pub(crate) fn read(&self, slot: DiskSlot) -> (SlotContent<R>, Option<u32>) {
        for change in self.unsynced.iter().rev() {
            match &change.kind {
                ChangeKind::Write(stored) | ChangeKind::Misdirected { stored, .. }
                    if stored.home.slot == slot =>
                {
                    return (intact_content(stored), None);
                }
                ChangeKind::Erase(slots) if slots.contains(&slot) => {
                    return (SlotContent::Empty, None);
                }
                _ => {}
            }
        }
        self.durable.get(slot).map_or((SlotContent::Empty, None), DurableContent::read)
    }

    /// Returns the content of `slot` from before the current stale-read fault. Returns `None` if it has not changed.
    pub(crate) fn read_stale(&self, slot: DiskSlot) -> Option<SlotContent<R>>
    where
        R: StableHash,
    {
        self.old_content.read(slot, &self.read(slot).0)
    }

    /// Returns the slots that have changed since the stale-read fault began.
    pub(crate) fn changed_slots(&self) -> impl Iterator<Item = DiskSlot> {
        self.old_content.slots()
    }

    /// Passes every slot that is not empty to `take`, as a starting process sees the volume. Writes without a sync are
    /// included, because the operating system keeps them when only a process crashes.
    pub(crate) fn for_each_readable(&self, mut take: impl FnMut(DiskSlot, &DurableContent<R>)) {
        if self.unsynced.is_empty() {
            for (slot, content) in self.durable.iter() {
                take(slot, content);
            }
            return;
        }
        let mut cached = self.clone();
        while let Some(mut change) = cached.remove_next() {
            // Until a misdirected write is durable, it is read from the cache at its intended place.
            if let ChangeKind::Misdirected { stored, .. } = change.kind {
                change.kind = ChangeKind::Write(stored);
            }
            cached.apply_durably(change);
        }
        cached.for_each_readable(take);
    }
}

#[cfg(test)]
mod tests {
    use super::super::disk_content::{PowerLossOdds, PowerLossOutcome, SlotDefect, StoredRecord};
    use super::*;
    use crate::cluster::rng::{RandomSource, SeededRng};
    use crate::scenario::Ratio;
    use interregnum_core::{DiskPlace, NodeId};

    fn write(slot: u64, record: u8) -> DiskChange<u8> {
        let stored = StoredRecord { home: DiskPlace::local(0, slot), record };
        DiskChange::new(ProcessId::main(NodeId(0)), ChangeKind::Write(stored))
    }

    fn sync(storage: &mut Storage<u8>, sync_point: SyncPoint) -> usize {
        let covered = std::iter::from_fn(|| {
            storage.next_covered(sync_point)?;
            storage.make_durable();
            Some(())
        });
        covered.count()
    }

    fn sync_all(storage: &mut Storage<u8>) {
        let sync_point = storage.sync_point();
        sync(storage, sync_point);
    }

    fn lose_power(storage: &mut Storage<u8>, keep: Ratio, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::Disk(NodeId(0)));
        let odds = PowerLossOdds { keep, torn: Ratio::default() };
        while storage.next_covered(storage.full_sync_point()).is_some() {
            if odds.random_outcome(&mut rng) == PowerLossOutcome::Kept {
                storage.make_durable();
            } else {
                storage.remove_next();
            }
        }
    }

    fn records(storage: &Storage<u8>) -> Vec<(u64, u8)> {
        let mut records = Vec::new();
        storage.for_each_readable(|slot, content| {
            if let DurableContent::Record(stored) = content {
                records.push((slot.0, stored.record));
            }
        });
        records
    }

    #[test]
    fn a_sync_covers_only_earlier_writes() {
        let mut storage = Storage::default();
        storage.add_change(write(1, 10));
        let sync_point = storage.sync_point();
        storage.add_change(write(2, 20));
        sync(&mut storage, sync_point);
        lose_power(&mut storage, Ratio::default(), 1);
        assert_eq!(records(&storage), [(1, 10)]);
    }

    #[test]
    fn an_old_sync_point_covers_no_writes_after_a_power_failure() {
        let mut storage = Storage::default();
        storage.add_change(write(1, 10));
        let sync_point = storage.sync_point();
        lose_power(&mut storage, Ratio::default(), 1);
        storage.add_change(write(1, 11));
        assert_eq!(sync(&mut storage, sync_point), 0);
        assert!(matches!(storage.read(DiskSlot(1)).0, SlotContent::Intact { record: 11, .. }));
    }

    #[test]
    fn power_failures_leave_every_subset() {
        let mut left = std::collections::BTreeSet::new();
        for seed in 0..200 {
            let mut storage = Storage::default();
            for slot in 0..3 {
                storage.add_change(write(slot, 1));
            }
            lose_power(&mut storage, Ratio::ppm(500_000), seed);
            left.insert(records(&storage));
        }
        assert_eq!(left.len(), 8);
    }

    #[test]
    fn reads_see_the_newest_change() {
        let mut storage = Storage::default();
        storage.add_change(write(1, 10));
        sync_all(&mut storage);
        storage.add_change(write(1, 11));
        assert!(matches!(storage.read(DiskSlot(1)).0, SlotContent::Intact { record: 11, .. }));
        let by = ProcessId::main(NodeId(0));
        storage.add_change(DiskChange::new(by, ChangeKind::Erase(DiskSlot(0)..DiskSlot(9))));
        assert_eq!(storage.read(DiskSlot(1)).0, SlotContent::Empty);
        assert_eq!(records(&storage), []);
        sync_all(&mut storage);
        assert_eq!(storage.read(DiskSlot(1)).0, SlotContent::Empty);
    }

    #[test]
    fn a_lost_write_fails_the_next_sync_of_its_process_once() {
        let mut storage = Storage::<u8>::default();
        let [me, other] = [0, 1].map(|node| ProcessId::main(NodeId(node)));
        storage.add_change(DiskChange::new(me, ChangeKind::Failed(DiskError::Full)));
        let sync_point = storage.sync_point();
        assert_eq!(storage.take_error(other, sync_point), None);
        sync(&mut storage, sync_point);
        assert_eq!(
            storage.take_error(me, storage.sync_point()),
            Some(DiskError::Full),
            "the sync of another process succeeded"
        );
        assert_eq!(storage.take_error(me, storage.sync_point()), None);
        let under_way = storage.sync_point();
        storage.record_failed_sync();
        assert_eq!(storage.take_error(other, under_way), Some(DiskError::Io));
        assert_eq!(storage.take_error(other, storage.sync_point()), None);
        storage.add_change(DiskChange::new(me, ChangeKind::Failed(DiskError::Io)));
        storage.clear_errors(me);
        assert_eq!(storage.take_error(me, storage.sync_point()), None, "it restarted");
    }

    #[test]
    fn a_misdirected_write_is_read_until_it_is_durable() {
        let mut storage = Storage::default();
        storage.add_change(write(1, 10));
        sync_all(&mut storage);
        let DiskChange { by, kind: ChangeKind::Write(stored), .. } = write(1, 11) else {
            unreachable!()
        };
        let misdirected = ChangeKind::Misdirected { stored, target: Some(DiskSlot(7)), fault: 0 };
        storage.add_change(DiskChange::new(by, misdirected));
        assert_eq!(records(&storage), [(1, 11)]);
        sync_all(&mut storage);
        assert_eq!(records(&storage), [(1, 10), (7, 11)]);
        let home = DiskPlace::local(0, 1);
        assert_eq!(storage.read(DiskSlot(7)).0, SlotContent::Intact { home, record: 11 });
    }

    /// A volume that keeps old content has no fast path in `make_durable`.
    #[test]
    fn writes_become_durable_alike_on_both_paths() {
        for keeps_old_content in [false, true] {
            let mut storage = Storage::default();
            storage.keep_old_content(keeps_old_content);
            for (slot, record) in [(2, 20), (1, 10), (2, 21)] {
                storage.add_change(write(slot, record));
            }
            sync_all(&mut storage);
            assert_eq!(records(&storage), [(1, 10), (2, 21)]);
        }
    }

    #[test]
    fn a_bad_slot_is_good_again_once_it_is_written() {
        let mut storage = Storage::default();
        storage.add_change(write(1, 10));
        sync_all(&mut storage);
        storage.set_content(DiskSlot(1), DurableContent::Defective(SlotDefect::Unreadable, 3));
        assert_eq!(storage.read(DiskSlot(1)), (SlotContent::Unreadable, Some(3)));
        assert!(storage.defective_slots().eq([DiskSlot(1)]));
        storage.add_change(write(1, 12));
        sync_all(&mut storage);
        assert!(matches!(storage.read(DiskSlot(1)).0, SlotContent::Intact { record: 12, .. }));
        assert_eq!((storage.defective_slots().count(), storage.is_blank()), (0, false));
        storage.replace_medium();
        assert!(storage.is_blank());
    }
}
