//! Sets up the charts of `plotters` for a page.
//!
//! Lengths are in about a tenth of a pixel, because `plotters` rounds to whole numbers and the reader can zoom in.
//! Colours are those of the light theme. The style sheet of time lines selects them by value and applies the theme.

use maud::{Html, html};
use plotters::coord::Shift;
use plotters::coord::combinators::WithKeyPoints;
use plotters::coord::ranged1d::{AsRangedCoord, BoldPoints, ValueFormatter};
use plotters::coord::types::RangedCoordu64;
use plotters::prelude::*;
use std::ops::Range;

pub(crate) const SOFT: RGBColor = RGBColor(0x65, 0x62, 0x5B);
pub(crate) const LINE: RGBColor = RGBColor(0xDE, 0xDA, 0xD1);
pub(crate) const RULE: RGBColor = RGBColor(0x2F, 0x6F, 0xB5);
pub(crate) const GOOD: RGBColor = RGBColor(0x1A, 0x7F, 0x37);
pub(crate) const BAD: RGBColor = RGBColor(0xB4, 0x23, 0x18);
pub(crate) const DOWN: RGBColor = RGBColor(0x8F, 0x8A, 0x80);
pub(crate) const PAUSE: RGBColor = RGBColor(0xB5, 0x89, 0x00);
pub(crate) const FAULT: RGBColor = RGBColor(0xA8, 0x52, 0x8C);
pub(crate) const STRETCH: RGBColor = RGBColor(0x0f, 0x7b, 0x8a);

/// The highest number on an axis. `plotters` overflows when it looks for round numbers near `u64::MAX`.
pub(crate) const MAX_VALUE: u64 = 1 << 62;
/// The room below an axis for its labels.
pub(crate) const BOTTOM: u32 = 200;
/// The room to the right of an axis, for half of its last label.
pub(crate) const RIGHT: u32 = 350;

pub(crate) type Area<'s> = DrawingArea<SVGBackend<'s>, Shift>;
pub(crate) type Chart<'s, X, Y> = ChartContext<'s, SVGBackend<'s>, Cartesian2d<X, Y>>;
pub(crate) type Drawn<T = ()> = Result<T, DrawingAreaErrorKind<std::io::Error>>;
/// A function that writes the labels of an axis.
pub(crate) type Format<'f> = &'f dyn Fn(&u64) -> String;

/// Returns a picture of this size. `label` describes it for readers who cannot see it.
pub(crate) fn picture(
    width: u32,
    height: u32,
    label: &str,
    draw: impl FnOnce(&Area<'_>) -> Drawn,
) -> Html {
    let mut file = String::new();
    // Drawing into memory never fails.
    let _ = draw(&SVGBackend::with_string(&mut file, (width, height)).into_drawing_area());
    // The first line opens the root element of a file, which has a fixed size and no label.
    let content = file.split_once('\n').and_then(|(_, rest)| rest.strip_suffix("</svg>\n"));
    html! {
        svg.plot viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(label) {
            (Html::from_already_escaped(content.unwrap_or_default().to_owned()))
        }
    }
}

/// Returns the style of all texts. `plotters` divides the size by 1.24.
pub(crate) fn font(color: RGBColor) -> TextStyle<'static> {
    ("monospace", 124).into_font().color(&color)
}

/// Draws a mesh with labels. `left` and `bottom` are the room for the labels of each axis.
pub(crate) fn axes<'s, X, Y>(
    area: &Area<'s>,
    left: u32,
    bottom: u32,
    x: X,
    format_x: Format<'_>,
    y: Y,
    format_y: Format<'_>,
) -> Drawn<Chart<'s, X::CoordDescType, Y::CoordDescType>>
where
    X: AsRangedCoord<Value = u64, CoordDescType: ValueFormatter<u64>>,
    Y: AsRangedCoord<Value = u64, CoordDescType: ValueFormatter<u64>>,
{
    let mut chart = ChartBuilder::on(area)
        .margin_right(RIGHT)
        .y_label_area_size(left)
        .x_label_area_size(bottom)
        .build_cartesian_2d(x, y)?;
    chart
        .configure_mesh()
        .y_labels(((area.dim_in_pixel().1 - bottom) as usize / 170).max(3))
        .x_label_formatter(format_x)
        .y_label_formatter(format_y)
        .label_style(font(SOFT))
        .set_all_tick_mark_size(30)
        .set_tick_mark_size(LabelAreaPosition::Bottom, 42)
        .axis_style(TRANSPARENT)
        .bold_line_style(LINE.stroke_width(8))
        .light_line_style(TRANSPARENT)
        .max_light_lines(1)
        .draw()?;
    Ok(chart)
}

/// Returns an axis of nanoseconds with at most `count` labels. Those of long times are whole minutes, hours or days.
pub(crate) fn time_axis(times: &Range<u64>, count: usize) -> WithKeyPoints<RangedCoordu64> {
    let units = [86_400, 3_600, 60].map(|seconds| seconds * 1_000_000_000);
    let unit = units.into_iter().find(|unit| times.end - times.start >= 3 * unit).unwrap_or(1);
    let whole_units = RangedCoordu64::from(times.start.div_ceil(unit)..times.end / unit);
    let labels = whole_units.key_points(BoldPoints(count)).into_iter().map(|at| at * unit);
    times.clone().with_key_points(labels.collect())
}

/// Returns the corners of a line on which each value lasts until the next one, and the last one until the end of the
/// axis. Points outside the chart move to its edge.
pub(crate) fn steps<X: Ranged<ValueType = u64>, Y: Ranged<ValueType = u64>>(
    chart: &Chart<'_, X, Y>,
    points: &[(u64, u64)],
) -> Vec<(u64, u64)> {
    let xs = chart.x_range();
    let ys = chart.y_range();
    let inside = |(x, y): (u64, u64)| (x.clamp(xs.start, xs.end), y.clamp(ys.start, ys.end));
    let ends = points.iter().skip(1).map(|(x, _)| *x).chain([xs.end]);
    let mut levels: Vec<_> =
        points.iter().zip(ends).map(|((x, y), end)| [(*x, *y), (end, *y)].map(inside)).collect();
    levels.dedup_by(|next, level| {
        let is_same = chart.backend_coord(&next[0]).1 == chart.backend_coord(&level[0]).1;
        if is_same {
            level[1].0 = next[1].0;
        }
        is_same
    });
    levels.into_flattened()
}
