//! Describes the faults that came before a failure.

use super::evidence::last_lines;
use super::explanation::Step;
use crate::story::fault_words::{describe, limits_of_calm};
use crate::story::node_names::NodeNames;
use crate::story::values::round_times;
use interregnum_core::Span;
use interregnum_sim::check::HighlightKind;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::run::outcome::Outcome;
use interregnum_sim::run::traced::TracedFault;
use interregnum_sim::scenario::{ChaosKind, Clocks, Fault, Scenario};

/// The most random faults of a run that was not reduced, and the most faults of a file. The latest ones are listed.
pub(super) const MAX_RANDOM_FAULTS: usize = 10;
const MAX_LISTED_FAULTS: usize = 500;

/// Describes the faults and changes of members that began before the failure, and their end.
pub(super) fn of_run(
    scenario: &Scenario,
    outcome: &Outcome,
    begun: &[TracedFault],
    nodes: &NodeNames,
) -> Vec<String> {
    let failed_at = outcome.violation.as_ref().map_or(0, |violation| violation.at_ns);
    let end = outcome
        .highlights
        .iter()
        .find(|it| it.kind == HighlightKind::Calm && it.at_ns <= failed_at);
    // Random faults without an effect would push the decisive one out of the list.
    let is_listed = |fault: &&TracedFault| {
        fault.at_ns <= failed_at && (fault.has_effect || scenario.chaos.is_none())
    };
    let described = begun.iter().filter(is_listed).map(|fault| {
        let is_instant = fault.fault.lasts.is_none() || fault.change.is_some();
        let healed = outcome.calm.as_ref().and_then(|calm| calm.healed.as_ref());
        let stays_stopped = fault.fault.chaos_kind().is_some_and(ChaosKind::stops_processes)
            && healed
                .is_some_and(|healed| fault.nodes.iter().all(|node| !healed.contains(&node.0)));
        let length = match fault.ended_at_ns.filter(|at_ns| *at_ns <= failed_at) {
            _ if is_instant => String::new(),
            Some(at_ns) => format!(", for {}", Span::nanos(at_ns - fault.at_ns)),
            None if end.is_some() && !stays_stopped => ", until the faults end".to_owned(),
            None => ", until the failure".to_owned(),
        };
        format!(
            "at {}: {}",
            Span::nanos(fault.at_ns),
            describe(fault, &nodes.translate(&fault.whom), &length)
        )
    });
    let max_lines = if scenario.chaos.is_some() { MAX_RANDOM_FAULTS } else { MAX_LISTED_FAULTS };
    let mut lines = last_lines(described.collect(), max_lines, "earlier fault");
    let ready_at = outcome.start_of_faults();
    if !lines.is_empty() && ready_at > Span::ZERO {
        let text = "all programs are ready; the times in a scenario count from here";
        lines.insert(0, format!("at {ready_at}: {text}"));
    }
    if !scenario.members().changes.is_empty() {
        lines.insert(
            0,
            format!("at the start, the members are {}", nodes.of_set(scenario.founders())),
        );
    }
    let Clocks { rate_ppm, wall_offset } = scenario.clocks;
    if lines.is_empty() && (rate_ppm > 0 || wall_offset.0 > Span::ZERO) {
        lines.push(format!("from the start, rates of clocks are wrong by up to {rate_ppm} ppm, and wall clocks by up to {wall_offset}"));
    }
    if let (Some(end), Some(calm)) = (end, &outcome.calm) {
        let limits = limits_of_calm(calm, scenario.cluster.nodes.into(), nodes);
        if !lines.is_empty() || !limits.is_empty() {
            lines.push(format!("at {}: the faults end{limits}", Span::nanos(end.at_ns)));
        }
    }
    lines.iter().map(|line| round_times(line)).collect()
}

/// Adds the beginnings and ends of the latest faults to the steps. Those that stop processes or start commands have steps already.
pub(super) fn insert_as_steps(
    steps: &mut Vec<Step>,
    begun: &[TracedFault],
    failed_at: u64,
    nodes: &NodeNames,
) {
    let has_own_step = |fault: &Fault| {
        fault.chaos_kind().is_some_and(ChaosKind::stops_processes) || fault.command_name().is_some()
    };
    let latest = begun
        .iter()
        .rev()
        .filter(|it| it.at_ns <= failed_at && it.has_effect)
        .take(MAX_RANDOM_FAULTS);
    for fault in latest.filter(|it| !has_own_step(&it.fault)) {
        let whom = nodes.translate(&fault.whom);
        let beginning = (
            fault.at_ns,
            EventKind::FaultBegan,
            format!("a fault begins: {}", describe(fault, &whom, "")),
        );
        let kind = fault.fault.label().replace(['_', '-'], " ");
        let end = fault.ended_at_ns.filter(|at_ns| *at_ns <= failed_at);
        let end = end.map(|at_ns| {
            (
                at_ns,
                EventKind::FaultEnded,
                format!("a fault ends: {kind}, which began at {}", Span::nanos(fault.at_ns)),
            )
        });
        for (at_ns, kind, what) in [beginning].into_iter().chain(end) {
            let index = steps.partition_point(|step| step.at_ns < at_ns);
            for cause in steps.iter_mut().filter_map(|step| step.cause.as_mut()) {
                *cause += usize::from(*cause >= index);
            }
            let what = round_times(&what);
            steps.insert(
                index,
                Step { at_ns, kind: kind.name().to_owned(), what, ..Step::default() },
            );
        }
    }
}
