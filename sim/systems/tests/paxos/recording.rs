//! Tests of the recording of a failing run: it explains the failure and contains nothing else.

use super::runs::random_faults;
use crate::support::{decode, held};
use interregnum_sim::campaign::recording::{FailureRecording, record_failure};
use interregnum_sim::outcome::{Observed, Outcome, TraceLine};
use interregnum_sim::registry::AnySystem;
use interregnum_sim::run::monitor::{Monitor, NoMonitor};
use interregnum_sim::scenario::Scenario;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

fn find_failure(subject: &dyn AnySystem, planted_bug: &str) -> (Scenario, Outcome) {
    let row = subject.mutants().iter().find(|row| row.id == planted_bug).expect("a planted bug");
    let text = row.scenario.expect("it has a scenario");
    let scenario: Scenario = serde_json::from_str(text).expect("a scenario");
    let prepared = subject.prepare(&scenario).expect("it is sound");
    let failed = (0..200).map(|seed| prepared.run(seed));
    let failed = failed.into_iter().find(|outcome| outcome.observed != Observed::Held);
    (scenario, failed.expect("some seed fails"))
}

fn record(subject: &dyn AnySystem, planted_bug: &str) -> FailureRecording {
    let (scenario, failed) = find_failure(subject, planted_bug);
    let recording =
        record_failure(subject, &scenario, &failed, &NoMonitor, &NoMonitor).expect("it failed");
    let last = recording.lines.last().expect("there are lines");
    let at = failed.violation.expect("a property failed").at_ns;
    assert!(last.at_ns <= at + 1 && last.line + 1 == recording.total);
    recording
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn each_line_follows_from_its_cause() {
    let subject = interregnum_paxos::register();
    let recording = record(&*subject, "paxos/minority-quorum");
    let lines_by_number: BTreeMap<u64, &TraceLine> =
        recording.lines.iter().map(|line| (line.line, line)).collect();
    let mut kinds_with_cause = BTreeMap::<(&str, &str), u32>::new();
    for line in &recording.lines {
        let Some(cause) = line.cause.and_then(|cause| lines_by_number.get(&cause)) else {
            continue;
        };
        assert!(cause.line < line.line);
        *kinds_with_cause.entry((&line.kind, &cause.kind)).or_default() += 1;
        match (&*line.kind, &*cause.kind) {
            ("delivered", "sent") => {
                assert_eq!((&cause.process, &cause.peer), (&line.peer, &line.process));
                assert_eq!(cause.what, line.what);
            }
            ("durable", "written") => assert!(line.what.ends_with(&cause.what)),
            ("called", "asked") | ("answered", "replied") => assert_eq!(cause.what, line.what),
            _ => {}
        }
    }
    for pair in [("delivered", "sent"), ("durable", "written"), ("called", "asked")] {
        assert!(kinds_with_cause.contains_key(&pair), "{pair:?} {kinds_with_cause:?}");
    }
    assert!(
        kinds_with_cause.contains_key(&("answered", "replied"))
            && kinds_with_cause.contains_key(&("disk-done", "durable"))
    );
    assert!(recording.lines.iter().any(|line| line.state.is_some()));
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_neighbour_is_the_same_run_until_the_bug_first_matters() {
    let subject = interregnum_paxos::register();
    let neighbour = record(&*subject, "paxos/votes-by-message").neighbour.expect("the twin holds");
    assert_eq!(neighbour.what, "without the planted bug");
    let split = |lines: &[TraceLine]| {
        let at = lines.iter().position(|line| line.line == neighbour.differs_at);
        let at = at.unwrap_or(lines.len());
        (lines[..at].to_vec(), lines.get(at).cloned())
    };
    let (before, here) = split(&neighbour.here);
    let (also, there) = split(&neighbour.there);
    assert_eq!(before, also);
    assert_ne!(here, there);
}

#[test]
fn a_run_without_a_failure_is_not_recorded() {
    let subject = interregnum_paxos::register();
    let scenario = random_faults(3);
    let outcome = held(&scenario, 1);
    assert_eq!(
        record_failure(&*subject, &decode(&scenario), &outcome, &NoMonitor, &NoMonitor),
        None
    );
}

/// A monitor that cancels after it was asked this many times.
pub(super) struct CancelledAfter(pub(super) AtomicU64);

impl Monitor for CancelledAfter {
    fn is_cancelled(&self) -> bool {
        self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_err()
    }

    fn finished(&self, _: &Outcome) {}
}

/// The trace of the run is kept. The recording does not claim that no similar run held, because the search was not
/// finished.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_cancelled_recording_says_so() {
    let subject = interregnum_paxos::register();
    let (scenario, failed) = find_failure(&*subject, "paxos/votes-by-message");
    let complete =
        record_failure(&*subject, &scenario, &failed, &NoMonitor, &NoMonitor).expect("it failed");
    assert!(complete.neighbour.is_some() && !complete.interrupted);
    let counting_monitor = CancelledAfter(AtomicU64::new(u64::MAX));
    assert!(
        record_failure(&*subject, &scenario, &failed, &counting_monitor, &counting_monitor)
            .is_some()
    );
    let question_count = u64::MAX - counting_monitor.0.into_inner();
    let cut = |after| {
        let monitor = CancelledAfter(AtomicU64::new(after));
        record_failure(&*subject, &scenario, &failed, &monitor, &monitor)
    };
    assert_eq!(cut(0), None, "the run itself was not made again");
    let cut = cut(question_count - 1).expect("the run was made again");
    assert_eq!((cut.neighbour, cut.interrupted), (None, true));
    assert_eq!((cut.lines, cut.total), (complete.lines, complete.total));
}
