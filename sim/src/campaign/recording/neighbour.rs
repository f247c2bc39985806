//! Finds the neighbour of a failed run: the most similar run that holds.

use super::failure_trace::LineSelector;
use super::{NeighbourRun, exceeds_limit, repeat_run, upper_half};
use crate::campaign::audit::without_bug;
use crate::campaign::run_once;
use crate::cluster::clock::TrueTime;
use crate::outcome::{Observed, Outcome, TraceLine};
use crate::record::trace::Recorder;
use crate::registry::{AnySystem, PreparedScenario};
use crate::run::monitor::{Cancelled, Monitor};
use crate::scenario::{Fault, Scenario, Seed};
use interregnum_core::Fingerprint;
use std::ops::RangeInclusive;

/// The number of lines to keep before the first difference.
const LINES_BEFORE: u64 = 8;
/// The number of lines to keep after the first difference.
const LINES_AFTER: u64 = 30;
/// The number of the neighbour's lines to keep before the time of the failure.
const MAX_LINES_AT_FAILURE: usize = 16;
/// These lines are searched only at this distance from the number of the failed run's last line.
const MAX_DISTANCE: u64 = 20_000;
/// No further candidate is run after this many events, so that a recording does not take much longer than the run.
const MAX_EVENTS: u64 = 5_000_000;
/// A longer run gets no neighbour, because that takes at least five more runs. Its reduced run gets one.
const MAX_EVENTS_OF_RUN: u64 = 100_000;
/// The largest number of candidates.
const MAX_CANDIDATES: usize = 24;

/// The error if `monitor` cancels one of the runs that the search makes.
pub(super) struct SearchCancelled;

impl From<Cancelled> for SearchCancelled {
    fn from(_: Cancelled) -> Self {
        Self
    }
}

/// Returns the first candidate that holds, or `None` if there is none within the limits.
///
/// `prepared` and `failed` are the failed run, and `trace` has its fingerprint up to each line. The comparison stops at
/// the first line with another fingerprint, so the lines need not be stored. Further runs record those around it.
pub(super) fn find_neighbour(
    system: &dyn AnySystem,
    scenario: &Scenario,
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    trace: &LineSelector,
    monitor: &dyn Monitor,
) -> Result<Option<NeighbourRun>, SearchCancelled> {
    if failed.events > MAX_EVENTS_OF_RUN {
        return Ok(None);
    }
    let mut event_count = 0;
    let count = (system.max_repeated_runs(failed) / 10) as usize;
    for Candidate { difference, scenario: changed, seed } in
        candidates(scenario, prepared, failed, trace.until).into_iter().take(count)
    {
        if event_count > MAX_EVENTS {
            break;
        }
        let Ok(other) = system.prepare(&changed) else { continue };
        let Ok(outcome) = run_once(&*other, seed, monitor) else { break };
        let outcome = outcome.ok_or(SearchCancelled)?;
        event_count += outcome.events;
        let fails_alike = failed.observed == Observed::Held && exceeds_limit(scenario, &outcome);
        if outcome.observed != Observed::Held || fails_alike {
            continue;
        }
        let mut comparison = TraceComparison::new(&trace.fingerprints, trace.line_count);
        repeat_run(&*other, seed, &mut comparison, monitor)?;
        let Some((differs_at, alike)) = comparison.first_difference() else { continue };
        let lines_around = |run: &dyn PreparedScenario, seed| {
            let mut lines = Vec::new();
            // Without a difference, there are no lines to show next to each other.
            if !alike {
                let numbers = differs_at.saturating_sub(LINES_BEFORE)..=differs_at + LINES_AFTER;
                repeat_run(run, seed, &mut LineRange(numbers, |line| lines.push(line)), monitor)?;
            }
            Ok::<_, Cancelled>(lines)
        };
        // The neighbour reaches the time of the failure at a similar line.
        let numbers =
            trace.line_count.saturating_sub(MAX_DISTANCE)..=trace.line_count + MAX_DISTANCE;
        let mut meanwhile = Vec::new();
        let keep_last = |line| {
            meanwhile.extend(Some(line).filter(|line| precedes_failure(line, failed)));
            meanwhile.drain(..meanwhile.len().saturating_sub(MAX_LINES_AT_FAILURE));
        };
        repeat_run(&*other, seed, &mut LineRange(numbers, keep_last), monitor)?;
        let fingerprint = outcome.fingerprint.to_string();
        let here = lines_around(prepared, failed.seed)?;
        let there = lines_around(&*other, seed)?;
        return Ok(Some(NeighbourRun {
            what: difference,
            seed,
            fingerprint,
            differs_at,
            alike,
            here,
            there,
            meanwhile,
        }));
    }
    Ok(None)
}

/// A run that differs from the failed run in one point.
struct Candidate {
    /// The difference, such as `without the planted bug`.
    difference: String,
    scenario: Scenario,
    seed: u64,
}

/// Returns the candidates, the most similar first. Later faults are removed before earlier ones, because their removal
/// changes less of the run.
fn candidates(
    scenario: &Scenario,
    prepared: &dyn PreparedScenario,
    failed: &Outcome,
    until: Option<TrueTime>,
) -> Vec<Candidate> {
    let mut candidates = Vec::new();
    if scenario.mutant.is_some() {
        let difference = "without the planted bug".to_owned();
        let scenario = without_bug(scenario);
        candidates.push(Candidate { difference, scenario, seed: failed.seed });
    }
    let Some(explicit) = prepared.explicit(failed.seed) else { return candidates };
    let failed_at = failed
        .violation
        .as_ref()
        .map_or(until.unwrap_or(TrueTime::NEVER).0, |violation| violation.at_ns);
    let latest_first = explicit.faults.iter().enumerate().rev();
    let time_of = |fault: &Fault| (failed.start_of_faults() + fault.at.0).as_nanos();
    let before_failure = latest_first.filter(|(_, fault)| time_of(fault) <= failed_at);
    for (index, fault) in before_failure.take(MAX_CANDIDATES) {
        let mut scenario = explicit.clone();
        scenario.faults.remove(index);
        let began_at = TrueTime(time_of(fault));
        let difference = format!("without the {} at {began_at}", fault.label());
        candidates.push(Candidate { difference, scenario, seed: failed.seed });
    }
    for offset in 1..=MAX_CANDIDATES as u64 {
        let seed = failed.seed.wrapping_add(offset);
        let difference = "with the same faults and another seed".to_owned();
        let scenario = Scenario { seed: Some(Seed(seed)), ..explicit.clone() };
        candidates.push(Candidate { difference, scenario, seed });
    }
    candidates.truncate(MAX_CANDIDATES);
    candidates
}

/// Finds the first line in which a run differs from the failed one.
struct TraceComparison<'p> {
    fingerprints: &'p [u64],
    /// The number of lines of the failed run. `fingerprints` may contain only the first of them.
    line_count: u64,
    differs_at: Option<u64>,
    /// True if this run went beyond the last known fingerprint.
    has_unknown_lines: bool,
}

impl<'p> TraceComparison<'p> {
    const fn new(fingerprints: &'p [u64], line_count: u64) -> Self {
        Self { fingerprints, line_count, differs_at: None, has_unknown_lines: false }
    }

    /// Returns the number of the first different line and false. If no difference was found but not all lines were
    /// compared, returns the number of compared lines and true. Returns `None` if the runs are equal.
    fn first_difference(&self) -> Option<(u64, bool)> {
        let unknown = (self.fingerprints.len() as u64, true);
        self.differs_at.map(|line| (line, false)).or(self.has_unknown_lines.then_some(unknown))
    }
}

impl Recorder for TraceComparison<'_> {
    fn wants(&mut self, line: u64, _: TrueTime, fingerprint: Fingerprint) -> bool {
        let known = usize::try_from(line).ok().and_then(|line| self.fingerprints.get(line));
        match known {
            _ if self.differs_at.is_some() => {}
            Some(known) if *known == upper_half(fingerprint) => {}
            None if line < self.line_count => self.has_unknown_lines = true,
            _ => self.differs_at = (!self.has_unknown_lines).then_some(line),
        }
        false
    }

    fn take(&mut self, _: TraceLine) {}
}

/// Returns true if a line is on a node that the failure names, and not later than the failure.
fn precedes_failure(line: &TraceLine, failed: &Outcome) -> bool {
    let (Some(violation), Some(node)) = (&failed.violation, line.node()) else { return false };
    line.at_ns <= violation.at_ns && violation.nodes.contains(&node)
}

/// Passes the lines with these numbers to a function. The run makes no text for the others.
struct LineRange<F>(RangeInclusive<u64>, F);

impl<F: FnMut(TraceLine) + Send> Recorder for LineRange<F> {
    fn wants(&mut self, line: u64, _: TrueTime, _: Fingerprint) -> bool {
        self.0.contains(&line)
    }

    fn take(&mut self, line: TraceLine) {
        self.1(line);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares a run with these `lines` to a run of `line_count` lines, of which only the `known` ones are stored.
    fn first_difference(lines: &[u64], known: &[u64], line_count: u64) -> Option<(u64, bool)> {
        let mut comparison = TraceComparison::new(known, line_count);
        for (line, known) in (0..).zip(lines) {
            comparison.wants(line, TrueTime::ZERO, Fingerprint(u128::from(*known) << 64));
        }
        comparison.first_difference()
    }

    #[test]
    fn unknown_lines_are_not_a_difference() {
        let known = [1, 2, 3];
        assert_eq!(first_difference(&[1, 2, 9, 9], &known, 3), Some((2, false)));
        assert_eq!(first_difference(&[1, 2, 9, 9], &known, 10), Some((2, false)));
        // The failed run ended after three lines.
        assert_eq!(first_difference(&[1, 2, 3, 4], &known, 3), Some((3, false)));
        // The failed run has more lines, but they are unknown.
        assert_eq!(first_difference(&[1, 2, 3, 4], &known, 10), Some((3, true)));
        assert_eq!(first_difference(&[1, 2, 3, 4, 5, 6], &known, 4), Some((3, true)));
        assert_eq!(first_difference(&known, &known, 3), None);
        assert_eq!(first_difference(&known[..2], &known, 10), None);
    }
}
