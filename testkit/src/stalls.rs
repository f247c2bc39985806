//! The check that clients are served while faults last but do not change. Healing may end the very fault that keeps
//! them waiting, so the check after the faults would miss such a stall.
//!
//! The simulator decides if the faults are stable, and if enough nodes can serve. A test states only the time of a
//! recovery, so this check leaves out the first start, nodes that are not ready, and faults of clocks.

use interregnum_core::{Machine, ProcessId, Span};
use interregnum_sim::check::{Check, Failure, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::Readiness;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::scenario::ChaosKind;
use std::collections::BTreeSet;

pub(crate) struct Stalls<M> {
    property: &'static Property,
    limit: Span,
    readiness: Option<Readiness<M>>,
    /// False if the test itself lists the nodes to heal, so that no other set of nodes has to serve.
    applies: bool,
    has_served: bool,
    /// The ids of the present faults. Without any, healing changes nothing, and a refusal may be the right answer.
    faults: BTreeSet<u32>,
    clock_faults: BTreeSet<u32>,
    last_call_at: TrueTime,
    /// The time of the first call since the last result or change.
    waiting_since: Option<TrueTime>,
}

impl<M: Machine> Stalls<M> {
    pub(crate) const fn new(
        property: &'static Property,
        limit: Span,
        readiness: Option<Readiness<M>>,
        applies: bool,
    ) -> Self {
        Self {
            property,
            limit,
            readiness,
            applies,
            has_served: false,
            faults: BTreeSet::new(),
            clock_faults: BTreeSet::new(),
            last_call_at: TrueTime::ZERO,
            waiting_since: None,
        }
    }

    fn is_recovering(&self, view: View<'_, M>) -> bool {
        let Some(Readiness { among, is_ready, .. }) = self.readiness else { return false };
        !among.iter().filter_map(|node| view.machine(ProcessId::main(node))).all(is_ready)
    }

    fn on_call(&mut self, view: View<'_, M>, report: &mut Report) {
        let now = view.now();
        let limit = self.limit;
        let were_idle = now.since(self.last_call_at) > limit;
        self.last_call_at = now;
        let has_judged_faults = !self.faults.is_empty() && self.clock_faults.is_empty();
        if were_idle || !has_judged_faults || self.is_recovering(view) {
            self.waiting_since = None;
            return;
        }
        let since = *self.waiting_since.get_or_insert(now);
        if now.since(since) > limit {
            let description = format!(
                "no client was served since {since}, although the faults have not changed and enough nodes can serve; \
                 the limit is {limit}"
            );
            report.fail_if_stable_for(limit, Failure::new(self.property, description));
        }
    }
}

impl<M: Machine> Check<M> for Stalls<M> {
    fn interest(&self) -> EventKinds {
        use EventKind::{Answered, Asked, FaultBegan, FaultEnded};
        EventKinds::of(&[Asked, Answered, FaultBegan, FaultEnded])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            Event::Asked { .. } if self.applies && self.has_served => self.on_call(view, report),
            Event::Answered { .. } if view.is_service() => {
                self.has_served = true;
                self.waiting_since = None;
            }
            Event::FaultBegan { index, kind, .. } => {
                self.faults.insert(index);
                if kind == ChaosKind::ClockRate.field() || kind == ChaosKind::ClockStep.field() {
                    self.clock_faults.insert(index);
                }
                self.waiting_since = None;
            }
            Event::FaultEnded { index, .. } => {
                self.faults.remove(&index);
                self.clock_faults.remove(&index);
                self.waiting_since = None;
            }
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
