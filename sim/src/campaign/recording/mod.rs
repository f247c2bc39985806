//! Records a failing run: the events that led to the failure, and the most similar run that holds.
//!
//! The run is repeated. The recording keeps the last lines before the failure, and the lines from the moments of the
//! evidence. So its size does not depend on the length of the run.
//!
//! The *neighbour* is a run that holds although it differs in only one point: it has no planted bug, one fault fewer,
//! or another seed with the same faults. The first difference between the two runs is where to look for the cause.
//!
//! The difference is not necessarily the smallest one. Candidates are tried in a fixed order.

pub mod failure_trace;
pub mod followed_value;
pub mod hung_calls;
mod neighbour;
pub mod program_evidence;
mod run_inputs;
pub mod run_log;
pub mod window;

pub use failure_trace::{FailureTrace, trace_failure, trace_window};
pub use program_evidence::{CORES_FOLDER, save_program_evidence};
pub use run_inputs::RunInputs;
pub use run_log::{LogEntry, LogKind, LogLine, RunLog, usual_log_patterns};

use crate::cluster::clock::TrueTime;
use crate::outcome::verdict::{Verdict, judge};
use crate::outcome::{Observed, Outcome, TraceLine, as_hex};
use crate::record::trace::Recorder;
use crate::registry::{AnySystem, PreparedScenario};
use crate::run::monitor::{Cancelled, Monitor};
use crate::scenario::Scenario;
use failure_trace::LineSelector;
use interregnum_core::Fingerprint;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The recording of a failing run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Recording")]
pub struct FailureRecording {
    /// The lines in their order. A gap in their numbers means that lines were left out.
    pub lines: Vec<TraceLine>,
    /// The number of lines in the whole trace up to the failure.
    pub total: u64,
    /// The most similar run that held, if one was found.
    pub neighbour: Option<NeighbourRun>,
    /// True if the search for a neighbour was interrupted. There may then be one that was not found.
    #[serde(default)]
    pub interrupted: bool,
}

/// A run that held although it differs from the failing run in only one point.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Neighbour")]
pub struct NeighbourRun {
    /// The difference, such as `without the planted bug`.
    pub what: String,
    /// The seed of the neighbour.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
    /// The fingerprint of the neighbour.
    pub fingerprint: String,
    /// The number of the first different line. If no difference was found, the number of the first line that was not
    /// compared.
    pub differs_at: u64,
    /// True if no difference was found. The runs may differ in lines that were not compared.
    #[serde(default)]
    pub alike: bool,
    /// Lines of the failing run around the first difference.
    pub here: Vec<TraceLine>,
    /// Lines of the neighbour around the first difference.
    pub there: Vec<TraceLine>,
    /// The neighbour's last lines before the time of the failure, on the nodes that the failure names.
    #[serde(default)]
    pub meanwhile: Vec<TraceLine>,
}

/// Records the run of `scenario` that ended in `failed`. Returns `None` if the run did not fail, if its seed now gives
/// another run, or if `monitor` cancelled the repeated run. A later cancellation only ends the search for a neighbour.
///
/// `limit` cancels only the search for a neighbour.
#[must_use]
pub fn record_failure(
    system: &dyn AnySystem,
    scenario: &Scenario,
    failed: &Outcome,
    monitor: &dyn Monitor,
    limit: &dyn Monitor,
) -> Option<FailureRecording> {
    let prepared = system.prepare(scenario).ok()?;
    let outage = failed.latency.unserved();
    let has_held = failed.observed == Observed::Held;
    let selector = match scenario.expect.unserved.map(|limit| limit.0) {
        _ if has_held && !exceeds_limit(scenario, failed) => return None,
        Some(limit) if has_held && outage.lasted_ns > limit.as_nanos() => {
            LineSelector::of_outage(TrueTime(outage.at_ns), limit)
        }
        _ => LineSelector::new(failed, false),
    };
    let selector = selector.select(&*prepared, failed, monitor)?;
    let search = neighbour::find_neighbour(system, scenario, &*prepared, failed, &selector, limit);
    let interrupted = search.is_err();
    Some(FailureRecording {
        neighbour: search.ok().flatten(),
        interrupted,
        ..selector.into_recording()
    })
}

/// Returns true if the run failed although every property held.
fn exceeds_limit(scenario: &Scenario, outcome: &Outcome) -> bool {
    outcome.observed == Observed::Held && judge(scenario, outcome).verdict == Verdict::Failed
}

/// Records a failed run without a neighbour. Use it for runs in which nothing is random.
#[must_use]
pub fn record_without_neighbour(
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    monitor: &dyn Monitor,
) -> Option<FailureRecording> {
    Some(LineSelector::new(failed, false).select(prepared, failed, monitor)?.into_recording())
}

/// Repeats a run for `recorder`. A panic in the run is ignored, because its outcome is already known.
pub(super) fn repeat_run(
    prepared: &dyn PreparedScenario,
    seed: u64,
    recorder: &mut dyn Recorder,
    monitor: &dyn Monitor,
) -> Result<(), Cancelled> {
    let result = catch_unwind(AssertUnwindSafe(|| prepared.trace_until(seed, recorder, monitor)));
    result.map_or(Ok(()), |result| result.map(drop))
}

/// Returns the half of a fingerprint that is compared.
fn upper_half(fingerprint: Fingerprint) -> u64 {
    u64::try_from(fingerprint.0 >> 64).unwrap_or_default()
}
