//! Draws the course of a campaign.

use crate::formats::bars::chart::{BOTTOM, MAX_VALUE, RULE, axes, picture, steps, time_axis};
use crate::formatting::{format_decimal, format_number, format_time};
use maud::{Html, html};
use plotters::prelude::*;

/// Draws a small chart for each named series of a campaign. Its points are seconds, each with the count from then on.
pub(in crate::formats::html) fn figure(
    title: &str,
    end_seconds: u64,
    series: &[(&str, Vec<(u64, u64)>)],
) -> Html {
    let nanos = |seconds: u64| seconds.saturating_mul(1_000_000_000).min(MAX_VALUE);
    let end = nanos(end_seconds.max(1));
    let chart = |name: &str, points: &[(u64, u64)]| {
        let points: Vec<_> = points.iter().map(|(at, count)| (nanos(*at), *count)).collect();
        let last = format_number(points.last().map_or(0, |(_, count)| *count));
        let highest = points.iter().map(|(_, count)| *count).max().unwrap_or(0);
        let label = format!("{name}: {last} after {}", format_time(end));
        let picture = picture(2_500, 1_150, &label, |area| {
            let mut chart = axes(
                &area.margin(70, 0, 0, 0),
                500,
                BOTTOM,
                time_axis(&(0..end), 4),
                &|at| format_time(*at),
                0..highest.clamp(1, MAX_VALUE),
                &|count| short_value(*count, 0),
            )?;
            let line = PathElement::new(steps(&chart, &points), RULE.stroke_width(18));
            chart.draw_series([line]).map(drop)
        });
        html! { div { (name) ": " b { (last) } (picture) } }
    };
    html! {
        figure.course {
            figcaption { b { (title) } }
            @for (name, points) in series { (chart(name, points)) }
        }
    }
}

/// Formats the label of an axis. Long numbers get a suffix, because there is little room.
pub(super) fn short_value(value: u64, decimals: u8) -> String {
    let suffixes = [(18, "E"), (15, "P"), (12, "T"), (9, "G"), (6, "M"), (3, "k")].into_iter();
    let mut suffixes = suffixes.map(|(zeros, suffix)| (decimals.saturating_add(zeros), suffix));
    let fits = |(places, _): &(u8, &str)| {
        10_u64.checked_pow(u32::from(*places)).is_some_and(|unit| value >= unit)
    };
    match suffixes.find(fits) {
        Some((places, suffix)) => format!("{}{suffix}", format_decimal(value, places)),
        None => format_decimal(value, decimals),
    }
}
