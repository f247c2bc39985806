//! The bytes of a file in memory. Holes cost nothing.

use crate::index;
use crate::records::{SECTOR_BYTES, Sector, Source};
use std::collections::BTreeMap;
use std::ops::Range;

/// Linux writes new data back in blocks of this size, and only then records that the file has it.
pub(crate) const BLOCK_BYTES: u64 = 4_096;

/// The bytes of a file.
#[derive(Default)]
pub struct Content {
    pub(crate) length: u64,
    /// The sectors by their numbers. They share their bytes with the records on the disk.
    pub(crate) sectors: BTreeMap<u64, Sector>,
    /// The space that is set aside for the file. Its sectors use this up first.
    pub(crate) reserved_bytes: u64,
}

impl Content {
    /// Returns the length in bytes, with all holes.
    pub const fn length(&self) -> u64 {
        self.length
    }

    /// Returns the space that the file takes on the disk.
    pub fn used_bytes(&self) -> u64 {
        self.reserved_bytes.max(self.sector_bytes())
    }

    pub(crate) fn sector_bytes(&self) -> u64 {
        self.sectors.len() as u64 * SECTOR_BYTES
    }

    /// Returns at most `room` bytes.
    pub fn read(&self, offset: u64, room: usize) -> Vec<u8> {
        let count = self.length.saturating_sub(offset).min(room as u64);
        let mut bytes = vec![0; index(count)];
        for (at, part) in self.parts(offset..offset + count) {
            bytes[index(at - offset)..][..part.len()].copy_from_slice(part);
        }
        bytes
    }

    /// Returns true if a sector in this range holds noise, or cannot be read.
    pub fn is_damaged(&self, range: Range<u64>) -> bool {
        let mut sectors = self.sectors.range(sectors_of(&range));
        sectors.any(|(_, sector)| matches!(sector.source, Source::Damage | Source::Unreadable))
    }

    /// Returns true if the disk cannot read a sector in this range.
    pub fn is_unreadable(&self, range: Range<u64>) -> bool {
        let mut sectors = self.sectors.range(sectors_of(&range));
        sectors.any(|(_, sector)| sector.source == Source::Unreadable)
    }

    /// Returns true if a write to this range would take further space on the disk.
    pub fn needs_space(&self, range: Range<u64>) -> bool {
        let numbers = sectors_of(&range);
        let new_count = numbers.end - numbers.start - self.sectors.range(numbers).count() as u64;
        new_count > 0 && self.sector_bytes() + new_count * SECTOR_BYTES > self.reserved_bytes
    }

    /// Returns true if the block with this byte begins within the file, and was never written.
    pub(crate) fn is_in_hole(&self, offset: u64) -> bool {
        let start = offset - offset % BLOCK_BYTES;
        let mut sectors = self.sectors.range(sectors_of(&(start..start + BLOCK_BYTES)));
        start < self.length && sectors.next().is_none()
    }

    /// Returns the stored bytes within a range, each part after its offset. The rest of the range is zeros.
    pub(crate) fn parts(&self, range: Range<u64>) -> impl Iterator<Item = (u64, &[u8])> {
        self.sectors.range(sectors_of(&range)).filter_map(move |(number, sector)| {
            let base = number * SECTOR_BYTES;
            let start = range.start.max(base);
            let end = range.end.min(base + sector.bytes.len() as u64);
            let part = sector.bytes.get(index(start - base)..index(end - base))?;
            Some((start, part))
        })
    }

    /// Passes all stored bytes to `write`, in parts of about 64 KiB at most, each after its offset.
    ///
    /// # Errors
    /// Returns the first error of `write`.
    pub fn copy_to<E>(&self, mut write: impl FnMut(u64, &[u8]) -> Result<(), E>) -> Result<(), E> {
        let mut start = 0;
        let mut run = Vec::new();
        for (offset, part) in self.parts(0..self.length) {
            if offset != start + run.len() as u64 || run.len() >= 1 << 16 {
                write(start, &run)?;
                start = offset;
                run.clear();
            }
            run.extend_from_slice(part);
        }
        write(start, &run)
    }

    /// Writes bytes that lie within one sector, and returns that sector. `is_last` is true if they end their write.
    pub(crate) fn write_sector(&mut self, offset: u64, part: &[u8], is_last: bool) -> Sector {
        let number = offset / SECTOR_BYTES;
        let base = number * SECTOR_BYTES;
        let end = offset + part.len() as u64;
        let mut follows = self.length;
        let mut recordable_length = 0;
        if end > self.length && (is_last || end.is_multiple_of(BLOCK_BYTES)) {
            recordable_length = end;
        }
        self.length = self.length.max(end);
        let mut buffer = [0; index(SECTOR_BYTES)];
        let mut size = index(offset - base) + part.len();
        if let Some(old) = self.sectors.get(&number) {
            buffer[..old.bytes.len()].copy_from_slice(&old.bytes);
            follows = follows.min(old.follows);
            recordable_length = recordable_length.max(old.recordable_length);
            size = size.max(old.bytes.len());
        }
        buffer[index(offset - base)..][..part.len()].copy_from_slice(part);
        let sector = Sector {
            bytes: buffer[..size].into(),
            follows,
            recordable_length,
            source: Source::Write,
        };
        self.sectors.insert(number, sector.clone());
        sector
    }

    pub(crate) fn release_space_beyond_end(&mut self) {
        self.reserved_bytes = self.reserved_bytes.min(self.length.next_multiple_of(SECTOR_BYTES));
    }

    /// Sets the length, and drops all bytes beyond it.
    pub(crate) fn resize(&mut self, length: u64) {
        self.length = length;
        self.sectors.split_off(&length.div_ceil(SECTOR_BYTES));
        let kept = index(length % SECTOR_BYTES);
        if let Some(last) = self.sectors.get_mut(&(length / SECTOR_BYTES))
            && last.bytes.len() > kept
        {
            last.bytes = last.bytes[..kept].into();
            last.recordable_length = last.recordable_length.min(length);
        }
    }
}

/// Returns the numbers of the sectors that contain these bytes.
pub(crate) const fn sectors_of(bytes: &Range<u64>) -> Range<u64> {
    bytes.start / SECTOR_BYTES..bytes.end.div_ceil(SECTOR_BYTES)
}
