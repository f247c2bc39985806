//! The change of members in a search. The system's script makes it, and the search counts the steps that complete it.

use crate::scenario::{Members, Scenario, Target};
use interregnum_core::{NodeId, NodeSet};

/// Returns the members after the scenario's change, or `None` if it has none.
///
/// # Errors
/// Returns the reason if a search cannot make the changes of the scenario.
pub(super) fn wanted_members(scenario: &Scenario) -> Result<Option<NodeSet>, &'static str> {
    let Members { changes, random, spares, .. } = scenario.members();
    let change = match &changes[..] {
        _ if random > 0 => return Err("a search makes no random changes"),
        [] => return Ok(None),
        [change] if change.switch_off => return Err("a search switches no node off"),
        [change] if change.add > spares => return Err("the change needs more spares"),
        [change] => change,
        _ => return Err("a search makes only the first change"),
    };
    let founders = scenario.founders();
    let leaving = match &change.remove {
        None => &[],
        Some(Target::Node { node, .. }) => std::slice::from_ref(node),
        Some(Target::Nodes(nodes)) => nodes,
        Some(_) => return Err("in a search, `remove` must name nodes by their numbers"),
    };
    let staying: NodeSet = founders.iter().filter(|NodeId(node)| !leaving.contains(node)).collect();
    if change.remove.is_some() && staying == founders {
        return Err("`remove` names no member");
    }
    let spares = NodeSet::first(scenario.cluster.nodes).difference(founders);
    Ok(Some(staying.union(spares.iter().take(change.add.into()).collect())))
}
