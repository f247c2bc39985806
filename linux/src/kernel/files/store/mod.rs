//! A file system in memory that writes each change to the simulated disk, and recovers from it.
//!
//! A power failure leaves a state that ext4, XFS or btrfs can leave:
//!
//! - Any subset of the overwritten sectors survives.
//! - A prefix of the appends to each file survives.
//! - Each change of names is atomic, and a prefix of these changes survives.
//! - Changes of names, changes of lengths and the data of different files have no order among each other.
//! - A sync of a file also makes its name durable.
//!
//! This folder knows nothing of system calls, processes or real files. Its callers check that an operation is allowed.

mod content;
mod data;
mod names;
mod records;
mod recovery;
mod syncs;
#[cfg(test)]
mod tests;

pub(crate) use content::Content;
pub(crate) use records::{
    Attributes, DiskChange, FileId, Kind, MAX_FILE_BYTES, Name, Record, SECTOR_BYTES, SyncId,
    Ticket,
};
pub(crate) use recovery::FirstFiles;

use interregnum_core::{DiskError, FingerprintHasher, StableHash, WallTime};
use names::Journal;
use records::{Area, Body, COUNTER_BITS, Layer};
use std::collections::BTreeMap;
use std::sync::Arc;
use syncs::Disk;

/// The space for data. Holes do not count.
pub(crate) const CAPACITY_BYTES: u64 = 1 << 30;
/// The limit for the number of inodes, and for the number of names.
pub(crate) const MAX_FILES: usize = 100_000;
/// The time of the files that exist before the first life: the start of the year 2000.
pub(crate) const FIRST_TIME: WallTime = WallTime(946_684_800_000_000_000);

/// Each record has the path of its file, so the cost of a deep tree would be quadratic without this limit.
const SHOWN_NAMES: usize = 16;

/// The disk has no room for a change.
#[derive(Debug)]
pub(crate) struct Full;

pub(crate) struct Store {
    /// The time that changes get.
    pub(crate) now: WallTime,
    inodes: BTreeMap<FileId, Inode>,
    name_count: usize,
    used_bytes: u64,
    last_area: Area,
    last_serial: u64,
    journal: Journal,
    disk: Disk,
}

pub(crate) struct Inode {
    pub(crate) attributes: Attributes,
    pub(crate) content: Content,
    /// The names in a folder.
    pub(crate) entries: BTreeMap<Name, FileId>,
    /// The number of its names. Without a name, its changes do not reach the disk.
    pub(crate) links: u32,
    /// The folder in which it got its latest name. That folder may be gone.
    pub(crate) parent: FileId,
    name: Name,
    open_count: u32,
    /// False for a first file that the journal does not mention.
    is_in_journal: bool,
    /// The serial number of the latest change of its names or attributes.
    edited_at: u64,
    /// The serial number of the latest record with its attributes. Later writes set its time.
    attributes_at: u64,
    layers: Vec<Layer>,
    /// The area with its latest record of a length.
    length_area: Option<Area>,
    /// The error of a failed sync, until the next sync of this file reports it.
    error: Option<DiskError>,
}

impl Inode {
    fn new(id: FileId, attributes: Attributes) -> Self {
        Self {
            attributes,
            content: Content::default(),
            entries: BTreeMap::new(),
            links: 0,
            parent: FileId::ROOT,
            name: Name::default(),
            open_count: 0,
            is_in_journal: false,
            edited_at: 0,
            attributes_at: 0,
            layers: vec![Layer { area: Area(id.0), first_sector: 0, stump: None }],
            length_area: None,
            error: None,
        }
    }
}

impl Store {
    /// Returns true if the file has a name or is open.
    pub(crate) fn exists(&self, file: FileId) -> bool {
        self.inodes.contains_key(&file)
    }

    pub(crate) fn inode(&self, file: FileId) -> &Inode {
        &self.inodes[&file]
    }

    fn inode_mut(&mut self, file: FileId) -> &mut Inode {
        self.inodes.get_mut(&file).expect("the file has a name or is open")
    }

    pub(crate) const fn free_bytes(&self) -> u64 {
        CAPACITY_BYTES.saturating_sub(self.used_bytes)
    }

    pub(crate) fn free_files(&self) -> usize {
        MAX_FILES.saturating_sub(self.inodes.len().max(self.name_count))
    }

    /// Returns the absolute path that the file got last.
    pub(crate) fn path(&self, file: FileId) -> Vec<u8> {
        self.end_of_path(file, usize::MAX)
    }

    /// Returns the path for traces.
    fn subject(&self, file: FileId) -> Arc<str> {
        String::from_utf8_lossy(&self.end_of_path(file, SHOWN_NAMES)).into()
    }

    fn end_of_path(&self, file: FileId, max_names: usize) -> Vec<u8> {
        let mut start = "/";
        let mut names = Vec::new();
        let mut next = file;
        while next != FileId::ROOT
            && let Some(inode) = self.inodes.get(&next)
        {
            if names.len() == max_names {
                start = ".../";
                break;
            }
            names.push(&*inode.name);
            next = inode.parent;
        }
        names.reverse();
        [start.as_bytes(), &names.join(&b'/')].concat()
    }

    /// Keeps the file until [`Self::close`], even if it loses its names.
    pub(crate) fn open(&mut self, file: FileId) {
        self.inode_mut(file).open_count += 1;
    }

    pub(crate) fn close(&mut self, file: FileId) {
        self.inode_mut(file).open_count -= 1;
        self.drop_if_unused(file);
    }

    fn drop_if_unused(&mut self, file: FileId) {
        let inode = self.inode(file);
        if inode.links == 0 && inode.open_count == 0 {
            self.used_bytes -= inode.content.used_bytes();
            self.inodes.remove(&file);
        }
    }

    fn new_area(&mut self) -> Result<Area, Full> {
        let next = self.last_area.0 + 1;
        if next >> COUNTER_BITS != self.last_area.0 >> COUNTER_BITS {
            return Err(Full);
        }
        self.last_area = Area(next);
        Ok(self.last_area)
    }

    fn new_record(&mut self, subject: Arc<str>, body: Body) -> Record {
        self.last_serial += 1;
        Record { serial: self.last_serial, time: self.now, subject, body }
    }
}

/// Returns a number of 48 bits that stands for a name in a folder.
pub(crate) fn number_of(folder: u64, name: &[u8]) -> u64 {
    let mut hasher = FingerprintHasher::new();
    (folder, name).fold(&mut hasher);
    u64::try_from(hasher.fingerprint().0 >> 80).expect("48 bits remain")
}

/// Converts a size or a position within memory.
#[expect(clippy::cast_possible_truncation, reason = "all supported targets have 64 bits")]
pub(crate) const fn index(value: u64) -> usize {
    value as usize
}
