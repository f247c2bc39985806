//! The check that a cluster changes its state again after the faults. One that refuses all updates can still answer reads.

use interregnum_sim::prelude::*;
use std::collections::BTreeSet;

pub(crate) struct UpdatesServed<M: Machine> {
    property: &'static Property,
    /// It counts from the first update that a client asks for in the calm phase.
    within: Span,
    is_read: fn(&M::Call) -> bool,
    has_updates: bool,
    is_calm: bool,
    is_done: bool,
    waiting_since: Option<TrueTime>,
    open_updates: BTreeSet<CallId>,
}

impl<M: Machine> UpdatesServed<M> {
    pub(crate) const fn new(
        property: &'static Property,
        within: Span,
        is_read: fn(&M::Call) -> bool,
    ) -> Self {
        Self {
            property,
            within,
            is_read,
            has_updates: false,
            is_calm: false,
            is_done: false,
            waiting_since: None,
            open_updates: BTreeSet::new(),
        }
    }

    fn wait_until(&self, now: TrueTime) -> Option<Span> {
        (!self.is_done).then_some(now.since(self.waiting_since?))
    }
}

impl<M: Machine> Check<M> for UpdatesServed<M> {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm, EventKind::Asked, EventKind::Answered])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, _: &mut Report) {
        match *event {
            Event::Calm { core } => {
                self.is_calm = true;
                self.is_done = core.is_empty();
            }
            Event::Asked { id, call, .. } if !(self.is_read)(call) => {
                self.has_updates = true;
                if self.is_calm && !self.is_done {
                    self.waiting_since.get_or_insert(view.now());
                    self.open_updates.insert(id);
                }
            }
            Event::Answered { id, .. } => {
                self.is_done |= self.open_updates.remove(&id) && view.is_service();
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        self.is_done || !self.has_updates
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.wait_until(now).is_some_and(|wait| wait <= self.within)
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        if self.wait_until(view.now()) > Some(self.within) {
            let text = format!(
                "only reads were served for {} after the faults; that is the limit",
                self.within
            );
            report.fail(Failure::new(self.property, text));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
