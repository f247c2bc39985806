//! A check for facts that a machine or its host fails to report.
//!
//! A proposer reports that it leads before it proposes, and a node reports its state before it writes a snapshot. If a
//! record becomes durable without the report that should come first, facts are missing. The evidence is then
//! *inconsistent*, and no result that depends on facts can be relied on. Facts that are reported but wrong are found
//! by the checks that compare them with other evidence: see `states`.
//!
//! This check is separate from the judge because it needs only durable records and facts. It therefore adds no cost to
//! messages. It has no property of its own and reports failures of the judge's properties.

use crate::evidence::{PaxosEvent, PaxosLayer, decode};
use crate::properties::{A2, A7};
use interregnum_core::consensus::LogSlot;
use interregnum_core::paxos::{Ballot, Record};
use interregnum_core::{FingerprintHasher, Machine, NodeId, StableHash};
use interregnum_sim::check::{Check, CopyableCheck, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use std::marker::PhantomData;

/// Compares durable records with earlier reports, in the Paxos layer `L` of machines `M`.
pub(crate) struct MissingFactsCheck<M: Machine, L: PaxosLayer<M>> {
    reported_facts: ReportedFacts,
    layer: PhantomData<fn() -> (M, L)>,
}

/// The latest reports of each node. A node's ballots and states only grow, so its latest report covers the others.
#[derive(Clone, Debug, StableHash)]
pub struct ReportedFacts {
    /// The highest ballot in which each node reported to lead.
    led_ballots: Vec<Ballot>,
    /// The last slot after which each node reported its state.
    states_reported_upto: Vec<LogSlot>,
}

impl<M: Machine, L: PaxosLayer<M>> MissingFactsCheck<M, L> {
    /// Returns the check for a cluster of `members` nodes.
    pub(crate) fn new(members: u8) -> Self {
        Self { reported_facts: ReportedFacts::new(members), layer: PhantomData }
    }
}

impl<M: Machine, L: PaxosLayer<M>> Clone for MissingFactsCheck<M, L> {
    fn clone(&self) -> Self {
        Self { reported_facts: self.reported_facts.clone(), layer: PhantomData }
    }
}

impl<M: Machine, L: PaxosLayer<M>> StableHash for MissingFactsCheck<M, L> {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.reported_facts.fold(into);
    }
}

impl<M: Machine, L: PaxosLayer<M>> Check<M> for MissingFactsCheck<M, L> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Durable, EventKind::Fact])
    }

    #[inline]
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        // Most events are acceptances in a ballot whose owner has reported to lead.
        if let Event::Durable { record, .. } = event
            && let Some(Record::Accepted { ballot, .. }) = L::record(record)
            && self.reported_facts.led_ballots.get(ballot.node.index()) == Some(ballot)
        {
            return;
        }
        self.decode_and_judge(event, view, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}

impl<M: Machine, L: PaxosLayer<M>> MissingFactsCheck<M, L> {
    #[inline(never)]
    fn decode_and_judge(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let failure = match decode::<M, L>(event) {
            Some(PaxosEvent::Led { node, ballot }) => {
                self.reported_facts.on_led(node, ballot);
                None
            }
            Some(PaxosEvent::StateTold { node, applied, .. }) => {
                self.reported_facts.on_state(node, applied);
                None
            }
            Some(PaxosEvent::DurableAccepted { node, ballot, .. }) => {
                self.reported_facts.on_accepted(view.now(), node, ballot)
            }
            Some(PaxosEvent::DurableSnapshot { node, snapshot, .. }) => {
                self.reported_facts.on_snapshot(view.now(), node, snapshot.applied)
            }
            _ => None,
        };
        if let Some(failure) = failure {
            report.fail(failure);
        }
    }
}

impl ReportedFacts {
    /// Returns an empty list of reports for `members` nodes.
    pub fn new(members: u8) -> Self {
        let members = usize::from(members);
        Self {
            led_ballots: vec![Ballot::NONE; members],
            states_reported_upto: vec![LogSlot::ZERO; members],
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
