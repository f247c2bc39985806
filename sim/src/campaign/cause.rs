//! Decides whether a planted bug is the cause of a failed run.
//!
//! The same seed without the bug does not show that. A bug changes the order of events, so it can lead a run to a true bug
//! that the other run misses. A reduced run has few events left to change, so it usually meets a true bug in both forms.

use super::audit::without_bug;
use super::shrink::{Effort, Reduction};
use super::{SimulatorFailure, run_once};
use crate::registry::AnySystem;
use crate::run::monitor::Monitor;
use crate::run::outcome::Outcome;
use crate::scenario::Scenario;

/// The cause of a failed run with a planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The reduced run does not fail without the bug.
    PlantedBug,
    /// The reduced run also fails without the bug.
    TrueBug,
}

/// Reduces a failed run, and repeats the result without its planted bug. A run that cannot be reduced is repeated as it is.
/// Returns `None` if `monitor` cancelled it.
///
/// # Errors
/// Fails if the simulator panicked.
pub fn find_cause(
    system: &dyn AnySystem,
    planted: &Scenario,
    failed: &Outcome,
    effort: Effort,
    monitor: &dyn Monitor,
) -> Result<Option<Cause>, SimulatorFailure> {
    let mut reduction = Reduction::new(system, monitor);
    // Nobody reads this reduction, so it needs only its first and largest gains.
    reduction.effort = effort.lowered();
    let reduced = (effort != Effort::NONE).then(|| reduction.shrink(planted, failed));
    let (scenario, seed) = match reduced {
        Some(Ok(reduced)) => (without_bug(&reduced.scenario), reduced.outcome.seed),
        _ => (without_bug(planted), failed.seed),
    };
    // A scenario that is valid only with the bug cannot fail without it.
    let Ok(sound) = system.prepare(&scenario) else { return Ok(Some(Cause::PlantedBug)) };
    let Some(outcome) = run_once(&*sound, seed, monitor)? else { return Ok(None) };
    Ok(Some(if outcome.is_failed() { Cause::TrueBug } else { Cause::PlantedBug }))
}
