//! A count in a file of its own, which shows if another file has been replaced by its older self.
//!
//! The count is written after the other file is durable, so it is never too high. Unless it is synced, it may be half a
//! minute old after a power failure. A damaged count is zero, and so refuses nothing.

use interregnum_core::encoded::checksum;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::PathBuf;

/// The highest count of changes that is known to have been durable.
#[derive(Clone, Debug)]
pub struct HighWaterMark(PathBuf);

fn content(count: u64) -> Vec<u8> {
    [&count.to_le_bytes()[..], &checksum(&count.to_le_bytes()).to_le_bytes()].concat()
}

impl HighWaterMark {
    /// Returns the mark in this file, which need not exist.
    #[must_use]
    pub const fn at(path: PathBuf) -> Self {
        Self(path)
    }

    /// Returns the count. Beside a running writer, read it before the file that it is about.
    #[must_use]
    pub fn read(&self) -> u64 {
        let bytes = fs::read(&self.0).unwrap_or_default();
        let count = bytes.first_chunk().copied().map(u64::from_le_bytes);
        count.filter(|count| bytes.starts_with(&content(*count))).unwrap_or(0)
    }

    /// Overwrites the count in place, which needs no room on the disk. If that fails, the old count is still true.
    pub fn raise(&self, count: u64) {
        let _ = self.write(count);
    }

    /// Overwrites the count like [`Self::raise`], and syncs it.
    pub fn raise_durably(&self, count: u64) {
        let is_new = !self.0.exists();
        let _ = self.write(count).and_then(|file| file.sync_data());
        if is_new && let Some(folder) = self.0.parent() {
            let _ = File::open(folder).and_then(|folder| folder.sync_all());
        }
    }

    fn write(&self, count: u64) -> io::Result<File> {
        let mut file = OpenOptions::new().write(true).create(true).truncate(false).open(&self.0)?;
        file.write_all(&content(count))?;
        Ok(file)
    }
}
