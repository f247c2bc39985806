//! The former names of items in [`crate::paxos_lease`].

use crate::paxos_lease::{Ballot, Config, LossReason, PaxosLease, Rules};
use crate::{Deadline, LocalTime};

pub use crate::paxos_lease::{CorrectRules as Sound, StartNumber as Restart};

#[expect(deprecated, reason = "programs may still use the former names")]
pub use crate::compat::tally::Tally;

/// The former name of [`LossReason`].
#[doc(hidden)]
#[deprecated = "renamed to `LossReason`"]
pub type Why = LossReason;

pub(crate) mod rules {
    #[expect(deprecated, reason = "programs may still use the former names")]
    pub use super::{Sound, Tally};
}

pub(crate) mod record {
    use crate::DiskPlace;
    use crate::paxos_lease::Terms;
    use crate::paxos_lease::record::{Record, initial_record, terms_record};

    /// The former name of [`initial_record`].
    #[doc(hidden)]
    #[deprecated = "renamed to `initial_record`"]
    #[must_use]
    pub fn format() -> (DiskPlace, Record) {
        initial_record()
    }

    /// The former name of [`terms_record`].
    #[doc(hidden)]
    #[deprecated = "renamed to `terms_record`"]
    #[must_use]
    pub const fn terms(terms: Terms) -> (DiskPlace, Record) {
        terms_record(terms)
    }
}

impl<R: Rules> PaxosLease<R> {
    /// The former name of [`Self::held_ballot`].
    #[doc(hidden)]
    #[deprecated = "renamed to `held_ballot`"]
    #[must_use]
    pub fn holds(&self, config: &Config<R>, now: LocalTime) -> Option<Ballot> {
        self.held_ballot(config, now)
    }

    /// The former name of [`Self::held_lease`].
    #[doc(hidden)]
    #[deprecated = "renamed to `held_lease`"]
    #[must_use]
    pub fn decisions(&self) -> Option<(Ballot, Deadline)> {
        self.held_lease()
    }

    /// The former name of [`Self::requested_ballot`].
    #[doc(hidden)]
    #[deprecated = "renamed to `requested_ballot`"]
    #[must_use]
    pub fn asks(&self) -> Option<Ballot> {
        self.requested_ballot()
    }

    /// The former name of [`Self::promised_ballot`].
    #[doc(hidden)]
    #[deprecated = "renamed to `promised_ballot`"]
    #[must_use]
    pub const fn promised(&self) -> Ballot {
        self.promised_ballot()
    }

    /// The former name of [`Self::recorded_ballot`].
    #[doc(hidden)]
    #[deprecated = "renamed to `recorded_ballot`"]
    #[must_use]
    pub fn records(&self, now: LocalTime) -> Option<Ballot> {
        self.recorded_ballot(now)
    }

    /// The former name of [`Self::start_number`].
    #[doc(hidden)]
    #[deprecated = "renamed to `start_number`"]
    #[must_use]
    pub const fn restart(&self) -> crate::starts::StartNumber {
        self.start_number()
    }
}
