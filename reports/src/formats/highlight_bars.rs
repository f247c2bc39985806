//! Converts highlights, the important events of a run, to bars for everything that lasts: leadership, stopped and
//! paused processes, and faults. Exported traces have them, and so do the time lines of runs without a story.

use interregnum_sim::check::{Highlight, HighlightKind, HighlightedFault};
use interregnum_sim::outcome::Outcome;

#[derive(Debug)]
pub(crate) struct Bar {
    pub(crate) kind: HighlightKind,
    /// The node, or None for a fault.
    pub(crate) node: Option<u8>,
    pub(crate) from: u64,
    pub(crate) to: u64,
    pub(crate) label: String,
    pub(crate) fault: Option<HighlightedFault>,
}

/// Returns the bars of a run, with times in nanoseconds.
pub(crate) fn bars_of(outcome: &Outcome, end: u64) -> Vec<Bar> {
    let highlights = &outcome.highlights;
    let left_out = outcome.highlights_left_out;
    let mut bars = Vec::new();
    if left_out == 0 {
        add_bars(highlights, end, &mut bars);
    } else {
        // The state before the gap may have changed during it.
        let (before, after) = highlights.split_at(outcome.highlights_gap.min(highlights.len()));
        let last_before = before.last().map_or(0, |event| event.at_ns);
        add_bars(before, last_before, &mut bars);
        add_bars(after, end, &mut bars);
    }
    // If lanes show the leaders, the lane of a node shows only the condition of its processes.
    if !outcome.lanes.is_empty() {
        bars.retain(|bar| bar.kind != HighlightKind::Rose);
    }
    // Later bars are drawn on top, so pauses cover leadership.
    bars.sort_by_key(|bar| bar.kind == HighlightKind::Paused);
    bars
}

/// Adds the bars that these events begin and end. Bars without an end last until `end`. A crash ends the leadership
/// and the pause of its node, which have no events of their own then.
fn add_bars(events: &[Highlight], end: u64, bars: &mut Vec<Bar>) {
    use HighlightKind as K;
    let mut ongoing = Vec::<Bar>::new();
    let mut faults = Vec::new();
    for event @ &Highlight { at_ns, node, kind, .. } in events {
        let ended: &[K] = match kind {
            K::Down => &[K::Rose, K::Paused],
            K::Up => &[K::Down],
            K::Fell => &[K::Rose],
            K::Resumed => &[K::Paused],
            _ => &[],
        };
        let ended = ongoing.extract_if(.., |bar| bar.node == node && ended.contains(&bar.kind));
        bars.extend(ended.map(|bar| Bar { to: at_ns, ..bar }));
        let is_new = !ongoing.iter().any(|bar| bar.node == node && bar.kind == kind);
        match kind {
            K::FaultBegan => faults.push((event, None)),
            K::FaultEnded => end_fault(&mut faults, event),
            // The bar of a node that is not healed goes on.
            K::Calm => {
                for (_, to) in &mut faults {
                    to.get_or_insert(at_ns);
                }
            }
            K::Rose | K::Down | K::Paused if node.is_some() && is_new => {
                let label = event.what.clone();
                ongoing.push(Bar { kind, node, from: at_ns, to: end, label, fault: None });
            }
            _ => {}
        }
    }
    ongoing.sort_by_key(|bar| (bar.node, bar.kind != K::Rose));
    bars.append(&mut ongoing);
    for (Highlight { at_ns, node, kind, what, fault }, to) in faults {
        let label = node.map_or(what.clone(), |node| format!("{what} (n{node})"));
        let to = to.unwrap_or(end);
        bars.push(Bar { kind: *kind, node: None, from: *at_ns, to, label, fault: fault.clone() });
    }
}

/// Gives the matching fault the time of its end. If the beginning was not kept, no fault ends.
fn end_fault(faults: &mut [(&Highlight, Option<u64>)], event: &Highlight) {
    let mut open = faults.iter_mut().filter(|(began, to)| to.is_none() && began.node == event.node);
    if let Some((_, to)) = open.find(|(began, _)| began.fault == event.fault) {
        *to = Some(event.at_ns);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use interregnum_sim::outcome::Observed;

    fn at(at_ns: u64, node: Option<u8>, kind: HighlightKind, what: &str) -> Highlight {
        Highlight { at_ns, node, kind, what: what.to_owned(), fault: None }
    }

    fn bars_with(highlights: Vec<Highlight>, left_out: u64, gap: usize) -> Vec<Bar> {
        let mut outcome = test_data::outcome(1, Observed::Held, 0);
        outcome.highlights = highlights;
        outcome.highlights_left_out = left_out;
        outcome.highlights_gap = gap;
        bars_of(&test_data::as_stored_by_0_1_6(outcome), 100)
    }

    fn spans(bars: &[Bar]) -> Vec<(u64, u64, &str)> {
        bars.iter().map(|bar| (bar.from, bar.to, bar.label.as_str())).collect()
    }

    #[test]
    fn no_bar_covers_the_gap() {
        use HighlightKind::{Down, Up};
        let bars = bars_with(
            vec![
                at(1, Some(1), Down, "fell early"),
                at(2, Some(1), Up, "rose"),
                at(10, Some(1), Down, "fell"),
                at(90, Some(1), Down, "fell late"),
                at(95, Some(1), Up, "rose again"),
            ],
            1_234,
            3,
        );
        assert_eq!(spans(&bars), [(1, 2, "fell early"), (10, 10, "fell"), (90, 95, "fell late")]);
    }

    /// A crash ends leadership and pauses. The end of a fault ends the fault of that number. All others last until the
    /// end.
    #[test]
    fn bars_end_with_their_cause() {
        use HighlightKind::{Down, FaultBegan, FaultEnded, Paused, Rose};
        let bars = bars_with(
            vec![
                at(1, Some(0), Rose, "leads"),
                at(5, None, FaultBegan, "fault 0: pause on {n0}"),
                at(6, None, FaultBegan, "fault 1: crash on {n0}"),
                at(7, Some(0), Paused, "paused"),
                at(8, Some(0), Down, "fell"),
                at(9, None, FaultEnded, "fault 0: pause ended"),
            ],
            0,
            0,
        );
        let mut all = spans(&bars);
        all.sort_unstable();
        let expected = [
            (1, 8, "leads"),
            (5, 9, "fault 0: pause on {n0}"),
            (6, 100, "fault 1: crash on {n0}"),
            (7, 8, "paused"),
            (8, 100, "fell"),
        ];
        assert_eq!(all, expected);
    }

    /// After a gap, the end of a fault must not end another one, even if its beginning was not kept.
    #[test]
    fn an_end_without_a_beginning_ends_no_other_fault() {
        use HighlightKind::{FaultBegan, FaultEnded};
        let bars = bars_with(
            vec![
                at(5, None, FaultBegan, "fault 5: crash on {n0}"),
                at(6, None, FaultBegan, "fault 51: crash on {n0}"),
                at(7, None, FaultEnded, "fault 3: crash ended"),
                at(8, None, FaultEnded, "fault 51: crash ended"),
                at(9, None, FaultBegan, "pause of n1"),
                at(10, None, FaultEnded, "pause of n1"),
            ],
            9,
            0,
        );
        let expected = [
            (5, 100, "fault 5: crash on {n0}"),
            (6, 8, "fault 51: crash on {n0}"),
            (9, 10, "pause of n1"),
        ];
        assert_eq!(spans(&bars), expected);
    }
}
