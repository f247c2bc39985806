//! Finds services that restart while nothing else is disturbed. The sessions of their nodes must continue.

use super::healthy_nodes::{HealthyNodes, find_healthy};
use crate::leadership::process::Process;
use interregnum_core::leadership::SERVICE;
use interregnum_sim::prelude::*;

/// The last undisturbed restart of a service.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ServiceRestarts {
    /// The duration of a session.
    session: Span,
    /// Nothing may have changed for this long before the service stops.
    quiet_time: Span,
    last_change_at: TrueTime,
    /// The node whose service has stopped last, and the time. `None` if anything else has changed since.
    stopped: Option<(NodeId, TrueTime)>,
}

/// A service must restart within this part of a session.
const MAX_DOWNTIME: (u64, u64) = (1, 8);

impl ServiceRestarts {
    pub(crate) const fn new(session: Span, quiet_time: Span) -> Self {
        Self { session, quiet_time, last_change_at: TrueTime::ZERO, stopped: None }
    }

    /// Handles the begin or end of a fault, and the stop or start of a process.
    pub(crate) fn on_change(
        &mut self,
        event: &Event<'_, Process>,
        healthy: &HealthyNodes,
        view: View<'_, Process>,
    ) {
        let now = view.now();
        match event {
            // The stop and the start of the process follow as events of their own.
            Event::FaultBegan { kind: "crash", .. } | Event::FaultEnded { kind: "crash", .. } => {
                return;
            }
            Event::Crashed { process, .. } if process.part == SERVICE => {
                let members = healthy.members.nodes;
                let has_all_others = find_healthy(members, view).len() + 1 == members.len();
                let was_undisturbed = healthy.is_steady
                    && has_all_others
                    && now.since(self.last_change_at) >= self.quiet_time;
                self.stopped = was_undisturbed.then_some((process.node, now));
            }
            Event::Booted { process, .. } if process.part == SERVICE => {
                let max_downtime = self.session.mul_div_floor(MAX_DOWNTIME.0, MAX_DOWNTIME.1);
                self.stopped = self
                    .stopped
                    .filter(|(node, at)| *node == process.node && now.since(*at) <= max_downtime);
            }
            _ => self.stopped = None,
        }
        self.last_change_at = view.disks_late_until();
    }

    /// Returns true if the service of this node was the last one to restart, and nothing else has changed since.
    pub(crate) fn is_only_change(&self, node: NodeId) -> bool {
        self.stopped.is_some_and(|(stopped, _)| stopped == node)
    }
}
