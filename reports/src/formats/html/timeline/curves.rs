//! Draws the values that a system's checks recorded over time, with the faults of the run and the marks of each curve.

use super::Shown;
use super::course::short_value;
use crate::formats::bars::chart::{MAX_VALUE, RULE, SOFT};
use crate::formats::bars::figure::{Figure, Paint, Span, Values, cut, powers_of_ten};
use crate::formatting::{format_count, format_decimal, format_number, format_time};
use interregnum_sim::check::Curve;
use maud::{Html, html};
use plotters::style::Color;

/// The highest number of curves.
const MAX_CURVES: usize = 12;
/// The highest number of points that are drawn of each curve. `Curve::push` keeps no more.
const MAX_POINTS: usize = 2_001;
/// The highest number of marks that are drawn and listed for each curve.
const MAX_MARKS: usize = 100;
/// The axis is logarithmic if the highest value is more than this many times the lowest one above 0.
const MAX_LINEAR_RATIO: u64 = 50;

/// Draws each curve of a check that has points.
pub(super) fn figures(shown: &Shown<'_>) -> Html {
    let curves = shown.outcome.curves.iter();
    let curves = curves.filter(|curve| !curve.points.is_empty());
    let hidden = curves.clone().count().saturating_sub(MAX_CURVES);
    html! {
        @for curve in curves.take(MAX_CURVES) { (figure(curve, shown)) }
        @if hidden > 0 { p.soft { (format_count(hidden as u64, "more curve")) " not drawn" } }
    }
}

fn figure(curve: &Curve, shown: &Shown<'_>) -> Html {
    let values = || curve.points.iter().map(|(_, value)| MAX_VALUE.min(*value));
    let lowest = values().min().unwrap_or(0);
    let highest = values().max().unwrap_or(0);
    let lowest_positive = values().filter(|value| *value > 0).min().unwrap_or(0);
    let is_logarithmic = highest > lowest_positive.saturating_mul(MAX_LINEAR_RATIO);
    // A linear axis begins at 0, unless the values are so similar that their differences would be hard to see.
    let are_similar = lowest > highest / 2 && highest - lowest > highest >> 20;
    let range = match (is_logarithmic, are_similar) {
        (true, _) => powers_of_ten(lowest_positive, highest),
        (false, true) => lowest..highest,
        (false, false) => 0..highest.max(1),
    };
    let format = |value: &u64| cut(&short_value(*value, curve.decimals), 16);
    let mut figure = Figure::new(0, shown.end_ns());
    shown.add_phases(&mut figure);
    shown.add_faults(&mut figure);
    let marks = curve.marks.iter().take(MAX_MARKS);
    let marks = marks
        .map(|(at, label)| Span { label: label.clone(), ..Paint::new("", SOFT).span(*at, *at) });
    let marks: Vec<_> = marks.collect();
    figure.add_labelled(&marks, 3);
    figure.lines.extend(marks.iter().map(|mark| (mark.from, SOFT.mix(0.4))));
    let points = curve.points.iter().copied().step_by(curve.points.len().div_ceil(MAX_POINTS));
    let series = vec![(Paint::new("", RULE), points.collect())];
    figure.values = Some(Values {
        height: 1_400,
        range,
        is_logarithmic,
        is_filled: false,
        format: &format,
        series,
    });
    let summary = summary(curve);
    let caption = html! { b { (curve.title) } ": " (summary) @if is_logarithmic { ". The scale is logarithmic" } };
    html! {
        (figure.draw(&caption, &format!("{}: {summary}", curve.title)))
        @if !curve.marks.is_empty() { (marks_list(&curve.marks)) }
    }
}

/// Describes the values in words, for the caption and for readers who cannot see the picture.
fn summary(curve: &Curve) -> String {
    let values = || curve.points.iter().map(|(_, value)| *value);
    let format = |value: Option<u64>| format_decimal(value.unwrap_or(0), curve.decimals);
    let unit = if curve.unit.is_empty() { String::new() } else { format!(" {}", curve.unit) };
    format!(
        "{}{unit} at first, {}{unit} at the end, between {} and {}{unit}",
        format(values().next()),
        format(values().next_back()),
        format(values().min()),
        format(values().max()),
    )
}

/// Lists the marks with their times, because not every label has room in the picture.
fn marks_list(marks: &[(u64, String)]) -> Html {
    html! {
        details {
            summary { "Marks of this curve" }
            ul { @for (at, label) in marks.iter().take(MAX_MARKS) { li { (format_time(*at)) " " (label) } } }
            @if let Some(hidden) = marks.len().checked_sub(MAX_MARKS).filter(|hidden| *hidden > 0) {
                p.soft { "… and " (format_number(hidden as u64)) " more, which are not drawn" }
            }
        }
    }
}
