//! `explore`: the former names of types, functions and methods. Programs may still use them.

/// Former names in [`crate::explore`].
pub(crate) mod root {
    use crate::explore::*;
    use rayon::ThreadPool;

    /// The former name of [`StateKey`].
    #[doc(hidden)]
    #[deprecated = "renamed to `StateKey`"]
    pub type Key = StateKey;

    /// The former name of [`StepResult`].
    #[doc(hidden)]
    #[deprecated = "renamed to `StepResult`"]
    pub type Step<F> = StepResult<F>;

    /// The former name of [`SearchEnd`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchEnd`"]
    pub type End<F> = SearchEnd<F>;

    /// The former name of [`ExclusionCount`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ExclusionCount`"]
    pub type Cut = ExclusionCount;

    /// The former name of [`ExerciseCount`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ExerciseCount`"]
    pub type Exercised = ExerciseCount;

    /// The former name of [`SearchResult`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchResult`"]
    pub type Explored<C, F> = SearchResult<C, F>;

    /// The former name of [`SearchLimits`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchLimits`"]
    pub type Limits = SearchLimits;

    /// The former name of [`SearchStatus`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchStatus`"]
    pub type Progress = SearchStatus;

    /// The former name of [`SearchWatcher`].
    pub use crate::explore::SearchWatcher as Watch;

    /// The former name of [`NoWatcher`].
    pub use crate::explore::NoWatcher as Unwatched;

    impl<M: Model> Search<'_, M> {
        /// The former name of [`Search::breadth_first`].
        #[doc(hidden)]
        #[deprecated = "renamed to `breadth_first`"]
        #[must_use]
        pub fn layers(&self, pool: &ThreadPool) -> SearchResult<M::Choice, M::Failure> {
            self.breadth_first(pool)
        }

        /// The former name of [`Search::breadth_first_with`].
        #[doc(hidden)]
        #[deprecated = "renamed to `breadth_first_with`"]
        pub fn layers_with(
            &self,
            pool: &ThreadPool,
            on_state: impl FnMut(&M::State),
        ) -> SearchResult<M::Choice, M::Failure> {
            self.breadth_first_with(pool, on_state)
        }

        /// The former name of [`Search::depth_first`].
        #[doc(hidden)]
        #[deprecated = "renamed to `depth_first`"]
        #[must_use]
        pub fn deep(&self) -> SearchResult<M::Choice, M::Failure> {
            self.depth_first()
        }

        /// The former name of [`Search::depth_first_with`].
        #[doc(hidden)]
        #[deprecated = "renamed to `depth_first_with`"]
        pub fn deep_with(
            &self,
            on_state: impl FnMut(&M::State),
        ) -> SearchResult<M::Choice, M::Failure> {
            self.depth_first_with(on_state)
        }
    }

    impl Budgets {
        /// The former name of [`Budgets::COUNT`].
        #[doc(hidden)]
        #[deprecated = "renamed to `COUNT`"]
        pub const BUDGETS: usize = Self::COUNT;

        /// The former name of [`Budgets::MAX`].
        #[doc(hidden)]
        #[deprecated = "renamed to `MAX`"]
        pub const MOST: u8 = Self::MAX;

        /// The former name of [`Budgets::remaining`].
        #[doc(hidden)]
        #[deprecated = "renamed to `remaining`"]
        #[must_use]
        pub const fn left(self, budget: usize) -> u8 {
            self.remaining(budget)
        }
    }
}

/// Former names in [`crate::explore::cluster`].
pub(crate) mod cluster {
    use crate::explore::cluster::*;
    use crate::system::ExplorableSystem;
    use interregnum_core::{Fingerprint, SharesDisks};

    /// The former name of [`SearchFunctions`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchFunctions`"]
    pub type Searchable<S> = SearchFunctions<S>;

    impl<S: ExplorableSystem<Process: SharesDisks> + Clone> SearchFunctions<S> {
        /// The former name of [`Self::with_disks_as_processes`].
        #[doc(hidden)]
        #[deprecated = "renamed to `with_disks_as_processes`"]
        #[must_use]
        pub fn on_processes() -> Self {
            Self::with_disks_as_processes()
        }
    }

    impl<S: ExplorableSystem> ClusterModel<'_, S> {
        /// The former name of [`Self::decisions_fingerprint`].
        #[doc(hidden)]
        #[deprecated = "renamed to `decisions_fingerprint`"]
        #[must_use]
        pub fn decided(&self, state: &ClusterState<S::Process>) -> Fingerprint {
            self.decisions_fingerprint(state)
        }
    }

    /// The former name of [`SearchOptions`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchOptions`"]
    pub type How<'a> = SearchOptions<'a>;

    /// The former name of [`SearchReport`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchReport`"]
    pub type Exploration = SearchReport;

    /// The former name of [`ViolatedProperty`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ViolatedProperty`"]
    pub type Violated = ViolatedProperty;

    /// The former name of [`ClusterState`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ClusterState`"]
    pub type State<M> = ClusterState<M>;

    /// The former name of [`ClusterWorkspace`].
    #[doc(hidden)]
    #[deprecated = "renamed to `ClusterWorkspace`"]
    pub type Workspace<'r, M> = ClusterWorkspace<'r, M>;

    /// The former name of [`SearchFailure`].
    #[doc(hidden)]
    #[deprecated = "renamed to `SearchFailure`"]
    pub type Wrong = SearchFailure;
}
