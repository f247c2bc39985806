//! Nodes with different jobs in one cluster.

use crate::check::SufficientSets;
use crate::scenario::{ChaosKind, Fault};
use interregnum_core::{NodeId, NodeSet};

/// The nodes that have the same job, such as all participants.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NodeKind {
    /// Faults can target it if it is among the system's `target_words`.
    pub name: &'static str,
    /// The nodes.
    pub nodes: NodeSet,
    /// The number of these nodes that suffice to serve. The calm phase heals at least this many. It can be 0.
    pub needed: u32,
    /// The nodes of several kinds, among them this one, and the number of those that are needed besides.
    #[doc(hidden)]
    pub needed_among: Vec<(NodeSet, u32)>,
    /// True if the nodes stand for something outside, such as a database. Faults reach only their links, though their clocks
    /// have the errors of the scenario. They must be the last nodes.
    pub is_service: bool,
    /// True if the nodes run the client of the others. Most random faults then aim at those others.
    pub is_client: bool,
    /// True if the user has asked for the faults of this store by name, so that they do not need the kind `loss`.
    pub has_requested_faults: bool,
    /// Random faults of these kinds never hit the nodes or their links.
    #[doc(hidden)]
    pub spared_from: Vec<ChaosKind>,
}

impl NodeKind {
    /// Returns ordinary nodes, of which a majority is needed.
    #[must_use]
    pub const fn new(name: &'static str, nodes: NodeSet) -> Self {
        Self {
            name,
            nodes,
            needed: nodes.len() / 2 + 1,
            needed_among: Vec::new(),
            is_service: false,
            is_client: false,
            has_requested_faults: false,
            spared_from: Vec::new(),
        }
    }

    /// Returns each node with its name, such as `db-0`.
    #[must_use]
    pub fn host_names(kinds: &[Self]) -> Vec<(NodeId, String)> {
        let mut names = Vec::new();
        for kind in kinds {
            for (index, node) in kind.nodes.iter().enumerate() {
                names.push((node, format!("{}-{index}", kind.name)));
            }
        }
        names
    }

    /// Returns the node with this host name.
    #[must_use]
    pub fn node_named(kinds: &[Self], name: &str) -> Option<NodeId> {
        Self::host_names(kinds).into_iter().find(|(_, host)| host == name).map(|(node, _)| node)
    }

    /// Returns the sets of each kind, and then those that span kinds. Here, a count of 0 means that no node is needed.
    pub(crate) fn sufficient_sets(kinds: &[Self]) -> Vec<SufficientSets> {
        let mut needs = Vec::new();
        for kind in kinds.iter().filter(|kind| kind.needed > 0 || kind.needed_among.is_empty()) {
            needs.push((kind.nodes, kind.needed));
        }
        for need in kinds.iter().flat_map(|kind| &kind.needed_among) {
            if !needs.contains(need) {
                needs.push(*need);
            }
        }
        needs
            .into_iter()
            .map(|(among, at_least)| SufficientSets { among, at_least, hub: false })
            .collect()
    }

    pub(crate) fn is_spared_from(&self, fault: &Fault) -> bool {
        fault
            .chaos_kind()
            .is_some_and(|kind| self.spared_from.contains(&kind) || self.is_spared_from_all())
    }

    /// Returns true if no random fault hits the nodes.
    #[doc(hidden)]
    #[must_use]
    pub fn is_spared_from_all(&self) -> bool {
        ChaosKind::GENERAL.iter().all(|kind| self.spared_from.contains(kind))
    }

    pub(crate) fn services(kinds: &[Self]) -> NodeSet {
        kinds.iter().filter(|kind| kind.is_service).flat_map(|kind| kind.nodes.iter()).collect()
    }
}
