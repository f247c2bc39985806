//! The changes that are on their way to the disk, and the syncs that make them durable.

use crate::content::sectors_of;
use crate::records::{
    Body, DiskChange, FileId, Kind, NAMES_VOLUME, RANGE_VOLUME, Record, SECTOR_BYTES, SyncId,
    Ticket, names_slot,
};
use crate::{Level, Store};
use interregnum_core::{DiskError, DiskPlace, DiskSlot, Volume};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// After this many changes, all volumes are synced, as Linux writes back when much is unsynced. This bounds the memory of the
/// simulated disk. They hold at most 64 MiB.
pub(crate) const WRITE_BACK_CHANGES: usize = 1 << 17;
/// A record of a length lists all layers of its file. This many of them count as one more change.
const LAYERS_PER_CHANGE: usize = 4;

#[derive(Default)]
pub(crate) struct Disk {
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
    /// At the level Linux, the syncs so far would have made the journal durable before this serial number.
    pub(crate) names_synced_on_linux: u64,
    /// The sectors that a failed sync may have kept from the disk.
    pub(crate) unwritten: BTreeMap<DiskPlace, Record>,
    pub(crate) uses_range_volume: bool,
}

/// The changes of one volume that one sync covers.
#[derive(Default)]
struct Batch {
    files: BTreeSet<FileId>,
    /// The records of sectors that this life has written.
    sectors: Vec<(DiskPlace, Record)>,
    last_serial: u64,
    /// The value of [`Disk::names_synced_on_linux`] once the sync is complete.
    names_on_linux: u64,
    /// The slots that no recovery needs once these changes are durable, each after its volume.
    garbage: Vec<(u8, Range<DiskSlot>)>,
    /// The error of another sync of the volume that has failed in the meantime.
    error: Option<DiskError>,
}

impl Disk {
    pub(crate) fn write(&mut self, volume: u8, slot: DiskSlot, record: Record) {
        self.mark_unsynced(volume, record.file(), record.serial);
        self.change_count += 1;
        if let Body::Length { layers, .. } = &record.body {
            self.change_count += layers.len() / LAYERS_PER_CHANGE;
        }
        let place = DiskPlace { volume: Volume::Local(volume), slot };
        if let Body::Data { .. } = record.body {
            self.unwritten.remove(&place);
            self.unsynced.entry(volume).or_default().sectors.push((place, record.clone()));
        }
        match self.changes.last_mut() {
            Some(DiskChange::Write(first, records))
                if first.offset(records.len() as u64) == place =>
            {
                records.push(record);
            }
            _ => self.changes.push(DiskChange::Write(place, vec![record])),
        }
    }

    pub(crate) fn mark_unsynced(&mut self, volume: u8, file: Option<FileId>, serial: u64) {
        self.uses_range_volume |= volume == RANGE_VOLUME;
        let batch = self.unsynced.entry(volume).or_default();
        batch.files.extend(file);
        batch.last_serial = batch.last_serial.max(serial);
    }

    /// Erases slots of `volume` when all changes that the volume `awaited` has now are durable.
    pub(crate) fn erase_after_sync(&mut self, awaited: u8, volume: u8, slots: Range<DiskSlot>) {
        self.unsynced.entry(awaited).or_default().garbage.push((volume, slots));
    }

    /// Returns true if the volume may have changes that are not durable.
    fn is_busy(&self, volume: u8) -> bool {
        self.unsynced.contains_key(&volume) || self.syncs.values().any(|sync| sync.0 == volume)
    }

    fn erase(&mut self, volume: u8, slots: Range<DiskSlot>) {
        self.mark_unsynced(volume, None, 0);
        self.changes.push(DiskChange::Erase(Volume::Local(volume), slots));
    }

    pub(crate) fn begin_sync(&mut self, volume: u8, path: Arc<str>, is_for_name: bool) -> SyncId {
        self.sync_count += 1;
        let number = SyncId(self.sync_count);
        let batch = self.unsynced.remove(&volume).unwrap_or_default();
        self.syncs.insert(number, (volume, batch));
        self.changes
            .push(DiskChange::Sync(Volume::Local(volume), Ticket { number, path, is_for_name }));
        number
    }
}

impl Store {
    /// Returns true if [`Self::take_changes`] would return something.
    pub const fn has_changes(&self) -> bool {
        !self.disk.changes.is_empty()
    }

    /// Returns the changes that the disk must get now, in their order.
    pub fn take_changes(&mut self) -> Vec<DiskChange> {
        if self.disk.change_count - self.disk.written_back_count >= WRITE_BACK_CHANGES {
            self.disk.last_write_back = self.sync_all().pop();
        }
        std::mem::take(&mut self.disk.changes)
    }

    /// Returns the number of sectors, names and lengths that this life has written.
    pub const fn change_count(&self) -> usize {
        self.disk.change_count
    }

    /// Returns the syncs that a writer must wait for, so that it cannot outrun the disk.
    pub fn pending_write_back(&self) -> BTreeSet<SyncId> {
        let Some(last) = self.disk.last_write_back else { return BTreeSet::new() };
        self.disk.syncs.range(..=last).map(|(number, _)| *number).collect()
    }

    /// Begins the syncs that make a file or a folder durable. The level says which names they cover.
    pub fn sync(&mut self, file: FileId) -> Vec<SyncId> {
        if self.inode(file).attributes.kind != Kind::Regular {
            return self.sync_folder(file);
        }
        let path = self.subject(file);
        let mut syncs = vec![self.disk.begin_sync(file.volume(), Arc::clone(&path), false)];
        if self.sync_must_cover_name(file) {
            syncs.push(self.disk.begin_sync(NAMES_VOLUME, path, true));
        }
        if self.inode(file).edited_at >= self.disk.names_synced_on_linux {
            self.note_names_on_linux(syncs[0]);
        }
        syncs
    }

    fn sync_must_cover_name(&self, file: FileId) -> bool {
        let inode = self.inode(file);
        self.level == Level::Linux
            && inode.is_in_journal
            && inode.edited_at >= self.disk.journal_durable_before
    }

    fn note_names_on_linux(&mut self, sync: SyncId) {
        if let Some((_, batch)) = self.disk.syncs.get_mut(&sync) {
            batch.names_on_linux = self.last_serial + 1;
        }
    }

    fn sync_folder(&mut self, folder: FileId) -> Vec<SyncId> {
        let path = self.subject(folder);
        if self.level.orders_names() {
            return vec![self.disk.begin_sync(NAMES_VOLUME, path, false)];
        }
        let mut volumes = std::mem::take(&mut self.inode_mut(folder).other_volumes);
        volumes.retain(|volume| self.disk.is_busy(*volume));
        self.inode_mut(folder).other_volumes.clone_from(&volumes);
        volumes.insert(folder.volume());
        // After a failed sync, only a checkpoint has some of the names.
        if self.journal.checkpoint >= Some(self.disk.journal_durable_before) {
            self.write_checkpoint();
            volumes.insert(NAMES_VOLUME);
        }
        let mut syncs = Vec::new();
        for volume in volumes {
            syncs.push(self.disk.begin_sync(volume, Arc::clone(&path), false));
        }
        self.note_names_on_linux(syncs[0]);
        syncs
    }

    /// Begins the syncs that make these bytes of a file durable. If its length or its name may not be durable yet, they cover the
    /// whole file.
    pub fn sync_range(&mut self, file: FileId, range: Range<u64>) -> Vec<SyncId> {
        let inode = self.inode(file);
        let numbers = sectors_of(&range);
        let is_outside = |(_, record): &(DiskPlace, Record)| match &record.body {
            Body::Data { file: own, changed, .. } => {
                *own == file && !numbers.contains(&(changed.start / SECTOR_BYTES))
            }
            _ => false,
        };
        let unsynced = self.disk.unsynced.get(&file.volume());
        if inode.links == 0
            || inode.attributes.kind != Kind::Regular
            || inode.synced_through < Some(inode.length_at)
            || self.sync_must_cover_name(file)
            || !unsynced.is_some_and(|batch| batch.sectors.iter().any(is_outside))
        {
            return self.sync(file);
        }
        let path = self.subject(file);
        let sectors = inode.content.sectors.range(numbers);
        let copies: Vec<_> = sectors.map(|(number, sector)| (*number, sector.clone())).collect();
        for (number, sector) in copies {
            let start = number * SECTOR_BYTES;
            let bytes = start..start + sector.bytes.len() as u64;
            self.record_sector(file, RANGE_VOLUME, sector, bytes, false, Arc::clone(&path));
        }
        vec![self.disk.begin_sync(RANGE_VOLUME, path, false)]
    }

    /// Begins the syncs that make everything durable, and returns them with those that are already under way.
    pub fn sync_all(&mut self) -> Vec<SyncId> {
        // The garbage of removed files waits for this volume, and needs all changes of names to be durable.
        if !self.level.orders_names() && self.disk.unsynced.contains_key(&NAMES_VOLUME) {
            self.write_checkpoint();
        }
        self.disk.written_back_count = self.disk.change_count;
        while let Some(volume) = self.disk.unsynced.keys().next() {
            self.disk.begin_sync(*volume, "".into(), false);
        }
        self.disk.syncs.keys().copied().collect()
    }

    /// Takes the disk's result of a sync, and returns the error that the sync has for its caller.
    pub fn end_sync(&mut self, sync: SyncId, error: Option<DiskError>) -> Option<DiskError> {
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
        self.disk.names_synced_on_linux = self.disk.names_synced_on_linux.max(batch.names_on_linux);
        for file in batch.files {
            if volume == file.volume()
                && let Some(inode) = self.inodes.get_mut(&file)
            {
                inode.synced_through = inode.synced_through.max(Some(batch.last_serial));
            }
        }
        for (volume, slots) in batch.garbage {
            if self.disk.uses_range_volume && slots.start < names_slot(0) {
                self.disk.erase(RANGE_VOLUME, slots.clone());
            }
            self.disk.erase(volume, slots);
        }
        None
    }

    /// Writes the names or lengths again that a failed sync may have lost, because later records build on them. As on Linux,
    /// the data is not written again.
    fn repair(&mut self, volume: u8, batch: Batch, error: DiskError) {
        if self.journal.volumes.contains(&volume) {
            self.write_checkpoint();
        }
        self.disk.unwritten.extend(batch.sectors);
        for file in batch.files {
            let Some(inode) = self.inodes.get_mut(&file) else { continue };
            inode.error = Some(error);
            inode.failed_sync_count += 1;
            let length = inode.content.length;
            if self.write_length(file, length, false).is_err() {
                self.inode_mut(file).error = Some(DiskError::Full);
            }
        }
        self.disk.unsynced.entry(volume).or_default().garbage.extend(batch.garbage);
    }

    /// Returns the error, once, if any sync has failed to make changes of this file durable.
    pub fn take_error(&mut self, file: FileId) -> Option<DiskError> {
        self.inodes.get_mut(&file)?.error.take()
    }
}
