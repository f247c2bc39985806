//! The measured costs of faults and checkpoints, beside the values of formulas.

use super::checkpoint_interval::{daly, young};
use crate::settings::RecoverySettings;
use interregnum_core::Span;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::{Recommendation, RunTotals, TimingFigure};

struct MeasuredTimes {
    /// The time of a step, without checkpoints.
    step: Span,
    /// The average time from one recovery to the next, or None if there was no recovery.
    recovery_interval: Option<Span>,
}

impl MeasuredTimes {
    fn of(settings: &RecoverySettings, totals: RunTotals<'_>) -> Self {
        let moving = totals.lasted - Span::micros(totals.get("stood_still_us"));
        Self {
            step: mean_step(settings, moving, totals.get("steps")),
            recovery_interval: average(totals.lasted, recovery_count(totals)),
        }
    }
}

/// Returns the mean time of a step without checkpoints. `moving` is the time of all steps and checkpoints together.
pub(super) fn mean_step(settings: &RecoverySettings, moving: Span, steps: u64) -> Span {
    let saving = settings.checkpoint_takes.0.times(steps / settings.checkpoint_every.max(1));
    (moving - saving).mul_div_floor(1, steps.max(1))
}

/// Returns the number of recoveries. The first epoch of each run is not a recovery.
fn recovery_count(totals: RunTotals<'_>) -> u64 {
    totals.get("epochs").saturating_sub(totals.runs)
}

fn average(total: Span, count: u64) -> Option<Span> {
    (count > 0).then(|| total.mul_div_floor(1, count))
}

/// Returns the measured costs of faults and checkpoints, with the formula's value where there is one.
pub(crate) fn figures(
    settings: &RecoverySettings,
    scenario: &Scenario,
    totals: RunTotals<'_>,
) -> Vec<TimingFigure> {
    let step_count = totals.get("steps");
    let lost_step_count = totals.get("lost_steps");
    let MeasuredTimes { step, .. } = MeasuredTimes::of(settings, totals);
    let stood_still = Span::micros(totals.get("stood_still_us"));
    let until_accused = Span::micros(totals.get("until_accused_us"));
    // Stored results may lack the count. Each of their standstills ended with an epoch.
    let standstill_count = totals.get("standstills").max(totals.get("epochs"));
    // The total time includes the faults that no node had noticed at the end of their run.
    let fault_count = totals.get("accused") + totals.get("unnoticed");
    let figure = |name, measured| TimingFigure { name, measured, formula: None };
    vec![
        figure("Time per step", average(totals.lasted, step_count.saturating_sub(lost_step_count))),
        figure("Work lost", average(step.times(lost_step_count), recovery_count(totals))),
        figure("Standstill", average(stood_still, standstill_count)),
        TimingFigure {
            name: "Noticed after",
            measured: average(until_accused, fault_count),
            formula: Some(settings.average_until_accused(scenario)),
        },
    ]
}

/// Returns the checkpoint intervals that the formulas recommend, or None if a checkpoint takes no time or there was no
/// recovery.
pub(crate) fn optimum(
    settings: &RecoverySettings,
    totals: RunTotals<'_>,
) -> Option<Recommendation> {
    let checkpoint_time = settings.checkpoint_takes.0;
    let MeasuredTimes { step, recovery_interval } = MeasuredTimes::of(settings, totals);
    let recovery_interval = recovery_interval?;
    if checkpoint_time == Span::ZERO || step == Span::ZERO {
        return None;
    }
    let in_steps = |span: Span| (span.as_nanos() / step.as_nanos()).max(1);
    let values = vec![
        ("Young", in_steps(young(checkpoint_time, recovery_interval))),
        ("Daly", in_steps(daly(checkpoint_time, recovery_interval))),
    ];
    let rounded = |span: Span| Span::millis(span.as_nanos() / 1_000_000);
    let step = rounded(step);
    let recovery_interval = rounded(recovery_interval);
    let assumed = format!(
        "The formulas used values measured in these runs: a step of {step}, a checkpoint of {checkpoint_time} and \
         {recovery_interval} from one recovery to the next. They assume that a fault is equally likely at any time, \
         also during a recovery."
    );
    Some(Recommendation { values, assumed })
}
