//! Builds the files of a life from the first files and the disk.

use crate::files::names::Journal;
use crate::files::records::{
    Area, Attributes, Body, COUNTER_BITS, Edit, FileId, Group, Kind, MAX_LIVES, NameChange,
    RANGE_VOLUME, Record, SECTOR_BYTES,
};
use crate::files::syncs::Disk;
use crate::files::{FIRST_TIME, Inode, Level, Store, index, number_of};
use interregnum_core::{DiskError, DiskImage, DiskPlace, DiskSlot, Life, SlotContent, Volume};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A serial number consists of the life, and of this many bits for a counter.
const SERIAL_BITS: u32 = 40;

/// The files that count as durable before the first life. The disk holds only the differences from them.
pub struct FirstFiles(pub(crate) Store);

/// What the real kernel would keep when all processes of a node crash, but the simulated disk does not have.
#[derive(Clone, Default)]
pub struct Cache {
    /// The last writes of a life. The next life makes those that have not reached the disk.
    pub latest_writes: Vec<(DiskPlace, Record)>,
    unwritten: BTreeMap<DiskPlace, Record>,
    /// The errors of syncs that no program has been told of.
    errors: Vec<(FileId, DiskError)>,
    synced_files: BTreeMap<FileId, u64>,
    /// The first serial number of the life that has crashed.
    first_serial: Option<u64>,
    /// The regular files that the recovery keeps even if no path leads to them.
    compared_files: BTreeSet<FileId>,
}

impl Cache {
    /// Returns the cache for an owner that cannot tell a crash from a power failure. The last write on the disk keeps its length,
    /// which both allow.
    pub fn of_unknown_crash() -> Self {
        Self { first_serial: Some(0), ..Self::default() }
    }

    /// Returns the cache with which to recover the first store of [`losses`](crate::files::losses). A power failure can bring back a
    /// removed file without all its data, so that store keeps each file which `after` has.
    #[must_use]
    pub fn for_comparison_with(&self, after: &Store) -> Self {
        let regular = after.inodes.iter().filter(|(_, it)| it.attributes.kind == Kind::Regular);
        Self { compared_files: regular.map(|(file, _)| *file).collect(), ..self.clone() }
    }
}

/// The content of a slot that is not empty.
#[derive(Clone, Copy)]
pub(crate) enum Found<'r> {
    Record(&'r Record),
    /// A record that only the cache has, because its sync has failed.
    Unwritten(&'r Record),
    Damaged,
    Unreadable,
}

impl<'r> Found<'r> {
    pub(crate) const fn record(self) -> Option<&'r Record> {
        match self {
            Self::Record(record) | Self::Unwritten(record) => Some(record),
            Self::Damaged | Self::Unreadable => None,
        }
    }
}

#[derive(Default)]
pub(crate) struct Slots<'r> {
    /// The slots that are not empty, by their volumes. The copy of a sector stands in the place of its original.
    found: BTreeMap<(u8, DiskSlot), Found<'r>>,
    /// A crash may have fallen between a write and the record of its length. This is the file and the end of that write.
    pub(crate) last_write: Option<(FileId, u64)>,
}

impl<'r> Slots<'r> {
    pub(crate) fn within(
        &self,
        volume: u8,
        slots: Range<DiskSlot>,
    ) -> impl Iterator<Item = (DiskSlot, Found<'r>)> {
        self.found
            .range((volume, slots.start)..(volume, slots.end))
            .map(|(place, found)| (place.1, *found))
    }

    /// Returns each record after its volume and its slot.
    pub(crate) fn records(&self) -> impl Iterator<Item = (u8, DiskSlot, &'r Record)> {
        self.found
            .iter()
            .filter_map(|((volume, slot), found)| Some((*volume, *slot, found.record()?)))
    }

    /// Returns false if the slot already has a record that is at least as new. A copy does not repair a damaged slot.
    fn add(&mut self, place: DiskPlace, found: Found<'r>) -> bool {
        let file = found.record().and_then(Record::file);
        let key = (file.map_or(volume_of(place), FileId::volume), place.slot);
        let serial_of = |found: &Found<'_>| found.record().map(|record| record.serial);
        let is_copy = volume_of(place) == RANGE_VOLUME;
        let is_newer = match self.found.get(&key) {
            Some(Found::Damaged | Found::Unreadable) => !is_copy,
            Some(old) => serial_of(old) < serial_of(&found),
            None => true,
        };
        if is_newer {
            self.found.insert(key, found);
        }
        is_newer
    }
}

fn volume_of(place: DiskPlace) -> u8 {
    let Volume::Local(volume) = place.volume else { unreachable!("files use no shared disk") };
    volume
}

impl FirstFiles {
    /// Begins with an empty root folder. All lives of a node must have the same level.
    pub fn new(level: Level) -> Self {
        let root =
            Inode { links: 1, ..Inode::new(FileId::ROOT, first_attributes(Kind::Folder, 0o755)) };
        Self(Store {
            level,
            now: FIRST_TIME,
            is_full: false,
            has_damage: false,
            inodes: BTreeMap::from([(FileId::ROOT, root)]),
            name_count: 0,
            used_bytes: 0,
            last_area: Area(0),
            last_serial: 0,
            listing_seed: 0,
            free_numbers: BTreeMap::new(),
            journal: Journal::default(),
            disk: Disk::default(),
        })
    }

    /// Like [`Self::new`], for an owner whose syncs follow [`Ticket::covers`](crate::files::Ticket::covers). The seed chooses the order
    /// of the names in folders.
    pub fn with_separate_syncs(level: Level, listing_seed: u64) -> Self {
        let mut files = Self::new(level);
        files.0.disk.separates_files = true;
        files.0.listing_seed = listing_seed;
        files
    }

    /// Returns the files so far.
    pub const fn store(&self) -> &Store {
        &self.0
    }

    /// Returns the file with this name in a folder.
    pub fn find(&self, folder: FileId, name: &[u8]) -> Option<FileId> {
        self.0.inode(folder).entries.get(name).copied()
    }

    /// Adds a file, unless its name is taken by one of the same kind. Returns `None` if it is taken by another kind.
    pub fn add(&mut self, folder: FileId, name: &[u8], kind: Kind, mode: u32) -> Option<FileId> {
        let store = &mut self.0;
        if let Some(file) = store.inode(folder).entries.get(name) {
            return (store.inode(*file).attributes.kind == kind).then_some(*file);
        }
        Some(store.add_first_name(folder, name, kind, mode))
    }

    /// Sets the permissions of a file.
    pub fn set_mode(&mut self, file: FileId, mode: u32) {
        self.0.inode_mut(file).attributes.mode = mode;
    }

    /// Sets the number of the inode that programs see.
    pub fn set_number(&mut self, file: FileId, number: u64) {
        self.0.inode_mut(file).details.number = number;
    }

    /// Sets the content of a regular file.
    pub fn fill(&mut self, file: FileId, bytes: &[u8]) {
        self.0.fill(file, bytes);
    }

    /// Applies the disk. Damaged sectors become noise, which `seed` chooses.
    ///
    /// # Errors
    /// Fails after thousands of lives. The text continues the name of the node.
    pub fn recover(
        self,
        image: &DiskImage<Record>,
        cache: &Cache,
        life: Life,
        seed: u64,
    ) -> Result<Store, String> {
        let mut store = self.0;
        // The first files have the numbers of life 0.
        let era = u64::from(life.0) + 1;
        if era >= MAX_LIVES {
            return Err(format!("has started {} times, which is the limit for its files", life.0));
        }
        store.last_area = Area(era << COUNTER_BITS);
        store.last_serial = era << SERIAL_BITS;
        let slots = store.read_slots(image, cache);
        store.replay_journal(&slots);
        let has_dropped_name = store.drop_unreachable(&cache.compared_files);
        store.separate_numbers();
        store.read_contents(&slots, seed);
        if has_dropped_name {
            // Otherwise the name could come back in a later life.
            store.write_checkpoint();
        }
        for (file, error) in &cache.errors {
            if let Some(inode) = store.inodes.get_mut(file) {
                inode.error = Some(*error);
            }
        }
        Ok(store)
    }
}

const fn first_attributes(kind: Kind, mode: u32) -> Attributes {
    Attributes { kind, mode, modified: FIRST_TIME, accessed: FIRST_TIME }
}

impl Store {
    /// Adds a file under a free name, as if it had been one of the [`FirstFiles`]. The disk does not learn of that, so all later
    /// lives must have it among their first files, in the same order. The folder must be a first file, too.
    pub fn add_first_file(
        &mut self,
        folder: FileId,
        name: &[u8],
        kind: Kind,
        mode: u32,
        number: u64,
        bytes: &[u8],
    ) -> FileId {
        let modified = self.inode(folder).attributes.modified;
        let changed = self.inode(folder).details.changed;
        let file = self.add_first_name(folder, name, kind, mode);
        self.inode_mut(folder).attributes.modified = modified;
        self.inode_mut(folder).details.changed = changed;
        self.fill(file, bytes);
        let inode = self.inode_mut(file);
        inode.details.changed = FIRST_TIME;
        inode.details.number = number;
        inode.appended_from = inode.content.length;
        self.used_bytes += self.inode(file).content.used_bytes();
        file
    }

    fn add_first_name(&mut self, folder: FileId, name: &[u8], kind: Kind, mode: u32) -> FileId {
        // The number depends on the path, so that the disk's records still fit if a later life has other first files.
        let mut file = FileId(number_of(folder.0, name) % (1 << COUNTER_BITS));
        while file < FileId::ROOT || self.exists(file) || !self.journal.first_files.insert(file) {
            file = FileId((file.0 + 1) % (1 << COUNTER_BITS));
        }
        self.inodes.insert(file, Inode::new(file, first_attributes(kind, mode)));
        self.apply(&Edit::Name { folder, name: name.into(), file: Some(file) }, 0);
        self.journal.first_names.push((folder, name.into()));
        file
    }

    fn fill(&mut self, file: FileId, bytes: &[u8]) {
        let content = &mut self.inode_mut(file).content;
        content.resize(0);
        for part in bytes.chunks(index(SECTOR_BYTES)) {
            content.write_sector(content.length, part);
        }
    }

    /// Returns what the next life needs unless the power fails. The caller adds the latest writes.
    pub fn cache(&self) -> Cache {
        Cache {
            latest_writes: Vec::new(),
            unwritten: self.disk.unwritten.clone(),
            errors: self
                .inodes
                .iter()
                .filter_map(|(file, inode)| Some((*file, inode.error?)))
                .collect(),
            synced_files: self.disk.synced_files.clone(),
            first_serial: Some(self.last_serial >> SERIAL_BITS << SERIAL_BITS),
            compared_files: BTreeSet::new(),
        }
    }

    fn read_slots<'r>(&mut self, image: &'r DiskImage<Record>, cache: &'r Cache) -> Slots<'r> {
        let mut slots = Slots::default();
        let mut newest = None::<&Record>;
        for (place, content) in image.iter() {
            let found = match content {
                SlotContent::Intact { home, record } if *home == place => {
                    if newest.is_none_or(|newest| newest.serial < record.serial) {
                        newest = Some(record);
                    }
                    // After a crash, any record may still be unsynced.
                    self.disk.mark_unsynced(volume_of(place), record);
                    Found::Record(record)
                }
                SlotContent::Unreadable => Found::Unreadable,
                _ => Found::Damaged,
            };
            slots.add(place, found);
        }
        for (place, record) in &cache.unwritten {
            if slots.add(*place, Found::Unwritten(record)) {
                self.disk.unwritten.insert(*place, record.clone());
            }
        }
        for (place, record) in &cache.latest_writes {
            if newest.is_none_or(|newest| newest.serial < record.serial) {
                slots.add(*place, Found::Record(record));
                self.disk.write(volume_of(*place), place.slot, record.clone());
            }
        }
        if let Some(Record { serial, body: Body::Data { file, changed, .. }, .. }) = newest
            && cache.first_serial.is_some_and(|first| first <= *serial)
            && cache.latest_writes.is_empty()
        {
            slots.last_write = Some((*file, changed.end));
        }
        self.disk.synced_files.clone_from(&cache.synced_files);
        slots
    }

    fn replay_journal(&mut self, slots: &Slots<'_>) {
        let mut records: Vec<_> = slots.records().filter(|(.., it)| it.file().is_none()).collect();
        records.sort_by_key(|(.., record)| record.serial);
        let mut accepted = BTreeMap::new();
        let mut checkpoint = None;
        for (volume, _, record) in records {
            self.journal.volumes.insert(volume);
            match &record.body {
                Body::Names { change: NameChange::Checkpoint, .. } => {
                    checkpoint = Some(record.serial)
                }
                Body::Names { previous, .. } => {
                    if self.level.orders_names() && *previous != self.journal.last {
                        continue;
                    }
                }
                Body::NameCopies(copies) => {
                    accepted.extend(copies.iter().map(|copy| (copy.serial, (volume, copy))));
                    continue;
                }
                Body::Length { .. } | Body::Data { .. } => continue,
            }
            accepted.insert(record.serial, (volume, record));
            self.journal.last = Some(record.serial);
        }
        // After a crash, any record of the journal may still be unsynced.
        if let Some(serial) = self.journal.last {
            self.journal.unsynced.forget_through(serial);
        }
        if let Some(serial) = checkpoint {
            self.erase_before_checkpoint(serial);
        }
        for (serial, (volume, record)) in accepted {
            self.journal.replayed.push(record.clone());
            if let Body::Names { edits, .. } = &record.body
                && Some(serial) >= checkpoint
            {
                self.journal.record_count += 1;
                self.now = record.time;
                for edit in edits.iter() {
                    self.apply(edit, serial);
                }
                if !self.level.orders_names() {
                    self.note_volume(volume, edits);
                }
            }
        }
    }

    /// Where names have no order, a lost removal can bring back a file whose number another file has got.
    fn separate_numbers(&mut self) {
        let mut taken = BTreeSet::new();
        for (file, inode) in &mut self.inodes {
            if !taken.insert(inode.details.number) {
                inode.details.number = file.0;
                taken.insert(file.0);
            }
        }
    }

    /// Keeps the files to which a path leads, and counts their names anew. Returns true if a folder had two names.
    fn drop_unreachable(&mut self, exceptions: &BTreeSet<FileId>) -> bool {
        let mut has_dropped_name = false;
        let mut all = std::mem::take(&mut self.inodes);
        self.inodes.extend(all.remove_entry(&FileId::ROOT));
        self.name_count = 0;
        // Faults find a file with several names by the same one in each life.
        let mut shown_names = BTreeMap::new();
        let mut unvisited = vec![FileId::ROOT];
        while let Some(folder) = unvisited.pop() {
            for (name, file) in self.inode(folder).entries.clone() {
                if let Some(inode) = all.remove(&file) {
                    shown_names.insert(file, (inode.parent, inode.name.clone()));
                    self.inodes
                        .insert(file, Inode { links: 0, further_names: Vec::new(), ..inode });
                    unvisited.push(file);
                } else if self.inode(file).attributes.kind == Kind::Folder {
                    // Other first files or a lost rename have given a folder a second name.
                    let position = self.position_of(&name);
                    self.inode_mut(folder).listing.remove(&position);
                    self.inode_mut(folder).entries.remove(&name);
                    has_dropped_name = true;
                    continue;
                }
                let is_shown =
                    shown_names.get(&file).is_some_and(|it| it.0 == folder && it.1 == name);
                let inode = self.inode_mut(file);
                inode.add_name(folder, name);
                if is_shown && let Some(last) = inode.further_names.last_mut() {
                    std::mem::swap(&mut inode.parent, &mut last.0);
                    std::mem::swap(&mut inode.name, &mut last.1);
                }
                self.name_count += 1;
            }
        }
        self.inodes.extend(all.into_iter().filter(|(file, _)| exceptions.contains(file)));
        has_dropped_name
    }

    /// Erases the areas that no file needs.
    pub(crate) fn collect_garbage(&mut self, slots: &Slots<'_>) {
        let mut handled = BTreeSet::new();
        for (file, inode) in &self.inodes {
            handled.insert(Area(file.0));
            handled.extend(inode.layers.iter().map(|layer| layer.area));
        }
        for (volume, slot, record) in slots.records() {
            let Some(file) = record.file() else { continue };
            let area = Area::of(slot);
            if handled.insert(area) {
                let awaited =
                    if self.exists(file) { self.disk.group_of(file) } else { Group::JOURNAL };
                self.disk.erase_after_sync(awaited, volume, area.slots());
            }
        }
    }
}
