//! Shows the logs of all programs of a run in one table, with the faults and the calls.

use crate::explanation::Explanation;
use crate::formatting::{format_count, format_instant, format_number, printable_text};
use interregnum_sim::campaign::recording::LogKind;
use maud::{Html, html};

/// The table is folded away at first, so a browser lays it out only when a reader asks for it.
pub(super) fn section(explanation: &Explanation) -> Html {
    let Some(log) = &explanation.log else { return html! {} };
    html! {
        details.log {
            summary { "The logs of all nodes, with the faults and the calls: " (format_count(log.entries.len() as u64, "line")) }
            @if log.omitted > 0 {
                p.soft {
                    "These are the last lines, after the latest warnings and faults before them. " (format_number(log.omitted))
                    " earlier lines are left out. The folder of a failure has the whole log of each real program."
                }
            }
            div.scroll { table.data {
                thead { tr { th.n { "Time" } th { "Node" } th { "Kind" } th { "Line" } } }
                tbody {
                    @for entry in &log.entries {
                        @let (kind, text) = match entry.kind {
                            // An entry without a process is the simulator's own, and lists the nodes of a fault.
                            LogKind::Fault if entry.process.is_empty() => ("fault", explanation.node_names.translate(&entry.text)),
                            LogKind::Fault => ("fault", entry.text.clone()),
                            LogKind::Call => ("call", entry.text.clone()),
                            LogKind::Warning => ("warning", entry.text.clone()),
                            _ => ("log", entry.text.clone()),
                        };
                        tr class=(kind) {
                            td.n data-value=(entry.at_ns) { (format_instant(entry.at_ns)) }
                            td { (explanation.node_names.of_process(&entry.process)) }
                            td { (kind) }
                            td { (printable_text(&text)) }
                        }
                    }
                }
            } }
        }
    }
}
