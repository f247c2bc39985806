//! The parts of a node's disk, by which events and checks describe damage.

use interregnum_core::consensus::LogSlot;
use interregnum_core::paxos::record::{self, EntryArea, SlotPurpose, VOLUME};
use interregnum_core::{DiskPlace, StableHash};

/// A part of a node's disk that a fault can destroy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub enum DiskPart {
    /// The record that says which node the disk belongs to.
    Format,
    /// One of the two copies of the promise.
    Promise(usize),
    /// The snapshot at one of the two places.
    Snapshot(usize),
    /// The record in one of the two areas of a log slot, if it is written once.
    Entry(LogSlot, EntryArea),
    /// One of two copies of the record in one of the two areas of a log slot.
    Mirrored(LogSlot, EntryArea),
}

impl DiskPart {
    /// Returns the part that a place on the disk belongs to. Returns `None` for places that no node relies on. They
    /// include the pointer: without it, a node still has its snapshots.
    pub(super) fn at(place: DiskPlace) -> Option<Self> {
        if place.volume != VOLUME {
            return None;
        }
        let index_among = |places: &[DiskPlace; 2]| places.iter().position(|known| *known == place);
        match record::purpose(place.slot.0) {
            SlotPurpose::Format => Some(Self::Format),
            SlotPurpose::Promised => index_among(&record::PROMISED).map(Self::Promise),
            SlotPurpose::Snapshot => index_among(&record::SNAPSHOTS).map(Self::Snapshot),
            SlotPurpose::Entry(slot, area) => Some(Self::Entry(slot, area)),
            SlotPurpose::Mirrored(slot, area) => Some(Self::Mirrored(slot, area)),
            SlotPurpose::Pointer | SlotPurpose::Unused => None,
        }
    }
}
