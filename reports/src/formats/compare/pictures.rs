//! Draws the pictures on the page of a comparison.

use super::{ComparisonResults, ComparisonRow, format_rounded};
use crate::formats::bars::chart::{
    BAD, BOTTOM, FAULT, Format, GOOD, MAX_VALUE, PAUSE, RULE, SOFT, axes, font, picture, time_axis,
};
use crate::formats::bars::figure::{self, Figure, LEFT, Paint, WIDTH, cut};
use crate::formatting::format_time;
use crate::results::distribution::Distribution;
use interregnum_core::Span;
use interregnum_sim::system::TimingFigure;
use maud::{Html, html};
use plotters::coord::ranged1d::{AsRangedCoord, ValueFormatter};
use plotters::prelude::*;

/// The room for the legend, to the right of a chart.
const LEGEND_WIDTH: u32 = 2_300;
/// The distance between two rows on the axis of a setting.
const ROW_STEP: u64 = 1_000;

/// The name, the points and the colour of a line.
type Line = (String, Vec<(u64, u64)>, RGBAColor);

/// Draws the faults and, below them, the outages of each system.
pub(super) fn time_lines(compared: &ComparisonResults) -> Html {
    let end = compared.rows.iter().map(|row| row.sum.first.1).max().unwrap_or(0);
    let mut figure = Figure::new(0, end);
    let faults = compared.rows.iter().take(1).flat_map(|row| &row.sum.faults);
    let faults = faults.map(|(from, to, what)| figure::Span {
        label: what.clone(),
        ..Paint::new("fault", SOFT).span(*from, *to)
    });
    let faults: Vec<_> = faults.collect();
    if !figure.add_labelled(&faults, 4) {
        figure.rows.clear();
        figure.add_band("faults", 220, faults);
    }
    for row in &compared.rows {
        let (outages, run_ns) = &row.sum.first;
        let outages =
            outages.iter().map(|it| Paint::new("outage", BAD).span(it.at_ns, it.until_ns()));
        let served = Paint::new("served", GOOD).pale().span(0, *run_ns);
        figure.add_band(&row.name, 260, [served].into_iter().chain(outages).collect());
    }
    figure.draw(&html! {}, "time lines")
}

/// For each length from 100 ms to the longest, draws the share of outages that lasted longer. The axis is logarithmic,
/// so that short and long outages can be compared in one picture. If one curve is below another everywhere, that
/// system recovers faster from outages of every length.
pub(super) fn outage_lengths(compared: &ComparisonResults) -> Html {
    const SHORTEST_NS: u64 = 100_000_000;
    let longest_ns = compared.rows.iter().filter_map(|row| row.sum.outage_percentile_ns(1_000));
    let longest_ns = longest_ns.max().unwrap_or(0).min(MAX_VALUE / 2);
    // The length doubles every eight steps.
    let lengths = (0..).map(|step| (SHORTEST_NS << (step / 8)) / 8 * (8 + step % 8));
    let end = longest_ns.div_ceil(SHORTEST_NS).next_power_of_two().max(2) * SHORTEST_NS;
    let lengths: Vec<_> = lengths.take_while(|ns| *ns <= end).collect();
    let labels = lengths.iter().copied().step_by(8 * lengths.len().div_ceil(80)).collect();
    let line = |(row, color): (&ComparisonRow, &RGBColor)| {
        let outages = &row.sum.outages;
        let longer = |ns| outages.iter().filter(|outage| outage.lasted_ns >= ns).count();
        let share = |ns: &u64| (*ns, (1_000 * longer(*ns) / outages.len().max(1)) as u64);
        (row.name.clone(), lengths.iter().map(share).collect(), color.to_rgba())
    };
    line_chart(
        "outages by length",
        (SHORTEST_NS..end).log_scale().with_key_points(labels),
        &|ns| format_time(*ns),
        0..1_000_u64,
        &|share| format!("{} %", share / 10),
        compared
            .rows
            .iter()
            .zip([RULE, BAD, GOOD, FAULT, PAUSE, SOFT].iter().cycle())
            .map(line)
            .collect(),
    )
}

/// Draws the median and the worst value of a measure for each row. Only the values of a setting are joined by lines.
pub(super) fn measure_by_row(compared: &ComparisonResults, measure: &Distribution) -> Html {
    const MAX_LABELS: usize = 5;
    let mut medians = Vec::new();
    let mut worst = Vec::new();
    for (x, row) in (0..).map(|row| row * ROW_STEP + ROW_STEP / 2).zip(&compared.rows) {
        if let Some(distribution) = row.distribution_like(measure) {
            medians.push((x, distribution.percentile(50).min(MAX_VALUE)));
            worst.push((x, distribution.worst.min(MAX_VALUE)));
        }
    }
    let highest = medians.iter().chain(&worst).map(|(_, value)| *value).max().unwrap_or(0).max(1);
    let count = compared.rows.len().max(1);
    let places = (0..count as u64).map(|row| row * ROW_STEP + ROW_STEP / 2);
    let labels = places.step_by(count.div_ceil(MAX_LABELS)).collect();
    let max_letters = 48 / i32::try_from(count.min(MAX_LABELS)).unwrap_or(1);
    let name_at = |x: &u64| {
        let row = usize::try_from(x / ROW_STEP).ok().and_then(|index| compared.rows.get(index));
        row.map_or(String::new(), |row| cut(&row.name, max_letters - 1))
    };
    let picture = picture(3_900, 1_700, &measure.title, |area| {
        let xs = (0..count as u64 * ROW_STEP).with_key_points(labels);
        let format = |value: &u64| measure.format(*value);
        let mut chart =
            axes(&area.margin(90, 0, 0, 0), 560, BOTTOM, xs, &name_at, 0..highest, &format)?;
        for (points, color) in [(worst, PAUSE), (medians, RULE)] {
            chart
                .draw_series(points.iter().map(|point| Circle::new(*point, 35, color.filled())))?;
            if compared.setting.is_some() {
                chart.draw_series([PathElement::new(points, color.stroke_width(18))])?;
            }
        }
        Ok(())
    });
    html! { figure { figcaption { "Blue: the median. Yellow: the worst run." } (picture) } }
}

/// For each measured time, draws its values over those of the setting, and marks the best value according to formulas.
pub(super) fn times_by_value(compared: &ComparisonResults) -> Html {
    let names = compared.rows.first().map(|row| row.figures.iter().map(|figure| figure.name));
    html! {
        @for (number, name) in names.into_iter().flatten().enumerate() {
            h3 { (name) }
            (draw_timing_chart(compared, number))
        }
    }
}

/// Draws one measured time for all rows, and the time that a formula predicts.
fn draw_timing_chart(compared: &ComparisonResults, number: usize) -> Html {
    let rows: Vec<(u64, &ComparisonRow)> =
        (0..).map(|row| row * ROW_STEP).zip(&compared.rows).collect();
    let points = |time_of: fn(&TimingFigure) -> Option<Span>| -> Vec<_> {
        let time = |row: &ComparisonRow| Some(time_of(row.figures.get(number)?)?.as_nanos());
        rows.iter().filter_map(|(x, row)| Some((*x, time(row)?.min(MAX_VALUE)))).collect()
    };
    let measured = points(|figure| figure.measured);
    let formula = points(|figure| figure.formula);
    let longest_ns = measured.iter().chain(&formula).map(|(_, ns)| *ns).max().unwrap_or(0).max(1);
    let labels = rows.iter().map(|(x, _)| *x).step_by(rows.len().div_ceil(10).max(1)).collect();
    let xs = (0..rows.last().map_or(0, |(x, _)| *x).max(1)).with_key_points(labels);
    let name_at = |x: &u64| {
        rows.iter().find(|row| row.0 == *x).map_or(String::new(), |row| cut(&row.1.name, 10))
    };
    let times =
        (0..longest_ns).with_key_points(time_axis(&(0..longest_ns), 6).bold_points().to_vec());
    // The style sheet makes lines with an opacity of 0.9 dashed.
    let mut lines = vec![
        ("measured".to_owned(), measured, RULE.to_rgba()),
        ("formula".to_owned(), formula, SOFT.mix(0.9)),
    ];
    let optima = compared.optimum.iter().flat_map(|optimum| &optimum.values);
    for ((name, value), color) in optima.zip([BAD, GOOD, FAULT].iter().cycle()) {
        let points = x_of_value(compared, *value).map(|x| vec![(x, 0), (x, longest_ns)]);
        lines.push((format!("{name}: {value}"), points.unwrap_or_default(), color.mix(0.9)));
    }
    line_chart("times by value", xs, &name_at, times, &|ns| format_rounded(Span::nanos(*ns)), lines)
}

/// Draws the lines that have points, with a legend beside them.
fn line_chart<X, Y>(
    label: &str,
    x: X,
    format_x: Format<'_>,
    y: Y,
    format_y: Format<'_>,
    lines: Vec<Line>,
) -> Html
where
    X: AsRangedCoord<Value = u64, CoordDescType: ValueFormatter<u64>>,
    Y: AsRangedCoord<Value = u64, CoordDescType: ValueFormatter<u64>>,
{
    let height = u32::try_from(lines.len().clamp(10, 1_000)).unwrap_or(0) * 160 + 2 * BOTTOM;
    let picture = picture(WIDTH, height, label, |area| {
        let (left, right) = area.margin(70, 0, 0, 0).split_horizontally(WIDTH - LEGEND_WIDTH);
        let mut chart = axes(&left, LEFT, BOTTOM, x, format_x, y, format_y)?;
        // A legend is always inside a chart, so it gets an empty one in which it hides no line.
        let mut legend = ChartBuilder::on(&right).build_cartesian_2d(0..1, 0..1)?;
        for (name, points, color) in lines.into_iter().filter(|line| !line.1.is_empty()) {
            let style = color.stroke_width(18);
            chart.draw_series([PathElement::new(points, style)])?;
            let entry =
                legend.draw_series([PathElement::new([], TRANSPARENT)])?.label(cut(&name, 28));
            entry.legend(move |(x, y)| PathElement::new([(x, y), (x + 200, y)], style));
        }
        let mut labels = legend.configure_series_labels();
        labels
            .position(SeriesLabelPosition::UpperLeft)
            .legend_area_size(260)
            .label_font(font(SOFT))
            .draw()
    });
    html! { figure { (picture) } }
}

/// Returns the position of a value between those of the rows. Returns None if the rows are not increasing numbers.
fn x_of_value(compared: &ComparisonResults, value: u64) -> Option<u64> {
    let values: Option<Vec<u64>> = compared.rows.iter().map(|row| row.name.parse().ok()).collect();
    let values = values?;
    let after = values.windows(2).position(|pair| (pair[0]..=pair[1]).contains(&value))?;
    let from = values[after];
    let to = values[after + 1];
    Some(after as u64 * ROW_STEP + ROW_STEP.saturating_mul(value - from) / (to - from).max(1))
}
