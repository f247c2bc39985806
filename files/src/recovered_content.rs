//! Builds the content of each file from the records that the disk has kept.

use crate::content::sectors_of;
use crate::records::{Area, Body, FileId, Kind, Record, SECTOR_BYTES, Sector, Source};
use crate::recovery::{Found, Slots};
use crate::{Content, Inode, Level, Store, index};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::collections::BTreeMap;

impl Store {
    pub(crate) fn read_contents(&mut self, slots: &Slots<'_>, seed: u64) {
        // Later records of a length have higher slots.
        let mut lengths = BTreeMap::new();
        for (_, slot, record) in slots.records() {
            if let Body::Length { file, .. } = record.body {
                lengths.insert(file, (Area::of(slot), record));
            }
        }
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut cut = Vec::new();
        let mut gaps = Vec::new();
        for (file, inode) in &mut self.inodes {
            if inode.attributes.kind != Kind::Regular {
                continue;
            }
            let length_record = lengths.get(file).copied();
            let synced_through = inode.read_records(*file, length_record, slots, &mut rng);
            let mut length = inode.recorded_length;
            if self.level.orders_appends() {
                length = inode.length_after_appends(synced_through);
            }
            let last = inode.content.sectors.last_key_value();
            let end = last.map_or(0, |(number, it)| number * SECTOR_BYTES + it.bytes.len() as u64);
            self.has_damage |= inode.content.is_damaged(0..length);
            inode.content.resize(length);
            if end > length {
                cut.push(*file);
            }
            if self.level == Level::Posix
                && let Some((_, record)) = length_record
            {
                gaps.extend(
                    inode.fill_gaps(record.serial).into_iter().map(|number| (*file, number)),
                );
            }
            inode.appended_from = length;
            self.used_bytes += inode.content.used_bytes();
        }
        self.collect_garbage(slots);
        for (file, number) in gaps {
            self.record_gap(file, number);
        }
        // The ignored sectors would come back when the file grows.
        for file in cut {
            let inode = self.inode(file);
            let length = inode.content.length;
            self.now = inode.attributes.modified;
            self.write_length(file, length, true).expect("a life has more areas than files");
        }
    }

    /// Writes a sector that the recovery has made up, so that a sync keeps what the program has read.
    fn record_gap(&mut self, file: FileId, number: u64) {
        let inode = self.inode(file);
        let sector = inode.content.sectors[&number].clone();
        let start = number * SECTOR_BYTES;
        let bytes = start..start + sector.bytes.len() as u64;
        self.now = inode.attributes.modified;
        self.record_sector(file, file.volume(), sector, bytes, false, self.subject(file));
        self.inode_mut(file).is_written = false;
    }
}

impl Inode {
    /// Returns the length that the recorded one and a prefix of the appends give.
    fn length_after_appends(&self, synced_through: u64) -> u64 {
        let mut length = self.recorded_length;
        let mut reached = length;
        for (number, sector) in &self.content.sectors {
            // The journal of a real file system has the synced length, whatever happens to the data later.
            let was_synced =
                matches!(sector.source, Source::Record(serial) if serial <= synced_through);
            if sector.follows <= reached || was_synced {
                reached = reached.max(number * SECTOR_BYTES + sector.bytes.len() as u64);
                length = length.max(sector.recordable_length);
            }
        }
        length
    }

    /// Reads the recorded length and all sectors, even those beyond the end. Returns the serial number up to which the records
    /// are known to have been synced.
    fn read_records(
        &mut self,
        file: FileId,
        length_record: Option<(Area, &Record)>,
        slots: &Slots<'_>,
        rng: &mut ChaCha8Rng,
    ) -> u64 {
        self.recorded_length = self.content.length;
        let mut synced_through = 0;
        let mut newest = None;
        if let Some((area, record)) = length_record
            && let Body::Length { size, layers, .. } = &record.body
        {
            self.recorded_length = size.length;
            self.resized_at = size.resized_at;
            self.appended_from = size.appended_from;
            self.layers = layers.to_vec();
            self.length_area = Some(area);
            newest = Some((record.serial, record.time, size.reserved_bytes));
        }
        for layer in &self.layers {
            // The first layer of a first file lies on top of its first content.
            if layer.area != Area(file.0) {
                self.content.resize(layer.first_sector * SECTOR_BYTES);
            }
            if let Some(stump) = &layer.stump {
                let mut stump = stump.clone();
                if !matches!(stump.source, Source::Damage | Source::Unreadable) {
                    stump.source = Source::Write;
                }
                self.content.sectors.insert(layer.first_sector, stump);
            }
            let sectors = layer.area.sectors_from(0);
            for (slot, found) in slots.within(file.volume(), sectors.clone()) {
                let number = slot.0 - sectors.start.0;
                if let Some(record) = found.record()
                    && let Body::Data { reserved_bytes, synced_through: synced, .. } = record.body
                {
                    newest = newest.max(Some((record.serial, record.time, reserved_bytes)));
                    synced_through = synced_through.max(synced);
                }
                self.content.sectors.insert(number, sector_of(found, number, rng));
            }
            for record in slots.extents(sectors) {
                restore_extent(&mut self.content, record);
            }
        }
        if let Some((serial, time, reserved_bytes)) = newest {
            self.content.reserved_bytes = reserved_bytes;
            if serial > self.attributes_at {
                self.attributes.modified = time;
            }
        }
        synced_through
    }

    /// Makes up the appended bytes that the length counts, but the disk lacks. `seed` chooses between zeros and garbage. Returns
    /// the numbers of their sectors.
    fn fill_gaps(&mut self, seed: u64) -> Vec<u64> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let has_garbage = rng.next_u64().is_multiple_of(2);
        let appended = self.appended_from..self.content.length;
        let mut gaps = Vec::new();
        for number in sectors_of(&appended) {
            let start = number * SECTOR_BYTES;
            let stored = self.content.sectors.get(&number).map_or(&[][..], |sector| &sector.bytes);
            let size = index(SECTOR_BYTES.min(appended.end - start));
            let first_missing = stored.len().max(index(appended.start.saturating_sub(start)));
            if first_missing >= size || self.content.is_damaged(start..start + 1) {
                continue;
            }
            let mut bytes = stored.to_vec();
            bytes.resize(size, 0);
            if has_garbage {
                rng.fill_bytes(&mut bytes[first_missing..]);
            }
            let sector = Sector {
                bytes: bytes.into(),
                follows: start,
                recordable_length: 0,
                source: Source::Gap,
            };
            self.content.sectors.insert(number, sector);
            gaps.push(number);
        }
        gaps
    }
}

/// Gives a sector the extent of the record that a fault has taken, unless the sector was written again.
fn restore_extent(content: &mut Content, taken: &Record) {
    let Body::Data { sector, changed, .. } = &taken.body else { return };
    let number = changed.start / SECTOR_BYTES;
    let mut source = Source::Record(taken.serial);
    let mut bytes = Vec::new();
    if let Some(found) = content.sectors.get(&number) {
        match found.source {
            Source::Record(serial) if serial >= taken.serial => return,
            Source::FailedSync => return,
            Source::Damage | Source::Unreadable => source = found.source,
            Source::Record(_) | Source::Write | Source::Gap => {}
        }
        bytes = found.bytes.to_vec();
    }
    bytes.resize(sector.bytes.len(), 0);
    content.sectors.insert(number, Sector { bytes: bytes.into(), source, ..*sector });
}

fn sector_of(found: Found<'_>, number: u64, rng: &mut ChaCha8Rng) -> Sector {
    let source = match found {
        Found::Record(Record { serial, body: Body::Data { sector, .. }, .. }) => {
            return Sector { source: Source::Record(*serial), ..sector.clone() };
        }
        Found::Unwritten(Record { body: Body::Data { sector, .. }, .. }) => {
            return Sector { source: Source::FailedSync, ..sector.clone() };
        }
        Found::Unreadable => Source::Unreadable,
        _ => Source::Damage,
    };
    let mut noise = [0; index(SECTOR_BYTES)];
    rng.fill_bytes(&mut noise);
    // Unless its extent is restored, the sector may have been the last one of the file, and may have followed a hole.
    let recordable_length = (number + 1) * SECTOR_BYTES;
    Sector { bytes: noise.into(), follows: 0, recordable_length, source }
}
