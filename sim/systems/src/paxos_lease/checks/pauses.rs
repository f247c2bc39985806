//! Checks the part of V10 that a failover stays fast: pauses that slowness has lengthened become short again.
//!
//! One failover says little about that, because each pause is random. So the check judges each pause, also of a node that only
//! finds the lease taken.

use crate::paxos_lease::properties::V10;
use interregnum_core::paxos_lease::Timer;
use interregnum_sim::check::CopyableCheck;
use interregnum_sim::prelude::*;

#[derive(Clone)]
pub(crate) struct PauseCheck {
    /// The longest pause of a fresh node, on its own clock.
    longest_pause: Span,
    /// The time without slowness after which each pause must be short.
    within: Span,
    /// The clock reading of each node at the beginning of its pause.
    paused_at: NodeMap<Option<(TrueTime, LocalTime)>>,
}

impl PauseCheck {
    pub(crate) fn new(node_count: u8, longest_pause: Span, within: Span) -> Self {
        Self { longest_pause, within, paused_at: NodeMap::new(node_count, |_| None) }
    }
}

/// A search has no stable periods, so this check tells none of its states apart.
impl StableHash for PauseCheck {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M: Machine<Timer = Timer>> Check<M> for PauseCheck {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fired, EventKind::Booted, EventKind::Fact])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let node = match *event {
            Event::Fired { process, timer: Timer::Attempt } => process.node,
            // A node that gets or releases the lease begins another pause.
            Event::Booted { process, .. } | Event::Fact { process, .. } => {
                self.paused_at[process.node] = None;
                return;
            }
            _ => return,
        };
        let reading = view.local_time(node);
        let Some((began_at, first_reading)) = self.paused_at[node].replace((view.now(), reading))
        else {
            return;
        };
        let pause = reading.since(first_reading);
        // A node that hears nobody cannot learn that the others are fast again.
        let reaches = |other| view.is_connected(node, other) && view.is_connected(other, node);
        if pause > self.longest_pause && view.nodes().iter().all(reaches) {
            let description = format!(
                "{node} waits {pause} between two attempts to get the lease, although nothing has been slow for {}; a fresh node \
                 waits at most {}",
                self.within, self.longest_pause
            );
            let mut failure = Failure::new(&V10, description);
            failure.nodes.insert(node);
            report.fail_if_stable_for(self.within + view.now().since(began_at), failure);
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}
