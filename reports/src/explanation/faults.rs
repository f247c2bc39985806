//! Describes the faults that came before a failure.

use super::evidence::last_lines;
use crate::trace_names::fault_number;
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_sim::check::HighlightKind;
use interregnum_sim::run::outcome::Outcome;
use interregnum_sim::scenario::{Fault, Scenario};
use serde_json::Value;

/// The most faults. The latest ones are listed.
pub(super) const MAX_FAULTS: usize = 6;

/// Describes the faults and changes of members of the file that began before the failure, and their end.
pub(super) fn of_file(scenario: &Scenario, outcome: &Outcome) -> Vec<String> {
    let failed_at = outcome.violation.as_ref().map_or(0, |violation| violation.at_ns);
    let events = |kind| {
        outcome
            .highlights
            .iter()
            .filter(move |event| event.kind == kind && event.at_ns <= failed_at)
    };
    let members = scenario.members();
    let described = events(HighlightKind::FaultBegan).filter_map(|began| {
        let id = fault_number(&began.what)?;
        let has_id = |index: usize, dice: Option<u32>| dice.map_or(index as u64, u64::from) == id;
        let mut faults = scenario.faults.iter().enumerate();
        let details = match faults.find(|(index, fault)| has_id(*index, fault.dice)) {
            Some((_, fault)) => details(fault),
            None => {
                let mut changes = (scenario.faults.len()..).zip(&members.changes);
                let (_, change) = changes.find(|(index, change)| has_id(*index, change.dice))?;
                if change.switch_off { ", then the removed nodes are switched off" } else { "" }
                    .into()
            }
        };
        let what = began.what.split_once(": ")?.1.replace('_', " ");
        Some(format!("at {}: {what}{details}", Span::nanos(began.at_ns)))
    });
    let mut lines = last_lines(described.collect(), MAX_FAULTS, "earlier fault");
    if !members.changes.is_empty() {
        lines.insert(0, format!("at the start, the members are {}", scenario.founders()));
    }
    if let (Some(end), Some(calm)) = (events(HighlightKind::Calm).next(), &outcome.calm) {
        let healed =
            calm.healed.as_ref().filter(|healed| healed.len() < scenario.cluster.nodes.into());
        let healed = healed.map(|healed| healed.iter().copied().map(NodeId).collect::<NodeSet>());
        let limits = healed.map_or(String::new(), |healed| {
            format!("; only {healed} are sure to work and reach each other")
        }) + &calm
            .hub
            .map_or(String::new(), |hub| format!("; only the links of n{hub} are sure to work"));
        if !lines.is_empty() || !limits.is_empty() {
            lines.push(format!("at {}: the faults end{limits}", Span::nanos(end.at_ns)));
        }
    }
    lines
}

/// Returns the fields of a fault that its kind and its nodes do not tell.
fn details(fault: &Fault) -> String {
    let Ok(Value::Object(mut fields)) = serde_json::to_value(fault) else { return String::new() };
    let own = fields.remove(fault.kind_name()).and_then(|own| own.as_object().cloned());
    let is_told = |(name, value): &(String, Value)| match name.as_str() {
        "at" | "dice" | "why" | "limits" => false,
        "target" => value
            .to_string()
            .split(|c: char| !c.is_alphabetic())
            .any(|word| !["", "all", "node", "nodes"].contains(&word)),
        _ => true,
    };
    let fields = fields.into_iter().chain(own.into_iter().flatten()).filter(is_told);
    let text: String = fields.map(|(name, value)| format!(",{name} {value}")).collect();
    text.replace('"', "").replace(':', ": ").replace(',', ", ")
}
