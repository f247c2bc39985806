//! The former names of public items, so that existing programs still compile.
//!
//! Each module here has the former names of the module with the same name. That module exports them again, so their
//! paths are the same as before.

pub(crate) mod disk_paxos;
pub(crate) mod election;
pub(crate) mod leadership;
pub(crate) mod paxos;
pub(crate) mod paxos_lease;
pub(crate) mod recovery;
pub(crate) mod register;

/// The former names that the root of the crate exports.
pub(crate) mod root {
    pub use super::{disk::*, explore::*, fold::*, id::*, machine::*};
    #[expect(deprecated, reason = "programs may still use the former names")]
    pub use super::{lens::Lens, tally::Tally};
}

pub(crate) mod consensus {
    use crate::consensus::{LogEntry, LogSlot, ProposeError};

    pub use crate::consensus::AppData as Datum;

    /// The former name of [`LogEntry`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LogEntry`"]
    pub type Entry<A> = LogEntry<A>;

    /// The former name of [`ProposeError`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ProposeError`"]
    pub type Refused = ProposeError;

    impl LogSlot {
        /// The former name of [`Self::previous`].
        #[doc(hidden)]
        #[deprecated = "renamed to `previous`"]
        #[must_use]
        pub const fn before(self) -> Self {
            self.previous()
        }

        /// The former name of [`Self::distance_from`].
        #[doc(hidden)]
        #[deprecated = "renamed to `distance_from`"]
        #[must_use]
        pub const fn above(self, lower: Self) -> u64 {
            self.distance_from(lower)
        }
    }
}

pub(crate) mod copies {
    use crate::copies::{FoundCopies, MirroredRecord};

    /// The former name of [`MirroredRecord`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MirroredRecord`"]
    pub type Copies<R> = MirroredRecord<R>;

    /// The former name of [`FoundCopies`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FoundCopies`"]
    pub type Found<R> = FoundCopies<R>;

    impl<R: Clone> MirroredRecord<R> {
        /// The former name of [`Self::from_copies`].
        #[doc(hidden)]
        #[deprecated = "renamed to `from_copies`"]
        pub fn after(found: FoundCopies<R>, nothing: R) -> (Option<R>, Self) {
            Self::from_copies(found, nothing)
        }

        /// The former name of [`Self::begin_write`].
        #[doc(hidden)]
        #[deprecated = "renamed to `begin_write`"]
        pub fn begin(&mut self, record: R) -> u8 {
            self.begin_write(record)
        }

        /// The former name of [`Self::on_synced`].
        #[doc(hidden)]
        #[deprecated = "renamed to `on_synced`"]
        pub fn synced(&mut self) -> Option<(u8, R)> {
            self.on_synced()
        }
    }
}

pub(crate) mod disk {
    use crate::disk::{DiskImage, DiskPlace, RecordRange, SlotContent};

    pub use crate::disk::DiskSlot as Slot;

    /// The former name of [`DiskPlace`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskPlace`"]
    pub type Place = DiskPlace;

    /// The former name of [`RecordRange`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RecordRange`"]
    pub type Run<R> = RecordRange<R>;

    /// The former name of [`SlotContent`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SlotContent`"]
    pub type Cell<R> = SlotContent<R>;

    /// The former name of [`DiskImage`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskImage`"]
    pub type Image<R> = DiskImage<R>;

    impl<R> DiskImage<R> {
        /// The former name of [`Self::content`].
        #[doc(hidden)]
        #[deprecated = "renamed to `content`"]
        #[must_use]
        pub fn cell(&self, place: DiskPlace) -> SlotContent<&R> {
            self.content(place)
        }
    }
}

pub(crate) mod explore {
    use crate::explore::{PendingMessage, PossibleEvents};

    /// The former name of [`PendingMessage`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PendingMessage`"]
    pub type Pending<'a, M> = PendingMessage<'a, M>;

    /// The former name of [`PossibleEvents`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PossibleEvents`"]
    pub type Prospect = PossibleEvents;
}

/// The former module of [`fingerprint`](crate::fingerprint).
pub mod fold {
    use crate::LocalTime;
    use crate::fingerprint::FingerprintHasher;

    pub use crate::fingerprint::{Fingerprint, HashedByDebug as Printed, StableHash as Fold};
    pub use interregnum_derive::Fold;

    /// The former name of [`FingerprintHasher`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FingerprintHasher`"]
    pub type Folder = FingerprintHasher;

    impl FingerprintHasher {
        /// The former name of [`Self::add_word`].
        #[doc(hidden)]
        #[deprecated = "renamed to `add_word`"]
        pub const fn word(&mut self, word: u64) {
            self.add_word(word);
        }

        /// The former name of [`Self::add_bytes`].
        #[doc(hidden)]
        #[deprecated = "renamed to `add_bytes`"]
        pub fn bytes(&mut self, bytes: &[u8]) {
            self.add_bytes(bytes);
        }

        /// The former name of [`Self::set_reference_time`].
        #[doc(hidden)]
        #[deprecated = "renamed to `set_reference_time`"]
        pub const fn rebase(&mut self, now: LocalTime) {
            self.set_reference_time(now);
        }

        /// The former name of [`Self::reference_time`].
        #[doc(hidden)]
        #[deprecated = "renamed to `reference_time`"]
        #[must_use]
        pub const fn now(&self) -> LocalTime {
            self.reference_time()
        }
    }
}

pub(crate) mod id {
    pub use crate::id::NodePart as Part;
}

/// The former module of [`layers`](crate::layers).
pub mod lens {
    pub use crate::layers::{Contains, LayerHost, Layered, Layers};

    /// The former name of [`LayerHost`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LayerHost`"]
    pub type Lens<'h, L, U> = LayerHost<'h, L, U>;
}

pub(crate) mod machine {
    use crate::disk::DiskPlace;
    use crate::machine::{Context, DiskOutcome, HaltReason, Machine};

    pub use crate::machine::{MachineData as Value, OpaqueValue as Content};

    /// The former name of [`DiskOutcome`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskOutcome`"]
    pub type Outcome<R> = DiskOutcome<R>;

    /// The former name of [`HaltReason`].
    #[doc(hidden)]
    #[deprecated = "renamed to `HaltReason`"]
    pub type Reason = HaltReason;

    impl<M: Machine> Context<'_, M> {
        /// The former name of [`Self::write_range`].
        #[doc(hidden)]
        #[deprecated = "renamed to `write_range`"]
        pub fn write_run(&mut self, at: DiskPlace, records: impl IntoIterator<Item = M::Record>) {
            self.write_range(at, records)
        }
    }
}

pub(crate) mod networked {
    use crate::networked::{DiskProcess, DiskRequest, DiskUser, RecordStored};

    /// The former name of [`DiskUser`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskUser`"]
    pub type User<M> = DiskUser<M>;

    /// The former name of [`DiskProcess`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskProcess`"]
    pub type Disk<R> = DiskProcess<R>;

    /// The former name of [`DiskRequest`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskRequest`"]
    pub type Request<R, K> = DiskRequest<R, K>;

    /// The former name of [`RecordStored`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RecordStored`"]
    pub type Taken<R> = RecordStored<R>;
}

pub(crate) mod starts {
    use crate::starts::{CountsStarts, StartCounter, initial_record};
    use crate::{Context, DiskImage, DiskPlace};

    pub use crate::starts::StartNumber as Restart;

    /// The former name of [`StartCounter`].
    #[doc(hidden)]
    #[deprecated = "renamed to `StartCounter`"]
    pub type Starts = StartCounter;

    /// The former name of [`initial_record`].
    #[doc(hidden)]
    #[deprecated = "renamed to `initial_record`"]
    #[must_use]
    pub fn format<M: CountsStarts>() -> (DiskPlace, M::Record) {
        initial_record::<M>()
    }

    impl StartCounter {
        /// The former name of [`Self::from_image`].
        #[doc(hidden)]
        #[deprecated = "renamed to `from_image`"]
        #[must_use]
        pub fn read<M: CountsStarts>(image: &DiskImage<M::Record>) -> Self {
            Self::from_image::<M>(image)
        }

        /// The former name of [`Self::make_durable`].
        #[doc(hidden)]
        #[deprecated = "renamed to `make_durable`"]
        pub fn record<M: CountsStarts>(
            self,
            image: &DiskImage<M::Record>,
            cx: &mut Context<'_, M>,
        ) {
            self.make_durable(image, cx)
        }
    }
}

/// The former module of [`reply_count`](crate::reply_count).
pub mod tally {
    /// The former name of [`ReplyCount`](crate::ReplyCount).
    #[doc(hidden)]
    #[deprecated = "renamed to `ReplyCount`"]
    pub type Tally = crate::ReplyCount;
}

pub(crate) mod time {
    use crate::time::{Deadline, LocalTime, Ppm, Span};

    impl Deadline {
        /// The former name of [`Self::remaining`].
        #[doc(hidden)]
        #[deprecated = "renamed to `remaining`"]
        #[must_use]
        pub const fn left(self, now: LocalTime) -> Span {
            self.remaining(now)
        }
    }

    impl Span {
        /// The former name of [`Self::mul_div_floor`].
        ///
        /// # Panics
        /// If `denominator` is zero.
        #[doc(hidden)]
        #[deprecated = "renamed to `mul_div_floor`"]
        #[must_use]
        pub fn scaled_down(self, numerator: u64, denominator: u64) -> Self {
            self.mul_div_floor(numerator, denominator)
        }

        /// The former name of [`Self::mul_div_ceil`].
        ///
        /// # Panics
        /// If `denominator` is zero.
        #[doc(hidden)]
        #[deprecated = "renamed to `mul_div_ceil`"]
        #[must_use]
        pub fn scaled_up(self, numerator: u64, denominator: u64) -> Self {
            self.mul_div_ceil(numerator, denominator)
        }
    }

    impl Ppm {
        /// The former name of [`Self::usable_time`].
        #[doc(hidden)]
        #[deprecated = "renamed to `usable_time`"]
        #[must_use]
        pub fn usable_of(self, grant: Span) -> Span {
            self.usable_time(grant)
        }

        /// The former name of [`Self::shortest_grant`].
        ///
        /// # Panics
        /// If the bound is 1,000,000 or more.
        #[doc(hidden)]
        #[deprecated = "renamed to `shortest_grant`"]
        #[must_use]
        pub fn covering(self, usable: Span) -> Span {
            self.shortest_grant(usable)
        }

        /// The former name of [`Self::longest_real_time`].
        ///
        /// # Panics
        /// If the bound is 1,000,000 or more.
        #[doc(hidden)]
        #[deprecated = "renamed to `longest_real_time`"]
        #[must_use]
        pub fn longest_real(self, local: Span) -> Span {
            self.longest_real_time(local)
        }
    }
}
