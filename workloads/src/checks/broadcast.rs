//! The checks of the workload `broadcast`.

use super::OpenRequests;
use crate::load::Callers;
use crate::protocol::{Reply, Request};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const GENUINE: Property = Property::invariant(
    "W6",
    "no message is invented",
    "a read returns only messages that a client has broadcast",
);
pub(super) const SPREAD: Property = Property::liveness(
    "W7",
    "every message reaches every node",
    "within `settings.recovery` after the faults, the last read of each node has all acknowledged messages",
);

pub(super) struct Broadcasts {
    callers: Callers,
    bound: Span,
    requests: OpenRequests,
    sent: BTreeSet<u64>,
    /// The acknowledgement of each message, and the node that was asked.
    acknowledged: BTreeMap<u64, (NodeId, EventName)>,
    /// The beginning of the calm phase, and its nodes.
    calm: Option<(TrueTime, NodeSet)>,
    /// The last read of each node that began in the calm phase, and its reply.
    final_reads: BTreeMap<NodeId, (BTreeSet<u64>, EventName)>,
    is_spread: bool,
}

impl Broadcasts {
    pub(super) fn new(callers: Callers, bound: Span) -> Self {
        let (requests, sent, acknowledged, final_reads) = Default::default();
        Self {
            callers,
            bound,
            requests,
            sent,
            acknowledged,
            calm: None,
            final_reads,
            is_spread: false,
        }
    }

    /// Returns a node that lacks a message, with the oldest such message. Without one, it has answered no read.
    fn first_gap(&self, nodes: NodeSet) -> Option<(NodeId, Option<u64>)> {
        nodes.iter().find_map(|node| match self.final_reads.get(&node) {
            None => Some((node, None)),
            Some((read, _)) => self
                .acknowledged
                .keys()
                .find(|message| !read.contains(message))
                .map(|message| (node, Some(*message))),
        })
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Broadcasts {
    const PROPERTIES: &[Property] = &[GENUINE, SPREAD];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Asked { call: &Request::Broadcast(message), .. } => {
                _ = self.sent.insert(message)
            }
            Event::Calm { core } => {
                self.calm = Some((view.now(), core.intersection(self.callers.nodes())));
            }
            _ => {}
        }
        let Some(exchange) = self.requests.follow(event, view.now()) else { return };
        match (exchange.request, exchange.reply) {
            (Request::Broadcast(message), Reply::BroadcastOk) => {
                _ = self.acknowledged.insert(message, (exchange.node, exchange.event))
            }
            (_, Reply::Messages(read)) => {
                judge.exercised_if(&GENUINE, !read.is_empty());
                if let Some(invented) = read.iter().find(|message| !self.sent.contains(message)) {
                    judge.fail(exchange.failure(
                        &GENUINE,
                        format!("returns the message {invented}, which no client has broadcast"),
                    ));
                }
                if self.calm.is_some_and(|(since, _)| since <= exchange.asked_at) {
                    self.final_reads
                        .insert(exchange.node, (read.iter().copied().collect(), exchange.event));
                }
            }
            _ => return,
        }
        let Some((since, nodes)) = self.calm else { return };
        let was_spread = self.is_spread;
        self.is_spread = self.first_gap(nodes).is_none();
        if self.is_spread && !was_spread {
            judge.took(&SPREAD, view.now().since(since));
        }
    }

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(SPREAD, self.bound)]
    }

    fn settled(&self) -> bool {
        self.is_spread
    }

    fn finish(&mut self, view: View<'_, M>, judge: &mut Judge) {
        let Some((since, nodes)) =
            self.calm.filter(|(_, nodes)| !nodes.is_empty() && !self.acknowledged.is_empty())
        else {
            return;
        };
        judge.exercised(&SPREAD);
        let Some((node, message)) = self.first_gap(nodes) else { return };
        let waited = view.now().since(since);
        let mut failure = match message {
            None => Failure::new(
                &SPREAD,
                format!("{node} has answered no read in the {waited} after the faults"),
            ),
            Some(message) => {
                let (asked, acknowledgement) = self.acknowledged[&message];
                Failure::new(
                    &SPREAD,
                    format!("{node} lacks the message {message} for {waited} after the faults"),
                )
                .because_of(acknowledgement, format!("{asked} has acknowledged {message}"))
                .because_of(self.final_reads[&node].1, format!("the last read of {node}"))
            }
        };
        failure.nodes.insert(node);
        judge.fail(failure);
    }
}
