//! Exhaustive search: explores every order of events within bounds.
//!
//! A [`Model`] defines the possible choices in each state, and the state to which each choice leads. The search
//! identifies a state by its [`StateKey`]: a 128-bit fingerprint, and the remaining budgets for faults and other
//! events. Two states with the same fingerprint are treated as equal. Among a billion states, the probability that any
//! two different ones have the same fingerprint is about 1 in 10^21.
//!
//! There are two ways to search:
//! - **breadth-first** ([`Search::breadth_first`]): all states after one choice, then all after two, and so on. The
//!   first failure found has the shortest possible trace. Threads share the work. Counts, verdict and trace do not
//!   depend on their number, because successors are computed in parallel but added in the order of their parents.
//! - **depth-first** ([`Search::depth_first`]): one path to its end, then the next. This needs less memory, because it
//!   stores one path instead of a whole layer. Its traces are longer, and it uses one thread.
//!
//! **Budgets.** A state is skipped if it was reached before with at least the same remaining budgets, because it cannot
//! lead to anything new. In models without budgets, each fingerprint is visited once.
//!
//! **Exercised properties.** If no step could have violated a property, a search without failures says nothing about
//! it. So the search counts, for each property, the steps that could have violated it, including those to known states.
//! The counts of a breadth-first search do not depend on the number of threads. A depth-first search reaches states in
//! another order and by other schedules, so its counts may differ.
//!
//! The search does not check liveness. It finds forbidden states, but not runs that never make progress.

mod breadth_first;
pub mod cluster;
mod depth_first;
mod known_states;
mod search_result;
mod state_key;
#[cfg(test)]
mod tests;

pub(crate) use search_result::ExclusionCount;
pub use search_result::{
    ExerciseCount, NoWatcher, SearchEnd, SearchResult, SearchStatus, SearchWatcher,
};
pub use state_key::{Budgets, StateKey};

use std::fmt::Debug;

/// A system that can be searched: its states, its choices and their results.
pub trait Model: Sync {
    /// A state. It is stored until all its choices have been tried.
    type State: Send + Sync;
    /// An event that may happen next.
    type Choice: Clone + Debug + Send + Sync;
    /// The data that one thread needs to compute successors.
    type Workspace: Send;
    /// A failure of a state, or of the choice that led to it.
    type Failure: Debug + Send;

    /// Creates a workspace for one thread.
    fn workspace(&self) -> Self::Workspace;

    /// Returns the first state.
    fn initial(&self, workspace: &mut Self::Workspace) -> Self::State;

    /// Returns the key that identifies a state.
    fn key(&self, state: &Self::State) -> StateKey;

    /// Adds every possible choice in this state to `choices`, always in the same order. For each choice that a bound
    /// excludes, adds 1 to the entry of this bound in `exclusions`.
    fn choices(&self, state: &Self::State, choices: &mut Vec<Self::Choice>, exclusions: &mut [u64]);

    /// Computes the result of a choice and keeps it in the workspace. Counts in `exclusions` the variants that a bound
    /// excludes.
    fn step(
        &self,
        workspace: &mut Self::Workspace,
        state: &Self::State,
        choice: &Self::Choice,
        exclusions: &mut [u64],
    ) -> StepResult<Self::Failure>;

    /// Returns the state that the last step led to. The search calls this only for new states.
    fn build(&self, workspace: &mut Self::Workspace, state: &Self::State) -> Self::State;

    /// Returns the names of the bounds whose exclusions are counted in `exclusions`.
    fn bounds(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the names of the properties that are checked in each step.
    fn properties(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Adds to `times` how often each property could have been false in the steps of this workspace since the last
    /// call.
    fn exercised(&self, workspace: &mut Self::Workspace, times: &mut [u64]) {
        let _ = (workspace, times);
    }

    /// Returns a minor failure of this state, if it has one. The search reports it only if it finds no other failure,
    /// because a more serious one may follow.
    fn held_back(&self, state: &Self::State) -> Option<Self::Failure> {
        let _ = state;
        None
    }

    /// Returns the approximate size of a stored state, in bytes.
    fn weight(&self, state: &Self::State) -> usize {
        size_of_val(state)
    }
}

/// The result of a choice.
#[derive(Debug)]
pub enum StepResult<F> {
    /// The choice did not change the state, or it is not possible in this state.
    Same,
    /// The choice led to a state with this key.
    To(StateKey),
    /// The choice led to a state outside the bounds, which is not explored. The number is the position of the exceeded
    /// bound in [`Model::bounds`].
    Beyond(usize),
    /// The choice led to a failure, which ends the search.
    Wrong(F),
}

/// The limits of a search.
#[derive(Clone, Copy, Debug)]
pub struct SearchLimits {
    /// The largest number of choices in a row.
    pub depth: u32,
    /// The largest number of bytes for known and waiting states, and for the whole process if the watcher knows its
    /// memory.
    pub memory_bytes: u64,
}

impl Default for SearchLimits {
    fn default() -> Self {
        Self { depth: u32::MAX, memory_bytes: 4 << 30 }
    }
}

/// A search of a model.
pub struct Search<'a, M: Model> {
    /// The model to search.
    pub model: &'a M,
    /// The limits of the search.
    pub limits: SearchLimits,
    /// The watcher, which receives the progress and can stop the search.
    pub watch: &'a dyn SearchWatcher,
}

impl<'a, M: Model> Search<'a, M> {
    /// Returns a search with default limits and without a watcher.
    #[must_use]
    pub fn of(model: &'a M) -> Self {
        Self { model, limits: SearchLimits::default(), watch: &NoWatcher }
    }

    /// Returns the reason if the search must end because of its memory limit or its watcher. `growth_bytes` is what the
    /// table of known states may need in addition until the next check.
    fn end_by_limit(
        &self,
        mut progress: SearchStatus,
        growth_bytes: u64,
    ) -> Option<SearchEnd<M::Failure>> {
        progress.bytes = progress.bytes.max(self.watch.process_bytes().unwrap_or(0));
        if progress.bytes.saturating_add(growth_bytes) > self.limits.memory_bytes {
            return Some(SearchEnd::OutOfMemory);
        }
        self.watch.stops(progress).then_some(SearchEnd::Cancelled)
    }
}
