//! The changes that are on their way to the disk, and the syncs that make them durable.

use crate::files::content::{BLOCK_BYTES, sectors_of};
use crate::files::records::{
    Body, DiskChange, FileId, Group, Kind, NAMES_VOLUME, RANGE_VOLUME, Record, SECTOR_BYTES,
    SyncId, Ticket, names_slot,
};
use crate::files::{Inode, Level, MAX_FILE_BYTES, Store};
use interregnum_core::{DiskError, DiskPlace, DiskSlot, Volume};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// After this many changes, all volumes are synced, as Linux writes back when much is unsynced. This bounds the memory of the
/// simulated disk. They hold at most 64 MiB.
pub(crate) const WRITE_BACK_CHANGES: usize = 1 << 17;

#[derive(Default)]
pub(crate) struct Disk {
    changes: Vec<DiskChange>,
    /// True if two of these changes hold one write to one page, because its sectors have no consecutive slots.
    splits_page: bool,
    /// True if the owner of the store follows [`Ticket::covers`]. Otherwise each sync covers its whole volume.
    pub(crate) separates_files: bool,
    /// The changes for which no sync has begun.
    unsynced: BTreeMap<Group, Batch>,
    /// The syncs that are under way, each with its volume.
    syncs: BTreeMap<SyncId, (u8, Batch)>,
    sync_count: u64,
    change_count: usize,
    /// The value of `change_count` when all volumes were last synced.
    written_back_count: usize,
    /// The latest sync that the store has begun by itself.
    last_write_back: Option<SyncId>,
    /// For each file, the latest serial number at its latest `fsync`. It is kept where that call does not cover the name.
    pub(crate) synced_files: BTreeMap<FileId, u64>,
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
    /// The serial numbers of the changes of names of which it has copies.
    copied_names: Vec<u64>,
    /// The entry for [`Disk::synced_files`] once the sync is complete.
    synced_file: Option<(FileId, u64)>,
    /// The slots that no recovery needs once these changes are durable, each after its volume.
    garbage: Vec<(u8, Range<DiskSlot>)>,
    /// The error of another sync of the volume that has failed in the meantime.
    error: Option<DiskError>,
}

impl Batch {
    fn add(&mut self, other: Self) {
        self.files.extend(other.files);
        self.sectors.extend(other.sectors);
        self.last_serial = self.last_serial.max(other.last_serial);
        self.copied_names.extend(other.copied_names);
        self.garbage.extend(other.garbage);
    }
}

impl Record {
    /// Returns true if its bytes follow those with which a change ends.
    fn continues(&self, change: &DiskChange) -> bool {
        let DiskChange::Write(_, records) = change else { return false };
        let Some(last) = records.last().filter(|last| last.file() == self.file()) else {
            return false;
        };
        match (&last.body, &self.body) {
            (Body::Data { changed: earlier, .. }, Body::Data { changed, .. }) => {
                earlier.end == changed.start
            }
            _ => false,
        }
    }
}

impl Disk {
    fn group(&self, volume: u8, file: Option<FileId>) -> Group {
        Group { volume, file: if self.separates_files { file } else { None } }
    }

    pub(crate) fn group_of(&self, file: FileId) -> Group {
        self.group(file.volume(), Some(file))
    }

    pub(crate) fn write(&mut self, volume: u8, slot: DiskSlot, record: Record) {
        self.change_count += 1;
        let place = DiskPlace { volume: Volume::Local(volume), slot };
        // A crash can fall between two changes. So it can cut a write short at a block, as `SIGKILL` does on Linux.
        let mut continues_block = false;
        let batch = self.batch_with(volume, record.file(), record.serial);
        match &record.body {
            Body::Data { changed, .. } => {
                batch.sectors.push((place, record.clone()));
                self.unwritten.remove(&place);
                continues_block = !changed.start.is_multiple_of(BLOCK_BYTES);
            }
            Body::NameCopies(records) => {
                batch.copied_names.extend(records.iter().map(|it| it.serial))
            }
            Body::Names { .. } | Body::Length { .. } => {}
        }
        match self.changes.last_mut() {
            Some(DiskChange::Write(first, records))
                if continues_block && first.offset(records.len() as u64) == place =>
            {
                records.push(record);
            }
            previous => {
                self.splits_page |=
                    continues_block && previous.is_some_and(|it| record.continues(it));
                self.changes.push(DiskChange::Write(place, vec![record]));
            }
        }
    }

    pub(crate) fn mark_unsynced(&mut self, volume: u8, record: &Record) {
        self.batch_with(volume, record.file(), record.serial);
    }

    /// Notes an unsynced change, and returns its batch.
    fn batch_with(&mut self, volume: u8, file: Option<FileId>, serial: u64) -> &mut Batch {
        self.uses_range_volume |= volume == RANGE_VOLUME && file.is_some();
        let batch = self.unsynced.entry(self.group(volume, file)).or_default();
        batch.files.extend(file);
        batch.last_serial = batch.last_serial.max(serial);
        batch
    }

    /// Erases slots of `volume` when all changes that the group `awaited` has now are durable.
    pub(crate) fn erase_after_sync(&mut self, awaited: Group, volume: u8, slots: Range<DiskSlot>) {
        self.unsynced.entry(awaited).or_default().garbage.push((volume, slots));
    }

    /// Returns true if the volume may have changes of names that are not durable.
    fn is_busy(&self, volume: u8) -> bool {
        self.unsynced.contains_key(&Group { volume, file: None })
            || self.syncs.values().any(|sync| sync.0 == volume)
    }

    fn erase(&mut self, volume: u8, slots: Range<DiskSlot>) {
        self.batch_with(volume, None, 0);
        self.changes.push(DiskChange::Erase(Volume::Local(volume), slots));
    }

    pub(crate) fn sync_volume(&mut self, volume: u8, path: Arc<str>, is_for_name: bool) -> SyncId {
        let groups = Group { volume, file: None }..=Group { volume, file: Some(FileId(u64::MAX)) };
        let mut all = Batch::default();
        for (_, batch) in self.unsynced.extract_if(groups, |_, _| true) {
            all.add(batch);
        }
        let number = self.next_sync();
        self.begin_sync(volume, all, Ticket { number, path, is_for_name, group: None })
    }

    fn sync_group(&mut self, group: Group, path: Arc<str>) -> SyncId {
        let batch = self.unsynced.remove(&group).unwrap_or_default();
        let number = self.next_sync();
        let covered = if self.separates_files { Some(group) } else { None };
        let ticket = Ticket { number, path, is_for_name: false, group: covered };
        self.begin_sync(group.volume, batch, ticket)
    }

    const fn next_sync(&mut self) -> SyncId {
        self.sync_count += 1;
        SyncId(self.sync_count)
    }

    fn begin_sync(&mut self, volume: u8, batch: Batch, ticket: Ticket) -> SyncId {
        let number = ticket.number;
        self.syncs.insert(number, (volume, batch));
        self.changes.push(DiskChange::Sync(Volume::Local(volume), ticket));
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

    /// Returns true if a crash between two of the changes since the last call could tear a page, which `SIGKILL` cannot.
    #[doc(hidden)]
    pub fn take_split_page(&mut self) -> bool {
        std::mem::take(&mut self.disk.splits_page)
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

    /// Returns the name for an access that goes to the disk, and makes nothing durable.
    pub fn ticket_of_access(&mut self, file: FileId) -> Ticket {
        let path = self.subject(file);
        Ticket { number: self.disk.next_sync(), path, is_for_name: false, group: None }
    }

    /// Begins the syncs that make a file or a folder durable. The level says which names they cover.
    pub fn sync(&mut self, file: FileId) -> Vec<SyncId> {
        self.sync_range(file, 0..MAX_FILE_BYTES)
    }

    /// Begins the syncs that make these bytes of a file durable, as `O_SYNC` does. At the level Linux, they cover its name.
    pub fn sync_range(&mut self, file: FileId, range: Range<u64>) -> Vec<SyncId> {
        if self.inode(file).attributes.kind != Kind::Regular {
            return self.sync_folder(file);
        }
        let volume = file.volume();
        // Where names have no order, the changes of its attributes are on the volume of the file, but not in its group.
        let has_separate_attributes =
            !self.level.orders_names() && self.disk.separates_files && self.disk.is_busy(volume);
        let mut syncs = vec![self.sync_content(file, range)];
        if has_separate_attributes {
            syncs.push(self.disk.sync_group(Group { volume, file: None }, self.subject(file)));
        }
        if self.is_unsynced_edit(file, self.inode(file).edited_at) {
            syncs.push(self.sync_names_of(file));
        }
        if self.level != Level::Linux
            && let Some((_, batch)) = self.disk.syncs.get_mut(&syncs[0])
        {
            batch.synced_file = Some((file, self.last_serial));
        }
        syncs
    }

    /// Like [`Self::sync_range`], for `fdatasync` and `O_DSYNC`. They cover the name only if the file is new or has grown, because
    /// only then must the file system write its journal.
    pub fn sync_data(&mut self, file: FileId, range: Range<u64>) -> Vec<SyncId> {
        let inode = self.inode(file);
        if inode.attributes.kind != Kind::Regular
            || inode.has_unsynced_allocation()
            || self.is_unsynced_edit(file, inode.edit_before_allocation)
        {
            return self.sync_range(file, range);
        }
        vec![self.sync_content(file, range)]
    }

    fn sync_folder(&mut self, folder: FileId) -> Vec<SyncId> {
        if self.level.orders_names() {
            return vec![self.sync_names_of(folder)];
        }
        let path = self.subject(folder);
        let mut volumes = std::mem::take(&mut self.inode_mut(folder).other_volumes);
        volumes.retain(|volume| self.disk.is_busy(*volume));
        self.inode_mut(folder).other_volumes.clone_from(&volumes);
        volumes.insert(folder.volume());
        // After a failed sync, only a checkpoint has some of the names.
        if self.journal.checkpoint >= Some(self.journal.unsynced.durable_before) {
            self.write_checkpoint();
            volumes.insert(NAMES_VOLUME);
        }
        let mut syncs = Vec::new();
        for volume in volumes {
            syncs.push(self.disk.sync_group(Group { volume, file: None }, Arc::clone(&path)));
        }
        syncs
    }

    /// Begins the sync of these bytes. It covers the whole file if a copy of their sectors would not do.
    fn sync_content(&mut self, file: FileId, range: Range<u64>) -> SyncId {
        let inode = self.inode(file);
        let path = self.subject(file);
        let group = self.disk.group_of(file);
        // Linux writes whole blocks.
        let unit = if self.level == Level::Linux { BLOCK_BYTES } else { SECTOR_BYTES };
        let covered = range.start - range.start % unit..range.end.next_multiple_of(unit);
        let is_outside = |(_, record): &(DiskPlace, Record)| match &record.body {
            Body::Data { file: own, changed, .. } => {
                *own == file && !covered.contains(&changed.start)
            }
            _ => false,
        };
        let needs_length = inode.has_unsynced_allocation();
        let unsynced = self.disk.unsynced.get(&group);
        if inode.links == 0
            || inode.synced_through < Some(inode.resized_at)
            || (needs_length && range.end < inode.content.length)
            || !unsynced.is_some_and(|batch| batch.sectors.iter().any(is_outside))
        {
            return self.disk.sync_group(group, path);
        }
        let sectors = inode.content.sectors.range(sectors_of(&covered));
        let copies: Vec<_> = sectors.map(|(number, sector)| (*number, sector.clone())).collect();
        for (number, sector) in copies {
            let start = number * SECTOR_BYTES;
            let bytes = start..start + sector.bytes.len() as u64;
            self.record_sector(file, RANGE_VOLUME, sector, bytes, false, Arc::clone(&path));
        }
        if needs_length {
            self.record_length(file, RANGE_VOLUME, Arc::clone(&path));
        }
        self.disk.sync_volume(RANGE_VOLUME, path, false)
    }

    /// Begins the syncs that make everything durable, and returns them with those that are already under way.
    pub fn sync_all(&mut self) -> Vec<SyncId> {
        // The garbage of removed files waits for this volume, and needs all changes of names to be durable.
        if !self.level.orders_names() && self.disk.unsynced.contains_key(&Group::JOURNAL) {
            self.write_checkpoint();
        }
        self.disk.written_back_count = self.disk.change_count;
        while let Some(group) = self.disk.unsynced.keys().next() {
            self.disk.sync_volume(group.volume, "".into(), false);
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
            self.journal.unsynced.on_sync_of_journal(batch.last_serial);
        }
        self.journal.unsynced.on_sync_of_copies(&batch.copied_names);
        self.disk.synced_files.extend(batch.synced_file);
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
        if volume != RANGE_VOLUME && self.journal.volumes.contains(&volume) {
            self.write_checkpoint();
        }
        self.disk.unwritten.extend(batch.sectors);
        // The garbage of several files cannot wait for one sync. The next start collects it.
        if batch.files.len() <= 1 {
            let awaited = self.disk.group(volume, batch.files.first().copied());
            self.disk.unsynced.entry(awaited).or_default().garbage.extend(batch.garbage);
        }
        for file in batch.files {
            let Some(inode) = self.inodes.get_mut(&file) else { continue };
            inode.error = Some(error);
            inode.failed_sync_count += 1;
            let length = inode.content.length;
            self.write_length(file, length, false).expect("only a cut needs a new area");
        }
    }

    /// Returns the error, once, if any sync has failed to make changes of this file durable.
    pub fn take_error(&mut self, file: FileId) -> Option<DiskError> {
        self.inodes.get_mut(&file)?.error.take()
    }
}

impl Inode {
    pub(crate) const fn note_allocation(&mut self, serial: u64) {
        self.allocated_at = serial;
        self.edit_before_allocation = self.edited_at;
    }

    fn has_unsynced_allocation(&self) -> bool {
        self.synced_through < Some(self.allocated_at)
    }
}
