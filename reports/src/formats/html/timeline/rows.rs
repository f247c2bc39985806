//! Adds the rows of a story to a figure: its phases, its faults and the conditions of its nodes.

use super::Shown;
use crate::formats::bars::chart::{BAD, DOWN, FAULT, GOOD, PAUSE};
use crate::formats::bars::figure::{Figure, Paint, Span};
use crate::formatting::abridged;
use crate::story::MomentKind;
use crate::story::scene::{Condition, NodeStates, periods};
use crate::story::words::calm_began_ns;
use plotters::style::Color;

pub(super) const BAND_HEIGHT: u32 = 140;
pub(super) const MAX_NODE_ROWS: usize = 8;
/// Up to this many faults have labels, if they fit into `MAX_LABEL_ROWS` rows.
pub(super) const MAX_LABELS: usize = 8;
pub(super) const MAX_LABEL_ROWS: usize = 4;
const MAX_TITLE_CHARS: usize = 44;
/// The mark of the failure in the row of a node takes this part of the time line.
const PARTS_OF_MARK: u64 = 150;

impl<'r> Shown<'r> {
    /// Marks the calm phase and the failure.
    pub(super) fn add_phases(&self, figure: &mut Figure<'r>) {
        let mut marks = Vec::new();
        if let Some(violation) = &self.outcome.violation {
            let label = format!("✘ {}", abridged(&violation.invariant, MAX_TITLE_CHARS));
            marks
                .push(Span { label, ..Paint::new("", BAD).span(violation.at_ns, violation.at_ns) });
        }
        if let Some(at_ns) = calm_began_ns(self.outcome) {
            let label = "calm phase".to_owned();
            marks.push(Span { label, ..Paint::new("", GOOD).span(at_ns, u64::MAX) });
        }
        figure.lines.extend(marks.iter().map(|mark| (mark.from, mark.paint.color.to_rgba())));
        figure.add_labelled(&marks, 2);
    }

    /// Adds the faults with their words if there are few, and otherwise in one band.
    pub(super) fn add_faults(&self, figure: &mut Figure<'r>) {
        let paint = Paint::new("fault", FAULT);
        let calm_ns = calm_began_ns(self.outcome).unwrap_or(u64::MAX);
        let mut faults = Vec::new();
        let mut is_whole = self.outcome.violation.is_some() || self.story.left_out == 0;
        for moment in self.story.moments.iter().filter(|it| it.kind == MomentKind::Fault) {
            let until_ns = moment.until_ns.unwrap_or(calm_ns).max(moment.at_ns);
            faults.push(Span { label: moment.what.clone(), ..paint.span(moment.at_ns, until_ns) });
            is_whole &= moment.repeats.is_none();
        }
        let row_count = figure.rows.len();
        if faults.len() > MAX_LABELS || !figure.add_labelled(&faults, MAX_LABEL_ROWS) {
            figure.rows.truncate(row_count);
            is_whole = false;
        }
        let mut band = Vec::from_iter(faults.iter().map(|fault| paint.span(fault.from, fault.to)));
        band.extend(self.story.other_faults.iter().map(|(from, to)| paint.span(*from, *to)));
        if !is_whole && !band.is_empty() {
            figure.add_band("faults", BAND_HEIGHT, band);
        }
    }

    pub(super) fn add_nodes(&self, figure: &mut Figure<'r>) {
        for history in self.story.shown_nodes(MAX_NODE_ROWS) {
            // Later bars cover earlier ones.
            let mut spans = self.cuts_of(history);
            for (from_ns, to_ns, condition) in periods(&history.conditions) {
                let paint = match condition {
                    Condition::Runs => continue,
                    Condition::PartlyStopped => Paint::new("partly stopped", DOWN).pale(),
                    Condition::Paused => Paint::new("paused", PAUSE).framed(),
                    Condition::Down => Paint { eighths: (1, 7), ..Paint::new("down", DOWN) },
                };
                spans.push(paint.span(from_ns, to_ns));
            }
            if let Some(violation) = &self.outcome.violation
                && self.story.blamed.contains(&history.node)
            {
                let paint = Paint { eighths: (1, 7), ..Paint::new("the failure", BAD) };
                let margin_ns = self.end_ns() / PARTS_OF_MARK;
                let at_ns = violation.at_ns;
                spans.push(
                    paint.span(at_ns.saturating_sub(margin_ns), at_ns.saturating_add(margin_ns)),
                );
            }
            figure.add_band(&history.name, BAND_HEIGHT, spans);
        }
    }

    fn cuts_of(&self, history: &NodeStates) -> Vec<Span<'r>> {
        let paint = Paint { eighths: (3, 5), ..Paint::new("has a cut link", FAULT).pale() };
        let mut spans = Vec::new();
        for (from_ns, to_ns, cut) in periods(&self.story.links) {
            if cut.iter().any(|(from, to)| [*from, *to].contains(&history.node)) {
                spans.push(paint.span(from_ns, to_ns));
            }
        }
        spans
    }
}
