//! Repeats the search of a stored history whose choices no longer lead to the expected failure.

use crate::signals::is_interrupted;
use interregnum_sim::campaign::run_once;
use interregnum_sim::explore::cluster::SearchOptions;
use interregnum_sim::explore::{SearchStatus, SearchWatcher};
use interregnum_sim::registry::{LoadedScenario, Registry};
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::scenario::{ExpectedResult, Scenario};
use rayon::ThreadPool;

const MAX_STATES: u64 = 2_000_000;
const MAX_BYTES: u64 = 2 << 30;

struct StateLimit;

impl SearchWatcher for StateLimit {
    fn stops(&self, progress: SearchStatus) -> bool {
        progress.states > MAX_STATES || is_interrupted()
    }
}

/// Replaces an outdated history by one that fails within the same bounds. Returns the number of its choices.
pub(super) fn renew(
    registry: &Registry,
    loaded: &mut LoadedScenario,
    pool: &ThreadPool,
) -> Option<usize> {
    let LoadedScenario { scenario, prepared, .. } = loaded;
    let is_history =
        scenario.choices.is_some() && scenario.expect.observed == ExpectedResult::Violated;
    if !is_history || run_once(&**prepared, 0, &NoMonitor).ok()??.is_failed() {
        return None;
    }
    let options = SearchOptions {
        explore: scenario.explore.as_ref()?,
        deep: false,
        decisions: false,
        memory_bytes: MAX_BYTES,
        pool,
        watch: &StateLimit,
    };
    let report = prepared.explore(options).ok().filter(|report| report.violated.is_some())?;
    let renewed = Scenario { choices: Some(report.trace), ..scenario.clone() };
    *prepared = registry.find(&renewed.system)?.prepare(&renewed).ok()?;
    *scenario = renewed;
    scenario.choices.as_ref().map(Vec::len)
}
