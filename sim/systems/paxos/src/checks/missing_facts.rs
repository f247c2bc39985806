//! A check for facts that a machine or its host fails to report.
//!
//! A proposer reports that it leads before it proposes, and a node reports its state before it writes a snapshot. If a
//! record becomes durable without the report that should come first, facts are missing. The evidence is then
//! *inconsistent*, and no result that depends on facts can be relied on. Facts that are reported but wrong are found
//! by the checks that compare them with other evidence: see `states`.
//!
//! This check is separate from the judge because it needs only durable records and facts. It therefore adds no cost to
//! messages. It has no property of its own and reports failures of the judge's properties.

use crate::evidence::{LogMachine, PaxosEvent, decode};
use crate::properties::{A2, A7};
use interregnum_core::consensus::LogSlot;
use interregnum_core::paxos::{Ballot, Record};
use interregnum_sim::check::CopyableCheck;
use interregnum_sim::prelude::*;

/// Compares durable records with earlier reports. A node's ballots and states only grow, so its latest report covers the
/// others.
#[derive(Clone, Debug, StableHash)]
pub struct MissingFactsCheck {
    /// The highest ballot in which each node reported to lead.
    led_ballots: Vec<Ballot>,
    /// The last slot after which each node reported its state.
    states_reported_upto: Vec<LogSlot>,
}

impl<M: LogMachine> Check<M> for MissingFactsCheck {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        Self::EVENTS
    }

    #[inline]
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        // Most events are acceptances in a ballot whose owner has reported to lead.
        if let Event::Durable { record, .. } = event
            && let Some(Record::Accepted { ballot, .. }) = M::log_record(record)
            && self.led_ballots.get(ballot.node.index()) == Some(ballot)
        {
            return;
        }
        self.decode_and_judge(event, view, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}

impl MissingFactsCheck {
    pub(crate) const EVENTS: EventKinds = EventKinds::of(&[EventKind::Durable, EventKind::Fact]);

    /// Returns the check for a cluster of `members` nodes.
    pub fn new(members: u8) -> Self {
        let members = usize::from(members);
        Self {
            led_ballots: vec![Ballot::NONE; members],
            states_reported_upto: vec![LogSlot::ZERO; members],
        }
    }

    #[inline(never)]
    fn decode_and_judge<M: LogMachine>(
        &mut self,
        event: &Event<'_, M>,
        view: View<'_, M>,
        report: &mut Report,
    ) {
        let failure = match decode(event) {
            Some(PaxosEvent::Led { node, ballot }) => {
                self.on_led(node, ballot);
                None
            }
            Some(PaxosEvent::StateTold { node, applied, .. }) => {
                self.on_state(node, applied);
                None
            }
            Some(PaxosEvent::DurableAccepted { node, ballot, .. }) => {
                self.on_accepted(view.now(), node, ballot)
            }
            Some(PaxosEvent::DurableSnapshot { node, snapshot, .. }) => {
                self.on_snapshot(view.now(), node, snapshot.applied)
            }
            _ => None,
        };
        if let Some(failure) = failure {
            report.fail(failure);
        }
    }

    /// Records that a node reported to lead in a ballot.
    pub fn on_led(&mut self, node: NodeId, ballot: Ballot) {
        if let Some(last_led) = self.led_ballots.get_mut(node.index()) {
            *last_led = ballot.max(*last_led);
        }
    }

    /// Records that a node reported its state after a slot.
    pub fn on_state(&mut self, node: NodeId, applied: LogSlot) {
        if let Some(reported_upto) = self.states_reported_upto.get_mut(node.index()) {
            *reported_upto = applied.max(*reported_upto);
        }
    }

    /// Judges a durable acceptance: the owner of its ballot must have reported that it leads.
    #[inline]
    pub fn on_accepted(&self, now: TrueTime, node: NodeId, ballot: Ballot) -> Option<Failure> {
        let last_led = self.led_ballots.get(ballot.node.index())?;
        (*last_led < ballot).then(|| {
            let summary =
                format!("{} proposed in {ballot}, but never reported to lead", ballot.node);
            let fact = format!("durable: an acceptance in {ballot}");
            let reported = match last_led {
                ballot if ballot.is_none() => "has reported no ballot".to_owned(),
                last_led => format!("last reported to lead in {last_led}"),
            };
            let failure = Failure::new(&A2, summary).because(now, node, fact);
            failure.because(now, ballot.node, reported).inconsistent()
        })
    }

    /// Judges a durable snapshot: its node must have reported the state in it.
    pub fn on_snapshot(&self, now: TrueTime, node: NodeId, applied: LogSlot) -> Option<Failure> {
        let reported_upto = *self.states_reported_upto.get(node.index())?;
        (reported_upto < applied).then(|| {
            let summary = format!("{node} keeps a snapshot after {applied}, but reported no state");
            let fact = format!("durable: a snapshot after {applied}");
            Failure::new(&A7, summary).because(now, node, fact).inconsistent()
        })
    }
}
