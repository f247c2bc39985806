//! Shows the single lasting faults of a scenario against their targets. An empty cell is one that no seed has had yet.

use super::table::with_code;
use crate::ScenarioSummary;
use crate::formatting::format_number;
use crate::results::summary::sweep::{MAX_ROWS, MAX_TARGETS, SweepCell, SweepTable};
use maud::{Html, html};
use std::collections::BTreeMap;

/// Shows one table for each system, with the runs of all its scenarios.
pub(super) fn sections_of_systems(summaries: &[ScenarioSummary]) -> Html {
    let mut tables = BTreeMap::<&str, SweepTable>::new();
    for summary in summaries.iter().filter(|summary| !summary.expects_failure()) {
        tables.entry(&summary.case.system).or_default().merge(&summary.sweep);
    }
    html! { @for (system, table) in &tables { (section(system, table)) } }
}

pub(super) fn section(system: &str, table: &SweepTable) -> Html {
    let (swept, all) = table.progress();
    html! {
        @if all > 0 {
            details {
                summary { "Single lasting faults of " (system) ": " (format_number(swept)) " of " (format_number(all)) " swept" }
                p.soft.note {
                    "A cell counts the runs in which that fault alone lasted at that target, and had an effect. "
                    "With 0, it hit nothing in its runs. An empty cell has had no run yet, and a grey one does not exist."
                }
                div.scroll { table.sweep {
                    thead { tr {
                        th scope="col" { "Fault" }
                        @for target in table.targets.iter().take(MAX_TARGETS) { th scope="col" { (with_code(target)) } }
                    } }
                    tbody { @for row in table.rows.iter().take(MAX_ROWS) { tr {
                        td { (with_code(&row.fault)) }
                        @for cell in row.cells.iter().take(MAX_TARGETS) {
                            @match cell {
                                None => td.unclaimed {},
                                Some(SweepCell(0, _)) => td {},
                                Some(SweepCell(_, effective)) => td.tested[*effective > 0] { (effective) },
                            }
                        }
                    } } }
                } }
            }
        }
    }
}
