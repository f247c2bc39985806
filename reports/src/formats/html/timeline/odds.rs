//! Draws how likely a run was to fail at each time, on the same scale as its time line.

use crate::formats::bars::chart::BAD;
use crate::formats::bars::figure::{Figure, Paint, Values};
use crate::formatting::format_time;
use interregnum_sim::campaign::odds::{FailureOdds, steepest_rise};
use interregnum_sim::outcome::Outcome;
use maud::{Html, html};

/// The highest number of events that are listed for the steepest rise.
const MAX_EVENTS: usize = 4;

/// Draws the odds of the failure over time, and lists the events at their steepest rise. To estimate the odds at some
/// time, the simulator repeated the run up to there, and continued it many times with other random choices.
pub(in crate::formats::html) fn odds_section(outcome: &Outcome, estimates: &[FailureOdds]) -> Html {
    let Some(rise) = steepest_rise(estimates) else { return html! {} };
    let is_likely_at_once = estimates[0].failed * 4 >= estimates[0].futures * 3;
    let before_rise = estimates[rise - 1];
    let after_rise = estimates[rise];
    let percent =
        |odds: &FailureOdds| 100 * u64::from(odds.failed) / u64::from(odds.futures.max(1));
    let points = estimates.iter().map(|odds| (odds.at_ns, percent(odds))).collect();
    let mut figure = Figure::new(0, outcome.virtual_ns);
    figure.values = Some(Values {
        height: 800,
        range: 0..100,
        is_logarithmic: false,
        is_filled: false,
        format: &|percent| format!("{percent} %"),
        series: vec![(Paint::new("share of these runs that fail", BAD), points)],
    });
    let rise_times = (before_rise.at_ns + 1)..=after_rise.at_ns;
    let events = outcome.highlights.iter().filter(|event| rise_times.contains(&event.at_ns));
    let events: Vec<_> = events.collect();
    let first_listed = events.len().saturating_sub(MAX_EVENTS);
    html! {
        h4 { "When the failure became likely" }
        p {
            "To estimate this, the run was repeated up to different points in time and continued from there with "
            "other random choices, " (before_rise.futures)
            " times for each. "
            @if is_likely_at_once {
                "Even with other random choices from the start, " (estimates[0].failed) " of these runs fail. "
                "So these faults almost always lead to the failure."
            } @else {
                "If the choices change at " (format_time(before_rise.at_ns)) ", "
                (before_rise.failed) " of these runs fail. "
                "If they change at " (format_time(after_rise.at_ns)) ", "
                (after_rise.failed) " fail."
                @if !events.is_empty() { " Events between these two times:" }
            }
        }
        @if !is_likely_at_once {
            ul { @for event in &events[first_listed..] { li { (format_time(event.at_ns)) " " (event.what) } } }
        }
        (figure.draw(&html! {}, "probability of the failure over time"))
    }
}
