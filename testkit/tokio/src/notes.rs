//! Adds a note to the result of a run in which the simulation had to spare a program.

use crate::run;
use interregnum_core::Machine;
use interregnum_sim::prelude::{Check, Event, EventKinds, PropertyCounts, Report, View};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Note {
    LookUpInPartition,
    #[cfg(tokio_unstable)]
    UncertainPanic,
    #[cfg(tokio_unstable)]
    JobsInOrder,
}

impl Note {
    const fn text(self) -> &'static str {
        match self {
            #[cfg(tokio_unstable)]
            Self::UncertainPanic => "a panic was caught, either by the program or by tokio",
            Self::LookUpInPartition => {
                "a look-up succeeded despite a partition, because no time passes while a node repeats it without `.await`; \
                 use `tokio::net::lookup_host`"
            }
            #[cfg(tokio_unstable)]
            Self::JobsInOrder => {
                "blocking jobs could not overtake each other, because a node's own `tracing` subscriber or a feature \
                 `max_level_*` hides tokio's spans"
            }
        }
    }
}

/// A check that only reports the notes of its run.
pub(crate) struct Notes;

impl<M: Machine> Check<M> for Notes {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[])
    }

    fn observe(&mut self, _: &Event<'_, M>, _: View<'_, M>, _: &mut Report) {}

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        let Some(run) = run::current() else { return };
        for note in run.notes().iter() {
            report.note(note.text().to_owned());
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
