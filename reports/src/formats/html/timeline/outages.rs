//! Shows the times in which no client was served: as bars below the lanes, and in a table.

use super::Shown;
use super::rows::BAND_HEIGHT;
use crate::formats::bars::chart::{BAD, PAUSE};
use crate::formats::bars::figure::{Figure, Paint};
use crate::formatting::{format_number, format_time};
use interregnum_sim::run::latency::{Latency, Outage};
use maud::{Html, html};

/// The number of rows of the table.
const MAX_ROWS: usize = 50;

/// Returns the outages ordered by time. Adds the longest outage that counts for `expect.unserved` if the recorded list
/// lacks it: that list has only long outages, and at most the first 4,096.
pub(super) fn listed_outages(latency: &Latency) -> Vec<Outage> {
    let mut outages = latency.outages.clone();
    let longest = latency.unserved();
    let contains_longest =
        |outage: &Outage| outage.at_ns <= longest.at_ns && longest.until_ns() <= outage.until_ns();
    if longest.lasted_ns > 0 && !outages.iter().any(contains_longest) {
        outages.push(longest);
        outages.sort_by_key(|outage| outage.at_ns);
    }
    outages
}

impl Shown<'_> {
    /// Adds a row with the outages, if there are any.
    pub(super) fn add_outages(&self, figure: &mut Figure<'_>) {
        let outages = listed_outages(&self.outcome.latency);
        let mut failure = self.outcome.last_outage();
        if let Some(breach) = self.story.breach.as_ref().filter(|it| it.role.is_none()) {
            let has_it = |it: &Outage| (it.at_ns..it.until_ns()).contains(&breach.from_ns);
            failure = outages.iter().copied().find(has_it);
        }
        let mut spans = Vec::new();
        for outage in outages {
            let paint = match failure == Some(outage) {
                true => Paint::new("the failure", BAD),
                false => Paint::new("no client is served", PAUSE),
            };
            spans.push(paint.span(outage.at_ns, outage.until_ns()));
        }
        if !spans.is_empty() {
            figure.add_band("outages", BAND_HEIGHT, spans);
        }
    }
}

pub(super) fn outages_table(latency: &Latency) -> Html {
    let outages = listed_outages(latency);
    let row = |it: &Outage| [it.at_ns, it.until_ns(), it.lasted_ns].map(format_time).to_vec();
    let rows: Vec<_> = outages.iter().take(MAX_ROWS).map(row).collect();
    html! {
        @if let Some(start) = &latency.start_up {
            p.soft {
                @if outages.iter().any(|outage| outage.at_ns == start.until_ns()) {
                    "A fault interrupted the start-up after " (format_time(start.until_ns()))
                    ". The outage is counted from then on."
                } @else {
                    "The first client was served after " (format_time(start.until_ns())) ". "
                    "This start-up does not count as an outage."
                }
            }
        }
        @if !outages.is_empty() {
            details {
                summary { "Outages: times when no client was served" }
                (crate::html::table::plain(&[">From", ">Until", ">Length"], &rows))
                @if let Some(hidden) = outages.len().checked_sub(MAX_ROWS).filter(|hidden| *hidden > 0) {
                    p.soft { "… and " (format_number(hidden as u64)) " more" }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outage(at_ns: u64, lasted_ns: u64) -> Outage {
        Outage { at_ns, lasted_ns }
    }

    #[test]
    fn the_longest_outage_is_always_listed() {
        let latency = |outages, (unserved_at_ns, unserved_ns)| Latency {
            outages,
            unserved_at_ns,
            unserved_ns,
            ..Latency::default()
        };
        assert_eq!(
            listed_outages(&latency(vec![outage(70, 20)], (5, 3))),
            [outage(5, 3), outage(70, 20)]
        );
        assert_eq!(listed_outages(&latency(vec![outage(70, 20)], (75, 15))), [outage(70, 20)]);
        assert_eq!(listed_outages(&latency(Vec::new(), (0, 0))), []);
        let start = Latency { start_up: Some(outage(0, 9)), ..Latency::default() };
        assert!(outages_table(&start).into_string().contains("does not count as an outage"));
    }

    #[test]
    fn the_table_shows_the_times_of_outages() {
        let outages = vec![outage(1_000_000_000, 2_000_000_000); MAX_ROWS + 7];
        let page = outages_table(&Latency { outages, ..Latency::default() }).into_string();
        assert!(page.contains("1s</td><td class=\"n\">3s</td><td class=\"n\">2s"), "{page}");
        assert!(page.contains("… and 7 more"), "{page}");
    }
}
