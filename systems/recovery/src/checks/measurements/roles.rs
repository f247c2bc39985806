//! Shows the leaders of the director's role and of the further roles. This check judges nothing.

use crate::clients::DIRECTOR_ROLE;
use crate::process::Process;
use interregnum_core::leadership::RoleName;
use interregnum_core::recovery::MANAGER;
use interregnum_sim::check::RoleLane;
use interregnum_sim::prelude::*;

/// The count of the times that a further role and the director's role came to have different leaders.
pub(crate) const SEPARATE_LEADERS: &str = "separate_leaders";

#[derive(Clone, Debug)]
pub(crate) struct RoleLeaders {
    /// The director's role comes first.
    roles: Vec<Role>,
    separation_count: u64,
}

#[derive(Clone, Debug)]
struct Role {
    name: RoleName,
    lane: RoleLane,
    leader: Option<NodeId>,
}

impl RoleLeaders {
    pub(crate) fn new(further_roles: &[RoleName]) -> Self {
        let names = RoleName::new(DIRECTOR_ROLE).into_iter().chain(further_roles.iter().copied());
        let role =
            |name: RoleName| Role { name, lane: RoleLane::new(name.as_str(), "led"), leader: None };
        Self { roles: names.map(role).collect(), separation_count: 0 }
    }

    fn are_separate(&self) -> bool {
        let mut leaders = self.roles.iter().map(|role| role.leader);
        let director = leaders.next().flatten();
        director.is_some() && leaders.flatten().any(|leader| Some(leader) != director)
    }
}

impl CheckRule<Process> for RoleLeaders {
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Fired]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, _: &mut Judge) {
        if event.process().is_none_or(|process| process.part != MANAGER) {
            return;
        }
        let were_separate = self.are_separate();
        for role in &mut self.roles {
            let leader = view.nodes().iter().find(|node| {
                let service = view.machine(ProcessId::main(*node));
                service.is_some_and(|it| it.term_in(role.name, view.local_time(*node)).is_some())
            });
            match (role.leader, leader) {
                (former, Some(node)) if former != leader => {
                    role.lane.begin(node.to_string(), view.now())
                }
                (Some(former), None) => role.lane.end(&former.to_string(), view.now(), "ended"),
                _ => {}
            }
            role.leader = leader;
        }
        self.separation_count += u64::from(!were_separate && self.are_separate());
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![(SEPARATE_LEADERS, self.separation_count)]
    }

    fn lanes(&self) -> Vec<RoleLane> {
        self.roles.iter().map(|role| role.lane.clone()).collect()
    }
}
