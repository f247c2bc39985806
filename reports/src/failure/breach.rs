//! Explains the longest wait of a run that has broken a limit, like a stall that has come to an end.

use super::habits::Habits;
use super::suspects::Circumstances;
use crate::steps::Steps;
use crate::steps::wording::Narrator;
use crate::story::node_names::Names;
use crate::story::words::time;
use crate::story::{Breach, Story};
use interregnum_core::NodeSet;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::campaign::recording::window::Window;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Outcome;
use std::collections::BTreeSet;

/// The processes are looked at before the last of these parts of the wait, in which they are already recovering.
const PARTS_OF_WAIT: u64 = 5;
/// The steps of this time before the wait show what is usual.
const LEAD_NS: u64 = 10_000_000_000;

impl Breach {
    const fn looked_at_ns(&self) -> u64 {
        self.until_ns - (self.until_ns - self.from_ns) / PARTS_OF_WAIT
    }

    /// Returns the part of the run that [`Self::describe`] needs.
    pub(crate) fn window(&self) -> Window {
        let mut window = Window::default();
        window.from = TrueTime(self.from_ns.saturating_sub(LEAD_NS));
        window.until = Some(TrueTime(self.looked_at_ns()));
        window.snapshot_times = Vec::from_iter(window.until);
        window.stall_since = Some(TrueTime(self.from_ns));
        window
    }

    /// Says where the processes stand during the wait.
    pub(crate) fn describe(
        &self,
        story: &Story,
        outcome: &Outcome,
        trace: &FailureTrace,
        nodes: Names<'_>,
    ) -> Vec<String> {
        let at_ns = self.looked_at_ns();
        let steps = Steps::of(trace, at_ns);
        let habits = Habits::of(&steps, self.from_ns, 0);
        let circumstances = Circumstances {
            steps: &steps,
            habits: Some(&habits),
            unanswered: None,
            named: NodeSet::EMPTY,
            leaders: story.leaders_at(outcome, at_ns),
            // The story tells the faults.
            hit: Vec::new(),
            unhealed: NodeSet::EMPTY,
        };
        // The story is the main part here, so one suspect is enough.
        let mut suspects = circumstances.suspects();
        suspects.truncate(1);
        let narrator = Narrator { steps: &steps, names: BTreeSet::new(), nodes, usual_lines: None };
        let (from, until) = (time(self.from_ns), time(self.until_ns));
        let wait = match &self.role {
            Some(role) => format!("time in which `{role}` is vacant"),
            None => "outage".to_owned(),
        };
        let lines = narrator.describe_machines(&suspects, Some(&habits), NodeSet::EMPTY);
        let mut heading = format!("The longest {wait} lasts from {from} to {until}.");
        if !lines.is_empty() {
            heading += &format!(" At {}:", time(at_ns));
        }
        [heading].into_iter().chain(lines).collect()
    }
}
