//! Draws the story of a run as a time line, as the terminal does. Faults are at the top. Below them are a row for each node, the
//! holders of roles, the outages, and the latency. Only the failure is red.

mod course;
mod curves;
mod holders;
mod odds;
mod outages;
mod rows;
mod waits;
mod without_story;

use crate::explanation::NodeNames;
use crate::formats::bars::figure::Figure;
use crate::formatting::format_number;
use crate::story::Story;
pub(super) use course::figure as course_figure;
use interregnum_sim::check::ReportTable;
use interregnum_sim::outcome::Outcome;
use maud::{Html, html};
pub(super) use odds::odds_section;

/// The time line goes on after a failure for this part of the time before it.
const PARTS_AFTER_FAILURE: u64 = 10;

/// A run with its story. A run that has none, such as one of an earlier release, gets an empty story.
#[derive(Clone, Copy)]
pub(super) struct Shown<'r> {
    pub(super) story: &'r Story,
    pub(super) outcome: &'r Outcome,
    pub(super) names: &'r NodeNames,
}

impl Shown<'_> {
    fn end_ns(&self) -> u64 {
        match &self.outcome.violation {
            Some(violation) => {
                violation.at_ns.saturating_add(violation.at_ns / PARTS_AFTER_FAILURE)
            }
            None => self.outcome.virtual_ns,
        }
    }

    pub(super) fn figure(&self) -> Html {
        let mut figure = Figure::new(0, self.end_ns());
        self.add_phases(&mut figure);
        if self.story.nodes.is_empty() {
            self.add_rows_without_story(&mut figure);
        } else {
            self.add_faults(&mut figure);
            self.add_nodes(&mut figure);
        }
        let hidden_lanes = self.add_lanes(&mut figure);
        self.add_outages(&mut figure);
        waits::add_to(&mut figure, self.outcome);
        let shown_nodes = self.story.nodes.len().min(rows::MAX_NODE_ROWS) as u64;
        let nodes = self.story.hidden_nodes.saturating_add(self.story.nodes.len() as u64);
        let caption = html! {
            @if nodes > shown_nodes { (shown_nodes) " of " (nodes) " nodes. " }
            @if hidden_lanes > 0 { "Further roles that are not drawn: " (hidden_lanes) "." }
        };
        figure.draw(&caption, "The time line: faults, nodes, roles, and the waits of clients")
    }

    /// Shows the curves and the tables, folded.
    pub(super) fn further_figures(&self) -> Html {
        html! {
            details {
                summary { "The curves and tables of this run" }
                (curves::figures(self))
                @for table in self.outcome.tables.iter() { (system_table(table)) }
                (outages::outages_table(&self.outcome.latency))
                (waits::waits_summary(self.outcome))
            }
        }
    }
}

fn system_table(table: &ReportTable) -> Html {
    html! {
        h4 { (table.title) }
        (super::table::plain(&table.columns, &table.rows))
        @if table.left_out > 0 { p.soft { (format_number(table.left_out)) " earlier rows are not shown." } }
    }
}

#[cfg(test)]
mod tests;
