//! Adds the faults and the nodes of a run that has no story, from what its outcome holds.
//!
//! A short run has the highlights of all its faults. A long one keeps only some of them, and has curves that say for each stretch
//! of time how much of it a fault or a condition of a node has lasted.

use super::Shown;
use super::rows::{BAND_HEIGHT, MAX_LABEL_ROWS, MAX_LABELS};
use crate::formats::bars::chart::{DOWN, FAULT, PAUSE, RULE};
use crate::formats::bars::figure::{Figure, Paint, Span};
use crate::formats::highlight_bars::{Bar, bars_of};
use interregnum_core::NodeId;
use interregnum_sim::check::HighlightKind;
use interregnum_sim::outcome::{RowSubject as Row, TimeLineRow};
use std::collections::BTreeMap;

/// The most points that are read from the curves. The simulator writes fewer.
const MAX_POINTS: usize = 5_000;
/// A stretch is drawn pale if its condition has lasted for less than this share of it, in per cent.
const FULL_SHARE: u64 = 95;

/// A stretch of time in which the condition of a row holds.
struct Period {
    from_ns: u64,
    to_ns: u64,
    is_partial: bool,
}

impl<'r> Shown<'r> {
    pub(super) fn add_rows_without_story(&self, figure: &mut Figure<'r>) {
        let bars = bars_of(self.outcome, self.end_ns());
        let mut rows = self.periods_in_time_line();
        let has_all_highlights = rows.is_empty();
        if has_all_highlights {
            for bar in &bars {
                let period = Period { from_ns: bar.from, to_ns: bar.to, is_partial: false };
                rows.entry(row_of(bar)).or_default().push(period);
            }
        }
        let has_labels = has_all_highlights && self.add_labelled_faults(figure, &bars);
        let mut nodes = BTreeMap::<u8, Vec<Span<'r>>>::new();
        for node in self.outcome.highlights.iter().filter_map(|highlight| highlight.node) {
            nodes.entry(node).or_default();
        }
        for (row, periods) in &rows {
            let (node, paint) = match row {
                Row::Fault(kind) if !has_labels => {
                    figure.add_band(kind, BAND_HEIGHT, spans(periods, Paint::new("fault", FAULT)));
                    continue;
                }
                Row::Down(node) => (node, Paint { eighths: (1, 7), ..Paint::new("down", DOWN) }),
                Row::Paused(node) => (node, Paint::new("paused", PAUSE).framed()),
                // Otherwise the lanes of the roles show the leaders.
                Row::Leads(node) if self.outcome.lanes.is_empty() => {
                    (node, Paint::new("leads", RULE))
                }
                _ => continue,
            };
            nodes.entry(*node).or_default().extend(spans(periods, paint));
        }
        for (node, spans) in nodes {
            figure.add_band(&self.names.of_node(NodeId(node)), BAND_HEIGHT, spans);
        }
    }

    fn periods_in_time_line(&self) -> BTreeMap<Row, Vec<Period>> {
        let mut rows = BTreeMap::<Row, Vec<Period>>::new();
        let mut points_left = MAX_POINTS;
        for TimeLineRow { subject: row, points } in self
            .outcome
            .time_line
            .iter()
            .filter(|row| !matches!(row.subject, Row::Queue | Row::Refused))
        {
            let periods = rows.entry(row.clone()).or_default();
            for pair in points.windows(2).take(points_left) {
                let (from_ns, share) = pair[0];
                if share > 0 {
                    periods.push(Period {
                        from_ns,
                        to_ns: pair[1].0,
                        is_partial: share < FULL_SHARE,
                    });
                }
            }
            points_left = points_left.saturating_sub(points.len());
        }
        rows
    }

    /// Adds each fault with its words. Returns false, and adds none, if they do not fit.
    fn add_labelled_faults(&self, figure: &mut Figure<'r>, bars: &[Bar]) -> bool {
        let mut faults = Vec::new();
        for bar in bars.iter().filter(|bar| bar.node.is_none()) {
            let label = self.names.translate(&bar.label);
            faults.push(Span { label, ..Paint::new("fault", FAULT).span(bar.from, bar.to) });
        }
        let row_count = figure.rows.len();
        let fit = faults.len() <= MAX_LABELS && figure.add_labelled(&faults, MAX_LABEL_ROWS);
        if !fit {
            figure.rows.truncate(row_count);
        }
        fit
    }
}

fn spans<'r>(periods: &[Period], paint: Paint<'r>) -> Vec<Span<'r>> {
    let pale = Paint { name: "pale: only part of the time", ..paint.pale() };
    let mut spans = Vec::new();
    for period in periods {
        let paint = if period.is_partial { pale } else { paint };
        spans.push(paint.span(period.from_ns, period.to_ns));
    }
    spans
}

fn row_of(bar: &Bar) -> Row {
    match (bar.node, bar.kind) {
        (Some(node), HighlightKind::Down) => Row::Down(node),
        (Some(node), HighlightKind::Paused) => Row::Paused(node),
        (Some(node), _) => Row::Leads(node),
        (None, _) => Row::of_fault(bar.fault.as_ref()),
    }
}
