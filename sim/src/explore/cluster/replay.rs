//! Replays a schedule choice by choice and reports it like a run.
//!
//! Times in the report are only for display. Each choice takes one millisecond. If the search has beats of at least one
//! millisecond, a beat takes its true time and each choice one microsecond.

use super::step::catch_panic;
use super::workspace::ClusterWorkspace;
use super::{ClusterModel, SearchFailure};
use crate::check::Failure;
use crate::check::common::PANIC;
use crate::cluster::clock::TrueTime;
use crate::explore::StepResult;
use crate::outcome::undeployable_outcome;
use crate::outcome::{Observed, Outcome, Violation};
use crate::record::trace::{Recorder, Tracer};
use crate::run::conclude::{mark_violation, property_outcome, tallies};
use crate::run::observers::Observers;
use crate::scenario::search::{ExploreSettings, SearchEvent, SearchStep};
use crate::system::{ExplorableSystem, Setup};
use interregnum_core::{Machine, Span};

/// The shortest beat that is shown with its true length.
const LONG_BEAT: Span = Span::millis(1);

/// Replays the choices. If one of them is not possible, the result is inconclusive: another version of the system made
/// the schedule.
pub(super) fn replay<S: ExplorableSystem>(
    system: &S,
    setup: &Setup<'_, S>,
    choices: &[SearchStep],
    seed: u64,
    recorder: Option<&mut dyn Recorder>,
) -> Outcome {
    let ExploreSettings { bounds, reductions, .. } =
        setup.scenario.explore.clone().unwrap_or_default();
    let model = match ClusterModel::new(system, Setup { ..*setup }, bounds, reductions) {
        Ok(model) => model,
        Err(mistakes) => return undeployable_outcome(seed, &mistakes),
    };
    let mut observers = Observers::new(
        system.checks(setup),
        recorder.map(|recorder| Tracer::new(recorder, S::glance)),
    );
    observers.ends_claims = S::CLASSIFIER.ends_claims;
    observers.parts = system.description().parts;
    let mut workspace = ClusterWorkspace::new(&model, Some(observers));
    let observed = catch_panic(|| apply_choices(&model, &mut workspace, choices));
    let observed = observed.unwrap_or_else(|failure| match failure {
        SearchFailure::Panicked(what) => Observed::Panicked(what),
        other => Observed::Inconclusive(format!("{other:?}")),
    });
    let ClusterWorkspace { observers, now, .. } = workspace;
    outcome_of_replay(observers.expect("a replay has observers"), now, seed, observed)
}

/// Applies the choices one after another, from the first state. Returns the result that the run shows.
fn apply_choices<S: ExplorableSystem>(
    model: &ClusterModel<'_, S>,
    workspace: &mut ClusterWorkspace<'_, S::Process>,
    choices: &[SearchStep],
) -> Observed {
    let mut state = workspace.initial_state(model);
    let mut exclusions = vec![0; super::bounds::BOUNDS.len()];
    let beat = model.bounds.time.map(|time| time.beat.0).filter(|beat| *beat >= LONG_BEAT);
    let mut beat_began_at = TrueTime::ZERO;
    for (number, choice) in (1..).zip(choices) {
        let is_beat = matches!(choice.what, SearchEvent::Pass(_));
        if is_beat && let Some(beat) = beat {
            beat_began_at = beat_began_at.after(beat);
        }
        let choice_duration = if beat.is_some() { Span::micros(1) } else { Span::millis(1) };
        workspace.now = beat_began_at.after(choice_duration.times(number));
        match workspace.step(model, &state, *choice, &mut exclusions) {
            StepResult::To(_) => state = workspace.build_state(&state),
            StepResult::Wrong(SearchFailure::Panicked(what)) => return Observed::Panicked(what),
            StepResult::Wrong(SearchFailure::Violated(_)) => break,
            StepResult::Wrong(SearchFailure::Unknown(property)) => {
                return Observed::Inconclusive(format!("{property} could not be decided"));
            }
            StepResult::Wrong(SearchFailure::Unfit(why)) => return Observed::Inconclusive(why),
            StepResult::Same | StepResult::Beyond(_) => {
                let why = format!(
                    "choice {number} is not possible: the system has changed since the schedule was found, or it was \
                     made with other bounds"
                );
                return Observed::Inconclusive(why);
            }
        }
    }
    let ClusterWorkspace { cluster, now, observers, .. } = workspace;
    let observers = observers.as_mut().expect("a replay has observers");
    if observers.failure.is_none() {
        observers.finish(cluster, *now);
    }
    match observers.failure.as_ref().is_some_and(|(failure, _)| !failure.is_liveness_failure()) {
        true => Observed::Violated,
        false => Observed::Held,
    }
}

/// Returns the outcome of the replay, as if it were a run.
fn outcome_of_replay<M: Machine>(
    mut observers: Observers<'_, M>,
    now: TrueTime,
    seed: u64,
    observed: Observed,
) -> Outcome {
    let failure = observers.failure.take().filter(|(failure, _)| !failure.is_liveness_failure());
    let violated = failure.as_ref().map(|(failure, _)| failure);
    let properties = tallies(&observers.checks)
        .iter()
        .map(|counts| property_outcome(counts, violated))
        .collect();
    let (mut highlights, highlights_left_out, mut highlights_gap) = observers.highlights.take();
    let events = observers.delivered_count();
    let failure = match &observed {
        Observed::Panicked(what) => Some((Failure::new(&PANIC, what.clone()), now)),
        _ => failure,
    };
    let violation =
        failure.map(|(failure, at)| Violation::new(failure, at, observers.failure_event()));
    if let Some(violation) = &violation {
        mark_violation(violation, &mut highlights, &mut highlights_gap);
    }
    Outcome {
        observed,
        fingerprint: observers.fingerprint_hasher.fingerprint(),
        virtual_ns: now.0,
        events,
        properties,
        counts: observers.all_counts(),
        violation,
        highlights,
        highlights_left_out,
        highlights_gap,
        latency: observers.take_measures().finish(now, &[]).latency,
        ..undeployable_outcome(seed, &[])
    }
}
