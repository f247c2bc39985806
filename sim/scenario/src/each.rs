//! The target `each`, with which every node gets its own series of a repeated fault.
//!
//! It is no variant of [`Target`]: files write it like a role, and the plan of a run replaces it by single nodes.

use crate::{Cluster, Fault, Target};
use interregnum_core::{NodeId, NodeSet};
use serde::Deserialize as _;
use serde_json::{Value, json};

/// If a system has a role with this name, the word means that role.
pub(crate) const EACH: &str = "each";

/// Returns the target within `each`, if that is the whole target of the fault. The error describes an inner value that is no
/// target.
#[must_use]
pub fn target_of_each(fault: &Fault, roles: &[&str]) -> Option<Result<Target, String>> {
    if roles.contains(&EACH) {
        return None;
    }
    let target = match &fault.partition {
        Some(partition) => partition.isolate.as_ref()?,
        None => fault.fault_kind()?.target()?,
    };
    match target {
        Target::Named(word) if word == EACH => Some(Ok(Target::All)),
        Target::Asked(word, inner) if word == EACH => {
            Some(Target::deserialize(inner).map_err(|error| error.to_string()))
        }
        _ => None,
    }
}

/// Returns the nodes of a target within `each`, or `None` if they are not known before the run. `kind` returns the nodes of a
/// kind by its name.
#[must_use]
pub fn nodes_of_each(
    target: &Target,
    cluster: &Cluster,
    kind: &dyn Fn(&str) -> Option<NodeSet>,
) -> Option<NodeSet> {
    let listed = |nodes: &[u8]| {
        nodes.iter().filter(|node| **node < NodeSet::CAPACITY).copied().map(NodeId).collect()
    };
    match target {
        Target::All => Some(NodeSet::first(cluster.nodes.min(NodeSet::CAPACITY))),
        Target::Group(name) => Some(listed(cluster.groups.get(name).map_or(&[], Vec::as_slice))),
        Target::Node { node, part: None } => Some(listed(&[*node])),
        Target::Nodes(nodes) => Some(listed(nodes)),
        Target::Named(word) => kind(word),
        Target::Together(targets) => {
            let mut nodes = NodeSet::EMPTY;
            for target in targets {
                nodes = nodes.union(nodes_of_each(target, cluster, kind)?);
            }
            Some(nodes)
        }
        _ => None,
    }
}

/// Takes a fault whose target is `each`, and returns the same fault for one node.
#[must_use]
pub fn for_one_node(fault: &Fault, node: NodeId) -> Fault {
    // Only the form in a file has the target of every kind at the same place.
    let mut file: Value = serde_json::from_str(&fault.to_string()).unwrap_or_default();
    let field = if fault.partition.is_some() { "isolate" } else { "target" };
    file[fault.field_in_file()][field] = json!({ "node": node.0 });
    serde_json::from_value(file).unwrap_or_else(|_| fault.clone())
}
