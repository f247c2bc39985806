//! The trial run that measures how long real servers need to replace a silent leader.
//!
//! That time comes from their leases and their timeouts, which the simulator cannot read. A fault must outlast it to cause an
//! election, and a much longer fault wastes the run. The trial has a fixed seed, so it gives the same time in each replay.

use crate::run::outcome::Outcome;
use crate::scenario::{CalmPhase, Duration, Expectation, Fault, Scenario, Target};
use interregnum_core::Span;

pub(crate) const TRIAL_SEED: u64 = 0;

/// Returns a scenario that only pauses a holder of this role, or `None` if `scenario` has no random faults.
pub(crate) fn trial_of(scenario: &Scenario, role: &str) -> Option<Scenario> {
    let eighth = scenario.chaos.as_ref()?.lasts.0.mul_div_floor(1, 8);
    let holder = Target::Any { word: role.to_owned(), other_than: None };
    // Episodes would have no room for a longer failover.
    let pause = Fault::pause(holder).at(eighth).lasting(eighth.times(2));
    Some(Scenario {
        faults: vec![pause],
        chaos: None,
        duration: Some(Duration(eighth.times(3))),
        calm: CalmPhase::default(),
        expect: Expectation::default(),
        ..scenario.clone()
    })
}

/// Returns the time from the pause of a trial until the role had a new holder, if it had a single one before.
pub(crate) fn time_in(trial: &Outcome, role: &str) -> Option<Span> {
    let paused_at = trial.scripted.first()?.at_ns?;
    let lane = trial.lanes.iter().find(|lane| lane.name == role)?;
    let begun = lane.terms.iter().filter(|term| term.from_ns <= paused_at);
    let holders = begun.filter(|term| term.ended.as_ref().is_none_or(|(at, _)| *at > paused_at));
    if holders.count() > 1 {
        return None;
    }
    let next = lane.terms.iter().find(|term| term.from_ns > paused_at)?;
    Some(Span::millis((next.from_ns - paused_at).div_ceil(1_000_000)))
}
