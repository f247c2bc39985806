//! Shows a check the events and the machines in their own types.

use crate::check::{
    Check, CopyableCheck, Curve, Failure, PropertyCounts, Report, ReportTable, RoleLane, View,
};
use crate::cluster::CrashedStep;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKinds};
use interregnum_core::mixed::AnyMachine;
use interregnum_core::{Machine, ProcessId};

/// Adapts a check for a cluster whose nodes run `M` inside an [`AnyMachine`].
#[must_use]
pub fn erase_check<M: Machine>(check: Box<dyn Check<M>>) -> Box<dyn Check<AnyMachine>> {
    Box::new(TypedCheck(check))
}

struct TypedCheck<M>(Box<dyn Check<M>>);

// A default method would silently take the place of the check's own.
#[deny(clippy::missing_trait_methods)]
impl<M: Machine> Check<AnyMachine> for TypedCheck<M> {
    fn interest(&self) -> EventKinds {
        self.0.interest()
    }

    fn observe(
        &mut self,
        event: &Event<'_, AnyMachine>,
        view: View<'_, AnyMachine>,
        report: &mut Report,
    ) {
        let event = event.typed().expect("all nodes run the machine of the check");
        view.with_typed(|view| self.0.observe(&event, view, report));
    }

    fn watches_steps(&self) -> bool {
        self.0.watches_steps()
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, AnyMachine>, report: &mut Report) {
        view.with_typed(|view| self.0.after_step(process, view, report));
    }

    fn after_crashed_step(
        &mut self,
        step: CrashedStep,
        view: View<'_, AnyMachine>,
        report: &mut Report,
    ) {
        view.with_typed(|view| self.0.after_crashed_step(step, view, report));
    }

    fn finish(&mut self, view: View<'_, AnyMachine>, report: &mut Report) {
        view.with_typed(|view| self.0.finish(view, report));
    }

    fn settled(&self) -> bool {
        self.0.settled()
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.0.needs_overtime(now)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        self.0.tallies()
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        self.0.each_tally(see);
    }

    fn held_back(&self) -> Option<&Failure> {
        self.0.held_back()
    }

    fn judge_so_far(&mut self, view: View<'_, AnyMachine>, report: &mut Report) {
        view.with_typed(|view| self.0.judge_so_far(view, report));
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        self.0.counts()
    }

    fn deviation_count(&self) -> u64 {
        self.0.deviation_count()
    }

    fn wanted_roles(&self) -> Vec<String> {
        self.0.wanted_roles()
    }

    fn end_measures(&mut self, view: View<'_, AnyMachine>, report: &mut Report) {
        view.with_typed(|view| self.0.end_measures(view, report));
    }

    fn lanes(&self) -> Vec<RoleLane> {
        self.0.lanes()
    }

    fn tables(&self) -> Vec<ReportTable> {
        self.0.tables()
    }

    fn curves(&self) -> Vec<Curve> {
        self.0.curves()
    }

    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<AnyMachine>>> {
        // An erased system has no search.
        None
    }
}
