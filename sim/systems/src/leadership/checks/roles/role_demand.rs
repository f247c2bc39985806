//! Reports which roles are wanted, so that a role which no user asks for lacks no leader. This check judges nothing.
//!
//! A wish is that of a user and not of its process. So it outlasts a crash of that process, and ends only when the process is
//! told to leave the role.

use crate::leadership::checks::evidence::members::Members;
use crate::leadership::process::Process;
use interregnum_core::leadership::{Call, RoleId};
use interregnum_sim::check::progress::{Progress, RoleChange};
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn role_progress(role: RoleId, change: RoleChange) -> Progress {
    Progress::Role(role.to_string().into(), change)
}

#[derive(Clone, Debug)]
pub(crate) struct RoleDemand {
    members: Members,
    /// The processes of members that users have asked to lead each role.
    candidates: BTreeMap<RoleId, BTreeSet<ProcessId>>,
}

/// Adds nothing, because a search has no measures.
impl StableHash for RoleDemand {
    fn fold(&self, _: &mut FingerprintHasher) {}
}

impl RoleDemand {
    pub(crate) const fn new(members: Members) -> Self {
        Self { members, candidates: BTreeMap::new() }
    }

    fn add_wish(&mut self, role: RoleId, process: ProcessId, judge: &mut Judge) {
        if !self.members.nodes.contains(process.node) {
            return;
        }
        let candidates = self.candidates.entry(role).or_default();
        if candidates.insert(process) && candidates.len() == 1 {
            judge.progress(role_progress(role, RoleChange::Wanted(true)));
        }
    }

    fn remove_wish(&mut self, role: RoleId, process: ProcessId, judge: &mut Judge) {
        let Some(candidates) = self.candidates.get_mut(&role) else { return };
        if candidates.remove(&process) && candidates.is_empty() {
            judge.progress(role_progress(role, RoleChange::Wanted(false)));
        }
    }

    fn remove_former_members(&mut self, judge: &mut Judge) {
        for (role, candidates) in self.candidates.clone() {
            for process in candidates {
                if !self.members.nodes.contains(process.node) {
                    self.remove_wish(role, process, judge);
                }
            }
        }
    }
}

impl CheckRule<Process> for RoleDemand {
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Asked, EventKind::Called, EventKind::Written]);

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        if self.members.follow(event) {
            self.remove_former_members(judge);
        }
        let (process, call, has_arrived) = match *event {
            Event::Asked { to, call: Layers::Upper(call), .. } => (to, call, false),
            Event::Called { process, call: Layers::Upper(call), .. } => (process, call, true),
            _ => return,
        };
        match *call {
            Call::Want { role, .. } | Call::WantFor { role, .. } => {
                self.add_wish(role, process, judge)
            }
            Call::Leave { role } if has_arrived => self.remove_wish(role, process, judge),
            _ => {}
        }
    }
}
