//! Builds the files of a life from the first files and the disk.

use super::names::Journal;
use super::records::{
    Area, Attributes, Body, COUNTER_BITS, Edit, FileId, Kind, MAX_LIVES, NAMES_VOLUME, Record,
    SECTOR_BYTES, Sector,
};
use super::syncs::Disk;
use super::{FIRST_TIME, Inode, Store, index, number_of};
use interregnum_core::{DiskImage, DiskPlace, DiskSlot, Life, SlotContent, Volume};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A serial number consists of the life, and of this many bits for a counter.
const SERIAL_BITS: u32 = 40;

/// The files that count as durable before the first life. The disk holds only the differences from them.
pub(crate) struct FirstFiles(Store);

/// The slots that are not empty. A damaged one has no record.
struct Slots<'r>(BTreeMap<DiskPlace, Option<&'r Record>>);

impl<'r> Slots<'r> {
    fn within(
        &self,
        volume: u8,
        slots: Range<DiskSlot>,
    ) -> impl Iterator<Item = (DiskSlot, Option<&'r Record>)> {
        let places = DiskPlace::local(volume, slots.start.0)..DiskPlace::local(volume, slots.end.0);
        self.0.range(places).map(|(place, record)| (place.slot, *record))
    }
}

impl FirstFiles {
    pub(crate) fn new() -> Self {
        let root =
            Inode { links: 1, ..Inode::new(FileId::ROOT, first_attributes(Kind::Folder, 0o755)) };
        Self(Store {
            now: FIRST_TIME,
            inodes: BTreeMap::from([(FileId::ROOT, root)]),
            name_count: 0,
            used_bytes: 0,
            last_area: Area(0),
            last_serial: 0,
            journal: Journal::default(),
            disk: Disk::default(),
        })
    }

    pub(crate) fn find(&self, folder: FileId, name: &[u8]) -> Option<FileId> {
        self.0.inode(folder).entries.get(name).copied()
    }

    /// Adds a file, unless its name is taken by one of the same kind. Returns `None` if it is taken by another kind.
    pub(crate) fn add(
        &mut self,
        folder: FileId,
        name: &[u8],
        kind: Kind,
        mode: u32,
    ) -> Option<FileId> {
        let store = &mut self.0;
        if let Some(file) = store.inode(folder).entries.get(name) {
            return (store.inode(*file).attributes.kind == kind).then_some(*file);
        }
        // The number depends on the path, so that the disk's records still fit if a later life has other first files.
        let mut file = FileId(number_of(folder.0, name) % (1 << COUNTER_BITS));
        while file < FileId::ROOT || store.exists(file) {
            file = FileId((file.0 + 1) % (1 << COUNTER_BITS));
        }
        store.inodes.insert(file, Inode::new(file, first_attributes(kind, mode)));
        store.apply(&Edit::Name { folder, name: name.into(), file: Some(file) }, 0);
        store.journal.first_names.push((folder, name.into()));
        Some(file)
    }

    pub(crate) fn fill(&mut self, file: FileId, bytes: &[u8]) {
        let content = &mut self.0.inode_mut(file).content;
        content.resize(0);
        for part in bytes.chunks(index(SECTOR_BYTES)) {
            content.write_sector(content.length, part);
        }
    }

    /// Applies the disk. Damaged sectors become noise, which `seed` chooses.
    ///
    /// `latest` holds the last writes of the previous life. Those that have not reached the disk are made now.
    pub(crate) fn recover(
        self,
        image: &DiskImage<Record>,
        latest: &[(DiskPlace, Record)],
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
        let slots = store.read_slots(image, latest);
        store.replay_journal(&slots);
        store.drop_unreachable();
        store.read_contents(&slots, seed);
        Ok(store)
    }
}

const fn first_attributes(kind: Kind, mode: u32) -> Attributes {
    Attributes { kind, mode, modified: FIRST_TIME, accessed: FIRST_TIME }
}

const fn file_of(record: &Record) -> Option<FileId> {
    match record.body {
        Body::Names { .. } => None,
        Body::Length { file, .. } | Body::Data { file, .. } => Some(file),
    }
}

impl Store {
    fn read_slots<'r>(
        &mut self,
        image: &'r DiskImage<Record>,
        latest: &'r [(DiskPlace, Record)],
    ) -> Slots<'r> {
        let mut slots = BTreeMap::new();
        let mut newest = 0;
        for (place, content) in image.iter() {
            match content {
                SlotContent::Intact { home, record } if *home == place => {
                    newest = newest.max(record.serial);
                    slots.insert(place, Some(record));
                    // After a crash, any record may still be unsynced.
                    let file = file_of(record);
                    self.disk.mark_unsynced(
                        file.map_or(NAMES_VOLUME, FileId::volume),
                        file,
                        record.serial,
                    );
                }
                _ => {
                    slots.insert(place, None);
                }
            }
        }
        for (place, record) in latest {
            if record.serial > newest {
                slots.insert(*place, Some(record));
                self.disk.write(file_of(record), place.slot, record.clone());
            }
        }
        Slots(slots)
    }

    fn replay_journal(&mut self, slots: &Slots<'_>) {
        let mut chain = Vec::new();
        for (_, record) in slots.within(NAMES_VOLUME, DiskSlot(0)..DiskSlot(u64::MAX)) {
            let Some(record @ Record { body: Body::Names { previous, edits }, .. }) = record else {
                continue;
            };
            if previous.is_none() {
                chain.clear();
            } else if *previous != self.journal.last {
                continue;
            }
            chain.push((record, edits));
            self.journal.last = Some(record.serial);
        }
        self.journal.record_count = chain.len();
        if let Some((first, _)) = chain.first() {
            self.disk.erase_after_sync(
                NAMES_VOLUME,
                NAMES_VOLUME,
                DiskSlot(0)..DiskSlot(first.serial),
            );
        }
        for (record, edits) in chain {
            self.now = record.time;
            for edit in edits.iter() {
                self.apply(edit, record.serial);
            }
        }
    }

    /// Keeps the files to which a path leads, and counts their names anew.
    fn drop_unreachable(&mut self) {
        let mut all = std::mem::take(&mut self.inodes);
        self.inodes.extend(all.remove_entry(&FileId::ROOT));
        self.name_count = 0;
        let mut unvisited = vec![FileId::ROOT];
        while let Some(folder) = unvisited.pop() {
            for (name, file) in self.inode(folder).entries.clone() {
                if let Some(inode) = all.remove(&file) {
                    self.inodes.insert(file, Inode { links: 0, parent: folder, name, ..inode });
                    unvisited.push(file);
                } else if self.inode(file).attributes.kind == Kind::Folder {
                    // Other first files have given a renamed folder a second name.
                    self.inode_mut(folder).entries.remove(&name);
                    continue;
                }
                self.inode_mut(file).links += 1;
                self.name_count += 1;
            }
        }
    }

    fn read_contents(&mut self, slots: &Slots<'_>, seed: u64) {
        // Later records of a length have higher slots.
        let mut lengths = BTreeMap::new();
        for (place, record) in &slots.0 {
            if let Some(record @ Record { body: Body::Length { file, .. }, .. }) = record {
                lengths.insert(*file, (Area::of(place.slot), *record));
            }
        }
        let mut rng = SeededRng::new(seed, RandomSource::Workload);
        let mut needed = BTreeSet::new();
        let mut cut = Vec::new();
        for (file, inode) in &mut self.inodes {
            if inode.attributes.kind != Kind::Regular {
                continue;
            }
            if inode.read_content(*file, lengths.get(file).copied(), slots, &mut rng) {
                cut.push(*file);
            }
            self.used_bytes += inode.content.used_bytes();
            needed.extend(inode.layers.iter().map(|layer| layer.area).chain(inode.length_area));
        }
        self.collect_garbage(slots, needed);
        // The ignored sectors would come back when the file grows.
        for file in cut {
            let inode = self.inode(file);
            let length = inode.content.length;
            self.now = inode.attributes.modified;
            self.write_length(file, length, true).expect("a life has more areas than files");
        }
    }

    fn collect_garbage(&mut self, slots: &Slots<'_>, mut handled: BTreeSet<Area>) {
        for (place, record) in &slots.0 {
            let Some(file) = record.and_then(file_of) else { continue };
            let Volume::Local(volume) = place.volume else { continue };
            let area = Area::of(place.slot);
            if handled.insert(area) {
                let awaited = if self.exists(file) { volume } else { NAMES_VOLUME };
                self.disk.erase_after_sync(awaited, volume, area.slots());
            }
        }
    }
}

impl Inode {
    /// Returns true if the disk has sectors beyond the length that has survived.
    fn read_content(
        &mut self,
        file: FileId,
        length_record: Option<(Area, &Record)>,
        slots: &Slots<'_>,
        rng: &mut SeededRng,
    ) -> bool {
        let mut length = self.content.length;
        let mut newest = None;
        if let Some((area, record)) = length_record
            && let Body::Length { length: recorded, layers, .. } = &record.body
        {
            length = *recorded;
            self.layers = layers.to_vec();
            self.length_area = Some(area);
            newest = Some((record.serial, record.time));
        }
        for layer in &self.layers {
            // The first layer of a first file lies on top of its first content.
            if layer.area != Area(file.0) {
                self.content.resize(layer.first_sector * SECTOR_BYTES);
            }
            if let Some(stump) = &layer.stump {
                self.content.sectors.insert(layer.first_sector, stump.clone());
            }
            let sectors = layer.area.sectors_from(0);
            for (slot, record) in slots.within(file.volume(), sectors.clone()) {
                let number = slot.0 - sectors.start.0;
                let sector = match record {
                    Some(Record { serial, time, body: Body::Data { sector, .. }, .. }) => {
                        newest = newest.max(Some((*serial, *time)));
                        sector.clone()
                    }
                    _ => noise(number, rng),
                };
                self.content.sectors.insert(number, sector);
            }
        }
        if let Some((serial, time)) = newest
            && serial > self.attributes_at
        {
            self.attributes.modified = time;
        }
        let mut end = 0;
        for (number, sector) in &self.content.sectors {
            end = number * SECTOR_BYTES + sector.bytes.len() as u64;
            if sector.follows <= length {
                length = length.max(end);
            }
        }
        self.content.resize(length);
        end > length
    }
}

fn noise(number: u64, rng: &mut SeededRng) -> Sector {
    let bytes = (0..SECTOR_BYTES / 8).flat_map(|_| rng.word().to_le_bytes()).collect();
    Sector { bytes, follows: number * SECTOR_BYTES }
}
