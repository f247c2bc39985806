//! Says in words what a fault does.

use super::node_names::NodeNames;
use crate::formatting::format_count;
use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::run::traced::TracedFault;
use interregnum_sim::scenario::{
    CalmPhase, Fault, FileTarget, NamedKind, Ratio, SeamSide, SocketFault,
};
use serde_json::Value;

/// The words of targets that add nothing to the list of the nodes that were hit.
const WORDS_FOR_NODES: [&str; 13] = [
    "", "all", "node", "nodes", "client", "random", "other", "than", "fault", "majority",
    "minority", "seam", "peer",
];

/// Returns clauses that say which nodes and links the calm phase heals, each after a semicolon. Empty if it heals all.
pub(crate) fn limits_of_calm(calm: &CalmPhase, node_count: usize, nodes: &NodeNames) -> String {
    let mut limits = String::new();
    if let Some(healed) = calm.healed.as_ref().filter(|healed| healed.len() < node_count) {
        let healed = nodes.of_set(healed.iter().copied().map(NodeId).collect::<NodeSet>());
        limits += &format!("; only {healed} are sure to work and reach each other");
    }
    if let Some(hub) = calm.hub {
        limits += &format!("; only the links of {} are sure to work", nodes.of_node(NodeId(hub)));
    }
    limits
}

/// `length` says how long the fault has really lasted, which the calm phase may have cut short.
pub(crate) fn describe(
    TracedFault { fault, change, .. }: &TracedFault,
    whom: &str,
    length: &str,
) -> String {
    match change {
        None if let Some(words) = describe_socket_fault(fault, whom, length) => words,
        None if let Some(name) = fault.command_name() => {
            format!("the command `{}` on {whom}", name.escape_debug())
        }
        None if fault.is_sigterm() => {
            format!("SIGTERM on {whom}{length}")
        }
        None if fault.named_kind() == Some(NamedKind::UnknownName) => {
            format!("the host names of {whom} are unknown during stops{length}")
        }
        Some(change) if change.switch_off => {
            format!("change of members to {whom}, then the removed nodes are switched off")
        }
        Some(_) => format!("change of members to {whom}"),
        None if fault.partition.is_some() => {
            format!("nothing gets through {whom}{length}{}", details(fault))
        }
        None if let Some(files) = fault.file_target() => {
            let kind = fault.kind_name().replace('_', " ");
            format!(
                "{kind} on {whom}{}{length}{}",
                limits(&files),
                details(&fault.without_file_target())
            )
        }
        None => {
            format!(
                "{} on {whom}{length}{}",
                fault.label().replace(['_', '-'], " "),
                details(fault)
            )
        }
    }
}

/// Says how a fault of files is limited. The step of a power failure tells its losses.
fn limits(files: &FileTarget) -> String {
    let path =
        files.path.as_ref().map(|path| format!(", for the files `{path}`")).unwrap_or_default();
    if files.once { path + ", once" } else { path }
}

/// Says in words what a fault of sockets does to the nodes `whom`. Returns `None` for other faults.
fn describe_socket_fault(fault: &Fault, whom: &str, length: &str) -> Option<String> {
    let mut text = match fault.socket_fault()? {
        SocketFault::TcpReset => format!("TCP connections are reset on {whom}"),
        SocketFault::NewAddress => format!("a restart brings a new address on {whom}"),
        SocketFault::NoDescriptors => format!("`accept` runs out of descriptors on {whom}"),
        _ => return None,
    };
    let loss = fault.loss.as_ref()?;
    if let Some(peer) = loss.only.as_ref().and_then(|only| only.peer.as_ref()) {
        text += &format!(", only with {}", describe_target(&serde_json::to_value(peer).ok()?));
    }
    text += length;
    if loss.ratio != Ratio::ONE {
        text += &format!(", in {} of the cases", loss.ratio);
    }
    Some(text)
}

/// Returns the fields of a fault that its kind and its nodes do not tell.
fn details(fault: &Fault) -> String {
    let Ok(Value::Object(mut fields)) = fault.to_string().parse::<Value>() else {
        return String::new();
    };
    let own =
        fields.remove(&fault.label().replace('-', "_")).and_then(|own| own.as_object().cloned());
    let is_told = |(name, value): &(String, Value)| match name.as_str() {
        "at" | "for" | "when" | "dice" | "why" | "limits" | "groups" => false,
        "only" => value.as_object().is_none_or(|limits| !limits.is_empty()),
        "reached_by" => value != "all",
        "isolate" | "from" | "to" if fault.partition.is_some() => false,
        "target" if has_only_host_names(value) => false,
        "target" => value
            .to_string()
            .split(|c: char| !c.is_alphabetic())
            .any(|word| !WORDS_FOR_NODES.contains(&word)),
        _ => true,
    };
    let fields = fields.into_iter().chain(own.into_iter().flatten()).filter(is_told);
    let mut words = String::new();
    for (name, value) in fields {
        words += &format!(", {}", describe_field(&name, &value));
    }
    if let Some(when) = &fault.when {
        let side = if when.side == SeamSide::Before { "before" } else { "after" };
        words += &match when.awaited_fault() {
            Some(_) => format!(", just {side} an earlier fault ends"),
            None => format!(", just {side} a `{}`", when.seam),
        };
    }
    words
}

fn has_only_host_names(target: &Value) -> bool {
    match target {
        Value::String(name) => {
            name.rsplit_once('-').is_some_and(|(_, number)| number.parse::<u8>().is_ok())
        }
        Value::Array(targets) => targets.iter().all(has_only_host_names),
        _ => false,
    }
}

fn plain(value: &Value) -> String {
    value.to_string().replace('"', "").replace(':', ": ").replace(',', ", ")
}

fn describe_target(target: &Value) -> String {
    let only_node = if target.get("part").is_none() { target.get("node") } else { None };
    match target.get("nodes").or(only_node).unwrap_or(target) {
        Value::Number(node) => format!("n{node}"),
        Value::Array(targets) => Vec::from_iter(targets.iter().map(describe_target)).join(", "),
        other => match other.get("any").and_then(Value::as_str) {
            Some(role) => format!("the {role}"),
            None => plain(other),
        },
    }
}

fn describe_field(name: &str, value: &Value) -> String {
    match (name, value.as_u64()) {
        ("extra", _) => format!("{} longer on average", plain(&value["mean"])),
        ("ratio", _) => format!("in {} of the cases", plain(value)),
        ("times", _) => format!("{} times as long", plain(value)),
        ("ppm", _) => format!("off by {} ppm", plain(value)),
        ("per_message", _) => format!("{} for each message", plain(value)),
        ("shape", _) => format!("in the shape `{}`", plain(value)),
        ("target", _) => format!("aimed at {}", describe_target(value)),
        ("only", _)
            if let Some(peer) = value.get("peer")
                && value.as_object().is_some_and(|it| it.len() == 1) =>
        {
            format!("only with {}", describe_target(peer))
        }
        ("only", _) if *value == serde_json::json!({ "links": "nodes" }) => {
            "only between nodes".to_owned()
        }
        ("after_effects", Some(count)) => {
            format!("after {} of a step", format_count(count, "effect"))
        }
        _ => format!("{name} {}", plain(value)),
    }
}
