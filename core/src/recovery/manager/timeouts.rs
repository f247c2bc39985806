//! Adapts the failure detectors of a service to a slow cluster.
//!
//! **Heartbeats.** A constant delay leaves the gaps between heartbeats as they are, but busy nodes and varying delays lengthen
//! them. If a heartbeat arrives shortly before or after its timeout, that timeout grows to twice the gap. It shrinks again
//! after a few hundred beats.
//!
//! **Waits.** A proxy reports the nodes for which it has waited too long, and an epoch must run in time. The failure of an
//! epoch ends these waits, so nothing shows whether a node was slow or stuck. A stuck node is usually replaced. But if the same
//! node is blamed again, and the job has made no progress in between, both timeouts double. The service then holds back the
//! accusations of its proxy. With each new stable state, the timeouts follow the waits that it really needed.
//!
//! A stuck node that no spare can replace makes the timeouts double, too. So they begin anew whenever a node returns.

use crate::recent_peak::RecentPeak;
use crate::recovery::Settings;
use crate::{LocalTime, NodeSet, Span};
use core::mem::take;

#[derive(Debug, Default)]
pub(super) struct Timeouts {
    /// The longest gap between heartbeats in each beat, in nanoseconds. Usual gaps count as 0.
    gaps: RecentPeak<128>,
    longest_gap_of_beat: Span,
    /// The factor for the waits. 0 stands for 1.
    factor: u64,
    /// The nodes that were blamed for a timeout since the last progress.
    blamed: NodeSet,
    /// The time since which the proxy reports that it has waited too long.
    overdue_since: Option<LocalTime>,
    /// The longest time of such reports since the last progress.
    longest_overdue: Option<Span>,
    /// The step of the newest stable state that this service has seen.
    stable_step: u64,
}

impl Timeouts {
    /// Returns the time without heartbeats after which a node counts as dead.
    pub(super) fn suspect(&self, settings: &Settings) -> Span {
        settings.suspect.max(Span::nanos(self.gaps.get()).times(2))
    }

    /// Returns the factor for the settings `patience` and `recovery`.
    pub(super) fn factor(&self) -> u64 {
        self.factor.max(1)
    }

    /// Records the time between two heartbeats of one start of a node.
    pub(super) fn on_heartbeat(&mut self, settings: &Settings, gap: Span) {
        if gap > settings.suspect.mul_div_floor(3, 4) {
            self.longest_gap_of_beat = self.longest_gap_of_beat.max(gap);
        }
    }

    pub(super) fn end_beat(&mut self) {
        self.gaps.add(take(&mut self.longest_gap_of_beat).as_nanos());
    }

    /// Handles a report of the proxy. Returns true if it `has_accusation`, and the longer wait is over too.
    pub(super) fn must_accuse(
        &mut self,
        settings: &Settings,
        has_accusation: bool,
        now: LocalTime,
    ) -> bool {
        if !has_accusation {
            self.overdue_since = None;
            return false;
        }
        let overdue = now.since(*self.overdue_since.get_or_insert(now));
        if overdue < settings.patience.times(self.factor() - 1) {
            self.longest_overdue = self.longest_overdue.max(Some(overdue));
            return false;
        }
        true
    }

    /// Handles the end of an epoch. `blamed` has the nodes that have caused a timeout in it.
    pub(super) fn end_epoch(&mut self, blamed: NodeSet) {
        if !self.blamed.intersection(blamed).is_empty() {
            self.factor = self.factor().saturating_mul(2);
        }
        self.blamed = self.blamed.union(blamed);
        self.overdue_since = None;
    }

    /// Handles a node that has started or is heard again. It may be able to replace a stuck one.
    pub(super) fn on_node_returned(&mut self) {
        self.factor = 1;
        self.blamed = NodeSet::EMPTY;
        self.longest_overdue = None;
    }

    /// Handles the newest stable state of the table.
    pub(super) fn on_stable_step(&mut self, settings: &Settings, step: u64) {
        if step > core::mem::replace(&mut self.stable_step, step) {
            let patience = settings.patience;
            let wait = self.longest_overdue.take().map_or(Span::ZERO, |overdue| patience + overdue);
            self.factor = wait.times(2).as_nanos().div_ceil(patience.as_nanos());
            self.blamed = NodeSet::EMPTY;
        }
    }
}
