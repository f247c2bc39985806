//! Checks FS25: only the elected director forms epochs.
//!
//! The evidence is the table of each service whose proxy reports.

use crate::recovery::checks::evidence::sent_notice;
use crate::recovery::process::Process;
use crate::recovery::properties::FS25;
use interregnum_core::recovery::{Epoch, Notice};
use interregnum_sim::prelude::*;

#[derive(Clone, Debug, Default)]
pub(crate) struct DirectorCheck {
    /// The latest epoch that any service knows.
    epoch: Epoch,
    /// The latest term in which an epoch was formed.
    term: u64,
}

impl DirectorCheck {
    /// Judges the table of this service if it contains a new epoch.
    fn find_mistake(
        &mut self,
        service: ProcessId,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) -> Option<String> {
        let table = view.machine(service)?.table()?;
        if table.current() <= self.epoch {
            return None;
        }
        self.epoch = table.current();
        judge.exercised(&FS25);
        let term = table.formed_in_term;
        let last_term = self.term;
        self.term = term.max(last_term);
        if term == 0 {
            return Some(format!("{} was formed by a service that was not elected", self.epoch));
        }
        (term < last_term).then(|| {
            format!(
                "{} was formed in term {term}, but the director of term {last_term} has formed an epoch before",
                self.epoch
            )
        })
    }
}

impl CheckRule<Process> for DirectorCheck {
    const PROPERTIES: &[Property] = &[FS25];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Notified]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        if let Some((from, Notice::Report(_))) = sent_notice(event)
            && let Some(summary) = self.find_mistake(ProcessId::main(from.node), view, judge)
        {
            let why = format!("the service of {} knows this epoch", from.node);
            judge.fail(Failure::new(&FS25, summary).because(view.now(), from.node, why));
        }
    }
}
