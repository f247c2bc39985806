//! Limits the number of nodes that random faults stop at the same time.

use crate::scenario::{ChaosKind, Fault, Target};
use interregnum_core::{NodeId, NodeSet, Span};
use std::collections::BTreeMap;

/// The nodes whose processes a fault stops or restarts. If they are chosen only during the run, as for
/// `{"any": "leader"}`, only their number is known.
#[derive(Clone, Copy, Debug)]
struct StoppedNodes {
    known: NodeSet,
    unknown_count: u32,
    stopped_until: Span,
}

/// Returns a filter that rejects faults that would stop more than `limit` nodes at once. It must see the faults in the
/// order of their times.
///
/// A fault stays only if there is room for it besides the faults that are kept and have not ended by then. A node that
/// two faults stop counts once. But a fault with an unknown target may hit any node, so it counts in addition.
pub(super) fn tolerated_stops(
    limit: u32,
    groups: &BTreeMap<String, Vec<u8>>,
) -> impl FnMut(&Fault) -> bool {
    let mut stopped_by_others: Vec<StoppedNodes> = Vec::new();
    move |fault| {
        let Some(stopped) = nodes_stopped_by(fault, groups) else { return true };
        stopped_by_others.retain(|other| other.stopped_until >= fault.at.0);
        let mut known = stopped.known;
        let mut unknown_count = stopped.unknown_count;
        for other in &stopped_by_others {
            known = known.union(other.known);
            unknown_count += other.unknown_count;
        }
        let is_tolerated = known.len() + unknown_count <= limit;
        if is_tolerated {
            stopped_by_others.push(stopped);
        }
        is_tolerated
    }
}

/// Returns the nodes that a fault stops and the latest time at which it ends, or `None` if it stops no process.
///
/// Only the number of nodes is known if the fault hits one of several at a seam, or if its target is random, such as
/// `{"any": "leader"}` or `{"random": 2}`. Any other target, such as `"leader"`, counts as all nodes.
fn nodes_stopped_by(fault: &Fault, groups: &BTreeMap<String, Vec<u8>>) -> Option<StoppedNodes> {
    let target = fault
        .kind
        .target()
        .filter(|_| fault.chaos_kind().is_some_and(ChaosKind::stops_processes))?;
    let length = fault.lasts.map_or(Span::MAX, |lasts| lasts.0);
    let node_set = |nodes: &[u8]| nodes.iter().copied().map(NodeId).collect();
    let longest_wait = fault.when.as_ref().map_or(Span::ZERO, |when| when.longest_wait());
    let stops_one = fault.when.is_some() && fault.reached_by().is_none();
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "all nodes are the safe answer for any target"
    )]
    let (known, unknown_count) = match target {
        Target::Node { node, .. } => (node_set(&[*node]), 0),
        // Only the process that reaches the seam is stopped, even if the target is `all`.
        _ if stops_one => (NodeSet::EMPTY, 1),
        Target::Nodes(nodes) => (node_set(nodes), 0),
        Target::Group(name) => {
            (groups.get(name).map_or(NodeSet::EMPTY, |nodes| node_set(nodes)), 0)
        }
        Target::Any { .. } => (NodeSet::EMPTY, 1),
        Target::Random(count) => (NodeSet::EMPTY, u32::from(*count)),
        // This may be every node, so the fault never fits.
        _ => (NodeSet::first(NodeSet::CAPACITY), 0),
    };
    let stopped_until = fault.at.0 + longest_wait + length;
    Some(StoppedNodes { known, unknown_count, stopped_until })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faults(list: serde_json::Value) -> Vec<Fault> {
        serde_json::from_value(list).unwrap()
    }

    #[test]
    fn never_more_nodes_at_once_than_are_tolerated() {
        let groups = BTreeMap::from([("rack".to_owned(), vec![0, 1])]);
        let mut random_faults = faults(serde_json::json!([
            { "at": "1s", "for": "2s", "crash": { "target": { "node": 0 } } },
            { "at": "2s", "for": "1s", "pause": { "target": { "node": 1 } } },
            { "at": "2s", "for": "1s", "crash": { "target": { "node": 0 } } },
            { "at": "2s", "for": "1s", "loss": { "ratio": "1%" } },
            { "at": "4s", "for": "1s", "power_loss": { "target": { "group": "rack" } } },
            { "at": "4s", "for": "1s", "crash": { "target": { "any": "leader" } } },
            { "at": "6s", "for": "1s", "when": { "seam": "sync", "within": "1s" },
              "crash": { "target": "all" } },
            { "at": "7s", "for": "1s", "crash": { "target": { "node": 2 } } },
            { "at": "9s", "for": "1s", "crash": { "target": { "node": 2 } } },
        ]));
        random_faults.retain(tolerated_stops(1, &groups));
        let remaining: Vec<_> =
            random_faults.iter().map(|fault| (fault.at.to_string(), fault.field())).collect();
        let remaining: Vec<_> = remaining.iter().map(|(at, kind)| (at.as_str(), *kind)).collect();
        let expected = [
            ("1s", "crash"),
            ("2s", "crash"),
            ("2s", "loss"),
            ("4s", "crash"),
            ("6s", "crash"),
            ("9s", "crash"),
        ];
        assert_eq!(remaining, expected);
    }
}
