//! A record stored in two places, so that neither a torn write nor a decayed sector loses it.
//!
//! **Why two copies.** If a power failure tears a write, the record that was to be replaced is destroyed, too. A torn
//! record looks like a decayed one. With one place, or with two places written in turn, a reader could not tell whether
//! the destroyed record was the last committed one.
//!
//! **Writing.** The worse copy, which is bad or older, is written and synced first, then the other copy. The record is
//! committed when both copies are durable. At any time at least one place holds the last committed record or a newer
//! one. If both copies are bad, the record is lost.
//!
//! **Example.** Both places hold record 3. The power fails while record 4 is written to place 0, which is damaged now.
//! The next start finds record 3 in place 1, and writes to place 0 first. If it wrote to place 1 and the power failed
//! again, no record would be left.

use crate::{DiskImage, DiskPlace, SlotContent, StableHash};

/// The result of reading both copies at a start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum FoundCopies<R> {
    /// No record was ever committed. An uncommitted first copy may be unreadable now, and readable at a later start. That
    /// is as harmless as a late request, unless the record refers to other data: then overwrite it before that data.
    Nothing,
    /// Both places hold the same record.
    Twice(R),
    /// Only one place holds the newest record. It is committed once both places hold it.
    Once {
        /// The newest record.
        record: R,
        /// The copy to write first, 0 or 1.
        worse: u8,
    },
    /// Both copies were written and neither is good, so the last committed record is unknown.
    Lost,
}

/// Reads the two copies of a record. The first is at `first_place`, and the second is in the next slot.
///
/// `extract` returns the wanted part of a record, or `None` if the record is of another kind. `is_newer` returns true
/// if its first argument was written after the second.
pub fn read<R, T: PartialEq>(
    image: &DiskImage<R>,
    first_place: DiskPlace,
    extract: impl Fn(&R) -> Option<T>,
    is_newer: impl Fn(&T, &T) -> bool,
) -> FoundCopies<T> {
    // Returns `None` for a bad copy, and `Some(None)` if no copy was written.
    let read_copy = |number| {
        let place = first_place.offset(number);
        match image.content(place) {
            SlotContent::Empty => Some(None),
            SlotContent::Intact { home, record } if home == place => extract(record).map(Some),
            SlotContent::Intact { .. } | SlotContent::Damaged | SlotContent::Unreadable => None,
        }
    };
    match (read_copy(0), read_copy(1)) {
        (Some(Some(first)), Some(Some(second))) if first == second => FoundCopies::Twice(first),
        (Some(Some(first)), Some(Some(second))) if is_newer(&second, &first) => {
            FoundCopies::Once { record: second, worse: 0 }
        }
        (Some(Some(first)), _) => FoundCopies::Once { record: first, worse: 1 },
        (_, Some(Some(second))) => FoundCopies::Once { record: second, worse: 0 },
        // The first copy is always written first, so only an empty second one shows that no record was committed.
        (_, Some(None)) => FoundCopies::Nothing,
        (_, None) => FoundCopies::Lost,
    }
}

/// The committed record and the state of the current write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct MirroredRecord<R> {
    /// The newest record that is known to be durable in both places, or a default value if none is known.
    pub kept: R,
    /// The copy to write first, 0 or 1.
    worse_copy: u8,
    unfinished_write: Option<UnfinishedWrite<R>>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
struct UnfinishedWrite<R> {
    record: R,
    /// True once one copy is durable and the other one is being written.
    is_last_copy: bool,
}

impl<R: Clone> MirroredRecord<R> {
    /// Creates the state for a committed record `kept`. If `kept` is only a default that is not on the disk, the copy
    /// `worse_copy` is written first.
    pub const fn new(kept: R, worse_copy: u8) -> Self {
        Self { kept, worse_copy, unfinished_write: None }
    }

    /// Returns the record to use after a start, and the state for later writes. `default` is the record to use if none
    /// was ever committed. The returned record is `None` if both copies are bad.
    ///
    /// A record that was found only once is not committed yet. The machine must write it again before it relies on it.
    pub fn from_copies(found: FoundCopies<R>, default: R) -> (Option<R>, Self) {
        match found {
            FoundCopies::Nothing => (Some(default.clone()), Self::new(default, 0)),
            FoundCopies::Twice(record) => (Some(record.clone()), Self::new(record, 0)),
            FoundCopies::Once { record, worse } => (Some(record), Self::new(default, worse)),
            FoundCopies::Lost => (None, Self::new(default, 0)),
        }
    }

    /// Returns true while copies are being written.
    pub const fn is_busy(&self) -> bool {
        self.unfinished_write.is_some()
    }

    /// Starts to store `record`. The caller must write it to the returned copy and then sync. No other write may be in
    /// progress ([`Self::is_busy`]): its sync would count for this record.
    pub fn begin_write(&mut self, record: R) -> u8 {
        self.unfinished_write = Some(UnfinishedWrite { record, is_last_copy: false });
        self.worse_copy
    }

    /// Handles a completed sync. Returns the copy and the record to write next, or `None` if the record is committed.
    pub fn on_synced(&mut self) -> Option<(u8, R)> {
        let unfinished_write = self.unfinished_write.take()?;
        if unfinished_write.is_last_copy {
            self.kept = unfinished_write.record;
            self.worse_copy = 0;
            return None;
        }
        let record = unfinished_write.record.clone();
        self.unfinished_write = Some(UnfinishedWrite { is_last_copy: true, ..unfinished_write });
        Some((1 - self.worse_copy, record))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: DiskPlace = DiskPlace::local(0, 6);

    fn read_copies(contents: [SlotContent<u8>; 2]) -> FoundCopies<u8> {
        let mut image = DiskImage::default();
        for (number, content) in (0..).zip(contents) {
            image.set(FIRST.offset(number), content);
        }
        read(&image, FIRST, |record| Some(*record), |one, other| one > other)
    }

    /// Record 3 is committed, and the power fails while record 4 is written. At any step and with any outcome of the
    /// write, a start must find record 3 or 4 and name the worse copy.
    #[test]
    fn a_committed_record_survives_any_torn_write() {
        let intact = |number, record| SlotContent::Intact { home: FIRST.offset(number), record };
        let old = |number| intact(number, 3);
        let new = |number| intact(number, 4);
        assert_eq!(read_copies([SlotContent::Empty, SlotContent::Empty]), FoundCopies::Nothing);
        assert_eq!(read_copies([SlotContent::Damaged, SlotContent::Empty]), FoundCopies::Nothing);
        assert_eq!(read_copies([old(0), old(1)]), FoundCopies::Twice(3));
        assert_eq!(
            read_copies([SlotContent::Damaged, old(1)]),
            FoundCopies::Once { record: 3, worse: 0 }
        );
        assert_eq!(read_copies([new(0), old(1)]), FoundCopies::Once { record: 4, worse: 1 });
        assert_eq!(
            read_copies([new(0), SlotContent::Damaged]),
            FoundCopies::Once { record: 4, worse: 1 }
        );
        assert_eq!(read_copies([old(0), new(1)]), FoundCopies::Once { record: 4, worse: 0 });
        assert_eq!(read_copies([SlotContent::Damaged, SlotContent::Unreadable]), FoundCopies::Lost);
        assert_eq!(read_copies([SlotContent::Empty, SlotContent::Unreadable]), FoundCopies::Lost);
        // A misdirected record is not a copy of this one.
        assert_eq!(read_copies([intact(1, 9), SlotContent::Damaged]), FoundCopies::Lost);
    }

    #[test]
    fn a_record_is_committed_when_both_copies_are_durable() {
        let mut copies = MirroredRecord::new(3, 1);
        assert_eq!(copies.begin_write(4), 1);
        assert_eq!((copies.on_synced(), copies.kept), (Some((0, 4)), 3));
        assert_eq!((copies.on_synced(), copies.kept, copies.is_busy()), (None, 4, false));
        assert_eq!(copies.begin_write(5), 0);
    }

    #[test]
    fn a_start_writes_the_worse_copy_first() {
        for worse in [0, 1] {
            let (known, mut copies) =
                MirroredRecord::from_copies(FoundCopies::Once { record: 3, worse }, 0);
            assert_eq!(
                (known, copies.begin_write(4)),
                (Some(3), worse),
                "the other copy is the only good one"
            );
        }
        assert_eq!(MirroredRecord::from_copies(FoundCopies::Lost, 0).0, None);
        assert_eq!(MirroredRecord::from_copies(FoundCopies::Nothing, 0).0, Some(0));
    }
}
