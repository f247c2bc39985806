//! Changes of the content of a file. Callers keep all offsets within `MAX_FILE_BYTES`.

use crate::records::{Area, Body, FileId, Layer, SECTOR_BYTES, Sector, Size};
use crate::{Content, Full, Store, index};
use std::ops::Range;
use std::sync::Arc;

impl Store {
    /// Writes as many of the bytes as fit on the disk, and returns their number.
    ///
    /// # Errors
    /// Fails if not even the first byte fits.
    pub fn write(&mut self, file: FileId, offset: u64, bytes: &[u8]) -> Result<usize, Full> {
        let subject = self.subject(file);
        let old_length = self.inode(file).content.length;
        let mut written = 0;
        while written < bytes.len() {
            let at = offset + written as u64;
            if !self.has_room(file, at / SECTOR_BYTES) {
                break;
            }
            let size = index(SECTOR_BYTES - at % SECTOR_BYTES).min(bytes.len() - written);
            self.write_sector(file, at, &bytes[written..][..size], &subject);
            written += size;
        }
        if self.inode(file).content.length > old_length {
            if offset > old_length {
                self.inode_mut(file).appended_from = offset;
            }
            self.record_append(file);
        }
        if written == 0 && !bytes.is_empty() { Err(Full) } else { Ok(written) }
    }

    fn record_append(&mut self, file: FileId) {
        self.inode_mut(file).length_at = self.last_serial;
        if !self.level.orders_appends() && self.inode(file).links > 0 {
            let area = *self.inode_mut(file).length_area.get_or_insert(Area(file.0));
            self.record_length(file, area);
        }
    }

    fn has_room(&self, file: FileId, sector: u64) -> bool {
        if self.free_bytes() >= SECTOR_BYTES {
            return true;
        }
        let content = &self.inode(file).content;
        content.sectors.contains_key(&sector) || content.sector_bytes() < content.reserved_bytes
    }

    fn write_sector(&mut self, file: FileId, offset: u64, part: &[u8], subject: &Arc<str>) {
        let sector = self.change_content(file, |content| content.write_sector(offset, part));
        if self.inode(file).links > 0 {
            let changed = offset..offset + part.len() as u64;
            self.record_sector(file, file.volume(), sector, changed, Arc::clone(subject));
        }
    }

    /// Passes the sector that contains the bytes `changed` to a volume of the disk.
    pub(crate) fn record_sector(
        &mut self,
        file: FileId,
        volume: u8,
        sector: Sector,
        changed: Range<u64>,
        subject: Arc<str>,
    ) {
        let inode = self.inode_mut(file);
        let number = changed.start / SECTOR_BYTES;
        let begun = inode.layers.partition_point(|layer| layer.first_sector <= number);
        let slot = inode.layers[begun - 1].area.sectors_from(number).start;
        let is_first = !std::mem::replace(&mut inode.is_written, true);
        let reserved_bytes = inode.content.reserved_bytes;
        let body = Body::Data { file, sector, changed, reserved_bytes, is_first };
        let record = self.new_record(subject, body);
        self.disk.write(volume, slot, record);
    }

    /// Fills a range with zeros, without changing the length. The space stays in use.
    pub fn zero(&mut self, file: FileId, range: Range<u64>) {
        let subject = self.subject(file);
        let content = &self.inode(file).content;
        let parts = content.parts(range).filter(|(_, part)| part.iter().any(|byte| *byte != 0));
        let sizes: Vec<_> = parts.map(|(offset, part)| (offset, part.len())).collect();
        for (offset, size) in sizes {
            self.write_sector(file, offset, &vec![0; size], &subject);
        }
    }

    /// Sets space aside for a range, without changing the length. The disk learns of it with the next change of the file.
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
        if let Some(old) = inode.length_area.replace(area) {
            unused.push(old.length_slot());
        }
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
        self.record_length(file, area);
        for slots in unused {
            self.disk.erase_after_sync(file.volume(), file.volume(), slots);
        }
        Ok(())
    }

    fn record_length(&mut self, file: FileId, area: Area) {
        let inode = self.inode(file);
        let size = Size {
            length: inode.content.length,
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
