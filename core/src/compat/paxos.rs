//! Former names of items in [`paxos`](crate::paxos). Each module has the names of the module with the same name there.

use crate::consensus::{App, LogSlot, Replica};
use crate::paxos::{Ballot, ClusterId, Config, Paxos, Rules};

pub(crate) mod fact {
    /// The former name of [`StepDownReason`](crate::paxos::StepDownReason).
    #[doc(hidden)]
    #[deprecated = "renamed to `StepDownReason`"]
    pub type Why = crate::paxos::StepDownReason;
}

pub(crate) mod message {
    /// The former name of [`ReportedEntry`](crate::paxos::ReportedEntry).
    #[doc(hidden)]
    #[deprecated = "renamed to `ReportedEntry`"]
    pub type Held<A> = crate::paxos::ReportedEntry<A>;
}

pub(crate) mod record {
    use crate::consensus::App;
    use crate::paxos::ClusterId;
    use crate::paxos::record::{self, Record};
    use crate::{DiskPlace, NodeId};

    /// The former name of [`EntryArea`](record::EntryArea).
    #[doc(hidden)]
    #[deprecated = "renamed to `EntryArea`"]
    pub type Lane = record::EntryArea;

    /// The former name of [`SlotPurpose`](record::SlotPurpose).
    #[doc(hidden)]
    #[deprecated = "renamed to `SlotPurpose`"]
    pub type Purpose = record::SlotPurpose;

    /// The former name of [`initial_records`](record::initial_records).
    #[doc(hidden)]
    #[deprecated = "renamed to `initial_records`"]
    #[must_use]
    pub fn format<A: App>(cluster: ClusterId, node: NodeId) -> [(DiskPlace, Record<A>); 4] {
        record::initial_records::<A>(cluster, node)
    }
}

pub(crate) mod rules {
    /// The former name of [`RequestProgress`](crate::paxos::RequestProgress).
    #[doc(hidden)]
    #[deprecated = "renamed to `RequestProgress`"]
    pub type Progress = crate::paxos::RequestProgress;

    /// The former name of `CorrectRules`.
    pub use crate::paxos::rules::CorrectRules as Sound;

    #[expect(deprecated, reason = "programs may still use the former names")]
    pub use crate::compat::tally::Tally;
}

impl<R> Config<R> {
    /// The former name of [`Self::cluster_id`].
    #[doc(hidden)]
    #[deprecated = "renamed to `cluster_id`"]
    #[must_use]
    pub const fn cluster(&self) -> ClusterId {
        self.cluster_id()
    }

    /// The former name of [`Self::message_tag`].
    #[doc(hidden)]
    #[deprecated = "renamed to `message_tag`"]
    #[must_use]
    pub const fn tag(&self) -> ClusterId {
        self.message_tag()
    }

    /// The former name of [`Self::max_log_length`].
    #[doc(hidden)]
    #[deprecated = "renamed to `max_log_length`"]
    #[must_use]
    pub const fn reach(&self) -> u64 {
        self.max_log_length()
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// The former name of [`Self::leading_ballot`].
    #[doc(hidden)]
    #[deprecated = "renamed to `leading_ballot`"]
    #[must_use]
    pub fn leads(&self) -> Option<Ballot> {
        self.leading_ballot()
    }

    /// The former name of [`Self::applied_state`].
    #[doc(hidden)]
    #[deprecated = "renamed to `applied_state`"]
    #[must_use]
    pub const fn decisions(&self) -> (LogSlot, &Replica<A>) {
        self.applied_state()
    }
}
