//! Makes the next few runs of a reduction side by side, before the search asks for them.
//!
//! The search still takes its candidates one after the other, and counts only the runs that it asks for. So the number of threads
//! changes how long a reduction takes, but not its result.

use crate::campaign::run_once;
use crate::outcome::Outcome;
use crate::registry::{AnySystem, is_valid};
use crate::run::monitor::Monitor;
use crate::run::panics::with_silent_panics;
use crate::scenario::{Scenario, to_formatted_json};
use rayon::ThreadPool;
use rayon::iter::{IntoParallelRefIterator, ParallelIterator};
use std::collections::BTreeMap;

pub(super) struct RunsAhead<'r> {
    pool: Option<&'r ThreadPool>,
    /// The outcomes by the text of their scenario and their seed. `None` stands for a run that was cancelled or refused.
    outcomes: BTreeMap<(String, u64), Option<Outcome>>,
}

impl<'r> RunsAhead<'r> {
    pub(super) fn new(pool: Option<&'r ThreadPool>) -> Self {
        Self { pool: pool.filter(|pool| pool.current_num_threads() > 1), outcomes: BTreeMap::new() }
    }

    /// Runs one of the upcoming scenarios on each thread, unless the first one has already run.
    pub(super) fn run(
        &mut self,
        system: &dyn AnySystem,
        upcoming: impl Iterator<Item = Scenario>,
        seed: u64,
        monitor: &dyn Monitor,
    ) {
        let Some(pool) = self.pool else { return };
        let valid = upcoming.filter(|scenario| is_valid(scenario, system));
        let scenarios = Vec::from_iter(valid.take(pool.current_num_threads()));
        if scenarios.len() < 2
            || self.outcomes.contains_key(&(to_formatted_json(&scenarios[0]), seed))
        {
            return;
        }
        let run = |scenario: &Scenario| {
            let prepared = system.prepare(scenario).ok()?;
            let outcome = with_silent_panics(|| run_once(&*prepared, seed, monitor));
            Some(((to_formatted_json(scenario), seed), outcome.ok().flatten()))
        };
        self.outcomes = pool.install(|| scenarios.par_iter().filter_map(run).collect());
    }

    /// Returns the result of a run if it has already been made.
    pub(super) fn take(&mut self, scenario: &Scenario, seed: u64) -> Option<Option<Outcome>> {
        if self.outcomes.is_empty() {
            return None;
        }
        self.outcomes.remove(&(to_formatted_json(scenario), seed))
    }
}
