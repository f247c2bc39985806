//! Tells the faults that do more than stop or pause a process, and the calm phase.

use super::fault_words::{describe, limits_of_calm};
use super::node_names::NodeNames;
use super::values::round_times;
use super::{Moment, MomentKind};
use crate::formatting::format_length;
use interregnum_sim::check::HighlightKind;
use interregnum_sim::internal::Chronicle;
use interregnum_sim::run::outcome::Outcome;
use interregnum_sim::run::traced::TracedFault;
use interregnum_sim::scenario::ChaosKind;

/// The most periods of [`other_periods`]. A time line has no room for more.
const MAX_PERIODS: usize = 500;

pub(crate) fn calm_began_ns(outcome: &Outcome) -> Option<u64> {
    let calm = outcome.highlights.iter().find(|it| it.kind == HighlightKind::Calm);
    calm.map(|calm| calm.at_ns)
}

/// Returns the faults that had an effect, apart from those that the moments of processes and of the calm phase tell.
fn told<'c>(outcome: &Outcome, chronicle: &'c Chronicle) -> Vec<&'c TracedFault> {
    use ChaosKind::{Crash, Pause, PowerLoss};
    let calm_ns = calm_began_ns(outcome).unwrap_or(u64::MAX);
    let mut told = Vec::new();
    for traced in &chronicle.faults {
        let TracedFault { fault, change, has_effect, at_ns, .. } = traced;
        let only_stops = matches!(fault.chaos_kind(), Some(Crash | Pause | PowerLoss))
            && !fault.is_sigterm()
            && fault.command_name().is_none();
        // The picture shows a cut link even if no message takes it.
        let is_visible = *has_effect || fault.partition.is_some();
        if change.is_some() || is_visible && !only_stops && *at_ns < calm_ns {
            told.push(traced);
        }
    }
    told
}

pub(super) fn moments(outcome: &Outcome, chronicle: &Chronicle, nodes: &NodeNames) -> Vec<Moment> {
    let mut moments = Vec::new();
    for traced in told(outcome, chronicle) {
        let words = round_times(&nodes.translate(&describe(traced, &traced.whom, "")));
        let until_ns = traced.ended_at_ns.filter(|at_ns| *at_ns > traced.at_ns);
        moments.push(Moment { until_ns, ..Moment::new(traced.at_ns, MomentKind::Fault, words) });
        let has_own_end = traced.change.is_some()
            || traced.fault.chaos_kind().is_some_and(ChaosKind::stops_processes);
        if let Some(until_ns) = until_ns
            && !has_own_end
        {
            let kind = traced.fault.label().replace(['_', '-'], " ");
            let words = format!("the fault from {} ({kind}) ends", format_length(traced.at_ns));
            moments.push(Moment::new(until_ns, MomentKind::Repair, words));
        }
    }
    if let Some(at_ns) = calm_began_ns(outcome)
        && let Some(calm) = &outcome.calm
    {
        let limits = limits_of_calm(calm, chronicle.nodes.iter().count(), nodes);
        moments.push(Moment::new(
            at_ns,
            MomentKind::Calm,
            format!("the calm phase begins{limits}"),
        ));
    }
    moments
}

/// Returns the times in which faults last that neither stop a process nor cut a link.
pub(super) fn other_periods(outcome: &Outcome, chronicle: &Chronicle) -> Vec<(u64, u64)> {
    let calm_ns = calm_began_ns(outcome).unwrap_or(outcome.virtual_ns);
    let mut periods = Vec::<(u64, u64)>::new();
    for traced in told(outcome, chronicle) {
        let kind = traced.fault.chaos_kind();
        if traced.change.is_some() || kind.is_some_and(ChaosKind::disconnects_nodes) {
            continue;
        }
        let is_instant = kind.is_some_and(ChaosKind::damages_data) && traced.fault.lasts.is_none();
        let end = if is_instant { traced.at_ns } else { traced.ended_at_ns.unwrap_or(calm_ns) };
        let resolution = outcome.virtual_ns / MAX_PERIODS as u64;
        match periods.last_mut() {
            Some((_, last_end)) if traced.at_ns <= *last_end + resolution => {
                *last_end = end.max(*last_end);
            }
            _ => periods.push((traced.at_ns, end)),
        }
    }
    periods
}
