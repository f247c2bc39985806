//! Lists the times in which the job could not go on without certain nodes. This check judges nothing.

use super::recoveries::to_millis;
use crate::recovery::faults::needed_nodes::{Shortage, find_shortage};
use crate::recovery::process::Process;
use crate::recovery::settings::RecoverySettings;
use interregnum_sim::check::ReportTable;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;

/// The number of waits that are kept. Older ones are dropped.
const MAX_WAITS: usize = 200;

#[derive(Debug)]
pub(crate) struct WaitsForNodes {
    settings: RecoverySettings,
    scenario: Scenario,
    /// The time between two looks at the cluster. It is the time without heartbeats after which a node counts as dead.
    interval: Span,
    last_look: TrueTime,
    /// The waits, each with the times of its first and its last look.
    waits: Vec<(Shortage, TrueTime, TrueTime)>,
    omitted_count: u64,
}

impl WaitsForNodes {
    pub(crate) fn new(settings: &RecoverySettings, scenario: &Scenario) -> Self {
        Self {
            settings: settings.clone(),
            scenario: scenario.clone(),
            interval: settings.core_settings(scenario).suspect,
            last_look: TrueTime::ZERO,
            waits: Vec::new(),
            omitted_count: 0,
        }
    }
}

impl Check<Process> for WaitsForNodes {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fired, EventKind::Asked])
    }

    fn observe(&mut self, _: &Event<'_, Process>, view: View<'_, Process>, report: &mut Report) {
        let now = view.now();
        if now.since(self.last_look) < self.interval {
            return;
        }
        let previous_look = std::mem::replace(&mut self.last_look, now);
        let Some(shortage) = find_shortage(&self.settings, &self.scenario, view) else { return };
        if let Some((last, from, until)) = self.waits.last_mut()
            && (*last, *until) == (shortage, previous_look)
        {
            if from == until {
                let words = format!("the job waits for {}: {}", shortage.nodes, shortage.cause);
                report.highlight(None, HighlightKind::Fell, words);
            }
            *until = now;
            return;
        }
        // A shortage that only one look has seen was over before the services could notice it.
        self.waits.pop_if(|(_, from, until)| from == until);
        if self.waits.len() == MAX_WAITS {
            self.waits.remove(0);
            self.omitted_count += 1;
        }
        self.waits.push((shortage, now, now));
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn tables(&self) -> Vec<ReportTable> {
        let mut rows = Vec::new();
        for (shortage, from, until) in self.waits.iter().filter(|(_, from, until)| from < until) {
            let [from, until] = [from, until].map(|at| to_millis(at.since(TrueTime::ZERO)));
            rows.push(vec![from, until, shortage.nodes.to_string(), shortage.cause.to_string()]);
        }
        if rows.is_empty() {
            return Vec::new();
        }
        vec![ReportTable {
            title: "The job waited for nodes".to_owned(),
            columns: ["From", "Until", "Nodes", "Why"].map(str::to_owned).into(),
            rows,
            left_out: self.omitted_count,
        }]
    }
}
