//! The targets that turn one repeated fault into faults of single nodes: `each` and `in-turn`.
//!
//! They are no variants of [`Target`]: files write them like roles, and the plan of a run replaces them by single nodes.

use crate::{Cluster, Fault, Target};
use interregnum_core::{NodeId, NodeSet};
use serde::Deserialize as _;
use serde_json::json;
use std::collections::BTreeSet;

/// The way in which a repeated fault is spread over nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spread {
    /// Every node gets its own series of the fault.
    Each,
    /// Every node gets the fault once, in the order in which the target lists them, as in a rolling restart.
    InTurn,
}

impl Spread {
    /// Returns the word in files.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Each => "each",
            Self::InTurn => "in-turn",
        }
    }

    /// If a system has a role with this name, the word means that role.
    pub(crate) fn named(word: &str, roles: &[&str]) -> Option<Self> {
        let is_named = |spread: &Self| spread.word() == word && !roles.contains(&word);
        [Self::Each, Self::InTurn].into_iter().find(is_named)
    }
}

/// If the whole target of the fault is `each` or `in-turn`, returns that word and the target within it. The error describes an
/// inner value that is no target.
#[must_use]
pub fn spread_of(fault: &Fault, roles: &[&str]) -> Option<(Spread, Result<Target, String>)> {
    let target = match fault.as_partition() {
        Some(partition) => partition.isolate.as_ref()?,
        None => fault.kind.target()?,
    };
    match target {
        Target::Named(word) => Some((Spread::named(word, roles)?, Ok(Target::All))),
        Target::Asked(word, inner) => {
            let spread = Spread::named(word, roles)?;
            Some((spread, Target::deserialize(inner).map_err(|error| error.to_string())))
        }
        _ => None,
    }
}

/// Returns the nodes of a target within `each` or `in-turn` in their order, or `None` if they are not known before the run. `kind` returns the nodes of a
/// kind by its name.
#[must_use]
pub fn nodes_of_each(
    target: &Target,
    cluster: &Cluster,
    kind: &dyn Fn(&str) -> Option<NodeSet>,
) -> Option<Vec<NodeId>> {
    let mut nodes = Vec::new();
    match target {
        Target::All => nodes.extend((0..cluster.nodes).map(NodeId)),
        Target::Group(name) => {
            nodes.extend(cluster.groups.get(name).into_iter().flatten().copied().map(NodeId));
        }
        Target::Node { node, part: None } => nodes.push(NodeId(*node)),
        Target::Nodes(listed) => nodes.extend(listed.iter().copied().map(NodeId)),
        Target::Named(word) => nodes.extend(kind(word)?.iter()),
        Target::Together(targets) => {
            for target in targets {
                nodes.extend(nodes_of_each(target, cluster, kind)?);
            }
        }
        _ => return None,
    }
    let mut known = BTreeSet::new();
    nodes.retain(|node| node.0 < NodeSet::CAPACITY && known.insert(*node));
    Some(nodes)
}

/// Returns the same fault with one node as its target.
#[must_use]
pub fn for_one_node(fault: &Fault, node: NodeId) -> Fault {
    // Only the form in a file has the target of every kind at the same place.
    let mut file = json!(fault);
    let field = if fault.as_partition().is_some() { "isolate" } else { "target" };
    file[fault.field()][field] = json!({ "node": node.0 });
    serde_json::from_value(file).unwrap_or_else(|_| fault.clone())
}
