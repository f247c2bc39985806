//! The search by layers: all states after one choice, then all states after two, and so on.

use super::known_states::KnownStates;
use super::{Model, Search, SearchEnd, SearchResult, SearchStatus, StateKey, StepResult};
use rayon::ThreadPool;
use rayon::prelude::*;

/// The number of batches in each round. After each round, new states are added to the table. The number does not depend
/// on the threads, so the counted bytes always reach the limit at the same state.
const BATCHES: usize = 16;
/// The largest number of states in a round.
const MAX_ROUND_SIZE: usize = 1024;
/// The number of choices that a round should try. Each may build a state before the limit on memory is checked again.
const CHOICES_PER_ROUND: usize = 4096;

/// The step by which a state was first reached.
#[derive(Clone, Copy, Debug)]
struct Origin {
    /// The number of the previous state within its layer.
    parent_number: u32,
    /// The number of the choice within the previous state.
    choice_number: u32,
}

/// A batch of states, and the results of their choices.
struct Batch<M: Model> {
    workspace: M::Workspace,
    choices: Vec<M::Choice>,
    new_states: Vec<(StateKey, Origin, M::State)>,
    transitions: u64,
    exclusions: Vec<u64>,
    failure: Option<(Origin, M::Failure)>,
}

impl<M: Model> Batch<M> {
    fn new(model: &M) -> Self {
        Self {
            workspace: model.workspace(),
            choices: Vec::new(),
            new_states: Vec::new(),
            transitions: 0,
            exclusions: vec![0; model.bounds().len()],
            failure: None,
        }
    }

    /// Tries every choice of these states and stops at the first failure. `first_number` is the number of the first
    /// state in its layer.
    fn expand(
        &mut self,
        model: &M,
        states: &[M::State],
        first_number: u32,
        known_states: &KnownStates,
    ) {
        for (parent_number, state) in (first_number..).zip(states) {
            self.choices.clear();
            model.choices(state, &mut self.choices, &mut self.exclusions);
            for (choice_number, choice) in (0..).zip(&self.choices) {
                self.transitions += 1;
                let origin = Origin { parent_number, choice_number };
                match model.step(&mut self.workspace, state, choice, &mut self.exclusions) {
                    StepResult::Same => {}
                    StepResult::Beyond(bound) => self.exclusions[bound] += 1,
                    StepResult::To(key) => {
                        if !known_states.covers(key) {
                            let next_state = model.build(&mut self.workspace, state);
                            self.new_states.push((key, origin, next_state));
                        }
                    }
                    StepResult::Wrong(failure) => return self.failure = Some((origin, failure)),
                }
            }
        }
    }
}

/// Returns the number of states for the round after one in which `state_count` states had `choice_count` choices. A
/// round is at most twice as large as the one before it, because its states may have more choices.
fn next_round_size(state_count: usize, choice_count: u64) -> usize {
    let choice_count = usize::try_from(choice_count).unwrap_or(usize::MAX).max(1);
    (CHOICES_PER_ROUND * state_count / choice_count).clamp(1, MAX_ROUND_SIZE.min(2 * state_count))
}

/// The expansion of one batch. It is boxed, so that the code of the thread pool is compiled once for all models.
type Job<'j> = Box<dyn FnOnce() + Send + 'j>;

fn run_jobs(pool: &ThreadPool, jobs: Vec<Job<'_>>) {
    pool.install(|| jobs.into_par_iter().for_each(|job| job()));
}

/// A search by layers, with its progress so far.
struct BreadthFirstSearch<'a, M: Model> {
    search: &'a Search<'a, M>,
    known_states: KnownStates,
    /// The origins of the states in each layer after the first.
    origins: Vec<Vec<Origin>>,
    /// The states of the current layer.
    frontier: Vec<M::State>,
    next_layer: Vec<M::State>,
    /// The number of states in the next round.
    round_size: usize,
    /// The size of all states in `frontier` and `next_layer`, in bytes.
    state_bytes: u64,
    exclusions: Vec<u64>,
    exercised: Vec<u64>,
    /// The first minor failure, with the choices that lead to it. It is reported only if no other failure is found.
    held_back: Option<(Vec<M::Choice>, M::Failure)>,
    result: SearchResult<M::Choice, M::Failure>,
}

impl<M: Model> Search<'_, M> {
    /// Searches by layers, using the threads of `pool`.
    #[must_use]
    pub fn breadth_first(&self, pool: &ThreadPool) -> SearchResult<M::Choice, M::Failure> {
        self.breadth_first_with(pool, |_| {})
    }

    /// Searches by layers, using the threads of `pool`, and calls `on_state` for every state.
    pub fn breadth_first_with(
        &self,
        pool: &ThreadPool,
        mut on_state: impl FnMut(&M::State),
    ) -> SearchResult<M::Choice, M::Failure> {
        let mut batches: Vec<_> = (0..BATCHES).map(|_| Batch::new(self.model)).collect();
        let initial = self.model.initial(&mut batches[0].workspace);
        on_state(&initial);
        let mut breadth_first = BreadthFirstSearch {
            search: self,
            known_states: KnownStates::default(),
            origins: Vec::new(),
            state_bytes: self.model.weight(&initial) as u64,
            next_layer: Vec::new(),
            round_size: 1,
            exclusions: vec![0; self.model.bounds().len()],
            exercised: vec![0; self.model.properties().len()],
            held_back: None,
            result: SearchResult::new(),
            frontier: vec![initial],
        };
        breadth_first.known_states.insert(self.model.key(&breadth_first.frontier[0]));
        while !breadth_first.frontier.is_empty() {
            if breadth_first.origins.len() >= self.limits.depth as usize {
                breadth_first.record_states_beyond_depth();
                break;
            }
            if let Some(end) = breadth_first.explore_layer(&mut batches, pool, &mut on_state) {
                breadth_first.result.end = end;
                break;
            }
        }
        let BreadthFirstSearch {
            mut result, held_back, known_states, exclusions, exercised, ..
        } = breadth_first;
        result.report_held_back(held_back);
        result.set_totals(self.model, &known_states, &exclusions, &exercised);
        result
    }
}

impl<M: Model> BreadthFirstSearch<'_, M> {
    /// Tries all choices of the current layer. The states that they lead to become the next layer.
    ///
    /// The layer is handled in rounds. In a round, each thread expands batches of states and only reads the table of
    /// known states. Then this thread adds the new states to the table, batch by batch. So the order in which states
    /// become known, and with it every count and trace, does not depend on the threads. Two batches may find the same
    /// new state; the second one is then dropped.
    fn explore_layer(
        &mut self,
        batches: &mut [Batch<M>],
        pool: &ThreadPool,
        on_state: &mut impl FnMut(&M::State),
    ) -> Option<SearchEnd<M::Failure>> {
        let mut frontier = std::mem::take(&mut self.frontier).into_iter();
        self.origins.push(Vec::new());
        let model = self.search.model;
        let mut first_number = 0;
        while frontier.len() > 0 {
            // These states are dropped after the round. Traces need only their origins.
            let states: Vec<_> = frontier.by_ref().take(self.round_size).collect();
            let batch_size = states.len().div_ceil(BATCHES);
            let known_states = &self.known_states;
            let groups = states.chunks(batch_size).zip((first_number..).step_by(batch_size));
            let mut jobs: Vec<Job<'_>> = Vec::new();
            for (batch, (states, first_number)) in batches.iter_mut().zip(groups) {
                jobs.push(Box::new(move || {
                    batch.expand(model, states, first_number, known_states)
                }));
            }
            run_jobs(pool, jobs);
            first_number += u32::try_from(states.len()).unwrap_or(u32::MAX);
            if let Some(end) = self.check_limits(batches, states.len() + frontier.len()) {
                return Some(end);
            }
            let choice_count = batches.iter().map(|batch| batch.transitions).sum();
            self.round_size = next_round_size(states.len(), choice_count);
            for batch in &mut *batches {
                if let Some(end) = self.add_batch(batch, on_state) {
                    return Some(end);
                }
            }
            self.state_bytes -= states.iter().map(|state| model.weight(state) as u64).sum::<u64>();
        }
        self.frontier = std::mem::take(&mut self.next_layer);
        None
    }

    /// Adds the results of a batch. Returns the failure if the batch found one.
    fn add_batch(
        &mut self,
        batch: &mut Batch<M>,
        on_state: &mut impl FnMut(&M::State),
    ) -> Option<SearchEnd<M::Failure>> {
        self.result.transitions += std::mem::take(&mut batch.transitions);
        for (total, times) in self.exclusions.iter_mut().zip(&mut batch.exclusions) {
            *total += std::mem::take(times);
        }
        self.search.model.exercised(&mut batch.workspace, &mut self.exercised);
        for (key, origin, state) in batch.new_states.drain(..) {
            // Another state of this layer may have led to the same one.
            if self.known_states.insert(key) {
                on_state(&state);
                self.state_bytes += self.search.model.weight(&state) as u64;
                self.origins.last_mut()?.push(origin);
                if self.held_back.is_none()
                    && let Some(failure) = self.search.model.held_back(&state)
                {
                    self.held_back = Some((self.trace(origin), failure));
                }
                if self.next_layer.is_empty() {
                    self.result.depth += 1;
                }
                self.next_layer.push(state);
            }
        }
        let (origin, failure) = batch.failure.take()?;
        self.result.trace = self.trace(origin);
        Some(SearchEnd::Wrong(failure))
    }

    /// Returns the choices that lead to a failure, of which `last` is the last one.
    ///
    /// For each state, only the number of its parent and the number of the choice are stored. So this method first
    /// follows the parents back to the first state. Then it repeats the steps from there to get the choices themselves.
    fn trace(&self, last: Origin) -> Vec<M::Choice> {
        let model = self.search.model;
        let mut choice_numbers = vec![last.choice_number];
        let mut state_number = last.parent_number as usize;
        // The last layer is still being built. The parent of `last` is in the layer before it.
        for layer in self.origins.iter().rev().skip(1) {
            let origin = layer[state_number];
            choice_numbers.push(origin.choice_number);
            state_number = origin.parent_number as usize;
        }
        let mut workspace = model.workspace();
        let mut state = model.initial(&mut workspace);
        let mut trace = Vec::new();
        let mut choices = Vec::new();
        let mut exclusions = self.exclusions.clone();
        for number in choice_numbers.into_iter().rev() {
            choices.clear();
            model.choices(&state, &mut choices, &mut exclusions);
            let choice = choices.swap_remove(number as usize);
            if let StepResult::To(_) = model.step(&mut workspace, &state, &choice, &mut exclusions)
            {
                state = model.build(&mut workspace, &state);
            }
            trace.push(choice);
        }
        trace
    }

    /// Counts the states that still have choices when the search has reached its limit on depth.
    fn record_states_beyond_depth(&mut self) {
        let model = self.search.model;
        let mut choices = Vec::new();
        for state in &self.frontier {
            choices.clear();
            model.choices(state, &mut choices, &mut self.exclusions);
            self.result.cut_by_depth += u64::from(!choices.is_empty());
        }
    }

    /// Updates the largest size of the search and reports the progress, before the new states of a round are added.
    /// Returns the reason if the search must end. If a batch has found a failure, the search ends with that.
    fn check_limits(
        &mut self,
        batches: &[Batch<M>],
        untried_count: usize,
    ) -> Option<SearchEnd<M::Failure>> {
        if batches.iter().any(|batch| batch.failure.is_some()) {
            return None;
        }
        let new_state_count = batches.iter().map(|batch| batch.new_states.len()).sum();
        let origins: usize = self.origins.iter().map(Vec::len).sum();
        let bytes =
            self.known_states.bytes() + self.state_bytes + (origins * size_of::<Origin>()) as u64;
        self.result.peak_bytes = self.result.peak_bytes.max(bytes);
        let progress = SearchStatus {
            states: self.known_states.len() as u64,
            transitions: self.result.transitions,
            depth: self.result.depth,
            waiting: (untried_count + self.next_layer.len()) as u64,
            bytes,
        };
        self.search.end_by_limit(progress, self.known_states.growth_bytes(new_state_count))
    }
}
