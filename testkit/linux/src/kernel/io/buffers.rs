//! The places in a program's memory from which bytes are sent, and to which they are received.

use crate::kernel::call::Outcome;
use crate::tracer::Memory;
use libc::UIO_MAXIOV;
use nix::errno::Errno;

/// The most parts of a message, and the most messages of a call.
pub(super) const MAX_PARTS: usize = UIO_MAXIOV as usize;
/// The most bytes that Linux moves in one call.
const MAX_CALL_BYTES: usize = 0x7fff_f000;

pub(super) struct Buffers {
    memory: Memory,
    /// The address and the length of each part, as in an `iovec`.
    pub(super) parts: Vec<[usize; 2]>,
    pub(super) length: usize,
}

impl Buffers {
    pub(super) fn single(memory: Memory, address: usize, length: usize) -> Outcome<Self> {
        if length.cast_signed() < 0 {
            return Err(Errno::EFAULT.into());
        }
        Self::new(memory, vec![[address, length]])
    }

    /// Reads an array of `iovec`.
    pub(super) fn listed(memory: Memory, address: usize, count: usize) -> Outcome<Self> {
        if count > MAX_PARTS {
            return Err(Errno::EINVAL.into());
        }
        Self::new(memory, memory.read_array(address, count)?)
    }

    fn new(memory: Memory, mut parts: Vec<[usize; 2]>) -> Outcome<Self> {
        let mut total = 0;
        for [address, length] in &mut parts {
            if length.cast_signed() < 0 {
                return Err(Errno::EINVAL.into());
            }
            address.checked_add(*length).ok_or(Errno::EFAULT)?;
            *length = (*length).min(MAX_CALL_BYTES - total);
            total += *length;
        }
        Ok(Self { memory, parts, length: total })
    }

    /// Returns at most `limit` bytes from the position `start` on.
    pub(super) fn gather(&self, start: usize, limit: usize) -> Outcome<Vec<u8>> {
        let mut bytes = vec![0; self.length.saturating_sub(start).min(limit)];
        let mut done = 0;
        for [address, length] in self.span(start, bytes.len()) {
            self.memory.read_into(address, &mut bytes[done..done + length])?;
            done += length;
        }
        Ok(bytes)
    }

    /// Stores bytes from the position `start` on.
    pub(super) fn scatter(&self, start: usize, bytes: &[u8]) -> Outcome<()> {
        let mut done = 0;
        for [address, length] in self.span(start, bytes.len()) {
            self.memory.write_bytes(address, &bytes[done..done + length])?;
            done += length;
        }
        Ok(())
    }

    /// Returns the pieces of parts that hold `count` bytes from the position `start` on.
    fn span(&self, mut start: usize, mut count: usize) -> Vec<[usize; 2]> {
        let mut pieces = Vec::new();
        for [address, length] in &self.parts {
            let skipped = start.min(*length);
            let taken = count.min(length - skipped);
            if taken > 0 {
                pieces.push([address + skipped, taken]);
            }
            start -= skipped;
            count -= taken;
        }
        pieces
    }
}
