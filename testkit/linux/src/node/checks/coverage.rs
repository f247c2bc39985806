//! Makes a run without a workload inconclusive if it has only kept its programs running.

use crate::node::life::machine::Process;
use interregnum_sim::prelude::{CheckRule, Event, EventKinds, Judge, Property, View};
use std::cell::Cell;

thread_local! {
    /// Each run has a thread of its own.
    static IS_CHECKED: Cell<bool> = const { Cell::new(false) };
}

/// Says that a command, an assertion or a check of lines has been put to the test.
pub(crate) fn note_own_check() {
    IS_CHECKED.set(true);
}

pub(crate) struct SomeCheck;

impl CheckRule<Process> for SomeCheck {
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds = EventKinds::of(&[]);

    fn observe(&mut self, _: &Event<'_, Process>, _: View<'_, Process>, _: &mut Judge) {}

    fn finish(&mut self, _: View<'_, Process>, judge: &mut Judge) {
        if !IS_CHECKED.get() {
            judge.untested(
                "nothing checks the servers; that needs a `client`, a command that runs during or after the faults, a `unique` role, or printed lines for `never_prints`".to_owned(),
            );
        }
    }
}
