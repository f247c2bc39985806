//! The check that a cluster does all of its work again after the faults.

use super::{Exchange, OpenRequests};
use crate::load::{Callers, Kind};
use crate::protocol::{Reply, Request};
use interregnum_sim::check::promise::{Demand, Promise};
use interregnum_sim::prelude::*;

/// The property that clients get results.
pub const SERVED: Property = Property::liveness(
    "W9",
    "clients are answered again after faults",
    "within `settings.recovery` after the faults, each healed node gives a result; for `lin-kv`, `set` and client programs, each \
     kind of request gets one from any node; for `lock`, any client acquires it, and has one lease more for that; for \
     `txn-list-append`, a transaction with an append commits",
);

pub(super) struct Service {
    kind: Kind,
    callers: Callers,
    bound: Span,
    requests: OpenRequests,
    calm_since: Option<TrueTime>,
    /// The types of requests that still lack a result, each with the node that must give it.
    awaited: Vec<(&'static str, Option<NodeId>, Promise)>,
}

impl Service {
    pub(super) fn new(kind: Kind, callers: Callers, bound: Span) -> Self {
        let requests = OpenRequests::default();
        Self { kind, callers, bound, requests, calm_since: None, awaited: Vec::new() }
    }

    fn required_results(&self, healed: NodeSet) -> Vec<(&'static str, Option<NodeId>)> {
        let from_each = |name| match self.callers {
            Callers::AnyOf(_) => healed.iter().map(|node| (name, Some(node))).collect(),
            Callers::Local(_) => vec![(name, None)],
        };
        match self.kind {
            Kind::Echo => from_each("echo"),
            Kind::UniqueIds => from_each("generate"),
            Kind::Broadcast => from_each("broadcast"),
            // Followers may refuse all requests.
            Kind::LinKv => vec![("read", None), ("write", None), ("cas", None)],
            Kind::Set => vec![("read", None), ("add", None)],
            Kind::Lock => vec![("acquire", None)],
            Kind::TxnListAppend => vec![("txn", None)],
        }
    }

    fn promise(&self, name: &str, node: Option<NodeId>) -> Promise {
        let lack = match (node, self.kind) {
            (Some(node), _) => format!("{node} gives no result for `{name}`"),
            (None, Kind::Lock) => "no client acquires the lock".to_owned(),
            (None, Kind::TxnListAppend) => "no transaction with an append commits".to_owned(),
            (None, _) => format!("no node gives a result for `{name}`"),
        };
        let promise = Promise::new(&SERVED, self.bound, move |lapse| {
            let mut text = format!("{lack} in the {} after the faults", lapse.limit);
            if lapse.served_at.is_none() {
                text += "; no request of the whole run has had a result";
            }
            text
        });
        promise.of_nodes(node.into_iter().collect())
    }

    fn demand(&self, judge: &mut Judge) {
        for (.., promise) in &self.awaited {
            judge.demand(promise, Demand::Stands);
        }
    }

    fn is_full_service(&self, exchange: &Exchange<'_>) -> bool {
        exchange.reply.is_result_of(exchange.request)
            && match self.kind {
                Kind::Lock => !exchange.reply.is_refusal(),
                Kind::TxnListAppend => exchange.reply.is_update(),
                _ => true,
            }
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Service {
    const PROPERTIES: &[Property] = &[SERVED];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        if let Event::Calm { healed } = *event
            && !healed.is_empty()
        {
            self.calm_since = Some(view.now());
            for (name, node) in self.required_results(healed) {
                self.awaited.push((name, node, self.promise(name, node)));
            }
        }
        if let Some(exchange) = self.requests.follow(event, view.now())
            && self.calm_since.is_some_and(|since| exchange.asked_at >= since)
            && self.is_full_service(&exchange)
        {
            let is_met = |(name, node, _): &mut (_, Option<NodeId>, _)| {
                *name == exchange.request.name() && node.is_none_or(|node| node == exchange.node)
            };
            for (.., promise) in self.awaited.extract_if(.., is_met) {
                judge.demand(&promise, Demand::Met);
            }
        }
        self.demand(judge);
    }

    fn finish(&mut self, _: View<'_, M>, judge: &mut Judge) {
        self.demand(judge);
    }

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(SERVED, self.bound)]
    }
}
