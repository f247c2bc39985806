//! `regent status`.

use super::restart::await_restartable;
use super::status_for;
use crate::args::{Format, StatusArgs};
use crate::cluster::{Cluster, Place};
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::protocol::{ClusterStatus, NodeState, NodeStatus, Request, RoleStatus, UNWANTED};
use crate::settings::Member;
use crate::socket::LocalService;
use interregnum_core::Span;

pub(crate) fn status(place: &Place, args: &StatusArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    let service = LocalService::find(&cluster, place)?;
    let mut status = match args.wait_restartable {
        true => await_restartable(&service, cluster.settings.term, args.timeout)?,
        false => status_for(&service, &Request::Status { asks_nodes: true, checks_data: false })?,
    };
    if let Some(name) = args.role {
        status.roles.retain(|role| role.role == name.as_str());
        if status.roles.is_empty() {
            status.roles.push(unknown_role(name.as_str(), &status));
        }
    }
    let is_printed = log::result(match args.format {
        Format::Json => serde_json::to_string_pretty(&status).map_err(Failure::failed)?,
        Format::Text => text(&status),
    });
    Ok(if status.has_majority && is_printed { exit::SUCCESS } else { exit::FAILED })
}

fn unknown_role(name: &str, status: &ClusterStatus) -> RoleStatus {
    let no_majority = || format!("node {} has no majority", status.node);
    let reason = if status.has_majority { UNWANTED.to_owned() } else { no_majority() };
    RoleStatus { role: name.to_owned(), reason: Some(reason), ..RoleStatus::default() }
}

fn text(status: &ClusterStatus) -> String {
    let nodes = table(
        ["NODE", "ADDRESS", "STATE", "VERSION", "RESTART"],
        status.nodes.iter().map(node_row).chain(status.spares.iter().map(spare_row)),
    );
    let roles = match status.roles.is_empty() {
        true if status.has_majority => "No program wants a role.".to_owned(),
        true => String::new(),
        false => table(
            ["ROLE", "LEADER", "EPOCH", "PID", "WAITING", ""],
            status.roles.iter().map(role_row),
        ),
    };
    let needed = status.nodes.len() / 2 + 1;
    let warning = (!status.has_majority).then(|| {
        if status.is_outside {
            return format!(
                "Node {} is no member, so it knows no leaders. Ask on a member's computer.",
                status.node
            );
        }
        if status.starts_in_ms > 0 {
            let rest = log::rounded(Span::millis(status.starts_in_ms));
            return format!("This generation starts in {rest}, when all earlier terms are over.");
        }
        format!(
            "Node {} has no majority: {needed} nodes must run and reach each other.",
            status.node
        )
    });
    let without_cgroup = status.nodes.iter().filter_map(|node| {
        let count = node.programs_without_cgroup.filter(|count| *count > 0)?;
        Some(format!("{count} on node {}", node.name))
    });
    let mut without_cgroup = without_cgroup.collect::<Vec<_>>().join(", ");
    if !without_cgroup.is_empty() {
        without_cgroup = format!("Programs with no cgroup: {without_cgroup}.");
    }
    let change = status.changing_to.as_ref().map(|names| {
        format!("The members are changing to {}. Switch no node off until `regent members` has succeeded.", names.join(", "))
    });
    let parts = [nodes, roles, without_cgroup]
        .into_iter()
        .chain(change)
        .chain(warning)
        .filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join("\n\n")
}

fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or("-".to_owned(), |value| value.to_string())
}

fn node_row(node: &NodeStatus) -> [String; 5] {
    let state = match node.state {
        NodeState::Up => "up",
        NodeState::Silent => "silent",
        NodeState::Down => "down",
        NodeState::Unknown if node.version.is_some() => "reachable",
        NodeState::Unknown => "unreachable",
    };
    let drained = if node.drained == Some(true) { ", drained" } else { "" };
    [
        node.name.clone(),
        node.address.clone(),
        format!("{state}{drained}"),
        or_dash(node.version.as_ref()),
        match &node.restart_obstacle {
            Some(obstacle) => format!("not now: {obstacle}"),
            None => or_dash(node.can_restart.map(|_| "safe")),
        },
    ]
}

fn spare_row(spare: &Member) -> [String; 5] {
    [&spare.name, &spare.address, "spare", "-", "-"].map(str::to_owned)
}

fn role_row(role: &RoleStatus) -> [String; 6] {
    let waiting = or_dash(Some(role.waiting.join(",")).filter(|nodes| !nodes.is_empty()));
    let remark = (role.has_cgroup == Some(false)).then(|| "no cgroup".to_owned());
    let reason = role.reason.clone().or(remark).unwrap_or_default();
    [
        role.role.clone(),
        or_dash(role.leader.as_ref()),
        or_dash(role.epoch),
        or_dash(role.pid),
        waiting,
        reason,
    ]
}

fn table<const COLUMNS: usize>(
    titles: [&str; COLUMNS],
    rows: impl Iterator<Item = [String; COLUMNS]>,
) -> String {
    let rows: Vec<_> = [titles.map(str::to_owned)].into_iter().chain(rows).collect();
    let widths: [_; COLUMNS] = std::array::from_fn(|column| {
        rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0)
    });
    let line = |row: &[String; COLUMNS]| {
        let cells = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  "));
        cells.collect::<String>().trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}
