//! Disks as a machine sees them: places, writes of consecutive records, and the boot image.
//!
//! A volume is an array of slots. Each slot holds one record or is empty. A write can be read immediately, but it is
//! *durable only after a later sync has completed*. If the power fails before that, any subset of the unsynced writes
//! may be lost.
//!
//! A sync covers every earlier write on its volume, including writes from previous lives of the process. So the first
//! sync after a crash makes durable everything that can still be read. A write has no completion of its own. If a write
//! fails, the next sync of the volume fails, and later successful syncs do not cover that write.
//!
//! After a failed sync, a machine must restart and read the disk; to sync again is not enough. A crash keeps the page
//! cache, and a power failure does not. So a restarted machine must sync before it relies on a record that it read. A
//! torn write also destroys the record that it replaces.
//!
//! Requests of one process to one shared disk stay in order. A lost read or sync never completes, so the machine needs
//! a timer.

use crate::{FingerprintHasher, NodeId, StableHash};
use alloc::vec::Vec;
use core::fmt;
use core::ops::Range;

/// The number of a slot on a volume.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct DiskSlot(pub u64);

print_with_prefix!(DiskSlot, "#", Debug);

/// A volume, as named by the process that uses it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Volume {
    /// A volume of the process's own node. It is part of the boot image.
    Local(u8),
    /// The volume of a shared disk. The disk is a node on the network, and its volume is not part of the boot image.
    Shared(NodeId),
}

impl StableHash for Volume {
    /// Adds one word.
    #[inline]
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_word(match self {
            Self::Local(volume) => u64::from(*volume),
            Self::Shared(disk) => 1 << 8 | u64::from(disk.0),
        });
    }
}

impl fmt::Debug for Volume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(volume) => write!(f, "vol{volume}"),
            Self::Shared(disk) => write!(f, "disk@{disk}"),
        }
    }
}

/// A slot on a certain volume.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct DiskPlace {
    /// The volume.
    pub volume: Volume,
    /// The slot on that volume.
    pub slot: DiskSlot,
}

impl DiskPlace {
    /// Returns a slot on one of the node's own volumes.
    #[must_use]
    pub const fn local(volume: u8, slot: u64) -> Self {
        Self { volume: Volume::Local(volume), slot: DiskSlot(slot) }
    }

    /// Returns the place `by` slots after this one.
    #[must_use]
    pub const fn offset(self, by: u64) -> Self {
        Self { volume: self.volume, slot: DiskSlot(self.slot.0.saturating_add(by)) }
    }
}

impl fmt::Debug for DiskPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}{:?}", self.volume, self.slot)
    }
}

/// The records of one write, in consecutive slots. A power failure may keep some of them and lose the others.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum RecordRange<R> {
    /// One record, without an allocation.
    One(R),
    /// Any number of records in consecutive slots.
    Many(Vec<R>),
}

impl<R> RecordRange<R> {
    /// Returns the records in slot order.
    #[must_use]
    pub fn as_slice(&self) -> &[R] {
        match self {
            Self::One(record) => core::slice::from_ref(record),
            Self::Many(records) => records,
        }
    }

    /// Converts the records to a vector in slot order.
    #[must_use]
    pub fn into_vec(self) -> Vec<R> {
        match self {
            Self::One(record) => alloc::vec![record],
            Self::Many(records) => records,
        }
    }

    /// Converts each record with `map`.
    pub fn map<S>(self, mut map: impl FnMut(R) -> S) -> RecordRange<S> {
        match self {
            Self::One(record) => RecordRange::One(map(record)),
            Self::Many(records) => RecordRange::Many(records.into_iter().map(map).collect()),
        }
    }
}

/// The content of a slot, as returned by a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum SlotContent<R> {
    /// The slot was never written, or was erased.
    Empty,
    /// A record with a correct checksum.
    Intact {
        /// The place for which the record was written. If it differs from the place that was read, the write was
        /// misdirected.
        home: DiskPlace,
        /// The record.
        record: R,
    },
    /// A record with a wrong checksum.
    Damaged,
    /// The device returned an error for this slot.
    Unreadable,
}

impl<R> SlotContent<R> {
    pub(crate) const fn as_ref(&self) -> SlotContent<&R> {
        match self {
            Self::Empty => SlotContent::Empty,
            Self::Intact { home, record } => SlotContent::Intact { home: *home, record },
            Self::Damaged => SlotContent::Damaged,
            Self::Unreadable => SlotContent::Unreadable,
        }
    }

    /// Converts an intact record and its home. If `convert` returns `None`, the slot counts as damaged.
    pub(crate) fn convert<S>(
        self,
        convert: impl FnOnce(DiskPlace, R) -> Option<(DiskPlace, S)>,
    ) -> SlotContent<S> {
        match self {
            Self::Empty => SlotContent::Empty,
            Self::Intact { home, record } => match convert(home, record) {
                Some((home, record)) => SlotContent::Intact { home, record },
                None => SlotContent::Damaged,
            },
            Self::Damaged => SlotContent::Damaged,
            Self::Unreadable => SlotContent::Unreadable,
        }
    }
}

/// The content of all local volumes when a process starts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct DiskImage<R> {
    /// The contents that are not empty, sorted by place.
    contents: Vec<(DiskPlace, SlotContent<R>)>,
}

impl<R> Default for DiskImage<R> {
    fn default() -> Self {
        Self { contents: Vec::new() }
    }
}

impl<R> DiskImage<R> {
    /// Returns the content of `place`.
    #[must_use]
    pub fn content(&self, place: DiskPlace) -> SlotContent<&R> {
        self.find(place).map_or(SlotContent::Empty, SlotContent::as_ref)
    }

    /// Returns the record at `place` if it is intact and was written for this place.
    #[must_use]
    pub fn record(&self, place: DiskPlace) -> Option<&R> {
        match self.find(place) {
            Some(SlotContent::Intact { home, record }) if *home == place => Some(record),
            _ => None,
        }
    }

    /// Returns the slots of `volume` within `slots` that are not empty, in ascending order.
    pub fn range(
        &self,
        volume: Volume,
        slots: Range<u64>,
    ) -> impl Iterator<Item = (DiskSlot, &SlotContent<R>)> {
        let first_index_from =
            |slot| self.contents.partition_point(|(place, _)| *place < DiskPlace { volume, slot });
        let start = first_index_from(DiskSlot(slots.start));
        let end = first_index_from(DiskSlot(slots.end));
        self.contents[start..end.max(start)].iter().map(|(place, content)| (place.slot, content))
    }

    /// Returns all places that are not empty, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = (DiskPlace, &SlotContent<R>)> {
        self.contents.iter().map(|(place, content)| (*place, content))
    }

    /// Returns true if all volumes are empty.
    #[must_use]
    pub fn is_blank(&self) -> bool {
        self.contents.is_empty()
    }

    /// Sets the content of a place. Hosts use this to build an image.
    pub fn set(&mut self, place: DiskPlace, content: SlotContent<R>) {
        // Hosts set the places in ascending order.
        let position = match self.contents.last() {
            Some((last, _)) if *last < place => Err(self.contents.len()),
            _ => self.contents.binary_search_by_key(&place, |(at, _)| *at),
        };
        match (position, content) {
            (Ok(index), SlotContent::Empty) => drop(self.contents.remove(index)),
            (Err(_), SlotContent::Empty) => {}
            (Ok(index), content) => self.contents[index].1 = content,
            (Err(index), content) => self.contents.insert(index, (place, content)),
        }
    }

    fn find(&self, place: DiskPlace) -> Option<&SlotContent<R>> {
        let index = self.contents.binary_search_by_key(&place, |(at, _)| *at).ok()?;
        self.contents.get(index).map(|(_, content)| content)
    }
}

/// The cause of a failed disk operation. There is no timeout error: an operation that hangs never completes, and the
/// machine must arm a timer if it needs one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum DiskError {
    /// The device reported an error. The writes that the operation covered may or may not be durable.
    Io,
    /// The volume had no space left for one of the covered writes.
    Full,
}

/// The way in which a system call of a real program uses a file. Syncs are effects, so they are not among these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileOperation {
    /// It reads data.
    Read,
    /// It needs further space on the disk.
    Grow,
    /// It changes data, a length or a name, and needs no further space.
    Change,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_detects_misdirected_records() {
        let mut image = DiskImage::default();
        let here = DiskPlace::local(0, 4);
        let there = DiskPlace::local(0, 9);
        image.set(here, SlotContent::Intact { home: there, record: 1_u8 });
        image.set(there, SlotContent::Intact { home: there, record: 2_u8 });
        assert_eq!(image.record(here), None);
        assert_eq!(image.record(there), Some(&2));
        assert_eq!(image.range(Volume::Local(0), 0..9).count(), 1);
        image.set(here, SlotContent::Empty);
        assert_eq!(image.content(here), SlotContent::Empty);
        assert!(!image.is_blank());
    }
}
