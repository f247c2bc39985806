//! The ready-made timeline of a role for reports: which process had the role, and when. It judges nothing,
//! but reports these facts for the measures.

use super::progress::{Progress, RoleChange};
use super::{Check, CopyableCheck, PropertyCounts, Report, RoleLane, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKind, EventKinds};
use interregnum_core::{FingerprintHasher, Machine, ProcessId, StableHash};
use std::marker::PhantomData;

/// Follows which process has a role.
///
/// ```text
/// Box::new(RoleTimeline::new("leader", |node: &Node| node.is_leader()))
/// ```
pub struct RoleTimeline<M, F = fn(&M) -> bool> {
    lane: RoleLane,
    has_role: F,
    machine: PhantomData<fn(&M)>,
    /// The processes that have the role. A former leader may not know yet that it was replaced.
    holders: Vec<ProcessId>,
    /// An event comes before its step, so the result of that step can be seen only at the next event.
    unseen_step: Option<(ProcessId, TrueTime)>,
}

impl<M: Machine> RoleTimeline<M> {
    /// Creates the timeline of the role `name`. `has_role` returns true for a process that believes that it has the role.
    #[must_use]
    pub fn new(name: &str, has_role: fn(&M) -> bool) -> Self {
        Self::with_closure(name, has_role)
    }
}

impl<M: Machine, F: Fn(&M) -> bool> RoleTimeline<M, F> {
    /// Like [`RoleTimeline::new`], for a closure that captures values.
    #[must_use]
    pub fn with_closure(name: &str, has_role: F) -> Self {
        let lane = RoleLane::new(name, "led");
        Self { lane, has_role, machine: PhantomData, holders: Vec::new(), unseen_step: None }
    }

    fn see_last_step(&mut self, view: View<'_, M>, report: &mut Report) {
        let Some((process, at)) = self.unseen_step else { return };
        let Some(machine) = view.machine(process) else { return };
        self.unseen_step = None;
        let has_role = (self.has_role)(machine);
        if has_role == self.holders.contains(&process) {
            return;
        }
        let change = if has_role {
            self.holders.push(process);
            self.lane.begin_beside(process, at);
            RoleChange::Leads(process, None)
        } else {
            self.end_term(process, at, "gave up");
            RoleChange::Loses(process)
        };
        report.progress(at, Progress::Role(self.lane.name.clone().into(), change));
    }

    fn end_term(&mut self, process: ProcessId, at: TrueTime, why: &str) {
        if let Some(index) = self.holders.iter().position(|holder| *holder == process) {
            self.holders.remove(index);
            self.lane.end(&process.to_string(), at, why);
        }
    }
}

impl<M, F: Clone> Clone for RoleTimeline<M, F> {
    fn clone(&self) -> Self {
        Self {
            lane: self.lane.clone(),
            has_role: self.has_role.clone(),
            machine: PhantomData,
            holders: self.holders.clone(),
            unseen_step: self.unseen_step,
        }
    }
}

/// The timeline has no effect on verdicts, so it tells no states of a search apart.
impl<M, F> StableHash for RoleTimeline<M, F> {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl<M: Machine, F: Fn(&M) -> bool + Clone + Send + Sync + 'static> Check<M>
    for RoleTimeline<M, F>
{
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
            EventKind::Paused,
            EventKind::Resumed,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Some(process) = event.process() else { return };
        self.see_last_step(view, report);
        if matches!(event, Event::Crashed { .. } | Event::Halted { .. }) {
            self.unseen_step.take_if(|(stepping, _)| *stepping == process);
            self.end_term(process, view.now(), "stopped");
        } else {
            self.unseen_step = Some((process, view.now()));
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.see_last_step(view, report);
    }

    fn wanted_roles(&self) -> Vec<String> {
        vec![self.lane.name.clone()]
    }

    fn end_measures(&mut self, view: View<'_, M>, report: &mut Report) {
        self.see_last_step(view, report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn lanes(&self) -> Vec<RoleLane> {
        vec![self.lane.clone()]
    }
}
