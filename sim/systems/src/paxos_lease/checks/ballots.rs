//! L5: no node asks for a lease twice in one ballot.
//!
//! A reply names only the ballot that it belongs to. If a node used a ballot for a second request, late replies to the
//! first one would count for it. The lease would then be counted from the later request, although the acceptors may
//! have forgotten the first one, or granted the lease to another node since. This check needs only messages.

use crate::paxos_lease::properties::L5;
use interregnum_core::paxos_lease::{Ballot, Message};
use interregnum_sim::check::CopyableCheck;
use interregnum_sim::prelude::*;

#[derive(Clone, Copy, Debug, Default)]
struct LatestRequest {
    /// The ballot in which the node asked last.
    last_ballot: Option<Ballot>,
    /// The nodes asked so far in that ballot.
    asked_nodes: NodeSet,
    first_asked_at: TrueTime,
    /// True if the process has crashed or halted since.
    has_crashed: bool,
}

/// Times are kept for the evidence only. After a crash, only the number of starts in the ballot matters.
impl StableHash for LatestRequest {
    fn fold(&self, into: &mut FingerprintHasher) {
        let Self { last_ballot, asked_nodes, first_asked_at: _, has_crashed } = self;
        match (last_ballot, has_crashed) {
            (Some(last_ballot), true) => (true, last_ballot.restart).fold(into),
            (last_ballot, _) => (false, *last_ballot, *asked_nodes).fold(into),
        }
    }
}

impl LatestRequest {
    /// Returns true if `node` may ask `to` in `ballot`: this is a new ballot, or the same request to another node.
    fn allows(&self, node: NodeId, to: NodeId, ballot: Ballot) -> bool {
        let is_new = match self.last_ballot {
            None => true,
            Some(last_ballot) if self.has_crashed => ballot.restart > last_ballot.restart,
            Some(last_ballot) => {
                ballot > last_ballot || (ballot == last_ballot && !self.asked_nodes.contains(to))
            }
        };
        is_new && ballot.node == node
    }

    fn record(&mut self, now: TrueTime, to: NodeId, ballot: Ballot) {
        if self.has_crashed || self.last_ballot != Some(ballot) {
            *self = Self { last_ballot: Some(ballot), first_asked_at: now, ..Self::default() };
        }
        self.asked_nodes.insert(to);
    }
}

/// Judges the ballots in which nodes ask for the lease.
#[derive(Clone, Debug, StableHash)]
pub struct BallotCheck {
    counts: PropertyCounts,
    latest_requests: Vec<LatestRequest>,
}

impl BallotCheck {
    /// Returns a check for `members` nodes.
    pub fn new(members: u8) -> Self {
        Self {
            counts: PropertyCounts::new(&L5),
            latest_requests: vec![LatestRequest::default(); usize::from(members)],
        }
    }

    /// Judges a request that a node sends to another one in `ballot`.
    fn judge_request(
        &mut self,
        now: TrueTime,
        from: NodeId,
        to: NodeId,
        ballot: Ballot,
    ) -> Option<Failure> {
        let latest = self.latest_requests.get_mut(from.index())?;
        let previous = *latest;
        latest.record(now, to, ballot);
        let is_new = |last_ballot| previous.has_crashed || last_ballot != ballot;
        self.counts.exercised_if(previous.last_ballot.is_some_and(is_new), now);
        if previous.allows(from, to, ballot) {
            return None;
        }
        let reason = match ballot.node == from {
            true => "which it may have used before",
            false => "which belongs to another node",
        };
        let summary = format!("{from} asks in {ballot}, {reason}");
        let mut failure = self.counts.violation(summary);
        if let Some(last_ballot) = previous.last_ballot {
            failure =
                failure.because(previous.first_asked_at, from, format!("asks in {last_ballot}"));
        }
        let action = if previous.has_crashed { "restarts, and asks" } else { "asks" };
        Some(failure.because(now, from, format!("{action} in {ballot}")))
    }
}

impl<M: Machine<Message = Message>> Check<M> for BallotCheck {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Sent, EventKind::Crashed, EventKind::Halted])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            Event::Sent { from, to, message: Message::Prepare { ballot, .. }, .. } => {
                if let Some(failure) = self.judge_request(view.now(), from.node, to.node, *ballot) {
                    report.fail(failure);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                if let Some(latest) = self.latest_requests.get_mut(process.node.index()) {
                    latest.has_crashed = true;
                }
            }
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}
