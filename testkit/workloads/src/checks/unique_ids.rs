//! The check of the workload `unique-ids`.

use super::OpenRequests;
use crate::protocol::{Reply, Request};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

pub(super) const UNIQUE: Property =
    Property::invariant("W5", "ids are unique", "no two requests get the same id");

#[derive(Default)]
pub(super) struct UniqueIds {
    requests: OpenRequests,
    /// The reply with each id, by the hash of its text.
    ids: BTreeMap<Fingerprint, (NodeId, EventName)>,
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for UniqueIds {
    const PROPERTIES: &[Property] = &[UNIQUE];
    const EVENTS: EventKinds = OpenRequests::EVENTS;

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let Some(exchange) = self.requests.follow(event, view.now()) else { return };
        let Reply::GenerateOk(id) = exchange.reply else { return };
        judge.exercised_if(&UNIQUE, !self.ids.is_empty());
        if let Some((node, earlier)) =
            self.ids.insert(Fingerprint::of(id), (exchange.node, exchange.event))
        {
            let failure = exchange.failure(
                &UNIQUE,
                format!("returns an id that {node} has returned before; it is {}", id.quoted()),
            );
            judge.fail(failure.because_of(earlier, "the first reply with this id"));
        }
    }
}
