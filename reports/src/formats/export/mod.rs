//! Exports traces in the formats of other tools.
//!
//! Each line is written as soon as it is traced, so long traces need no more memory than short ones. Only the latest
//! lines are remembered, up to a limit on their number and size. If the cause of a line was forgotten, the line has no
//! arrow from it, and its vector clock does not include it.

pub mod chrome;
pub mod shiviz;

use std::collections::BTreeMap;

/// The highest number of remembered lines.
const MAX_REMEMBERED: usize = 1 << 16;
/// The highest memory use in bytes, approximately. If a thousand clients know of each other, one clock takes 4 KiB.
const MAX_BYTES: usize = 256 << 20;

/// Data about the latest lines.
#[derive(Debug)]
struct RecentLines<T> {
    /// The data of each line, with its additional memory use in bytes.
    lines: BTreeMap<u64, (usize, T)>,
    bytes: usize,
    max_bytes: usize,
}

impl<T> Default for RecentLines<T> {
    fn default() -> Self {
        Self { lines: BTreeMap::new(), bytes: 0, max_bytes: MAX_BYTES }
    }
}

impl<T> RecentLines<T> {
    /// Remembers data about a line. `bytes` is its additional memory use. The latest line is remembered whatever its
    /// size.
    fn remember(&mut self, line: u64, data: T, bytes: usize) {
        let is_full = |remembered: &Self| {
            remembered.lines.len() >= MAX_REMEMBERED
                || remembered.bytes.saturating_add(bytes) > remembered.max_bytes
        };
        while is_full(self)
            && let Some((_, (freed_bytes, _))) = self.lines.pop_first()
        {
            self.bytes -= freed_bytes;
        }
        if let Some((freed_bytes, _)) = self.lines.insert(line, (bytes, data)) {
            self.bytes -= freed_bytes;
        }
        self.bytes += bytes;
    }

    fn get(&self, line: u64) -> Option<&T> {
        self.lines.get(&line).map(|(_, data)| data)
    }
}

#[cfg(test)]
mod tests;
