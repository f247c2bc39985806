//! Explains in one line why a scenario or a planted bug did not pass, and names the smallest scenario that shows it.

use crate::audit::{AuditedBug, SoundTwin};
use crate::formatting::{format_count, format_number, quoted_bytes, shell_quoted};
use crate::{KeptRun, ScenarioSummary, ShrunkScenario};
use interregnum_sim::campaign::audit::CatchResult;
use interregnum_sim::run::outcome::Violation;
use interregnum_sim::run::verdict::Verdict;
use std::path::Path;

/// Follows the size of a reduced scenario that is perhaps far from the smallest one.
pub(crate) const STOPPED_AT_BUDGET: &str =
    " The reduction stopped at its budget or an interrupt, so a smaller run may exist.";

/// Returns the id and the name of the violated property. In a Rust test they are the same.
pub(crate) fn property_title(violation: &Violation) -> String {
    let Violation { invariant, name, .. } = violation;
    if invariant == name { name.clone() } else { format!("{invariant} {name}") }
}

/// Returns the reasons of a run's verdict that do not merely repeat its violation.
pub(crate) fn beside_violation(run: &KeptRun) -> impl Iterator<Item = &String> {
    let violation = run.outcome.violation.as_ref();
    let reasons = run.judgement.reasons.iter();
    reasons
        .filter(move |reason| violation.is_none_or(|violation| !reason.ends_with(&violation.what)))
}

/// Returns the first reason of the scenario's worst run, and the number of runs with the same verdict.
pub(crate) fn of_scenario(summary: &ScenarioSummary) -> String {
    if summary.runs == 0 {
        return "nothing ran".to_owned();
    }
    let verdict = summary.verdict();
    let worst = summary.kept.first().filter(|run| {
        // An expected failure that no seed showed is a verdict on all runs, not on this one.
        Some(run.judgement.verdict) == verdict || summary.is_complete()
    });
    let Some(reason) = worst.and_then(|run| run.judgement.reasons.first()) else {
        return describe_counts(summary);
    };
    let count = match verdict {
        Some(Verdict::Failed) if summary.failed > 0 => summary.failed,
        _ => summary.undecided(),
    };
    match summary.runs {
        1 => reason.clone(),
        runs => format!(
            "{reason} ({} of {} not passed)",
            format_number(count),
            format_count(runs, "run")
        ),
    }
}

/// Explains the verdict by the numbers of runs, if no kept run explains it.
fn describe_counts(summary: &ScenarioSummary) -> String {
    let runs = format_count(summary.runs, "run");
    if !summary.is_complete() {
        return format!("stopped early: {} were run", summary.describe_seeds());
    }
    if summary.failed == 0 {
        return format!("none of {runs} could be judged");
    }
    let findings: Vec<_> = summary.findings.iter().map(String::as_str).collect();
    let shown = if findings.is_empty() { "" } else { ", and showed " };
    format!("{} of {runs} failed{shown}{}", format_number(summary.failed), findings.join(", "))
}

/// Returns the reason why a planted bug does not count as caught, or None if it does.
pub(crate) fn of_bug(row: &AuditedBug) -> Option<String> {
    let Some(catch) = row.catch else {
        return Some("no scenario plants it".to_owned());
    };
    let seeds = format_count(row.seeds, "seed");
    let expected = &row.bug.expected;
    match catch {
        CatchResult::Caught => None,
        CatchResult::Inconclusive => Some(format!("still undecided after {seeds}")),
        CatchResult::CaughtByOther => {
            let failed_property = row.caught_by().unwrap_or("something else");
            Some(format!("caught by {failed_property}, but {expected} must catch it"))
        }
        CatchResult::Survived => Some(format!("not caught in {seeds}; {expected} must catch it")),
        CatchResult::NeverDeviated => Some(format!("the bug had no effect in {seeds}")),
    }
}

/// Returns the reason why a sound twin does not count as sound, or None if it does.
pub(crate) fn of_twin(twin: &SoundTwin) -> Option<String> {
    if let Some(failed) = &twin.failed {
        return Some(format!(
            "without the bug {} failed all the same, under seed {:#x}",
            failed.failure_name(),
            failed.outcome.seed
        ));
    }
    let seeds = format_count(twin.seeds, "seed");
    (!twin.is_sound()).then(|| {
        let undecided = format_number(twin.undecided);
        let note = if twin.interrupted { ", stopped early" } else { "" };
        format!("{undecided} of {seeds} undecided{note}")
    })
}

/// Describes the size of the reduced scenario that fails like a run.
pub(crate) fn shrunk_size(shrunk: &ShrunkScenario) -> String {
    let needed = format_count(shrunk.faults.len() as u64, "fault");
    let planned = format_number(shrunk.planned);
    let note = if shrunk.shows.ends_with(STOPPED_AT_BUDGET) {
        " (the reduction stopped early)"
    } else {
        ""
    };
    format!("A reduced scenario with this failure has {needed}; this run had {planned}{note}")
}

/// Returns the command that runs the smallest scenario. It begins with the same program as the run's own command.
pub(crate) fn shrunk_command(run: &KeptRun, shrunk: &ShrunkScenario) -> String {
    // A Rust test is repeated with a variable before its command.
    if let Some((_, test)) =
        run.replay.strip_prefix("INTERREGNUM_SEED=").and_then(|rest| rest.split_once(' '))
    {
        return format!("INTERREGNUM_SCENARIO={} {test}", shell_quoted(Path::new(&shrunk.file)));
    }
    let program = run.replay.split_once(" replay ").map_or("interregnum", |(program, _)| program);
    // The stored path has this mark in place of bytes that are not UTF-8. Only a pattern can still match them.
    let parts = shrunk.file.split(char::REPLACEMENT_CHARACTER).enumerate();
    let quote = |(index, part): (usize, &str)| match index {
        0 => shell_quoted(Path::new(part)),
        _ => quoted_bytes(part.as_bytes()),
    };
    format!("{program} run {}", parts.map(quote).collect::<Vec<_>>().join("*"))
}
