//! The records on a node's disk: the number of its starts, and its lease terms.
//!
//! Leases are never written to disk. New terms are written only after a restart with different ones, and after
//! all leases granted under the old terms have expired. One place is therefore enough: if the write is torn,
//! the next start needs neither value. If the place is unreadable, it may hold longer terms, so the node must
//! not start.

use super::config::Terms;
use super::message::{StartNumber, Started};
use super::{CorrectRules, PaxosLease, Rules};
use crate::starts::{self, CountsStarts};
use crate::{DiskImage, DiskPlace, DiskSlot, SlotContent, StableHash};

/// The content of a disk slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Record {
    /// The number of starts so far.
    Start(StartNumber),
    /// The terms under which the node grants leases.
    Terms(Terms),
}

/// The place of the terms, after the places of the start number.
const TERMS: DiskSlot = DiskSlot(3);

impl<R: Rules> CountsStarts for PaxosLease<R> {
    fn record(number: StartNumber) -> Record {
        Record::Start(number)
    }

    fn count(record: &Record) -> Option<StartNumber> {
        match record {
            Record::Start(number) => Some(*number),
            Record::Terms(_) => None,
        }
    }

    fn ticket(number: StartNumber) -> Started {
        Started(number)
    }

    fn knows_start(&self) -> bool {
        self.starts.known
    }
}

/// Returns the start number that the deployment writes before a node's first start.
#[must_use]
pub fn initial_record() -> (DiskPlace, Record) {
    starts::initial_record::<PaxosLease<CorrectRules>>()
}

/// Returns the record of the lease terms. The deployment writes it, so that the first start need not. A node
/// that restarts with different terms also writes it.
#[must_use]
pub const fn terms_record(terms: Terms) -> (DiskPlace, Record) {
    let volume = <PaxosLease<CorrectRules> as CountsStarts>::VOLUME;
    (DiskPlace { volume, slot: TERMS }, Record::Terms(terms))
}

/// The state of this life's lease terms on the disk. The next life reads them from there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) enum SavedTerms {
    /// The disk has no terms. Earlier lives are assumed to have had the same ones.
    Missing,
    /// The disk has the different terms of an earlier life.
    Different,
    /// The terms of this life are being written.
    Writing,
    /// The terms of this life are durable.
    Durable,
}

/// The error that the disk cannot read the terms of earlier lives, although it may hold them.
pub(super) struct UnreadableTerms;

/// Returns the terms under which earlier lives granted leases, if they were written.
pub(super) fn saved_terms(image: &DiskImage<Record>) -> Result<Option<Terms>, UnreadableTerms> {
    let volume = <PaxosLease<CorrectRules> as CountsStarts>::VOLUME;
    let place = DiskPlace { volume, slot: TERMS };
    match (image.content(place), image.record(place)) {
        (SlotContent::Unreadable, _) => Err(UnreadableTerms),
        (_, Some(Record::Terms(terms))) => Ok(Some(*terms)),
        _ => Ok(None),
    }
}
