//! Draws rows of bars and a chart of values above one time axis, with a legend.
//!
//! The script that zooms relies on three rules: all shapes have only horizontal and vertical edges, a label comes
//! right after its bar, and only the labels of the time axis are centred.

use super::chart::{
    Area, BOTTOM, Chart, Drawn, Format, MAX_VALUE, RIGHT, axes, font, picture, steps, time_axis,
};
use crate::formatting::format_time;
use maud::{Html, html};
use plotters::coord::ranged1d::{AsRangedCoord, ValueFormatter};
use plotters::coord::types::RangedCoordu64;
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};
use std::ops::Range;

pub(crate) const WIDTH: u32 = 10_000;
/// The room for the names of rows.
pub(crate) const LEFT: u32 = 1_100;
/// The same for the picture that a phone shows.
const NARROW_WIDTH: u32 = 3_700;
const NARROW_LEFT: u32 = 700;
/// The most letters of a label above a bar, and those of one of its lines on a phone.
const MAX_LETTERS: i32 = 100;
const NARROW_LETTERS: usize = 42;
/// The width of a letter, rounded up.
const LETTER: i32 = 62;
/// The room above and below a chart, for half of a label.
const MARGIN: u32 = 70;
/// If a row has more bars than this, those that are about two pixels apart are joined.
const MAX_EXACT_BARS: usize = 150;

/// The look of a bar or of a series of values.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Paint<'a> {
    /// The text in the legend, or an empty one.
    pub(crate) name: &'a str,
    pub(crate) color: RGBColor,
    pub(crate) opacity: f64,
    /// The top and the bottom of a bar, in eighths of its row.
    pub(crate) eighths: (u64, u64),
}

impl<'a> Paint<'a> {
    pub(crate) const fn new(name: &'a str, color: RGBColor) -> Self {
        Self { name, color, opacity: 1.0, eighths: (2, 6) }
    }

    pub(crate) const fn pale(self) -> Self {
        Self { opacity: 0.4, ..self }
    }

    /// The style sheet gives bars with this opacity a solid edge.
    pub(crate) const fn framed(self) -> Self {
        Self { opacity: 0.2, eighths: (1, 7), ..self }
    }

    pub(crate) const fn span(self, from: u64, to: u64) -> Span<'a> {
        Span { from, to, paint: self, label: String::new() }
    }
}

/// A bar between two times.
#[derive(Clone)]
pub(crate) struct Span<'a> {
    pub(crate) from: u64,
    pub(crate) to: u64,
    pub(crate) paint: Paint<'a>,
    pub(crate) label: String,
}

#[derive(Clone)]
pub(crate) struct Row<'a> {
    pub(crate) name: String,
    pub(crate) height: u32,
    /// Later bars cover earlier ones.
    pub(crate) spans: Vec<Span<'a>>,
}

/// Series of times, each with the value from then on.
#[derive(Clone)]
pub(crate) struct Values<'a> {
    pub(crate) height: u32,
    pub(crate) range: Range<u64>,
    pub(crate) is_logarithmic: bool,
    pub(crate) is_filled: bool,
    pub(crate) format: Format<'a>,
    pub(crate) series: Vec<(Paint<'a>, Vec<(u64, u64)>)>,
}

#[derive(Clone)]
pub(crate) struct Figure<'a> {
    width: u32,
    left: u32,
    times: Range<u64>,
    pub(crate) rows: Vec<Row<'a>>,
    pub(crate) values: Option<Values<'a>>,
    /// Vertical lines through the named rows and the values.
    pub(crate) lines: Vec<(u64, RGBAColor)>,
}

impl<'a> Figure<'a> {
    pub(crate) fn new(from: u64, to: u64) -> Self {
        let to = to.clamp(1, MAX_VALUE);
        let times = from.min(to - 1)..to;
        Self { width: WIDTH, left: LEFT, times, rows: Vec::new(), values: None, lines: Vec::new() }
    }

    const fn axis_width(&self) -> i32 {
        (self.width - self.left - RIGHT - 1).cast_signed()
    }

    /// Returns the most labels of the time axis.
    const fn label_count(&self) -> usize {
        if self.width == WIDTH { 12 } else { 4 }
    }

    /// Returns the same figure for a phone. There, each label above a bar gets rows of its own, and those in bars get shorter.
    fn narrow(&self) -> Self {
        let rows = Vec::new();
        let mut narrow = Self { width: NARROW_WIDTH, left: NARROW_LEFT, rows, ..self.clone() };
        for row in &self.rows {
            if row.name.is_empty() {
                for span in &row.spans {
                    narrow.add_wrapped(span, row.height);
                }
                continue;
            }
            let mut row = row.clone();
            let mut taken_until = i32::MIN;
            for span in row.spans.iter_mut().filter(|span| !span.label.is_empty()) {
                if !narrow.has_room_for_label(span) {
                    span.label.truncate(span.label.find([' ', ',']).unwrap_or(span.label.len()));
                }
                let extent = narrow.label_extent(span);
                if extent.start >= taken_until.max(narrow.x(span.from) - LETTER) {
                    taken_until = extent.end;
                } else {
                    span.label.clear();
                }
            }
            narrow.rows.push(row);
        }
        narrow
    }

    /// Adds a row for each line of a label. The last one has the bar.
    fn add_wrapped(&mut self, span: &Span<'a>, height: u32) {
        let lines = textwrap::wrap(&span.label, NARROW_LETTERS);
        for (number, line) in (1..).zip(&lines) {
            let is_last = number == lines.len();
            let paint = if is_last { span.paint } else { Paint { opacity: 0.0, ..span.paint } };
            // All lines begin at the same place.
            let width = lines.iter().map(|line| line.chars().count()).max().unwrap_or(0);
            let spans = vec![Span { label: format!("{line:<width$}"), paint, ..*span }];
            let height = if is_last { height } else { height * 2 / 3 };
            self.rows.push(Row { name: String::new(), height, spans });
        }
    }

    pub(crate) const fn shows(&self, span: &Span<'_>) -> bool {
        span.from <= self.times.end && span.to >= self.times.start
    }

    fn inside(&self, at: u64) -> u64 {
        at.clamp(self.times.start, self.times.end)
    }

    /// Returns the distance of a time from the beginning of the axis.
    fn x(&self, at: u64) -> i32 {
        RangedCoordu64::from(self.times.clone()).map(&self.inside(at), (0, self.axis_width()))
    }

    /// Returns the beginning and the end of a bar. They differ, because browsers do not draw a bar without a width.
    fn bar_times(&self, span: &Span<'_>) -> (u64, u64) {
        let shortest = (self.times.end - self.times.start).div_ceil(u64::from(self.width / 2));
        let from = self.inside(span.from).min(self.times.end - shortest);
        (from, self.inside(span.to).max(from + shortest))
    }

    /// Returns the extent of a label. It begins with its bar unless it would leave the picture.
    fn label_extent(&self, span: &Span<'_>) -> Range<i32> {
        let width = (span.label.chars().map(letters).sum::<i32>() + 1) * LETTER;
        let left = self.x(span.from).min(self.axis_width() - width);
        left..left + width
    }

    pub(crate) fn has_room_for_label(&self, span: &Span<'_>) -> bool {
        let label = self.label_extent(span);
        self.x(span.from) <= label.start && label.end <= self.x(span.to)
    }

    /// Adds a row of bars without labels, in which bars of one paint that touch are joined.
    pub(crate) fn add_band(&mut self, name: &str, height: u32, mut spans: Vec<Span<'a>>) {
        spans.retain(|span| self.shows(span));
        let gap = if spans.len() > MAX_EXACT_BARS { 20 } else { 0 };
        let paints = distinct(spans.iter().map(|span| span.paint), |paint| *paint);
        spans.sort_by_key(|span| (paints.iter().position(|paint| *paint == span.paint), span.from));
        spans.dedup_by(|next, span| {
            let touches = next.paint == span.paint && self.x(next.from) - self.x(span.to) <= gap;
            if touches {
                span.to = span.to.max(next.to);
            }
            touches
        });
        self.rows.push(Row { name: name.to_owned(), height, spans });
    }

    /// Adds up to `max_rows` rows of thin bars below their labels. Each is in the first row in which it overlaps
    /// nothing. Returns false if some found no room and were left out.
    pub(crate) fn add_labelled(&mut self, spans: &[Span<'a>], max_rows: usize) -> bool {
        let first_row = self.rows.len();
        let mut taken = Vec::<(usize, Range<i32>)>::new();
        let shown: Vec<_> = spans.iter().filter(|span| self.shows(span)).collect();
        for span in &shown {
            let paint = Paint { eighths: (6, 7), ..span.paint };
            let span = Span { label: cut(&span.label, MAX_LETTERS), paint, ..**span };
            let label = self.label_extent(&span);
            let extent = label.start..label.end.max(self.x(span.to)) + LETTER;
            let overlaps =
                |other: &Range<i32>| other.start < extent.end && extent.start < other.end;
            let is_free =
                |row: &usize| !taken.iter().any(|(its, other)| its == row && overlaps(other));
            let Some(row) = (first_row..first_row + max_rows).find(is_free) else { continue };
            if row == self.rows.len() {
                self.rows.push(Row { name: String::new(), height: 170, spans: Vec::new() });
            }
            self.rows[row].spans.push(span);
            taken.push((row, extent));
        }
        taken.len() == shown.len()
    }

    /// Returns the figure. `description` is for readers who cannot see it.
    pub(crate) fn draw(&self, caption: &Html, description: &str) -> Html {
        let Range { start, end } = self.times;
        let label = format!("{description}, from {} to {}", format_time(start), format_time(end));
        let bars = self.rows.iter().flat_map(|row| &row.spans).map(|span| span.paint);
        let series = self.values.iter().flat_map(|values| &values.series).map(|(paint, _)| *paint);
        let paints = bars.chain(series).filter(|paint| !paint.name.is_empty());
        html! {
            figure.timeline data-times={ (start) " " (end) } {
                figcaption {
                    (caption)
                    span.legend { @for paint in distinct(paints, |paint| paint.name) { span { (swatch(paint)) (paint.name) } } }
                }
                (self.picture("scroll wide", &label))
                (self.narrow().picture("narrow", &label))
            }
        }
    }

    fn picture(&self, class: &str, label: &str) -> Html {
        let rows_height = MARGIN + self.rows.iter().map(|row| row.height).sum::<u32>();
        let height = rows_height + self.values.as_ref().map_or(0, |values| values.height) + BOTTOM;
        let picture = picture(self.width, height, label, |area| {
            let Some(values) = &self.values else { return self.draw_rows(area, BOTTOM) };
            let (upper, lower) = area.split_vertically(rows_height);
            let lower = lower.margin(MARGIN, 0, 0, 0);
            let range = values.range.clone();
            self.draw_rows(&upper, 0)?;
            if values.is_logarithmic {
                self.draw_values(&lower, values, range.log_scale())
            } else {
                self.draw_values(&lower, values, range)
            }
        });
        html! { div class=(class) data-axis={ (self.left) " " (self.axis_width()) } { (picture) } }
    }

    fn draw_rows(&self, area: &Area<'_>, bottom: u32) -> Drawn {
        let mut height = 0;
        let tops = self.rows.iter().map(|row| {
            height += u64::from(row.height);
            (height - u64::from(row.height), row)
        });
        let rows: Vec<_> = tops.collect();
        if rows.is_empty() {
            return Ok(());
        }
        let named = rows.iter().filter(|(_, row)| !row.name.is_empty());
        let names: Vec<_> =
            named.map(|(top, row)| (top + u64::from(row.height / 2), &row.name)).collect();
        let name_at = |y: &u64| {
            names.iter().find(|(middle, _)| middle == y).map_or(String::new(), |(_, name)| {
                cut(name, (self.left.cast_signed() - 80) / LETTER)
            })
        };
        let mut chart = axes(
            &area.margin(MARGIN, 0, 0, 0),
            self.left,
            bottom,
            time_axis(&self.times, self.label_count()),
            &|at| format_time(*at),
            (height..0).with_key_points(names.iter().map(|(y, _)| *y).collect()),
            &name_at,
        )?;
        for (top, row) in &rows {
            let y = |eighths: u64| top + u64::from(row.height) * eighths / 8;
            for span in row.spans.iter().filter(|span| self.shows(span)) {
                let Paint { color, opacity, eighths: (upper, lower), .. } = span.paint;
                let (from, to) = self.bar_times(span);
                let corners = [(from, y(upper)), (to, y(lower))];
                chart.draw_series([Rectangle::new(corners, color.mix(opacity).filled())])?;
                if !span.label.is_empty() {
                    let style = font(color).pos(Pos::new(HPos::Left, VPos::Center));
                    let offset = (self.label_extent(span).start + LETTER / 3, 0);
                    let start =
                        EmptyElement::at((self.times.start, y(if upper > 4 { 3 } else { 4 })));
                    chart.draw_series([start + Text::new(span.label.clone(), offset, style)])?;
                }
            }
        }
        let first_named = rows.iter().find(|(_, row)| !row.name.is_empty());
        first_named.map_or(Ok(()), |(top, _)| self.draw_lines(&mut chart, *top..height))
    }

    fn draw_values<Y>(&self, area: &Area<'_>, values: &Values<'_>, y: Y) -> Drawn
    where
        Y: AsRangedCoord<Value = u64, CoordDescType: ValueFormatter<u64>>,
    {
        let times = time_axis(&self.times, self.label_count());
        let mut chart =
            axes(area, self.left, BOTTOM, times, &|at| format_time(*at), y, values.format)?;
        for (paint, points) in &values.series {
            let color = paint.color.mix(paint.opacity);
            let mut corners = steps(&chart, points);
            if values.is_filled {
                corners
                    .extend([self.times.end, self.times.start].map(|at| (at, values.range.start)));
                chart.draw_series([Polygon::new(corners, color)])?;
            } else {
                chart.draw_series([PathElement::new(corners, color.stroke_width(16))])?;
            }
        }
        self.draw_lines(&mut chart, values.range.clone())
    }

    fn draw_lines<X, Y>(&self, chart: &mut Chart<'_, X, Y>, ys: Range<u64>) -> Drawn
    where
        X: Ranged<ValueType = u64>,
        Y: Ranged<ValueType = u64>,
    {
        let shown = self.lines.iter().filter(|(at, _)| self.inside(*at) == *at);
        let line = |(at, color): &(u64, RGBAColor)| {
            PathElement::new([(*at, ys.start), (*at, ys.end)], color.stroke_width(12))
        };
        chart.draw_series(shown.map(line)).map(drop)
    }
}

/// Returns a range for a logarithmic axis that contains both values.
pub(crate) fn powers_of_ten(lowest: u64, highest: u64) -> Range<u64> {
    let power = |value: u64| value.clamp(1, 10_u64.pow(17)).ilog10();
    10_u64.pow(power(lowest))..10_u64.pow(power(highest.max(lowest)) + 1)
}

/// Returns the first paint with each key.
fn distinct<'a, K: PartialEq>(
    paints: impl Iterator<Item = Paint<'a>>,
    key: fn(&Paint<'a>) -> K,
) -> Vec<Paint<'a>> {
    paints.fold(Vec::new(), |mut all, paint| {
        if !all.iter().any(|known| key(known) == key(&paint)) {
            all.push(paint);
        }
        all
    })
}

fn swatch(Paint { color: RGBColor(red, green, blue), opacity, eighths, .. }: Paint<'_>) -> Html {
    let fill = format!("#{red:02X}{green:02X}{blue:02X}");
    let height = (eighths.1 - eighths.0) * 20;
    html! {
        svg.plot viewBox="-10 -80 200 160" aria-hidden="true" {
            rect y={ "-" (height / 2) } width="180" height=(height) fill=(fill) opacity=(opacity) {}
        }
    }
}

/// Returns the width of a character in letters. Others than ASCII may come from a wider font.
fn letters(c: char) -> i32 {
    if c.is_ascii() || c == '…' { 1 } else { 2 }
}

/// Cuts a text to the width of this many letters.
pub(crate) fn cut(text: &str, max_letters: i32) -> String {
    if text.chars().take(1_000).map(letters).sum::<i32>() <= max_letters {
        return text.to_owned();
    }
    let mut room = max_letters;
    let fits = |c: &char| {
        room -= letters(*c);
        room > 0
    };
    text.chars().take_while(fits).chain(['…']).collect()
}
