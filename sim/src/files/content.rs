//! The bytes of a file in memory. Holes cost nothing.

use crate::files::index;
use crate::files::records::{SECTOR_BYTES, Sector, Source};
use interregnum_core::{FingerprintHasher, StableHash};
use rangemap::RangeSet;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Linux writes data back in blocks of this size.
pub(crate) const BLOCK_BYTES: u64 = 4_096;

/// The bytes of a file.
#[derive(Clone, Default)]
pub struct Content {
    pub(crate) length: u64,
    /// The sectors by their numbers. They share their bytes with the records on the disk.
    pub(crate) sectors: BTreeMap<u64, Sector>,
    pub(crate) reserved: Reserved,
    /// The number of reserved sectors that were never written.
    unused_count: u64,
}

/// The numbers of the sectors for which space is set aside.
#[derive(Clone, Default)]
pub(crate) struct Reserved(Arc<RangeSet<u64>>);

impl StableHash for Reserved {
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_word(self.0.len() as u64);
    }
}

impl Content {
    /// Returns the length in bytes, with all holes.
    pub const fn length(&self) -> u64 {
        self.length
    }

    /// Returns the space that the file takes on the disk.
    pub fn used_bytes(&self) -> u64 {
        (self.sectors.len() as u64 + self.unused_count) * SECTOR_BYTES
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
        self.count_without_space(&sectors_of(&range)) > 0
    }

    /// Returns the number of these sectors that are neither written nor reserved.
    pub(crate) fn count_without_space(&self, numbers: &Range<u64>) -> u64 {
        self.reserved.0.gaps(numbers).map(|gap| self.count_unwritten(gap)).sum()
    }

    fn count_unwritten(&self, numbers: Range<u64>) -> u64 {
        numbers.end - numbers.start - self.sectors.range(numbers).count() as u64
    }

    /// Returns true if anything was written to the block with this byte.
    pub(crate) fn has_block_at(&self, offset: u64) -> bool {
        let start = offset - offset % BLOCK_BYTES;
        self.sectors.range(sectors_of(&(start..start + BLOCK_BYTES))).next().is_some()
    }

    /// Returns the first offset from this one on that lies in no hole. Holes consist of whole blocks.
    pub fn next_data(&self, offset: u64) -> Option<u64> {
        let block_start = offset - offset % BLOCK_BYTES;
        let (number, _) = self.sectors.range(block_start / SECTOR_BYTES..).next()?;
        let start = number * SECTOR_BYTES;
        Some(offset.max(start - start % BLOCK_BYTES))
    }

    /// Returns the first offset from this one on that lies in a hole, or else the length.
    pub fn next_hole(&self, mut offset: u64) -> u64 {
        while self.has_block_at(offset) {
            offset = (offset + 1).next_multiple_of(BLOCK_BYTES);
        }
        offset.min(self.length)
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

    /// Writes bytes that lie within one sector, and returns that sector.
    pub(crate) fn write_sector(&mut self, offset: u64, part: &[u8]) -> Sector {
        let number = offset / SECTOR_BYTES;
        let start = index(offset % SECTOR_BYTES);
        self.length = self.length.max(offset + part.len() as u64);
        let mut buffer = [0; index(SECTOR_BYTES)];
        let mut size = start + part.len();
        if let Some(old) = self.sectors.get(&number) {
            buffer[..old.bytes.len()].copy_from_slice(&old.bytes);
            size = size.max(old.bytes.len());
        } else if self.reserved.0.contains(&number) {
            self.unused_count -= 1;
        }
        buffer[start..][..part.len()].copy_from_slice(part);
        let sector = Sector { bytes: buffer[..size].into(), source: Source::Write };
        self.sectors.insert(number, sector.clone());
        sector
    }

    /// The range must not be empty.
    pub(crate) fn reserve(&mut self, numbers: Range<u64>) {
        self.unused_count += self.count_without_space(&numbers);
        Arc::make_mut(&mut self.reserved.0).insert(numbers);
    }

    /// Gives a file without reserved space the ranges that an earlier life has reserved.
    pub(crate) fn restore_reserved(&mut self, reserved: &Reserved) {
        for numbers in reserved.0.iter() {
            self.reserve(numbers.clone());
        }
    }

    pub(crate) fn release_space_beyond_end(&mut self) {
        let beyond = self.length.div_ceil(SECTOR_BYTES)..u64::MAX;
        if !self.reserved.0.overlaps(&beyond) {
            return;
        }
        for numbers in self.reserved.0.overlapping(&beyond) {
            self.unused_count -= numbers.end - numbers.start.max(beyond.start);
        }
        Arc::make_mut(&mut self.reserved.0).remove(beyond);
    }

    /// Sets the length, and drops all bytes beyond it.
    pub(crate) fn resize(&mut self, length: u64) {
        self.length = length;
        for number in self.sectors.split_off(&length.div_ceil(SECTOR_BYTES)).into_keys() {
            self.unused_count += u64::from(self.reserved.0.contains(&number));
        }
        let kept = index(length % SECTOR_BYTES);
        if let Some(last) = self.sectors.get_mut(&(length / SECTOR_BYTES))
            && last.bytes.len() > kept
        {
            last.bytes = last.bytes[..kept].into();
        }
    }
}

/// Returns the numbers of the sectors that contain these bytes.
pub(crate) const fn sectors_of(bytes: &Range<u64>) -> Range<u64> {
    bytes.start / SECTOR_BYTES..bytes.end.div_ceil(SECTOR_BYTES)
}
