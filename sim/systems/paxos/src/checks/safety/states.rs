//! A7: every state equals that of the reference replay.
//!
//! Snapshots that are sent or durable are compared with the reference, value by value. A fingerprint that a node
//! reports is only a belief. If it differs from the reference, the check waits for a snapshot of the same slot that
//! this node sends or makes durable:
//!
//! - If the snapshot is wrong too, the state is wrong, and A7 is *violated*.
//! - If the snapshot is right and has the reported fingerprint, the node applied slots before they were chosen, and A7
//!   is *violated*.
//! - If the snapshot is right and has another fingerprint, the evidence is *inconsistent*.
//! - If none appears before the run ends without another failure, the evidence is inconsistent as well, because only
//!   the report suggests a wrong state. The node may have crashed before it finished writing the snapshot.
//!
//! A node reports its state before it writes the snapshot. If a durable snapshot goes beyond everything that its node
//! reported, reports are missing, and the evidence is inconsistent.

use crate::checks::history::ledger::Ledger;
use crate::checks::history::reference::ReferenceReplay;
use crate::properties::A7;
use interregnum_core::consensus::{App, LogSlot};
use interregnum_core::paxos::Snapshot;
use interregnum_sim::prelude::*;

/// The number of reports that may be undecided at once.
const MAX_UNCONFIRMED_REPORTS: usize = 64;

/// Judges states.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct StateJudge {
    pub(crate) counts: PropertyCounts,
    /// The reports that differ from the reference and that no snapshot has confirmed yet, oldest first.
    unconfirmed_reports: Vec<UnconfirmedReport>,
    /// The last slot for which each node reported its state.
    reported_upto: Vec<LogSlot>,
}

#[derive(Clone, Copy, Debug, StableHash)]
struct UnconfirmedReport {
    node: NodeId,
    applied: LogSlot,
    state: Fingerprint,
    reported_at: TrueTime,
    /// The last slot of the chosen prefix at the time of the report.
    chosen_upto: LogSlot,
}

impl UnconfirmedReport {
    /// Describes the report, and why it is wrong.
    fn fact(&self) -> String {
        let applied = self.applied;
        if self.chosen_upto < applied {
            let unchosen = self.chosen_upto.next();
            format!("reported its state after {applied}, although {unchosen} was not chosen")
        } else {
            format!("reported a fingerprint after {applied} that differs from the replay")
        }
    }
}

impl StateJudge {
    pub(crate) fn new(members: u8) -> Self {
        let reported_upto = vec![LogSlot::ZERO; usize::from(members)];
        Self { counts: PropertyCounts::new(&A7), unconfirmed_reports: Vec::new(), reported_upto }
    }

    /// Judges a snapshot that became durable at `node`. A5 covers whether its slots are chosen.
    pub(crate) fn on_durable<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        snapshot: &Snapshot<A>,
        ledger: &Ledger<A>,
        reference: &mut ReferenceReplay<A>,
    ) -> Option<Failure> {
        if let Some(failure) =
            self.compare_with_reference(now, node, snapshot, ledger, reference, "durable")
        {
            return Some(failure);
        }
        if self
            .reported_upto
            .get(node.index())
            .is_none_or(|reported_upto| snapshot.applied <= *reported_upto)
        {
            return None;
        }
        let summary =
            format!("{node} stored a snapshot after {}, but reported no state", snapshot.applied);
        let failure =
            self.counts.violation(summary).because(now, node, "a snapshot became durable");
        Some(failure.inconsistent())
    }

    /// Compares a snapshot with the reference replay. If it is right, it decides an earlier report of the same slot by
    /// this node.
    pub(crate) fn compare_with_reference<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        snapshot: &Snapshot<A>,
        ledger: &Ledger<A>,
        reference: &mut ReferenceReplay<A>,
        source: &str,
    ) -> Option<Failure> {
        let applied = snapshot.applied;
        let Some(expected) = reference.state_after(ledger, applied) else {
            self.counts.checked();
            return None;
        };
        self.counts.exercised(now);
        if *expected != snapshot.replica {
            let summary =
                format!("{node}'s state after {applied} is not that of the chosen entries");
            let actual_state = snapshot.replica.fingerprint();
            let expected_state = expected.fingerprint();
            let fact = format!(
                "{source}: the state after {applied} has {actual_state}, but should have {expected_state}"
            );
            return Some(self.counts.violation(summary).because(now, node, fact));
        }
        let is_same_state =
            |report: &UnconfirmedReport| report.node == node && report.applied == applied;
        let index = self.unconfirmed_reports.iter().position(is_same_state)?;
        let report = self.unconfirmed_reports.remove(index);
        if report.state != expected.fingerprint() {
            return Some(self.fail_unconfirmed(now, report, "its snapshot of that slot is right"));
        }
        let summary = format!("{node} applied {} before it was chosen", report.chosen_upto.next());
        let failure = self.counts.violation(summary);
        let failure = failure.because(report.reported_at, node, report.fact());
        Some(failure.because(now, node, format!("{source}: a snapshot with the reported state")))
    }

    /// Judges the fingerprint that `node` reported for its state.
    pub(crate) fn on_reported<A: App>(
        &mut self,
        now: TrueTime,
        node: NodeId,
        applied: LogSlot,
        state: Fingerprint,
        ledger: &Ledger<A>,
        reference: &mut ReferenceReplay<A>,
    ) -> Option<Failure> {
        let reported_upto = self.reported_upto.get_mut(node.index())?;
        *reported_upto = (*reported_upto).max(applied);
        // A state after slots that are not chosen is as wrong as any other. A state is not judged if it is too old to
        // be rebuilt.
        if applied.next() < ledger.first_slot() {
            self.counts.checked();
            return None;
        }
        self.counts.exercised(now);
        let expected = reference.state_after(ledger, applied).map(|replica| replica.fingerprint());
        if expected != Some(state) && self.unconfirmed_reports.len() < MAX_UNCONFIRMED_REPORTS {
            let chosen_upto = reference.chosen_upto();
            let report = UnconfirmedReport { node, applied, state, reported_at: now, chosen_upto };
            self.unconfirmed_reports.push(report);
        }
        None
    }

    /// Returns a failure if a report is still undecided at the end of the run: nothing confirms it.
    pub(crate) fn finish(&mut self, now: TrueTime) -> Option<Failure> {
        let report = *self.unconfirmed_reports.first()?;
        Some(self.fail_unconfirmed(now, report, "no snapshot of that slot confirms it"))
    }

    /// Counts a violation, and returns the failure for a report that the node's snapshots do not confirm.
    fn fail_unconfirmed(&mut self, now: TrueTime, report: UnconfirmedReport, why: &str) -> Failure {
        let UnconfirmedReport { node, applied, reported_at, .. } = report;
        let summary =
            format!("{node} reported a state after {applied} that its disk does not confirm");
        let failure = self.counts.violation(summary).because(reported_at, node, report.fact());
        failure.because(now, node, why).inconsistent()
    }
}
