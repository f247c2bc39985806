//! Describes the faults that came before a failure.

use super::evidence::last_lines;
use super::explanation::Step;
use super::node_names::NodeNames;
use super::values::round_times;
use crate::formatting::format_count;
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_sim::check::HighlightKind;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::run::outcome::Outcome;
use interregnum_sim::run::traced::TracedFault;
use interregnum_sim::scenario::{
    ChaosKind, Clocks, Fault, FileTarget, Ratio, Scenario, SeamSide, SocketFault,
};
use serde_json::Value;

/// The most random faults of a run that was not reduced, and the most faults of a file. The latest ones are listed.
pub(super) const MAX_RANDOM_FAULTS: usize = 10;
const MAX_LISTED_FAULTS: usize = 500;

/// Describes the faults and changes of members that began before the failure, and their end.
pub(super) fn of_run(
    scenario: &Scenario,
    outcome: &Outcome,
    begun: &[TracedFault],
    nodes: &NodeNames,
) -> Vec<String> {
    let failed_at = outcome.violation.as_ref().map_or(0, |violation| violation.at_ns);
    let end = outcome
        .highlights
        .iter()
        .find(|it| it.kind == HighlightKind::Calm && it.at_ns <= failed_at);
    // Random faults without an effect would push the decisive one out of the list.
    let is_listed = |fault: &&TracedFault| {
        fault.at_ns <= failed_at && (fault.has_effect || scenario.chaos.is_none())
    };
    let described = begun.iter().filter(is_listed).map(|fault| {
        let is_instant = fault.fault.lasts.is_none() || fault.change.is_some();
        let healed = outcome.calm.as_ref().and_then(|calm| calm.healed.as_ref());
        let stays_stopped = fault.fault.chaos_kind().is_some_and(ChaosKind::stops_processes)
            && healed
                .is_some_and(|healed| fault.nodes.iter().all(|node| !healed.contains(&node.0)));
        let length = match fault.ended_at_ns.filter(|at_ns| *at_ns <= failed_at) {
            _ if is_instant => String::new(),
            Some(at_ns) => format!(", for {}", Span::nanos(at_ns - fault.at_ns)),
            None if end.is_some() && !stays_stopped => ", until the faults end".to_owned(),
            None => ", until the failure".to_owned(),
        };
        format!(
            "at {}: {}",
            Span::nanos(fault.at_ns),
            describe(fault, &nodes.translate(&fault.whom), &length)
        )
    });
    let max_lines = if scenario.chaos.is_some() { MAX_RANDOM_FAULTS } else { MAX_LISTED_FAULTS };
    let mut lines = last_lines(described.collect(), max_lines, "earlier fault");
    let ready_at = outcome.start_of_faults();
    if !lines.is_empty() && ready_at > Span::ZERO {
        let text = "all programs are ready; the times in a scenario count from here";
        lines.insert(0, format!("at {ready_at}: {text}"));
    }
    if !scenario.members().changes.is_empty() {
        lines.insert(
            0,
            format!("at the start, the members are {}", nodes.of_set(scenario.founders())),
        );
    }
    let Clocks { rate_ppm, wall_offset } = scenario.clocks;
    if lines.is_empty() && (rate_ppm > 0 || wall_offset.0 > Span::ZERO) {
        lines.push(format!("from the start, rates of clocks are wrong by up to {rate_ppm} ppm, and wall clocks by up to {wall_offset}"));
    }
    if let (Some(end), Some(calm)) = (end, &outcome.calm) {
        let healed =
            calm.healed.as_ref().filter(|healed| healed.len() < scenario.cluster.nodes.into());
        let healed = healed.map(|healed| healed.iter().copied().map(NodeId).collect::<NodeSet>());
        let mut limits = String::new();
        if let Some(healed) = healed {
            limits +=
                &format!("; only {} are sure to work and reach each other", nodes.of_set(healed));
        }
        if let Some(hub) = calm.hub {
            limits +=
                &format!("; only the links of {} are sure to work", nodes.of_node(NodeId(hub)));
        }
        if !lines.is_empty() || !limits.is_empty() {
            lines.push(format!("at {}: the faults end{limits}", Span::nanos(end.at_ns)));
        }
    }
    lines.iter().map(|line| round_times(line)).collect()
}

/// Adds the beginnings and ends of the latest faults to the steps. Those that stop processes or start commands have steps already.
pub(super) fn insert_as_steps(
    steps: &mut Vec<Step>,
    begun: &[TracedFault],
    failed_at: u64,
    nodes: &NodeNames,
) {
    let has_own_step = |fault: &Fault| {
        fault.chaos_kind().is_some_and(ChaosKind::stops_processes) || fault.command_name().is_some()
    };
    let latest = begun
        .iter()
        .rev()
        .filter(|it| it.at_ns <= failed_at && it.has_effect)
        .take(MAX_RANDOM_FAULTS);
    for fault in latest.filter(|it| !has_own_step(&it.fault)) {
        let whom = nodes.translate(&fault.whom);
        let beginning = (
            fault.at_ns,
            EventKind::FaultBegan,
            format!("a fault begins: {}", describe(fault, &whom, "")),
        );
        let kind = fault.fault.label().replace(['_', '-'], " ");
        let end = fault.ended_at_ns.filter(|at_ns| *at_ns <= failed_at);
        let end = end.map(|at_ns| {
            (
                at_ns,
                EventKind::FaultEnded,
                format!("a fault ends: {kind}, which began at {}", Span::nanos(fault.at_ns)),
            )
        });
        for (at_ns, kind, what) in [beginning].into_iter().chain(end) {
            let index = steps.partition_point(|step| step.at_ns < at_ns);
            for cause in steps.iter_mut().filter_map(|step| step.cause.as_mut()) {
                *cause += usize::from(*cause >= index);
            }
            let what = round_times(&what);
            steps.insert(
                index,
                Step { at_ns, kind: kind.name().to_owned(), what, ..Step::default() },
            );
        }
    }
}

/// `length` says how long the fault has really lasted, which the calm phase may have cut short.
fn describe(TracedFault { fault, change, .. }: &TracedFault, whom: &str, length: &str) -> String {
    match change {
        None if let Some(words) = describe_socket_fault(fault, whom, length) => words,
        None if let Some(name) = fault.command_name() => {
            format!("the command `{}` on {whom}", name.escape_debug())
        }
        None if fault.is_sigterm() => {
            format!("SIGTERM on {whom}{length}")
        }
        Some(change) if change.switch_off => {
            format!("change of members to {whom}, then the removed nodes are switched off")
        }
        Some(_) => format!("change of members to {whom}"),
        None if fault.partition.is_some() => {
            format!("partition: nothing gets through {whom}{length}{}", details(fault))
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
        let peer = serde_json::to_string(peer).ok()?;
        text += &format!(", only with {}", peer.replace('"', "").replace(':', ": "));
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
            .any(|word| !["", "all", "node", "nodes", "client"].contains(&word)),
        _ => true,
    };
    let fields = fields.into_iter().chain(own.into_iter().flatten()).filter(is_told);
    let mut words = String::new();
    for (name, value) in fields {
        words += &format!(", {}", describe_field(&name, &value));
    }
    if let Some(when) = &fault.when {
        let side = if when.side == SeamSide::Before { "before" } else { "after" };
        words += &format!(", just {side} a `{}`", when.seam);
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

fn describe_field(name: &str, value: &Value) -> String {
    let plain =
        |value: &Value| value.to_string().replace('"', "").replace(':', ": ").replace(',', ", ");
    match (name, value.as_u64()) {
        ("extra", _) => format!("{} longer on average", plain(&value["mean"])),
        ("ratio", _) => format!("in {} of the cases", plain(value)),
        ("times", _) => format!("{} times as long", plain(value)),
        ("after_effects", Some(count)) => {
            format!("after {} of a step", format_count(count, "effect"))
        }
        _ => format!("{name} {}", plain(value)),
    }
}
