//! The memory of a module. Each access checks its bounds, because the addresses come from the module.

use super::{Errno, Outcome};
use std::cell::Cell;
use std::ops::Range;

/// The most buffers of one read or write, as on Linux.
const MAX_BUFFERS: u64 = 1_024;

pub(crate) struct Memory<'m> {
    bytes: &'m mut [u8],
    touched: Cell<u64>,
}

impl<'m> Memory<'m> {
    pub(crate) const fn new(bytes: &'m mut [u8]) -> Self {
        Self { bytes, touched: Cell::new(0) }
    }

    pub(crate) const fn touched_bytes(&self) -> u64 {
        self.touched.get()
    }

    /// Counts bytes that a call has worked on.
    pub(super) fn touch(&self, count: usize) {
        self.touched.set(self.touched.get() + count as u64);
    }

    fn range(&self, at: u64, length: u64) -> Outcome<Range<usize>> {
        let end = at.checked_add(length).and_then(|end| usize::try_from(end).ok());
        let end = end.filter(|end| *end <= self.bytes.len()).ok_or(Errno::Fault)?;
        self.touch(index(length));
        Ok(usize::try_from(at).unwrap_or(end)..end)
    }

    pub(super) fn get(&self, at: u64, length: u64) -> Outcome<&[u8]> {
        Ok(&self.bytes[self.range(at, length)?])
    }

    pub(super) fn get_mut(&mut self, at: u64, length: u64) -> Outcome<&mut [u8]> {
        let range = self.range(at, length)?;
        Ok(&mut self.bytes[range])
    }

    pub(super) fn put(&mut self, at: u64, bytes: &[u8]) -> Outcome {
        self.get_mut(at, bytes.len() as u64)?.copy_from_slice(bytes);
        Ok(())
    }

    /// Writes a count or an address, which have 32 bits.
    pub(super) fn put_size(&mut self, at: u64, size: u64) -> Outcome {
        self.put(at, &size.to_le_bytes()[..4])
    }

    /// Writes a structure whose fields each take 8 bytes, with their padding.
    pub(super) fn put_words(&mut self, at: u64, words: &[u64]) -> Outcome {
        self.put(at, &words.iter().flat_map(|word| word.to_le_bytes()).collect::<Vec<_>>())
    }

    pub(super) fn path(&self, at: u64, length: u64) -> Outcome<&str> {
        Ok(str::from_utf8(self.get(at, length)?).or(Err(Errno::IllegalBytes))?)
    }

    /// Returns the address and the length of each buffer in a list.
    fn buffers(&self, at: u64, count: u64) -> Outcome<Vec<(u64, u64)>> {
        let list = self.get(
            at,
            8 * Some(count).filter(|count| *count <= MAX_BUFFERS).ok_or(Errno::Invalid)?,
        )?;
        Ok(list.chunks(8).map(|buffer| (number(&buffer[..4]), number(&buffer[4..]))).collect())
    }

    /// Returns the content of a list of buffers, but at most `limit` bytes.
    pub(super) fn gather(&self, at: u64, count: u64, limit: u64) -> Outcome<Vec<u8>> {
        let mut bytes = Vec::new();
        for (at, length) in self.buffers(at, count)? {
            bytes.extend_from_slice(self.get(at, length.min(limit - bytes.len() as u64))?);
        }
        Ok(bytes)
    }

    /// Fills a list of buffers with at most `limit` bytes, and returns their number. `read` takes an offset and a size.
    pub(super) fn scatter(
        &mut self,
        at: u64,
        count: u64,
        limit: u64,
        read: impl Fn(u64, usize) -> Vec<u8>,
    ) -> Outcome<u64> {
        let mut done = 0;
        for (at, length) in self.buffers(at, count)? {
            let buffer = self.get_mut(at, length.min(limit - done))?;
            buffer.copy_from_slice(&read(done, buffer.len()));
            done += buffer.len() as u64;
        }
        Ok(done)
    }
}

/// Reads a number of at most 8 bytes.
pub(super) fn number(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |high, byte| high << 8 | u64::from(*byte))
}

pub(super) fn index(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}
