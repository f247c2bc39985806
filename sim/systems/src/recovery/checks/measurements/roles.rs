//! Follows the leaders of the director's role and of the further roles, for lanes and for the measures. These checks judge
//! nothing.

use crate::recovery::clients::DIRECTOR_ROLE;
use crate::recovery::process::Process;
use interregnum_core::leadership::RoleName;
use interregnum_core::recovery::MANAGER;
use interregnum_sim::check::RoleLane;
use interregnum_sim::check::progress::{Progress, RoleChange};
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

fn all_roles(further_roles: &[RoleName]) -> impl Iterator<Item = RoleName> {
    RoleName::new(DIRECTOR_ROLE).into_iter().chain(further_roles.iter().copied())
}

impl RoleLeaders {
    pub(crate) fn new(further_roles: &[RoleName]) -> Self {
        let role =
            |name: RoleName| Role { name, lane: RoleLane::new(name.as_str(), "led"), leader: None };
        Self { roles: all_roles(further_roles).map(role).collect(), separation_count: 0 }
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
                (former, Some(node)) if former != leader => role.lane.begin(node, view.now()),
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

/// The nodes that claim each role. It looks at a service after each of its steps, so that its times are exact.
#[derive(Debug)]
pub(crate) struct RoleClaims(Vec<(RoleName, NodeSet)>);

impl RoleClaims {
    pub(crate) fn new(further_roles: &[RoleName]) -> Self {
        Self(all_roles(further_roles).map(|name| (name, NodeSet::EMPTY)).collect())
    }
}

impl Check<Process> for RoleClaims {
    fn interest(&self) -> EventKinds {
        EventKinds::default()
    }

    fn observe(&mut self, _: &Event<'_, Process>, _: View<'_, Process>, _: &mut Report) {}

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, Process>, report: &mut Report) {
        let Some(service) = view.machine(process).filter(|_| process.part == MANAGER) else {
            return;
        };
        let node = process.node;
        for (name, nodes) in &mut self.0 {
            let change = match service.term_in(*name, view.local_time(node)) {
                Some(_) if nodes.insert(node) => RoleChange::Leads(process, None),
                None if nodes.remove(node) => RoleChange::Loses(process),
                _ => continue,
            };
            report.progress(view.now(), Progress::Role(name.as_str().to_owned().into(), change));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn wanted_roles(&self) -> Vec<String> {
        self.0.iter().map(|(name, _)| name.as_str().to_owned()).collect()
    }
}
