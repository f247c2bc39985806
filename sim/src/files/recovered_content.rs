//! Builds the content of each file from the records that the disk has kept.

use crate::files::content::sectors_of;
use crate::files::records::{
    Area, Body, FileId, Kind, Layer, Record, SECTOR_BYTES, Sector, Source,
};
use crate::files::recovery::{Found, Slots};
use crate::files::{Inode, Level, Store, index};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::collections::BTreeMap;
use std::iter::successors;
use std::sync::Arc;

impl Store {
    pub(crate) fn read_contents(&mut self, slots: &Slots<'_>, seed: u64) {
        let mut length_records = BTreeMap::new();
        for (.., record) in slots.records() {
            if let Body::Length { file, .. } = record.body {
                length_records.insert(file, record);
            }
        }
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut with_new_length = Vec::new();
        let mut garbage = Vec::new();
        for (file, inode) in &mut self.inodes {
            if inode.attributes.kind != Kind::Regular {
                continue;
            }
            let length_record = length_records.get(file).copied();
            let recorded_length = inode.read_records(*file, length_record, slots, &mut rng);
            let mut length = recorded_length;
            if let Some((written, end)) = slots.last_write
                && written == *file
            {
                length = length.max(end);
            }
            let last = inode.content.sectors.last_key_value();
            let end = last.map_or(0, |(number, it)| number * SECTOR_BYTES + it.bytes.len() as u64);
            // Sectors beyond the end would come back when the file grows.
            if end > recorded_length {
                with_new_length.push(*file);
            }
            self.has_damage |= inode.content.is_damaged(0..length);
            inode.content.resize(length);
            if let Some(Record { serial, body: Body::Length { size, .. }, .. }) = length_record {
                let numbers = inode.fill_gaps(recorded_length, self.level, *serial);
                garbage.extend(numbers.into_iter().map(|number| (*file, number)));
                inode.content.restore_reserved(&size.reserved);
            }
            inode.appended_from = length;
            self.used_bytes += inode.content.used_bytes();
        }
        self.collect_garbage(slots);
        for (file, number) in garbage {
            self.record_made_up_sector(file, number);
        }
        for file in with_new_length {
            let inode = self.inode(file);
            let length = inode.content.length;
            self.now = inode.attributes.modified;
            self.write_length(file, length, true).expect("a life has more areas than files");
        }
    }

    /// Writes a sector that the recovery has made up, so that a sync keeps what the program has read.
    fn record_made_up_sector(&mut self, file: FileId, number: u64) {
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
    /// Reads all sectors, even those beyond the end. Returns the recorded length.
    fn read_records(
        &mut self,
        file: FileId,
        length_record: Option<&Record>,
        slots: &Slots<'_>,
        rng: &mut ChaCha8Rng,
    ) -> u64 {
        let mut length = self.content.length;
        let mut newest = None;
        if let Some(record) = length_record
            && let Body::Length { size, top_layer, .. } = &record.body
        {
            length = size.length;
            self.resized_at = size.resized_at;
            self.appended_from = size.appended_from;
            self.layers = successors(Some(Arc::clone(top_layer)), |it| it.below.clone()).collect();
            self.layers.reverse();
            newest = Some((record.serial, record.time));
        }
        for layer in std::mem::take(&mut self.layers) {
            self.apply_truncation(file, &layer);
            let sectors = layer.area.sectors_from(0);
            for (slot, found) in slots.within(file.volume(), sectors.clone()) {
                if let Some(record) = found.record() {
                    newest = newest.max(Some((record.serial, record.time)));
                }
                self.content.sectors.insert(slot.0 - sectors.start.0, sector_of(found, rng));
            }
        }
        if let Some((serial, time)) = newest
            && serial > self.attributes_at
        {
            self.attributes.modified = time;
            self.details.changed = self.details.changed.max(time);
        }
        length
    }

    /// Cuts the content of the lower layers, and puts a layer on top of them.
    fn apply_truncation(&mut self, file: FileId, layer: &Layer) {
        let Layer { area, first_sector, open_cut, .. } = *layer;
        let mut stump = layer.stump.clone();
        if let Some(cut) = open_cut {
            self.content.resize(cut.length);
            stump = self.content.sectors.get(&first_sector).cloned();
        } else if area != Area(file.0) {
            // Only the first layer of a first file lies on top of its first content.
            self.content.resize(first_sector * SECTOR_BYTES);
            if let Some(mut sector) = stump.clone() {
                if !matches!(sector.source, Source::Damage | Source::Unreadable) {
                    sector.source = Source::Write;
                }
                self.content.sectors.insert(first_sector, sector);
            }
        }
        self.push_layer(area, first_sector, stump, open_cut);
    }

    /// Makes up the appended bytes that the length counts, but the disk lacks. At the level POSIX, `seed` chooses between zeros
    /// and garbage. Returns the numbers of the sectors with garbage.
    fn fill_gaps(&mut self, length: u64, level: Level, seed: u64) -> Vec<u64> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let has_garbage = level == Level::Posix && rng.next_u64().is_multiple_of(2);
        let appended = self.appended_from..length;
        let mut with_garbage = Vec::new();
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
            let mut source = Source::Gap;
            if has_garbage {
                rng.fill_bytes(&mut bytes[first_missing..]);
                source = Source::Garbage;
                with_garbage.push(number);
            }
            self.content.sectors.insert(number, Sector { bytes: bytes.into(), source });
        }
        with_garbage
    }
}

fn sector_of(found: Found<'_>, rng: &mut ChaCha8Rng) -> Sector {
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
    Sector { bytes: noise.into(), source }
}
