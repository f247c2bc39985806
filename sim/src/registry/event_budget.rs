//! Refuses a scenario that would run for hours, unless it sets its `max_events`.
//!
//! Two short runs without faults measure how many events a second takes after the start. Their seed is fixed, so the answer
//! is the same each time.

use super::AnySystem;
use crate::outcome::Observed;
use crate::run::budget::MAX_UNASKED_EVENTS;
use crate::run::panics::with_silent_panics;
use crate::run::time_until_calm;
use crate::scenario::{
    ChaosKind, Duration, Expectation, ExpectedResult, Fault, Mistake, Repetition, Scenario,
};
use interregnum_core::Span;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The first trial has this part of the time, and of the events that a run may have.
const TRIAL_DIVISOR: u64 = 8_000;

/// The seconds of a scenario times the square of its nodes, below which no trial is worth its start.
const MIN_SIZE: u64 = 1_000_000;

/// Returns a mistake if the scenario needs clearly more events than that.
pub(super) fn excess_of_events(scenario: &Scenario, system: &dyn AnySystem) -> Option<Mistake> {
    let budget = MAX_UNASKED_EVENTS;
    let length = time_until_calm(scenario);
    let nodes = u64::from(scenario.cluster.nodes);
    let size = (length.as_nanos() / 1_000_000_000).saturating_mul(nodes * nodes);
    // A stored failure, and a run that expects one, may end long before its time.
    let may_end_early = scenario.seed.is_some()
        || scenario.mutant.is_some()
        || scenario.explore.is_some()
        || scenario.expect.observed != ExpectedResult::Held;
    let is_chosen = !scenario.has_default_budget();
    if size < MIN_SIZE || may_end_early || is_chosen || !system.profile().nests_runs {
        return None;
    }
    let events = budget / TRIAL_DIVISOR;
    let first_end =
        time_of_events(scenario, system, events, length.mul_div_floor(1, TRIAL_DIVISOR))?;
    let second_end =
        time_of_events(scenario, system, 2 * events, length.mul_div_floor(2, TRIAL_DIVISOR))?;
    // Nodes may do nothing while a fault stops or isolates them.
    let mut busy_time = length;
    for fault in &scenario.faults {
        let stops = fault.is(ChaosKind::Crash)
            || fault.is(ChaosKind::PowerLoss)
            || fault.is(ChaosKind::Pause)
            || fault.is(ChaosKind::Partition);
        if stops {
            busy_time = busy_time - time_in_effect(fault, fault.every.as_ref(), length);
        }
    }
    let steady_time = (second_end - first_end).as_nanos().max(1);
    let needed = (busy_time.as_nanos() / steady_time).saturating_mul(events);
    if needed <= budget + budget / 4 {
        return None;
    }
    let millions = needed / 1_000_000;
    let message = format!(
        "{length} take about {millions} million events, but without `max_events` a run may have {} million",
        budget / 1_000_000
    );
    let mut help = "shorten the run, ".to_owned();
    if !system.description().beat_settings.is_empty() {
        help += &format!("lengthen `{}`, ", system.description().beat_settings.join("` or `"));
    }
    let limit = millions.saturating_mul(2_000_000);
    help += &format!("or add `\"max_events\": {limit}`; a million events take about half a second");
    let path = if scenario.duration.is_some() { "duration" } else { "max_events" };
    Some(Mistake::new(path, message).with_help(help))
}

/// Returns the time for which a listed fault is expected to hit a node, in a run of this length.
fn time_in_effect(fault: &Fault, repetition: Option<&Repetition>, length: Span) -> Span {
    let rest = length - fault.at.0;
    let Some(Duration(lasts)) = fault.lasts else { return rest };
    let cycle = match repetition {
        Some(Repetition::Fixed(interval)) => interval.0,
        Some(Repetition::Mean(mean)) => mean.0 + lasts,
        _ => return lasts,
    };
    rest.mul_div_floor(lasts.as_nanos(), cycle.as_nanos().max(1))
}

/// Returns the time at which a run without faults has spent so many events, if that is within `length`.
fn time_of_events(
    scenario: &Scenario,
    system: &dyn AnySystem,
    max_events: u64,
    length: Span,
) -> Option<Span> {
    let trial = Scenario {
        script: None,
        faults: Vec::new(),
        chaos: None,
        duration: Some(Duration(length)),
        expect: Expectation::default(),
        max_events,
        ..scenario.clone()
    };
    let prepared = system.prepare(&trial).ok()?;
    // If a check or the workload panics here, the real run will report it.
    let outcome = with_silent_panics(|| catch_unwind(AssertUnwindSafe(|| prepared.run(0)))).ok()?;
    let end = Span::nanos(outcome.virtual_ns);
    (matches!(outcome.observed, Observed::Inconclusive(_)) && end < length).then_some(end)
}
