//! The records on a node's disk, and their places.
//!
//! All records are on one volume, so one sync covers all earlier writes:
//!
//! | slot | record |
//! | --- | --- |
//! | 0 | [`Record::Format`], written by the deployment |
//! | 1, 2 | two copies of [`Record::Promised`], written and flushed one after the other |
//! | 3 | [`Record::Pointer`]: names the current snapshot and the start of the log |
//! | 4, 5 | two places for a [`Record::Snapshot`], used in turn |
//! | 16 + 6s | the entry of log slot s, area 0: [`Record::Accepted`] or [`Record::Chosen`] |
//! | 17 + 6s, 18 + 6s | the same entry in two copies, if the node mirrors entries |
//! | 19 + 6s to 21 + 6s | the same three places for area 1 |
//!
//! **Two areas.** A torn write destroys the previous record at its place. The next acceptance for a slot
//! therefore goes to the other area, and never overwrites the latest durable one.
//!
//! **Torn or damaged?** An unreadable entry has two possible causes: a torn write that was never acknowledged,
//! or damage to an acknowledged entry. With mirrored entries, the other copy distinguishes them. Both copies
//! are written under one sync, and the acceptance is revealed only after that sync:
//! - If one copy is readable, nothing is lost. Boot restores the missing copy before it relies on the other.
//! - If one copy is unreadable and the other was never written, the sync never completed. The entry is dropped.
//! - If both copies are unreadable, the entry may have been acknowledged and counts as lost. A power failure
//!   that tears both copies looks the same, which is safe.
//!
//! An entry without a mirror counts as lost if it is unreadable. It has a place of its own, so an absent copy
//! means the same after the node is configured differently.
//!
//! The places of a slot follow from its number. Damage therefore never hides *which* slot is lost. A misdirected
//! record reveals two losses: the record that it overwrote, and the one missing at its intended place.
//!
//! The deployment writes the records of [`initial_records`]. If they are missing, the disk was replaced or erased.

pub use super::message::Snapshot;
use super::message::{Ballot, ClusterId};
use crate::consensus::{App, LogEntry, LogSlot};
use crate::{DiskPlace, NodeId, Span, StableHash, Volume};
use alloc::sync::Arc;

/// The volume of all records.
pub const VOLUME: Volume = Volume::Local(0);
/// The place of the format record.
pub const FORMAT: DiskPlace = DiskPlace::local(0, 0);
/// The places of the two copies of the promise.
pub const PROMISED: [DiskPlace; 2] = [DiskPlace::local(0, 1), DiskPlace::local(0, 2)];
/// The place of the pointer to the snapshot.
pub const POINTER: DiskPlace = DiskPlace::local(0, 3);
/// The two places for snapshots.
pub const SNAPSHOTS: [DiskPlace; 2] = [DiskPlace::local(0, 4), DiskPlace::local(0, 5)];
/// The first disk slot of the log.
const FIRST_LOG_SLOT: u64 = 16;
/// The number of disk slots per log slot.
const PLACES_PER_SLOT: u64 = 6;

/// The content of a disk slot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(bound = "A: crate::encoded::EncodableApp")
)]
pub enum Record<A: App> {
    /// The node and the cluster to which this disk belongs.
    Format {
        /// The cluster to which the disk belongs.
        cluster: ClusterId,
        /// The node to which the disk belongs.
        node: NodeId,
    },
    /// One copy of the highest ballot promised.
    Promised {
        /// The highest ballot promised.
        ballot: Ballot,
        /// The longest lease that the node may have granted.
        grant: Span,
    },
    /// Names the current snapshot.
    Pointer {
        /// The place of the snapshot, 0 or 1.
        place: u8,
        /// The last slot in the snapshot; 0 before the first snapshot.
        applied: LogSlot,
        /// The first slot of the log. All earlier slots are chosen and part of the snapshot.
        log_start: LogSlot,
    },
    /// A snapshot.
    Snapshot(Arc<Snapshot<A>>),
    /// An entry that the node accepted.
    Accepted {
        /// The slot of the entry.
        slot: LogSlot,
        /// The ballot in which it was accepted.
        ballot: Ballot,
        /// The entry accepted in that ballot.
        entry: LogEntry<A>,
    },
    /// An entry that another node reported as chosen.
    Chosen {
        /// The slot of the entry.
        slot: LogSlot,
        /// The chosen entry.
        entry: LogEntry<A>,
    },
}

/// One of the two groups of places for the entry of a log slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum EntryArea {
    /// The first.
    Zero,
    /// The second.
    One,
}

impl EntryArea {
    /// Both areas.
    pub const BOTH: [Self; 2] = [Self::Zero, Self::One];

    /// Returns the other area.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::Zero => Self::One,
            Self::One => Self::Zero,
        }
    }

    const fn offset(self) -> u64 {
        match self {
            Self::Zero => 0,
            Self::One => 3,
        }
    }
}

/// The purpose of a disk slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum SlotPurpose {
    /// The format record.
    Format,
    /// A copy of the promise.
    Promised,
    /// The pointer to the snapshot.
    Pointer,
    /// A place for a snapshot.
    Snapshot,
    /// The entry of a log slot, without a mirror.
    Entry(LogSlot, EntryArea),
    /// One of the two copies of a mirrored entry.
    Mirrored(LogSlot, EntryArea),
    /// Never written.
    Unused,
}

/// Returns the purpose of a disk slot.
#[inline]
#[must_use]
pub fn purpose(disk_slot: u64) -> SlotPurpose {
    match disk_slot {
        0 => SlotPurpose::Format,
        1 | 2 => SlotPurpose::Promised,
        3 => SlotPurpose::Pointer,
        4 | 5 => SlotPurpose::Snapshot,
        6..FIRST_LOG_SLOT => SlotPurpose::Unused,
        _ => {
            let slot = LogSlot((disk_slot - FIRST_LOG_SLOT) / PLACES_PER_SLOT);
            match (disk_slot - FIRST_LOG_SLOT) % PLACES_PER_SLOT {
                0 => SlotPurpose::Entry(slot, EntryArea::Zero),
                1 | 2 => SlotPurpose::Mirrored(slot, EntryArea::Zero),
                3 => SlotPurpose::Entry(slot, EntryArea::One),
                _ => SlotPurpose::Mirrored(slot, EntryArea::One),
            }
        }
    }
}

/// Returns the place of an entry without a mirror.
#[must_use]
pub const fn entry_place(slot: LogSlot, area: EntryArea) -> DiskPlace {
    DiskPlace::local(
        0,
        slot.0.saturating_mul(PLACES_PER_SLOT).saturating_add(FIRST_LOG_SLOT + area.offset()),
    )
}

/// Returns the places of the two copies of a mirrored entry.
#[must_use]
pub const fn mirrored_places(slot: LogSlot, area: EntryArea) -> [DiskPlace; 2] {
    let entry = entry_place(slot, area);
    [entry.offset(1), entry.offset(2)]
}

/// Returns the records that the deployment writes to a node's disk before its first start.
#[must_use]
pub fn initial_records<A: App>(cluster: ClusterId, node: NodeId) -> [(DiskPlace, Record<A>); 4] {
    let promised = || Record::Promised { ballot: Ballot::NONE, grant: Span::ZERO };
    let pointer = Record::Pointer { place: 0, applied: LogSlot::ZERO, log_start: LogSlot::FIRST };
    [
        (FORMAT, Record::Format { cluster, node }),
        (PROMISED[0], promised()),
        (PROMISED[1], promised()),
        (POINTER, pointer),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_place_has_one_purpose() {
        for slot in [LogSlot(0), LogSlot(1), LogSlot(77)] {
            for area in EntryArea::BOTH {
                assert_eq!(purpose(entry_place(slot, area).slot.0), SlotPurpose::Entry(slot, area));
                for place in mirrored_places(slot, area) {
                    assert_eq!(purpose(place.slot.0), SlotPurpose::Mirrored(slot, area));
                }
            }
        }
        for place in SNAPSHOTS {
            assert_eq!(purpose(place.slot.0), SlotPurpose::Snapshot);
        }
        assert_eq!(purpose(FORMAT.slot.0), SlotPurpose::Format);
        assert_eq!(purpose(POINTER.slot.0), SlotPurpose::Pointer);
        assert_eq!(purpose(15), SlotPurpose::Unused);
    }
}
