//! The layout of files on the simulated disk.
//!
//! A sync covers a whole volume, so each file has a volume of its own. Its slot 0 holds the length, and each further slot a
//! sector. A power failure keeps any of the unsynced records, so the end of a file can be short, or contain zeros. Volume 0
//! holds one record with all names, so a rename is atomic, and a sync of any folder covers all of them.

use interregnum_core::{DiskPlace, StableHash};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

pub(crate) const NAMES_VOLUME: u8 = 0;
pub(crate) const NAMES: DiskPlace = DiskPlace::local(NAMES_VOLUME, 0);
pub(super) const SECTOR_BYTES: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) enum Entry {
    Folder,
    /// No other file ever has the same number, so the records of an earlier file on the volume are recognised.
    File {
        number: u64,
        volume: u8,
    },
}

/// The content of a slot. Paths and changes are only for traces.
#[derive(Clone, StableHash)]
pub(crate) enum Record {
    Names { entries: Arc<BTreeMap<Arc<str>, Entry>>, change: String },
    Length { file: u64, path: Arc<str>, length: usize },
    Sector { file: u64, path: Arc<str>, bytes: Arc<[u8]>, offset: usize, change: Range<usize> },
}

impl Record {
    pub(crate) const KINDS: [&str; 3] = ["names", "length", "data"];

    pub(crate) const fn kind(&self) -> &'static str {
        match self {
            Self::Names { .. } => Self::KINDS[0],
            Self::Length { .. } => Self::KINDS[1],
            Self::Sector { .. } => Self::KINDS[2],
        }
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Names { change, .. } => write!(f, "Directory({change})"),
            Self::Length { path, length, .. } => write!(f, "Length({path}, {length}B)"),
            Self::Sector { path, bytes, offset, change, .. } => {
                // Binary records are often told apart by the texts in them.
                let texts = bytes[change.clone()].split(|byte| !(b' '..=b'~').contains(byte));
                let texts: Vec<_> =
                    texts.filter(|text| text.len() > 2).map(String::from_utf8_lossy).collect();
                let text = if texts.is_empty() {
                    format!("{} bytes", change.len())
                } else {
                    texts.join("·")
                };
                write!(f, "Data({path} at {}B: {text})", offset + change.start)
            }
        }
    }
}

/// The ticket of a sync.
#[derive(Clone, StableHash)]
pub(crate) enum Synced {
    Directory,
    File(Arc<str>),
}

impl fmt::Debug for Synced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if let Self::File(path) = self { path } else { "the directory" })
    }
}

pub(crate) enum DiskChange {
    Write(DiskPlace, Vec<Record>),
    /// Empties a volume from this slot on.
    Erase(DiskPlace),
    Sync(u8, Synced),
}

impl DiskChange {
    /// Returns roughly the bytes that the change keeps in memory.
    pub(super) fn size(&self) -> usize {
        let Self::Write(_, records) = self else { return 0 };
        let bytes = |record: &Record| match record {
            Record::Names { entries, change } => 64 * entries.len() + change.len(),
            _ => SECTOR_BYTES,
        };
        records.iter().map(bytes).sum()
    }
}

/// Returns the place of a sector, counted from 0.
pub(super) const fn sector_place(volume: u8, sector: usize) -> DiskPlace {
    DiskPlace::local(volume, sector as u64 + 1)
}
