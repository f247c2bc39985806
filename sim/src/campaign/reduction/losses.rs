//! Reduces the lists of what the power failures of real programs lose. It comes last, because any other change of the scenario
//! changes what is unsynced.

use super::search::{CALLS_PER_RUN, Search, work_of};
use super::{Effort, FailingRun};
use crate::outcome::Outcome;
use crate::record::lost_change::{LostChange, entries_for};
use crate::record::traced::PowerFailure;
use crate::scenario::{ChaosKind, Scenario};

/// The most runs for all power failures together, at the default effort. Long runs count for more than one.
const MAX_RUNS: u32 = 80;

/// Returns the work that this phase may do with runs like this one, in system calls.
pub(super) fn max_work(effort: Effort, like: &Outcome) -> u64 {
    u64::from(effort.of_runs(MAX_RUNS)) * work_of(Some(like)).min(CALLS_PER_RUN)
}

/// The search for one power failure.
struct LossSearch<'a, 's> {
    search: &'a mut Search<'s>,
    best: FailingRun,
    fault_index: usize,
    lost: Vec<LostChange>,
    run_limit: u32,
}

/// Returns the run with each power failure losing only what the failure needs.
pub(super) fn reduce_losses(search: &mut Search<'_>, mut best: FailingRun) -> FailingRun {
    let max_runs = max_work(search.effort, &best.outcome) / work_of(Some(&best.outcome));
    let run_limit = search.run_count + u32::try_from(max_runs).unwrap_or(MAX_RUNS);
    let mut done = Vec::new();
    while search.run_count < run_limit {
        // The losses of one power failure change what is unsynced at the later ones.
        let mut failures = search.repeat(&best).power_failures;
        let is_open = |failure: &&PowerFailure| {
            let fault = best.scenario.faults.get(failure.fault_index as usize);
            !done.contains(&failure.fault_index)
                && !failure.lost_changes.is_empty()
                && fault.is_some_and(|fault| !fault.is(ChaosKind::BlankDisk))
        };
        let Some(fault_index) = failures.iter().find(is_open).map(|it| it.fault_index) else {
            return best;
        };
        done.push(fault_index);
        failures.retain(|failure| failure.fault_index == fault_index);
        let mut lost: Vec<_> =
            failures.into_iter().flat_map(|failure| failure.lost_changes).collect();
        lost.sort();
        let mut losses =
            LossSearch { search, best, fault_index: fault_index as usize, lost, run_limit };
        losses.reduce();
        best = losses.best;
    }
    search.is_cut_short = true;
    best
}

/// Returns the scenario in which a power failure loses `lost` without the `spared` changes, and those losses.
fn without(
    best: &FailingRun,
    fault_index: usize,
    lost: &[LostChange],
    spared: &[LostChange],
) -> (Scenario, Vec<LostChange>) {
    let mut lost = lost.to_vec();
    lost.retain(|change| spared.binary_search(change).is_err());
    let mut scenario = best.scenario.clone();
    let fault = &mut scenario.faults[fault_index];
    *fault = fault.clone().losing_changes(entries_for(&lost));
    (scenario, lost)
}

impl LossSearch<'_, '_> {
    fn reduce(&mut self) {
        if self.try_without(&self.lost.clone()) {
            return;
        }
        let all = self.lost.clone();
        self.try_without_each(&Vec::from_iter(all.chunk_by(LostChange::is_in_group_of)));
        // Earlier changes are spared first, because a lost append takes all later ones with it.
        let mut size = self.lost.len();
        while size > 1 {
            size = size.min(self.lost.len()).div_ceil(2);
            let all = self.lost.clone();
            self.try_without_each(&Vec::from_iter(all.chunks(size)));
        }
    }

    fn try_without_each(&mut self, parts: &[&[LostChange]]) {
        for (index, part) in parts.iter().enumerate() {
            if part.len() >= self.lost.len() || self.search.run_count >= self.run_limit {
                return;
            }
            let upcoming = parts[index..]
                .iter()
                .map(|part| without(&self.best, self.fault_index, &self.lost, part).0);
            self.search.run_ahead(upcoming, &self.best, None);
            self.try_without(part);
        }
    }

    /// Spares some of the lost changes if the run then still fails, and returns true in that case.
    fn try_without(&mut self, spared: &[LostChange]) -> bool {
        let (scenario, lost) = without(&self.best, self.fault_index, &self.lost, spared);
        let Some(outcome) = self.search.fail_again(&scenario, &self.best) else { return false };
        self.best = FailingRun { scenario, outcome };
        self.lost = lost;
        true
    }
}
