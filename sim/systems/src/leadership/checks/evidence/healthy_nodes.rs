//! Finds the nodes that nothing disturbs, so that their clients must be served while faults last.

use super::members::Members;
use crate::leadership::process::Process;
use interregnum_core::leadership::SERVICE;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;

/// The events that may change which nodes are healthy.
pub(crate) const CHANGES: EventKinds = EventKinds::of(&[
    EventKind::FaultBegan,
    EventKind::FaultEnded,
    EventKind::Crashed,
    EventKind::Halted,
    EventKind::Booted,
    EventKind::Paused,
    EventKind::Resumed,
    EventKind::Calm,
    EventKind::Written,
]);

/// The healthy nodes, and the time since which they are healthy.
///
/// A member is healthy if its service runs and can exchange messages with a majority. One link between two healthy nodes
/// may be cut, because the others pass on what cannot be sent over it.
#[derive(Clone, Debug, Default)]
pub(crate) struct HealthyNodes {
    pub(crate) members: Members,
    /// True if the network loses few messages, and no fault with varying effects is active.
    pub(crate) is_steady: bool,
    /// The time of the last change, or the end of a sync that outlasts its fault. In the calm phase, this is its beginning.
    unchanged_since: TrueTime,
    /// The healed nodes. `None` before the calm phase.
    pub(crate) healed: Option<NodeSet>,
    /// The healthy nodes. `None` if this was not computed since the last change.
    nodes: Option<NodeSet>,
}

impl HealthyNodes {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        Self { members: Members::new(scenario.founders()), ..Self::default() }
    }

    /// Handles one of the [`CHANGES`]. Returns false if it has changed nothing.
    pub(crate) fn follow(&mut self, event: &Event<'_, Process>, view: View<'_, Process>) -> bool {
        match event {
            Event::Written { .. } if !self.members.follow(event) => return false,
            Event::Calm { healed } => {
                self.healed = Some(*healed);
                self.unchanged_since = view.now();
            }
            _ => {}
        }
        self.is_steady = view.is_steady();
        self.nodes = None;
        if self.healed.is_none() {
            self.unchanged_since = view.disks_late_until();
        }
        true
    }

    /// Returns the time at which the healthy nodes will have been undisturbed for `recovery_bound`, if nothing changes.
    /// Returns `None` while they are disturbed.
    pub(crate) fn recovers_at(&self, recovery_bound: Span) -> Option<TrueTime> {
        self.is_steady.then(|| self.unchanged_since.after(recovery_bound))
    }

    /// Returns the time since which the healthy nodes have been undisturbed for `recovery_bound`, if they have.
    pub(crate) fn recovered_at(&self, recovery_bound: Span, now: TrueTime) -> Option<TrueTime> {
        self.recovers_at(recovery_bound).filter(|recovered_at| now > *recovered_at)
    }

    /// Returns the healthy nodes.
    pub(crate) fn nodes(&mut self, view: View<'_, Process>) -> NodeSet {
        let healed = self.healed;
        *self.nodes.get_or_insert_with(|| {
            let nodes = find_healthy(self.members.nodes, view);
            healed.map_or(nodes, |healed| nodes.intersection(healed))
        })
    }
}

/// Returns the members whose services run, and which are connected to a majority. Returns no nodes if more than one link
/// between them is cut, or cut in one direction.
pub(crate) fn find_healthy(members: NodeSet, view: View<'_, Process>) -> NodeSet {
    let runs = |node: &NodeId| {
        let service = ProcessId { node: *node, part: SERVICE };
        view.is_up(service) && !view.is_stopped(service)
    };
    let running: Vec<_> = members.iter().filter(runs).collect();
    let hears = |to: NodeId, from: NodeId| from == to || view.is_connected(from, to);
    let reached_from = |first: NodeId| {
        let mut reached: NodeSet = [first].into_iter().collect();
        // Each round adds the nodes with a link to one that was found before.
        for _ in 0..running.len() {
            for &node in &running {
                if reached.iter().any(|other| hears(node, other) || hears(other, node)) {
                    reached.insert(node);
                }
            }
        }
        reached
    };
    let majority = members.len() / 2 + 1;
    let groups = running.iter().map(|node| reached_from(*node));
    let Some(group) = groups.into_iter().find(|group| group.len() >= majority) else {
        return NodeSet::EMPTY;
    };
    let is_cut = |(one, other): &(NodeId, NodeId)| !hears(*one, *other) || !hears(*other, *one);
    let pairs = group.iter().flat_map(|one| group.iter().map(move |other| (one, other)));
    let cut_count = pairs.filter(|(one, other)| one < other).filter(is_cut).count();
    if cut_count == 0 || (cut_count == 1 && group.len() > 2) { group } else { NodeSet::EMPTY }
}
