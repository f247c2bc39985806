//! The layout of files on the simulated disk.
//!
//! A power failure keeps any subset of the unsynced records. So each record says what it builds on, and the recovery ignores
//! a record whose foundation is lost. That leaves only the states that a journaling file system can leave.
//!
//! A sync covers a whole volume, so the files are spread over the volumes. Files that share one are synced together, which
//! Linux may do, too. Volume 0 is a journal of the changes of names. At the level POSIX, each of these changes is on the volume
//! of its folder instead, and volume 0 has only checkpoints with all names.

use crate::content::BLOCK_BYTES;
use crate::index;
use interregnum_core::{
    DiskPlace, DiskSlot, FileActivity, FingerprintHasher, StableHash, Volume, WallTime,
};
use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// The volume of the journal of names.
pub const NAMES_VOLUME: u8 = 0;
/// The volumes from 1 to this one belong to files and folders.
pub(crate) const FILE_VOLUMES: u8 = 253;
/// It holds copies of sectors that must become durable without the rest of their file. Each copy has the slot of its original.
pub(crate) const RANGE_VOLUME: u8 = 254;
/// The part of a file that a power failure keeps or loses as a whole.
pub const SECTOR_BYTES: u64 = 512;
/// A slot on a volume of files consists of the number of an [`Area`], and of this many bits for a place within it.
const PLACE_BITS: u32 = 28;
/// The number of an area consists of the life that has made it, and of this many bits for a counter.
pub(crate) const COUNTER_BITS: u32 = 22;
pub(crate) const MAX_LIVES: u64 = 1 << (63 - PLACE_BITS - COUNTER_BITS);
/// The greatest length of a file. Holes count.
pub const MAX_FILE_BYTES: u64 = 100 << 30;

/// The slot of a change of names. These slots come after all areas.
pub(crate) const fn names_slot(serial: u64) -> DiskSlot {
    DiskSlot(1 << 63 | serial)
}

/// Returns the place at which the simulator keeps the record of a sector that a fault has destroyed or dropped. The recovery
/// takes only the sector's extent from there, because a real file system has the length of a file in its journal.
pub const fn extent_place(sector: DiskSlot) -> DiskPlace {
    DiskPlace::local(RANGE_VOLUME, 1 << 63 | sector.0)
}

/// Returns true for the results of [`extent_place`].
pub fn is_extent_place(place: DiskPlace) -> bool {
    place == extent_place(place.slot)
}

/// A name in a folder.
pub type Name = Arc<[u8]>;

/// The number of an inode. It is never used again, not even by a later life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct FileId(pub u64);

impl FileId {
    /// The folder `/`.
    pub const ROOT: Self = Self(2);

    /// Returns true if it has existed before the first life.
    pub const fn is_first_file(self) -> bool {
        self.0 >> COUNTER_BITS == 0
    }

    pub(crate) fn volume(self) -> u8 {
        1 + u8::try_from(self.0 % u64::from(FILE_VOLUMES))
            .expect("a remainder is below its divisor")
    }
}

/// A range of slots that belongs to one file. Its first slot may hold a length, and the others hold sectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(crate) struct Area(pub(super) u64);

impl Area {
    pub(crate) const fn of(slot: DiskSlot) -> Self {
        Self(slot.0 >> PLACE_BITS)
    }

    pub(crate) const fn slots(self) -> Range<DiskSlot> {
        DiskSlot(self.0 << PLACE_BITS)..DiskSlot((self.0 + 1) << PLACE_BITS)
    }

    /// Returns the slots of the sectors from this one on.
    pub(crate) const fn sectors_from(self, sector: u64) -> Range<DiskSlot> {
        DiskSlot(self.slots().start.0 + 1 + sector)..self.slots().end
    }

    pub(crate) const fn length_slot(self) -> Range<DiskSlot> {
        self.slots().start..self.sectors_from(0).start
    }
}

/// The part of a file from `first_sector` on, up to the next layer.
///
/// Each truncation begins a layer, as it makes a real file system use new blocks. So later writes do not reach the old
/// content, which comes back if the truncation is lost.
#[derive(Clone, StableHash)]
pub(crate) struct Layer {
    pub(crate) area: Area,
    pub(crate) first_sector: u64,
    /// What the truncation has left of that sector. It counts until the area has the sector.
    pub(crate) stump: Option<Sector>,
}

#[derive(Clone)]
pub(crate) struct Sector {
    /// They end after the last one that was ever written.
    pub(crate) bytes: Arc<[u8]>,
    /// The length of the file before this sector was added. The sector makes only a file of that length longer, so a prefix
    /// of the appends survives.
    pub(crate) follows: u64,
    /// The greatest length that the file has had within this sector and that Linux would record: the end of a write or of a
    /// block. It is 0 if there is none.
    pub(crate) recordable_length: u64,
    pub(crate) source: Source,
}

/// The place from which a life has got a sector.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// This life has written it, or it belongs to a first file.
    Write,
    /// The record with this serial number.
    Record(u64),
    /// The cache, because a failed sync has kept it from the disk.
    FailedSync,
    /// The file has got its length without the data of this sector.
    Gap,
    /// The sector is damaged, so it holds noise.
    Damage,
    /// The disk cannot read it.
    Unreadable,
}

impl StableHash for Sector {
    fn fold(&self, into: &mut FingerprintHasher) {
        let (words, rest) = self.bytes.as_chunks();
        for word in words {
            into.add_word(u64::from_le_bytes(*word));
        }
        rest.fold(into);
        (self.follows, self.recordable_length).fold(into);
    }
}

/// The type of a file.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub enum Kind {
    /// A file with bytes.
    Regular,
    /// A folder.
    Folder,
    /// A symbolic link, with its target.
    Link(Name),
    /// The name of a Unix socket.
    Socket,
    /// A named pipe.
    Pipe,
}

/// The facts about a file besides its names and its content.
#[derive(Clone, Debug, StableHash)]
pub struct Attributes {
    /// It never changes.
    pub kind: Kind,
    /// The permissions, such as `0o644`.
    pub mode: u32,
    /// The time of the latest write.
    pub modified: WallTime,
    /// Reading does not change it.
    pub accessed: WallTime,
}

#[derive(Clone, StableHash)]
pub(crate) enum Edit {
    /// Adds, replaces or removes a name.
    Name { folder: FileId, name: Name, file: Option<FileId> },
    /// Creates or changes an inode.
    Attributes(FileId, Attributes),
}

/// The content of a slot of the simulated disk.
#[derive(Clone, StableHash)]
pub struct Record {
    /// A later record has a higher number.
    pub(crate) serial: u64,
    pub(crate) time: WallTime,
    /// It is only for traces and faults.
    pub(crate) path: Arc<str>,
    pub(crate) body: Body,
}

#[derive(Clone, StableHash)]
pub(crate) enum Body {
    /// An atomic change. Where names have an order, it builds on the record `previous`, or else on the first files.
    Names { previous: Option<u64>, change: NameChange, edits: Arc<[Edit]> },
    /// Where appends have an order, they need no such record.
    Length { file: FileId, size: Size, layers: Arc<[Layer]> },
    Data {
        file: FileId,
        sector: Sector,
        /// It is only for traces, and counts from the start of the file.
        changed: Range<u64>,
        reserved_bytes: u64,
        /// The file's records up to this serial number were durable.
        synced_through: u64,
        is_first: bool,
        /// True on [`RANGE_VOLUME`].
        is_copy: bool,
        /// True at the level Linux if it belongs to the first write to a block in a hole. See [`lose_whole_blocks`].
        fills_hole: bool,
    },
}

/// The fields are those of the inode and its content.
#[derive(Clone, Copy, StableHash)]
pub(crate) struct Size {
    pub(crate) length: u64,
    pub(crate) reserved_bytes: u64,
    pub(crate) resized_at: u64,
    pub(crate) appended_from: u64,
}

/// The operation behind a record of names. The path of that record is the name which it adds or removes.
#[derive(Clone, PartialEq, Eq, StableHash)]
pub(crate) enum NameChange {
    Create,
    Link {
        target: Arc<str>,
    },
    Remove,
    Rename {
        from: Arc<str>,
    },
    Attributes,
    /// All differences from the first files. It replaces the earlier records.
    Checkpoint,
}

/// A change at which faults aim, because programs make it seldom, and so their tests seldom meet it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RareChange {
    /// A new file, folder or link.
    Create,
    /// A rename.
    Rename,
    /// The removal of a name.
    Remove,
    /// A change of a length that is no append.
    Resize,
    /// The first write to a file in this life, or since its length was set.
    FirstWrite,
}

impl Record {
    /// The results of [`Self::kind`].
    pub const KINDS: [&str; 3] = ["names", "length", "data"];

    /// Returns the name by which a fault selects records like this one.
    pub const fn kind(&self) -> &'static str {
        match self.body {
            Body::Names { .. } => Self::KINDS[0],
            Body::Length { .. } => Self::KINDS[1],
            Body::Data { .. } => Self::KINDS[2],
        }
    }

    /// Returns true for a sector of a file, and false for the records that only keep the books.
    pub const fn is_data(&self) -> bool {
        matches!(self.body, Body::Data { is_copy: false, .. })
    }

    /// Returns a number that is higher for each later record of the node.
    pub const fn serial(&self) -> u64 {
        self.serial
    }

    /// Returns the path of the file. For a rename, it is the new one.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Returns the bytes that a record of data has changed, after their offset in the file.
    pub fn written_bytes(&self) -> Option<(u64, &[u8])> {
        let Body::Data { sector, changed, .. } = &self.body else { return None };
        let rest = &sector.bytes[index(changed.start % SECTOR_BYTES)..];
        Some((changed.start, &rest[..index(changed.end - changed.start)]))
    }

    /// Returns the operation that has made this record. Returns `None` for a record that only keeps the books.
    pub fn activity(&self) -> Option<FileActivity> {
        Some(match &self.body {
            Body::Names { change, .. } => match change {
                NameChange::Create => FileActivity::Create,
                NameChange::Link { target } => FileActivity::Link((**target).to_owned()),
                NameChange::Remove => FileActivity::Remove,
                NameChange::Rename { from } => FileActivity::RenameFrom((**from).to_owned()),
                NameChange::Attributes | NameChange::Checkpoint => return None,
            },
            Body::Length { size, .. } if size.resized_at == self.serial => {
                FileActivity::Resize(size.length)
            }
            Body::Data { is_copy: false, .. } => {
                let (offset, bytes) = self.written_bytes()?;
                FileActivity::Write { offset, bytes: bytes.to_vec() }
            }
            Body::Length { .. } | Body::Data { .. } => return None,
        })
    }

    /// Returns `None` for an ordinary write.
    pub const fn rare_change(&self) -> Option<RareChange> {
        match &self.body {
            Body::Names { change, .. } => match change {
                NameChange::Create | NameChange::Link { .. } => Some(RareChange::Create),
                NameChange::Rename { .. } => Some(RareChange::Rename),
                NameChange::Remove => Some(RareChange::Remove),
                NameChange::Attributes | NameChange::Checkpoint => None,
            },
            Body::Length { size, .. } if size.resized_at == self.serial => Some(RareChange::Resize),
            Body::Data { is_first: true, .. } => Some(RareChange::FirstWrite),
            Body::Length { .. } | Body::Data { .. } => None,
        }
    }

    /// Returns `None` for a change of names.
    pub(crate) const fn file(&self) -> Option<FileId> {
        match self.body {
            Body::Names { .. } => None,
            Body::Length { file, .. } | Body::Data { file, .. } => Some(file),
        }
    }
}

/// Marks further unsynced changes as lost, so that the first write to a block in a hole survives whole or not at all. Linux maps
/// such a block into its file only after it is written. Each change has its record, or `None` if it is an erasure.
pub fn lose_whole_blocks(changes: &[Option<Record>], is_lost: &mut [bool]) {
    let mut lost_blocks = BTreeSet::new();
    for (record, is_lost) in changes.iter().zip(&*is_lost) {
        if let Some(Record { body: Body::Data { file, changed, fills_hole: true, .. }, .. }) =
            record
            && *is_lost
        {
            lost_blocks.insert((*file, changed.start / BLOCK_BYTES));
        }
    }
    for (record, is_lost) in changes.iter().zip(is_lost) {
        if let Some(Record { body: Body::Data { file, changed, .. }, .. }) = record {
            *is_lost |= lost_blocks.contains(&(*file, changed.start / BLOCK_BYTES));
        }
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match &self.body {
            Body::Names { change, .. } => match change {
                NameChange::Create => write!(f, "Names(create {path})"),
                NameChange::Link { target } => write!(f, "Names(link {path} to {target})"),
                NameChange::Remove => write!(f, "Names(remove {path})"),
                NameChange::Rename { from } => write!(f, "Names(rename {from} to {path})"),
                NameChange::Attributes => write!(f, "Names(set the mode or times of {path})"),
                NameChange::Checkpoint => f.write_str("Names(all names)"),
            },
            Body::Length { size, .. } => write!(f, "Length({path}, {}B)", size.length),
            Body::Data { changed, .. } => {
                write!(f, "Data({path}, {}B at {}B)", changed.end - changed.start, changed.start)
            }
        }
    }
}

/// The name of a sync.
#[derive(Clone, StableHash)]
pub struct Ticket {
    /// It is unique within a life.
    pub number: SyncId,
    pub(crate) path: Arc<str>,
    /// True if it is the second sync for a file, which covers the name.
    pub(crate) is_for_name: bool,
}

impl Ticket {
    /// Returns the path of the file or folder. It is empty for a sync of all files.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Returns true if it is the second sync for a file, which covers the name.
    pub const fn is_for_name(&self) -> bool {
        self.is_for_name
    }
}

/// The number of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct SyncId(pub(crate) u64);

impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_for_name {
            f.write_str("the name of ")?;
        }
        f.write_str(if self.path.is_empty() { "all files" } else { &self.path })
    }
}

/// A request to the simulated disk.
pub enum DiskChange {
    /// Writes records to consecutive slots.
    Write(DiskPlace, Vec<Record>),
    /// Empties slots.
    Erase(Volume, Range<DiskSlot>),
    /// Begins a sync. [`Store::end_sync`](crate::Store::end_sync) needs its result.
    Sync(Volume, Ticket),
}
