//! Decides whether a planted bug is the cause of a failed run.
//!
//! The same seed without the bug does not show that. A bug changes the order of events, so it can lead a run to a true bug
//! that the other run misses. A reduced run has few events left to change, so it usually meets a true bug in both forms.

use super::audit::without_bug;
use super::reduction::{Effort, Reduction};
use super::{SimulatorFailure, run_once};
use crate::outcome::Outcome;
use crate::registry::AnySystem;
use crate::run::monitor::Monitor;
use crate::scenario::{Scenario, Seed};

/// The cause of a failed run with a planted bug.
#[derive(Debug)]
pub enum Cause {
    /// Without the bug, the reduced run does not violate the same property. It is often too short to exercise all others.
    PlantedBug,
    /// Without the bug, the reduced run violates that property too.
    TrueBug(Box<TrueFailure>),
}

/// A failed run without a planted bug.
#[derive(Debug)]
pub struct TrueFailure {
    /// The scenario, with the seed of the run.
    pub scenario: Scenario,
    /// The outcome of the run.
    pub outcome: Outcome,
}

/// Reduces a failed run, and repeats the result without its planted bug. A run that cannot be reduced is repeated as it is.
/// `reduction_limit` can end the reduction early. Returns `None` if `monitor` cancelled the repetition.
///
/// # Errors
/// Fails if the simulator panicked.
pub fn find_cause(
    system: &dyn AnySystem,
    planted: &Scenario,
    failed: &Outcome,
    effort: Effort,
    reduction_limit: &dyn Monitor,
    monitor: &dyn Monitor,
) -> Result<Option<Cause>, SimulatorFailure> {
    let mut reduction = Reduction::new(system, reduction_limit);
    // The first steps of a reduction gain the most, and the result need not be easy to read.
    reduction.effort = effort.lowered();
    let reduced = (effort != Effort::NONE).then(|| reduction.reduce(planted, failed));
    let (scenario, seed) = match reduced {
        Some(Ok(reduced)) => (without_bug(&reduced.scenario), reduced.outcome.seed),
        _ => (without_bug(planted), failed.seed),
    };
    // A scenario that is valid only with the bug cannot fail without it.
    let Ok(sound) = system.prepare(&scenario) else { return Ok(Some(Cause::PlantedBug)) };
    let Some(outcome) = run_once(&*sound, seed, monitor)? else { return Ok(None) };
    let property = |outcome: &Outcome| Some(outcome.violation.as_ref()?.invariant.clone());
    if !outcome.is_failed() || property(&outcome) != property(failed) {
        return Ok(Some(Cause::PlantedBug));
    }
    let scenario = Scenario { seed: Some(Seed(seed)), schema: None, ..scenario };
    Ok(Some(Cause::TrueBug(Box::new(TrueFailure { scenario, outcome }))))
}
