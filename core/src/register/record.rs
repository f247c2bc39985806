//! The durable records and their places: the start number and two copies of each block.

use super::message::{BlockId, BlockState, Ticket};
use super::{CorrectRules, Register, Rules};
use crate::starts::{self, CountsStarts, StartNumber};
use crate::{DiskPlace, OpaqueValue, StableHash, Volume};

/// The volume of all records.
pub const VOLUME: Volume = Volume::Local(0);

/// The slot of the first block. Slots 0 to 2 are reserved for the start number, and slot 3 is unused.
const FIRST_BLOCK: u64 = 4;

/// The content of a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Record<V> {
    /// The number of a start.
    Start(StartNumber),
    /// A copy of a block.
    Block(BlockState<V>),
}

impl<V: OpaqueValue, R: Rules> CountsStarts for Register<V, R> {
    const TWICE: bool = true;

    fn record(number: StartNumber) -> Record<V> {
        Record::Start(number)
    }

    fn count(record: &Record<V>) -> Option<StartNumber> {
        match record {
            Record::Start(number) => Some(*number),
            Record::Block(_) => None,
        }
    }

    fn ticket(number: StartNumber) -> Ticket {
        Ticket::Start(number)
    }
}

/// Returns the place of the first copy of a block. The second copy is in the next slot.
#[must_use]
pub const fn place(block: BlockId) -> DiskPlace {
    DiskPlace::local(0, FIRST_BLOCK + 2 * block.0 as u64)
}

/// Returns the block that has a copy in this slot, and the number of the copy, 0 or 1.
#[must_use]
pub fn block_at(slot: u64) -> Option<(BlockId, u8)> {
    let index = slot.checked_sub(FIRST_BLOCK)?;
    Some((BlockId(u32::try_from(index / 2).ok()?), u8::from(index % 2 == 1)))
}

/// Returns the record that the deployment writes before a node starts for the first time.
#[must_use]
pub fn initial_record<V: OpaqueValue>() -> (DiskPlace, Record<V>) {
    starts::initial_record::<Register<V, CorrectRules>>()
}
