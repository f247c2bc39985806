//! The effects of damage on Disk Paxos: how records depend on each other, and which disks still count.
//!
//! This depends only on what faults did to the disks, never on what a processor reports.

use interregnum_core::disk_paxos::Record;
use interregnum_core::disk_paxos::record::{SlotPurpose, purpose};
use interregnum_sim::prelude::*;
use interregnum_sim::system::Chunk;

/// All kinds of records.
pub const RECORD_KINDS: &[&str] = &["format", "block", "decision"];

/// Returns the kind of a record, one of [`RECORD_KINDS`].
#[must_use]
pub const fn record_kind<V>(record: &Record<V>) -> &'static str {
    match record {
        Record::Format => "format",
        Record::Block(_) => "block",
        Record::Decided(_) => "decision",
    }
}

/// Returns the chunk that a place on a disk belongs to.
///
/// A disk may lose one copy of each block, and it must be the same copy for all blocks. Recorded decisions only save
/// time. A disk without its format record does not count.
#[must_use]
pub fn chunk(place: DiskPlace, processors: u8) -> Chunk {
    match purpose(place.slot, processors) {
        SlotPurpose::Format => Chunk::Identity,
        SlotPurpose::Decided(_) => Chunk::Replicated(place.slot.0),
        SlotPurpose::Block { copy, .. } => Chunk::Spare { number: copy, of: 2 },
    }
}

/// Returns the disks that were never replaced and that still have a copy of every block.
#[must_use]
pub(crate) fn intact_disks<M: Machine>(processors: u8, disks: u8, view: View<'_, M>) -> NodeSet {
    let disks = (processors..processors.saturating_add(disks)).map(NodeId);
    disks
        .filter(|disk| !view.had_disk_replaced(*disk) && has_every_block(*disk, processors, view))
        .collect()
}

/// Returns true if the disk has its format record and at least one of the two copies of every block.
fn has_every_block<M: Machine>(disk: NodeId, processors: u8, view: View<'_, M>) -> bool {
    // Places come in ascending order, so the two copies of a block are neighbours. Long runs have many bad places.
    let mut previous_block = None;
    view.damaged_places(disk).all(|place| match purpose(place.slot, processors) {
        SlotPurpose::Format => false,
        SlotPurpose::Decided(_) => true,
        SlotPurpose::Block { number, of: owner, .. } => {
            previous_block.replace((number, owner)) != Some((number, owner))
        }
    })
}
