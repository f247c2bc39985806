//! Computes the links that a partition cuts.

use super::targets::ResolvedTarget;
use crate::cluster::LinkEnds;
use crate::cluster::rng::SeededRng;
use crate::run::view::RunView;
use crate::scenario::{Partition, PartitionShape, Target};
use interregnum_core::{NodeId, NodeSet};

/// Links between nodes: from each node of the first set to each other node of the second.
type Links = (NodeSet, NodeSet);

impl ResolvedTarget {
    pub(super) fn without_links_of(mut self, spared: NodeSet) -> Self {
        if spared.is_empty() {
            return self;
        }
        for (from, to) in &mut self.cut_links {
            *from = from.difference(spared);
            *to = to.difference(spared);
        }
        for (from, to) in &mut self.cut_client_links {
            from.nodes = from.nodes.difference(spared);
            to.nodes = to.nodes.difference(spared);
        }
        self.cut_links.retain(|(from, to)| has_links(*from, *to));
        self.nodes =
            if self.cut_links.is_empty() { NodeSet::EMPTY } else { self.nodes.difference(spared) };
        self
    }

    fn cut_one_way(&mut self, from: &LinkEnds, to: &LinkEnds) {
        self.cut_links.extend(split_overlap(from.nodes, to.nodes));
        let clients = |ends: &LinkEnds| LinkEnds { nodes: NodeSet::EMPTY, ..ends.clone() };
        for (from, to) in [(clients(from), to.nodes.into()), (from.nodes.into(), clients(to))] {
            if !from.is_empty() && !to.is_empty() {
                self.clients.extend(from.clients.iter().chain(&to.clients));
                self.cut_client_links.push((from, to));
            }
        }
    }
}

impl RunView<'_> {
    /// Returns the nodes that a partition names, and the links that it cuts.
    pub(super) fn resolve_partition(
        &self,
        partition: &Partition,
        rng: &mut SeededRng,
    ) -> ResolvedTarget {
        let mut cut = ResolvedTarget::default();
        if let Some(shape) = partition.shape {
            (cut.nodes, cut.cut_links) = self.cut_shape(shape, partition, rng);
        } else if let (Some(from), Some(to)) = (&partition.from, &partition.to) {
            let from = self.resolve(from, rng).ends();
            let to = self.resolve(to, rng).ends();
            cut.nodes = from.nodes;
            cut.cut_one_way(&from, &to);
        } else {
            let mut groups: Vec<LinkEnds> = Vec::new();
            for group in partition.isolate.iter().chain(partition.groups.iter().flatten()) {
                // A node or client that is listed twice belongs to the first of its groups.
                let LinkEnds { nodes, mut clients } = self.resolve(group, rng).ends();
                clients.retain(|client| groups.iter().all(|group| !group.clients.contains(client)));
                groups.push(LinkEnds { nodes: nodes.difference(cut.nodes), clients });
                cut.nodes = cut.nodes.union(nodes);
            }
            for inside in groups {
                let outside = LinkEnds::from(self.cluster.all_nodes().difference(inside.nodes));
                cut.cut_one_way(&inside, &outside);
                cut.cut_one_way(&outside, &inside);
            }
        }
        cut.cut_links.retain(|(from, to)| has_links(*from, *to));
        if cut.cut_links.is_empty() {
            cut.nodes = NodeSet::EMPTY;
        }
        cut
    }

    /// Returns the nodes of a shape, and the links that it cuts. Links to shared disks stay. So do those to spares and
    /// removed nodes, unless the scenario gives them a place.
    ///
    /// The nodes are put into a random order, and the shape says which positions in this order reach each other. For
    /// example, in a chain each node reaches its neighbours. An isolated node is not in the order, so all of its links
    /// are cut. The shape `constrained` isolates the leader unless the scenario names another node.
    ///
    /// A shape with a central node has it at the first position. This is not a leader, unless the scenario says so. So
    /// the partition forces a change of leaders.
    fn cut_shape(
        &self,
        shape: PartitionShape,
        partition: &Partition,
        rng: &mut SeededRng,
    ) -> (NodeSet, Vec<Links>) {
        let computers = self.cluster.computers();
        let members = self.members();
        let leader = self.first_leader();
        let resolve_one = |target: &Target, rng: &mut SeededRng| {
            let nodes = self.resolve(target, rng).nodes;
            let among = if nodes.intersection(members).is_empty() { computers } else { members };
            random_node(nodes.intersection(among), rng)
        };
        let isolated = match (&partition.without, shape) {
            (Some(target), _) => resolve_one(target, rng),
            (None, PartitionShape::Constrained) => leader.or_else(|| random_node(members, rng)),
            _ => None,
        };
        let as_set = |node: Option<NodeId>| node.into_iter().collect::<NodeSet>();
        let centre = match &partition.around {
            Some(target) => resolve_one(target, rng),
            None => {
                random_node(members.difference(as_set(isolated)).difference(as_set(leader)), rng)
            }
        };
        let mut ordered_nodes: Vec<_> =
            members.difference(as_set(isolated)).difference(as_set(centre)).iter().collect();
        rng.shuffle(&mut ordered_nodes);
        // In a chain or a ring, the first position has no special role.
        ordered_nodes.splice(0..0, centre.filter(|centre| Some(*centre) != isolated));
        let reachable_from = reachable_nodes(shape, &ordered_nodes);
        let nodes = members.union(as_set(isolated)).union(as_set(centre));
        let cut_links = nodes.iter().map(|node| {
            let position = ordered_nodes.iter().position(|other| *other == node);
            let reachable = position.map_or(NodeSet::EMPTY, |position| reachable_from[position]);
            let from = as_set(Some(node));
            (from, nodes.difference(reachable).difference(from))
        });
        (nodes, cut_links.collect())
    }

    /// Returns a member that leads, if the system has the role `leader`.
    fn first_leader(&self) -> Option<NodeId> {
        let has_role = self.system.target_words().contains(&"leader");
        let leaders = has_role.then(|| self.processes_in_role("leader", None));
        leaders?.iter().map(|process| process.node).find(|node| self.members().contains(*node))
    }
}

fn random_node(among: NodeSet, rng: &mut SeededRng) -> Option<NodeId> {
    let nodes: Vec<_> = among.iter().collect();
    rng.choose(&nodes).copied()
}

/// Returns, for each node, the nodes that it can still exchange messages with, including itself. The first node is the
/// central one.
fn reachable_nodes(shape: PartitionShape, ordered_nodes: &[NodeId]) -> Vec<NodeSet> {
    let count = ordered_nodes.len();
    let half = count / 2;
    // In a ring, each node reaches as many neighbours on either side as it needs for a majority.
    let neighbour_count = half.div_ceil(2);
    let are_linked = |a: usize, b: usize| match shape {
        PartitionShape::Bridge => a == 0 || b == 0 || (a <= half) == (b <= half),
        PartitionShape::QuorumLoss | PartitionShape::Constrained => a == 0 || b == 0 || a == b,
        PartitionShape::Chained => a.abs_diff(b) <= 1,
        PartitionShape::Ring => {
            let distance = a.abs_diff(b).min(count - a.abs_diff(b));
            distance <= neighbour_count
        }
    };
    let reached_from = |a: usize| {
        let nodes = ordered_nodes.iter().enumerate();
        nodes.filter(move |(b, _)| are_linked(a, *b)).map(|(_, node)| *node)
    };
    (0..count).map(|a| reached_from(a).collect()).collect()
}

/// Returns the links from one set to another as pairs of disjoint or equal sets, so that no description names a link from a
/// node to itself. Some pairs may have no links.
fn split_overlap(from: NodeSet, to: NodeSet) -> [Links; 3] {
    let both = from.intersection(to);
    [(from.difference(both), to), (both, to.difference(both)), (both, both)]
}

/// Returns true if there is a link from one set to the other. A node has no link to itself.
fn has_links(from: NodeSet, to: NodeSet) -> bool {
    from.iter().any(|node| !to.is_subset([node].into_iter().collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of nodes that each node reaches.
    fn reachable_counts(shape: PartitionShape, count: u8) -> Vec<u32> {
        let nodes: Vec<_> = NodeId::first(count).collect();
        let reachable_from = reachable_nodes(shape, &nodes);
        for (node, reachable) in nodes.iter().zip(&reachable_from) {
            assert!(reachable.contains(*node), "a node reaches itself");
            for other in reachable.iter() {
                assert!(
                    reachable_from[other.index()].contains(*node),
                    "{shape:?}: links go both ways"
                );
            }
        }
        reachable_from.into_iter().map(NodeSet::len).collect()
    }

    #[test]
    fn overlapping_sets_keep_each_link_once() {
        let set = |bits: u8| NodeId::first(3).filter(|it| bits >> it.index() & 1 == 1).collect();
        let links =
            |(from, to): Links| from.iter().flat_map(move |a| to.iter().map(move |b| (a, b)));
        for (from, to) in (0..64).map(|bits| (set(bits / 8), set(bits % 8))) {
            let parts = split_overlap(from, to);
            assert!(parts.iter().all(|(from, to)| from == to || from.intersection(*to).is_empty()));
            let mut kept: Vec<_> = parts.into_iter().flat_map(links).collect();
            kept.sort_unstable();
            assert_eq!(kept, Vec::from_iter(links((from, to))));
        }
    }

    #[test]
    fn shapes_leave_the_links_that_their_names_say() {
        assert_eq!(reachable_counts(PartitionShape::Bridge, 5), [5, 3, 3, 3, 3]);
        assert_eq!(reachable_counts(PartitionShape::Chained, 5), [2, 3, 3, 3, 2]);
        assert_eq!(reachable_counts(PartitionShape::QuorumLoss, 5), [5, 2, 2, 2, 2]);
        assert_eq!(reachable_counts(PartitionShape::Ring, 5), [3; 5]);
    }

    #[test]
    fn on_a_ring_each_node_reaches_a_majority_and_no_two_the_same() {
        for count in 4..=9 {
            let nodes: Vec<_> = NodeId::first(count).collect();
            let majorities = reachable_nodes(PartitionShape::Ring, &nodes);
            assert!(majorities.iter().all(|nodes| nodes.len() > u32::from(count) / 2), "{count}");
            let distinct: std::collections::BTreeSet<_> = majorities.iter().collect();
            assert_eq!(distinct.len(), majorities.len(), "{count}");
        }
    }
}
