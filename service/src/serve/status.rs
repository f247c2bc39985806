//! The status of the cluster, as one node sees it.

use super::state::Shared;
use super::table::{RoleSummary, Table};
use crate::election::public_epoch;
use crate::log::rounded;
use crate::peers;
use crate::protocol::{
    ClusterStatus, NodeReport, NodeState, NodeStatus, PeerRequest, RoleStatus, UNWANTED,
};
use interregnum_core::leadership::RoleName;
use interregnum_core::{NodeId, Span};
use interregnum_host::now;
use std::collections::BTreeMap;

const fn millis(span: Span) -> u64 {
    span.as_nanos() / 1_000_000
}

/// Returns the status. With `asks_nodes`, it includes the reports of the other nodes that may be up.
pub(super) fn cluster_status(shared: &Shared, asks_nodes: bool) -> ClusterStatus {
    let cluster = &shared.cluster;
    let may_answer = |node: &NodeId| {
        let state = shared.lock().table.node_state(*node, now());
        asks_nodes && *node != shared.node && matches!(state, NodeState::Up | NodeState::Unknown)
    };
    let mut reports =
        peers::ask(cluster, &shared.keys, cluster.nodes().filter(may_answer), PeerRequest::Report);
    reports.insert(shared.node, shared.answer_peer(PeerRequest::Report));
    let reports: BTreeMap<_, _> =
        reports.into_iter().filter_map(|(node, report)| Some((node, report.ok()?))).collect();
    let state = shared.lock();
    let table = &state.table;
    let node_status = |node| NodeStatus {
        name: cluster.name(node).to_owned(),
        address: cluster.address(node).to_string(),
        state: table.node_state(node, now()),
        drained: reports.get(&node).map(|report| report.is_drained),
        version: reports.get(&node).map(|report| report.version.clone()),
    };
    // A restarted node that has not caught up would show leaders of long ago.
    let roles = table.roles.iter().filter(|_| table.has_caught_up());
    ClusterStatus {
        node: cluster.name(shared.node).to_owned(),
        has_majority: table.has_majority(now()),
        generation: cluster.settings.generation,
        starts_in_ms: millis(state.starts_at.since(now())),
        term_ms: millis(cluster.settings.term),
        nodes: cluster.nodes().map(node_status).collect(),
        roles: roles
            .map(|(name, role)| role_status(shared, table, &reports, *name, role))
            .collect(),
    }
}

fn role_status(
    shared: &Shared,
    table: &Table,
    reports: &BTreeMap<NodeId, NodeReport>,
    name: RoleName,
    role: &RoleSummary,
) -> RoleStatus {
    let node_name = |node| shared.cluster.name(node).to_owned();
    let holder = role.holder.map(|holder| holder.client);
    let program = holder.and_then(|holder| {
        reports.get(&holder.node)?.programs.iter().find(|program| program.part == holder.part)
    });
    let silence = holder.and_then(|holder| match table.node_state(holder.node, now()) {
        NodeState::Silent => Some((
            format!("node {}", node_name(holder.node)),
            table.rest_of_term(holder.node, now()),
        )),
        NodeState::Unknown => None,
        _ => Some((
            format!("`regent lead` on node {}", node_name(holder.node)),
            program?.silent_for?,
        )),
    });
    let reason = match &silence {
        _ if !table.has_majority(now()) => {
            Some(format!("node {} has no majority", node_name(shared.node)))
        }
        Some((silent, rest)) => {
            Some(format!("{silent} is silent; its term ends in {}", rounded(*rest)))
        }
        None => holder.is_none().then(|| UNWANTED.to_owned()),
    };
    let holder = holder.map(|holder| node_name(holder.node));
    RoleStatus {
        role: name.to_string(),
        leader: holder.clone().filter(|_| reason.is_none()),
        holder,
        epoch: Some(public_epoch(shared.cluster.settings.generation, role.epoch)),
        pid: program.and_then(|program| program.pid),
        waiting: role.waiting.iter().map(|program| node_name(program.node)).collect(),
        reason,
        term_ends_in_ms: silence.map(|(_, rest)| millis(rest)),
    }
}
