//! Says what the power failures of real programs have taken, and why a file system may do that.

use crate::formatting::{format_count, printable, printable_text};
use crate::steps::{Steps, TraceStep};
use interregnum_sim::campaign::recording::{FailureTrace, LogKind};
use interregnum_sim::cluster::event::{CrashCause, EventKind as Kind};
use interregnum_sim::outcome::Violation;
use interregnum_sim::record::traced::{Detail, Level, PowerFailure, Rule};
use std::collections::BTreeSet;

/// The log of the node has all losses.
const MAX_LOSSES: usize = 6;
/// Programs expect to lose the files in these folders.
const TEMPORARY_FOLDERS: [&str; 4] = ["/tmp/", "/var/tmp/", "/run/", "/dev/shm/"];

pub(super) fn is_temporary(path: &str) -> bool {
    TEMPORARY_FOLDERS.iter().any(|folder| path.starts_with(folder))
}

/// Returns the files that were created and removed again. They are missing with or without the power failure.
fn short_lived_paths(failure: &PowerFailure) -> BTreeSet<String> {
    let mut created = BTreeSet::new();
    let mut paths = BTreeSet::new();
    for loss in &failure.losses {
        if loss.rule == Rule::NewName {
            created.insert(&loss.path);
            paths.remove(&loss.path);
        } else if loss.is_removal && created.contains(&loss.path) {
            paths.insert(loss.path.clone());
        }
    }
    paths
}

/// Returns the power failures of a run, each with the losses first that most likely have caused the failure.
pub(super) fn by_importance(trace: &FailureTrace, violation: &Violation) -> Vec<PowerFailure> {
    let mut failures = trace.power_failures.clone();
    for failure in &mut failures {
        let node = failure.node.to_string();
        let is_later = |at_ns: u64, process: &str| at_ns > failure.at_ns && process == node;
        let mut complaints = violation.what.to_lowercase();
        for entry in &trace.log.entries {
            if entry.kind == LogKind::Warning && is_later(entry.at_ns, &entry.process) {
                complaints += &format!("\n{}", entry.text.to_lowercase());
            }
        }
        let is_in_name = |it: char| it.is_alphanumeric() || "._-".contains(it);
        let words = complaints.split(|it| !is_in_name(it)).map(|it| it.trim_end_matches('.'));
        let words = BTreeSet::from_iter(words);
        let short_lived = short_lived_paths(failure);
        failure.losses.sort_by_cached_key(|loss| {
            let name = loss.path.rsplit('/').next().unwrap_or_default().to_lowercase();
            // An ordinary word, such as the name of a folder, may be in a line by chance.
            let is_named = words.contains(&*name);
            // Most programs write their lock files anew at each start.
            let is_lock = name.split('.').any(|part| part == "lock");
            let is_expendable = is_temporary(&loss.path) || short_lived.contains(&loss.path);
            (!(is_named && name.contains('.')), is_expendable, !is_named, is_lock)
        });
    }
    failures
}

pub(super) fn power_failure_in<'f>(
    step: &TraceStep<'_>,
    failures: &'f [PowerFailure],
) -> Option<&'f PowerFailure> {
    let first = step.first();
    // A node that is already down has only the lines of its lost writes.
    if first.detail != Some(Detail::Stop(CrashCause::Power)) && first.kind != Kind::Forgotten {
        return None;
    }
    let at_that_time =
        failures.iter().filter(|it| it.at_ns == first.at_ns && Some(it.node) == step.node);
    at_that_time.max_by_key(|failure| failure.losses.len())
}

/// Returns the last few steps in which files have lost something. After a reduction, the failure needs all of them.
pub(super) fn latest_steps_with_losses(steps: &Steps<'_>, failures: &[PowerFailure]) -> Vec<usize> {
    let has_losses = |index: &usize| {
        power_failure_in(&steps.all[*index], failures).is_some_and(|it| !it.losses.is_empty())
    };
    (0..steps.all.len()).rev().filter(has_losses).take(3).collect()
}

pub(super) fn describe(failure: &PowerFailure) -> String {
    if failure.losses.is_empty() {
        return "loses power; its files lose nothing".to_owned();
    }
    let shown = failure.losses.iter().take(MAX_LOSSES);
    let mut clauses =
        Vec::from_iter(shown.map(|loss| String::from_iter(loss.words.chars().map(printable))));
    if failure.losses.len() > MAX_LOSSES {
        let count = format_count((failure.losses.len() - MAX_LOSSES) as u64, "further change");
        clauses.push(format!("and it loses {count}"));
    }
    format!("loses power: {}", clauses.join("; "))
}

/// Returns a sentence about the level that the losses need, and then the rules of those that are shown, each after its first file.
/// Without losses, it returns nothing.
pub(super) fn rules(failures: &[PowerFailure]) -> Vec<String> {
    let losses = failures.iter().flat_map(|failure| &failure.losses);
    let rules = BTreeSet::from_iter(losses.map(|loss| loss.rule));
    if rules.is_empty() {
        return Vec::new();
    }
    let verdict = if rules.iter().any(|rule| rule.level() != Level::Linux) {
        "Some of these losses are possible only at the level POSIX. A test at the level Linux shows whether others suffice."
    } else if rules.contains(&Rule::TornSector) {
        "These losses are possible at the level Linux, on a disk that tears sectors."
    } else {
        "These losses are possible at the level Linux: ext4, XFS or btrfs can cause them with their default options."
    };
    let mut lines = vec![verdict.to_owned()];
    let mut told = BTreeSet::new();
    for loss in failures.iter().rev().flat_map(|failure| failure.losses.iter().take(MAX_LOSSES)) {
        if told.insert(loss.rule) {
            let path = printable_text(&loss.path);
            lines.push(format!(
                "`{path}`, at the level {}: {}",
                loss.rule.level(),
                loss.rule.text()
            ));
        }
    }
    lines
}
