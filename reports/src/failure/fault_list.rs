//! Lists the faults before a failure, for its detailed explanation.

use super::evidence::last_lines;
use super::explanation::Step;
use crate::story::fault_kinds::stops_processes;
use crate::story::words::{Words, calm_began_ns, end_ns, time};
use interregnum_core::Span;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::record::traced::TracedFault;
use interregnum_sim::scenario::{Clocks, Scenario};

/// The most random faults of a run that was not reduced, and the most faults of a file. The latest ones are listed.
pub(super) const MAX_RANDOM_FAULTS: usize = 10;
const MAX_LISTED_FAULTS: usize = 500;

/// Describes the faults and changes of members that began before the failure, and their end.
pub(super) fn of_run(words: Words<'_>, scenario: &Scenario, begun: &[TracedFault]) -> Vec<String> {
    let end_ns = end_ns(words.outcome);
    // Random faults without an effect would push the decisive one out of the list.
    let listed =
        begun.iter().filter(|it| it.at_ns <= end_ns && (it.has_effect || scenario.chaos.is_none()));
    let described = listed.map(|fault| format!("at {}: {}", time(fault.at_ns), words.fault(fault)));
    let max_lines = if scenario.chaos.is_some() { MAX_RANDOM_FAULTS } else { MAX_LISTED_FAULTS };
    let mut lines = last_lines(described.collect(), max_lines, "earlier fault");
    let ready_ns = words.outcome.start_of_faults().as_nanos();
    if !lines.is_empty() && ready_ns > 0 && scenario.script.is_none() {
        let text = "all programs are ready; the times in a scenario count from here";
        lines.insert(0, format!("at {}: {text}", time(ready_ns)));
    }
    if !scenario.members().changes.is_empty() {
        let founders = words.list(&scenario.founders().into(), &[]);
        lines.insert(0, format!("at the start, the members are {founders}"));
    }
    let Clocks { rate_ppm, wall_offset, .. } = scenario.clocks;
    if lines.is_empty() && (rate_ppm > 0 || wall_offset.0 > Span::ZERO) {
        lines.push(format!("from the start, rates of clocks are wrong by up to {rate_ppm} ppm, and wall clocks by up to {wall_offset}"));
    }
    let limits = words.limits_of_calm();
    if let Some(calm_ns) = calm_began_ns(words.outcome).filter(|calm_ns| *calm_ns <= end_ns)
        && (!lines.is_empty() || !limits.is_empty())
    {
        lines.push(format!("at {}: the faults end{limits}", time(calm_ns)));
    }
    lines
}

/// Adds the beginnings and ends of the latest faults to the steps. Those that stop processes or start commands have steps already.
pub(super) fn insert_as_steps(words: Words<'_>, steps: &mut Vec<Step>, begun: &[TracedFault]) {
    let end_ns = end_ns(words.outcome);
    let latest = begun.iter().rev().filter(|it| it.at_ns <= end_ns && it.has_effect);
    for traced in latest.take(MAX_RANDOM_FAULTS) {
        if stops_processes(traced) || traced.fault.command_name().is_some() {
            continue;
        }
        let what = format!("a fault begins: {}", words.fault(traced));
        let mut added = vec![(traced.at_ns, EventKind::FaultBegan, what)];
        let ended_ns = traced.ended_at_ns.filter(|at_ns| *at_ns <= end_ns);
        added.extend(ended_ns.map(|it| (it, EventKind::FaultEnded, Words::end_of_fault(traced))));
        for (at_ns, kind, what) in added {
            let index = steps.partition_point(|step| step.at_ns < at_ns);
            for cause in steps.iter_mut().filter_map(|step| step.cause.as_mut()) {
                *cause += usize::from(*cause >= index);
            }
            steps.insert(
                index,
                Step { at_ns, kind: kind.name().to_owned(), what, ..Step::default() },
            );
        }
    }
}
