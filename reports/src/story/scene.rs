//! The state of the cluster at each time of a story: which nodes run, who has which role, and which links are cut.

use super::Story;
use super::debug_tree::with_all_fields;
use super::fault_kinds::is_instant;
use super::node_names::{Names, node_in};
use super::values::readable;
use super::words::{calm_began_ns, time};
use crate::formatting::format_length;
use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::check::{HolderTerm, RoleLane};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::chronicle::{Chronicle, Entry};
use interregnum_sim::record::trace::StepEnd;
use interregnum_sim::record::traced::TracedFault;
use interregnum_sim::scenario::ChaosKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The most nodes of a picture. More do not fit on the screen of a phone.
pub(crate) const MAX_NODES: usize = 12;
/// The most of them that are chosen because a fault has stopped them. The others show where their roles have gone.
const MAX_STOPPED_NODES: usize = 5;
/// If a failure names more nodes, they get no precedence, because they would crowd out those that faults have hit.
const MAX_INVOLVED_NODES: usize = 3;
/// The most periods of [`other_periods`]. A time line has no room for more.
const MAX_PERIODS: u64 = 500;
/// The size of all states of a story, roughly, and the most characters of one.
const MAX_STATE_BYTES: usize = 400_000;
const MAX_STATE_CHARS: usize = 600;

/// The condition of a node.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Condition {
    /// No fault has stopped or paused a process.
    Runs,
    /// Some processes are stopped or paused, and others run.
    PartlyStopped,
    /// All remaining processes are paused.
    Paused,
    /// All processes are stopped.
    Down,
}

impl Condition {
    pub(crate) const fn words(self) -> &'static str {
        match self {
            Self::Runs => "runs",
            Self::PartlyStopped => "partly stopped",
            Self::Paused => "paused",
            Self::Down => "down",
        }
    }
}

/// The changes of one node. Each lasts from its virtual time to the next one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct NodeStates {
    /// The number of the node.
    pub(crate) node: u8,
    /// Its name.
    pub(crate) name: String,
    /// The names of its site and its rack, the largest group first. It is empty if the node is in no group.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) groups: String,
    /// Its conditions. Before the first, it runs.
    pub(crate) conditions: Vec<(u64, Condition)>,
    /// The system's words for its state.
    pub(crate) descriptions: Vec<(u64, String)>,
    /// The states and timers of its processes at the moments of the story, with a line for each. Empty if they are unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) states: Vec<(u64, String)>,
}

impl NodeStates {
    pub(super) const fn new(node: NodeId, name: String) -> Self {
        Self {
            node: node.0,
            name,
            groups: String::new(),
            conditions: Vec::new(),
            descriptions: Vec::new(),
            states: Vec::new(),
        }
    }

    pub(super) fn set_condition(&mut self, at_ns: u64, condition: Condition) {
        // A condition that lasts no time is no part of the picture.
        self.conditions.pop_if(|(from_ns, _)| *from_ns == at_ns);
        if self.condition_at(at_ns) != condition {
            self.conditions.push((at_ns, condition));
        }
    }

    pub(crate) fn condition_at(&self, at_ns: u64) -> Condition {
        latest(&self.conditions, at_ns).copied().unwrap_or(Condition::Runs)
    }

    pub(crate) fn state_at(&self, at_ns: u64) -> &str {
        latest(&self.states, at_ns).map_or("", String::as_str)
    }

    pub(crate) fn description_at(&self, at_ns: u64) -> &str {
        latest(&self.descriptions, at_ns).map_or("", String::as_str)
    }
}

/// A virtual time, and the links that are cut from then on. Each is a sending and a receiving node.
pub(crate) type LinkChange = (u64, Vec<(u8, u8)>);

fn latest<T>(changes: &[(u64, T)], at_ns: u64) -> Option<&T> {
    let count = changes.partition_point(|(from_ns, _)| *from_ns <= at_ns);
    changes[..count].last().map(|(_, value)| value)
}

/// Returns each change with the time from which, and until which, it lasts.
pub(crate) fn periods<T>(changes: &[(u64, T)]) -> impl Iterator<Item = (u64, u64, &T)> {
    let ends = changes.iter().skip(1).map(|(at_ns, _)| *at_ns).chain([u64::MAX]);
    changes.iter().zip(ends).map(|((from_ns, value), to_ns)| (*from_ns, to_ns, value))
}

/// Names the timers of a process, each with the time that is left at `now_ns`.
pub(crate) fn describe_timers(process: &StepEnd, now_ns: u64) -> String {
    let mut timers = Vec::new();
    for (name, due_ns) in &process.timers {
        let name =
            if name == "()" || name.is_empty() { "its timer".to_owned() } else { readable(name) };
        timers.push(match due_ns.saturating_sub(now_ns) {
            0 => format!("{name} is due"),
            left_ns => format!("{name} is due in {}", format_length(left_ns)),
        });
    }
    if timers.is_empty() { "no timer is armed".to_owned() } else { timers.join(", ") }
}

/// Returns the lanes in which the role has moved to another node first.
pub(crate) fn moved_first<'l>(lanes: &[&'l RoleLane]) -> Vec<&'l RoleLane> {
    let stays = |lane: &&RoleLane| lane.terms.windows(2).all(|pair| pair[0].node == pair[1].node);
    let mut lanes = lanes.to_vec();
    lanes.sort_by_key(stays);
    lanes
}

/// Returns the nodes that are involved in the failure, then those that faults have hit or stopped, then those that have taken a role
/// over, then the other holders of roles, and last the idle ones.
pub(super) fn most_eventful(
    mut rest: Vec<NodeStates>,
    lanes: &[&RoleLane],
    involved: &[u8],
    hit: NodeSet,
) -> Vec<NodeStates> {
    let mut successors = NodeSet::EMPTY;
    for pair in lanes.iter().flat_map(|lane| lane.terms.windows(2)) {
        if let Some(node) = pair[1].node.filter(|node| pair[0].node != Some(*node)) {
            successors.insert(NodeId(node));
        }
    }
    rest.sort_by_key(|history| history.conditions.first().map_or(u64::MAX, |(at_ns, _)| *at_ns));
    let stopped_count = rest.iter().filter(|history| !history.conditions.is_empty()).count();
    let mut chosen = Vec::from_iter(rest.drain(..stopped_count.min(MAX_STOPPED_NODES)));
    let terms = lanes.iter().flat_map(|lane| &lane.terms);
    let holders = NodeSet::from_iter(terms.filter_map(|term| term.node).map(NodeId));
    rest.sort_by_key(|history| {
        [successors, holders].map(|nodes| !nodes.contains(NodeId(history.node)))
    });
    chosen.extend(rest);
    if hit.len() as usize <= MAX_STOPPED_NODES {
        chosen.sort_by_key(|history| !hit.contains(NodeId(history.node)));
    }
    if involved.len() <= MAX_INVOLVED_NODES {
        chosen.sort_by_key(|history| !involved.contains(&history.node));
    }
    chosen.truncate(MAX_NODES);
    chosen
}

/// Returns the names of the groups that have a node, the largest first.
pub(super) fn groups_of(chronicle: &Chronicle, node: u8) -> String {
    let mut groups =
        Vec::from_iter(chronicle.groups.iter().filter(|(_, nodes)| nodes.contains(&node)));
    groups.sort_by_key(|(_, nodes)| Reverse(nodes.len()));
    Vec::from_iter(groups.into_iter().map(|(name, _)| name.as_str())).join(", ")
}

pub(super) fn link_changes(chronicle: &Chronicle, nodes: &[NodeStates]) -> Vec<LinkChange> {
    let shown = NodeSet::from_iter(nodes.iter().map(|history| NodeId(history.node)));
    let mut changes = Vec::new();
    for (at_ns, entry) in &chronicle.entries {
        let Entry::CutLinks(unreachable) = entry else { continue };
        let mut cut = Vec::new();
        for from in shown.iter() {
            for to in unreachable[from.index()].intersection(shown).iter() {
                cut.push((from.0, to.0));
            }
        }
        changes.push((*at_ns, cut));
    }
    changes
}

/// Returns the times in which those of the faults last that neither stop a process nor cut a link.
pub(super) fn other_periods(outcome: &Outcome, faults: &[&TracedFault]) -> Vec<(u64, u64)> {
    let calm_ns = calm_began_ns(outcome).unwrap_or(outcome.virtual_ns);
    let mut periods = Vec::<(u64, u64)>::new();
    for traced in faults {
        let kind = traced.fault.chaos_kind();
        if traced.change.is_some() || kind.is_some_and(ChaosKind::disconnects_nodes) {
            continue;
        }
        let end =
            if is_instant(traced) { traced.at_ns } else { traced.ended_at_ns.unwrap_or(calm_ns) };
        match periods.last_mut() {
            Some((_, last_end)) if traced.at_ns <= *last_end + outcome.virtual_ns / MAX_PERIODS => {
                *last_end = end.max(*last_end);
            }
            _ => periods.push((traced.at_ns, end)),
        }
    }
    periods
}

impl Story {
    /// Takes the processes that are up at the times of the moments.
    pub(crate) fn set_states<'e>(
        &mut self,
        names: Names<'_>,
        snapshots: impl Iterator<Item = (u64, Vec<&'e StepEnd>)>,
    ) {
        for (at_ns, processes) in snapshots {
            let share = MAX_STATE_BYTES / self.moments.len().max(1) / processes.len().max(1);
            for history in &mut self.nodes {
                let own = processes
                    .iter()
                    .filter(|it| node_in(&it.process) == Some(NodeId(history.node)));
                let line = |end: &&StepEnd| {
                    let state =
                        with_all_fields(&end.state, share.min(MAX_STATE_CHARS), &BTreeSet::new());
                    let (name, state) =
                        (names.of_actor(&end.process), names.in_value(&state, end.clock));
                    // The distances in a state count from the time at which it was read.
                    let read_at = format!(", after its step at {}", time(end.at_ns));
                    let read_at = if end.at_ns < at_ns { &read_at } else { "" };
                    format!("{name}{read_at}: {state}; {}", describe_timers(end, end.at_ns))
                };
                let lines = Vec::from_iter(own.map(line)).join("\n");
                if history.state_at(at_ns) != lines {
                    history.states.push((at_ns, lines));
                }
            }
        }
    }

    pub(crate) fn cut_links_at(&self, at_ns: u64) -> &[(u8, u8)] {
        latest(&self.links, at_ns).map_or(&[], Vec::as_slice)
    }

    /// Returns the first `count` of the most eventful nodes, in the order of their numbers.
    pub(crate) fn shown_nodes(&self, count: usize) -> Vec<&NodeStates> {
        let mut nodes = Vec::from_iter(self.nodes.iter().take(count));
        nodes.sort_by_key(|history| history.node);
        nodes
    }

    /// Returns the names of the roles that a node has. If the system describes its nodes, only leaders count.
    pub(crate) fn roles_at<'s>(
        &'s self,
        outcome: &'s Outcome,
        node: u8,
        at_ns: u64,
    ) -> Vec<&'s str> {
        let has_descriptions = self.nodes.iter().any(|history| !history.descriptions.is_empty());
        let mut roles = Vec::new();
        for lane in self.lanes(outcome) {
            let is_held = |term: &HolderTerm| is_held_at(term, at_ns) && term.node == Some(node);
            if (lane.has_leaders() || !has_descriptions) && lane.terms.iter().any(is_held) {
                roles.push(&*lane.name);
            }
        }
        roles
    }
}

pub(crate) fn is_held_at(term: &HolderTerm, at_ns: u64) -> bool {
    term.from_ns <= at_ns && term.ended.as_ref().is_none_or(|(end_ns, _)| at_ns < *end_ns)
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_sim::cluster::clock::TrueTime;

    fn shown_after_crash_of_n14(lanes: &[&RoleLane], involved: &[u8]) -> Vec<u8> {
        let mut nodes = Vec::new();
        for node in 0..16 {
            nodes.push(NodeStates::new(NodeId(node), String::new()));
        }
        nodes[14].set_condition(1, Condition::Down);
        most_eventful(nodes, lanes, involved, NodeSet::EMPTY)
            .iter()
            .map(|history| history.node)
            .collect()
    }

    #[test]
    fn the_picture_of_a_large_cluster_has_the_nodes_of_the_failure() {
        assert_eq!(
            shown_after_crash_of_n14(&[], &[13, 15]),
            [13, 15, 14, 0, 1, 2, 3, 4, 5, 6, 7, 8]
        );
    }

    #[test]
    fn the_node_that_a_fault_has_hit_comes_first() {
        let nodes = (0..16).map(|node| NodeStates::new(NodeId(node), String::new())).collect();
        let hit = NodeSet::from_iter([NodeId(15)]);
        assert_eq!(most_eventful(nodes, &[], &[], hit)[0].node, 15);
    }

    #[test]
    fn a_failure_of_many_nodes_does_not_hide_the_crashed_one() {
        assert!(shown_after_crash_of_n14(&[], &Vec::from_iter(0..12)).contains(&14));
    }

    #[test]
    fn an_idle_node_does_not_hide_the_holder_of_a_role() {
        let mut lane = RoleLane::new("rank 0", "worked");
        lane.begin(NodeId(15), TrueTime::ZERO);
        assert_eq!(shown_after_crash_of_n14(&[&lane], &[])[..3], [14, 15, 0]);
    }
}
