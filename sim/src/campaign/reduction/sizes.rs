//! Makes the requests of a failing run smaller, such as the steps of its transactions.
//!
//! A seed draws other requests for another size, so each size gets a few seeds.

use super::FailingRun;
use super::search::Search;
use super::steps::needs_its_seed;
use serde_json::Value;

/// Most anomalies need two steps in a transaction, and none needs more than three.
const SIZES: [u64; 3] = [1, 2, 3];
const SEEDS_OF_MACHINES: u64 = 32;
const SEEDS_OF_PROGRAMS: u64 = 4;

impl Search<'_> {
    pub(super) fn reduce_sizes(&mut self, mut best: FailingRun) -> FailingRun {
        let seed_count = match self.system.profile().saves_evidence {
            _ if needs_its_seed(&best.scenario) => 0,
            true => SEEDS_OF_PROGRAMS,
            false => SEEDS_OF_MACHINES,
        };
        let mut fields = Vec::from_iter(self.steps.default_sizes.clone());
        // The steps come first. Very short lists make an anomaly rarer, and could keep the steps from getting fewer.
        fields.sort_by_key(|(_, default)| default.as_u64());
        for (name, default) in fields {
            for size in SIZES.into_iter().filter(|size| Some(*size) < default.as_u64()) {
                let mut candidate = best.scenario.clone();
                candidate.workload.insert(name.clone(), Value::from(size));
                let mut seeds = vec![best.outcome.seed];
                seeds.extend(self.steps.seeds(seed_count));
                if let Some(found) = self.fail_with_any(candidate, &seeds, &best) {
                    best = found;
                    break;
                }
            }
        }
        best
    }
}
