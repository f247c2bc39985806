//! Start numbers: a node counts its starts on its disk, so that it never uses an identifier again after a restart.
//!
//! **Purpose.** A restarted node no longer knows which ballots, timestamps and sessions it used. So it includes the
//! number of its start in each of them. If the disk has lost the last start number, the node also knows that other
//! records may be missing.
//!
//! **Writing.** The start number has two places. Each new number goes to the place that does not hold the last durable
//! one. So a torn write destroys only a number that the node has not used yet. Before it writes, the node syncs the
//! number that it read. After a process crash that number may never have been synced, and the next write would replace
//! the last durable one. The deployment writes a zero. A disk without any start number has therefore been replaced or
//! erased.
//!
//! **Decaying disks.** If the disk may decay, the machine writes the number to both places before it acts
//! ([`CountsStarts::TWICE`]). With a single copy a decayed number would look like a torn write, and the node would use
//! the previous number again.
//!
//! **Missing numbers.** If no start number is left, or if an unreadable place may hold one, the node cannot tell which
//! identifiers it used. It then writes no number, so later starts come to the same conclusion until the disk can be
//! read again or is repaired. It does write a mark to a third place. With this mark, a later start that finds only the
//! deployment's zero is not mistaken for the first start.

use crate::{Context, DiskImage, DiskPlace, Machine, SlotContent, StableHash, Volume};

/// The number of a node's start. The deployment writes 0, and the first start is 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[doc(alias("incarnation", "boot count"))]
pub struct StartNumber(pub u32);

/// A machine that counts its starts, and the conversion of start numbers to its records and tickets.
pub trait CountsStarts: Machine {
    /// The volume that holds the start number. Its first three slots are reserved.
    const VOLUME: Volume = Volume::Local(0);

    /// True if the start number must be durable in two places because one of them may decay.
    const TWICE: bool = false;

    /// Returns the record for a start number.
    fn record(number: StartNumber) -> Self::Record;

    /// Returns the start number in a record, or `None` if it is a record of another kind.
    fn count(record: &Self::Record) -> Option<StartNumber>;

    /// Returns the ticket for a sync that makes this start number durable.
    fn ticket(number: StartNumber) -> Self::Ticket;

    /// Returns true if this process knew the number of its start when it started. By default a process does not run
    /// without it.
    fn knows_start(&self) -> bool {
        true
    }
}

/// The number of the current start, and the progress of making it durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct StartCounter {
    /// The number of this start; the first one is 1. It is also 1 if no earlier number can be read.
    pub current: StartNumber,
    /// True once this number, or the mark for a missing number, is durable. Until then the machine must do nothing that
    /// the next start needs to know of.
    pub durable: bool,
    /// True if the disk still held the number of the last start.
    pub known: bool,
    /// The place for the next write, 0 or 1.
    next_copy: u8,
    /// The number of copies of this start number that are still to be written.
    remaining_writes: u8,
}

/// The mark for a missing number is stored as the number zero.
const MISSING_NUMBER: StartNumber = StartNumber(0);

const fn mark_place(volume: Volume) -> DiskPlace {
    DiskPlace { volume, slot: crate::DiskSlot(2) }
}

fn number_place(volume: Volume, copy: u8) -> DiskPlace {
    DiskPlace { volume, slot: crate::DiskSlot(u64::from(copy)) }
}

/// Returns the record that the deployment writes before a node starts for the first time.
#[must_use]
pub fn initial_record<M: CountsStarts>() -> (DiskPlace, M::Record) {
    (number_place(M::VOLUME, 0), M::record(StartNumber(0)))
}

impl StartCounter {
    /// Determines the number of this start from the boot image.
    #[must_use]
    pub fn from_image<M: CountsStarts>(image: &DiskImage<M::Record>) -> Self {
        let last = last_start::<M>(image);
        let current = StartNumber(last.map_or(1, |StartNumber(last)| last + 1));
        let holds_last = |copy| {
            let record = image.record(number_place(M::VOLUME, copy));
            last.is_some() && record.and_then(M::count) == last
        };
        let next_copy = u8::from(holds_last(0));
        Self {
            current,
            durable: false,
            known: last.is_some(),
            next_copy,
            remaining_writes: 1 + u8::from(M::TWICE),
        }
    }

    /// Returns true if the node has never started before, so that it cannot have forgotten anything.
    #[must_use]
    pub fn is_first<M: CountsStarts>(self, image: &DiskImage<M::Record>) -> bool {
        // Any content at the place of the mark, even a damaged one, shows that a mark was written.
        let is_marked = !matches!(image.content(mark_place(M::VOLUME)), SlotContent::Empty);
        self.known && self.current == StartNumber(1) && !is_marked
    }

    /// Starts to make this start number durable, or the mark if the last number is missing. The machine must pass the
    /// tickets of completed syncs to [`StartCounter::on_synced`].
    ///
    /// The first sync covers the last number, which was read from the disk. Its ticket therefore has that number, and
    /// its completion starts the write of the new one.
    pub fn make_durable<M: CountsStarts>(
        self,
        image: &DiskImage<M::Record>,
        cx: &mut Context<'_, M>,
    ) {
        if self.known {
            return cx.sync(M::VOLUME, M::ticket(StartNumber(self.current.0 - 1)));
        }
        let mark = mark_place(M::VOLUME);
        // An intact mark need not be written again.
        if image.record(mark).is_none() {
            cx.write(mark, M::record(MISSING_NUMBER));
        }
        cx.sync(M::VOLUME, M::ticket(self.current));
    }

    /// Handles the completed sync for `number`. If this is the number that was read, the number of this start is
    /// written next, to one place or to both in turn.
    pub fn on_synced<M: CountsStarts>(&mut self, number: StartNumber, cx: &mut Context<'_, M>) {
        if number == self.current && (self.remaining_writes == 0 || !self.known) {
            self.durable = true;
        } else if self.remaining_writes > 0 {
            cx.write(number_place(M::VOLUME, self.next_copy), M::record(self.current));
            cx.sync(M::VOLUME, M::ticket(self.current));
            self.next_copy = 1 - self.next_copy;
            self.remaining_writes -= 1;
        }
    }
}

/// Returns the highest start number on the volume, or `None` if it cannot be determined.
///
/// A number in the wrong place is included, because a start has used it. A damaged number is ignored: either its write
/// was torn before the node used it, or the other place holds the same number. An unreadable number may be the highest
/// one, so the result is `None`.
fn last_start<M: CountsStarts>(image: &DiskImage<M::Record>) -> Option<StartNumber> {
    let mark = mark_place(M::VOLUME);
    let mut last = None;
    for (slot, content) in image.range(M::VOLUME, 0..u64::MAX) {
        match content {
            SlotContent::Intact { home, .. } if *home == mark => {}
            SlotContent::Intact { record, .. } => match M::count(record) {
                // No higher number exists, so the next start would reuse this one.
                Some(StartNumber(u32::MAX)) => return None,
                number => last = last.max(number),
            },
            // An unreadable slot after the reserved ones holds no start number.
            SlotContent::Unreadable if slot < mark.slot => return None,
            SlotContent::Unreadable | SlotContent::Empty | SlotContent::Damaged => {}
        }
    }
    last
}
