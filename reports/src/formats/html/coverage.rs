//! Shows the properties of a suite against the kinds of faults. An empty cell is a gap in the tests.

use super::table;
use crate::tables::overview::System;
use crate::tables::{self, Text};
use crate::{PropertySum, ScenarioSummary};
use interregnum_sim::scenario::ChaosKind;
use maud::{Html, html};
use std::collections::BTreeSet;

/// A stored file may have any number of kinds and properties.
const MAX_KINDS: usize = 48;
const MAX_ROWS_OF_SYSTEM: usize = 300;

pub(super) fn section(summaries: &[ScenarioSummary]) -> Html {
    let mut systems = System::all(summaries);
    systems.retain(|system| !system.properties.is_empty());
    let mut kinds = BTreeSet::from_iter(systems.iter().flat_map(|it| it.effects.keys().copied()));
    // A kind that a system claims to survive, and that no scenario has, is the largest gap.
    for summary in summaries.iter().filter(|summary| summary.conditions.is_some()) {
        let all = ChaosKind::GENERAL.iter().map(|kind| kind.field());
        kinds.extend(all.filter(|kind| summary.claims_to_survive(kind)));
    }
    let kinds = Vec::from_iter(kinds.into_iter().take(MAX_KINDS));
    html! {
        @if !systems.is_empty() {
            h3 { "Invariants and liveness against faults" }
            p.soft.note {
                "A cell counts the scenarios with a run in which the property was exercised and that kind of fault had an effect. "
                "An empty cell is a gap in the tests. A grey cell is a kind that the system does not claim to survive."
            }
            div.scroll { table.coverage {
                @for system in &systems {
                    tbody {
                        tr {
                            th scope="col" { (system.name) } th scope="col" { "Verdict" }
                            th.n scope="col" { "Exercised" } th.n scope="col" { "Planted" br; "bugs" }
                            @for kind in &kinds { th.kind scope="col" { span { (kind) } } }
                        }
                        @for sum in own_properties(system, &systems).take(MAX_ROWS_OF_SYSTEM) { (row(system, sum, &kinds)) }
                    }
                }
            } }
        }
    }
}

/// Leaves out a property of a lower layer if that layer's own system has a row for it, unless it has failed here.
fn own_properties<'s>(
    system: &'s System<'_>,
    all: &'s [System<'_>],
) -> impl Iterator<Item = &'s PropertySum> {
    let is_lower =
        |system: &System<'_>, id: &String| system.scenarios[0].lower_properties.contains(id);
    system.properties.iter().filter(move |sum| {
        let id = &sum.total.id;
        let owns = |other: &System<'_>| {
            !is_lower(other, id)
                && other
                    .properties
                    .iter()
                    .any(|it| it.total.id == *id && it.total.name == sum.total.name)
        };
        !is_lower(system, id) || sum.violated_runs > 0 || !all.iter().any(owns)
    })
}

fn row(system: &System<'_>, sum: &PropertySum, kinds: &[&str]) -> Html {
    let property = &sum.total;
    let sound = Vec::from_iter(system.scenarios.iter().filter(|it| !it.expects_failure()));
    let name = Text::from(format!("{} {}", property.id, property.name));
    html! {
        tr {
            td { (table::folded(&name.with_detail(&property.formula))) }
            td { (table::text(&Text::result_of(property))) }
            td.n { (table::text(&Text::times_exercised(property))) }
            td.n { (table::folded(&tables::proving_bugs(system.scenarios[0], &property.id))) }
            @for kind in kinds {
                @let count = sound.iter().filter(|it| it.was_exercised_under(property, kind)).count();
                @if count > 0 { td.tested { (count) } }
                @else { td.unclaimed[!sound.iter().any(|it| it.claims_to_survive(kind))] {} }
            }
        }
    }
}
