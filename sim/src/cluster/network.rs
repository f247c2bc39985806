//! The links between nodes, and the faults that cut them.

use interregnum_core::{NodeId, NodeSet};

/// The links between nodes. Links are directed. A link is cut while at least one cut covers it.
#[derive(Debug)]
pub(crate) struct Network {
    cuts: Vec<Cut>,
    /// True if any link is cut. Usually none is, so this makes the common case fast.
    is_any_cut: bool,
    /// For each node, the nodes that its messages cannot reach.
    unreachable_from: Vec<NodeSet>,
}

/// A cut of all links from some nodes to others.
#[derive(Clone, Debug)]
struct Cut {
    fault: u32,
    from: NodeSet,
    to: NodeSet,
}

impl Network {
    pub(crate) fn new(node_count: usize) -> Self {
        let unreachable_from = vec![NodeSet::EMPTY; node_count];
        Self { cuts: Vec::new(), is_any_cut: false, unreachable_from }
    }

    #[inline(always)]
    pub(crate) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.is_any_cut
            && self
                .unreachable_from
                .get(from.index())
                .is_some_and(|unreachable| unreachable.contains(to))
    }

    /// Returns the fault that cuts this link, if there is one.
    pub(crate) fn cutting_fault(&self, from: NodeId, to: NodeId) -> Option<u32> {
        let covers = |cut: &&Cut| cut.from.contains(from) && cut.to.contains(to);
        self.cuts.iter().find(covers).map(|cut| cut.fault)
    }

    /// Cuts every link from `from` to `to` on behalf of `fault`. A node can always reach itself.
    pub(crate) fn add_cut(&mut self, fault: u32, from: NodeSet, to: NodeSet) {
        self.cuts.push(Cut { fault, from, to });
        self.update_unreachable();
    }

    /// Removes all cuts of `fault`.
    pub(crate) fn remove_cuts(&mut self, fault: u32) {
        self.cuts.retain(|cut| cut.fault != fault);
        self.update_unreachable();
    }

    /// Replaces all cuts when the calm phase begins. No fault ends after that, so these cuts stay. Each item is a fault
    /// and the two ends of its cut.
    pub(crate) fn replace_cuts(&mut self, cuts: impl Iterator<Item = (u32, NodeSet, NodeSet)>) {
        self.cuts = cuts.map(|(fault, from, to)| Cut { fault, from, to }).collect();
        self.update_unreachable();
    }

    fn update_unreachable(&mut self) {
        for (node, unreachable) in (0..=u8::MAX).map(NodeId).zip(&mut self.unreachable_from) {
            *unreachable = NodeSet::EMPTY;
            for cut in self.cuts.iter().filter(|cut| cut.from.contains(node)) {
                *unreachable = unreachable.union(cut.to);
            }
            unreachable.remove(node);
        }
        self.is_any_cut = self.unreachable_from.iter().any(|unreachable| !unreachable.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_cuts_are_removed_one_by_one() {
        let (a, b) = (NodeId(0), NodeId(1));
        let mut network = Network::new(3);
        network.add_cut(1, NodeSet::first(1), NodeSet::first(3));
        network.add_cut(2, NodeSet::first(2), NodeSet::first(2));
        assert!(network.is_cut(a, b) && network.is_cut(b, a) && !network.is_cut(a, a));
        network.remove_cuts(2);
        assert!(network.is_cut(a, b) && !network.is_cut(b, a));
        assert_eq!(network.cutting_fault(a, b), Some(1));
        network.remove_cuts(1);
        assert!(!network.is_cut(a, b));
    }
}
