//! Changes of the content of a file. Callers keep all offsets within `MAX_FILE_BYTES`.

use crate::files::content::{BLOCK_BYTES, sectors_of};
use crate::files::records::{
    Area, Body, FileId, Layer, OpenCut, RANGE_VOLUME, SECTOR_BYTES, Sector, Size,
};
use crate::files::{Content, Full, Inode, Level, Store, index};
use interregnum_core::{DiskPlace, DiskSlot};
use std::ops::Range;
use std::sync::Arc;

impl Store {
    /// Writes as many of the bytes as fit on the disk, and returns their number.
    ///
    /// # Errors
    /// Fails if not even the first byte fits.
    pub fn write(&mut self, file: FileId, offset: u64, bytes: &[u8]) -> Result<usize, Full> {
        let count = self.fitting_bytes(file, offset, bytes.len());
        if count == 0 && !bytes.is_empty() {
            return Err(Full);
        }
        if count > 0 && offset > self.inode(file).content.length {
            self.inode_mut(file).appended_from = offset;
        }
        let subject = self.subject(file);
        for (at, part) in split(offset, &bytes[..count], BLOCK_BYTES) {
            self.write_block(file, at, part, &subject);
        }
        Ok(count)
    }

    /// Returns the number of bytes from this offset on for which there is room, up to `wanted`.
    fn fitting_bytes(&self, file: FileId, offset: u64, wanted: usize) -> usize {
        let content = &self.inode(file).content;
        let mut room = self.free_bytes();
        if room >= wanted as u64 + 2 * SECTOR_BYTES {
            return wanted;
        }
        for number in sectors_of(&(offset..offset + wanted as u64)) {
            if content.count_without_space(&(number..number + 1)) > 0 {
                let Some(rest) = room.checked_sub(SECTOR_BYTES) else {
                    return index((number * SECTOR_BYTES).saturating_sub(offset));
                };
                room = rest;
            }
        }
        wanted
    }

    /// Writes bytes that lie within one block.
    fn write_block(&mut self, file: FileId, offset: u64, bytes: &[u8], subject: &Arc<str>) {
        let inode = self.inode(file);
        let has_name = inode.links > 0;
        let grows = offset + bytes.len() as u64 > inode.content.length;
        let maps_block = self.level == Level::Linux && !inode.content.has_block_at(offset);
        for (at, part) in split(offset, bytes, SECTOR_BYTES) {
            let sector = self.change_content(file, |content| content.write_sector(at, part));
            if has_name {
                let changed = at..at + part.len() as u64;
                let subject = Arc::clone(subject);
                self.record_sector(file, file.volume(), sector, changed, maps_block, subject);
            }
        }
        if has_name && grows {
            self.record_length(file, file.volume(), Arc::clone(subject));
        } else if has_name && maps_block {
            let serial = self.last_serial;
            self.inode_mut(file).note_allocation(serial);
        }
    }

    /// Passes the sector that contains the bytes `changed` to a volume of the disk.
    pub(crate) fn record_sector(
        &mut self,
        file: FileId,
        volume: u8,
        sector: Sector,
        changed: Range<u64>,
        maps_block: bool,
        subject: Arc<str>,
    ) {
        let inode = self.inode_mut(file);
        let slot = inode.slot_of(changed.start);
        let body = Body::Data {
            file,
            sector,
            changed,
            is_first: !std::mem::replace(&mut inode.is_written, true),
            is_copy: volume == RANGE_VOLUME,
            maps_block,
        };
        let record = self.new_record(subject, body);
        self.disk.write(volume, slot, record);
    }

    /// Returns true if a failed sync may have kept the sector with this byte from the disk, and it was not written since.
    pub fn is_unwritten(&self, file: FileId, offset: u64) -> bool {
        let place = || DiskPlace::local(file.volume(), self.inode(file).slot_of(offset).0);
        !self.disk.unwritten.is_empty() && self.disk.unwritten.contains_key(&place())
    }

    /// Fills a range with zeros, without changing the length. The space stays in use.
    pub fn zero(&mut self, file: FileId, range: Range<u64>) {
        let subject = self.subject(file);
        let content = &self.inode(file).content;
        let parts = content.parts(range).filter(|(offset, part)| {
            part.iter().any(|byte| *byte != 0) || self.is_unwritten(file, *offset)
        });
        let sizes: Vec<_> = parts.map(|(offset, part)| (offset, part.len())).collect();
        for (offset, size) in sizes {
            self.write_block(file, offset, &vec![0; size], &subject);
        }
    }

    /// Sets space aside for a range, without changing the length.
    ///
    /// # Errors
    /// Fails if the disk has not that much space.
    pub fn reserve(&mut self, file: FileId, range: Range<u64>) -> Result<(), Full> {
        let numbers = sectors_of(&range);
        let added_bytes = self.inode(file).content.count_without_space(&numbers) * SECTOR_BYTES;
        if added_bytes > self.free_bytes() {
            return Err(Full);
        }
        if added_bytes > 0 {
            self.change_content(file, |content| content.reserve(numbers));
            if self.inode(file).links > 0 {
                self.record_length(file, file.volume(), self.subject(file));
            }
        }
        Ok(())
    }

    /// Sets the length.
    ///
    /// # Errors
    /// Fails if this life has made millions of truncations.
    pub fn resize(&mut self, file: FileId, length: u64) -> Result<(), Full> {
        let old_length = self.inode(file).content.length;
        if length == old_length {
            self.change_content(file, Content::release_space_beyond_end);
            return Ok(());
        }
        let next_serial = self.last_serial + 1;
        let inode = self.inode_mut(file);
        inode.resized_at = next_serial;
        inode.is_written = false;
        if length < old_length {
            self.change_content(file, |content| {
                content.resize(length);
                content.release_space_beyond_end();
            });
        }
        self.write_length(file, length, length < old_length)
    }

    /// Sets the length with a record of its own. `is_cut` is true if the disk may have bytes beyond that length.
    pub(crate) fn write_length(
        &mut self,
        file: FileId,
        length: u64,
        is_cut: bool,
    ) -> Result<(), Full> {
        let new_area = if is_cut { Some(self.new_area()?) } else { None };
        self.change_content(file, |content| content.resize(length));
        let inode = self.inode_mut(file);
        inode.appended_from = length;
        if inode.links == 0 {
            return Ok(());
        }
        if let Some(area) = new_area {
            let is_unwritten = self.is_unwritten(file, length);
            self.begin_layer(file, area, length);
            // Linux clears the rest of the page that it cuts, so the next sync writes it although an earlier one has failed.
            let number = length / SECTOR_BYTES;
            if is_unwritten
                && let Some(sector) = self.inode(file).content.sectors.get(&number).cloned()
            {
                let start = number * SECTOR_BYTES;
                let bytes = start..start + sector.bytes.len() as u64;
                self.record_sector(file, file.volume(), sector, bytes, false, self.subject(file));
            }
        }
        self.record_length(file, file.volume(), self.subject(file));
        Ok(())
    }

    fn begin_layer(&mut self, file: FileId, area: Area, length: u64) {
        let first_sector = length / SECTOR_BYTES;
        let kept_count = length.div_ceil(SECTOR_BYTES);
        let cut = OpenCut { length, serial: self.last_serial + 1 };
        let open_cut = (kept_count > first_sector).then_some(cut);
        let inode = self.inode_mut(file);
        let mut unused = inode.drop_layers_from(kept_count);
        // Otherwise a file that is cut within the same sector again and again would keep all its layers.
        let is_durable = |cut: OpenCut| inode.synced_through >= Some(cut.serial);
        if let Some(top) = inode.layers.last().cloned()
            && top.first_sector == first_sector
            && top.open_cut.is_some_and(is_durable)
        {
            inode.layers.pop();
            unused.extend(inode.drop_layers_from(first_sector));
            inode.push_layer(top.area, first_sector, top.stump.clone(), None);
        }
        let stump = inode.content.sectors.get(&first_sector).cloned();
        inode.push_layer(area, first_sector, stump, open_cut);
        for slots in unused {
            self.disk.erase_after_sync(self.disk.group_of(file), file.volume(), slots);
        }
    }

    /// Passes the present length of a file to a volume of the disk.
    pub(crate) fn record_length(&mut self, file: FileId, volume: u8, subject: Arc<str>) {
        let inode = self.inode(file);
        let size = Size {
            length: inode.content.length,
            reserved: inode.content.reserved.clone(),
            resized_at: inode.resized_at,
            appended_from: inode.appended_from,
        };
        let top_layer = Arc::clone(inode.layers.last().expect("a file has a layer"));
        let record = self.new_record(subject, Body::Length { file, size, top_layer });
        if volume != RANGE_VOLUME {
            self.inode_mut(file).note_allocation(record.serial);
        }
        self.disk.write(volume, Area(file.0).length_slot(), record);
    }

    /// Keeps the time of the file and the used space up to date.
    fn change_content<T>(&mut self, file: FileId, change: impl FnOnce(&mut Content) -> T) -> T {
        let now = self.now;
        let inode = self.inode_mut(file);
        inode.attributes.modified = now;
        inode.details.changed = now;
        let before = inode.content.used_bytes();
        let result = change(&mut inode.content);
        let after = inode.content.used_bytes();
        self.used_bytes = self.used_bytes + after - before;
        result
    }
}

impl Inode {
    /// Forgets the places of the sectors from this one on. Returns their slots.
    fn drop_layers_from(&mut self, sector: u64) -> Vec<Range<DiskSlot>> {
        let mut unused = Vec::new();
        while let Some(layer) = self.layers.pop_if(|layer| layer.first_sector >= sector) {
            unused.push(layer.area.sectors_from(0));
        }
        unused.extend(self.layers.last().map(|layer| layer.area.sectors_from(sector)));
        unused
    }

    pub(crate) fn push_layer(
        &mut self,
        area: Area,
        first_sector: u64,
        stump: Option<Sector>,
        open_cut: Option<OpenCut>,
    ) {
        let below = self.layers.last().cloned();
        self.layers.push(Arc::new(Layer { area, first_sector, stump, open_cut, below }));
    }
}

/// Splits bytes that begin at `offset` at each multiple of `unit`. Returns each part after its offset.
fn split(mut offset: u64, mut bytes: &[u8], unit: u64) -> impl Iterator<Item = (u64, &[u8])> {
    std::iter::from_fn(move || {
        let size = index(unit - offset % unit).min(bytes.len());
        let part = bytes.split_off(..size).filter(|part| !part.is_empty())?;
        let start = offset;
        offset += size as u64;
        Some((start, part))
    })
}
