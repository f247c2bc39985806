//! The check that a cluster does all of its work again after the faults.

use super::OpenRequests;
use crate::clients::Kind;
use crate::node::Node;
use interregnum_sim::prelude::*;

pub(crate) const SERVED: Property = Property::liveness(
    "W9",
    "clients are answered again after faults",
    "within `settings.recovery` after the faults, each healed node gives a result; for `lin-kv`, each kind of request gets one \
     from any node",
);

/// The number of results after the faults at which a run may end. They show what the last fault has destroyed.
const FINAL_RESULTS: u32 = 20;

pub(super) struct Service {
    kind: Kind,
    bound: Span,
    requests: OpenRequests,
    calm_since: Option<TrueTime>,
    /// The types of requests that still lack a result, each with the node that must give it.
    awaited: Vec<(&'static str, Option<NodeId>)>,
    result_count: u32,
}

impl Service {
    pub(super) fn new(kind: Kind, bound: Span) -> Self {
        Self {
            kind,
            bound,
            requests: OpenRequests::default(),
            calm_since: None,
            awaited: Vec::new(),
            result_count: 0,
        }
    }
}

impl CheckRule<Node> for Service {
    const PROPERTIES: &[Property] = &[SERVED];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, Node>, view: View<'_, Node>, judge: &mut Judge) {
        if let Event::Calm { core } = *event
            && !core.is_empty()
        {
            let from_each = |name| core.iter().map(|node| (name, Some(node))).collect();
            self.calm_since = Some(view.now());
            self.awaited = match self.kind {
                Kind::Echo => from_each("echo"),
                Kind::UniqueIds => from_each("generate"),
                Kind::Broadcast => from_each("broadcast"),
                // Followers may refuse all requests.
                Kind::LinKv => vec![("read", None), ("write", None), ("cas", None)],
            };
        }
        let Some((exchange, since)) = self.requests.follow(event, view.now()).zip(self.calm_since)
        else {
            return;
        };
        if exchange.asked_at >= since && exchange.reply.is_result_of(exchange.request) {
            let was_waiting = !self.awaited.is_empty();
            self.result_count += 1;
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
        self.awaited.is_empty() && self.result_count >= FINAL_RESULTS
    }

    fn finish(&mut self, view: View<'_, Node>, judge: &mut Judge) {
        let Some(since) = self.calm_since else { return };
        judge.exercised(&SERVED);
        if let Some((name, node)) = self.awaited.first() {
            let subject =
                node.map_or("no node gives a".to_owned(), |node| format!("{node} gives no"));
            let mut failure = Failure::new(
                &SERVED,
                format!(
                    "{subject} result for `{name}` in the {} after the faults",
                    view.now().since(since)
                ),
            );
            failure.nodes = node.iter().copied().collect();
            judge.fail(failure);
        }
    }
}
