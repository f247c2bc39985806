//! The former names in [`crate::check`]. Programs may still use them.

use crate::check::*;
use crate::cluster::clock::TrueTime;
use crate::cluster::seen::Event;
use interregnum_core::{Deadline, DiskPlace, Layered, Machine, NodeId, ProcessId};

/// The former name of [`crate::check::planted_bugs`].
pub use crate::check::planted_bugs as mutants;

/// The former name of [`CopyableCheck`].
pub use crate::check::CopyableCheck as Branching;

/// The former name of [`OperationDecoder`].
pub use crate::check::OperationDecoder as Decoder;

/// The former name of [`PropertyCounts`].
#[doc(hidden)]
#[deprecated = "renamed to `PropertyCounts`"]
pub type Tally = PropertyCounts;

/// The former name of [`RoleLane`].
#[doc(hidden)]
#[deprecated = "renamed to `RoleLane`"]
pub type Lane = RoleLane;

/// The former name of [`HolderTerm`].
#[doc(hidden)]
#[deprecated = "renamed to `HolderTerm`"]
pub type Term = HolderTerm;

/// The former name of [`LanePeriod`].
#[doc(hidden)]
#[deprecated = "renamed to `LanePeriod`"]
pub type Stretch = LanePeriod;

/// The former name of [`ReportTable`].
#[doc(hidden)]
#[deprecated = "renamed to `ReportTable`"]
pub type Table = ReportTable;

/// The former name of [`BugExemption`].
#[doc(hidden)]
#[deprecated = "renamed to `BugExemption`"]
pub type Exempt = BugExemption;

/// The former name of [`PlantedBug`].
#[doc(hidden)]
#[deprecated = "renamed to `PlantedBug`"]
pub type Mutant = PlantedBug;

/// The former name of [`SufficientSets`].
#[doc(hidden)]
#[deprecated = "renamed to `SufficientSets`"]
pub type Core = SufficientSets;

/// The former name of [`FailureDetails`].
#[doc(hidden)]
#[deprecated = "renamed to `FailureDetails`"]
pub type Wrong = FailureDetails;

/// The former name of [`ValueExtractor`].
#[doc(hidden)]
#[deprecated = "renamed to `ValueExtractor`"]
pub type Shown<M, K, V> = ValueExtractor<M, K, V>;

/// The former name of [`ClientsServed`].
#[doc(hidden)]
#[deprecated = "renamed to `ClientsServed`"]
pub type Answers<M> = ClientsServed<M>;

/// The former name of [`CallsAnswered`].
#[doc(hidden)]
#[deprecated = "renamed to `CallsAnswered`"]
pub type Ends = CallsAnswered;

/// The former name of [`LayerCheck`].
#[doc(hidden)]
#[deprecated = "renamed to `LayerCheck`"]
pub type Below<U, L, C = dyn Check<L>> = LayerCheck<U, L, C>;

/// The former name of [`Linearizability`].
#[doc(hidden)]
#[deprecated = "renamed to `Linearizability`"]
pub type Histories<S> = Linearizability<S>;

/// The former name of [`StrictLinearizability`].
#[doc(hidden)]
#[deprecated = "renamed to `StrictLinearizability`"]
pub type Strict<S> = StrictLinearizability<S>;

/// The former name of [`RequestedOperation`].
#[doc(hidden)]
#[deprecated = "renamed to `RequestedOperation`"]
pub type Asked<O> = RequestedOperation<O>;

/// The former name of [`CallOutcome`].
#[doc(hidden)]
#[deprecated = "renamed to `CallOutcome`"]
pub type Answer<O> = CallOutcome<O>;

/// The former name of [`layer_event`].
#[doc(hidden)]
#[deprecated = "renamed to `layer_event`"]
#[must_use]
pub fn below<'a, U: Layered<L>, L: Machine>(event: &Event<'a, U>) -> Option<Event<'a, L>> {
    layer_event(event)
}

impl Failure {
    /// The former name of [`Failure::is_liveness_failure`].
    #[doc(hidden)]
    #[deprecated = "renamed to `is_liveness_failure`"]
    #[must_use]
    pub fn is_stall(&self) -> bool {
        self.is_liveness_failure()
    }
}

impl Report {
    /// The former name of [`Report::fail_if_stable`].
    #[doc(hidden)]
    #[deprecated = "renamed to `fail_if_stable`"]
    pub fn fail_if_still(&mut self, failure: Failure) {
        self.fail_if_stable(failure);
    }
}

impl RoleLane {
    /// The former name of [`RoleLane::time_without_holder`].
    #[doc(hidden)]
    #[deprecated = "renamed to `time_without_holder`"]
    #[must_use]
    pub fn unheld(&self, end_ns: u64) -> std::collections::BTreeMap<&str, u64> {
        self.time_without_holder(end_ns)
    }
}

impl<U: Layered<L>, L: Machine> LayerCheck<U, L> {
    /// The former name of [`LayerCheck::with_leader_lane`].
    #[doc(hidden)]
    #[deprecated = "renamed to `with_leader_lane`"]
    #[must_use]
    pub fn telling_who_leads(self, name: &str) -> Self {
        self.with_leader_lane(name)
    }
}

impl<M: Machine> View<'_, M> {
    /// The former name of [`View::with_layer`].
    #[doc(hidden)]
    #[deprecated = "renamed to `with_layer`"]
    pub fn below<L: Machine, T>(self, inspect: impl FnOnce(View<'_, L>) -> T) -> T
    where
        M: Layered<L>,
    {
        self.with_layer(inspect)
    }

    /// The former name of [`View::start_count`].
    #[doc(hidden)]
    #[deprecated = "renamed to `start_count`"]
    #[must_use]
    pub fn incarnation(self, process: ProcessId) -> u32 {
        self.start_count(process)
    }

    /// The former name of [`View::can_read`].
    #[doc(hidden)]
    #[deprecated = "renamed to `can_read`"]
    #[must_use]
    pub fn reads_well(self, node: NodeId, place: DiskPlace) -> bool {
        self.can_read(node, place)
    }

    /// The former name of [`View::had_disk_replaced`].
    #[doc(hidden)]
    #[deprecated = "renamed to `had_disk_replaced`"]
    #[must_use]
    pub fn is_replaced(self, node: NodeId) -> bool {
        self.had_disk_replaced(node)
    }

    /// The former name of [`View::passed_at`].
    #[doc(hidden)]
    #[deprecated = "renamed to `passed_at`"]
    #[must_use]
    pub fn came(self, deadline: Deadline, node: NodeId) -> Option<TrueTime> {
        self.passed_at(deadline, node)
    }
}

impl<'a, M: Machine> View<'a, M> {
    /// The former name of [`View::damaged_places`].
    #[doc(hidden)]
    #[deprecated = "renamed to `damaged_places`"]
    pub fn bad_places(self, node: NodeId) -> impl Iterator<Item = DiskPlace> + 'a {
        self.damaged_places(node)
    }
}

/// The former names in [`crate::check::planted_bugs`].
pub(crate) mod planted_bugs {
    use crate::check::planted_bugs::*;

    #[expect(deprecated, reason = "programs may still use the former names")]
    pub use super::{Exempt, Mutant};

    /// The former name of [`BugSwitch`].
    #[doc(hidden)]
    #[deprecated = "renamed to `BugSwitch`"]
    pub type Planted<B> = BugSwitch<B>;

    /// The former name of [`DeviationCounter`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DeviationCounter`"]
    pub type Deviations<M> = DeviationCounter<M>;
}

/// The former names in [`crate::check::common`].
pub(crate) mod common {
    use crate::check::Property;
    use crate::check::common::*;

    /// The former name of [`common_properties`].
    #[doc(hidden)]
    #[deprecated = "renamed to `common_properties`"]
    #[must_use]
    pub fn common() -> [Property; 2] {
        common_properties()
    }

    /// The former name of [`is_common_property`].
    #[doc(hidden)]
    #[deprecated = "renamed to `is_common_property`"]
    #[must_use]
    pub fn is_common(id: &str) -> bool {
        is_common_property(id)
    }
}

/// The former names in [`crate::check::linear`].
pub(crate) mod linear {
    use crate::check::linear::*;

    /// The former name of [`CopyableObject`].
    pub use crate::check::linear::CopyableObject as Foldable;

    /// The former name of [`CheckerBudget`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CheckerBudget`"]
    pub type Budget = CheckerBudget;

    /// The former name of [`OperationId`].
    #[doc(hidden)]
    #[deprecated = "renamed to `OperationId`"]
    pub type Ticket = OperationId;

    /// The former name of [`HistoryVerdict`].
    #[doc(hidden)]
    #[deprecated = "renamed to `HistoryVerdict`"]
    pub type Verdict = HistoryVerdict;

    /// The former name of [`HistoryViolation`].
    #[doc(hidden)]
    #[deprecated = "renamed to `HistoryViolation`"]
    pub type Violation<S> = HistoryViolation<S>;

    /// The former name of [`Judgement`].
    #[doc(hidden)]
    #[deprecated = "renamed to `Judgement`"]
    pub type Judged<S> = Judgement<S>;

    /// The former name of [`ObservedOperation`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ObservedOperation`"]
    pub type Shown<S> = ObservedOperation<S>;

    impl<S: Sequential> Checker<S> {
        /// The former name of [`Checker::max_steps`].
        #[doc(hidden)]
        #[deprecated = "renamed to `max_steps`"]
        #[must_use]
        pub const fn most_steps(&self) -> u64 {
            self.max_steps()
        }

        /// The former name of [`Checker::kept_count`].
        #[doc(hidden)]
        #[deprecated = "renamed to `kept_count`"]
        #[must_use]
        pub fn kept(&self) -> usize {
            self.kept_count()
        }
    }
}

/// The former names in [`crate::check::leases`].
pub(crate) mod leases {
    use crate::check::leases::*;
    use interregnum_core::Machine;

    /// The former name of [`LeaseAttempt`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LeaseAttempt`"]
    pub type Attempt<B> = LeaseAttempt<B>;

    /// The former name of [`LeaseEvent`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LeaseEvent`"]
    pub type Event<B> = LeaseEvent<B>;

    /// The former name of [`LeaseEventDecoder`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LeaseEventDecoder`"]
    pub type Decode<M, B> = LeaseEventDecoder<M, B>;

    /// The former name of [`LeaseParameters`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LeaseParameters`"]
    pub type Terms = LeaseParameters;

    /// The former name of [`ExclusionMethod`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ExclusionMethod`"]
    pub type Grantors = ExclusionMethod;

    /// The former name of [`LeaseCheck`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LeaseCheck`"]
    pub type Leases<M, B> = LeaseCheck<M, B>;

    impl<M: Machine, B: Ballot> LeaseCheck<M, B> {
        /// The former name of [`LeaseCheck::with_parameters_of`].
        #[doc(hidden)]
        #[deprecated = "renamed to `with_parameters_of`"]
        #[must_use]
        pub fn configured(self, parameters_of: fn(&M::Config) -> Option<LeaseParameters>) -> Self {
            self.with_parameters_of(parameters_of)
        }
    }
}
