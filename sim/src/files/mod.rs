//! A file system in memory that writes each change to the simulated disk, and recovers from it. Real programs and
//! WebAssembly modules both keep their files in it. [`Level`] says which states a power failure can leave.
//!
//! This module knows nothing of system calls, processes or real files. Its callers check that an operation is allowed.
//!
//! | module | holds |
//! | --- | --- |
//! | `content`, `data`, `names` | files and folders in memory, and their changes |
//! | `records`, `syncs`, `name_syncs` | the layout on the simulated disk, and the changes that are on their way to it |
//! | `recovery`, `recovered_content` | the files with which a life begins |
//! | `level`, `whole_blocks`, `losses` | the rules of power failures, and the description of what one has taken |

mod content;
mod data;
mod level;
mod losses;
mod name_syncs;
mod names;
mod records;
mod recovered_content;
mod recovery;
mod saved_file;
mod syncs;
#[cfg(test)]
mod tests;
mod whole_blocks;

pub use content::Content;
pub use level::{Level, Rule};
pub use losses::{Loss, losses};
pub use records::{
    Attributes, DiskChange, FileId, Kind, MAX_FILE_BYTES, Name, RareChange, Record, SECTOR_BYTES,
    SyncId, Ticket,
};
pub use recovery::{Cache, FirstFiles};
#[doc(hidden)]
pub use saved_file::SavedFile;
pub use whole_blocks::lose_whole_blocks;

use interregnum_core::{DiskError, DiskSlot, FingerprintHasher, StableHash, WallTime};
use names::Journal;
use records::{Area, Body, COUNTER_BITS, Details, Layer};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use syncs::Disk;

/// The space for data. Holes do not count.
pub const CAPACITY_BYTES: u64 = 1 << 30;
/// The limit for the number of inodes, and for the number of names.
pub const MAX_FILES: usize = 100_000;
/// The time of the files that exist before the first life: the start of the year 2000.
pub const FIRST_TIME: WallTime = WallTime(946_684_800_000_000_000);

/// Each record has the path of its file, so the cost of a deep tree would be quadratic without this limit.
const SHOWN_NAMES: usize = 16;

/// The disk has no room for a change.
#[derive(Debug)]
pub struct Full;

/// The files of one life of a node.
pub struct Store {
    level: Level,
    /// The time that changes get.
    pub now: WallTime,
    /// True while a fault makes the disk full, however little it holds.
    pub is_full: bool,
    has_damage: bool,
    inodes: BTreeMap<FileId, Inode>,
    name_count: usize,
    used_bytes: u64,
    last_area: Area,
    last_serial: u64,
    /// It decides the order of the names in all folders.
    listing_seed: u64,
    /// The files that this life has removed, by their last folders and their numbers. As on ext4, a new file gets the lowest
    /// free number near its folder.
    free_numbers: BTreeMap<(FileId, u64), FileId>,
    journal: Journal,
    disk: Disk,
}

/// A file or a folder.
pub struct Inode {
    /// Its kind, mode and times.
    pub attributes: Attributes,
    /// The bytes of a regular file.
    pub content: Content,
    /// The names in a folder.
    pub entries: BTreeMap<Name, FileId>,
    /// The number of its names. Without a name, its changes do not reach the disk.
    pub links: u32,
    /// The folder with the name by which it is shown, or with its last one if it has none. That folder may be gone.
    pub parent: FileId,
    name: Name,
    /// Its other names, each after its folder. The newest is the last.
    further_names: Vec<(FileId, Name)>,
    /// The names in a folder, by their positions in a listing.
    listing: BTreeMap<u64, Name>,
    details: Details,
    open_count: u32,
    /// False for a first file that the journal does not mention.
    is_in_journal: bool,
    /// The serial number of the latest change of its names or attributes.
    edited_at: u64,
    /// The serial number of the latest record with its attributes. Later writes set its time.
    attributes_at: u64,
    layers: Vec<Arc<Layer>>,
    /// The serial number of the latest change of its length that was no append.
    resized_at: u64,
    /// The serial number of the latest record that has changed its length or added a block.
    allocated_at: u64,
    /// The value of `edited_at` at that time, or at its creation. Even `fdatasync` waits for that change.
    edit_before_allocation: u64,
    /// Its records up to this serial number are known to be durable. `None` before the first sync of this life.
    synced_through: Option<u64>,
    /// Only appends without a hole have filled the file from this offset to its end.
    appended_from: u64,
    /// True if it was written since its length was last set, and in this life.
    is_written: bool,
    /// The volumes other than its own that may have unsynced changes of the names in this folder.
    other_volumes: BTreeSet<u8>,
    /// The error of a failed sync, until the next sync of this file reports it.
    error: Option<DiskError>,
    /// The number of failed syncs in this life that have covered its changes.
    pub failed_sync_count: u64,
}

impl Inode {
    fn new(id: FileId, attributes: Attributes) -> Self {
        let details =
            Details { number: id.0, changed: attributes.modified, extended: Arc::default() };
        let layer =
            Layer { area: Area(id.0), first_sector: 0, stump: None, open_cut: None, below: None };
        Self {
            attributes,
            content: Content::default(),
            entries: BTreeMap::new(),
            links: 0,
            parent: FileId::ROOT,
            name: Name::default(),
            further_names: Vec::new(),
            listing: BTreeMap::new(),
            details,
            open_count: 0,
            is_in_journal: false,
            edited_at: 0,
            attributes_at: 0,
            layers: vec![Arc::new(layer)],
            resized_at: 0,
            allocated_at: 0,
            edit_before_allocation: 0,
            synced_through: None,
            appended_from: 0,
            is_written: false,
            other_volumes: BTreeSet::new(),
            error: None,
            failed_sync_count: 0,
        }
    }

    /// Returns its name in the folder [`Self::parent`].
    pub const fn name(&self) -> &Name {
        &self.name
    }

    /// Returns the number of the inode for programs. Unlike a [`FileId`], it may have belonged to a removed file.
    pub const fn number(&self) -> u64 {
        self.details.number
    }

    /// Returns the time of the latest change of its content, attributes or names.
    pub const fn changed(&self) -> WallTime {
        self.details.changed
    }

    /// Returns the values of its extended attributes, by their names.
    pub fn extended_attributes(&self) -> &BTreeMap<Name, Arc<[u8]>> {
        &self.details.extended
    }

    /// Returns the [position](Store::position_of) and the name of the first entry at or after `position`.
    pub fn next_entry(&self, position: u64) -> Option<(u64, &Name)> {
        let (found, name) = self.listing.range(position..).next()?;
        Some((*found, name))
    }

    /// Returns the slot of the sector with this byte.
    fn slot_of(&self, offset: u64) -> DiskSlot {
        let number = offset / SECTOR_BYTES;
        let begun = self.layers.partition_point(|layer| layer.first_sector <= number);
        self.layers[begun - 1].area.sectors_from(number).start
    }
}

impl Store {
    /// Returns true if the file has a name or is open.
    pub fn exists(&self, file: FileId) -> bool {
        self.inodes.contains_key(&file)
    }

    /// Returns a file that [exists](Self::exists).
    pub fn inode(&self, file: FileId) -> &Inode {
        &self.inodes[&file]
    }

    /// Returns all files and folders that [exist](Self::exists).
    pub fn inodes(&self) -> impl Iterator<Item = &Inode> {
        self.inodes.values()
    }

    /// Returns true if this life has found a damaged or unreadable sector in a file.
    pub const fn has_damage(&self) -> bool {
        self.has_damage
    }

    fn inode_mut(&mut self, file: FileId) -> &mut Inode {
        self.inodes.get_mut(&file).expect("the file has a name or is open")
    }

    /// Returns the space that is left for data.
    pub const fn free_bytes(&self) -> u64 {
        if self.is_full { 0 } else { CAPACITY_BYTES.saturating_sub(self.used_bytes) }
    }

    /// Returns the number of files and names that can still be added.
    pub fn free_files(&self) -> usize {
        if self.is_full {
            0
        } else {
            MAX_FILES.saturating_sub(self.inodes.len().max(self.name_count))
        }
    }

    /// Returns the position of a name in the listings of all folders, from 2 to 2^62. As on ext4, it is a hash, so it stays the
    /// same while other names come and go.
    pub fn position_of(&self, name: &[u8]) -> u64 {
        let mut hasher = FingerprintHasher::new();
        (self.listing_seed, name).fold(&mut hasher);
        ((hasher.fingerprint().0 >> 66) as u64).max(2)
    }

    /// Returns a path of the file. A further name of the file does not change it.
    pub fn path(&self, file: FileId) -> Vec<u8> {
        self.end_of_path(file, usize::MAX)
    }

    /// Returns the path for traces and for the patterns of faults.
    pub fn subject(&self, file: FileId) -> Arc<str> {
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
    pub fn open(&mut self, file: FileId) {
        self.inode_mut(file).open_count += 1;
    }

    /// Undoes one call of [`Self::open`].
    pub fn close(&mut self, file: FileId) {
        self.inode_mut(file).open_count -= 1;
        self.drop_if_unused(file);
    }

    fn drop_if_unused(&mut self, file: FileId) {
        let inode = self.inode(file);
        if inode.links == 0 && inode.open_count == 0 {
            let number = inode.details.number;
            let folder = inode.parent;
            self.used_bytes -= inode.content.used_bytes();
            // A first file comes back in each life in which its removal is lost.
            if !FileId(number).is_first_file() {
                self.free_numbers.insert((folder, number), file);
            }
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

    fn new_record(&mut self, path: Arc<str>, body: Body) -> Record {
        self.last_serial += 1;
        Record { serial: self.last_serial, time: self.now, path, body }
    }
}

/// Returns a number of 48 bits that stands for a name in a folder.
pub fn number_of(folder: u64, name: &[u8]) -> u64 {
    let mut hasher = FingerprintHasher::new();
    (folder, name).fold(&mut hasher);
    (hasher.fingerprint().0 >> 80) as u64
}

/// Converts a size or a position within memory.
#[expect(clippy::cast_possible_truncation, reason = "all supported targets have 64 bits")]
pub const fn index(value: u64) -> usize {
    value as usize
}
