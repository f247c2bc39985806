//! Keeps faults from stopping client programs. Their starts can take half of the processor time of a run, and test no server.

use super::{FaultList, random_nodes};
use crate::cluster::rng::SeededRng;
use crate::scenario::{Fault, FaultKind, Target};
use interregnum_core::{NodeId, NodeSet};

pub(super) fn stop_only(servers: NodeSet, faults: &mut FaultList, rng: &mut SeededRng) {
    faults.retain_mut(|fault| match target_of_stop(fault) {
        Some(target) => narrow(target, servers, rng),
        None => true,
    });
}

fn target_of_stop(fault: &mut Fault) -> Option<&mut Target> {
    match &mut fault.kind {
        FaultKind::Crash(crash) => Some(&mut crash.target),
        FaultKind::PowerLoss(loss) => Some(&mut loss.target),
        FaultKind::TornWrite(torn) => Some(&mut torn.target),
        _ => None,
    }
}

/// Returns false if no node is left.
fn narrow(target: &mut Target, servers: NodeSet, rng: &mut SeededRng) -> bool {
    let nodes = match target {
        Target::All => servers,
        Target::Majority => random_nodes(servers, servers.len() / 2 + 1, rng),
        Target::Minority => {
            random_nodes(servers, (servers.len().saturating_sub(1) / 2).max(1), rng)
        }
        Target::Nodes(nodes) => servers.intersection(nodes.iter().copied().map(NodeId).collect()),
        Target::Node { node, .. } => return servers.contains(NodeId(*node)),
        Target::Together(targets) => {
            targets.retain_mut(|inner| narrow(inner, servers, rng));
            return !targets.is_empty();
        }
        Target::Random(_)
        | Target::Group(_)
        | Target::Fault(_)
        | Target::OtherThan { .. }
        | Target::Named(_)
        | Target::Any { .. }
        | Target::Asked(..) => return true,
    };
    *target = nodes.into();
    !nodes.is_empty()
}
