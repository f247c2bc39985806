//! The links between nodes, and the faults that cut them.

use super::remove_first;
use interregnum_core::{AddressChanges, NodeId, NodeSet};
use std::collections::VecDeque;

/// The class with which a machine tells `Context::has_fault` that a look-up has failed because of `Preview::is_cut_off`. That
/// is an effect of the partitions.
pub const NO_NAME_SERVER: &str = "no-name-server";

/// The links between nodes. Links are directed. A link is cut while at least one cut covers it.
#[derive(Debug)]
pub(crate) struct Network {
    /// The faults that cut links, oldest first.
    cuts: VecDeque<Cut>,
    /// For each sender and receiver, the number of cuts that cover their link. Empty before the first cut.
    cut_counts: Vec<u32>,
    /// For each node, the nodes that its messages cannot reach.
    unreachable_from: Vec<NodeSet>,
    /// The nodes that the calm phase has healed.
    pub(crate) healed: NodeSet,
    pub(crate) address_changes: AddressChanges,
}

/// The links that one fault cuts: from each node of a first set to each node of a second.
#[derive(Clone, Debug)]
struct Cut {
    fault: u32,
    links: Vec<(NodeSet, NodeSet)>,
}

impl Network {
    pub(crate) fn new(node_count: usize) -> Self {
        Self {
            cuts: VecDeque::new(),
            cut_counts: Vec::new(),
            unreachable_from: vec![NodeSet::EMPTY; node_count],
            healed: NodeSet::EMPTY,
            address_changes: AddressChanges::default(),
        }
    }

    #[inline]
    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        !self.cuts.is_empty()
            && self.unreachable_from.get(from.index()).is_some_and(|nodes| nodes.contains(to))
    }

    /// Returns true if there are other nodes, and `node` can exchange messages with none of them. A healed node must be
    /// able to serve, so it is not cut off even if it is the only one.
    pub(crate) fn is_cut_off(&self, node: NodeId, all: NodeSet) -> bool {
        if self.cuts.is_empty() || all.len() < 2 || self.healed.contains(node) {
            return false;
        }
        let mut others = all.iter().filter(|other| *other != node);
        others.all(|other| self.is_cut(node, other) || self.is_cut(other, node))
    }

    /// Returns the faults that cut this link, the oldest first.
    pub(crate) fn cutting_faults(&self, from: NodeId, to: NodeId) -> impl Iterator<Item = u32> {
        let covers = move |(senders, receivers): &(NodeSet, NodeSet)| {
            senders.contains(from) && receivers.contains(to)
        };
        self.cuts.iter().filter(move |cut| cut.links.iter().any(covers)).map(|cut| cut.fault)
    }

    /// Returns the oldest fault that cuts this link, if there is one.
    pub(crate) fn cutting_fault(&self, from: NodeId, to: NodeId) -> Option<u32> {
        self.cutting_faults(from, to).next()
    }

    /// Cuts links on behalf of `fault`. A node can always reach itself.
    pub(crate) fn add_cut(&mut self, fault: u32, links: Vec<(NodeSet, NodeSet)>) {
        self.count_cuts(&links, 1);
        self.cuts.push_back(Cut { fault, links });
    }

    pub(crate) fn remove_cut(&mut self, fault: u32) {
        if let Some(cut) = remove_first(&mut self.cuts, |cut| cut.fault == fault) {
            self.count_cuts(&cut.links, -1);
        }
    }

    /// Replaces all cuts when the calm phase begins. No fault ends after that, so these cuts stay. Each item is a fault
    /// and the two ends of its cut.
    pub(crate) fn replace_cuts(&mut self, cuts: impl Iterator<Item = (u32, NodeSet, NodeSet)>) {
        self.cuts.clear();
        self.cut_counts.clear();
        self.unreachable_from.fill(NodeSet::EMPTY);
        for (fault, from, to) in cuts {
            self.add_cut(fault, vec![(from, to)]);
        }
    }

    fn count_cuts(&mut self, links: &[(NodeSet, NodeSet)], change: i32) {
        let node_count = self.unreachable_from.len();
        self.cut_counts.resize(node_count * node_count, 0);
        for (from, to) in single_links(links).filter(|(from, to)| from.max(to).index() < node_count)
        {
            let count = &mut self.cut_counts[from.index() * node_count + to.index()];
            *count = count.saturating_add_signed(change);
            let unreachable = &mut self.unreachable_from[from.index()];
            if *count > 0 {
                unreachable.insert(to)
            } else {
                unreachable.remove(to)
            };
        }
    }
}

/// Returns each link between two nodes, from a first set to a second.
pub(crate) fn single_links(links: &[(NodeSet, NodeSet)]) -> impl Iterator<Item = (NodeId, NodeId)> {
    let pairs = links.iter().flat_map(|(senders, receivers)| {
        senders.iter().flat_map(move |from| receivers.iter().map(move |to| (from, to)))
    });
    pairs.filter(|(from, to)| from != to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_cuts_are_removed_one_by_one() {
        let a = NodeId(0);
        let b = NodeId(1);
        let mut network = Network::new(3);
        network.add_cut(1, vec![(NodeSet::first(1), NodeSet::first(3))]);
        network.add_cut(2, vec![(NodeSet::first(2), NodeSet::first(2))]);
        assert!(network.is_cut(a, b) && network.is_cut(b, a) && !network.is_cut(a, a));
        network.remove_cut(2);
        assert!(network.is_cut(a, b) && !network.is_cut(b, a));
        assert_eq!(network.cutting_fault(a, b), Some(1));
        network.remove_cut(1);
        assert!(!network.is_cut(a, b));
    }

    #[test]
    fn a_node_is_cut_off_if_no_round_trip_is_left_and_it_is_not_healed() {
        let node = NodeId(0);
        let all = NodeSet::first(3);
        let only = |number| NodeSet::from_iter([NodeId(number)]);
        let mut network = Network::new(3);
        network.add_cut(1, vec![(only(0), only(1))]);
        assert!(!network.is_cut_off(node, all));
        network.add_cut(2, vec![(only(2), only(0))]);
        assert!(network.is_cut_off(node, all));
        assert!(!network.is_cut_off(NodeId(1), all));
        network.healed = only(0);
        assert!(!network.is_cut_off(node, all));
    }
}
