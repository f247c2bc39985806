//! The former names of public items, so that existing programs still compile.
//!
//! Each module here has the former names of the public module with the same name, which exports them again.

pub(crate) mod root {
    use crate::*;
    use interregnum_core::{Fingerprint, Span, renamed};

    renamed! {
        type Names = SystemNames;
        type Checker<'s> = ScenarioChecker<'s>;
        type Limits = ChaosLimits;
        type Unfaithful = FaultyDisks;
        type Records = DamagedRecords;
        type Disk = AffectedDisks;
        type Unavailable = UnavailableDisks;
        type What<'f> = FaultKind<'f>;
        type Lossy = MessageShare;
        type Sluggish = SlowNodes;
        type Only = MessageFilter;
        type Links = LinkKind;
        type Slow = SlowMessages;
        type Hold = HeldMessages;
        type Clog = CloggedLinks;
        type Shape = PartitionShape;
        type When = SeamTrigger;
        type Side = SeamSide;
        type Problem = LocatedMistake;
        type Reading<'t> = ScenarioReader<'t>;
        type Calm = CalmPhase;
        type Expect = Expectation;
        type Observed = ExpectedResult;
        const SYNC: &str = SYNC_SEAM;
        const START: &str = START_SEAM;
        const MOST_BYTES: usize = MAX_FILE_BYTES;
        const MOST_FAULTS: usize = MAX_FAULTS;
        fn identity(scenario: &Scenario) -> Fingerprint = scenario_hash;
        fn key(name: &str) -> String = path_step;
        fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str>
            = nearest_name;
        fn suggest<'a>(name: &str, label: &str, known: impl IntoIterator<Item = &'a str> + Clone)
            -> Option<String> = suggest_name;
    }

    /// Two of the seams in every system.
    #[doc(hidden)]
    #[deprecated = "use `seams_with(&[])`"]
    pub const SEAMS: [&str; 2] = [SYNC_SEAM, START_SEAM];

    /// Two of the seams in every system.
    #[deprecated = "use `seams_with(&[])`"]
    pub const COMMON_SEAMS: [&str; 2] = [SYNC_SEAM, START_SEAM];

    impl<'t> ScenarioReader<'t> {
        renamed! {
            fn begin(file: &'t [u8]) -> Result<Self, LocatedMistake> = Self::parse;
            fn scenario(&mut self) -> Option<Scenario> = decode;
        }
    }

    impl ScenarioChecker<'_> {
        renamed! {
            fn fault(&mut self, path: &str, fault: &Fault) = check_fault;
            fn all(&mut self) = check_all;
        }
    }

    impl Fault {
        renamed! {
            fn beyond_clocks(&self, bound_ppm: u32) -> Option<String> = clock_error_beyond;
            fn what(&self) -> Option<FaultKind<'_>> = fault_kind;
            fn kind(&self) -> &'static str = kind_name;
        }
    }

    impl ClockStep {
        renamed! { fn by_ns(&self) -> i64 = offset_ns; }
    }

    impl PartitionShape {
        renamed! { const fn least_nodes(self) -> u8 = min_nodes; }
    }

    impl SeamTrigger {
        renamed! { fn longest(&self) -> Span = longest_wait; }
    }

    impl Cluster {
        renamed! { const fn is_sound(&self) -> bool = has_valid_size; }
    }

    impl Delay {
        renamed! { fn cap(&self) -> Span = longest; }
    }
}

pub(crate) mod search {
    use crate::Mistake;
    use crate::search::*;
    use interregnum_core::{Span, renamed};

    pub use crate::search::MaxCombinations as Picks;

    renamed! {
        type Time = PassingTime;
        type Bounds = SearchBounds;
        type Explore = ExploreSettings;
        type What = SearchEvent;
        type Choice = SearchStep;
        type At = PendingEvent;
        type Part = UnsyncedFates;
        type Ask = ClientCall;
    }

    impl PassingTime {
        renamed! { fn counts(&self, fast: bool) -> Result<Span, Mistake> = clock_advance; }
    }

    impl Reductions {
        renamed! { const LESS: [Self; 6] = Self::FOR_COMPARISON; }
    }

    impl SearchStep {
        renamed! { const fn simply(what: SearchEvent) -> Self = Self::uninterrupted; }
    }
}
