//! The check that a cluster does all of its work again after the faults.

use super::OpenRequests;
use crate::load::{Callers, Kind};
use crate::protocol::{Reply, Request};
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
    /// `None` before the first result of the run.
    last_result_at: Option<TrueTime>,
    calm_since: Option<TrueTime>,
    /// The types of requests that still lack a result, each with the node that must give it.
    awaited: Vec<(&'static str, Option<NodeId>)>,
}

impl Service {
    pub(super) fn new(kind: Kind, callers: Callers, bound: Span) -> Self {
        Self {
            kind,
            callers,
            bound,
            requests: OpenRequests::default(),
            last_result_at: None,
            calm_since: None,
            awaited: Vec::new(),
        }
    }

    /// Returns the time without any result, if the cluster had recovered from the faults before it.
    fn length_of_relapse(&self, now: TrueTime) -> Option<Span> {
        let has_recovered = self.calm_since.is_some() && self.awaited.is_empty();
        has_recovered.then_some(now.since(self.last_result_at?))
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Service {
    const PROPERTIES: &[Property] = &[SERVED];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        if let Event::Calm { core } = *event
            && !core.is_empty()
        {
            let from_each = |name| match self.callers {
                Callers::AnyOf(_) => core.iter().map(|node| (name, Some(node))).collect(),
                Callers::Local(_) => vec![(name, None)],
            };
            self.calm_since = Some(view.now());
            self.awaited = match self.kind {
                Kind::Echo => from_each("echo"),
                Kind::UniqueIds => from_each("generate"),
                Kind::Broadcast => from_each("broadcast"),
                // Followers may refuse all requests.
                Kind::LinKv => vec![("read", None), ("write", None), ("cas", None)],
                Kind::Set => vec![("read", None), ("add", None)],
                Kind::Lock => vec![("acquire", None)],
                Kind::TxnListAppend => vec![("txn", None)],
            };
        }
        let Some(exchange) = self.requests.follow(event, view.now()) else { return };
        let is_result = exchange.reply.is_result_of(exchange.request);
        if is_result {
            self.last_result_at = Some(view.now());
        }
        let Some(since) = self.calm_since else { return };
        // Other checks can make the calm phase longer than the bound.
        let is_in_time = exchange.asked_at >= since && view.now().since(since) <= self.bound;
        if is_in_time && is_result {
            let was_waiting = !self.awaited.is_empty();
            if self.kind == Kind::Lock && exchange.reply.is_refusal() {
                return;
            }
            if self.kind == Kind::TxnListAppend && !exchange.reply.is_update() {
                return;
            }
            self.awaited.retain(|(name, node)| {
                *name != exchange.request.name() || node.is_some_and(|node| node != exchange.node)
            });
            if was_waiting && self.awaited.is_empty() {
                judge.took(&SERVED, view.now().since(since));
            }
        }
    }

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(SERVED, self.bound)]
    }

    fn settled(&self) -> bool {
        self.awaited.is_empty()
    }

    /// A cluster may serve for a moment after the faults, and then stop for good.
    fn needs_overtime(&self, now: TrueTime) -> bool {
        let doubtful = self.bound.mul_div_floor(1, 2)..=self.bound;
        self.length_of_relapse(now).is_some_and(|length| doubtful.contains(&length))
    }

    fn finish(&mut self, view: View<'_, M>, judge: &mut Judge) {
        let Some(since) = self.calm_since else { return };
        judge.exercised(&SERVED);
        if let Some((name, node)) = self.awaited.first() {
            let lack = match node {
                Some(node) => format!("{node} gives no result for `{name}`"),
                None if self.kind == Kind::Lock => "no client acquires the lock".to_owned(),
                None if self.kind == Kind::TxnListAppend => {
                    "no transaction with an append commits".to_owned()
                }
                None => format!("no node gives a result for `{name}`"),
            };
            let waited = view.now().since(since).min(self.bound);
            let mut text = format!("{lack} in the {waited} after the faults");
            if self.last_result_at.is_none() {
                text += "; no request of the whole run has had a result";
            }
            let mut failure = Failure::new(&SERVED, text);
            failure.nodes = node.iter().copied().collect();
            judge.fail(failure);
        } else if let Some(at) = self.last_result_at
            && self.length_of_relapse(view.now()) > Some(self.bound)
        {
            let text = format!(
                "no request has a result in the {} after {at}, although the faults are over and enough nodes can serve",
                self.bound
            );
            judge.fail(Failure::new(&SERVED, text));
        }
    }
}
