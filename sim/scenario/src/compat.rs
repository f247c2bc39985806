//! The former names of types, functions and methods. Programs may still use them.

/// Former names in the root of the crate.
pub(crate) mod root {
    use crate::*;
    use interregnum_core::{Fingerprint, Span};

    /// The former name of [`SystemNames`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SystemNames`"]
    pub type Names = SystemNames;

    /// The former name of [`ScenarioChecker`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ScenarioChecker`"]
    pub type Checker<'s> = ScenarioChecker<'s>;

    /// The former name of [`ChaosLimits`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ChaosLimits`"]
    pub type Limits = ChaosLimits;

    /// The former name of [`FaultyDisks`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FaultyDisks`"]
    pub type Unfaithful = FaultyDisks;

    /// The former name of [`DamagedRecords`].
    #[doc(hidden)]
    #[deprecated = "renamed to `DamagedRecords`"]
    pub type Records = DamagedRecords;

    /// The former name of [`AffectedDisks`].
    #[doc(hidden)]
    #[deprecated = "renamed to `AffectedDisks`"]
    pub type Disk = AffectedDisks;

    /// The former name of [`UnavailableDisks`].
    #[doc(hidden)]
    #[deprecated = "renamed to `UnavailableDisks`"]
    pub type Unavailable = UnavailableDisks;

    /// The former name of [`FaultKind`].
    #[doc(hidden)]
    #[deprecated = "renamed to `FaultKind`"]
    pub type What<'f> = FaultKind<'f>;

    /// The former name of [`MessageShare`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MessageShare`"]
    pub type Lossy = MessageShare;

    /// The former name of [`SlowNodes`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SlowNodes`"]
    pub type Sluggish = SlowNodes;

    /// The former name of [`MessageFilter`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MessageFilter`"]
    pub type Only = MessageFilter;

    /// The former name of [`LinkKind`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LinkKind`"]
    pub type Links = LinkKind;

    /// The former name of [`SlowMessages`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SlowMessages`"]
    pub type Slow = SlowMessages;

    /// The former name of [`HeldMessages`].
    #[doc(hidden)]
    #[deprecated = "renamed to `HeldMessages`"]
    pub type Hold = HeldMessages;

    /// The former name of [`CloggedLinks`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CloggedLinks`"]
    pub type Clog = CloggedLinks;

    /// The former name of [`PartitionShape`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PartitionShape`"]
    pub type Shape = PartitionShape;

    /// The former name of [`SeamTrigger`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SeamTrigger`"]
    pub type When = SeamTrigger;

    /// The former name of [`SeamSide`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SeamSide`"]
    pub type Side = SeamSide;

    /// The former name of [`SYNC_SEAM`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SYNC_SEAM`"]
    pub const SYNC: &str = SYNC_SEAM;

    /// The former name of [`START_SEAM`].
    #[doc(hidden)]
    #[deprecated = "renamed to `START_SEAM`"]
    pub const START: &str = START_SEAM;

    /// Two of the seams in every system.
    #[doc(hidden)]
    #[deprecated = "use `seams_with(&[])`"]
    pub const SEAMS: [&str; 2] = [SYNC_SEAM, START_SEAM];

    /// Two of the seams in every system.
    #[deprecated = "use `seams_with(&[])`"]
    pub const COMMON_SEAMS: [&str; 2] = [SYNC_SEAM, START_SEAM];

    /// The former name of [`scenario_hash`].
    #[doc(hidden)]
    #[deprecated = "renamed to `scenario_hash`"]
    #[must_use]
    pub fn identity(scenario: &Scenario) -> Fingerprint {
        scenario_hash(scenario)
    }

    /// The former name of [`path_step`].
    #[doc(hidden)]
    #[deprecated = "renamed to `path_step`"]
    #[must_use]
    pub fn key(name: &str) -> String {
        path_step(name)
    }

    /// The former name of [`LocatedMistake`].
    #[doc(hidden)]
    #[deprecated = "renamed to `LocatedMistake`"]
    pub type Problem = LocatedMistake;

    /// The former name of [`nearest_name`].
    #[doc(hidden)]
    #[deprecated = "renamed to `nearest_name`"]
    #[must_use]
    pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
        nearest_name(name, known)
    }

    /// The former name of [`suggest_name`].
    #[doc(hidden)]
    #[deprecated = "renamed to `suggest_name`"]
    pub fn suggest<'a>(
        name: &str,
        label: &str,
        known: impl IntoIterator<Item = &'a str> + Clone,
    ) -> Option<String> {
        suggest_name(name, label, known)
    }

    /// The former name of [`ScenarioReader`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ScenarioReader`"]
    pub type Reading<'t> = ScenarioReader<'t>;

    impl<'t> ScenarioReader<'t> {
        /// The former name of [`Self::parse`].
        ///
        /// # Errors
        /// Fails if the file is not JSON.
        #[doc(hidden)]
        #[deprecated = "renamed to `parse`"]
        pub fn begin(file: &'t [u8]) -> Result<Self, LocatedMistake> {
            Self::parse(file)
        }

        /// The former name of [`Self::decode`].
        #[doc(hidden)]
        #[deprecated = "renamed to `decode`"]
        pub fn scenario(&mut self) -> Option<Scenario> {
            self.decode()
        }
    }

    /// The former name of [`MAX_FILE_BYTES`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MAX_FILE_BYTES`"]
    pub const MOST_BYTES: usize = MAX_FILE_BYTES;

    /// The former name of [`MAX_FAULTS`].
    #[doc(hidden)]
    #[deprecated = "renamed to `MAX_FAULTS`"]
    pub const MOST_FAULTS: usize = MAX_FAULTS;

    /// The former name of [`CalmPhase`].
    #[doc(hidden)]
    #[deprecated = "renamed to `CalmPhase`"]
    pub type Calm = CalmPhase;

    /// The former name of [`Expectation`].
    #[doc(hidden)]
    #[deprecated = "renamed to `Expectation`"]
    pub type Expect = Expectation;

    /// The former name of [`ExpectedResult`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ExpectedResult`"]
    pub type Observed = ExpectedResult;

    impl ScenarioChecker<'_> {
        /// The former name of [`Self::check_fault`].
        #[doc(hidden)]
        #[deprecated = "renamed to `check_fault`"]
        pub fn fault(&mut self, path: &str, fault: &Fault) {
            self.check_fault(path, fault);
        }

        /// The former name of [`Self::check_all`].
        #[doc(hidden)]
        #[deprecated = "renamed to `check_all`"]
        pub fn all(&mut self) {
            self.check_all();
        }
    }

    impl Fault {
        /// The former name of [`Self::clock_error_beyond`].
        #[doc(hidden)]
        #[deprecated = "renamed to `clock_error_beyond`"]
        #[must_use]
        pub fn beyond_clocks(&self, bound_ppm: u32) -> Option<String> {
            self.clock_error_beyond(bound_ppm)
        }

        /// The former name of [`Self::fault_kind`].
        #[doc(hidden)]
        #[deprecated = "renamed to `fault_kind`"]
        #[must_use]
        pub fn what(&self) -> Option<FaultKind<'_>> {
            self.fault_kind()
        }

        /// The former name of [`Self::kind_name`].
        #[doc(hidden)]
        #[deprecated = "renamed to `kind_name`"]
        #[must_use]
        pub fn kind(&self) -> &'static str {
            self.kind_name()
        }
    }

    impl ClockStep {
        /// The former name of [`Self::offset_ns`].
        #[doc(hidden)]
        #[deprecated = "renamed to `offset_ns`"]
        #[must_use]
        pub fn by_ns(&self) -> i64 {
            self.offset_ns()
        }
    }

    impl PartitionShape {
        /// The former name of [`Self::min_nodes`].
        #[doc(hidden)]
        #[deprecated = "renamed to `min_nodes`"]
        #[must_use]
        pub const fn least_nodes(self) -> u8 {
            self.min_nodes()
        }
    }

    impl SeamTrigger {
        /// The former name of [`Self::longest_wait`].
        #[doc(hidden)]
        #[deprecated = "renamed to `longest_wait`"]
        #[must_use]
        pub fn longest(&self) -> Span {
            self.longest_wait()
        }
    }

    impl Cluster {
        /// The former name of [`Self::has_valid_size`].
        #[doc(hidden)]
        #[deprecated = "renamed to `has_valid_size`"]
        #[must_use]
        pub const fn is_sound(&self) -> bool {
            self.has_valid_size()
        }
    }

    impl Delay {
        /// The former name of [`Self::longest`].
        #[doc(hidden)]
        #[deprecated = "renamed to `longest`"]
        #[must_use]
        pub fn cap(&self) -> Span {
            self.longest()
        }
    }
}

/// Former names in [`crate::search`].
pub(crate) mod search {
    use crate::Mistake;
    use crate::search::*;
    use interregnum_core::Span;

    /// The former name of [`MaxCombinations`].
    pub use crate::search::MaxCombinations as Picks;

    /// The former name of [`PassingTime`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PassingTime`"]
    pub type Time = PassingTime;

    /// The former name of [`SearchBounds`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchBounds`"]
    pub type Bounds = SearchBounds;

    /// The former name of [`ExploreSettings`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ExploreSettings`"]
    pub type Explore = ExploreSettings;

    /// The former name of [`SearchEvent`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchEvent`"]
    pub type What = SearchEvent;

    /// The former name of [`SearchStep`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchStep`"]
    pub type Choice = SearchStep;

    /// The former name of [`PendingEvent`].
    #[doc(hidden)]
    #[deprecated = "renamed to `PendingEvent`"]
    pub type At = PendingEvent;

    /// The former name of [`UnsyncedFates`].
    #[doc(hidden)]
    #[deprecated = "renamed to `UnsyncedFates`"]
    pub type Part = UnsyncedFates;

    /// The former name of [`ClientCall`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ClientCall`"]
    pub type Ask = ClientCall;

    impl PassingTime {
        /// The former name of [`Self::clock_advance`].
        ///
        /// # Errors
        /// Fails as [`Self::clock_advance`] does.
        #[doc(hidden)]
        #[deprecated = "renamed to `clock_advance`"]
        pub fn counts(&self, fast: bool) -> Result<Span, Mistake> {
            self.clock_advance(fast)
        }
    }

    impl Reductions {
        /// The former name of [`Self::FOR_COMPARISON`].
        #[doc(hidden)]
        #[deprecated = "renamed to `FOR_COMPARISON`"]
        pub const LESS: [Self; 6] = Self::FOR_COMPARISON;
    }

    impl SearchStep {
        /// The former name of [`Self::uninterrupted`].
        #[doc(hidden)]
        #[deprecated = "renamed to `uninterrupted`"]
        #[must_use]
        pub const fn simply(what: SearchEvent) -> Self {
            Self::uninterrupted(what)
        }
    }
}
