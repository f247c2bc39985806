//! Chooses the moment of a fault and its victim.
//!
//! The sort of moment is chosen first, and then one kind of event of that sort. So a rare kind gets as many faults as a
//! frequent one.

use super::Composer;
use super::fault_kinds::Impact;
use crate::plan::cluster_info::ClusterInfo;
use crate::plan::episodes::script::{AtSeam, holder_of, reached_by, when};
use crate::plan::survey::{Moment, ProgramEvent};
use crate::scenario::{
    ChaosKind, CommandKind, Fault, SYNC_SEAM, SeamSide, SeamTarget, SeamTrigger, Target, WRITE_SEAM,
};
use interregnum_core::{NodeSet, Span};

/// The gap that is assumed for frequent events if no survey has measured it.
const USUAL_GAP: Span = Span::millis(50);

#[derive(Clone)]
pub(super) struct Aim {
    /// `None` for a fault at a fixed time. Its `nodes` are those that the fault watches.
    pub(super) moment: Option<Moment>,
    pub(super) side: SeamSide,
    pub(super) nth: u32,
    pub(super) victim: Victim,
    /// The nodes that may turn out to be the victim.
    pub(super) candidates: NodeSet,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Victim {
    /// The node of the event.
    Reaching,
    /// The node to which that one has just sent data.
    Answered,
    Holder(&'static str),
    AllCandidates,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Sort {
    Time,
    Line,
    File,
    Data,
    Role,
    Command,
}

const SORTS: [(Sort, u32); 6] = [
    (Sort::Time, 22),
    (Sort::Line, 26),
    (Sort::File, 22),
    (Sort::Data, 22),
    (Sort::Role, 4),
    (Sort::Command, 4),
];

impl Sort {
    const fn of(event: &ProgramEvent) -> Self {
        match event {
            ProgramEvent::Line(_) => Self::Line,
            ProgramEvent::File { .. } => Self::File,
            ProgramEvent::Data { .. } => Self::Data,
            ProgramEvent::Role { .. } => Self::Role,
            ProgramEvent::Command { .. } => Self::Command,
        }
    }
}

impl Aim {
    pub(super) const fn at_once(victim: Victim, candidates: NodeSet) -> Self {
        Self { moment: None, side: SeamSide::After, nth: 1, victim, candidates }
    }

    /// Returns the next event of this kind, with its node as the victim.
    pub(super) fn at(moment: Moment) -> Self {
        let aim = Self::at_once(Victim::Reaching, moment.nodes);
        Self { moment: Some(moment), ..aim }
    }

    pub(super) fn expected_wait(&self) -> Span {
        self.moment.as_ref().map_or(Span::ZERO, |moment| moment.mean_gap.times(self.nth.into()))
    }

    /// Returns true if the moment is too far off for the next episode to wait for it.
    pub(super) fn is_rare(&self, timeout: Span) -> bool {
        self.expected_wait() > timeout.times(2)
    }

    pub(super) fn event(&self) -> Option<&ProgramEvent> {
        Some(&self.moment.as_ref()?.event)
    }
}

/// Returns the moments that the survey has seen, or else those that most servers have. Then come those of commands.
pub(super) fn all_moments(cluster: &ClusterInfo<'_>, groups: &[NodeSet]) -> Vec<Moment> {
    let mut moments = cluster.survey.moments.clone();
    if moments.is_empty() {
        for &nodes in groups {
            for seam in [SYNC_SEAM, WRITE_SEAM] {
                let event = ProgramEvent::File { seam, pattern: None };
                moments.push(Moment::assumed(event, nodes, USUAL_GAP));
            }
            let event = ProgramEvent::Data { receivers: "all" };
            moments.push(Moment::assumed(event, nodes, USUAL_GAP));
        }
    }
    let everywhere = NodeSet::first(cluster.node_count);
    for &name in &cluster.commands {
        let kind = CommandKind::of(name);
        if kind.is_driver() || kind == CommandKind::Anytime {
            let gap = cluster.chaos_length.mul_div_floor(cluster.commands.len() as u64, 32);
            for begins in [true, false] {
                let event = ProgramEvent::Command { name, begins };
                moments.push(Moment::assumed(event, everywhere, gap));
            }
        }
    }
    moments
}

impl Composer<'_> {
    /// If `must_begin` is true, the moment is not a rare one.
    pub(super) fn random_aim(&mut self, must_begin: bool) -> Aim {
        let mut group = self.random_group();
        if let Some(sole_victims) = self.sole_victims
            && self.script.percent(60)
        {
            group = self.group_of(sole_victims);
        }
        let mut aim = match self.random_moment(group, must_begin) {
            Some(moment) => self.aim_at_event(moment, group),
            None => self.aim_at_time(group),
        };
        if let Some(sole_victims) = self.sole_victims {
            self.limit_to(sole_victims, &mut aim);
        }
        aim
    }

    /// Returns `None` for a fixed time.
    fn random_moment(&mut self, group: NodeSet, must_begin: bool) -> Option<Moment> {
        let sort = self.script.weighted(&SORTS)?;
        let mut choices = Vec::new();
        for moment in &self.moments {
            if Sort::of(&moment.event) == sort
                && !moment.nodes.intersection(group).is_empty()
                && !moment.needs_restart
                && (!must_begin || moment.mean_gap <= self.timeout)
            {
                choices.push(moment);
            }
        }
        self.script.rng.choose(&choices).map(|moment| (*moment).clone())
    }

    fn aim_at_time(&mut self, group: NodeSet) -> Aim {
        let cluster = self.script.cluster;
        let clients = cluster.named_kinds.iter().find(|kind| kind.is_client);
        match (self.script.up_to(100), self.role_in(group), clients) {
            (1..=40, Some(role), _) => Aim::at_once(Victim::Holder(role), group),
            (41..=50, ..) => Aim::at_once(Victim::AllCandidates, group),
            (51..=54, ..) => Aim::at_once(Victim::AllCandidates, cluster.servers),
            (choice @ 55..=80, _, Some(clients)) if choice <= 60 || !cluster.may_spare_clients => {
                Aim::at_once(Victim::AllCandidates, self.one_node_of(clients.nodes))
            }
            _ => Aim::at_once(Victim::AllCandidates, self.one_node_of(group)),
        }
    }

    fn aim_at_event(&mut self, mut moment: Moment, group: NodeSet) -> Aim {
        let is_frequent = moment.mean_gap <= self.timeout;
        if is_frequent && moment.is_on_each_node {
            // Later faults of the episode then know the node.
            moment.nodes = self.one_node_of(moment.nodes);
        }
        let sort = Sort::of(&moment.event);
        let receivers = self.receivers_at(&moment);
        let mut aim = Aim::at(moment);
        aim.side = self.random_side(&aim);
        aim.nth = if is_frequent { self.script.up_to(3) } else { self.script.one_of([1, 1, 2]) };
        let answered_percent = match sort {
            Sort::Data => 45,
            Sort::Line => 20,
            Sort::Time | Sort::File | Sort::Role | Sort::Command => 0,
        };
        if self.script.percent(answered_percent) && !receivers.is_empty() {
            aim.victim = Victim::Answered;
            aim.candidates = receivers;
        } else if sort == Sort::Command || self.script.percent(20) {
            let other_group = if sort == Sort::Command { group } else { self.random_group() };
            let other = self.aim_at_time(other_group);
            aim.victim = other.victim;
            aim.candidates = other.candidates;
        }
        aim
    }

    /// Before a sync, the data can still be lost. Before a reply, the caller does not know that its request has had its effect.
    pub(super) fn random_side(&mut self, aim: &Aim) -> SeamSide {
        let before_percent = match aim.event() {
            Some(ProgramEvent::File { seam: SYNC_SEAM, .. } | ProgramEvent::Data { .. }) => 60,
            Some(ProgramEvent::File { .. }) => 25,
            Some(
                ProgramEvent::Line(_) | ProgramEvent::Role { .. } | ProgramEvent::Command { .. },
            )
            | None => 0,
        };
        if self.script.percent(before_percent) { SeamSide::Before } else { SeamSide::After }
    }

    fn limit_to(&mut self, sole_victims: NodeSet, aim: &mut Aim) {
        if aim.candidates.difference(sole_victims).is_empty() {
            return;
        }
        let own = aim.candidates.intersection(sole_victims);
        if let Some(moment) = &mut aim.moment
            && aim.victim == Victim::Reaching
            && !own.is_empty()
        {
            moment.nodes = own;
            aim.candidates = own;
        } else {
            aim.victim = Victim::AllCandidates;
            aim.candidates = self.one_node_of(sole_victims);
        }
    }

    /// Returns the nodes to which a server may have sent its last data at this moment.
    fn receivers_at(&self, moment: &Moment) -> NodeSet {
        let cluster = self.script.cluster;
        let is_data = Sort::of(&moment.event) == Sort::Data;
        let mut nodes = NodeSet::EMPTY;
        for other in &self.moments {
            if let ProgramEvent::Data { receivers } = other.event
                && !other.nodes.intersection(moment.nodes).is_empty()
                && (!is_data || other.event == moment.event)
            {
                let kind = cluster.named_kinds.iter().find(|kind| kind.name == receivers);
                nodes = nodes.union(kind.map_or(NodeSet::first(cluster.node_count), |it| it.nodes));
            }
        }
        nodes
    }

    pub(super) fn group_of(&self, nodes: NodeSet) -> NodeSet {
        let group = self.groups.iter().find(|group| !group.intersection(nodes).is_empty());
        group.copied().unwrap_or(nodes)
    }

    /// Returns a role that passes between the nodes of this kind.
    pub(super) fn role_in(&mut self, group: NodeSet) -> Option<&'static str> {
        let mut roles = Vec::new();
        for moment in &self.moments {
            if let ProgramEvent::Role { name, .. } = moment.event
                && moment.nodes == group
            {
                roles.push(name);
            }
        }
        self.script.rng.choose(&roles).copied()
    }

    /// Returns a fault of this kind with its target and its seam.
    pub(super) fn fault_at(&mut self, aim: &Aim, kind: ChaosKind) -> Fault {
        let impact = Impact::of(kind);
        // Only such a fault begins exactly at the seam. Others begin when the step is over.
        let interrupts = aim.victim == Victim::Reaching && impact.interrupts_step();
        let target = match aim.victim {
            Victim::Reaching if !interrupts && aim.candidates.len() > 1 => SeamTarget::Node.into(),
            Victim::Reaching | Victim::AllCandidates => target_of(aim.candidates),
            Victim::Answered => SeamTarget::Peer.into(),
            Victim::Holder(role) => holder_of(role),
        };
        let mut fault = self.fault_of(kind, target);
        let Some(moment) = &aim.moment else { return fault };
        // The next operation after these changes is mostly the sync of a folder.
        let hits_other_files = impact == Impact::Disk
            && matches!(
                moment.event,
                ProgramEvent::File { seam: SeamTrigger::RENAME | SeamTrigger::REMOVE, .. }
            );
        if let ProgramEvent::File { pattern: Some(pattern), .. } = &moment.event
            && impact.can_name_files()
            && !hits_other_files
        {
            fault = fault.on_files(pattern);
        }
        // Other faults may hold the event up.
        let mut within = aim.expected_wait().times(4).max(self.timeout.times(4));
        if aim.is_rare(self.timeout) {
            within = self.script.cluster.chaos_length;
        }
        let seam = &seam_of(&moment.event);
        fault = when(fault, AtSeam { side: aim.side, seam }, aim.nth, within);
        if interrupts { fault } else { reached_by(fault, target_of(moment.nodes)) }
    }
}

pub(super) fn target_of(nodes: NodeSet) -> Target {
    match Vec::from_iter(nodes.iter().map(|node| node.0)) {
        numbers if numbers.len() == 1 => numbers[0].into(),
        numbers => Target::Nodes(numbers),
    }
}

fn seam_of(event: &ProgramEvent) -> String {
    match *event {
        ProgramEvent::Line(ref text) => SeamTrigger::print_of(text),
        ProgramEvent::File { seam, .. } => seam.to_owned(),
        ProgramEvent::Data { receivers } => SeamTrigger::send_to(receivers),
        ProgramEvent::Role { name, begins: true } => SeamTrigger::role_begins(name),
        ProgramEvent::Role { name, begins: false } => SeamTrigger::role_ends(name),
        ProgramEvent::Command { name, begins: true } => SeamTrigger::command_begins(name),
        ProgramEvent::Command { name, begins: false } => SeamTrigger::command_ends(name),
    }
}
