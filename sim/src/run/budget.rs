//! The budget of events of a run, which ends a storm of events or a loop.
//!
//! A long scenario plainly needs more than the default. So unless the scenario sets `max_events`, the budget is renewed for as long
//! as simulated time passes at an ordinary pace, up to a total.

use super::Run;
use crate::system::System;

/// The most events of a node in a simulated second that count as ordinary. A busy node of a built-in system has a few thousand.
const MAX_ORDINARY_RATE: u64 = 10_000;

/// The most events of a run whose scenario does not ask for them. They take about a quarter of an hour.
pub(crate) const MAX_UNASKED_EVENTS: u64 = 2_000_000_000;

/// The events after which a run counts as long. They take a few seconds.
const LONG_RUN_EVENTS: u64 = 5_000_000;

impl<S: System> Run<'_, S> {
    pub(super) fn report_progress(&self) {
        let events =
            self.earlier_events + self.setup.scenario.max_events.saturating_sub(self.events_left);
        let now = self.timeline.time();
        if events >= LONG_RUN_EVENTS && now < self.plan.calm_at {
            self.monitor.see_long_run(now, self.plan.calm_at);
        }
    }

    /// Renews the spent budget. Returns false if the run must end.
    #[cold]
    pub(super) fn renew_budget(&mut self) -> bool {
        let scenario = self.setup.scenario;
        let now = self.timeline.time();
        let millis = now.since(self.budget_since).as_nanos() / 1_000_000;
        let ordinary =
            millis.saturating_mul(MAX_ORDINARY_RATE / 1_000 * u64::from(scenario.cluster.nodes));
        let spent = self.earlier_events + scenario.max_events;
        if !scenario.has_default_budget()
            || ordinary < scenario.max_events
            || spent >= MAX_UNASKED_EVENTS
        {
            return false;
        }
        self.earlier_events = spent;
        self.budget_since = now;
        self.events_left = scenario.max_events;
        true
    }
}
