//! The ready-made timeline of a role for reports: which process had the role, and when. It judges nothing.

use super::{Check, CopyableCheck, PropertyCounts, Report, RoleLane, View};
use crate::cluster::event::{Event, EventKind, EventKinds};
use interregnum_core::{FingerprintHasher, Machine, ProcessId, StableHash};

/// Follows which process has a role.
///
/// ```text
/// Box::new(RoleTimeline::new("leader", |node: &Node| node.is_leader()))
/// ```
#[derive(Debug)]
pub struct RoleTimeline<M> {
    lane: RoleLane,
    has_role: fn(&M) -> bool,
    /// The processes that have the role. A former leader may not know yet that it was replaced.
    holders: Vec<ProcessId>,
}

impl<M: Machine> RoleTimeline<M> {
    /// Creates the timeline of the role `name`. `has_role` returns true for a process that believes that it has the role.
    #[must_use]
    pub fn new(name: &str, has_role: fn(&M) -> bool) -> Self {
        Self { lane: RoleLane::new(name, "led"), has_role, holders: Vec::new() }
    }
}

impl<M> Clone for RoleTimeline<M> {
    fn clone(&self) -> Self {
        let Self { lane, has_role, holders } = self;
        Self { lane: lane.clone(), has_role: *has_role, holders: holders.clone() }
    }
}

/// The timeline has no effect on verdicts, so it tells no states of a search apart.
impl<M> StableHash for RoleTimeline<M> {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M: Machine> Check<M> for RoleTimeline<M> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(self)
    }

    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Delivered,
            EventKind::Fired,
            EventKind::DiskDone,
            EventKind::Called,
            EventKind::Crashed,
            EventKind::Halted,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, _: &mut Report) {
        let Some(process) = event.process() else { return };
        let has_stopped = matches!(event, Event::Crashed { .. } | Event::Halted { .. });
        // During a step, no machine can be seen.
        let has_role = match view.machine(process) {
            _ if has_stopped => false,
            Some(machine) => (self.has_role)(machine),
            None => return,
        };
        let known = self.holders.iter().position(|holder| *holder == process);
        match (known, has_role) {
            (None, true) => {
                self.holders.push(process);
                self.lane.begin_beside(process.to_string(), view.now());
            }
            (Some(index), false) => {
                self.holders.remove(index);
                let why = if has_stopped { "stopped" } else { "gave up" };
                self.lane.end(&process.to_string(), view.now(), why);
            }
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn lanes(&self) -> Vec<RoleLane> {
        vec![self.lane.clone()]
    }
}
