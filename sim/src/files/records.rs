//! The layout of files on the simulated disk.
//!
//! A power failure keeps any subset of the unsynced records. So each record says what it builds on, and the recovery ignores
//! a record whose foundation is lost. That leaves only the states that a journaling file system can leave.
//!
//! The files are spread over the volumes. Where two share a volume, [`Ticket::covers`] tells their changes apart. Volume 0 is
//! a journal of the changes of names. At the level POSIX, each of these changes is on the volume of its folder instead, and
//! volume 0 has only checkpoints with all names.

use crate::files::content::Reserved;
use crate::files::index;
use interregnum_core::{
    DiskPlace, DiskSlot, FileActivity, FingerprintHasher, StableHash, Volume, WallTime,
};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// The volume of the journal of names.
pub(crate) const NAMES_VOLUME: u8 = 0;
/// The volumes from 1 to this one belong to files and folders.
pub(crate) const FILE_VOLUMES: u8 = 253;
/// It holds copies of the records that must become durable without the rest of their file or of the journal. The copy of a
/// sector or of a length has the slot of its original.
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

/// A name in a folder.
pub type Name = Arc<[u8]>;

/// The identity of a file. It is never used again, not even by a later life.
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

/// A range of slots that belongs to one file. In the area with the number of the file, the first slot holds its length. The
/// other slots hold sectors.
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

    pub(crate) const fn length_slot(self) -> DiskSlot {
        self.slots().start
    }
}

/// The part of a file from `first_sector` on, up to the next layer.
///
/// Each truncation begins a layer, as it makes a real file system use new blocks. So later writes do not reach the old
/// content, which comes back if the truncation is lost.
pub(crate) struct Layer {
    pub(crate) area: Area,
    pub(crate) first_sector: u64,
    /// What the truncation has left of that sector. It counts until the area has the sector.
    pub(crate) stump: Option<Sector>,
    /// `Some` if the stump may have unsynced bytes. A recovery then cuts the sector of the lower layers instead, because the
    /// truncation can survive without those bytes.
    pub(crate) open_cut: Option<OpenCut>,
    /// Records share the lower layers, so the cost of a truncation does not grow with their number.
    pub(crate) below: Option<Arc<Layer>>,
}

/// A truncation within a sector.
#[derive(Clone, Copy)]
pub(crate) struct OpenCut {
    pub(crate) length: u64,
    /// The stump is durable once the file is synced through this serial number.
    pub(crate) serial: u64,
}

impl StableHash for Layer {
    /// Earlier records have had the lower layers.
    fn fold(&self, into: &mut FingerprintHasher) {
        (self.area, self.first_sector).fold(into);
        self.stump.fold(into);
    }
}

impl Drop for Layer {
    /// A file can have more layers than the stack has room for recursion.
    fn drop(&mut self) {
        while let Some(mut next) = self.below.take().and_then(Arc::into_inner) {
            self.below = next.below.take();
        }
    }
}

#[derive(Clone)]
pub(crate) struct Sector {
    /// They end after the last one that was ever written.
    pub(crate) bytes: Arc<[u8]>,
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
    /// The file has got its length without the data of this sector, and has zeros there.
    Gap,
    /// Like `Gap`, with bytes that the file never had.
    Garbage,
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

/// The attributes that only real programs use.
#[derive(Clone)]
pub(crate) struct Details {
    /// The number of the inode, as programs see it. A later file may get it again.
    pub(crate) number: u64,
    /// The time of the latest change of the content, the attributes or the names of the file.
    pub(crate) changed: WallTime,
    pub(crate) extended: Arc<BTreeMap<Name, Arc<[u8]>>>,
}

impl StableHash for Details {
    fn fold(&self, into: &mut FingerprintHasher) {
        (self.number, self.changed).fold(into);
        for (name, value) in self.extended.iter() {
            into.add_bytes(name);
            into.add_bytes(value);
        }
    }
}

#[derive(Clone, StableHash)]
pub(crate) enum Edit {
    /// Adds, replaces or removes a name.
    Name { folder: FileId, name: Name, file: Option<FileId> },
    /// Creates or changes an inode.
    Attributes(FileId, Attributes, Details),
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
    /// Copies of changes of names. They count even if the journal has lost earlier changes.
    NameCopies(Arc<[Record]>),
    /// An append has such a record after each of its blocks.
    Length { file: FileId, size: Size, top_layer: Arc<Layer> },
    Data {
        file: FileId,
        sector: Sector,
        /// The bytes that the write has changed, counted from the start of the file.
        changed: Range<u64>,
        is_first: bool,
        /// True on [`RANGE_VOLUME`].
        is_copy: bool,
        /// True at the level Linux if it belongs to the first write to a block. See [`crate::files::lose_whole_blocks`].
        maps_block: bool,
    },
}

/// What a record of length keeps of an inode and its content.
#[derive(Clone, StableHash)]
pub(crate) struct Size {
    pub(crate) length: u64,
    pub(crate) reserved: Reserved,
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

    /// Returns true for a change of names or of attributes.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_of_names(&self) -> bool {
        matches!(self.body, Body::Names { .. } | Body::NameCopies(_))
    }

    /// Returns the name by which a fault selects records like this one.
    pub const fn kind(&self) -> &'static str {
        match self.body {
            Body::Names { .. } | Body::NameCopies(_) => Self::KINDS[0],
            Body::Length { .. } => Self::KINDS[1],
            Body::Data { .. } => Self::KINDS[2],
        }
    }

    /// Returns true for a sector of a file, and false for the records that only keep the books.
    pub(crate) const fn is_data(&self) -> bool {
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
            Body::NameCopies(_) | Body::Length { .. } | Body::Data { .. } => return None,
        })
    }

    /// Returns `None` for an ordinary write.
    pub(crate) const fn rare_change(&self) -> Option<RareChange> {
        match &self.body {
            Body::Names { change, .. } => match change {
                NameChange::Create | NameChange::Link { .. } => Some(RareChange::Create),
                NameChange::Rename { .. } => Some(RareChange::Rename),
                NameChange::Remove => Some(RareChange::Remove),
                NameChange::Attributes | NameChange::Checkpoint => None,
            },
            Body::Length { size, .. } if size.resized_at == self.serial => Some(RareChange::Resize),
            Body::Data { is_first: true, .. } => Some(RareChange::FirstWrite),
            Body::NameCopies(_) | Body::Length { .. } | Body::Data { .. } => None,
        }
    }

    /// Returns `None` for a change of names.
    pub(crate) const fn file(&self) -> Option<FileId> {
        match self.body {
            Body::Names { .. } | Body::NameCopies(_) => None,
            Body::Length { file, .. } | Body::Data { file, .. } => Some(file),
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
                NameChange::Attributes => write!(f, "Names(set the attributes of {path})"),
                NameChange::Checkpoint => f.write_str("Names(all names)"),
            },
            Body::NameCopies(_) => write!(f, "Names(sync {path})"),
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
    /// `None` if it covers the whole volume.
    pub(crate) group: Option<Group>,
}

/// The changes on one volume that a sync can cover without the others.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(crate) struct Group {
    pub(crate) volume: u8,
    /// `None` for names and erasures, and for all changes of a store whose syncs cover whole volumes.
    pub(crate) file: Option<FileId>,
}

impl Group {
    pub(crate) const JOURNAL: Self = Self { volume: NAMES_VOLUME, file: None };
}

impl Ticket {
    /// Returns false if the sync should leave this record of its volume unsynced, because it belongs to another file.
    pub(crate) fn covers(&self, record: &Record) -> bool {
        self.group.is_none_or(|group| group.file == record.file())
    }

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
    /// Begins a sync. [`Store::end_sync`](crate::files::Store::end_sync) needs its result.
    Sync(Volume, Ticket),
}
