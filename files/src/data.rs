//! Changes of the content of a file. Callers keep all offsets within `MAX_FILE_BYTES`.

use crate::content::{BLOCK_BYTES, sectors_of};
use crate::records::{Area, Body, FileId, Layer, RANGE_VOLUME, SECTOR_BYTES, Sector, Size};
use crate::{Content, Full, Level, Store, index};
use interregnum_core::DiskPlace;
use std::ops::Range;
use std::sync::Arc;

/// The bytes of one write that lie within one sector.
struct Part<'b> {
    offset: u64,
    bytes: &'b [u8],
    ends_write: bool,
    fills_hole: bool,
}

impl Store {
    /// Writes as many of the bytes as fit on the disk, and returns their number.
    ///
    /// # Errors
    /// Fails if not even the first byte fits, or if this life has recorded millions of lengths.
    pub fn write(&mut self, file: FileId, offset: u64, bytes: &[u8]) -> Result<usize, Full> {
        let subject = self.subject(file);
        let old_length = self.inode(file).content.length;
        let count = self.fitting_bytes(file, offset, bytes.len());
        if count == 0 && !bytes.is_empty() {
            return Err(Full);
        }
        let mut written = 0;
        let mut fills_hole = false;
        while written < count {
            let at = offset + written as u64;
            let size = index(SECTOR_BYTES - at % SECTOR_BYTES).min(count - written);
            if self.level == Level::Linux && (written == 0 || at.is_multiple_of(BLOCK_BYTES)) {
                fills_hole = self.inode(file).content.is_in_hole(at);
            }
            let bytes = &bytes[written..][..size];
            written += size;
            let part = Part { offset: at, bytes, ends_write: written == count, fills_hole };
            self.write_sector(file, &part, &subject);
        }
        if self.inode(file).content.length > old_length {
            if offset > old_length {
                self.inode_mut(file).appended_from = offset;
            }
            self.record_append(file)?;
        }
        Ok(count)
    }

    fn record_append(&mut self, file: FileId) -> Result<(), Full> {
        self.inode_mut(file).length_at = self.last_serial;
        if !self.level.orders_appends() && self.inode(file).links > 0 {
            let area = self.new_area()?;
            self.move_length(file, area);
            self.record_length(file, self.inode(file).content.length);
        }
        Ok(())
    }

    /// Returns the number of bytes from this offset on for which there is room, up to `wanted`.
    fn fitting_bytes(&self, file: FileId, offset: u64, wanted: usize) -> usize {
        let content = &self.inode(file).content;
        let mut room = self.free_bytes() + content.used_bytes() - content.sector_bytes();
        for number in sectors_of(&(offset..offset + wanted as u64)) {
            if !content.sectors.contains_key(&number) {
                let Some(rest) = room.checked_sub(SECTOR_BYTES) else {
                    return index((number * SECTOR_BYTES).saturating_sub(offset));
                };
                room = rest;
            }
        }
        wanted
    }

    fn write_sector(&mut self, file: FileId, part: &Part<'_>, subject: &Arc<str>) {
        let sector = self.change_content(file, |content| {
            content.write_sector(part.offset, part.bytes, part.ends_write)
        });
        if self.inode(file).links > 0 {
            let changed = part.offset..part.offset + part.bytes.len() as u64;
            let subject = Arc::clone(subject);
            self.record_sector(file, file.volume(), sector, changed, part.fills_hole, subject);
        }
    }

    /// Passes the sector that contains the bytes `changed` to a volume of the disk.
    pub(crate) fn record_sector(
        &mut self,
        file: FileId,
        volume: u8,
        sector: Sector,
        changed: Range<u64>,
        fills_hole: bool,
        subject: Arc<str>,
    ) {
        let inode = self.inode_mut(file);
        let slot = inode.slot_of(changed.start);
        let body = Body::Data {
            file,
            sector,
            changed,
            reserved_bytes: inode.content.reserved_bytes,
            synced_through: inode.synced_through.unwrap_or(0),
            is_first: !std::mem::replace(&mut inode.is_written, true),
            is_copy: volume == RANGE_VOLUME,
            fills_hole,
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
            let part = Part { offset, bytes: &vec![0; size], ends_write: false, fills_hole: false };
            self.write_sector(file, &part, &subject);
        }
    }

    /// Sets space aside for a range, without changing the length.
    ///
    /// # Errors
    /// Fails if the disk has not that much space.
    pub fn reserve(&mut self, file: FileId, range: Range<u64>) -> Result<(), Full> {
        let content = &self.inode(file).content;
        let used = content.used_bytes();
        let end = range.end.next_multiple_of(SECTOR_BYTES);
        let wanted = end.min(used + end - range.start).next_multiple_of(SECTOR_BYTES);
        if wanted.saturating_sub(used) > self.free_bytes() {
            return Err(Full);
        }
        self.change_content(file, |content| content.reserved_bytes = wanted.max(used));
        let inode = self.inode_mut(file);
        if wanted > used && inode.links > 0 {
            // The present length may count appends that the disk must not learn of before their data.
            let length = inode.recorded_length;
            self.record_length(file, length);
        }
        Ok(())
    }

    /// Sets the length.
    ///
    /// # Errors
    /// Fails if this life has set millions of lengths.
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
        self.write_length(file, length, length < old_length)
    }

    /// Sets the length with a record of its own. `is_cut` is true if the disk may have bytes beyond that length.
    pub(crate) fn write_length(
        &mut self,
        file: FileId,
        length: u64,
        is_cut: bool,
    ) -> Result<(), Full> {
        let area = self.new_area()?;
        self.change_content(file, |content| {
            content.resize(length);
            if is_cut {
                content.release_space_beyond_end();
            }
        });
        let inode = self.inode_mut(file);
        inode.appended_from = length;
        if inode.links == 0 {
            return Ok(());
        }
        let mut unused = Vec::new();
        if is_cut {
            let first_sector = length / SECTOR_BYTES;
            while let Some(layer) = inode.layers.pop_if(|layer| layer.first_sector >= first_sector)
            {
                unused.push(layer.area.sectors_from(0));
            }
            if let Some(layer) = inode.layers.last() {
                unused.push(layer.area.sectors_from(first_sector));
            }
            let stump = inode.content.sectors.get(&first_sector).cloned();
            inode.layers.push(Layer { area, first_sector, stump });
        }
        self.move_length(file, area);
        self.record_length(file, length);
        for slots in unused {
            self.disk.erase_after_sync(file.volume(), file.volume(), slots);
        }
        Ok(())
    }

    /// Gives the next length a slot of its own, so that a torn write cannot destroy the durable one.
    fn move_length(&mut self, file: FileId, area: Area) {
        if let Some(old) = self.inode_mut(file).length_area.replace(area) {
            self.disk.erase_after_sync(file.volume(), file.volume(), old.length_slot());
        }
    }

    fn record_length(&mut self, file: FileId, length: u64) {
        let inode = self.inode_mut(file);
        let area = *inode.length_area.get_or_insert(Area(file.0));
        inode.recorded_length = length;
        let size = Size {
            length,
            reserved_bytes: inode.content.reserved_bytes,
            resized_at: inode.resized_at,
            appended_from: inode.appended_from,
        };
        let body = Body::Length { file, size, layers: inode.layers.as_slice().into() };
        let record = self.new_record(self.subject(file), body);
        self.inode_mut(file).length_at = record.serial;
        self.disk.write(file.volume(), area.length_slot().start, record);
    }

    /// Keeps the time of the file and the used space up to date.
    fn change_content<T>(&mut self, file: FileId, change: impl FnOnce(&mut Content) -> T) -> T {
        let now = self.now;
        let inode = self.inode_mut(file);
        inode.attributes.modified = now;
        let before = inode.content.used_bytes();
        let result = change(&mut inode.content);
        let after = inode.content.used_bytes();
        self.used_bytes = self.used_bytes + after - before;
        result
    }
}
