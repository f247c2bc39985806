//! Checks the part of V10 that does not depend on clients: a node gets the lease in time.

use crate::paxos_lease::properties::V10;
use interregnum_core::paxos_lease::Fact;
use interregnum_sim::check::promise::{Demand, Promise};
use interregnum_sim::prelude::*;

#[derive(Clone, StableHash)]
pub(crate) struct FirstHolderCheck {
    #[stable_hash(skip)]
    promise: Promise,
    /// True from the beginning of the calm phase until a node gets or renews the lease.
    is_due: bool,
}

impl FirstHolderCheck {
    pub(crate) fn new(bound: Span) -> Self {
        let promise = Promise::new(&V10, bound, |lapse| {
            format!("no node got the lease within {} after the faults", lapse.limit)
        });
        Self { promise, is_due: false }
    }
}

impl<M: Machine<Fact = Fact>> CheckRule<M> for FirstHolderCheck {
    const PROPERTIES: &[Property] = &[V10];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Calm, EventKind::Fired, EventKind::Fact]);

    fn observe(&mut self, event: &Event<'_, M>, _: View<'_, M>, judge: &mut Judge) {
        self.is_due |= matches!(event, Event::Calm { healed } if !healed.is_empty());
        if self.is_due {
            judge.demand(&self.promise, Demand::Stands);
        }
        if self.is_due && matches!(event, Event::Fact { fact: Fact::Held { .. }, .. }) {
            self.is_due = false;
            judge.demand(&self.promise, Demand::Withdrawn);
        }
    }
}
