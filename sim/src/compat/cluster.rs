//! The former names of items of [`cluster`](crate::cluster). Each module has those of the module with the same name.

use crate::cluster::HostBug;
use crate::cluster::clock::Clock;
use interregnum_core::Span;

/// The former name of [`HostBug`].
#[doc(hidden)]
#[deprecated = "renamed to `HostBug`"]
pub type Misdeed = HostBug;

impl Clock {
    /// The former name of [`Clock::true_span`].
    #[doc(hidden)]
    #[deprecated = "renamed to `true_span`"]
    #[must_use]
    pub fn real(&self, local: Span) -> Span {
        self.true_span(local)
    }
}

/// The former name of [`rng`](crate::cluster::rng).
pub mod dice {
    pub use crate::cluster::rng::*;
}

/// Former names in [`cluster::rng`](crate::cluster::rng).
pub(crate) mod rng {
    use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
    use interregnum_core::Span;

    /// The former name of [`RandomSource`].
    #[doc(hidden)]
    #[deprecated = "renamed to `RandomSource`"]
    pub type Source = RandomSource;

    /// The former name of [`DelayDistribution`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DelayDistribution`"]
    pub type DelayLaw = DelayDistribution;

    /// The former name of [`SeededRng`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SeededRng`"]
    pub type Dice = SeededRng;

    impl DelayDistribution {
        /// The former name of [`DelayDistribution::sample`].
        #[doc(hidden)]
        #[deprecated = "renamed to `sample`"]
        #[must_use]
        pub fn draw(&self, word: u64) -> Span {
            self.sample(word)
        }
    }
}

/// Former names in [`cluster::seen`](crate::cluster::seen).
pub(crate) mod seen {
    use crate::cluster::seen::{DiskResult, Event, EventKind, EventKinds};

    /// The former name of [`Event`].
    #[doc(hidden)]
    #[deprecated = "renamed to `Event`"]
    pub type Seen<'a, M> = Event<'a, M>;

    /// The former name of [`EventKind`].
    #[doc(hidden)]
    #[deprecated = "renamed to `EventKind`"]
    pub type Kind = EventKind;

    /// The former name of [`EventKinds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `EventKinds`"]
    pub type Kinds = EventKinds;

    /// The former name of [`DiskResult`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DiskResult`"]
    pub type DiskEnd = DiskResult;
}
