//! Finds the processes that a fault's target means at the moment when the fault begins.

use crate::leadership::process::Process;
use crate::leadership::workload::Users;
use interregnum_core::consensus::Consensus;
use interregnum_core::leadership::{LeadershipProcess, RoleId, SERVICE};
use interregnum_core::leadership::{Message, Notice, Record};
use interregnum_paxos::eras;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use serde_json::Value;

/// The target words of this system.
///
/// `holder` is a client that leads a role: `{ "holder": { "role": 3 } }`, or any role if none is given.
/// `holder-service` is the service on that client's node. `log-leader` is the service that leads the log.
pub(super) const TARGET_WORDS: &[&str] = &["holder", "holder-service", "log-leader"];

/// The target words that mean one process of a node.
pub(super) const PROCESS_WORDS: &[&str] = &["holder", "holder-service"];

/// The clients to which the log has given a role. They lead only once they have learned of that. Faults cannot target this word.
pub(super) const ASSIGNEE: &str = "assignee";

/// Returns the processes that a target word means now.
pub(super) fn resolve(
    word: &str,
    argument: Option<&Value>,
    view: View<'_, Process>,
) -> Vec<ProcessId> {
    let role = argument.and_then(role_of);
    let holders = holders(role, view);
    match word {
        "holder" => holders.collect(),
        "holder-service" => holders.map(|holder| ProcessId { part: SERVICE, ..holder }).collect(),
        "log-leader" => view.with_layer(eras::leader).into_iter().collect(),
        ASSIGNEE => assignees(view),
        _ => Vec::new(),
    }
}

fn assignees(view: View<'_, Process>) -> Vec<ProcessId> {
    let leader = view.with_layer(eras::leader).and_then(|leader| view.machine(leader));
    let Some(LeadershipProcess::Service(service)) = leader else { return Vec::new() };
    let holders = service.log().app().roles().filter_map(|(_, role)| role.holder);
    holders.map(|holder| holder.client).collect()
}

/// Returns the processes that lead this role now, or any role.
fn holders(role: Option<RoleId>, view: View<'_, Process>) -> impl Iterator<Item = ProcessId> {
    view.processes().filter(move |process| leads(*process, role, view))
}

fn leads(process: ProcessId, role: Option<RoleId>, view: View<'_, Process>) -> bool {
    let client = match view.machine(process) {
        Some(LeadershipProcess::Client(client)) => client,
        Some(LeadershipProcess::Library(library)) => library.client(),
        _ => return false,
    };
    let now = view.local_time(process.node);
    client.led_roles(now).any(|(led_role, _)| role.is_none_or(|role| role == led_role))
}

/// Returns true if a client that is not paused leads the role.
pub(super) fn has_running_holder(role: RoleId, view: View<'_, Process>) -> bool {
    // The first service usually knows that client, which saves a look at all others.
    let mut named = None;
    if let Some(LeadershipProcess::Service(service)) = view.machine(ProcessId::main(NodeId(0))) {
        named = service.log().app().role(role).and_then(|role| role.holder);
    }
    let mut clients = named.map(|holder| holder.client).into_iter().chain(view.processes());
    clients.any(|client| leads(client, Some(role), view) && !view.is_paused(client))
}

/// Returns an error message if the argument does not name a role of the workload.
pub(super) fn wrong_argument(scenario: &Scenario, word: &str, argument: &Value) -> Option<String> {
    if word == "log-leader" {
        return Some(
            "`log-leader` takes no argument: the log has one leader for all roles".to_owned(),
        );
    }
    let Some(RoleId(role)) = role_of(argument) else {
        return Some(format!("found `{argument}`, expected a role: {{\"role\": 0}}"));
    };
    let roles = scenario.workload.get("roles").and_then(Value::as_u64);
    let roles = roles.unwrap_or_else(|| Users::default().roles.into());
    (u64::from(role) >= roles).then(|| {
        format!("there is no role {role}: the workload has roles 0 to {}", roles.max(1) - 1)
    })
}

/// Returns the role that an argument such as `{ "role": 3 }` names. Returns None if the argument has any other field.
fn role_of(argument: &Value) -> Option<RoleId> {
    let fields = argument.as_object().filter(|fields| fields.len() == 1)?;
    u32::try_from(fields.get("role")?.as_u64()?).ok().map(RoleId)
}

pub(super) const fn message_class(message: &<Process as Machine>::Message) -> &'static str {
    match message {
        Layers::Lower(message) => eras::message_class(message),
        Layers::Upper(Message::Propose { .. }) => "propose",
        Layers::Upper(Message::Act { .. }) => "act",
        Layers::Upper(Message::Acted { .. }) => "acted",
    }
}

pub(super) const fn record_kind(record: &<Process as Machine>::Record) -> &'static str {
    match record {
        Layers::Lower(record) => eras::record_kind(record),
        Layers::Upper(Record::Start(_)) => "starts",
        Layers::Upper(Record::Seen { .. }) => "epoch",
    }
}

pub(super) const fn seam(event: &Event<'_, Process>) -> Option<&'static str> {
    match event {
        Event::Noticed { notice: Layers::Upper(Notice::Elected { .. }), .. } => Some("told"),
        Event::Sent { message: Layers::Upper(Message::Act { .. }), .. } => Some("acts"),
        Event::Noticed { notice: Layers::Upper(Notice::Yield { .. }), .. } => Some("yields"),
        _ => None,
    }
}
