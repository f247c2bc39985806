//! Shows the distributions of many seeds: their percentiles, and a histogram of each.

use super::table;
use crate::formats::bars::chart::{BAD, BOTTOM, MAX_VALUE, RULE, axes, picture};
use crate::formatting::format_number;
use crate::results::distribution::Distribution;
use crate::results::summary::MeasureLimit;
use crate::{ScenarioSummary, tables};
use maud::{Html, html};
use plotters::prelude::*;

const MAX_BARS: u64 = 30;
/// The most labels below a histogram.
const MAX_LABELS: u64 = 5;

pub(super) fn section(summary: &ScenarioSummary) -> Html {
    let headlines = summary.distributions.headlines();
    html! {
        div.distributions {
            @for distribution in headlines.iter().filter(|it| !it.is_always_zero()) {
                figure {
                    figcaption { b { (distribution.title) } }
                    (percentiles(distribution))
                    (histogram(distribution, summary.limit_of(distribution), 1_500))
                }
            }
        }
        (all_measures(summary))
    }
}

/// Shows only the measures whose limits were broken, in little room.
pub(super) fn broken_limits(summary: &ScenarioSummary) -> Html {
    html! {
        @for (distribution, limit) in summary.broken_limits() {
            div.distributions.broken {
                figure { (histogram(distribution, Some(limit), 900)) }
                figure { figcaption { b { (distribution.title) } ", " (limit.describe(distribution)) } (percentiles(distribution)) }
            }
        }
    }
}

pub(super) fn all_measures(summary: &ScenarioSummary) -> Html {
    let measures = tables::measures(summary);
    html! {
        @if !measures.is_empty() { details { summary { "All measures" } (table::section(&measures)) } }
    }
}

fn percentiles(distribution: &Distribution) -> Html {
    let mut columns = Vec::from(distribution.figures().map(|(name, _)| format!(">{name}")));
    columns.push(">its seed".to_owned());
    let mut cells = Vec::from(distribution.figures().map(|(_, value)| value));
    cells.push(format!("{:#x}", distribution.worst_seed));
    table::plain(&columns, &[cells])
}

/// The bars that may have values beyond the limit are red.
fn histogram(distribution: &Distribution, limit: Option<&MeasureLimit>, height: u32) -> Html {
    let (width, bars) = distribution.histogram(MAX_BARS);
    let width = width.min(MAX_VALUE / MAX_BARS);
    let inside = |value: u64| value.min(MAX_VALUE);
    let first = inside(bars.first().map_or(0, |(from, _)| *from));
    let end = inside(bars.last().map_or(0, |(from, _)| *from)).max(first) + width;
    let highest = inside(bars.iter().map(|(_, count)| *count).max().unwrap_or(0)).max(1);
    let step = ((end - first) / width).div_ceil(MAX_LABELS - 1).max(1) * width;
    let labels =
        Vec::from_iter((0..MAX_LABELS).map(|nth| first + nth * step).filter(|at| *at <= end));
    let label = format!("A histogram of: {}", distribution.title);
    picture(3_800, height, &label, |area| {
        let mut chart = axes(
            &area.margin(70, 0, 0, 0),
            450,
            BOTTOM,
            (first..end).with_key_points(labels),
            &|value| distribution.format(*value),
            0..highest,
            &|count| format_number(*count),
        )?;
        for (from, count) in &bars {
            let from = (*from).clamp(first, end - width);
            // A single run among thousands must still be visible.
            let corners =
                [(from, 0), (from + width - width / 10, inside(*count).max(highest / 20))];
            let is_beyond =
                limit.is_some_and(|it| it.is_broken_within(from..from + width, distribution));
            chart.draw_series([Rectangle::new(
                corners,
                if is_beyond { BAD } else { RULE }.filled(),
            )])?;
        }
        if let Some(limit) = limit.filter(|limit| (first..=end).contains(&limit.value)) {
            let ends = [(limit.value, 0), (limit.value, highest)];
            // The style sheet makes lines with an opacity of 0.9 dashed.
            chart.draw_series([PathElement::new(ends, BAD.mix(0.9).stroke_width(14))])?;
        }
        Ok(())
    })
}
