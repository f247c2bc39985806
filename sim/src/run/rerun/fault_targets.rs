//! The targets of a fault, in a form for files.

use crate::cluster::Cluster;
use crate::run::faults::targets::ResolvedTarget;
use interregnum_core::{Machine, NodeId, NodeSet, ProcessId};
use serde::{Deserialize, Serialize};

/// The processes, nodes and links that a fault hits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultTargets {
    /// The processes. Empty for a partition.
    pub processes: Vec<ProcessId>,
    /// The nodes of these processes, or those that a partition names.
    pub nodes: Vec<NodeId>,
    /// If the fault affects only messages to or from certain nodes: these nodes.
    pub peers: Option<Vec<NodeId>>,
    /// The links that are cut: from each node of the first list to each of the second.
    pub cut_links: Vec<(Vec<NodeId>, Vec<NodeId>)>,
}

impl FaultTargets {
    pub(super) fn new<M: Machine>(
        resolved: &ResolvedTarget,
        peers: Option<NodeSet>,
        of: &Cluster<M>,
    ) -> Self {
        let to_list = |nodes: NodeSet| nodes.iter().collect::<Vec<_>>();
        let cut_links = resolved.cut_links.iter().map(|(from, to)| (to_list(*from), to_list(*to)));
        Self {
            processes: resolved.process_indices.iter().map(|i| of.process_at(*i).id).collect(),
            nodes: to_list(resolved.nodes),
            peers: peers.map(to_list),
            cut_links: cut_links.collect(),
        }
    }

    pub(super) fn resolved<M: Machine>(&self, cluster: &Cluster<M>) -> ResolvedTarget {
        let to_set = |nodes: &[NodeId]| -> NodeSet {
            nodes.iter().copied().filter(|node| node.0 < NodeSet::CAPACITY).collect()
        };
        let cut_links = self.cut_links.iter().map(|(from, to)| (to_set(from), to_set(to)));
        let process_indices = self.processes.iter().filter_map(|id| cluster.process_index(*id));
        ResolvedTarget {
            process_indices: process_indices.collect(),
            nodes: to_set(&self.nodes),
            cut_links: cut_links.collect(),
            ..ResolvedTarget::default()
        }
    }
}
