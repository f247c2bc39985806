//! Measures the service that a cluster gives long after its faults, for the comparison with a fresh cluster.
//!
//! The cluster is *quiet* if it has had faults, all of them have ended, and all nodes run. From the time that the system has
//! promised, its answers are counted. If the next fault then stops a single node, that fault is a *probe*, and its outage is
//! measured too. Only the last measurement of a run is kept.
//!
//! Calls to the stopped node begin no outage. By chance, all clients may wait for that node, which is no damage of the cluster.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::Event;
use crate::scenario::{ChaosKind, Members};
use interregnum_core::{Machine, NodeId, NodeSet, Span};
use std::ops::Range;

/// The service in a quiet period, after the time that the cluster may need to recover.
#[derive(Clone, Debug)]
pub(crate) struct Measurement {
    pub(crate) period: Range<TrueTime>,
    pub(crate) served_count: u64,
    /// The time of the next change after the probe, if a probe has ended the period.
    pub(crate) probed_until: Option<TrueTime>,
    /// The longest outage since the probe.
    pub(crate) outage: Span,
}

#[derive(Debug)]
pub(super) struct Aftermath {
    /// The time that the cluster may need to recover fully.
    within: Span,
    /// The time from which answers count. `None` unless the cluster is quiet.
    counts_from: Option<TrueTime>,
    served_count: u64,
    late_until: TrueTime,
    /// The stopped node, from a probe until the next change.
    probed: Option<NodeId>,
    /// The nodes that have got a call since the last service.
    called: NodeSet,
    /// The beginning of the present outage after a probe.
    waiting_since: Option<TrueTime>,
    /// True once data is lost or the members have changed. A fresh cluster would then be another one.
    pub(super) is_altered: bool,
    pub(super) measurement: Option<Measurement>,
}

impl Aftermath {
    pub(super) const fn new(within: Span) -> Self {
        Self {
            within,
            counts_from: None,
            served_count: 0,
            late_until: TrueTime::ZERO,
            probed: None,
            called: NodeSet::EMPTY,
            waiting_since: None,
            is_altered: false,
            measurement: None,
        }
    }

    /// Returns true from the middle of the time for the recovery until the end of the measurement.
    pub(super) fn is_due(&self, now: TrueTime) -> bool {
        let half = self.within.mul_div_floor(1, 2);
        self.probed.is_some() || self.counts_from.is_some_and(|from| from <= now.after(half))
    }

    /// The outage after a probe says nothing if too few nodes are left.
    pub(super) const fn on_too_few_nodes(&mut self) {
        self.probed = None;
    }

    /// Handles a delay that outlasts its fault, such as the grown timeout of a client. The cluster is not to blame for that wait.
    pub(super) fn on_delay(&mut self, until: TrueTime) {
        self.late_until = self.late_until.max(until);
        self.probed = None;
        if let Some(from) = &mut self.counts_from
            && *from < until
        {
            *from = until;
            self.served_count = 0;
        }
    }

    #[inline]
    pub(super) fn on_call(&mut self, to: NodeId, now: TrueTime) {
        self.called.insert(to);
        if self.probed.is_some_and(|stopped| stopped != to) {
            self.waiting_since.get_or_insert(now);
        }
    }

    #[inline]
    fn end_outage(&mut self, now: TrueTime) {
        if let Some(since) = self.waiting_since.take()
            && let Some(measurement) = &mut self.measurement
        {
            measurement.outage = measurement.outage.max(now.since(since));
        }
    }

    #[inline]
    pub(super) fn on_service(&mut self, now: TrueTime) {
        self.called = NodeSet::EMPTY;
        self.end_outage(now);
        if self.counts_from.is_some_and(|from| from <= now) {
            self.served_count += 1;
        }
    }

    /// Handles an event that disturbs the cluster. `is_quiet` describes the cluster after it.
    pub(super) fn on_event<M: Machine>(
        &mut self,
        now: TrueTime,
        event: &Event<'_, M>,
        is_quiet: bool,
    ) {
        let mut stopped = None;
        match *event {
            Event::FaultBegan { kind, nodes, .. } => {
                // A fault that begins together with a probe makes the outage no measure of a failover.
                if self.measurement.as_ref().is_some_and(|measured| measured.period.end == now) {
                    self.probed = None;
                }
                let stops =
                    [ChaosKind::Crash.field(), ChaosKind::PowerLoss.field()].contains(&kind);
                stopped = nodes.iter().next().filter(|_| stops && nodes.len() == 1);
                self.is_altered |= kind == Members::CHANGE;
            }
            Event::Damaged { .. } | Event::Replaced { .. } | Event::Misread { .. } => {
                self.is_altered = true
            }
            _ => {}
        }
        self.on_change(now, is_quiet, stopped);
    }

    /// `stopped` is the only node that the change stops.
    fn on_change(&mut self, now: TrueTime, is_quiet: bool, stopped: Option<NodeId>) {
        if self.probed.is_some()
            && let Some(measurement) = &mut self.measurement
            && measurement.period.end < now
        {
            measurement.probed_until = Some(now);
            self.probed = None;
            self.end_outage(now);
        }
        if let Some(from) = self.counts_from.filter(|from| *from < now) {
            let served_count = self.served_count;
            self.measurement = Some(Measurement {
                period: from..now,
                served_count,
                probed_until: None,
                outage: Span::ZERO,
            });
            self.probed = stopped;
            let is_waiting =
                stopped.is_some_and(|node| self.called.iter().any(|other| other != node));
            self.waiting_since = is_waiting.then_some(now);
        }
        self.counts_from =
            (is_quiet && !self.is_altered).then(|| now.after(self.within).max(self.late_until));
        self.served_count = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_of_service_is_measured_only_after_the_grown_timeout_of_a_client() {
        let at = |seconds| TrueTime::ZERO.after(Span::secs(seconds));
        let mut aftermath = Aftermath::new(Span::secs(10));
        aftermath.on_change(at(0), true, None);
        aftermath.on_delay(at(15));
        aftermath.on_service(at(12));
        aftermath.on_service(at(16));
        aftermath.on_change(at(20), false, None);
        let measurement = aftermath.measurement.unwrap();
        assert_eq!((measurement.period, measurement.served_count), (at(15)..at(20), 1));
    }
}
