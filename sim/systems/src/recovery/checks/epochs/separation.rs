//! Checks FL4: once all nodes are back, the two copies of each checkpoint are in different groups again.
//!
//! The evidence is the members of each epoch according to durable records, and `cluster.groups`. The check judges only disjoint
//! groups, for which a sum shows if a separation is possible.

use super::demotions::Demotions;
use crate::recovery::checks::evidence::completed_step;
use crate::recovery::process::Process;
use crate::recovery::properties::FL4;
use crate::recovery::settings::all_groups;
use interregnum_core::recovery::{MANAGER, Rank, Record, Roster, holders};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use std::collections::BTreeSet;

/// Returns the sets of nodes that may fail together. A site with most of the nodes would hide its racks, and is left out.
pub(crate) fn groups_of(scenario: &Scenario) -> Vec<NodeSet> {
    let all = all_groups(scenario);
    let is_site = |group: &NodeSet| {
        group.len() * 2 > scenario.cluster.nodes.into()
            && all.iter().any(|inner| inner != group && inner.is_subset(*group))
    };
    all.iter().copied().filter(|group| !is_site(group)).collect()
}

/// Returns a rank whose checkpoints have both copies in one group.
fn rank_within_group(roster: &Roster, groups: &[NodeSet]) -> Option<Rank> {
    let nodes = Vec::from_iter(roster.ranks.iter().map(|member| member.node));
    Rank::all(nodes.len())
        .find(|rank| groups.iter().any(|group| holders(&nodes, *rank).is_subset(*group)))
}

/// Returns true if two copies are in one group, and one of these nodes is outside that group and has no rank.
pub(crate) fn may_improve(roster: &Roster, groups: &[NodeSet], nodes: NodeSet) -> bool {
    let spares = nodes.difference(roster.working_nodes());
    groups
        .iter()
        .any(|group| !spares.is_subset(*group) && rank_within_group(roster, &[*group]).is_some())
}

/// Returns true if the groups are disjoint, and the ranks can be spread so that none has more than half of them.
pub(crate) fn is_possible(groups: &[NodeSet], node_count: u32, rank_count: u32) -> bool {
    let mut grouped = NodeSet::EMPTY;
    let mut places = 0;
    for group in groups {
        if !grouped.intersection(*group).is_empty() {
            return false;
        }
        grouped = grouped.union(*group);
        places += group.len().min(rank_count / 2);
    }
    !groups.is_empty() && places + node_count - grouped.len() >= rank_count
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SeparationCheck {
    groups: Vec<NodeSet>,
    demotions: Demotions,
    /// A rank of the latest epoch with both copies in one group.
    endangered: Option<Rank>,
    faults: BTreeSet<u32>,
    /// True once data is lost, or the calm phase has begun. Some nodes may then stay unusable.
    is_over: bool,
    /// The time of the first step of the latest epoch since all nodes are healthy, if it has an endangered rank.
    waits_since: Option<TrueTime>,
}

impl SeparationCheck {
    pub(crate) fn new(groups: Vec<NodeSet>, demotions: Demotions) -> Self {
        Self { groups, demotions, ..Self::default() }
    }

    fn on_roster(&mut self, roster: &Roster, judge: &mut Judge) {
        self.endangered = rank_within_group(roster, &self.groups);
        if let Some(since) = self.waits_since.take()
            && self.endangered.is_none()
        {
            judge.exercised(&FL4);
            judge.counts(&FL4).took = Some(judge.now().since(since));
        }
    }

    fn on_step(&mut self, view: View<'_, Process>, judge: &mut Judge) {
        let Some(rank) = self.endangered else { return };
        // FL2 judges a job that has shrunk.
        let is_shrunk = (self.demotions.latest.working_nodes().len() as usize)
            < self.demotions.latest.ranks.len();
        let is_up = |node| view.is_up(ProcessId::main(node));
        if self.is_over || is_shrunk || !self.faults.is_empty() || !view.nodes().iter().all(is_up) {
            return;
        }
        let now = view.now();
        let waited = now.since(*self.waits_since.get_or_insert(now));
        let bound = self.demotions.bound(view.nodes());
        judge.counts(&FL4).bound = Some(bound);
        if waited > bound {
            judge.exercised(&FL4);
            let nodes =
                Vec::from_iter(self.demotions.latest.ranks.iter().map(|member| member.node));
            let summary = format!(
                "all nodes are healthy, but for {waited} both copies of the checkpoints of rank {} have been in one group, on \
                 {}; the bound is {bound}",
                rank.0,
                holders(&nodes, rank)
            );
            judge.fail(Failure::new(&FL4, summary));
        }
    }
}

impl CheckRule<Process> for SeparationCheck {
    const PROPERTIES: &[Property] = &[FL4];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Booted, Calm, Damaged, Durable, FaultBegan, FaultEnded, Notified, Replaced,
        ])
    };

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::Calm { .. } | Event::Damaged { .. } | Event::Replaced { .. } => {
                self.is_over = true
            }
            Event::FaultBegan { index, .. } => {
                self.faults.insert(index);
                self.waits_since = None;
            }
            Event::FaultEnded { index, .. } => _ = self.faults.remove(&index),
            Event::Booted { process, .. } if process.part == MANAGER => self.waits_since = None,
            Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. }
                if roster.epoch > self.demotions.latest.epoch =>
            {
                self.demotions.on_roster(roster, view);
                self.on_roster(roster, judge);
            }
            _ => {
                if completed_step(event).is_some_and(|it| it.epoch == self.demotions.latest.epoch) {
                    self.on_step(view, judge);
                }
            }
        }
    }
}
