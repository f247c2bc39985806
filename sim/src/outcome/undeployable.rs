//! The outcome of a scenario that cannot be deployed.

use super::{Observed, Outcome};
use crate::scenario::{Mistake, join_mistakes};
use interregnum_core::FingerprintHasher;
use std::collections::BTreeMap;

/// Returns the outcome of a run that could not begin.
pub(crate) fn undeployable_outcome(seed: u64, mistakes: &[Mistake]) -> Outcome {
    let reason = format!("the scenario cannot be deployed: {}", join_mistakes(mistakes));
    Outcome {
        revision: Outcome::REVISION,
        seed,
        observed: Observed::Inconclusive(reason),
        fingerprint: FingerprintHasher::new().fingerprint(),
        virtual_ns: 0,
        events: 0,
        properties: Vec::new(),
        faults: Vec::new(),
        scripted: Vec::new(),
        unread_settings: Vec::new(),
        idle_faults: Vec::new(),
        counts: BTreeMap::new(),
        calm: None,
        drawn: Vec::new(),
        focus: None,
        violation: None,
        highlights: Vec::new(),
        highlights_left_out: 0,
        highlights_gap: 0,
        lanes: Vec::new(),
        tables: Vec::new(),
        curves: Vec::new(),
        time_line: Vec::new(),
        measures: None,
        latency: Default::default(),
        caveats: Vec::new(),
    }
}
