//! The measured costs of faults and checkpoints, beside the values of formulas.

use super::checkpoint_interval::{daly, young};
use crate::recovery::settings::RecoverySettings;
use interregnum_core::Span;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::{Recommendation, RunTotals, TimingFigure};

/// Returns the mean time of a step, without checkpoints.
fn mean_step(totals: RunTotals<'_>) -> Option<Span> {
    average(Span::micros(totals.get("kept_steps_us")), totals.get("kept_steps"))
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
    let measured = Span::micros(totals.get("measured_us"));
    let lost_work = mean_step(totals).map(|step| step.times(totals.get("lost_steps")));
    let stood_still = Span::micros(totals.get("stood_still_us"));
    let until_accused = Span::micros(totals.get("until_accused_us"));
    // The total time includes the faults that no node had noticed at the end of their run.
    let fault_count = totals.get("accused") + totals.get("unnoticed");
    let figure = |name, measured| TimingFigure { name, measured, formula: None };
    vec![
        figure("Time per step", average(measured, totals.get("kept_steps"))),
        figure("Work lost", lost_work.and_then(|work| average(work, totals.get("rollbacks")))),
        figure("Standstill", average(stood_still, totals.get("standstills"))),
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
    let step = mean_step(totals)?;
    let recovery_interval =
        average(Span::micros(totals.get("measured_us")), totals.get("rollbacks"))?;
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
