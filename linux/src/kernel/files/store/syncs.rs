//! The changes that are on their way to the disk, and the syncs that make them durable.

use super::Store;
use super::records::{Body, DiskChange, FileId, Kind, NAMES_VOLUME, Record, SyncId, Ticket};
use interregnum_core::{DiskError, DiskPlace, DiskSlot, Volume};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// After this many changes, all volumes are synced, as Linux writes back when much is unsynced. This bounds the memory of the
/// simulated disk. They hold at most 64 MiB.
pub(super) const WRITE_BACK_CHANGES: usize = 1 << 17;
/// A record of a length lists all layers of its file. This many of them count as one more change.
const LAYERS_PER_CHANGE: usize = 4;

#[derive(Default)]
pub(super) struct Disk {
    changes: Vec<DiskChange>,
    /// The volumes with changes for which no sync has begun.
    unsynced: BTreeMap<u8, Batch>,
    /// The syncs that are under way, each with its volume.
    syncs: BTreeMap<SyncId, (u8, Batch)>,
    sync_count: u64,
    change_count: usize,
    /// The value of `change_count` when all volumes were last synced.
    written_back_count: usize,
    /// The latest sync that the store has begun by itself.
    last_write_back: Option<SyncId>,
    /// The journal is known to be durable before this serial number.
    journal_durable_before: u64,
}

/// The changes of one volume that one sync covers.
#[derive(Default)]
struct Batch {
    files: BTreeSet<FileId>,
    last_serial: u64,
    /// The slots that no recovery needs once these changes are durable, each after its volume.
    garbage: Vec<(u8, Range<DiskSlot>)>,
    /// The error of another sync of the volume that has failed in the meantime.
    error: Option<DiskError>,
}

impl Disk {
    /// Writes a record of a file, or else of the journal.
    pub(super) fn write(&mut self, file: Option<FileId>, slot: DiskSlot, record: Record) {
        let volume = file.map_or(NAMES_VOLUME, FileId::volume);
        self.mark_unsynced(volume, file, record.serial);
        self.change_count += 1;
        if let Body::Length { layers, .. } = &record.body {
            self.change_count += layers.len() / LAYERS_PER_CHANGE;
        }
        let place = DiskPlace { volume: Volume::Local(volume), slot };
        match self.changes.last_mut() {
            Some(DiskChange::Write(first, records))
                if first.offset(records.len() as u64) == place =>
            {
                records.push(record);
            }
            _ => self.changes.push(DiskChange::Write(place, vec![record])),
        }
    }

    pub(super) fn mark_unsynced(&mut self, volume: u8, file: Option<FileId>, serial: u64) {
        let batch = self.unsynced.entry(volume).or_default();
        batch.files.extend(file);
        batch.last_serial = batch.last_serial.max(serial);
    }

    /// Erases slots of `volume` when all changes that the volume `awaited` has now are durable.
    pub(super) fn erase_after_sync(&mut self, awaited: u8, volume: u8, slots: Range<DiskSlot>) {
        self.unsynced.entry(awaited).or_default().garbage.push((volume, slots));
    }

    fn begin_sync(&mut self, volume: u8, subject: Arc<str>) -> SyncId {
        self.sync_count += 1;
        let number = SyncId(self.sync_count);
        let batch = self.unsynced.remove(&volume).unwrap_or_default();
        self.syncs.insert(number, (volume, batch));
        self.changes.push(DiskChange::Sync(Volume::Local(volume), Ticket { number, subject }));
        number
    }
}

impl Store {
    pub(crate) const fn has_changes(&self) -> bool {
        !self.disk.changes.is_empty()
    }

    /// Returns the changes that the disk must get now, in their order.
    pub(crate) fn take_changes(&mut self) -> Vec<DiskChange> {
        if self.disk.change_count - self.disk.written_back_count >= WRITE_BACK_CHANGES {
            self.disk.last_write_back = self.sync_all().pop();
        }
        std::mem::take(&mut self.disk.changes)
    }

    /// Returns the number of sectors, names and lengths that this life has written.
    pub(crate) const fn change_count(&self) -> usize {
        self.disk.change_count
    }

    /// Returns the syncs that a writer must wait for, so that it cannot outrun the disk.
    pub(crate) fn pending_write_back(&self) -> BTreeSet<SyncId> {
        let Some(last) = self.disk.last_write_back else { return BTreeSet::new() };
        self.disk.syncs.range(..=last).map(|(number, _)| *number).collect()
    }

    /// Begins the syncs that make a file and its name durable, or all names if it is a folder.
    pub(crate) fn sync(&mut self, file: FileId) -> Vec<SyncId> {
        let inode = self.inode(file);
        let subject = self.subject(file);
        if inode.attributes.kind != Kind::Regular {
            return vec![self.disk.begin_sync(NAMES_VOLUME, subject)];
        }
        let needs_journal =
            inode.is_in_journal && inode.edited_at >= self.disk.journal_durable_before;
        let mut syncs = vec![self.disk.begin_sync(file.volume(), Arc::clone(&subject))];
        if needs_journal {
            syncs.push(self.disk.begin_sync(NAMES_VOLUME, format!("the name of {subject}").into()));
        }
        syncs
    }

    /// Begins the syncs that make everything durable, and returns them with those that are already under way.
    pub(crate) fn sync_all(&mut self) -> Vec<SyncId> {
        self.disk.written_back_count = self.disk.change_count;
        while let Some(volume) = self.disk.unsynced.keys().next() {
            self.disk.begin_sync(*volume, "all files".into());
        }
        self.disk.syncs.keys().copied().collect()
    }

    /// Takes the disk's result of a sync, and returns the error that the sync has for its caller.
    pub(crate) fn end_sync(&mut self, sync: SyncId, error: Option<DiskError>) -> Option<DiskError> {
        let (volume, batch) = self.disk.syncs.remove(&sync)?;
        if let Some(error) = error {
            // The disk reports a failed write to only one of the syncs that cover it.
            for (other_volume, other) in self.disk.syncs.values_mut() {
                if *other_volume == volume {
                    other.error = Some(error);
                }
            }
        }
        if let Some(error) = error.or(batch.error) {
            self.repair(volume, batch, error);
            return Some(error);
        }
        if volume == NAMES_VOLUME {
            self.disk.journal_durable_before =
                self.disk.journal_durable_before.max(batch.last_serial + 1);
        }
        for (volume, slots) in batch.garbage {
            self.disk.mark_unsynced(volume, None, 0);
            self.disk.changes.push(DiskChange::Erase(Volume::Local(volume), slots));
        }
        None
    }

    /// Writes the names or lengths again that a failed sync may have lost, because later records build on them. As on Linux,
    /// the data is not written again.
    fn repair(&mut self, volume: u8, batch: Batch, error: DiskError) {
        if volume == NAMES_VOLUME {
            self.rewrite_journal();
        }
        for file in batch.files {
            let Some(inode) = self.inodes.get_mut(&file) else { continue };
            inode.error = Some(error);
            let length = inode.content.length;
            if self.write_length(file, length, false).is_err() {
                self.inode_mut(file).error = Some(DiskError::Full);
            }
        }
        self.disk.unsynced.entry(volume).or_default().garbage.extend(batch.garbage);
    }

    /// Returns the error, once, if any sync has failed to make changes of this file durable.
    pub(crate) fn take_error(&mut self, file: FileId) -> Option<DiskError> {
        self.inodes.get_mut(&file)?.error.take()
    }
}
