//! The contents of a disk's slots, and the possible changes to them.

use super::TraceMark;
use crate::cluster::rng::{SeededRng, is_within};
use crate::scenario::Ratio;
use interregnum_core::{DiskError, DiskPlace, DiskSlot, ProcessId, SlotContent, StableHash};
use std::ops::Range;

#[derive(Clone, StableHash)]
pub(crate) struct StoredRecord<R> {
    /// The place that the process wrote it to. A misdirected write puts it elsewhere.
    pub(crate) home: DiskPlace,
    pub(crate) record: R,
}

/// The content of one slot of a medium. Writing or erasing a damaged slot repairs it.
#[derive(Clone)]
pub(crate) enum DurableContent<R> {
    /// A record. If its `home` is another slot, a misdirected write put it here.
    Record(StoredRecord<R>),
    /// Unreadable content, with the fault that caused it.
    Defective(SlotDefect, u32),
}

/// The reason why a slot is unreadable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlotDefect {
    /// The checksum is wrong.
    Damaged,
    /// The device reports an error on every read.
    Unreadable,
}

/// A change that can be read but is not durable yet. A write of several slots consists of one change for each, so that
/// a power failure can tear it.
#[derive(Clone)]
pub(crate) struct DiskChange<R> {
    pub(crate) by: ProcessId,
    /// The event of the write. Empty for an erasure.
    pub(crate) cause: TraceMark,
    pub(crate) kind: ChangeKind<R>,
}

impl<R> DiskChange<R> {
    /// Creates a change that no event shows.
    pub(crate) const fn new(by: ProcessId, kind: ChangeKind<R>) -> Self {
        Self { by, cause: TraceMark(None), kind }
    }

    /// Returns the record of a write that the disk has accepted, even if a fault misdirects it.
    pub(super) const fn stored(&self) -> Option<&StoredRecord<R>> {
        match &self.kind {
            ChangeKind::Write(stored) | ChangeKind::Misdirected { stored, .. } => Some(stored),
            _ => None,
        }
    }
}

#[derive(Clone)]
pub(crate) enum ChangeKind<R> {
    Write(StoredRecord<R>),
    Erase(Range<DiskSlot>),
    /// A write that the disk acknowledges, although a fault discards it or sends it to another slot.
    Misdirected {
        stored: StoredRecord<R>,
        target: Option<DiskSlot>,
        fault: u32,
    },
    /// A write or erasure that failed. The next sync of its process fails.
    Failed(DiskError),
    /// A failed change. Its error has been reported or no longer matters.
    Ignored,
}

/// The effect of a power failure on a change that is not durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PowerLossOutcome {
    Kept,
    Lost,
    /// Half of the change was written: the slot holds neither the old record nor the new one.
    Torn,
}

/// The probabilities of these effects.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PowerLossOdds {
    /// The share of the changes that are kept.
    pub(crate) keep: Ratio,
    /// The share of the lost changes that are torn.
    pub(crate) torn: Ratio,
}

impl PowerLossOdds {
    /// Chooses the effect on one change at random. Each change is independent, so later ones may survive earlier ones.
    /// Every call uses one random word, whatever the result.
    pub(crate) fn random_outcome(self, rng: &mut SeededRng) -> PowerLossOutcome {
        let random_bits = rng.word();
        if is_within(random_bits >> 32, self.keep) {
            PowerLossOutcome::Kept
        } else if is_within(random_bits & 0xffff_ffff, self.torn) {
            PowerLossOutcome::Torn
        } else {
            PowerLossOutcome::Lost
        }
    }
}

impl<R> DurableContent<R> {
    /// Returns true if the content is readable and belongs in this slot.
    pub(super) fn is_valid_at(&self, slot: DiskSlot) -> bool {
        matches!(self, Self::Record(stored) if stored.home.slot == slot)
    }
}

impl<R: Clone> DurableContent<R> {
    /// Returns the result of a read. If the content is unreadable, also returns the fault that caused it.
    pub(crate) fn read(&self) -> (SlotContent<R>, Option<u32>) {
        match self {
            Self::Record(stored) => (intact_content(stored), None),
            Self::Defective(SlotDefect::Damaged, fault) => (SlotContent::Damaged, Some(*fault)),
            Self::Defective(SlotDefect::Unreadable, fault) => {
                (SlotContent::Unreadable, Some(*fault))
            }
        }
    }
}

pub(super) fn intact_content<R: Clone>(stored: &StoredRecord<R>) -> SlotContent<R> {
    SlotContent::Intact { home: stored.home, record: stored.record.clone() }
}
