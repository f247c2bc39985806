//! Shows what became of the calls of clients: how long the served ones took, and how many were refused.

use crate::formats::bars::chart::{GOOD, RULE};
use crate::formats::bars::figure::{Figure, Paint, Values, powers_of_ten};
use crate::formatting::{format_count, format_number, format_time};
use interregnum_sim::outcome::{Outcome, RowSubject};
use interregnum_sim::run::latency::LatencyBucket;
use maud::{Html, html};

/// The lowest number of buckets that are worth drawing.
const MIN_BUCKETS: usize = 6;
/// The highest number of rows in the table.
const MAX_ROWS: usize = 16;

/// Returns the periods with refusals or redirects, each with their number.
fn refusals(outcome: &Outcome) -> impl Iterator<Item = (u64, u64, u64)> {
    let rows = outcome.time_line.iter().filter(|row| row.subject == RowSubject::Refused);
    let pairs = rows.flat_map(|row| row.points.windows(2)).filter(|pair| pair[0].1 > 0);
    pairs.map(|pair| (pair[0].0, pair[1].0, pair[0].1))
}

/// Adds a chart of the waits that ended with a result, and of those in queues.
pub(super) fn add_to(figure: &mut Figure<'_>, outcome: &Outcome) {
    let latency = &outcome.latency;
    let paint = Paint::new("", GOOD);
    let start = |number: u64| number.saturating_mul(latency.bucket_ns);
    let buckets = (0..)
        .zip(&latency.buckets)
        .map(|(nth, waits)| (paint.span(start(nth), start(nth + 1)), waits));
    let buckets: Vec<_> = buckets.filter(|(span, _)| figure.shows(span)).collect();
    if buckets.len() < MIN_BUCKETS {
        return;
    }
    let mean = |waits: &LatencyBucket| waits.total_ns.checked_div(waits.answered);
    let shortest = buckets.iter().filter_map(|(_, waits)| mean(waits)).min();
    let Some(shortest) = shortest else { return };
    let mut longest = buckets.iter().map(|(_, waits)| waits.worst_ns).max().unwrap_or(0);
    let points = |value: &dyn Fn(&LatencyBucket) -> u64| {
        let end = buckets.last().map(|(span, _)| (span.to, 0));
        buckets.iter().map(|(span, waits)| (span.from, value(waits))).chain(end).collect()
    };
    let mut series = vec![
        (Paint::new("", GOOD).pale(), points(&|waits| waits.worst_ns)),
        (Paint::new("latency", GOOD), points(&|waits| mean(waits).unwrap_or(0))),
    ];
    for row in outcome.time_line.iter().filter(|row| row.subject == RowSubject::Queue) {
        longest = row.points.iter().fold(longest, |longest, (_, wait)| longest.max(*wait));
        series.push((Paint::new("longest queue", RULE), row.points.clone()));
    }
    figure.values = Some(Values {
        height: 480,
        // The shortest wait needs a visible column. Labels are whole microseconds.
        range: powers_of_ten((shortest / 2).max(1_000), longest),
        is_logarithmic: true,
        is_filled: true,
        format: &|ns| format_time(*ns),
        series,
    });
}

/// Describes the waiting times in a sentence and a table.
pub(super) fn waits_summary(outcome: &Outcome) -> Html {
    let latency = &outcome.latency;
    let refused = refusals(outcome).fold(0_u64, |sum, (.., count)| sum.saturating_add(count));
    let total = sum(&latency.buckets);
    let Some(mean) = total.total_ns.checked_div(total.answered) else {
        return html! { @if refused > 0 { p.soft { "No call was served. Refused or redirected calls: " (format_number(refused)) "." } } };
    };
    let buckets_in_row = latency.buckets.len().div_ceil(MAX_ROWS).max(1);
    let rows = latency.buckets.chunks(buckets_in_row).map(sum);
    let width = latency.bucket_ns.saturating_mul(buckets_in_row as u64);
    html! {
        p.soft {
            "Clients waited for " (format_count(total.answered, "answer")) ": " (format_time(mean)) " on average and "
            (format_time(total.worst_ns)) " at most, from the first call to the first answer. Requests that ended in a refusal or never ended do not count. Repeated calls: "
            (format_number(total.repeated)) ". Clients still waiting at the end: " (format_number(total.waiting)) "."
            @if refused > 0 { " Refused or redirected calls: " (format_number(refused)) "." }
        }
        details {
            summary { "Waiting times of clients" }
            div.scroll { table {
                thead { tr {
                    th.n { "From" } th.n { "Answered" } th.n { "Mean" } th.n { "Longest" }
                    th.n { "Repeated calls" } th.n { "Still waiting" }
                } }
                tbody { @for (nth, waits) in (0_u64..).zip(rows) { tr {
                    td.n { (format_time(width.saturating_mul(nth))) }
                    td.n { (format_number(waits.answered)) }
                    td.n { (waits.total_ns.checked_div(waits.answered).map_or("–".to_owned(), format_time)) }
                    td.n { @if waits.answered > 0 { (format_time(waits.worst_ns)) } @else { "–" } }
                    td.n { (format_number(waits.repeated)) } td.n { (format_number(waits.waiting)) }
                } } }
            } }
        }
    }
}

fn sum(buckets: &[LatencyBucket]) -> LatencyBucket {
    buckets.iter().fold(LatencyBucket::default(), |sum, next| LatencyBucket {
        answered: sum.answered.saturating_add(next.answered),
        worst_ns: sum.worst_ns.max(next.worst_ns),
        total_ns: sum.total_ns.saturating_add(next.total_ns),
        repeated: sum.repeated.saturating_add(next.repeated),
        waiting: sum.waiting.saturating_add(next.waiting),
    })
}
