//! The layout of files on the simulated disk.
//!
//! A power failure keeps any subset of the unsynced records. So each record says what it builds on, and the recovery ignores
//! a record whose foundation is lost. That leaves only the states that a journaling file system can leave.
//!
//! Volume 0 is a journal of the changes of names. A sync covers a whole volume, so the files are spread over all other
//! volumes. Files that share a volume are synced together, which Linux may do, too.

use interregnum_core::{DiskPlace, DiskSlot, FingerprintHasher, StableHash, Volume, WallTime};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

pub(super) const NAMES_VOLUME: u8 = 0;
pub(crate) const SECTOR_BYTES: u64 = 512;
/// A slot on a volume of files consists of the number of an [`Area`], and of this many bits for a place within it.
const PLACE_BITS: u32 = 28;
/// The number of an area consists of the life that has made it, and of this many bits for a counter.
pub(super) const COUNTER_BITS: u32 = 22;
pub(super) const MAX_LIVES: u64 = 1 << (63 - PLACE_BITS - COUNTER_BITS);
pub(crate) const MAX_FILE_BYTES: u64 = 100 << 30;

pub(crate) type Name = Arc<[u8]>;

/// The number of an inode. It is never used again, not even by a later life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(crate) struct FileId(pub(crate) u64);

impl FileId {
    pub(crate) const ROOT: Self = Self(2);

    pub(crate) const fn is_first_file(self) -> bool {
        self.0 >> COUNTER_BITS == 0
    }

    pub(super) fn volume(self) -> u8 {
        1 + u8::try_from(self.0 % u64::from(u8::MAX)).expect("a remainder is below its divisor")
    }
}

/// A range of slots that belongs to one file. Its first slot may hold a length, and the others hold sectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(super) struct Area(pub(super) u64);

impl Area {
    pub(super) const fn of(slot: DiskSlot) -> Self {
        Self(slot.0 >> PLACE_BITS)
    }

    pub(super) const fn slots(self) -> Range<DiskSlot> {
        DiskSlot(self.0 << PLACE_BITS)..DiskSlot((self.0 + 1) << PLACE_BITS)
    }

    /// Returns the slots of the sectors from this one on.
    pub(super) const fn sectors_from(self, sector: u64) -> Range<DiskSlot> {
        DiskSlot(self.slots().start.0 + 1 + sector)..self.slots().end
    }

    pub(super) const fn length_slot(self) -> Range<DiskSlot> {
        self.slots().start..self.sectors_from(0).start
    }
}

/// The part of a file from `first_sector` on, up to the next layer.
///
/// Each truncation begins a layer, as it makes a real file system use new blocks. So later writes do not reach the old
/// content, which comes back if the truncation is lost.
#[derive(Clone, StableHash)]
pub(super) struct Layer {
    pub(super) area: Area,
    pub(super) first_sector: u64,
    /// What the truncation has left of that sector. It counts until the area has the sector.
    pub(super) stump: Option<Sector>,
}

#[derive(Clone)]
pub(super) struct Sector {
    /// They end after the last one that was ever written.
    pub(super) bytes: Arc<[u8]>,
    /// The length of the file before this sector was added. The sector makes only a file of that length longer, so a prefix
    /// of the appends survives.
    pub(super) follows: u64,
}

impl StableHash for Sector {
    fn fold(&self, into: &mut FingerprintHasher) {
        let (words, rest) = self.bytes.as_chunks();
        for word in words {
            into.add_word(u64::from_le_bytes(*word));
        }
        rest.fold(into);
        self.follows.fold(into);
    }
}

#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub(crate) enum Kind {
    Regular,
    Folder,
    /// A symbolic link, with its target.
    Link(Name),
    Socket,
    Pipe,
}

#[derive(Clone, Debug, StableHash)]
pub(crate) struct Attributes {
    pub(crate) kind: Kind,
    /// The permissions, such as `0o644`.
    pub(crate) mode: u32,
    pub(crate) modified: WallTime,
    /// Reading does not change it.
    pub(crate) accessed: WallTime,
}

#[derive(Clone, StableHash)]
pub(super) enum Edit {
    /// Adds, replaces or removes a name.
    Name { folder: FileId, name: Name, file: Option<FileId> },
    /// Creates or changes an inode.
    Attributes(FileId, Attributes),
}

/// The content of a slot of the simulated disk.
#[derive(Clone, StableHash)]
pub(crate) struct Record {
    /// A later record has a higher number.
    pub(super) serial: u64,
    pub(super) time: WallTime,
    /// The path of the file, or the change of names in words. It is only for traces.
    pub(super) subject: Arc<str>,
    pub(super) body: Body,
}

#[derive(Clone, StableHash)]
pub(super) enum Body {
    /// An atomic change. Its slot is its serial number. It builds on the record `previous`, or else on the first files.
    Names { previous: Option<u64>, edits: Arc<[Edit]> },
    /// A length that no append has produced.
    Length { file: FileId, length: u64, layers: Arc<[Layer]> },
    /// `changed` is only for traces, and counts from the start of the file.
    Data { file: FileId, sector: Sector, changed: Range<u64> },
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = &self.subject;
        match &self.body {
            Body::Names { .. } => write!(f, "Names({subject})"),
            Body::Length { length, .. } => write!(f, "Length({subject}, {length}B)"),
            Body::Data { changed, .. } => {
                write!(f, "Data({subject}, {}B at {}B)", changed.end - changed.start, changed.start)
            }
        }
    }
}

/// The name of a sync.
#[derive(Clone, StableHash)]
pub(crate) struct Ticket {
    pub(crate) number: SyncId,
    /// It is only for traces.
    pub(super) subject: Arc<str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(crate) struct SyncId(pub(super) u64);

impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.subject)
    }
}

pub(crate) enum DiskChange {
    Write(DiskPlace, Vec<Record>),
    Erase(Volume, Range<DiskSlot>),
    Sync(Volume, Ticket),
}
