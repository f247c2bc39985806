//! The records on the shared disks and their places.
//!
//! All disks have the same layout: one slot for the format, one for each processor's latest decision, and two for each
//! instance and processor, for the copies of the block. If slots are reused ([`SlotReuse`](super::SlotReuse)), they
//! have the number of the first instance that uses them.

use super::message::{Ballot, Decision, InstanceNumber};
use crate::{DiskPlace, DiskSlot, NodeId, NodeSet, StableHash, Volume};

/// A record on a shared disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Record<V> {
    /// The format record, which the deployment writes once. A disk without it was replaced or erased.
    Format,
    /// The progress of a processor in an instance.
    Block(Block<V>),
    /// A decision, stored to inform other processors.
    Decided(Decision<V>),
}

/// The progress of a processor in an instance. The fields have the names of the paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Block<V> {
    /// The highest ballot that the processor has started.
    pub mbal: Ballot,
    /// The highest ballot in which it has started phase 2.
    pub bal: Ballot,
    /// The value that it proposes in ballot `bal`.
    pub inp: Option<V>,
}

impl<V> Block<V> {
    /// The block of a processor that has written nothing.
    pub const NONE: Self = Self { mbal: Ballot::NONE, bal: Ballot::NONE, inp: None };
}

const FORMAT_SLOT: u64 = 0;
const FIRST_DECISION_SLOT: u64 = 1;
const FIRST_BLOCK_SLOT: u64 = FIRST_DECISION_SLOT + NodeSet::CAPACITY as u64;

/// The purpose of a slot on a shared disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SlotPurpose {
    /// The format.
    Format,
    /// The latest decision of a processor.
    Decided(NodeId),
    /// A copy of a block.
    Block {
        /// The instance.
        number: InstanceNumber,
        /// The processor that owns the block.
        of: NodeId,
        /// The number of the copy, 0 or 1.
        copy: u8,
    },
}

/// Returns the place on a disk for this purpose, in a cluster with this number of processors.
#[must_use]
pub fn place(disk: NodeId, purpose: SlotPurpose, processor_count: u8) -> DiskPlace {
    let slot = match purpose {
        SlotPurpose::Format => FORMAT_SLOT,
        SlotPurpose::Decided(processor) => FIRST_DECISION_SLOT + u64::from(processor.0),
        SlotPurpose::Block { number, of: owner, copy } => {
            let block_index = u64::from(number.0) * u64::from(processor_count) + u64::from(owner.0);
            FIRST_BLOCK_SLOT + block_index * 2 + u64::from(copy)
        }
    };
    DiskPlace { volume: Volume::Shared(disk), slot: DiskSlot(slot) }
}

/// Returns the purpose of a slot, in a cluster with this number of processors.
///
/// # Panics
/// If `processor_count` is zero.
#[must_use]
pub fn purpose(DiskSlot(slot): DiskSlot, processor_count: u8) -> SlotPurpose {
    let to_u8 = |number: u64| u8::try_from(number).unwrap_or(u8::MAX);
    match slot {
        FORMAT_SLOT => SlotPurpose::Format,
        FIRST_DECISION_SLOT..FIRST_BLOCK_SLOT => {
            SlotPurpose::Decided(NodeId(to_u8(slot - FIRST_DECISION_SLOT)))
        }
        _ => {
            let copy_index = slot - FIRST_BLOCK_SLOT;
            let block_index = copy_index / 2;
            let copy = to_u8(copy_index % 2);
            let owner = NodeId(to_u8(block_index % u64::from(processor_count)));
            let number = u32::try_from(block_index / u64::from(processor_count));
            let number = InstanceNumber(number.unwrap_or(u32::MAX));
            SlotPurpose::Block { number, of: owner, copy }
        }
    }
}

/// Returns true if the slot holds a processor's latest decision.
pub(super) const fn is_decided(DiskSlot(slot): DiskSlot) -> bool {
    slot >= FIRST_DECISION_SLOT && slot < FIRST_BLOCK_SLOT
}

/// Returns the slot of the other copy if the slot belongs to a block.
pub(super) fn twin(DiskSlot(slot): DiskSlot) -> Option<DiskSlot> {
    let copy_index = slot.checked_sub(FIRST_BLOCK_SLOT)?;
    // The two copies of a block have the indexes 2n and 2n + 1.
    Some(DiskSlot(FIRST_BLOCK_SLOT + (copy_index ^ 1)))
}

/// Returns the record that the deployment writes to a disk before its first use.
#[must_use]
pub fn initial_record<V>(disk: NodeId) -> (DiskPlace, Record<V>) {
    // The place of this record does not depend on the number of processors.
    (place(disk, SlotPurpose::Format, 1), Record::Format)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_place_has_one_purpose() {
        let disk = NodeId(2);
        let block =
            |number, of, copy| SlotPurpose::Block { number: InstanceNumber(number), of, copy };
        for expected in [
            SlotPurpose::Format,
            SlotPurpose::Decided(NodeId(0)),
            SlotPurpose::Decided(NodeId(127)),
            block(0, NodeId(0), 0),
            block(0, NodeId(2), 1),
            block(1, NodeId(0), 0),
            block(u32::MAX, NodeId(2), 1),
        ] {
            assert_eq!(purpose(place(disk, expected, 3).slot, 3), expected);
        }
    }
}
