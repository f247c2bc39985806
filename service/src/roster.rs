//! The nodes of a cluster: its members, and those that were removed.

use crate::cluster::{Cluster, unknown_node};
use crate::exit::Failure;
use crate::settings::Member;
use interregnum_core::paxos::eras::{self, Era};
use interregnum_core::{NodeId, NodeSet};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// The nodes in one era of the log. It is sent and stored as JSON, so it may only gain fields with defaults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Roster {
    /// See [`Cluster::number`].
    pub(crate) cluster: u64,
    /// The number of changes since the founding.
    pub(crate) era: u64,
    /// True once a majority of the members is known to have entered the era.
    pub(crate) is_complete: bool,
    pub(crate) nodes: BTreeMap<NodeId, KnownNode>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownNode {
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) disk: u64,
    pub(crate) is_member: bool,
}

impl Roster {
    pub(crate) fn of_founders(cluster: &Cluster) -> Self {
        Self::of_era(cluster, &Era::first(NodeSet::first(cluster.founder_count())), true)
    }

    /// Returns the nodes of an era. A founder that no change has named has its name and address from the settings.
    pub(crate) fn of_era(cluster: &Cluster, era: &Era, is_complete: bool) -> Self {
        let known = |(&id, admitted): (&NodeId, &eras::Member)| {
            let Member { name, address } = match cluster.settings.nodes.get(id.index()) {
                Some(founder) if admitted.name.is_empty() => founder.clone(),
                _ => Member { name: admitted.name.clone(), address: admitted.address.clone() },
            };
            (
                id,
                KnownNode {
                    name,
                    address,
                    disk: admitted.disk.0,
                    is_member: era.members.contains(id),
                },
            )
        };
        let nodes = era.admitted.iter().map(known).collect();
        Self { cluster: cluster.number(), era: era.number, is_complete, nodes }
    }

    /// Returns a value that is greater for newer knowledge.
    pub(crate) const fn version(&self) -> (u64, bool) {
        (self.era, self.is_complete)
    }

    /// Takes another node's knowledge if it is newer.
    pub(crate) fn adopt(&mut self, other: Option<&Self>) {
        if let Some(newer) = other.filter(|other| other.version() > self.version()) {
            self.clone_from(newer);
        }
    }

    pub(crate) fn members(&self) -> NodeSet {
        self.nodes.iter().filter(|(_, node)| node.is_member).map(|(id, _)| *id).collect()
    }

    /// Returns true if this node is or was a member. An earlier release may have given two spares the same id.
    pub(crate) fn has_admitted(&self, id: NodeId, name: &str) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.name == name)
    }

    /// Returns the highest id plus one.
    pub(crate) fn id_count(&self) -> u8 {
        self.nodes.keys().last().map_or(0, |last| last.0 + 1)
    }

    pub(crate) fn name(&self, node: NodeId) -> &str {
        self.nodes.get(&node).map_or("?", |node| &node.name)
    }

    pub(crate) fn address(&self, node: NodeId) -> &str {
        self.nodes.get(&node).map_or("", |node| &node.address)
    }

    pub(crate) fn member_names(&self) -> Vec<&str> {
        self.members().iter().map(|node| self.name(node)).collect()
    }

    /// Returns the member with this name. Removed nodes may have had it, too.
    pub(crate) fn find(&self, name: &str) -> Result<NodeId, Failure> {
        let found = self.members().iter().find(|node| self.name(*node) == name);
        found.ok_or_else(|| unknown_node(name, self.member_names().into_iter()))
    }
}

/// Lists the members as `--nodes` and `regent members` take them.
impl fmt::Display for Roster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let member = |node| format!("{}={}", self.name(node), self.address(node));
        f.write_str(&self.members().iter().map(member).collect::<Vec<_>>().join(","))
    }
}
